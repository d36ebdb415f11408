// Package zossim simulates an IBM MQ for z/OS queue-sharing group, or a stand-alone
// queue manager, as far as housekeeping and recovery can observe it.
//
// # Terms
//
//	member            a queue manager of the group
//	structure         storage in the coupling facility (CF) that holds shared queues
//	SMDS              shared message data set: holds large message bodies for a structure
//	page set          holds the messages of a member's private queues
//	data set          a z/OS file
//	active log        one of the ring of data sets to which a member writes its log
//	archive log       a copy of a full active log
//	offload           to copy an active log to an archive log; also, to store a
//	                  message body in an SMDS or in Db2 instead of the structure
//	BSDS              bootstrap data set: lists a member's logs and checkpoints
//	RBA               relative byte address: a position in one member's log
//	LRSN              log record sequence number: a time stamp that orders the
//	                  records of all members
//	force             to write the log to disk and sync it
//	unit of work      a transaction; "in doubt" once prepared for a two-phase commit
//
// # Files
//
//	config.json   Db2 repository, SMDS allocations and injected faults
//	memory        coupling facility and queue manager memory between two commands
//	db2.sqlite    message bodies in Db2; created by the first one
//	dasd/         one file per data set, with the data set's name; serves as the catalog
//	migrated/     archive logs that were migrated to cheaper storage (DFSMShsm)
//
// [Group.Resume] removes the memory file and [Group.Suspend] writes it. If the file is
// missing, the process was killed, which counts as a power failure: every member
// has failed and so has every recoverable structure. The first member that starts
// rebuilds the administration structure from the logs of all members.
//
// # Logging
//
// Each member writes its own log through package wal. Every record has an LRSN
// that increases strictly across the group. The LRSN of a put is also the ID of
// its message. Commit and prepare records list the IDs that their unit of work
// put and got; a unit without either record was backed out.
//
// A commit becomes visible only after it has been forced. Otherwise member B
// could durably log the get of a message whose put is lost when member A crashes.
//
// # Recovery
//
// A structure backup and a page set are both an image plus an LRSN. The image
// holds the persistent messages put before the LRSN, including uncommitted ones;
// the logs supply later puts and all outcomes. Restart replays one member's log
// over its page set. RECOVER CFSTRUCT replays the logs of all members, merged by
// LRSN. Both locate log data sets through the BSDS and fail if a required range
// is unreadable in every copy.
//
// # Alternative site
//
// [Group.Ship] copies what a site would send away, and [CreateSite] creates a second
// group from those files alone. The operator's steps are [Group.RestoreDB2],
// [Group.DefineDataSet], [Group.CopyDataSet], [Group.RunCSQJU003] and START QMGR. No list
// of steps is checked: a restart or recovery fails because it cannot read what it needs.
//
// # Differences from IBM MQ
//
//   - The files have their own formats, and many message texts are unconfirmed.
//   - Offload, checkpoints, restart, peer recovery and RECOVER CFSTRUCT take no
//     simulated time, so STATUS(INRECOVER) is never shown.
//   - RECOVER reads the logs of all members, forwards. IBM MQ may need fewer.
//   - When the active logs are full or suspended, a put fails. IBM MQ makes it wait.
//   - Defining a structure activates it and allocates its SMDS; restoring Db2 does not.
//   - SMDS I/O and buffer waits are counted, but take no time.
//   - Only the message tables of Db2 are SQL tables. Orphaned messages stay in them.
//   - A put or get that needs a suspended Db2 connection fails. IBM MQ makes it wait.
//   - CSQJU003 has no CHECKPT, HIGHRBA or ARCHIVE, and does not store times or volumes.
//   - CSQ5PQSG allocates and deletes a member's data sets, and has no FORCE or MIGRATE.
//   - Each member has one page set. There are no message priorities, channels,
//     RACF or JES.
//   - A tape is a file in dasd/ too, and needs no mount. Nothing deletes an expired data set.
//   - SET ARCHIVE lasts beyond a restart, and changes only UNIT, CATALOG, ARCRETN and TSTAMP.
//   - There is one coupling facility, so a structure never moves to another.
//   - While the administration structure is incomplete, a call on a shared queue
//     fails. IBM MQ makes it wait.
//   - SYSLOG holds each member's last 500 messages of 48 hours, and is lost in a
//     power failure.
//
// docs/guides/simulator.md shows how to use the simulator.
package zossim
