// Package zos observes a queue-sharing group on z/OS: its members, its coupling facility
// structures and their backups, and its shared message data sets (SMDS).
//
// [Read] sends each query at most once and marks missing data as unknown. This package
// makes no decisions: plugins use the resulting [Group] to plan deletions and to check
// recoverability.
//
// The parsed layouts come from IBM's manuals and published examples. Columns are located
// by their headings, and unrecognized output is treated as unknown.
package zos
