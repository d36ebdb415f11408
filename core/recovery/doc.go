// Package recovery decides which segments of a queue manager's log can be deleted. A
// segment is a journal receiver (IBM i), a log extent (Multiplatforms) or a log data set
// (z/OS). It can be on the system, where the queue manager reads it, or in a store, to
// which mqhk has archived a copy.
//
// A recovery reads the log without gaps from its recovery point to the newest entry. That
// part of the log is a [RequiredRange]. The main recoveries are a restart after a
// failure, and media recovery, which recreates a damaged queue or other object from an
// image in the log.
//
// [Decide] keeps everything from the oldest range that the [RetentionRule] requires on
// the system, and deletes older segments oldest first. If the observed data is
// insufficient, it deletes nothing. [Guard] repeats the decision before each deletion,
// and [PlanReclaim] shows how much space weaker rules would free.
//
// mqhk cannot see the site's backups. A recovery window keeps the log of all that were started
// within some time, from the last [BackupPoint] that a run recorded before that time. An
// apply makes its window a [Promise], which a shorter window does not take back. The [LastBackup]
// that the site has reported as good keeps its log beyond the window. Only a [GiveUp] releases the log
// of a backup sooner. [BackupHistory.Cutoff] combines the four.
//
// The package does no I/O and reads no clock. The packages under core/observe put the
// segments in order and locate the recovery points beforehand.
//
// The queue manager removes the segments of a managed log itself (see [Remover]). mqhk
// deletes nothing from such a log, but it may copy segments to a store. With
// LogManagement=Archive, the queue manager keeps a segment until mqhk reports it as
// archived, with the command SET LOG ARCHIVED. Such a report is called a notification. A
// segment is in the state Online before its notification and Saved after it.
package recovery
