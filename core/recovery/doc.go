// Package recovery decides which segments of a queue manager's log can be deleted. A
// segment is a journal receiver (IBM i), a log extent (Multiplatforms) or a log data set
// (z/OS).
//
// A recovery reads the log without gaps from its recovery point to the newest entry: a
// [RequiredRange]. [Decide] keeps everything from the oldest range that the
// [RetentionRule] requires on the system, and deletes older segments oldest first. If the
// observed data is insufficient, it deletes nothing. [Guard] repeats the decision before
// each deletion, and [PlanSpace] shows what weaker rules would free.
//
// The package does no I/O and reads no clock. The packages under core/observe put the
// segments in order and locate the recovery points beforehand.
package recovery
