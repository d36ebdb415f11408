// Package qmgr simulates an IBM MQ queue manager on IBM i by running package engine on a
// journal of package os400. It adds the platform's behavior: the library and journal,
// checkpoint triggers, publication of the recovery points (AMQ7460, AMQ7462, AMQJRNINF),
// MQ messages, mqs.ini and qm.ini.
//
//	m, err := qmgr.Create(ctx, sys, qmgr.Spec{Name: "TEST"}) // CRTMQM
//	restart, err := m.Start(ctx)                             // STRMQM
//	_, err = m.Put(ctx, "ORDERS", engine.Message{...})
//	n, err := m.RecordImages(ctx, qmgr.Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true}) // RCDMQMIMG
//	err = m.End(ctx, qmgr.EndOptions{Images: true}) // ENDMQM ENDCCTJOB(*YES)
//
// # Published recovery points
//
// The queue manager always knows which journal entries restart and media recovery need,
// but publishes them only on the events listed in checkpoint.go. QMSTATUS, the messages
// and the user space can therefore lag behind the actual recovery points, but are never
// ahead of them.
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
// take neither of the first two.
package qmgr
