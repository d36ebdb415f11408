// Package zos observes a queue-sharing group on z/OS: its queue managers (members), its
// coupling facility structures and their backups, and its shared message data sets
// (SMDS).
//
// [Read] sends each query at most once and marks missing data as unknown. This package
// makes no decisions: plugins use the resulting [Group] to plan deletions and to check
// recoverability.
//
// The parsed layouts come from IBM's manuals and published examples. Columns are located
// by their headings, and unrecognized output is treated as unknown.
//
// IBM terms used in this package and its subpackages:
//
//   - A structure holds shared queues in the coupling facility (CF), the memory that all
//     members share. XCF is the z/OS component that manages structures.
//   - An SMDS holds messages that a structure has moved out of the CF ("offloaded"). Each
//     member owns one SMDS per structure.
//   - A page set holds the private queues of one member.
//   - A member writes to a ring of active logs. A full active log is copied to an archive
//     log, which IBM also calls offloading.
//   - The bootstrap data set (BSDS) is a member's list of its active and archive logs.
//     The utility CSQJU004 prints it.
//   - An RBA (relative byte address) is a position in one member's log. An LRSN (log
//     record sequence number) is a timestamp that orders the log records of all members.
//   - The catalog is the z/OS directory of data sets. The LISTCAT command of the IDCAMS
//     utility lists it.
package zos
