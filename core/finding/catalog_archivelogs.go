package finding

// Codes for the archive logs of queue-sharing groups (z/OS).
const (
	ArchivesFrozen            Code = "archives-frozen"
	BSDSNotRead               Code = "bsds-not-read"
	ConditionalRestartPending Code = "conditional-restart-pending"
	DuplicateArchiveName      Code = "archive-named-twice"
	PositionsNotComparable    Code = "positions-not-comparable"
	PageSetBackupNotNoted     Code = "page-set-backup-not-noted"
	PageSetBackupTooOld       Code = "page-set-backup-too-old"
	LogDataSetMissing         Code = "log-data-set-missing"
	LogDataSetUnreadable      Code = "log-data-set-unreadable"
	ArchiveNotCatalogued      Code = "archive-not-catalogued"
	ArchiveNotInBSDS          Code = "archive-not-in-bsds"
	ArchiveExpiresEarly       Code = "archive-expires-early"
	ArchivesSkipped           Code = "archives-skipped"
	BSDSCapacityLow           Code = "bsds-capacity-low"
	CheckpointBeyondLog       Code = "checkpoint-beyond-log"
	ActiveLogsFull            Code = "active-logs-full"
	LoggingError              Code = "logging-error"
	ReportIncomplete          Code = "report-incomplete"
)

// archiveLogCatalog describes the codes for z/OS archive logs. Each [Entry] gives the
// code, its severity, what it means, what the operator should do, and the documentation
// section. The recovery of any member, page set or structure reads the same logs, so
// missing data about one of them blocks deletion for the whole group.
//
// The BSDS (bootstrap data set) is a member's inventory of its logs. The utility CSQJU004
// prints it and CSQJU003 changes it. RBA and LRSN are two kinds of log position. A backup
// is "noted" when an operator has recorded it with "mqhk note".
var archiveLogCatalog = []Entry{
	{ArchivesFrozen, Critical, "A structure with RECOVER(YES) has no usable backup, or its backup state " +
		"is unknown: it was never backed up, has failed, or is being backed up or " +
		"recovered. Recovering it may read any log of any member.",
		"Wait for the backup or recovery to finish, take a first " +
			"backup, or recover the failed structure. Then plan again.", zosPage},
	{BSDSNotRead, Critical, "The BSDS of a member could not be read completely, so the logs that a group recovery needs are unknown.",
		"Run CSQJU004 and supply its complete output. It can run while the queue manager is running.", zosPage},
	{ConditionalRestartPending, Critical, "The BSDS of a member has a conditional restart record for its next start. " +
		"The group is being recovered, or an attempt to recover it failed.",
		"Finish the recovery. If none is in progress, remove the record from both BSDS " +
			"copies with CSQJU003 (CRESTART CANCEL) before the member is started.", zosPage},
	{DuplicateArchiveName, Critical, "The BSDS lists the same data set name for two log ranges, two members, or " +
		"both copies of one log. The name was reused (TSTAMP(NO) with a shared " +
		"prefix), so it does not identify the log that the data set holds.",
		"Give each member and each copy its own prefix (ARCPFX1, ARCPFX2), or set TSTAMP(YES). " +
			"Stop the queue manager and remove stale entries with CSQJU003 (DELETE DSNAME).", zosPage},
	{PositionsNotComparable, Critical, "An RBA or LRSN has six bytes while the BSDS uses eight, or the reverse, so it cannot be located in the log.",
		"After converting the BSDS (CSQJUCNV), take a new backup and note " +
			"it. End the notes of backups that you no longer keep.", zosPage},
	{PageSetBackupNotNoted, Critical, "No page set backup is noted for a member. The log position from which its page " +
		"sets would be recovered is unknown, so deletion of archive logs is blocked.",
		"Make the job that copies the page sets run mqhk note pageset-backup first. For an " +
			"existing copy, give the restart RBA that DISPLAY USAGE showed when it was taken.", zosPage},
	{PageSetBackupTooOld, Critical, "A noted page set backup needs log data older than any in the " +
		"member's BSDS, so it can no longer be rolled forward.",
		"If you have newer backups, end its note (mqhk note end). Otherwise register " +
			"the older archive logs again (CSQJU003 NEWLOG) and raise MAXARCH.", zosPage},
	{LogDataSetMissing, Critical, "A part of a member's log that a recovery needs is in no usable active log and in no catalogued archive log.",
		"Restore the archive log from your own backups and catalog it. If no copy exists, take new page set " +
			"and structure backups, so that no recovery reads that part of the log.", zosRestorePages},
	{LogDataSetUnreadable, Critical, "A part of a member's log that a recovery needs is only in archive logs that " +
		"are not known to be readable: they were written with CATALOG(NO), the catalog was not queried, or a data set was re-created under the same name.",
		"If the catalog was not queried, collect its listing and plan again. Otherwise check that the data sets can be read. " +
			"If none can, take new page set and structure backups, so that no recovery reads that part of the log.", zosPage},
	{ArchiveNotCatalogued, Warning, "The BSDS lists archive data sets as catalogued, but they are not in the catalog.",
		"Find out who deleted or renamed them. Recovery works as long as the " +
			"other copy is readable; restore the missing one from it. If neither " +
			"is readable, back up the structures and page sets now.", zosPage},
	{ArchiveNotInBSDS, Info, "Data sets are catalogued under a member's archive log prefixes but are not in " +
		"any BSDS of the group, so MQ does not read them. mqhk never deletes them.",
		"If a recovery needs them, register them with CSQJU003 " +
			"NEWLOG. Otherwise delete them manually once you are sure.", zosPage},
	{ArchiveExpiresEarly, Warning, "Archive data sets may expire while a recovery still needs them.",
		"Take and note the next backups sooner, or keep archive logs longer: " +
			"ARCRETN for new ones, IDCAMS ALTER 'name' FOR or TO for existing ones. A " +
			"management class can impose a shorter retention than either.", zosPage},
	{ArchivesSkipped, Info, "Some archive data sets that no recovery needs were left out of the " +
		"statements. They are on tape, within their retention period, already " +
		"migrated, not catalogued, or the second copy of a log that this run removes.",
		"No action needed. The report gives the reason for each data set.", zosPage},
	{BSDSCapacityLow, Warning, "The BSDS of a member holds too few archive log entries. At the current rate an " +
		"entry is overwritten in less than twice the age of the oldest backup that needs " +
		"it. Recovery cannot use a data set that the BSDS no longer lists.",
		"Raise MAXARCH (at most 1000: SET LOG, CSQ6LOGP), use larger active logs, or back up page sets and structures more often.", zosPage},
	{CheckpointBeyondLog, Critical, "The BSDS of a member lists a checkpoint beyond the end of its log. A restart of that member may fail (CSQJ151I).",
		"Run CSQJU004 again on the member's own z/OS system, for both BSDS copies. If the result is the same, keep all logs and contact IBM Support before you restart the member.", zosPage},
	{ActiveLogsFull, Critical, "The active logs of a member are full and not offloaded, so it cannot write log records. This is a warning while the current log still has space.",
		"Check for an outstanding reply or tape mount (CSQJ008E) and for allocation errors (CSQJ103E). DEFINE LOG adds an active log without a restart.", zosSpacePages},
	{LoggingError, Warning, "A member reported an error in logging, offload or its BSDS. This is critical while the log is out of space or offload is still failing.",
		"Look up the message ID in IBM Documentation and correct the cause. Check the result with DISPLAY LOG.", zosPage},
	{ReportIncomplete, Warning, "The output of a DISPLAY command on z/OS is truncated. Missing values are treated as unknown.",
		"Collect the output again, with CSQUTIL if the console truncates it.", zosPage},
}
