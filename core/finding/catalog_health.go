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

// LogoutRemovesIPC is about the way in which mqhk logs in to a host.
const LogoutRemovesIPC Code = "logout-removes-ipc"

// The results of a site's own check.
const (
	ScriptAlarm   Code = "script-alarm"
	ScriptUnknown Code = "script-unknown"
)

var healthCatalog = []Entry{
	{Code: TaskFailed, Severity: Critical, BlocksDeletion: false,
		Traits: IsAboutAttempt | IsAboutRequest | DependsOnMembers,
		Meaning: "A task ended with an error, a notification could not be sent, or `mqhk archive verify`, `restore` or `prune` failed. " +
			"The finding is also reported when the watch of a target has failed six times in a row.\n\n" +
			"While a run makes no progress on a host or a store, the finding is a warning.",
		Remedy: "Correct the cause in the message and run it again. `mqhk target check {target}` tests the connection."},
	{Code: ActionFailed, Severity: Critical, BlocksDeletion: false,
		Traits: OnlyInApply | IsAboutAttempt | LeavesWorkUnlessInfo,
		Explains: []Effects{
			when(warningOfSameObject, BackupUnusable),
			when(lessSevere, ActionFailed), // the actions that were skipped
		},
		Meaning: "An action of an apply, such as a deletion or an MQ command, has failed, or mqhk does not know whether it succeeded. " +
			"If the action was only skipped, the finding is a warning.",
		Remedy: "Correct the cause in the message and apply again. `mqhk history --target {target}` lists the runs, whose reports show every action."},
	{Code: RunOverdue, Severity: Critical, BlocksDeletion: false,
		Meaning: "A scheduled run has not finished within the schedule's `timeout`. " +
			"Or you have given `mqhk status` the flag `--max-age`, and the task's last successful run is older than that.",
		Remedy: "Check that the agent or the cron job is running, and read its log."},
	{Code: NoEvidence, Severity: Warning, BlocksDeletion: false,
		Meaning: "`mqhk status` says that a target is ok only if it has recent evidence for five promises: `watched`, `running`, `room`, `recoverable` and `backed-up`. " +
			"The evidence for one promise is missing or too old, so there may be a problem that mqhk cannot see. " +
			"The object of the finding names the promise.",
		Remedy: "Run `mqhk run --target {target}`, which changes nothing, and check that the agent or the cron job is running."},
	{Code: AgentLost, Severity: Critical, BlocksDeletion: false,
		Breaks:   PromiseWatched,
		Explains: []Effects{when(always, RunOverdue)},
		Meaning: "An agent has recorded no heartbeat in the ledger for two minutes. It was killed, hangs, or cannot reach the ledger. " +
			"An agent also counts as lost if it is still running after a newer mqhk has migrated the ledger, because it then makes no runs. " +
			"While other agents look after all the targets of the lost agent, the finding is a warning.\n\n" +
			"If agents share a ledger, mqhk also reports an agent that you have stopped normally, once one of its targets has been without an agent for two minutes.",
		Remedy: "Read the log of that agent, and restart it. If it is gone for good, run `mqhk agent retire HOST`."},
	{Code: LedgerUnavailable, Severity: Critical, BlocksDeletion: true,
		Meaning: "The ledger's database does not respond, or refuses mqhk. That does not mean that the ledger is damaged.",
		Remedy: "With PostgreSQL, check the database server and the connection to it. With SQLite, find out which process has locked the file. " +
			"Nothing is deleted meanwhile, and running agents continue by themselves when the ledger is back."},
	{Code: ConfigInvalid, Severity: Critical, BlocksDeletion: true,
		Meaning: "An agent could not load its configuration files, and deletes nothing until the errors are corrected. " +
			"If the files have changed while the agent was running, it keeps to its previous schedules. " +
			"If they were invalid at its start, it runs no task, and only watches the targets that it can read.",
		Remedy: "Correct the errors that `mqhk policy validate` shows. The agent then reloads the files."},
	{Code: ConfigDiffers, Severity: Warning, BlocksDeletion: false,
		Traits: BlocksAsPrecaution,
		Meaning: "For more than ten minutes, running agents have had different settings for keeping the log of one target, such as different recovery windows. " +
			"Each agent obeys only its own settings, so one agent can delete log that another agent is meant to keep.\n\n" +
			"A run also reports this finding if another target has the same log, and its settings would keep that log for ever. For example, a policy excludes that target, or gives it mode `plan`.",
		Remedy: "Give all these hosts the same policy files. The agents then reload them."},
	{Code: LogoutRemovesIPC, Severity: Warning, BlocksDeletion: false,
		Traits: IsFact,
		Meaning: "mqhk logs in over SSH as `mqm`, on a host where systemd-logind deletes the semaphores and shared memory of that user when its last session ends. " +
			"Running queue managers can then fail, even after a dry run.\n\n" +
			"logind does that if its setting `RemoveIPC` is on, `mqm` is not a system user, and lingering is not enabled for `mqm`.",
		Remedy: "Run `loginctl enable-linger mqm` as root on the queue manager's host. That takes effect at once, and needs no restart. " +
			"Then check that the queue managers there still work. For other ways, see docs/platforms/ssh.md#do-not-log-in-as-mqm."},
	{Code: ScriptAlarm, Severity: Warning, BlocksDeletion: false,
		Traits: SurvivesFailover,
		Meaning: "One of your scripts has exited with 1 (warning) or 2 (critical). The message is the text that the script printed. " +
			"The object of the finding names the task and the queue manager.",
		Remedy: "Correct what the script reports. The finding ends when the script is next ok."},
	{Code: ScriptUnknown, Severity: Warning, BlocksDeletion: false,
		Traits: IsGap | IsAboutRequest,
		Meaning: "mqhk cannot rely on the result of one of your scripts, and runs none of the commands that the script proposed.\n\n" +
			"The message gives the cause. The script has exited with 3 (unknown), has sent runmqsc no command, or has written to standard error. " +
			"Or one of its commands was rejected or got no answer, or its output was cut off.",
		Remedy: "Correct the cause in the message, and run `mqhk run --target {target}`."},
}
