// Package bsds parses the report of CSQJU004, the print log map utility of IBM MQ for
// z/OS. The report describes a bootstrap data set (BSDS), in which a queue manager lists
// its logs. The package also provides arithmetic on log positions.
//
// An [RBA] (relative byte address) is a position in the log of one queue manager. An
// [LRSN] (log record sequence number) is a timestamp shared by all members of a
// queue-sharing group. Both are six or eight bytes wide; values of different widths are
// never compared.
//
// The report has one entry for each log data set. [Parse] accepts all known layouts:
// entries on one or several lines, and with or without LRSNs, page headings and ASA
// (printer) control characters. A truncated report is an [Error], never a partial
// [Report]: the newest archive logs are listed last, and a missing entry would make its
// log look unneeded.
//
// The formats of the first line of each entry, the table headings and message CSQJ401E
// are taken from IBM's SupportPac MS15, which parses this report. The rest is inferred
// from the manuals and from DSNJU004, the equivalent utility of Db2; see
// docs/development/evidence.md. [Report.String] returns a report that [Parse] reads back.
package bsds
