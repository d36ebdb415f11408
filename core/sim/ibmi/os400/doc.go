// Package os400 simulates the parts of IBM i that journaling needs: libraries, journals
// and their receivers, message queues and inquiries, save files, user spaces, stream
// files, authorities and storage. It is independent of IBM MQ; a journal is written
// through the [Writer] interface.
//
// # Terms
//
// A journal is a log, and its receivers are the segments of that log. Entries go to the
// attached receiver; older receivers are detached. The receiver directory lists the
// receivers of a journal. IDs such as CPF7022 name IBM i messages: an escape message is an
// error, and an inquiry is a message that needs a reply.
//
// # Files
//
// A receiver is a log segment written by package wal. Its metadata is stored in a
// snapshot, system.json, and in system.changes, which has one line for each later change.
// A change is durable before it is acknowledged. A message queue is an append-only file
// of lines. A save file is an index followed by the saved receivers.
//
// # Crash safety
//
// A receiver's file is written before the receiver is added to the receiver directory, and
// is deleted only after the receiver has been removed from there. At worst, a crash leaves
// orphaned files. Such a file is either recorded in the metadata as still to be deleted, or
// is deleted when a receiver of the same name is created.
//
// Only deletions can be batched ([System.DeleteReceiverNoSync], [System.Sync]). A crash
// undoes unsynced deletions completely, because their files are removed after the sync.
// Changes are written in order, so a durable change never follows a lost one.
//
// The journal's writer changes receivers in two steps. [Log.NextSegment] reserves the next
// receiver, and [Log.RecordStart] attaches it once the writer has begun to write to it. If
// a crash or a full disk prevents that, the previous receiver stays attached and cannot be
// deleted.
//
// Message texts and their sources are in package msgtable.
package os400
