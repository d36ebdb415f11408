// Package archives builds the inventories of the archive logs of a queue-sharing group,
// which core/recovery uses to decide what can be deleted.
//
// Each RBA range of a member's log is stored in one or two archive data sets, and a
// recovery can read either. Each data set is a segment, and the copies of a range are
// adjacent. The active logs form the last segment. A range that no data set covers is a
// gap.
//
// The retention requirements follow IBM's "How long do I need to keep archive logs"
// (topics q006070_ and csq849a). Each is a separate required range with its source:
//
//   - a member's restart point and oldest unit of work;
//   - the RBA noted with each page set backup;
//   - structure backups, and the logs of all members since then;
//   - recovery sets shipped to another site;
//   - operator holds.
//
// An RBA applies only to its own member's log. An LRSN applies to every member and is
// located through that member's BSDS.
//
// Missing or contradictory data causes a finding that blocks deletion on the affected
// member, or on all members if it concerns the group.
package archives
