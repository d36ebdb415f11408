// Package archives builds the inventories of the archive logs of a queue-sharing group,
// which core/recovery uses to decide what can be deleted. See package zos for IBM's
// terms.
//
// A member's log is divided into ranges of byte addresses (RBAs). Each range is stored in
// one or two archive data sets, called copies, and a recovery can read either. Each data
// set is a segment of the inventory, and the copies of a range are adjacent. The active
// logs form the last segment. A range that no data set covers is a gap. After the log come
// its extras: the copies of the BSDS, and the logs that are too old to be in it; see [Extra].
//
// The retention requirements follow IBM's "How long do I need to keep archive logs"
// (topics q006070_ and csq849a). Each of the following becomes a
// [recovery.RequiredRange]:
//
//   - a member's restart point and oldest unit of work;
//   - the RBA that an operator recorded ("noted") with each page set backup;
//   - structure backups, and the logs of all members since then;
//   - sets of backups that were shipped to a disaster recovery site;
//   - operator holds.
//
// An RBA applies only to its own member's log. An LRSN, a log timestamp, applies to every
// member and is located through each member's log inventory (BSDS).
//
// Missing or contradictory data causes a finding that blocks deletion on the affected
// member, or on all members if it concerns the group.
package archives
