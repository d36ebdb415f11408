package policies

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const day = 24 * time.Hour

// BlockType declares one type of block.
type BlockType struct {
	Name   string
	Labels string // as written after Name, such as `"PLUGIN" "NAME"`
	Parent string // the blocks that may contain it; empty at the top level of a file
	Doc    string // Markdown
	Fields []schema.Field

	contains    []string // types of the nested blocks
	repeats     bool     // its parent may contain several
	hasSettings bool     // other packages declare further arguments; see [Settings]
}

func (t BlockType) field(name string) (schema.Field, bool) {
	return schema.Schema{Fields: t.Fields}.Field(name)
}

func fieldNames(fields []schema.Field) []string {
	return mapSlice(fields, func(f schema.Field) string { return f.Name })
}

// Language returns all types of block, including those of the lock file.
func Language() []BlockType { return slices.Clone(language) }

// declaredBlock returns the declaration of a block type. A missing one is a bug in this
// package.
func declaredBlock(kind string) BlockType {
	declared, ok := findFirst(language, func(t BlockType) bool { return t.Name == kind })
	if !ok {
		panic(fmt.Sprintf("block %s is not declared in language.go", kind))
	}
	return declared
}

var modeNames = []string{string(Plan), string(Apply)}

var (
	taskModeField = schema.Field{Name: "mode", Kind: schema.String, OneOf: modeNames, Doc: "Mode of this task. It applies both to scheduled runs and to `mqhk run` (default that of the policy)."}
	enabledField  = schema.Field{Name: "enabled", Kind: schema.Bool, Default: true, Doc: "`false` removes the task from the policy. Use it to turn off a task that the policy inherits."}
)

var windowFields = []schema.Field{
	{Name: "days", Kind: schema.Strings,
		Doc: "Days on which a recurring period begins: `mon`, `tue`, `wed`, `thu`, `fri`, `sat`, `sun`. " +
			"Without `from` and `to`, the period lasts for the whole of each day (default every day)."},
	{Name: "from", Kind: schema.String,
		Doc: "Start of the period. For a recurring period, write a time of day, such as `22:00`. " +
			"For a single period, write `2026-12-20` or `2026-12-20 18:00`."},
	{Name: "to", Kind: schema.String,
		Doc: "End of the period, written like `from`. If `from` is `22:00` and `to` is `04:00`, the period ends on the next day. " +
			"A date without a time includes that whole day."},
}

var zoneField = schema.Field{Name: "zone", Kind: schema.String, Doc: "Time zone of the system's local timestamps, as Area/City."}

// language declares the blocks and arguments. Parsing, defaults and
// docs/reference/configuration.md all follow from it; an hcl tag on a struct field connects
// the field to its argument. The bounds catch typos and are not a safety mechanism.
var language = []BlockType{{
	Name: "policy", Labels: `"NAME"`, contains: []string{"schedule", "task", "store_task", "target"},
	Doc: "A policy contains at least one [task](#task) and an optional [schedule](#schedule), or extends a bundled policy. " +
		"It may also contain [store_task](#store_task) and [target](#target) blocks. A policy with the name of a bundled one replaces it.",
	Fields: []schema.Field{
		{Name: "description", Kind: schema.String, Doc: "Text shown by `mqhk policy show`."},
		{Name: "extends", Kind: schema.String,
			Doc: "Bundled policy whose tasks and schedules this policy inherits: `conservative`, `fast-startup` or `aggressive`. " +
				"To change an inherited task, write a `task` block with the same plugin and name, and set only the arguments that differ. " +
				"Any other `task` block adds a task."},
		{Name: "mode", Kind: schema.String, OneOf: modeNames, Default: string(Plan), Doc: "Mode of each task that has no `mode` of its own, both for scheduled runs and for `mqhk run`. " +
			"In mode `plan`, every run is a dry run, even `mqhk run --apply`. " +
			"In mode `apply`, the task performs its actions, and no other policy may delete what the task keeps."},
		{Name: "targets", Kind: schema.Strings,
			Doc: "Only with `extends`: restricts the inherited tasks to these target patterns. The platform may be omitted, as in `\"QM1\"` (default all)."},
		{Name: "exclude", Kind: schema.Strings,
			Doc: "Patterns of targets on which no task or store task of this policy runs. The platform may be omitted, as in `\"TEST*\"`."},
		{Name: "elsewhere", Kind: schema.Strings,
			Doc: "Names of the targets of other hosts that share this policy file. " +
				"Any other name in `targets`, `exclude` or a `target` block must match a target; see docs/guides/policies.md#unknown-names."},
		{Name: "store", Kind: schema.String,
			Doc: "Only with `extends`: the store in which the inherited tasks put receivers, extents, diagnostic files and configuration backups. " +
				"Naming a store does not change `unsaved` in those tasks (default inherited)."},
		{Name: "recovery_window", Kind: schema.Duration, Max: int64(3650 * day),
			Doc: "mqhk keeps the log to roll forward any backup that was started within this time, without a note; see docs/guides/backups.md. " +
				"The recovery window must be longer than the age of the oldest backup that you rely on. " +
				"It applies to each task that manages a log and has no `recovery_window` of its own. " +
				"With `\"0s\"`, only a backup with a note keeps its log. " +
				"On IBM i and Multiplatforms, mqhk deletes no log of a target until a policy gives it a window (default none)."},
	},
}, {
	Name: "target", Labels: `"NAME"`, Parent: "`policy`", repeats: true, contains: []string{"task"},
	Doc: "A target block changes the policy for one target. Its label is the label of a `queue_manager` or `sharing_group` block, " +
		"without wildcards, and may occur once in a policy. `mqhk policy show POLICY --target NAME` shows the result.\n\n" +
		"For its target, the values of the block replace those of the policy and of its tasks. " +
		"The block may also contain [task](#task) blocks, which change tasks of the policy, and come last. " +
		"Such a task has the same plugin and name as in the policy, and only the arguments that differ. " +
		"It cannot have a `schedule`, `targets` or `exclude`.",
	Fields: []schema.Field{
		{Name: "mode", Kind: schema.String, OneOf: modeNames,
			Doc: "Mode of the tasks and store tasks on this target. " +
				"If a task of the policy sets a mode too, `plan` wins. To override that task's `plan`, set `mode` in a `task` block here (default that of the policy)."},
		{Name: "store", Kind: schema.String,
			Doc: "The store of each task that can save this target's receivers, extents, diagnostic files or configuration backups (default that of each task)."},
		{Name: "recovery_window", Kind: schema.Duration, Max: int64(3650 * day),
			Doc: "The recovery window of each task that manages this target's log. With `\"0s\"`, only a backup with a note keeps its log (default that of each task)."},
	},
}, {
	Name: "schedule", Parent: "`policy`, `task` or `store_task`", contains: []string{"blackout", "trigger"},
	Doc: "A schedule says when `mqhk agent` runs tasks. " +
		"If neither a task nor its policy has a schedule, the task runs only when you start it with `mqhk run`.\n\n" +
		"A task's own schedule inherits from the policy's schedule whatever it does not set. " +
		"There is one exception: if the task's schedule sets `cron`, it does not inherit `jitter` and `trigger`.\n\n" +
		"When daylight saving time begins or ends, a task with a fixed time still runs once. Suppose that the task is scheduled for 02:30. " +
		"If the clock skips from 02:00 to 03:00, the task runs right after the skipped hour. If 02:30 occurs twice, the task runs the first time. " +
		"A task whose hour is `*` or `*/n` runs in both passes of the repeated hour. `mqhk next` shows the resulting times.",
	Fields: []schema.Field{
		{Name: "cron", Kind: schema.String, Required: true,
			Doc: "Minute, hour, day of month, month and day of week; or `@hourly`, `@daily`, `@weekly`, `@monthly`, `@yearly`, " +
				"or an interval of at least a minute, such as `@every 90m`. If you give both a day of month and a day of week, the task runs on both."},
		{Name: "timezone", Kind: schema.String, Default: "UTC", Doc: "Time zone of `cron`, as Area/City or `UTC`. Omitting it causes a warning."},
		{Name: "catch_up_within", Kind: schema.Duration, Default: 6 * time.Hour, Max: int64(7 * day),
			Doc: "How late the agent may start a run that it has missed, or a make-up run for an apply that could not do its work. " +
				"With the default, the run of 02:00 can start until 08:00. Several missed runs are replaced by one run. " +
				"If a blackout or a planned stop delays the apply, this time counts from the end of the blackout or stop."},
		{Name: "jitter", Kind: schema.Duration, Default: time.Duration(0), Max: int64(day),
			Doc: "The agent delays each run by up to this time, to spread the load. All agents calculate the same delay."},
		{Name: "timeout", Kind: schema.Duration, Default: DefaultTimeout, Min: int64(time.Minute), Max: int64(7 * day),
			Doc: "How long a run may work on one target, including its retries. It then starts no further action, and fails if work is left. " +
				"The timeout does not end a command that hangs. The run waits for its reply until the command's own limit, which is an hour for media images. " +
				"If the run is only waiting for a command's effect to show, it stops at once, and the outcome of that command is unknown."},
		{Name: "retries", Kind: schema.Int, Default: int64(defaultRetries), Max: 20,
			Doc: "How often a run is retried if its target cannot be reached or its plugin does not start. " +
				"The first retry is after 30 seconds, and the delay doubles up to 15 minutes. No retry starts after the next scheduled time. 0 disables retries."},
	},
}, {
	Name: "blackout", Parent: "`schedule`", repeats: true,
	Doc: "A blackout is a period in which the agent starts no apply. The agent makes dry runs instead, and one apply when the blackout ends. " +
		"A run that is in progress when the blackout begins is finished.\n\n" +
		"The times are in the schedule's time zone. A schedule may have several blackouts. " +
		"A blackout in the schedule of a policy applies to all tasks and store tasks of that policy.",
	Fields: windowFields,
}, {
	Name: "trigger", Parent: "`schedule`",
	Doc: "A trigger makes the agent run a task early, when the target's log file system (Multiplatforms) or ASP (IBM i) is filling up. " +
		"The task runs in its usual mode. A task that manages a log has a trigger with the default values even without this block. " +
		"Triggers do not apply to z/OS.\n\n" +
		"If the usage stays above the threshold, the trigger runs the task again only when the usage has grown by two more percentage points. " +
		"For example, if the disk is still 83% full after the run, the next early run comes at 85%.",
	Fields: []schema.Field{
		{Name: "used_percent", Kind: schema.Int, Default: int64(defaultTrigger.UsedPercent), Min: 1, Max: 100, Doc: "The task runs when the disk is at least this many percent full."},
		{Name: "check_every", Kind: schema.Duration, Default: defaultTrigger.CheckEvery, Min: int64(time.Minute), Max: int64(day), Doc: "Interval of the watch, which is the agent's regular check of the target. Each watch reads the disk usage."},
		{Name: "min_interval", Kind: schema.Duration, Default: defaultTrigger.MinInterval, Min: int64(time.Minute), Max: int64(7 * day),
			Doc: "The trigger waits at least this long after the previous scheduled or triggered run of the task on the target."},
	},
}, {
	Name: "store_task", Labels: `"OPERATION"`, Parent: "`policy`", repeats: true, contains: []string{"schedule"},
	Doc: "A store task runs `mqhk archive verify` (operation `verify`) or `mqhk archive prune` (operation `prune`) for each target of the policy, " +
		"except on z/OS. It may have its own [schedule](#schedule). `prune` deletes copies only in mode `apply`. " +
		"The agent runs both operations. `mqhk run --apply` runs only `prune`.",
	Fields: []schema.Field{
		{Name: "store", Kind: schema.String, Doc: "Name of the store (default all that the target reads; for `prune`, those that the policy's tasks name, if any)."},
		taskModeField, enabledField,
	},
}, {
	Name: "task", Labels: `"PLUGIN" "NAME"`, Parent: "`policy` or `target`", repeats: true, contains: []string{"limits", "config", "schedule"},
	Doc: "A task runs one plugin on a set of targets. Its name is unique within the policy. " +
		"It may contain one [limits](#limits), [config](#config) and [schedule](#schedule) block each. " +
		"The strategy decides which segments the task must keep. `margin`, `keep_newest` and `recovery_window` can add to those segments, but never take any away.",
	Fields: []schema.Field{
		{Name: "targets", Kind: schema.Strings, Required: true, Doc: "Target patterns; at least one."},
		{Name: "exclude", Kind: schema.Strings, Doc: "Patterns of targets on which the task does not run, in addition to those that the policy excludes. The platform may be omitted."},
		taskModeField, enabledField,
		{Name: "strategy", Kind: schema.String,
			OneOf: []string{recovery.Conservative.String(), recovery.FastStartup.String(), recovery.Aggressive.String()},
			Doc:   "Which recoveries must work without a restore; see docs/guides/policies.md. Required for tasks that may delete or archive segments."},
		{Name: "store", Kind: schema.String, Doc: "Name of the store for archived segments and saved documents."},
		{Name: "directories", Kind: schema.Strings,
			Doc: "Directories on the target in which the plugin may delete and save files, in addition to MQ's errors and trace directories. " +
				"A path with a symbolic link, or in the data or log directory of a queue manager, is refused."},
		{Name: "unsaved", Kind: schema.String, Default: recovery.DeferUnsaved.String(),
			OneOf: []string{recovery.DeferUnsaved.String(), recovery.SaveUnsaved.String(), recovery.DeleteUnsaved.String()},
			Doc: "What happens to a segment that no recovery needs and that was never saved. `delete` deletes the segment without a copy. " +
				"`save` archives the segment first, and requires `store`. " +
				"`defer` keeps the segment until your own backup has saved it; for an extent, report the save with `mqhk note saved`. " +
				"A damaged segment cannot be saved, so it is deleted with any of the three values."},
		{Name: "margin", Kind: schema.Int, Default: int64(0), Max: 100_000, Doc: "Number of extra segments to keep, older than the oldest segment that is needed."},
		{Name: "keep_newest", Kind: schema.Int, Default: int64(0), Max: 100_000, Doc: "Number of newest segments that are always kept, including the current one."},
		{Name: "recovery_window", Kind: schema.Duration, Max: int64(3650 * day),
			Doc: "mqhk keeps the log to roll forward any backup that was started within this time. " +
				"If the task archives segments, because of its strategy or `unsaved`, that log moves to the store. " +
				"Otherwise it stays on the system (default that of the policy, or else, outside z/OS, the longest of the target's other tasks)."},
		{Name: "trust_error_log", Kind: schema.Bool,
			Doc: "Multiplatforms: if DISPLAY QMSTATUS does not give the recovery points, take them from messages AMQ7467 and AMQ7468 " +
				"in the error log. An outdated or incomplete error log still blocks deletion."},
		{Name: "allow", Kind: schema.Strings,
			Doc: "The [actions](#allowed-actions) that the plugin may plan. A plan with any other action is refused as a whole (default depends on the plugin)."},
	},
}, {
	Name: "limits", Parent: "`task`",
	Doc: "Limits restrict the deletions of one run, for each queue manager.",
	Fields: []schema.Field{
		{Name: "max_deletes", Kind: schema.Int, Min: 1, Max: recovery.NoMaxDeletes,
			Doc: "Maximum number of segments. If more are eligible, the oldest are deleted and a finding reports the rest (default no limit)."},
		{Name: "max_percent", Kind: schema.Int, Min: 1, Max: recovery.NoMaxPercent,
			Doc: "If a run would delete more than this percentage of the segments on the system, it deletes none, and reports a critical finding (default no limit)."},
	},
}, {
	Name: "config", Parent: "`task`", hasSettings: true,
	Doc: "The block contains the settings of the task's plugin. For a third-party plugin, see `mqhk plugin describe NAME`.",
}, {
	Name: "queue_manager", Labels: `"LABEL"`, contains: []string{"connection", "planned_stop"},
	Doc: "A queue manager is a target and needs one [connection](#connection). All targets must have different labels. " +
		"Commands, target patterns, reports and the ledger use the label; stores use the queue manager's name. " +
		"A name has up to 48 letters, digits, `.`, `_` and `%`; on z/OS, up to four of `A-Z 0-9 $ # @`. " +
		"On Multiplatforms, a name may also contain `/`, and then needs another label.",
	Fields: []schema.Field{
		{Name: "name", Kind: schema.String, Doc: "Name of the queue manager, if it differs from the label. If you set `name`, the label may also contain `-`. Not on z/OS (default the label)."},
		{Name: "platform", Kind: schema.String, Required: true, OneOf: platformNames, Doc: "`multiplatforms` is Linux, AIX or Windows."},
		{Name: "library", Kind: schema.String, Doc: "IBM i: the queue manager library, if mqhk cannot determine it."},
		{Name: "ha_cluster", Kind: schema.Bool, Default: false,
			Doc: "Multiplatforms: an HA cluster moves the queue manager's disks between hosts, so a host without its data is a healthy passive node."},
		zoneField,
	},
}, {
	Name: "sharing_group", Labels: `"NAME"`, contains: []string{"connection", "planned_stop"},
	Doc: "A z/OS queue-sharing group is a target. It needs one [connection](#connection), or a `queue_manager` block for every member.",
	Fields: []schema.Field{
		{Name: "members", Kind: schema.Strings, Required: true, Doc: "Names of the group's queue managers."},
		{Name: "backup_queue_manager", Kind: schema.String,
			Doc: "Member that runs BACKUP CFSTRUCT. If neither the group nor the task names one, no backup is planned."},
		{Name: "spare_members", Kind: schema.Strings,
			Doc: "Members that may be stopped without an alarm. " +
				"If any other member is stopped, and mqhk has seen that member running before, the finding is critical."},
		zoneField,
	},
}, {
	Name: "planned_stop", Parent: "`queue_manager` or `sharing_group`", repeats: true,
	Doc: "A planned stop is a period in which the target may be stopped or unreachable without an alarm. " +
		"If the target is not running again when the period ends, that is critical. A target may have several planned stops; see docs/guides/scheduling.md.",
	Fields: append([]schema.Field{
		{Name: "timezone", Kind: schema.String, Doc: "Time zone of the period, as Area/City or `UTC` (default the target's `zone`, or else UTC with a warning)."},
		{Name: "members", Kind: schema.Strings, Doc: "In a group, the members that may be stopped (default all)."},
	}, windowFields...),
}, {
	Name: "connection", Labels: `"KIND"`, Parent: "`queue_manager` or `sharing_group`", repeats: true, hasSettings: true,
	Doc: "A connection says how mqhk reaches a target. Its arguments depend on the kind. A z/OS target may have both `mqweb` and `zosmf`.",
}, {
	Name: "store", Labels: `"NAME"`, hasSettings: true,
	Doc: "A store contains copies of segments. The copies contain message data, and are encrypted only if the store sets `encryption_identity`. " +
		"A store of kind `s3` takes new copies only with that setting, or with `encryption = \"none\"`. Each kind has further arguments.",
	Fields: []schema.Field{
		{Name: "kind", Kind: schema.String, Required: true, OneOf: storekind.Names(), Doc: "Kind of store."},
		{Name: "path", Kind: schema.String,
			Doc: "Directory of the copies; for kind `command`, of their manifests. Required, except for kinds `s3` and `external`. " +
				"It is created with mode 0700; an existing directory must not be accessible to other users."},
		{Name: "same_filesystem", Kind: schema.Bool,
			Doc: "Allow the store to be on the file system of the log, where one failure destroys both. Use it only for tests."},
	},
}, {
	Name: "notify", Labels: `"NAME"`,
	Doc: "A notify block is a channel to which `mqhk agent` sends notifications; see [Notifications](../guides/notifications.md).",
	Fields: []schema.Field{
		{Name: "kind", Kind: schema.String, Required: true, OneOf: []string{Webhook, Email, Command}, Doc: "Kind of channel."},
		{Name: "on", Kind: schema.Strings, OneOf: eventNames, Doc: "Events to send: `critical`, `warning`, `resolved`, `summary` and `configuration` (default `critical`, `warning` and `resolved`)."},
		{Name: "targets", Kind: schema.Strings, Doc: "Target patterns, in which the platform may be omitted (default all). Problems of the agent itself are always sent."},
		{Name: "remind", Kind: schema.Duration, Min: int64(time.Minute), Max: int64(365 * day),
			Doc: "A problem is sent again if it still exists after this time (default never)."},
		{Name: "group_interval", Kind: schema.Duration, Default: 5 * time.Minute, Min: int64(time.Second), Max: int64(day), Doc: "Minimum time between two messages."},
		{Name: "timeout", Kind: schema.Duration, Default: 30 * time.Second, Min: int64(time.Second), Max: int64(10 * time.Minute), Doc: "Timeout for one delivery attempt."},
		{Name: "summary_at", Kind: schema.String, Default: defaultSummaryAt, Doc: "Time of the daily summary, as HH:MM."},
		{Name: "timezone", Kind: schema.String, Default: "UTC", Doc: "Time zone of `summary_at` and of the times in messages, as Area/City."},
		{Name: "url", Kind: schema.String, Doc: "Required for `webhook`: the URL that receives a POST request. It may be a secret. Redirects are not followed."},
		{Name: "format", Kind: schema.String, OneOf: formatNames,
			Doc: "For `webhook`: the body to send. `slack`, `mattermost`, `teams` and `google-chat` are for those chat services. `json` has all fields, for a program (default `json`)."},
		{Name: "token", Kind: schema.String, Secret: true, Doc: "For `webhook`: a bearer token."},
		{Name: "server", Kind: schema.String, Doc: "Required for `email`: the SMTP server, as HOST:PORT."},
		{Name: "tls", Kind: schema.String, OneOf: []string{StartTLS, ImplicitTLS, NoTLS}, Default: StartTLS,
			Doc: "For `email`: `starttls` fails if the server does not offer STARTTLS. `implicit` is usual on port 465. `none` cannot be used with a password."},
		{Name: "username", Kind: schema.String, Doc: "For `email`: the user for SMTP authentication."},
		{Name: "password", Kind: schema.String, Secret: true, Doc: "For `email`: the password of `username`."},
		{Name: "from", Kind: schema.String, Doc: "Required for `email`: the sender's address."},
		{Name: "to", Kind: schema.Strings, Doc: "Required for `email`: the recipients' addresses."},
		{Name: "ca_file", Kind: schema.String, Doc: "For `webhook` and `email`: a PEM file of CA certificates to trust instead of the system's."},
		{Name: "command", Kind: schema.Strings,
			Doc: "Required for `command`: the absolute path of a program, and its arguments. It reads the message as JSON from standard input."},
		{Name: "env", Kind: schema.Strings, Doc: "For `command`: names of environment variables to pass, in addition to `PATH`, `HOME`, the locale and the like."},
	},
}, {
	Name: "ledger",
	Doc: "With `url`, the ledger is in a PostgreSQL database, which agents on several hosts can share. " +
		"Without it, the ledger is an SQLite file in the state directory. See [Run several agents](../guides/postgresql.md).",
	Fields: []schema.Field{
		{Name: "url", Kind: schema.String, Secret: true,
			Doc: "`postgres://USER:PASSWORD@HOST:PORT/DATABASE`, from `env()` or `file()`. After a change, restart the agent."},
		{Name: "retention", Kind: schema.Duration, Min: int64(30 * day), Max: int64(36500 * day),
			Doc: "How long the records of runs are kept (default `\"400d\"`). Holds, notes, unfinished actions and each task's latest runs never expire. After a change, restart the agent."},
	},
}, {
	Name: "plugins", contains: []string{"access"},
	Doc: "A configuration has at most one such block.",
	Fields: []schema.Field{
		{Name: "directory", Kind: schema.String, Doc: "Directory of third-party plugins, whose files are named `mqhk-plugin-NAME` (with `.exe` on Windows)."},
		{Name: "timeout", Kind: schema.Duration, Min: int64(time.Second), Max: int64(day), Doc: "Timeout for one call to a plugin, such as a plan (default `\"10m\"`)."},
		{Name: "sandbox", Kind: schema.String, OneOf: []string{SandboxRequired, SandboxOff}, Default: SandboxRequired,
			Doc: "With `required`, scripts and third-party plugins run only in [the sandbox](../plugins.md#the-sandbox), so their tasks fail on a system that has none. " +
				"With `off`, they never run in it, and can do anything that mqhk's user can, even in a dry run."},
	},
}, {
	Name: "access", Labels: `"NAME"`, Parent: "`plugins`", repeats: true,
	Doc: "The block widens [the sandbox](../plugins.md#the-sandbox) of one third-party plugin or script. NAME is the name of the plugin, or the file name of the script.",
	Fields: []schema.Field{
		{Name: "read", Kind: schema.Strings,
			Doc: "Further directories or files that it may read and run, such as an interpreter under `/opt`. None may contain the configuration, the state, a key or MQ's data."},
		{Name: "network", Kind: schema.Bool, Doc: "It may connect to any TCP or UDP port, including the listener of a queue manager."},
	},
}, {
	Name: "plugin", Labels: `"NAME"`, Parent: "`" + LockName + "`", contains: []string{"file"},
	Doc: "`mqhk plugin lock` writes this block to the lock file in the configuration directory. It contains at least one [file](#file). " +
		"A third-party plugin is started only if it matches. If the lock file has an error or is writable by all users, none is started.",
	Fields: []schema.Field{
		{Name: "version", Kind: schema.String, Required: true, Doc: "Version that the plugin reports."},
		{Name: "protocol", Kind: schema.Int, Required: true, Min: 1, Max: 1000, Doc: "Version of the plugin protocol."},
		{Name: "backs_up", Kind: schema.Bool, Doc: "The plugin declares that it takes backups. `mqhk status` then needs a recent run of the plugin as evidence for the promise `backed-up`."},
		{Name: "reports_recovery", Kind: schema.Bool, Doc: "The plugin declares that it reports whether a recovery would work. " +
			"`mqhk status` then needs a recent run of the plugin as evidence for the promise `recoverable`."},
	},
}, {
	Name: "file", Labels: `"GOOS/GOARCH"`, Parent: "`plugin`", repeats: true,
	Doc: "The block identifies the plugin's executable for one platform, such as `linux/amd64`.",
	Fields: []schema.Field{
		{Name: "sha256", Kind: schema.String, Required: true, Doc: "SHA-256 of the executable, as 64 lower-case hexadecimal digits."},
	},
}}
