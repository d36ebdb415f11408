package finding

// Coupling facility structures and their backups (z/OS).
const (
	StructureFailed       Code = "structure-failed"
	StructureError        Code = "structure-error"
	RecoverWouldFail      Code = "recover-would-fail"
	RecoverabilityUnknown Code = "recoverability-unknown"
	NeverBackedUp         Code = "never-backed-up"
	BackupLate            Code = "backup-late"
	BackupFailed          Code = "backup-failed"
	BackupStuck           Code = "backup-stuck"
	BackupBlocked         Code = "backup-blocked"
	BackupMayNotFit       Code = "backup-may-not-fit"
	NoBackupMember        Code = "no-backup-member"
	FallbackMemberUsed    Code = "fallback-member-used"
	RecoverySetIncomplete Code = "recovery-set-incomplete"
)

var structureCatalog = []Entry{
	{Code: StructureFailed, Severity: Critical,
		Traits: BlocksAsPrecaution | IsFact,
		Explains: []Effects{
			when(sameOrPart, StructureFailed),
			when(sameObject, StructureError, BackupUnusable, BackupBlocked, BackupFailed, BackupLate, ActionFailed),
		},
		Meaning: "A structure or one of its shared message data sets has failed. mqhk does not recover it, and deletes no archive log while a structure is failed.",
		Remedy:  "Issue `RECOVER CFSTRUCT({object}) TYPE(NORMAL)`, naming all failed structures in one command. It discards nonpersistent messages."},
	{Code: StructureError, Severity: Warning,
		Traits:   IsFact,
		Explains: []Effects{when(messageOfSameStructure, StructureError), when(earlierUsage, StructureError)},
		Meaning: "A CF structure is nearly full, or a member cannot reach the structure or Db2. " +
			"The finding is also used if an MQ message or status reports an error in a structure or in a shared message data set.",
		Remedy: "Look up the message in IBM Documentation, correct the cause, and check DISPLAY CFSTATUS."},
	{Code: RecoverWouldFail, Severity: Critical,
		Traits:   PreventsRecovery | IsFact,
		Explains: []Effects{when(sameObject, GuaranteeViolated)},
		Meaning: "RECOVER CFSTRUCT would fail, because something that it needs is missing, such as an archive log.\n\n" +
			"mqhk also uses this code if a task reports that some other recovery would fail, and no other finding gives the reason.",
		Remedy: "Fix the cause and back up the structure now. A new backup does not need the older logs."},
	{Code: RecoverabilityUnknown, Severity: Warning,
		Traits:  IsFact | IsGap,
		Meaning: "Something that RECOVER CFSTRUCT needs could not be checked.",
		Remedy:  "Collect the missing data, or fix the problem that the finding names."},
	{Code: NeverBackedUp, Severity: Critical,
		Traits:  PreventsRecovery | IsFact,
		Breaks:  PromiseBackedUp,
		Meaning: "A recoverable structure is in use, and has never been backed up.",
		Remedy:  "Back it up: apply the cfbackup task, or issue `BACKUP CFSTRUCT({object})`."},
	{Code: BackupLate, Severity: Warning,
		Breaks: PromiseBackedUp,
		Meaning: "The last good backup that `mqhk note backup-done` has reported is older than the recovery window, or can no longer be relied on. " +
			"See docs/guides/backups.md#report-each-good-backup.\n\n" +
			"On z/OS, the finding can also mean that the last backup of a CF structure is older than twice the backup interval. " +
			"When that backup is more than a day old, the finding is critical; MQ itself then issues CSQE041E.\n\n" +
			"The finding is also reported if the last noted backup of a member's page sets is older than twice the interval between page set backups.",
		Remedy: "Check that the scheduled applies of the cfbackup task take place, and that their backups succeed. " +
			"If your own job takes the backups, check that job and the task's interval."},
	{Code: BackupFailed, Severity: Warning,
		Traits:  IsFact,
		Meaning: "The backup of a CF structure has failed (CSQE106E). The previous backup of the structure remains valid.",
		Remedy:  "Correct the cause, then back up the structure again."},
	{Code: BackupStuck, Severity: Critical,
		Explains: []Effects{when(sameObject, ActionFailed, BackupUnusable, BackupLate)},
		Meaning: "A CF structure has been in use by a backup or a recovery for twice as long as `backup_timeout`. " +
			"Meanwhile, no other backup or recovery of the structure can start (CSQE101I, APAR PH63327).",
		Remedy: "If no backup is still writing log records, find the queue manager that has the lock with `D GRS,RES=(SYSZCSQE,*)` and restart that queue manager."},
	{Code: BackupBlocked, Severity: Warning,
		Traits:   LeavesWorkUnlessInfo,
		Explains: []Effects{when(sameObject, BackupLate)},
		Meaning:  "A recoverable structure cannot be backed up in this run.",
		Remedy:   "Correct the cause that the message names."},
	{Code: BackupMayNotFit, Severity: Warning,
		Meaning: "The backup of a CF structure may be larger than the free space in the member's active logs. " +
			"The member would then stall until its logs are offloaded (CSQJ111A). " +
			"mqhk takes the backup anyway, because no application is connected to that member, or because the task sets `exceed_active_logs`.\n\n" +
			"A backup does not end this finding, because mqhk then checks the next backup. If that one is not taken, the finding becomes `backup-blocked`.",
		Remedy: "Let the queues drain first, or add active logs (DEFINE LOG)."},
	{Code: NoBackupMember, Severity: Critical,
		Traits:   LeavesWork,
		Explains: []Effects{when(aboutStructure, BackupBlocked, BackupLate)},
		Meaning: "mqhk has no member on which it can back up the CF structures. " +
			"Either no backup member is configured, or no configured member is able to take a backup. " +
			"mqhk does not report this finding while your own jobs back up the structures on time.",
		Remedy: "Make the backup member available, or name another as backup_queue_manager in the sharing_group block of this group."},
	{Code: FallbackMemberUsed, Severity: Warning,
		Meaning: "The backup member cannot take the structure backups, so a fallback member takes them. " +
			"The backups now use the same log as the applications on the fallback member.",
		Remedy: "Make the backup member available again."},
	{Code: RecoverySetIncomplete, Severity: Warning,
		Meaning: "A recovery set is the backups and archive logs that an alternative site needs. This recovery set lacks a backup or a log. " +
			"If the set has already been shipped, the finding is critical.",
		Remedy: "Make the structure or member available, and create the set again."},
}
