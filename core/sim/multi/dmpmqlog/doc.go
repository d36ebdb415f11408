// Package dmpmqlog prints the log of a stopped queue manager like IBM's dmpmqlog: the log
// file header, then each record with its fields. Field and record names follow IBM's
// documentation; the spacing is unverified. A record type is followed by its number where
// that is known.
//
// An LSN is a byte position, so the lrecsize values of the records between two LSNs add
// up to their difference.
package dmpmqlog
