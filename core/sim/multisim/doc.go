// Package multisim simulates IBM MQ for Multiplatforms, as far as housekeeping and recovery
// can observe it. A [Host] runs control commands such as strmqm. Each [Manager] adds MQ's
// directories, extents and messages to an [engine.Engine].
//
// # Terms
//
//	extent            a file of the log
//	segment           the engine's name for one use of an extent, numbered from 0
//	circular log      overwrites the extents that a restart no longer needs
//	linear log        gives each extent the next number, and allows media recovery
//	log management    who removes linear extents: the administrator (Manual), the queue
//	                  manager (Automatic), or the queue manager once they are marked as
//	                  archived (Archive)
//	LSN               log sequence number: a position in the log
//
// # Files
//
//	sim-host.json                        release and size of the file system
//	memory/NAME                          a running queue manager between two commands
//	var/mqm/mqs.ini                      lists the queue managers
//	var/mqm/errors/                      FDC files and the system's error log
//	var/mqm/qmgrs/NAME/qm.ini            configuration, read at each start
//	                   amqalchk.fil      checkpoint file: where a restart begins
//	                   queues/Q/q        object files
//	                   errors/           error log
//	                   sim.json          status and counters
//	var/mqm/log/NAME/amqhlctl.lfh        log control file
//	                 active/S0000000.LOG extents; R instead of S while waiting for reuse
//
// # Recovery points
//
// RECLOG, MEDIALOG, AMQ7467 and AMQ7468 change only when a checkpoint completes. They can
// therefore be older than the true recovery points, but never newer.
//
// # Full log and full disk
//
// What a restart needs must fit in the primary and secondary extents, even in a linear log.
// When it does not, the queue manager takes a checkpoint and, if necessary, rolls back the
// oldest unit of work. If that unit is in doubt, or the disk has no room for an extent, then
// puts, gets and images fail. Commits, backouts, checkpoints and changes to objects never
// do: they exceed the limit instead.
//
// rcdmqimg takes a second for each MiB of a queue, and applications go on working meanwhile.
//
// # Differences from IBM MQ
//
//   - The files have their own formats, and many message texts are unconfirmed.
//   - There are no channels, authorities, logger events or backup queue managers.
//   - The queue manager coordinates no XA transactions. dmpmqlog derives their records from
//     the units of work that were prepared.
//   - Only extents are refused by a full disk. A start checks file modes, but not owners.
//   - qm.ini cannot exclude or suppress messages.
//
// docs/guides/simulator.md shows how to use the simulator.
package multisim
