package finding

// Codes for coupling facility structures and their backups (z/OS).
const (
	RecoverWouldFail       Code = "recover-would-fail"
	RecoverabilityUnknown  Code = "recover-not-known"
	NeverBackedUp          Code = "never-backed-up"
	BackupLate             Code = "backup-late"
	BackupDayOld           Code = "backup-day-old"
	BackupFailed           Code = "backup-failed"
	BackupRunning          Code = "backup-running"
	BackupStuck            Code = "backup-stuck"
	BackupBlocked          Code = "backup-blocked"
	NoBackupMember         Code = "no-backup-member"
	FallbackMemberUsed     Code = "fallback-member-used"
	BackupMemberHasTraffic Code = "backup-member-has-traffic"
	NeededLogsExpire       Code = "needed-logs-expire"
	ImageMayNotFit         Code = "image-may-not-fit"
	ImageNotArchived       Code = "image-not-archived"
	StructureFailed        Code = "structure-failed"
	StructureError         Code = "structure-error"
	NotRecoverable         Code = "not-recoverable"
	LogWriteSuspended      Code = "log-suspended"
	RecoverySetIncomplete  Code = "recovery-set-incomplete"
	RecoverySetInvalid     Code = "recovery-set-invalid"
	CopyBackupTable        Code = "copy-backup-table"
)

// structureCatalog describes the codes for coupling facility structures, which hold the
// shared queues of a queue-sharing group. Each [Entry] has a code, a severity, a meaning,
// a remedy and a page of the manual.
//
// BACKUP CFSTRUCT writes an image of a structure to the log of one member. A recovery set
// is what another site needs to recover the group: the backups, the archive logs of all
// members, and the Db2 table that locates the backups.
var structureCatalog = []Entry{
	{Code: RecoverWouldFail, Severity: Critical, BlocksDeletion: true,
		Meaning: "If the structure failed now, RECOVER CFSTRUCT would fail because data that it needs is missing.",
		Remedy: "The finding names the missing data and its member. Fix the cause and back up the " +
			"structure as soon as possible; a new backup does not need the older logs."},
	{Code: RecoverabilityUnknown, Severity: Warning, BlocksDeletion: false,
		Meaning: "It is unknown whether RECOVER CFSTRUCT would work now, because some data that it needs was not checked.",
		Remedy: "Collect the data that the finding names: the CSQJU004 output " +
			"and catalog entries of every member whose log is needed. Connection \"zosmf\" reads both; only a transcript can contain the Db2 table."},
	{Code: NeverBackedUp, Severity: Critical, BlocksDeletion: true,
		Meaning: "A recoverable structure has never been backed up. A recovery " +
			"would read all logs since the structure was created.",
		Remedy: "Back it up. A backup of all structures does not cover structures that were created after it."},
	{Code: BackupLate, Severity: Warning, BlocksDeletion: false,
		Meaning: "The last backup is older than twice the interval. This " +
			"lengthens recovery and requires more logs from every member.",
		Remedy: "Check that the scheduled runs take place and that their backups succeed."},
	{Code: BackupDayOld, Severity: Critical, BlocksDeletion: true,
		Meaning: "The last backup is more than a day old (CSQE041E).",
		Remedy:  "Check whether later backups failed or hung, which leaves the old values in place. Then back up the structure."},
	{Code: BackupFailed, Severity: Warning, BlocksDeletion: false,
		Meaning: "A backup failed after the last successful one (CSQE106E), which remains valid.",
		Remedy:  "Follow the instructions in the finding, then back up the structure again."},
	{Code: BackupRunning, Severity: Info, BlocksDeletion: false,
		Meaning: "A structure is being backed up or recovered, so another backup would be refused.",
		Remedy:  "No action needed. The next run checks again."},
	{Code: BackupStuck, Severity: Critical, BlocksDeletion: true,
		Meaning: "A backup has been running, or the structure has been reported in use, for longer than " +
			"stuck_after. A queue manager whose backup or recovery failed may hold an enqueue " +
			"(SYSZCSQE) that blocks all backups and recoveries (CSQE101I, APAR PH63327).",
		Remedy: "Check whether a backup is still writing log records. If not, find the holder with D GRS,RES=(SYSZCSQE,*) and restart that queue manager."},
	{Code: BackupBlocked, Severity: Warning, BlocksDeletion: false,
		Meaning: "A recoverable structure is not backed up in this run.",
		Remedy:  "The finding gives the reason and the steps to take first. mqhk does not take them for you."},
	{Code: NoBackupMember, Severity: Critical, BlocksDeletion: true,
		Meaning: "No member can run the backups: none is configured, or the configured one is unusable. Nothing is backed up.",
		Remedy: "Configure a dedicated member (backup_queue_manager), and a fallback if another " +
			"member's log can take the backups, or fix the problem that the finding names."},
	{Code: FallbackMemberUsed, Severity: Warning, BlocksDeletion: false,
		Meaning: "A fallback member runs the backups instead of the dedicated one. The images are " +
			"interleaved with its applications' log data, so a recovery reads more.",
		Remedy: "Make the dedicated member available again."},
	{Code: BackupMemberHasTraffic, Severity: Info, BlocksDeletion: false,
		Meaning: "Applications also use the member that runs the backups. A recovery must read their " +
			"log data along with the images, and the images fill the log that they use.",
		Remedy: "If this is not intended, connect the applications to another member."},
	{Code: NeededLogsExpire, Severity: Warning, BlocksDeletion: false,
		Meaning: "Logs that a recovery needs may expire or drop out of the BSDS before the next backup.",
		Remedy: "Back up at least twice within the log retention period, or keep " +
			"the logs longer (ARCRETN, MAXARCH, the management class)."},
	{Code: ImageMayNotFit, Severity: Warning, BlocksDeletion: false,
		Meaning: "A structure holds more data than fits in the active logs of the member that backs it up, " +
			"and that much may have been put since the last backup. If the messages are persistent, " +
			"the member will stall during the backup until logs are offloaded (CSQJ111A).",
		Remedy: "Check the queue depths before you submit the backup. Let the " +
			"backlog drain, or give the member more active logs (DEFINE LOG)."},
	{Code: ImageNotArchived, Severity: Info, BlocksDeletion: false,
		Meaning: "Backup images are only in the active logs. An otherwise idle member does " +
			"not switch logs, so the images are neither archived nor shipped.",
		Remedy: "No action needed for local recovery. For another site, create a " +
			"recovery set (recovery_set) or run ARCHIVE LOG on that member."},
	{Code: StructureFailed, Severity: Critical, BlocksDeletion: true,
		Meaning: "A structure or one of its shared message data sets has failed. mqhk does not " +
			"recover it. With RECAUTO(YES), the queue managers may already be doing so.",
		Remedy: "Check DISPLAY CFSTATUS first. Then name all failed structures in one RECOVER CFSTRUCT " +
			"command, so that the logs are read only once. Recovery discards nonpersistent messages."},
	{Code: StructureError, Severity: Warning, BlocksDeletion: false,
		Meaning: "A member reported an error in a coupling facility structure or shared message data set. This is critical while the structure is still in the failed state.",
		Remedy:  "Look up the message ID in IBM Documentation and correct the cause. Check the result with DISPLAY CFSTATUS."},
	{Code: NotRecoverable, Severity: Info, BlocksDeletion: false,
		Meaning: "Some structures cannot be backed up because they have RECOVER(NO) or a CFLEVEL " +
			"below 3. In recoverable structures, only persistent messages are protected.",
		Remedy: "No action needed if this is intended. Otherwise run ALTER " +
			"CFSTRUCT(structure) CFLEVEL(5) RECOVER(YES) and back up the structure."},
	{Code: LogWriteSuspended, Severity: Critical, BlocksDeletion: true,
		Meaning: "Logging is suspended on a member (SUSPEND QMGR LOG), which halts all work on it.",
		Remedy:  "If the job that suspended logging has failed, run RESUME QMGR LOG at that member's console."},
	{Code: RecoverySetIncomplete, Severity: Warning, BlocksDeletion: false,
		Meaning: "This run's recovery set will be incomplete: a structure is " +
			"not backed up, or a member's log cannot be archived.",
		Remedy: "The finding names the structure or member. If a member is not running, the " +
			"group can be recovered only up to the end of that member's log."},
	{Code: RecoverySetInvalid, Severity: Critical, BlocksDeletion: true,
		Meaning: "The shipped copy of CSQ.ADMIN_B_STRBACKUP refers to backups whose logs were " +
			"deleted after newer backups were taken. Recovery at the other site would fail.",
		Remedy: "Copy the table again after the last backup, and ship it with the archive logs of all members."},
	{Code: CopyBackupTable, Severity: Info, BlocksDeletion: false,
		Meaning: "The backup table must be copied after all backups have finished. The other site uses it to locate the images.",
		Remedy:  "Copy it with your Db2 job, then note the copy. The finding shows both steps."},
}
