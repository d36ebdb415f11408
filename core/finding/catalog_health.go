package finding

// The codes that package monitor derives from the records of runs and from the ledger.
const (
	TaskFailed        Code = "task-failed"
	ActionFailed      Code = "action-failed"
	RunOverdue        Code = "run-overdue"
	NoEvidence        Code = "no-evidence"
	AgentLost         Code = "agent-lost"
	LedgerUnavailable Code = "ledger-unavailable"
	ConfigInvalid     Code = "config-invalid"
	ConfigDiffers     Code = "config-differs"
)

// The results of a site's own check.
const (
	ScriptAlarm   Code = "script-alarm"
	ScriptUnknown Code = "script-unknown"
)

var healthCatalog = []Entry{
	{Code: TaskFailed, Severity: Critical, BlocksDeletion: false,
		Traits:  IsAboutAttempt | IsAboutRequest | DependsOnMembers,
		Meaning: "A task, a notification, or an archive verify, restore or prune ended with an error, or the watch of a target failed six times in a row. It is a warning while a run is stuck on a host or a store.",
		Remedy:  "Correct the cause in the message and run it again. `mqhk target check {target}` tests the connection."},
	{Code: ActionFailed, Severity: Critical, BlocksDeletion: false,
		Traits: OnlyInApply | IsAboutAttempt | LeavesWorkUnlessInfo,
		Explains: []Effects{
			when(warningOfSameObject, BackupUnusable),
			when(lessSevere, ActionFailed), // the actions that were skipped
		},
		Meaning: "An action failed or its outcome is unknown. It is a warning if the action was only skipped.",
		Remedy:  "Correct the cause in the message and apply again. `mqhk history --target {target}` lists the runs, whose reports show every action."},
	{Code: RunOverdue, Severity: Critical, BlocksDeletion: false,
		Meaning: "A scheduled run has not finished within the schedule's timeout, or the last success is older than --max-age.",
		Remedy:  "Check that the agent or the cron job is running, and read its log."},
	{Code: NoEvidence, Severity: Warning, BlocksDeletion: false,
		Meaning: "The evidence for a promise (watched, running, room, recoverable or backed up) is missing or too old. The object is the promise.",
		Remedy:  "Run `mqhk run --target {target}`, which changes nothing, and check that the agent or the cron job is running."},
	{Code: AgentLost, Severity: Critical, BlocksDeletion: false,
		Breaks:   PromiseWatched,
		Explains: []Effects{when(always, RunOverdue)},
		Meaning: "An agent has recorded no heartbeat for two minutes, because it was killed, hangs or cannot reach the ledger. This is a warning while other agents look after all its targets. " +
			"With a shared ledger, an agent that was stopped in good order counts too, if it has left a target without an agent for two minutes.",
		Remedy: "Read the log of that agent, and restart it. If it is gone for good, run `mqhk agent retire HOST`."},
	{Code: LedgerUnavailable, Severity: Critical, BlocksDeletion: true,
		Meaning: "The ledger's database does not respond, or refuses mqhk. That does not mean that the ledger is damaged.",
		Remedy:  "Check the database server and the connection to it or, with SQLite, which process has locked the file. Nothing is deleted meanwhile, and running agents continue by themselves when it is back."},
	{Code: ConfigInvalid, Severity: Critical, BlocksDeletion: true,
		Meaning: "An agent could not reload its configuration. It continues the previous schedules.",
		Remedy:  "Correct the errors that `mqhk policy validate` shows. The agent then reloads the files."},
	{Code: ConfigDiffers, Severity: Warning, BlocksDeletion: false,
		Meaning: "Running agents have had different retention rules for a target for over ten minutes. One can delete log that another keeps.",
		Remedy:  "Give all these hosts the same policy files. The agents then reload them."},
	{Code: ScriptAlarm, Severity: Warning, BlocksDeletion: false,
		Meaning: "A script has exited with 1 (warning) or 2 (critical). The message has its text, and the object is the task and the queue manager.",
		Remedy:  "Correct what the script reports. The finding ends when the script next exits with 0."},
	{Code: ScriptUnknown, Severity: Warning, BlocksDeletion: false,
		Traits:  IsGap | IsAboutRequest,
		Meaning: "A script has exited with 3 (unknown), one of its queries got no answer, it has not reached MQ, its standard error shows a failure, or its output was cut. The commands that it proposed do not count.",
		Remedy:  "Correct the cause in the message, and run `mqhk run --target {target}`."},
}
