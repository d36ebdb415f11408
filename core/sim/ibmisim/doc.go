// Package ibmisim simulates an IBM i system with queue managers, as far as housekeeping and
// recovery can observe it. [System.Run] runs CL commands and [System.Query] answers queries.
//
// # Terms
//
//	CL               control language: the commands of IBM i
//	library          a directory of objects; each queue manager has its own
//	journal          a queue manager's log
//	receiver         one file of a journal; entries go to the attached one
//	chain            a run of receivers without a gap
//	save file        an archive file
//	user space       an object that holds raw bytes
//	stream file      an ordinary file in the integrated file system (IFS)
//	ASP              auxiliary storage pool: the system's disk space
//	IPL              initial program load: a restart of the system
//	escape message   an error
//	inquiry          a message that needs a reply
//	authority        a permission
//	recovery point   the oldest journal entry that a restart (the startup point) or a media
//	                 recovery (the media point) needs
//
// # Files
//
//	system.json             the state of the system, its journals and its queue managers
//	LIBRARY.memory          a running queue manager between two commands; see package engine
//	QSYS.LIB/LIBRARY.LIB/   receivers, save files, message queues and user spaces
//	QIBM/UserData/mqm/      mqs.ini, and each queue manager's objects and checkpoint
//
// A receiver exists only while its file does, so a deletion just removes the file. It is not
// synced: a power failure of the real machine can bring the receiver back.
//
// # Publication
//
// The system does not know which receivers MQ needs. MQ publishes its recovery points in
// the messages AMQ7460 and AMQ7462, and the older one in the user space AMQJRNINF. It does
// so after these checkpoints only (IBM MQ, "Journal management on IBM i"):
//
//   - at a start
//   - when the system has changed receivers by itself, but not after CHGJRN
//   - for RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) DSPJRNDTA(*YES)
//
// The published points can therefore be behind the real ones, but never ahead of them.
//
// # Differences from IBM i
//
//   - The files have their own formats, and most message texts are unconfirmed.
//   - The only journals are those of queue managers, and only receivers can be saved.
//   - A media image is one entry, so it never spans receivers.
//   - When the journal is full, a put or get fails. IBM i makes it wait for a reply.
//   - A remote journal only counts entries. If it lacks a receiver, DLTJRNRCV sends CPA705E
//     whether it is active or not.
//   - The ASP has no limit unless one is set, and the threshold of a receiver can be far below
//     the real minimum of 100,000 KB, so that a test needs little disk space.
//   - All receivers in a library have the same authorities. There are no special
//     authorities, and QMQMADM is the only group.
package ibmisim
