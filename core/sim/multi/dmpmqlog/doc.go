// Package dmpmqlog prints the log of a stopped queue manager like IBM's dmpmqlog: the log
// file header, then each record with its fields. Field and record names follow IBM's
// documentation; the spacing has not been verified. The name of a record type is followed
// by IBM's number for it, where that is known.
//
// A log sequence number (LSN) is a byte position in the log, so the sizes (lrecsize) of
// the records between two LSNs add up to the difference of these LSNs.
package dmpmqlog
