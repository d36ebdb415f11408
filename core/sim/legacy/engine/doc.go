// Package engine is the queue manager core shared by the simulated platforms.
// It implements objects, messages and units of work on top of a write-ahead
// log, with real restart and media recovery. Segment names, rotation and IBM
// messages are left to the [Platform].
//
// # Terms
//
//   - An LSN (log sequence number) is a position in the log; see package wal.
//   - To force the log is to sync it to disk up to an LSN.
//   - To rotate the log is to end its current segment and start the next.
//   - An object is a queue, a channel or another named resource. Each has one
//     object file. To harden an object is to write its committed changes there.
//   - A unit of work is a transaction. It is open until it is committed, backed
//     out (rolled back) or prepared for a two-phase commit. A prepared unit of
//     work is "in doubt". Open and prepared units of work are active.
//   - A media image is a complete copy of an object in the log. Media recovery
//     restores a damaged object from its last image and the later log records.
//   - A checkpoint hardens all objects. The control file locates the last
//     checkpoint in the log.
//   - The recovery points say where a restart and media recovery begin to read.
//
// # Usage
//
//	e, err := engine.Create(ctx, platform, opts, id)    // CRTMQM, and start
//	e, report, err := engine.Start(ctx, platform, opts) // STRMQM
//	err = e.Define(ctx, engine.Ref{engine.Queue, "ORDERS"}, attributes)
//	u, err := e.Begin()
//	seq, err := u.Put(ctx, "ORDERS", message)           // e.Put: outside a unit of work
//	err = u.Prepare(ctx, xid)                           // or Commit, Backout
//	points, err := e.Checkpoint(ctx)
//	err = e.RecordImages(ctx, refs...)                  // RCDMQMIMG
//	err = e.Damage(ctx, ref)                            // inject a fault
//	ok, err := e.RecoverObject(ctx, ref)                // RCRMQMOBJ
//	err = e.Verify(ctx, ref)                            // check the object's file
//	err = e.BackoutByManager(ctx, u.ID())               // when the log is full
//	err = e.SetValue(ctx, key, value)                   // transaction coordinator state
//	err = e.End(ctx)                                    // ENDMQM
//	err = e.Crash()
//	err = e.Suspend(ctx)                                // save the running state
//	e, err = engine.Resume(ctx, platform, opts)         // continue in another process
//
// To make many units of work durable with one sync, call [Unit.CommitAsync]
// for each and then [Engine.Force].
//
// The platform is responsible for:
//
//   - The durable list of segments, updated in the order that package wal
//     requires: [Platform.NextSegment] adds the name and
//     [Platform.SegmentStarted] the start position. A lost start position is
//     reported again by the next Start or Resume. If the last listed segment
//     was never started, the next record is written to it; this is how a
//     platform rotates the log of a stopped queue manager. A restart that needs
//     a deleted segment fails until both the file and its list entry are back.
//   - Scheduling checkpoints, using [Engine.Status]. The engine takes one only
//     in Create, Start and End. Platform methods run with the engine locked, so
//     work that is due after a rotation must be deferred until the engine call
//     returns.
//   - Reporting the [RecoveryPoints]. A point lies in the last listed segment
//     that starts at or before it. A restart needs all segments from the
//     restart point on, media recovery all from the media recovery point on.
//   - IBM messages. [LogError] has the details for AMQ7432 (log not available), and [RestartReport]
//     lists the damaged objects for AMQ7472 (object damaged). Sentinel errors such as
//     [ErrDamaged] document their reason codes.
//   - The meaning of attributes: [Options.Rules], [Options.Essential] and
//     [Options.Recoverable].
//   - The log and file layout: [Options.Costs], [Options.PartSize],
//     [Options.Detail] and [Options.Files].
//   - Excluding other processes. The engine does not lock its directory.
//
// Without [Options.Files], the engine owns the directory and removes unknown
// object files from it. Otherwise it removes only the files of deleted objects.
//
// # Durability
//
// A change is durable when Put (outside a unit of work), Commit, Prepare or
// Define returns. Until then it survives a crash completely or not at all.
// Backing out a get, also during a restart, returns the message to its original
// position. Prepared units of work stay in doubt across restarts.
// Non-persistent messages survive a suspension but no restart, even after a
// clean shutdown.
//
// A commit is visible as soon as its record is appended, shortly before it is
// durable. This is safe because any change that depends on the commit comes later in
// the log and cannot become durable first.
//
// # Implementation
//
// Every log record has a timestamp. There are records for put and get of
// persistent messages (with the unit of work, or 0); commit, backout and
// prepare; define, alter, delete, clear and damage; the begin, parts and end of
// checkpoints and images; informational notes and stored values; and, only for log dumps, the
// begin of a unit of work and the end of its backout. A long message continues
// in the records directly after its put, which takes effect only if all are
// present. An object is identified by the LSN of its definition, so a reused
// name is a different object.
//
// Each object has a file; writing committed changes to it is called hardening.
// The file holds the changes committed before its hardened LSN. See
// objectfile.go for the format. The file never holds uncommitted data, so
// recovery needs no undo: it redoes each change committed at or after that LSN.
//
// A checkpoint writes its begin record, forces the log, hardens all objects,
// logs the objects and the active units of work, forces its end record and then
// updates the control file. With [Options.Costs] or [Options.Recoverable] the
// objects are listed in the control file instead. Stored values and deleted
// objects are always listed there. After a crash during these steps the previous
// checkpoint is used; object files that are newer than it do no harm.
//
// Only a checkpoint moves the restart point. It is the checkpoint's begin
// record or, if older, the first record of the oldest active unit of work. It
// does not move when that unit of work ends, because its changes reach the
// object files only at the next checkpoint.
//
// A restart reads from the restart point. Up to the end of the checkpoint it
// only tracks units of work; then it loads the object files and redoes commits.
// An object is damaged if its file is missing, unreadable, older than the
// checkpoint requires, or inconsistent with the log, which is trusted because
// every record is checksummed. Finally the remaining units of work are restored
// and the open ones are backed out. Damaged objects that the restart needs are
// recovered first; if their recovery fails, nothing has been written. Uncommitted work on
// a damaged, unrecoverable object is discarded unless the object is essential.
//
// If an object file is removed or modified while the queue manager runs,
// [Engine.Verify] detects it, and usually so does the next checkpoint that writes
// to it. The object is then logged as damaged.
//
// A media image holds the attributes, the messages and the uncommitted changes,
// so media recovery needs no older log records. The definition of a new object
// serves as its first image.
//
// A suspension ([Engine.Suspend]) forces the log and saves the in-memory state. The file
// "suspended" holds log positions, counters, objects and units of work, but no
// message bodies. A memory file next to each queue file holds the differences
// between that file and the queue, including non-persistent messages. Resume
// reads these files and only the last log record. Like a running queue manager,
// it therefore does not notice lost older segments; the next restart does.
// Resume removes the suspension before writing anything; Start removes it unread.
//
// All messages are held in memory. A queue larger than 4 GiB cannot be hardened.
package engine
