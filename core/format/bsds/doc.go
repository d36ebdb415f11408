// Package bsds parses the report of CSQJU004, the print log map utility of IBM MQ for
// z/OS, which describes a bootstrap data set (BSDS). It also provides arithmetic on log
// positions.
//
// An [RBA] is a position in the log of one queue manager. An [LRSN] is a timestamp shared
// by all members of a queue-sharing group. Both are six or eight bytes wide; values of
// different widths are never compared.
//
// [Parse] accepts all known layouts: entries on one or several lines, with or without
// LRSNs, page headings and ASA control characters. A truncated report is an [Error],
// never a partial [Report]: the newest archive logs are listed last, and a missing entry
// would make its log look unneeded.
//
// The first line of each entry, the table headings and CSQJ401E follow IBM's SupportPac
// MS15, which parses this report. The rest is inferred from the manuals and from Db2's
// DSNJU004; see docs/evidence.md. [Report.WriteTo] writes a report that [Parse] reads
// back.
package bsds
