// Package qmgr simulates an IBM MQ queue manager on Multiplatforms. It runs
// package engine on a log from package extents and adds the platform's behaviour:
// directories, qm.ini and permissions, checkpoint and media image triggers,
// log-full handling, publication of the recovery points (AMQ7467, AMQ7468,
// AMQ7490), the error log, and coordination of global units of work.
//
//	m, err := qmgr.Create(ctx, site, qmgr.Spec{Name: "QM1"})    // crtmqm
//	done, err := m.Start(ctx)                                   // strmqm
//	_, err = m.Put(ctx, "ORDERS", engine.Message{...})
//	all, err := m.Image(ctx, qmgr.Selection{"all", "*"})        // rcdmqimg -t all '*'
//	err = m.End(ctx, qmgr.EndOptions{})                         // endmqm -w
//
// # Recovery points
//
// The queue manager always knows the oldest log record needed for restart and for
// media recovery, but publishes these points only when a checkpoint completes.
// The values in QMSTATUS and in the error log may therefore be older than the true
// ones, never newer, and they never move back.
//
// # Log full
//
// The records needed for restart may span at most the primary and secondary
// extents, even in a linear log. Each operation first reserves the space that
// package logsize gives for it (see logspace.go). A further reserve is kept for
// ending every unit of work and for two checkpoints. When space runs out, the
// queue manager takes a checkpoint. If that frees nothing, it rolls back the
// oldest unit of work, whose application gets reason 2003. If that unit is in
// doubt, or the file system is full, the operation fails with reason 2102.
// Commits and backouts never fail for lack of log space.
//
// # Files
//
//	var/mqm/qmgrs/<name>/qm.ini            configuration
//	        .../amqalchk.fil               checkpoint file: where restart begins
//	        .../queues/<name>/q, procdef/  object files (written by the engine)
//	        .../errors/AMQERR01.LOG        error log
//	        .../sim.json                   simulator state
//	        .../sim-suspended.json         status snapshot while suspended
//	var/mqm/log/<name>/amqhlctl.lfh        log control file
//	        .../active/S0000000.LOG        extents
//
// # Concurrency
//
// Methods are safe for concurrent use. The lock order is Manager.lifecycleMu,
// Manager.checkpointMu, logSpace.mu, the engine's lock, and finally the log's lock
// and Manager.mu. Methods of logOwner take none of the first three.
package qmgr
