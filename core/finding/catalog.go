package finding

import (
	"slices"
	"strings"
	"sync"
)

// Entry documents one finding code.
type Entry struct {
	Code     Code
	Severity Severity
	Meaning  string // what the finding means
	Remedy   string // what the operator should do
	Docs     string // page under docs/, such as "ibmi.md"; space-separated if the platforms differ
}

// Links returns the individual pages in [Entry.Docs].
func (e Entry) Links() []string { return strings.Fields(e.Docs) }

// Finding codes that are general or specific to IBM i, in the order of generalCatalog.
// The strings appear in reports and ledgers; some are older than the names of their
// constants and differ from them.
const (
	NoResponse              Code = "no-response"
	NotChecked              Code = "not-checked"
	CheckSkipped            Code = "check-skipped"
	ResponseInvalid         Code = "response-invalid"
	SQLServiceMissing       Code = "sql-service-missing"
	LibraryUnknown          Code = "library-unknown"
	JournalUnknown          Code = "journal-unknown"
	RecoveryPointMissing    Code = "recovery-point-missing"
	RecoveryPointInvalid    Code = "recovery-point-invalid"
	RecoveryPointNotInChain Code = "recovery-point-not-in-chain"
	ReceiverNotListed       Code = "receiver-not-listed"
	RecoveryPointsDisagree  Code = "recovery-points-disagree"
	RecoveryPointByTime     Code = "recovery-point-by-time"
	RecoveryPointTie        Code = "recovery-point-tie"
	RecoveryPointMoved      Code = "recovery-point-moved"
	RecoveryPointWentBack   Code = "recovery-point-went-back"
	ClockWentBack           Code = "clock-went-back"
	ListIncomplete          Code = "list-incomplete"
	SegmentOrderUnknown     Code = "segment-order-unknown"
	ChainBreak              Code = "chain-break"
	ChainLong               Code = "chain-long"
	ASPFilling              Code = "asp-filling"
	NameClash               Code = "name-clash"
	JournalingStopped       Code = "journaling-stopped"
	JobWaiting              Code = "job-waits"
	CurrentSegmentUnknown   Code = "current-segment-unknown"
	StateUnknown            Code = "state-unknown"
	SaveDoubtful            Code = "save-doubtful"
	QueueManagerNotRunning  Code = "queue-manager-not-running"
	ReceiverLost            Code = "receiver-lost"
	ReceiverArchived        Code = "receiver-archived"
	RestoreRequired         Code = "restore-required"
	NoRoomToRestore         Code = "no-room-to-restore"
	ReceiverUnreadable      Code = "receiver-unreadable"
	NotSaved                Code = "not-saved"
	RemoteJournalBehind     Code = "remote-journal-behind"
	SystemDeletesReceivers  Code = "system-deletes-receivers"
	SequenceNearEnd         Code = "sequence-near-end"
	MediaPointNotMoving     Code = "media-point-not-moving"
	StartupPointNotMoving   Code = "startup-point-not-moving"
	PinnedByUnitOfWork      Code = "pinned-by-unit-of-work"
	PinnedByQueue           Code = "pinned-by-queue"
	ObjectDamaged           Code = "object-damaged"
	RecoveryFailed          Code = "recovery-failed"
	AfterImages             Code = "after-images"
	NoImages                Code = "no-images"
	ImageWouldNotFit        Code = "image-would-not-fit"
	ImageSizeUnknown        Code = "image-size-unknown"
	OnHold                  Code = "on-hold"
	LimitReached            Code = "limit-reached"
	PercentLimitExceeded    Code = "too-much-at-once"
	SpaceGoalNotMet         Code = "space-goal-not-met"
	StoreNotConfigured      Code = "store-not-configured"
	StoreUnsuitable         Code = "store-unfit"
	StoreUnreadable         Code = "store-unreadable"
	StoreSameFilesystem     Code = "store-same-filesystem"
	GuardRefused            Code = "guard-refused"
	ActionRefused           Code = "action-refused"
	QueryRefused            Code = "query-refused"
	RunStopped              Code = "run-stopped"
	StoppedOnRequest        Code = "stopped-on-request"
	FirstRun                Code = "first-run"
	SidecarNotWritten       Code = "sidecar-not-written"
	LedgerBroken            Code = "ledger-broken"
	ConfigChanged           Code = "config-changed"
	OtherPolicyKeeps        Code = "other-policy-keeps"
	CopyDamaged             Code = "copy-damaged"
	CopyMarked              Code = "copy-marked"
	CopyAmbiguous           Code = "copy-ambiguous"
	GuaranteeViolated       Code = "guarantee-violated"
	PreviousRunUnfinished   Code = "previous-run-unfinished"
	OutcomeUnknown          Code = "outcome-unknown"
	OptInRequired           Code = "opt-in-required"
	NoTargetMatched         Code = "nothing-matched"
)

// Catalog returns all finding codes, in the order of docs/reference/findings.md.
func Catalog() []Entry {
	return slices.Concat(generalCatalog, healthCatalog, extentCatalog, dataSetCatalog, structureCatalog, archiveLogCatalog)
}

// byCode is built once because the plan for a large group has thousands of findings.
var byCode = sync.OnceValue(func() map[Code]Entry {
	entries := map[Code]Entry{}
	for _, entry := range Catalog() {
		entries[entry.Code] = entry
	}
	return entries
})

// Lookup returns the catalog entry for code.
func Lookup(code Code) (Entry, bool) {
	entry, ok := byCode()[code]
	return entry, ok
}

// The pages under docs/ to which the entries refer.
const (
	ibmiPage           = "ibmi.md"
	multiplatformsPage = "multiplatforms.md"
	zosPage            = "zos.md"
	sharedPages        = ibmiPage + " " + multiplatformsPage
	conceptsPage       = "concepts.md"
	policiesPage       = "policies.md"
	goingLivePage      = "going-live.md"
	operatingPage      = "operating.md"
	diskFullPage       = "disk-full.md"
	restorePage        = "will-not-start.md"
	ibmiRestorePages   = ibmiPage + " " + restorePage
	extentRestorePages = multiplatformsPage + " " + restorePage
	zosRestorePages    = zosPage + " " + restorePage
	ibmiSpacePages     = ibmiPage + " " + diskFullPage
	extentSpacePages   = multiplatformsPage + " " + diskFullPage
	sharedSpacePages   = sharedPages + " " + diskFullPage
	zosSpacePages      = zosPage + " " + diskFullPage
)

// recordImagesCommands advances the recovery points on IBM i. CHGJRN comes first so that
// the images are written to the new receiver.
const recordImagesCommands = "CHGJRN JRN(lib/AMQxJRN) JRNRCV(*GEN), then " +
	"RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(name) DSPJRNDTA(*YES); docs/ibmi.md explains the cost and the order."

// generalCatalog documents the codes above. Each entry has the code, its severity, its
// meaning, the remedy and the pages of the manual.
var generalCatalog = []Entry{
	{NoResponse, Critical, "A query that the plan requires got no response.",
		"Run mqhk target check, which names a connection error or a missing authority. " +
			"With a transcript, add the response to it (mqhk collector prints the script).", sharedPages},
	{NotChecked, Warning, "An optional check was skipped because its query got no response or the response lacks a column.",
		"Collect the data if you can; the collector script includes the " +
			"query. Until then, check manually before you delete.", sharedPages},
	{CheckSkipped, Info, "Checks were skipped because the target's connections cannot read the data that they need.",
		`For the BSDS, the catalog and console messages, add connection "zosmf" beside "mqweb". No connection reads Db2.`, zosPage},
	{ResponseInvalid, Critical, "A response could not be parsed or is inconsistent.",
		"Inspect the named response and query the system again.", sharedPages},
	{SQLServiceMissing, Critical, "The system does not have the SQL service, or the response lacks a required column.",
		"Install the Db2 for i group PTF that provides the service. If the response was " +
			"recorded without the column, record it again. Until then, prune manually.", ibmiPage},
	{LibraryUnknown, Critical, "The queue manager library could not be determined.",
		"Set library = \"...\" in the target, or allow the connection to read /QIBM/UserData/mqm/mqs.ini.", ibmiPage},
	{JournalUnknown, Critical, "The queue manager's local journal (AMQxJRN) could not be identified.",
		"Check WRKMQMJRN. Exactly one journal in the library must be local.", ibmiPage},
	{RecoveryPointMissing, Critical, "A recovery point that the strategy requires is unknown.",
		"Check the other critical findings first; one of them may be the cause. " +
			"On Multiplatforms: make sure that the queue manager is running, has a linear log, and permits DISPLAY QMSTATUS (mqhk target check tests this). " +
			"On z/OS: collect again while all members are running. " +
			"On IBM i: make the queue manager publish the recovery point again: " + recordImagesCommands, sharedPages},
	{RecoveryPointInvalid, Critical, "A recovery point is invalid: it has a bad date or name, is in " +
		"the future, or is ahead of the current log position.",
		"Check it manually. On IBM i: see AMQJRNINF and the newest AMQ7460 and AMQ7462 messages. " +
			"On Multiplatforms: see RECLOG, MEDIALOG and CURRLOG in DISPLAY QMSTATUS ALL. " +
			"On z/OS: compare the RBA with a new CSQJU004 report. " +
			"If the position is from an incorrect note, record a correct note and end the old one with mqhk note end ID.", sharedPages},
	{RecoveryPointNotInChain, Critical, "A recovery point names a receiver that is not in the chain, and there is no other way to locate it.",
		"Find the receiver and restore it before you delete anything.", ibmiRestorePages},
	{ReceiverNotListed, Warning, "A recovery point names a receiver that is not listed on the system. mqhk " +
		"searches the stores and reports receiver-lost if it is not there either.",
		"If the receiver is on the system, grant the user authority to it. Otherwise see receiver-lost.", ibmiPage},
	{RecoveryPointsDisagree, Warning, "Two sources report different recovery points, or a name and a " +
		"time indicate different receivers. The older one was used.",
		"The plan is safe. If this persists, look for a failover, a restore or a clock change.", ibmiPage},
	{RecoveryPointByTime, Warning, "A recovery point has a time but no receiver name, so it was located by time alone.",
		"The plan is safe. MQ 5.3 and later also report the receiver name.", ibmiPage},
	{RecoveryPointTie, Warning, "An entry was written in the same second in which a receiver was attached. One extra receiver is kept.",
		"No action needed. The next recovery point resolves it.", ibmiPage},
	{RecoveryPointMoved, Info, "A recovery point moved forward while the receivers or extents were being listed. The first reading was used.",
		"No action needed.", sharedPages},
	{RecoveryPointWentBack, Critical, "A recovery point moved backwards, either while the receivers or extents were being " +
		"listed or since an earlier run. This is also reported if the queue manager restarted " +
		"during the listing, or if the stores hold extents that it has not written, such as those of a clone.",
		"Find out whether the queue manager failed over, was restored to an older state " +
			"or was re-created, then plan again. If the point moved back since an earlier " +
			"run, the next run with --apply records the new state and changes nothing; " +
			"later runs proceed normally. Dry runs do not clear this finding.", sharedPages},
	{ClockWentBack, Warning, "Local times repeat along the chain, so a time alone is ambiguous. The older " +
		"interpretation was used unless the queue manager named the receiver.",
		"The plan is safe. Set the target's time zone (zone) to keep fewer receivers.", ibmiPage},
	{ListIncomplete, Critical, "Fewer receivers were listed than the journal reports, or the list cannot be shown to be complete.",
		"Grant the user authority to all receivers of the journal, or record the complete response. The " +
			"list is accepted if it matches NUMBER_JOURNAL_RECEIVERS or if links join all receivers.", ibmiPage},
	{SegmentOrderUnknown, Critical, "The order of the log segments cannot be determined. On IBM i: receiver links are " +
		"missing and attach times do not increase. On Multiplatforms: some extent numbers " +
		"are neither older than the current extent nor directly after it.",
		"On IBM i: also record PREVIOUS_JOURNAL_RECEIVER and NEXT_JOURNAL_RECEIVER. On Multiplatforms: " +
			"compare CURRLOG with the file names in LOGPATH, and find out where the named extents came from.", sharedPages},
	{ChainBreak, Warning, "A receiver is missing between two others: no link joins them or, if there are no " +
		"links, the first one's detach time is not the second one's attach time.",
		"No action needed. If a recovery needs the receiver, the plan reports that and blocks deletion.", ibmiRestorePages},
	{ChainLong, Warning, "The receiver chain is long, which slows down restart, media recovery and listing.",
		"Prune more often, or find out why the recovery points do not advance.", ibmiPage},
	{ASPFilling, Warning, "On IBM i: the auxiliary storage pool (ASP) that holds the journal receivers is filling up.",
		"Enlarge it, or run mqhk plan --need SIZE to see what can be deleted. If this usage is normal, raise asp_percent.", diskFullPage},
	{NameClash, Critical, "The system could not attach a new receiver because its name is " +
		"already in use (CPI70E3). The attached receiver keeps growing.",
		"Attach a receiver with an unused name: CHGJRN JRN(lib/AMQxJRN) JRNRCV(lib/name).", ibmiPage},
	{JournalingStopped, Warning, "Journaling has stopped: an entry could not be written (CPA7090, CPF7091), the write was not " +
		"retried, and no later recovery point shows that journaling has resumed. Deletion is not blocked.",
		"For reason 1 (storage), delete the eligible receivers or enlarge the ASP (or MAXSTG " +
			"of the profile that owns the receivers). For reason 4 (sequence numbers), end the " +
			"queue manager and reset them: CHGJRN JRN(lib/AMQxJRN) JRNRCV(*GEN) SEQOPT(*RESET). " +
			"Then reply R to the message to retry; C cancels the job's operation.", ibmiSpacePages},
	{JobWaiting, Warning, "A job that is deleting a receiver is waiting for a reply (CPA7025: never saved; CPA705E: " +
		"inactive remote journal). It holds a lock on the receiver, so later deletes fail.",
		"Reply C on the named message queue to keep the receiver. Reply I, " +
			"which deletes without saving, only if the plan would delete the " +
			"receiver without a save. Then find the job that issued the delete.", ibmiPage},
	{CurrentSegmentUnknown, Critical, "The segment being written cannot be identified. On IBM i: there is not " +
		"exactly one attached receiver, or it is not the newest. On " +
		"Multiplatforms: CURRLOG is not reported, or its extent is missing.",
		"Try again; the list can be briefly inconsistent after a log switch. On " +
			"Multiplatforms: check that CURRLOG in DISPLAY QMSTATUS names a file in LOGPATH.", sharedPages},
	{StateUnknown, Warning, "A receiver has an unrecognized status, or an extent has a " +
		"different owner than the current extent. mqhk never deletes it.",
		"On IBM i: report the status to the mqhk maintainers, and delete the receiver manually if you " +
			"are sure. On Multiplatforms: find out where the extent came from. If it was restored by another " +
			"user, give it the owner of the other extents, or the queue manager cannot open it.", sharedPages},
	{SaveDoubtful, Warning, "A receiver has status SAVED or FREED, but its save time is not after its detach time. A " +
		"save of an attached receiver is partial, so the receiver is treated as never saved.",
		"Save it again now that it is detached (SAVOBJ " +
			"OBJTYPE(*JRNRCV)), and exclude the attached receiver from the " +
			"save job.", ibmiPage},
	{QueueManagerNotRunning, Critical, "The queue manager is not running normally: it is starting, ending or recovering.",
		"Plan again when it is running.", conceptsPage},
	{ReceiverLost, Critical, "A receiver that a recovery needs is neither on the system nor in a store.",
		missingSegmentRemedy + " On IBM i, it fails with AMQ7432.", ibmiRestorePages},
	{ReceiverArchived, Info, "Receivers that media recovery or restart needs are only in a store, as the strategy allows.",
		"Restore them before such a recovery: mqhk archive restore QM --needed.", ibmiRestorePages},
	{NoRoomToRestore, Critical, "A recovery needs more copies from a store than fit on the log file system or ASP, " +
		"so mqhk archive restore would refuse. Deletion is not blocked.",
		"Record media images and end the notes of old backups, so that recovery needs less log, or enlarge the file system or ASP.", restorePage},
	{RestoreRequired, Critical, "The strategy guarantees recovery without a restore, but a receiver or extent that the recovery needs is only in a store.",
		"Restore it from the store. On IBM i: mqhk archive restore QM --needed. " +
			"On Multiplatforms: mqhk archive restore QM --for restart (or --for media). Do so before you stop the queue manager, or it may not start (AMQ7017).", restorePage},
	{ReceiverUnreadable, Critical, "A receiver that a recovery needs is on the system but incomplete or unreadable, for example PARTIAL or FREED.",
		"Restore a complete copy of it.", ibmiRestorePages},
	{NotSaved, Warning, "Receivers or extents that no recovery needs have not been saved since " +
		"they were completed, and the policy keeps them (unsaved = \"hold\").",
		"On IBM i: save them (SAVOBJ OBJTYPE(*JRNRCV)), or set unsaved = \"save\" or \"delete\" in " +
			"the policy. On Multiplatforms: the system does not record what your jobs have saved. " +
			"Set unsaved = \"delete\", since no recovery needs these extents, or \"save\" with a " +
			"store, or make your save job run mqhk note saved QM --segment EXTENT.", sharedPages},
	{RemoteJournalBehind, Warning, "On IBM i: a remote journal has not received all entries. Receivers that it may still need are kept.",
		"Bring the remote journal up to date.", ibmiPage},
	{SystemDeletesReceivers, Critical, "The system deletes the journal's receivers itself (DLTRCV(*YES)), without regard to MQ's recovery points.",
		"Run CHGJRN JRN(lib/AMQxJRN) DLTRCV(*NO). An exit program can protect the receivers " +
			"(docs/eligible.md), but mqhk cannot detect one, so the finding stays critical.", ibmiPage},
	{SequenceNearEnd, Warning, "The journal's sequence numbers are at or near their maximum, at which journaling stops.",
		"End the queue manager at a quiet time and reset them: CHGJRN JRN(lib/AMQxJRN) JRNRCV(*GEN) SEQOPT(*RESET).", ibmiPage},
	{MediaPointNotMoving, Warning, "The media recovery point is not advancing.",
		"Record media images. Check the free space first: deep queues are written to the log uncompressed. " +
			"On Multiplatforms: rcdmqimg -m QM -t all '*'. On IBM i: " + recordImagesCommands, sharedPages},
	{StartupPointNotMoving, Warning, "The startup recovery point is not advancing.",
		"Look for a long-running unit of work or an in-doubt channel (WRKMQMTRN). Media images do not move this point.", ibmiPage},
	{PinnedByUnitOfWork, Info, "The listed units of work prevent the startup recovery point (restart point) from advancing.",
		"End or resolve them (on IBM i: WRKMQMTRN, RSVMQMTRN; on " +
			"Multiplatforms: dspmqtrn, rsvmqtrn). Media images do not move this " +
			"point.", sharedPages},
	{PinnedByQueue, Info, "The last images of the listed queues prevent the media recovery point from advancing.",
		"Record images of them (on IBM i: RCDMQMIMG; on Multiplatforms: rcdmqimg). An empty " +
			"queue uses almost no log space; a deep one is written to the log in full.", sharedPages},
	{ObjectDamaged, Warning, "The queue manager reported a damaged object (AMQ7472).",
		"Run RCRMQMOBJ while all receivers since the media recovery point are available.", ibmiRestorePages},
	{RecoveryFailed, Critical, "A restart or media recovery could not find a journal entry (AMQ7432).",
		"Restore the receivers from the time given in the message. Deletion is blocked until then.", ibmiRestorePages},
	{AfterImages, Info, "The plan records media images. The finding gives the maximum number of " +
		"existing receivers or extents that could be deleted afterwards.",
		"No action needed. Deletions are planned again after the recovery points have moved.", sharedPages},
	{NoImages, Info, "The task records media images, but this plan has none, because they " +
		"would not move the recovery point or another problem comes first.",
		"The finding gives the reason. If the restart point (on IBM i: startup point) or a hold is " +
			"as old as the media recovery point, resolve that first; images do not move it.", sharedPages},
	{ImageWouldNotFit, Warning, "No images are recorded because they might exceed the free space in the file " +
		"system (on IBM i: auxiliary storage pool), less the configured reserve.",
		"Free space first: apply the plan's deletes, drain the named queues, or enlarge the file system (on IBM i: pool). " +
			"If you know that the messages are small, record the images manually. " +
			"On Multiplatforms: rcdmqimg -m QM -t all '*'. On IBM i: " + recordImagesCommands, sharedSpacePages},
	{ImageSizeUnknown, Warning, "No images are recorded because their size or the free space could not be determined.",
		"Grant the connection authority for the named query, or compare the queue sizes with the free space and record the images manually. " +
			"On Multiplatforms: rcdmqimg -m QM -t all '*'. On IBM i: " + recordImagesCommands, sharedPages},
	{OnHold, Info, "An operator hold prevents receivers or extents from being deleted.",
		"Lift the hold when it is no longer needed.", goingLivePage},
	{StoppedOnRequest, Info, "An apply stopped early because an operator added a hold or a note, or started a restore.",
		"Nothing is wrong. The next run plans again, and keeps what the hold or note needs.", goingLivePage},
	{LimitReached, Warning, "More segments are eligible for deletion than max_deletes allows in one run. The oldest are deleted first.",
		"No action needed. Later runs delete the rest.", policiesPage},
	{PercentLimitExceeded, Critical, "The plan would delete more segments than max_percent allows, so deletion is blocked.",
		"Check whether that many deletions are expected. If so, raise limits.max_percent for one run.", policiesPage},
	{SpaceGoalNotMet, Warning, "The space requested with plan --need is more than all steps together are known to free.",
		"The report shows why the rest is kept: restart needs it, it is on hold, or the recovery " +
			"points are not advancing. Enlarge the file system or advance the recovery points.", diskFullPage},
	{StoreNotConfigured, Warning, "Receivers or extents must be saved before deletion, but the task has no configured store.",
		"Configure a store and name it in the task.", sharedPages},
	{StoreUnsuitable, Warning, "The task's store cannot take these segments, or the site saves them itself. " +
		"mqhk does not save them, and does not delete them until they are saved.",
		"Give the task a suitable store. With an external store, wait for the site's own saves. On " +
			"Multiplatforms: use kind directory, on a different file system from the log, inaccessible to " +
			"other users. On IBM i: use kind savf, or another kind with a library for save files.", policiesPage},
	{StoreUnreadable, Critical, "A store is missing, unreachable or accessible to other users, or has a damaged manifest or a copy whose key is not configured. Its contents are unknown, so deletion is blocked.",
		"Correct the cause that the message names. Mount a missing store; create its directory with mode 0700 only if the copies are permanently lost. " +
			"For other causes, see \"If a store cannot be read\" in docs/stores.md.", policiesPage},
	{StoreSameFilesystem, Warning, "The store has same_filesystem = true, so it could be lost together with the log that it protects.",
		"Move the store to another disk, or preferably another machine. The setting is fine for a rehearsal.", policiesPage},
	{GuardRefused, Critical, "The deletion guard, which observes the target independently, " +
		"rejected a deletion in the plan. Nothing was changed.",
		"The finding names the segment and the reason. For a third-party plugin, contact its author. " +
			"If another policy also applies to the target, compare the two with mqhk policy diff.", conceptsPage},
	{ActionRefused, Critical, "The plan contains a forbidden action: a command that is read-only or unrecognized, a " +
		"command that releases log segments indirectly, an action kind that the plugin did not " +
		"declare, a custom action for another machine, or something that the task does not allow. Nothing was changed.",
		"The finding names the action and the reason. If it shows a line that would permit the action, and " +
			"you want the plugin to do this, add the line to the task. If it offers no other way, no task can allow the action " +
			"and the plugin is faulty or malicious: stop using it and send the finding to its author.", conceptsPage},
	{QueryRefused, Critical, "The plugin issued a query that is not read-only, or for a file that it may not read. The query was not sent and nothing was changed.",
		"The plugin is faulty or malicious. Stop using it.", conceptsPage},
	{RunStopped, Critical, "The run stopped early because the target changed after planning or the " +
		"run lost its lease. The remaining actions were not attempted.",
		"The finding gives the reason. After a failover, restart or restore, plan again.", conceptsPage},
	{FirstRun, Warning, "The ledger has no record of this target. The first run on a target only records a plan and changes nothing.",
		"Review the plan, then run again.", conceptsPage},
	{SidecarNotWritten, Warning, "The file mqhk.json beside the log could not be written. After a failover to a host with another ledger, " +
		"or the loss of this ledger, recent holds and notes would be ignored.",
		"Correct the cause in the message, such as a full disk or a missing permission. The next apply writes the file.", operatingPage},
	{LedgerBroken, Critical, "The ledger fails verification: rows were changed or deleted, or it is an older copy. A hold may be missing, so deletion is blocked.",
		"Follow the steps in the message; mqhk history verify repeats the check. A note that is added again " +
			"without its original --segment or --position keeps too little log.", operatingPage},
	{ConfigChanged, Critical, "The configuration files changed during a manual run, or the agent could not reload them. The task performs no actions.",
		"Run mqhk policy validate and correct the errors. The agent then reloads the files. The finding remains until the task runs again, on schedule or manually.", goingLivePage},
	{GuaranteeViolated, Critical, "The check after the run shows that the policy's recovery guarantee is not met.",
		"Verify the stores (mqhk archive verify) and read the report's outlook for each " +
			"recovery. Put the target on hold (mqhk hold) until you know the cause.", conceptsPage},
	{OtherPolicyKeeps, Warning, "Another policy that deletes automatically on this target keeps segments that this policy " +
		"would delete. In a dry run this is only a comparison; an apply would do nothing.",
		"Compare the two with mqhk policy diff and decide which one should apply to the target.", conceptsPage},
	{CopyDamaged, Warning, "A copy in a store is damaged or its content is missing, so it is ignored. It is critical in the apply that finds a needed copy damaged.",
		"mqhk archive verify checks all copies. If the segment is still on the system, the " +
			"next run saves it again; otherwise replace the copy from a backup of the store. If the copy verifies but differs from the extent, the " +
			"extent may be damaged: move it out of the log directory and restore it.", conceptsPage},
	{CopyMarked, Critical, "A prune has marked needed copies for deletion. It ran on another host that shares the store, such as a clone, or before " +
		"a hold, a note or the restore of a backup. The severity is lower if only a hold needs them, and after an apply has removed the marks. Deletion is not blocked.",
		"Run mqhk run --apply before the grace period ends. If a clone ran the prune, give it a store of its own.", operatingPage},
	{CopyAmbiguous, Warning, "A receiver that a recovery needs has a copy in a store, but the copy could not " +
		"be identified reliably once the receiver is deleted: it does not link to the " +
		"chain, or copies from another incarnation of the queue manager do too. The " +
		"copy is ignored, so the receiver is not deleted on its account.",
		"Use mqhk archive list to look for copies from another queue manager with the same name, or " +
			"from before the queue manager was restored to an older state. Give each its own store.", conceptsPage},
	{PreviousRunUnfinished, Warning, "The previous run of this task did not release its lock: its process was killed, or could not write to the ledger. Deletion is not blocked.",
		"Find the cause in the log of that process and in the system log.", conceptsPage},
	{OutcomeUnknown, Warning, "The outcome of an earlier action is unknown. The action is not sent again.",
		"Check the system manually. mqhk history shows the action and what was observed.", conceptsPage},
	{OptInRequired, Info, "The plan deletes or migrates z/OS archive logs, and the task has not opted in to that. An apply skips those actions and performs the rest.",
		"Add the allow line that the finding shows to the task, or submit the jobs from --format script yourself. " +
			"If your policy uses extends, start from a full copy instead: mqhk policy show conservative --source.", conceptsPage},
	{NoTargetMatched, Warning, "A task in the policy matched no targets.",
		"Compare the patterns in targets with the output of mqhk target list.", policiesPage},
}
