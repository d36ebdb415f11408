// Package qmgr simulates an IBM MQ queue manager on IBM i by running package engine on a
// journal of package os400. It adds the platform's behavior: the library and journal,
// checkpoint triggers, publication of the recovery points, MQ's messages, and the
// configuration files mqs.ini and qm.ini. Most methods correspond to an IBM i command:
//
//	m, err := qmgr.Create(ctx, sys, qmgr.Spec{Name: "TEST"}) // CRTMQM
//	restart, err := m.Start(ctx)                             // STRMQM
//	_, err = m.Put(ctx, "ORDERS", engine.Message{...})
//	n, err := m.RecordImages(ctx, qmgr.Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true}) // RCDMQMIMG
//	err = m.End(ctx, qmgr.EndOptions{Images: true}) // ENDMQM ENDCCTJOB(*YES)
//
// # Published recovery points
//
// A recovery point is the oldest journal entry that restart (the startup point) or media
// recovery (the media point) needs. The queue manager publishes the points by sending the
// messages AMQ7460 (startup) and AMQ7462 (media) to its message queue QMQMMSG, and by
// writing the older point to AMQJRNINF, a user space (an object that holds raw bytes).
//
// The queue manager always knows its recovery points, but publishes them only on the
// events listed in checkpoint.go. DISPLAY QMSTATUS, the messages and the user space can
// therefore lag behind the actual recovery points, but are never ahead of them.
//
// # Files
//
//	QSYS.LIB/<LIB>.LIB            library: journal, receivers, QMQMMSG, AMQJRNINF
//	QIBM/UserData/mqm/mqs.ini     list of queue managers
//	.../mqm/qmgrs/<dir>/qm.ini    configuration
//	.../mqm/qmgrs/<dir>/objects   queue and object files (package engine)
//	.../mqm/qmgrs/<dir>/sim.json  simulator state; no message bodies
//
// # Concurrency
//
// Methods are safe for concurrent use. The lock order is Manager.runMu, the engine's
// lock, then the os400 locks and Manager.mu. Callbacks from the engine to journalWriter
// take neither Manager.runMu nor the engine's lock.
package qmgr
