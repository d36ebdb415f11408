// Package bsds reads what CSQJU004, the print log map utility of IBM MQ for
// z/OS, prints of a bootstrap data set, and calculates with positions in logs.
//
// An [RBA] is a place in the log of one queue manager, an [LRSN] a place in time
// that the members of a queue-sharing group have in common. Both have six or
// eight bytes; the width is kept, and what has two widths is not compared.
//
// [Read] takes the print in any layout that is known of it: entries on one line
// or on several, with or without LRSNs, with page headings and ASA control
// characters. Only [Print] values that were read whole are given: a print that
// breaks off is an [Error] that says in which line, since the newest archives
// are last and what is missing would look as if nothing needed it.
//
// The first line of each entry, the table headings and CSQJ401E follow IBM's
// SupportPac MS15, which parses this report. The rest is inferred from the
// manuals and from Db2's DSNJU004; see docs/evidence.md. [Print.WriteTo] writes
// a report that [Read] reads back.
package bsds
