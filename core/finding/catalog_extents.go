package finding

// Finding codes for log extents, the numbered log files of MQ on Multiplatforms.
// extentCatalog below explains each. The strings appear in reports and ledgers, so some
// keep an older wording than the names of their constants.
const (
	ReportOnly            Code = "report-only"
	QueueManagerRemoves   Code = "queue-manager-removes"
	ErrorLogNotTrusted    Code = "error-log-not-trusted"
	PointsFromErrorLog    Code = "points-from-error-log"
	LogKindUnknown        Code = "log-kind-unknown"
	CircularLog           Code = "log-not-pruned"
	LogFileMissing        Code = "log-file-missing"
	DirectoryNotVerified  Code = "directory-not-proven"
	ForeignFiles          Code = "foreign-files"
	ExtentGap             Code = "extent-gap"
	ExtentMissing         Code = "extent-missing"
	ExtentArchived        Code = "extent-archived"
	ExtentUnreadable      Code = "extent-unreadable"
	ExtentDamaged         Code = "extent-damaged"
	NotRunningOnThisHost  Code = "not-this-host"
	RestartPointNotMoving Code = "restart-point-not-moving"
	ActiveSpanLong        Code = "active-span-long"
	LogFilling            Code = "log-filling"
	FileSystemFilling     Code = "file-system-filling"
	MessagesSuppressed    Code = "messages-suppressed"
	LogSpaceExhausted     Code = "log-space-exhausted"
	LogDamageReported     Code = "log-damage-reported"
	NeverImaged           Code = "never-imaged"
	OthersMayDelete       Code = "others-may-delete"
	ArchiveGap            Code = "archive-broken"
	NotReplayed           Code = "not-replayed"
	ImagesFailed          Code = "images-failed"
	NotePositionUnknown   Code = "note-position-unknown"
	CopiesOfAnotherLog    Code = "copies-of-another-log"
	BackupNotProtected    Code = "backup-not-kept"
)

// missingSegmentRemedy is shared by [ReceiverLost] and [ExtentMissing].
const missingSegmentRemedy = "If the queue manager is running, do not stop it until this is resolved. " +
	"Restore the missing data from your own backups; stored copies from another log with the same name are unusable. " +
	"If no copy exists, record images of all objects: once the restart point has also moved past the gap, no recovery reads it. " +
	"Until then recovery fails."

// extentCatalog describes the codes for log extents. Each [Entry] has the code, its
// severity, its meaning, the remedy and the documentation section.
var extentCatalog = []Entry{
	{ReportOnly, Info, "The policy would delete extents that a running queue manager must " +
		"have on the system. The plan is reported but never applied.",
		"To delete extents, use conservative or fast-startup.", multiplatformsPage},
	{QueueManagerRemoves, Info, "The queue manager removes or reuses superfluous extents itself (LogManagement=Automatic " +
		"or Archive, or a REPLICATED log). mqhk never deletes them, whatever the strategy.",
		"No action needed. With LogManagement=Archive, give the task a store so " +
			"that extents are archived and reported to the queue manager.", multiplatformsPage},
	{ErrorLogNotTrusted, Critical, "A recovery point is known only from the error log, and the " +
		"task does not trust the error log. Deletion is blocked.",
		"Allow DISPLAY QMSTATUS (RECLOG, MEDIALOG), or set trust_error_log = true in the task.", multiplatformsPage},
	{PointsFromErrorLog, Warning, "The recovery points were taken from messages AMQ7467 and AMQ7468 in the error " +
		"log, because the queue manager was not queried or did not report them.",
		"Allow DISPLAY QMSTATUS, which reports the current recovery points.", multiplatformsPage},
	{LogKindUnknown, Critical, "The log type or the log management mode is unknown, so deletion is blocked. " +
		"Neither LOGTYPE nor qm.ini states it, they disagree, or qm.ini is unreadable. " +
		"This is also reported if qm.ini implies LogManagement=Manual but there are R " +
		"extents (REUSESZ), which only automatic or archive log management creates.",
		"Make qm.ini readable and compare it with DISPLAY QMSTATUS LOGTYPE. Editing LogType in " +
			"qm.ini has no effect; only migmqlog changes the type. Restart the queue manager after " +
			"editing qm.ini. Remove leftover R extents with RESET QMGR TYPE(REDUCELOG).", multiplatformsPage},
	{CircularLog, Info, "The log is circular. It has a fixed number of files, all in use, and none may be deleted.",
		"No action needed. Media recovery requires a linear log (migmqlog).", multiplatformsPage},
	{LogFileMissing, Critical, "A primary file of a circular log is missing or empty. The queue manager can fail when it reaches that file, and may not restart (AMQ7017).",
		"Do not stop the queue manager. If the file was moved, move it back. Otherwise save the definitions (dmpmqcfg) and messages, and contact IBM support. If LogPrimaryFiles was just increased, the new files may not be allocated yet.", extentRestorePages},
	{DirectoryNotVerified, Critical, "The directory could not be verified as this queue manager's log directory: " +
		"amqhlctl.lfh is missing, the paths differ, or the current extent is not in " +
		"it. Db2 uses the same log file names. Deletion is blocked.",
		"Compare LOGPATH in DISPLAY QMSTATUS with LogPath in qm.ini, and check the contents of the directory.", multiplatformsPage},
	{ForeignFiles, Warning, "The log directory contains files that are not the queue manager's, " +
		"belong to another user, or are named like extents but have a " +
		"different size or a much older number. mqhk never touches them.",
		"Find out where they came from. The queue manager cannot open an extent that was restored by " +
			"another user: give it the owner of the other extents (chown; on Windows, icacls).", multiplatformsPage},
	{ExtentGap, Warning, "There is a gap among extents that no recovery needs.",
		"Find out what else deletes extents. Extents before a gap are unusable unless the missing ones are in a store.", multiplatformsPage},
	{ExtentMissing, Critical, "An extent that a recovery needs is neither on the system nor in a store.",
		missingSegmentRemedy + " Restart fails with AMQ7017 and media recovery with AMQ6767; both also read every extent after the missing one.", extentRestorePages},
	{ExtentArchived, Info, "Extents that media recovery or restart needs are only in a store, as the strategy allows.",
		"Restore them first: mqhk archive restore QM --for media before media recovery, or --for restart before a restart.", extentRestorePages},
	{ExtentUnreadable, Critical, "An extent that a recovery needs is on the system but incomplete: its size differs from that of the current extent.",
		"Restore a complete copy of it. A start that could not find an extent may have left an empty file with its name (APAR IT24871). " +
			"Move that file out of the directory first, because mqhk never overwrites a file.", extentRestorePages},
	{ExtentDamaged, Critical, "A completed extent that a recovery needs begins with only zeros, or an extent differs from its copy. It is not archived. " +
		"Extents that no recovery needs are still deleted.",
		"If a store has a copy, move the file out of the log directory and run mqhk archive restore QM --needed. Otherwise record " +
			"media images (rcdmqimg) before the queue manager is stopped, and take a new backup. Check the disk.", extentRestorePages},
	{NotRunningOnThisHost, Critical, "The queue manager is not running on this host: it is stopped, starting, " +
		"a standby or a replica, or runs elsewhere. Deletion is blocked.",
		"Only a running queue manager reports which extents it needs. If it has " +
			"ended, start it. If it is starting or ending, plan again shortly. If it " +
			"runs elsewhere (dspmq -o status -x), run mqhk on that host.", extentRestorePages},
	{RestartPointNotMoving, Warning, "The restart point (RECLOG) is not advancing or is far behind the current extent.",
		"Look for a long-running or in-doubt unit of work (DISPLAY CONN(*) UOWLOG, dspmqtrn). Media images do not help.", multiplatformsPage},
	{ActiveSpanLong, Warning, "The log since the restart point exceeds the primary files, so secondary files are in " +
		"use. When those are full, the queue manager rolls back the oldest units of work.",
		"End the long-running unit of work, or define more primary files and restart the queue manager.", multiplatformsPage},
	{LogFilling, Warning, "A large part of the log is in use for restart recovery (LOGINUSE, LOGUTIL).",
		"Find out why the restart point is not advancing. If the load is expected, define more primary files.", multiplatformsPage},
	{FileSystemFilling, Warning, "The file system that holds the log is filling up.",
		"Enlarge it, or for a linear log run mqhk plan --need SIZE to see what can be deleted.", extentSpacePages},
	{MessagesSuppressed, Info, "qm.ini suppresses error log messages about recovery points or a full log.",
		"Remove the messages from ExcludeMessage and SuppressMessage, and include I in Severities.", multiplatformsPage},
	{LogSpaceExhausted, Warning, "The error log reports that the recovery log or its file system was full, or that transactions were rolled back to release log space (AMQ6708, AMQ6709, AMQ7463, AMQ7465, AMQ7466, AMQ7469). Deletion is not blocked.",
		"For AMQ6708, free space in the file system: mqhk plan --need SIZE. Otherwise end long units of work, or raise LogPrimaryFiles and LogSecondaryFiles and restart the queue manager.", extentSpacePages},
	{LogDamageReported, Warning, "A message reports a corrupt, missing or unavailable log extent (AMQ6762, AMQ6767, AMQ7017) or, on IBM i, a damaged journal or receiver (CPF8135, CPF8136, CPF8137). A recovery that reads it may fail. Deletion is not blocked.",
		"Restore the extent or receiver from a copy (mqhk archive restore). If the queue manager is running, record media images so that recovery no longer needs it. On IBM i, WRKJRN recovers a damaged journal or receiver.", extentRestorePages},
	{NeverImaged, Warning, "A queue has no media image newer than the oldest extent. It prevents the media " +
		"recovery point from advancing, and recovering it reads the entire log.",
		"Record an image of it: rcdmqimg -m QMGR -t qlocal QUEUE.", multiplatformsPage},
	{OthersMayDelete, Warning, "Users other than the owner and group mqm can delete files in the log directory: " +
		"it is writable by all users, or by a group other than the owner's. Group root " +
		"is accepted because the MQ container image uses it instead of mqm.",
		"If it is writable by all users, run chmod o-w. If it is writable by another group, run chgrp mqm. " +
			"Queue manager directories should have mode 2775 or stricter and be writable only by mqm.", multiplatformsPage},
	{ArchiveGap, Warning, "There is a gap between the copies in the stores and the extents on the " +
		"system. A recovery that starts from the oldest copy would stop at the gap.",
		"Look for the missing extents on other media, or treat the copies " +
			"before the gap as unusable. Take and note a new data backup.", multiplatformsPage},
	{NotReplayed, Info, "A backup queue manager has not replayed some extents yet. They " +
		"are kept until mqhk note replayed records the replay.",
		"Run the replay, then mqhk note replayed TARGET --segment EXTENT.", multiplatformsPage},
	{ImagesFailed, Warning, "rcdmqimg did not record the requested media images.",
		"Look up the exit code in the finding. Recover damaged objects " +
			"first (rcrmqobj), and retry objects that were in use.", multiplatformsPage},
	{NotePositionUnknown, Warning, "A note about a backup, replay or shipped recovery set has no log " +
		"position, has one that is not written yet, or predates the log. The " +
		"range that it needs is unknown, so all segments are kept.",
		"Find it with mqhk note list. If it belongs to an earlier incarnation of " +
			"the queue manager or has the wrong extent or RBA, add a corrected note if " +
			"one is still needed, and end this one (mqhk note end QM ID).", multiplatformsPage},
	{CopiesOfAnotherLog, Warning, "Extents that a recovery needs are not on the system, and the stored copies with " +
		"those numbers belong to another log. The queue manager was re-created, given a " +
		"new log, or restored to an older state. The copies are ignored.",
		"Look elsewhere for the extents that extent-missing names. Copies of the older " +
			"log are useful only for restoring the older queue manager as a whole.", extentRestorePages},
	{BackupNotProtected, Critical, "The queue manager removes extents itself and is unaware of noted data backups, backup queue " +
		"managers and holds. Extents that these need are not in any store and can be removed at any time.",
		"Give the task a store so that each extent is copied in time. If the backup will " +
			"not be rolled forward, end its note: mqhk note list, mqhk note end QM ID.", multiplatformsPage},
}
