// Package idcams parses the output of the IDCAMS command LISTCAT ENTRIES(...) ALL and
// builds DELETE statements.
//
// Fields are recognized by name, not by column, and unknown fields are ignored. A
// truncated entry is an [*Error], because a missing field would look like one without a
// value. Requested entries that are not catalogued are listed in [Listing.Missing].
package idcams
