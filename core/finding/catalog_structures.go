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
		Explains: []Effects{when(messageOfSameStructure, StructureError)},
		Meaning:  "A structure is nearly full, a member cannot reach it or Db2, or a message or status reports an error in it or in a shared message data set.",
		Remedy:   "Look up the message in IBM Documentation, correct the cause, and check DISPLAY CFSTATUS."},
	{Code: RecoverWouldFail, Severity: Critical,
		Traits:   PreventsRecovery | IsFact,
		Explains: []Effects{when(sameObject, GuaranteeViolated)},
		Meaning:  "RECOVER CFSTRUCT would fail, because something that it needs is missing. The code is also used if a task says that another recovery would fail, and no other finding says why.",
		Remedy:   "Fix the cause and back up the structure now. A new backup does not need the older logs."},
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
		Meaning: "The last backup of a structure, or the last noted backup of a member's page sets, is older than twice the interval. " +
			"For a structure, this is critical after a day (CSQE041E).",
		Remedy: "Check that the cfbackup task is in mode apply, that its scheduled runs take place, and that their backups succeed. " +
			"If your own job takes the backups, check that job and the task's interval."},
	{Code: BackupFailed, Severity: Warning,
		Traits:  IsFact,
		Meaning: "A backup failed (CSQE106E). The previous one remains valid.",
		Remedy:  "Correct the cause, then back up the structure again."},
	{Code: BackupStuck, Severity: Critical,
		Explains: []Effects{when(sameObject, ActionFailed, BackupUnusable, BackupLate)},
		Meaning:  "A structure has been in use for twice backup_timeout, which blocks its backups and recoveries (CSQE101I, APAR PH63327).",
		Remedy:   "If no backup is still writing log records, find the holder with `D GRS,RES=(SYSZCSQE,*)` and restart that queue manager."},
	{Code: BackupBlocked, Severity: Warning,
		Traits:  LeavesWorkUnlessInfo,
		Meaning: "A recoverable structure cannot be backed up in this run.",
		Remedy:  "Remove the obstacle that the finding names."},
	{Code: BackupMayNotFit, Severity: Warning,
		Meaning: "A backup may exceed the free active log space, and stall its member until logs are offloaded (CSQJ111A). " +
			"mqhk takes it, because no application is connected to that member, or because exceed_active_logs is set.",
		Remedy: "Let the queues drain first, or add active logs (DEFINE LOG)."},
	{Code: NoBackupMember, Severity: Critical,
		Traits:   LeavesWork,
		Explains: []Effects{when(aboutStructure, BackupBlocked, BackupLate)},
		Meaning:  "No member is configured and able to back up the structures. This is no finding while the site's own backups are on time.",
		Remedy:   "Set backup_queue_manager or fallback_queue_managers, or make the configured member available."},
	{Code: FallbackMemberUsed, Severity: Warning,
		Meaning: "A fallback member takes the backups, so they share the log with its applications.",
		Remedy:  "Make the backup member available again."},
	{Code: RecoverySetIncomplete, Severity: Warning,
		Meaning: "A recovery set for another site lacks a backup or a log. For a set that was already shipped, this is critical.",
		Remedy:  "Make the structure or member available, and create the set again."},
}
