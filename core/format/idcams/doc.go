// Package idcams parses the output of the command LISTCAT ENTRIES(...) ALL and builds
// DELETE statements. Both belong to IDCAMS, the z/OS utility that manages data sets and
// their catalog entries.
//
// Fields are recognized by name, not by column, and unknown fields are ignored. A
// truncated entry is an [*Error], because a missing field would look like a field without
// a value. Requested entries that are not catalogued are listed in [Listing.Missing].
package idcams
