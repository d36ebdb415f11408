package record

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Schema is the version of the record format.
const Schema = "mqhk.report/v1"

// ManualPolicy is the policy name in the record of a command such as restore.
const ManualPolicy = "(manual)"

// Record is the result of one run.
type Record struct {
	Schema  string   `json:"schema"`  // always "mqhk.report/v1"
	DryRun  bool     `json:"dry_run"` // no action was started
	Run     Run      `json:"run"`
	Targets []Target `json:"targets"`
	Totals  Totals   `json:"totals"` // sum over Targets, in an apply without those in mode plan; a segment counts once for each task that lists it

	Prunes []Prune `json:"prunes,omitempty"` // only in the output of mqhk run --apply; absent if no store has copies to prune
}

// IsDryRun reports whether t, which is one of the tasks of r, could change nothing.
func (r Record) IsDryRun(t Target) bool { return r.DryRun || t.IsInModePlan() }

// SimulatedTime returns the simulator's time at the end of a recorded run, RFC 3339. It is empty
// unless all targets are simulated.
func (r Record) SimulatedTime() string {
	if !r.IsSimulated() {
		return ""
	}
	return r.Run.SimulatedTimes[r.Targets[0].Name]
}

// IsSimulated reports whether the run has targets, and all of them are simulated.
func (r Record) IsSimulated() bool {
	isReal := func(t Target) bool { return !slices.Contains(r.Run.Simulated, t.Name) }
	return len(r.Targets) > 0 && !slices.ContainsFunc(r.Targets, isReal)
}

// Only returns the part of the record that is about the named targets.
func (r Record) Only(targets ...string) Record {
	isOther := func(name string) bool { return !slices.Contains(targets, name) }
	r.Targets = slices.DeleteFunc(slices.Clone(r.Targets), func(t Target) bool { return isOther(t.Name) })
	r.Run.Skipped = slices.DeleteFunc(slices.Clone(r.Run.Skipped), func(s Skipped) bool { return isOther(s.Target) })
	r.Run.Released = slices.DeleteFunc(slices.Clone(r.Run.Released), func(end Released) bool { return isOther(end.Target) })
	r.Run.Simulated = slices.DeleteFunc(slices.Clone(r.Run.Simulated), isOther)
	r.Run.Transcripts = slices.DeleteFunc(slices.Clone(r.Run.Transcripts), isOther)
	r.SumTotals()
	return r
}

// SumTotals sets the totals of the run from those of its tasks. In an apply, they say what was done,
// so a task in mode plan does not count.
func (r *Record) SumTotals() {
	r.Totals = Totals{}
	for _, t := range r.Targets {
		if r.DryRun || !t.IsInModePlan() {
			r.Totals.Add(t.Totals)
		}
	}
}

// Run holds the fields that differ between two runs over identical observations.
type Run struct {
	ID       string   `json:"id"`             // as shown by mqhk history
	Mode     string   `json:"mode"`           // plan, apply, or a command such as prune
	Started  string   `json:"started"`        // start time, RFC 3339
	Finished string   `json:"finished"`       // end time, RFC 3339
	Outcome  Outcome  `json:"outcome"`        // planned, done, partial, failed, interrupted, skipped or unfinished
	Host     string   `json:"host"`           // where the agent ran
	User     string   `json:"user,omitempty"` // the account under which it ran; absent if the agent could not start the run
	Plugins  []Plugin `json:"plugins"`        // plugins and scripts that the run started
	// Simulated lists the targets that are simulated.
	Simulated []string `json:"simulated,omitempty"`
	// SimulatedTimes has the time of each simulated target's estate at the end of a recorded run, RFC 3339.
	SimulatedTimes map[string]string `json:"simulated_times,omitempty"`
	// Transcripts lists the targets that were read from a transcript. They cannot be changed.
	Transcripts []string `json:"transcripts,omitempty"`
	// Key identifies the scheduled run by its due time, and is empty for a manual run.
	Key  string `json:"key,omitempty"`
	Late bool   `json:"late,omitempty"` // the run catches up on a missed scheduled run
	// Trigger says why the agent made a run that the schedule does not have: a filling disk, a dry run in a blackout, a recheck or a make-up run.
	Trigger string `json:"trigger,omitempty"`
	// Skipped lists the tasks that another agent had locked or already run.
	Skipped []Skipped `json:"skipped,omitempty"`
	// Plan identifies the saved plan that was written or applied, if any.
	Plan string `json:"plan,omitempty"`
	// PlanExpires is the time until which the saved plan that was written can be applied, RFC 3339.
	PlanExpires string `json:"plan_expires,omitempty"`
	// PlanExpiresEarly is set if that is in less than 24 hours, because the last run on a target with a recovery window was too long ago.
	PlanExpiresEarly bool `json:"plan_expires_early,omitempty"`
	// Released lists the tasks that other runs could repeat before this one ended.
	Released []Released `json:"released,omitempty"`
}

// Released says when a task ended and released its lease. Its result counts as of then. If the
// lease has expired instead, the result counts as of the start of the run.
type Released struct {
	Target        string `json:"target"`                   // name of the target
	Task          string `json:"task"`                     // as POLICY/TASK
	Seq           int64  `json:"seq"`                      // the last row of the audit log, which orders results even if a clock goes back
	Time          string `json:"time"`                     // RFC 3339
	SimulatedTime string `json:"simulated_time,omitempty"` // of a simulated target, RFC 3339
}

// EndOf returns when t, one of the run's tasks, ended. Unless it was released early, that is
// the end of the run, which is in row finishSeq of the audit log.
func (r Run) EndOf(t Target, finishSeq int64) Released {
	task := t.Policy + "/" + t.Task
	for _, end := range r.Released {
		if end.Target == t.Name && end.Task == task {
			return end
		}
	}
	return Released{Target: t.Name, Task: task, Seq: finishSeq, Time: r.Finished, SimulatedTime: r.SimulatedTimes[t.Name]}
}

// Skipped is a task that this run did not perform because of another agent.
type Skipped struct {
	Target string `json:"target"`          // name of the target
	Task   string `json:"task"`            // as POLICY/TASK
	Reason string `json:"reason"`          // which agent has locked or run the task
	Until  string `json:"until,omitempty"` // expiry of the other agent's lease, RFC 3339
	// AlreadyRun is set if another agent completed the same scheduled run.
	AlreadyRun bool `json:"already_run,omitempty"`
}

// Plugin is a plugin or script that the run started.
type Plugin struct {
	Name    string `json:"name"`    // as written in tasks
	Version string `json:"version"` // as reported by the plugin
	SHA256  string `json:"sha256"`  // hash of the executable

	IsScript bool `json:"is_script,omitempty"` // it is a script, which has no version

	Sandbox *sandbox.Status `json:"sandbox,omitempty"` // absent for a built-in plugin
}

// Target is the result of one task of one policy on one target. If several policies apply
// to a target, the record has one entry for each policy, all based on the same
// observation.
type Target struct {
	Name           string   `json:"name"`                      // queue manager or queue-sharing group
	Platform       string   `json:"platform"`                  // ibmi, multiplatforms or zos
	Windows        bool     `json:"windows,omitempty"`         // commands are for PowerShell
	Policy         string   `json:"policy"`                    // name of the policy
	PolicyDigest   string   `json:"policy_digest"`             // digest of the policy text
	PolicyFile     string   `json:"policy_file,omitempty"`     // in a recorded run, the file of a policy from outside the configuration
	SettingsDigest string   `json:"settings_digest,omitempty"` // in a recorded run, a digest that is equal for tasks that check and do the same
	Task           string   `json:"task"`                      // name of the task
	Mode           string   `json:"mode,omitempty"`            // of the task; in mode plan it is a dry run, even in an apply; absent for a bundled policy or a saved plan
	Plugin         string   `json:"plugin"`                    // name of the task's plugin
	Script         string   `json:"script,omitempty"`          // file name of the script that the plugin runs
	ScriptSHA256   string   `json:"script_sha256,omitempty"`   // hash of that file; absent if it was refused
	Strategy       string   `json:"strategy"`                  // conservative, fast-startup or aggressive; empty if the plugin has no strategies
	Allow          []string `json:"allow,omitempty"`           // the task's allow list, if it is not the default
	Observed       string   `json:"observed"`                  // observation time, by the target's clock
	Error          string   `json:"error,omitempty"`           // why planning or applying stopped
	Failure        Failure  `json:"failure,omitempty"`         // kind of Error: plugin, connection, authentication, locked (by another agent), plan-rejected, interrupted, ledger, data (a prune could not read what it needs) or other
	// UnknownStores lists the stores to which the target has been archived, but which the configuration of this run lacks. It is set only in a shared ledger.
	UnknownStores []string `json:"unknown_stores,omitempty"`
	// CutShortBy says what has ended the task while it had work left: signal, timeout, or ledger (it was unavailable or full, or a lease has expired). It is absent if nothing has.
	CutShortBy Cause `json:"cut_short_by,omitempty"`
	// MissedBackup is set if an apply could not read the configuration that it was to save, and so had no action for that.
	MissedBackup bool `json:"missed_backup,omitempty"`
	// Abandoned is set if a signal or the ledger has cut a scheduled run short, and an agent repeats it.
	Abandoned       bool              `json:"abandoned,omitempty"`
	NoLog           bool              `json:"no_log,omitempty"`           // the plan does not cover log segments, so Recovery, Segments and Totals are empty
	ReportsRecovery bool              `json:"reports_recovery,omitempty"` // the plugin declares that it reports on the recovery of its objects
	Recovery        Recovery          `json:"recovery"`
	Segments        []Segment         `json:"segments"`             // all log segments, oldest first; in an apply, also those that it has deleted
	Objects         []Object          `json:"objects"`              // other items in the plan
	Actions         []Action          `json:"actions"`              // in plan order
	Findings        []finding.Finding `json:"findings"`             // problems and remarks; see docs/reference/findings.md
	Unanswered      []string          `json:"unanswered"`           // queries that got no response
	Charts          []sdk.Chart       `json:"charts"`               // from the plugin
	Gauges          []sdk.Gauge       `json:"gauges,omitempty"`     // the attributes of Objects that the plugin declares as measurements
	ReadBack        *ReadBack         `json:"read_back,omitempty"`  // state of the target after an apply
	LogSpace        *disk.Space       `json:"log_space,omitempty"`  // the file system or ASP of the log at the end of the run
	UsedBefore      int64             `json:"used_before,omitzero"` // bytes in use in that file system or ASP before an apply
	LogBefore       int64             `json:"log_before,omitzero"`  // bytes of log on the system before an apply
	Stores          []Store           `json:"stores,omitempty"`     // in a recorded run, the stores on which the result depends
	Reclaim         *Reclaim          `json:"reclaim,omitempty"`    // ways to free space; set by plan --need

	Edits      []EditInstructions `json:"edits,omitempty"`     // how to make the edits that Findings advise
	Afterwards Afterwards         `json:"afterwards,omitzero"` // only in a dry run, and absent if there is nothing to say
	Prunes     bool               `json:"prunes,omitempty"`    // in a dry run or with a saved plan: an apply of the policy, but not of a saved plan, also deletes old copies from a store
	Totals     Totals             `json:"totals"`

	// NeedsFirstRun is set in a plan that is not recorded, if an apply would only be a dry run.
	NeedsFirstRun bool `json:"-"`
}

// IsCircular reports whether the task has found a circular log.
func (t Target) IsCircular() bool { return finding.Has(t.Findings, finding.CircularLog) }

// ReadBack is the state of the target as observed again after an apply.
type ReadBack struct {
	Observed   string    `json:"observed"`    // observation time, by the target's clock
	Segments   int       `json:"segments"`    // number of segments on the system, without migrated ones
	Bytes      int64     `json:"bytes"`       // their total size
	Deleted    int       `json:"deleted"`     // the same as Totals.delete
	BytesFreed int64     `json:"bytes_freed"` // the same as Totals.bytes_freed
	Readiness  Readiness `json:"readiness"`   // based on the remaining segments
}

// Store says how a configuration reaches the copies in a store.
type Store struct {
	Name     string   `json:"name"`             // in the configuration
	Location string   `json:"location"`         // its directory, or the address of its bucket
	Access   string   `json:"access,omitempty"` // changes with the credentials or the restore command
	Keys     []string `json:"keys,omitempty"`   // the public keys of "encryption_identity"
}

// Recovery describes the recovery points, what the policy guarantees about recovery, and
// whether each recovery could start.
type Recovery struct {
	Restart   *Point    `json:"restart,omitempty"` // restart recovery point (AMQ7460, RECLOG); absent if unknown
	Media     *Point    `json:"media,omitempty"`   // media recovery point (AMQ7462, MEDIALOG); absent if unknown
	Points    []Point   `json:"points"`            // the start of every range of the log that must be kept
	Guarantee Guarantee `json:"guarantee"`         // what the policy guarantees after a failure
	Readiness Readiness `json:"readiness"`
	Window    *Window   `json:"window,omitempty"` // absent if the task has no recovery window
	// KeptSince is like the UsableSince of a window, for a longer one of another task that this task obeys.
	KeptSince string `json:"kept_since,omitempty"`
}

// Window says which backups can be rolled forward without a note. Its times are RFC 3339.
type Window struct {
	Seconds int64 `json:"seconds"` // length of the recovery window that binds
	// UsableSince is the time after which a backup must have been started. It is absent if that
	// is unknown, the log is circular, or the system removes log too early; a finding then says why.
	UsableSince string `json:"usable_since,omitempty"`
	// HoldsFrom is when the recovery window will be fully covered; absent if it already is.
	HoldsFrom string `json:"holds_from,omitempty"`
	// Break is present if it is why no earlier backup is usable: "log-restored" or "start-failed".
	Break recovery.BreakCause `json:"break,omitempty"`
	// BreakAt is when the start failed, or when a run found the restored log.
	BreakAt string `json:"break_at,omitempty"`
	// Promise is present if the policies now state a shorter window, but this one still binds.
	Promise *Promise `json:"promise,omitempty"`
	// LastBackup is the start of the last good backup, if that is older than any window. Seconds is then its age.
	LastBackup string `json:"last_backup,omitempty"`
}

// Promise says for how long an earlier recovery window binds. Its times are RFC 3339.
type Promise struct {
	StatedSeconds int64  `json:"stated_seconds"` // length of the recovery window that the policies state
	Before        string `json:"before"`         // the backups from before this time keep their log for the earlier window
	Until         string `json:"until"`          // when the last of them leaves that window
	// GiveUpArgs are the arguments of the mqhk command that frees log sooner. They are absent if no policy states a window.
	GiveUpArgs []string `json:"give_up_args,omitempty"`
}

// Point is a recovery point: the oldest log position that one kind of recovery reads.
type Point struct {
	// Kind is restart, media, published (the older of the two, from AMQJRNINF),
	// unit-of-work, page-set, structure, data-backup, recovery-set, replay or hold.
	Kind         string `json:"kind"`
	QueueManager string `json:"queue_manager"` // owner of the log
	Segment      string `json:"segment"`       // contains the oldest required entry; empty if unknown
	Position     string `json:"position"`      // a time or, on z/OS, a log address (RBA or LRSN), as MQ reported it
	Source       string `json:"source"`        // where an administrator can verify it
}

// Guarantee says what the task's strategy guarantees for each recovery scenario:
// immediate (recovery needs no restore), restore-first (segments must first be restored
// from a store) or unknown (no guarantee).
type Guarantee struct {
	Restart       string `json:"restart"`        // restart after a failure
	MediaRecovery string `json:"media_recovery"` // media recovery of any damaged object
	StartupDamage string `json:"startup_damage"` // restart with a damaged object that startup needs
}

// Readiness says for each recovery scenario whether it can start.
type Readiness struct {
	Restart       Scenario `json:"restart"`        // restart after a failure
	MediaRecovery Scenario `json:"media_recovery"` // media recovery of any damaged object
	StartupDamage Scenario `json:"startup_damage"` // restart with a damaged object that startup needs
}

// Scenario says whether one recovery can start, and counts the segments that it reads by
// their location.
type Scenario struct {
	State    string `json:"state"`           // immediate, restore-first, impossible or unknown
	Required int    `json:"required"`        // segments required in total; a lower bound if Missing is not 0
	OnSystem int    `json:"on_system"`       // required segments that are readable on the system
	InStore  int    `json:"in_store"`        // required segments that must be restored first
	Missing  int    `json:"missing"`         // required segments that are neither on the system nor in a store
	First    string `json:"first,omitempty"` // oldest segment to restore
	Last     string `json:"last,omitempty"`  // newest segment to restore
}

// Segment is a receiver, extent or archive log, and the verdict on it.
//
// The verdicts are:
//   - keep: a recovery or a retention setting needs it on the system
//   - delete: eligible for deletion
//   - archive+delete: eligible for deletion once it is in the store
//   - archive: copied to the store and kept
//   - defer: no recovery needs it on the system, but something else prevents deletion
//   - archived: needed, and only in a store
//   - lost: needed, and neither on the system nor in a store
//   - absent: not on the system, for example because an earlier run has deleted it; no total counts it
//
// The states are:
//   - current: being written
//   - online: complete, and not saved since it was completed
//   - saved: complete, and saved outside mqhk or reported as archived
//   - freed: saved with its storage freed (IBM i)
//   - partial: incomplete
//   - zeroed: complete, but begins with only zeros
//   - damaged: a receiver that the system has reported as damaged
//   - empty: never written
//   - reuse: kept by the queue manager for reuse, without log data
//   - bsds-copy: the copy of the BSDS that belongs to an archive log; left out while that log is kept
//   - unlisted: an archive log that is too old to be in the BSDS; its size is an estimate
//   - absent: not on the system
//   - unknown: never deleted
//
// In a dry run, a segment that the plan does not delete may have a mark in the field afterwards. An apply may
// then remove it after the plan's actions, for example because its media images have moved the recovery point:
//   - delete: mqhk may delete it
//   - archive+delete: mqhk may copy it to the store, and then delete it
//   - migrate: mqhk may migrate it (z/OS)
//   - remove-by-mq: the queue manager itself may remove or reuse it
//
// An apply may plan several times. The verdict and the state are then those of the last plan that found
// the segment on the system. The field result says what became of it:
//   - kept: it is still on the system, and no plan was to delete it
//   - deleted: mqhk has deleted it
//   - archived+deleted: mqhk has copied it to the store, and deleted it
//   - archived: mqhk has copied it to the store, and it is still on the system
//   - migrated: mqhk has migrated it (z/OS)
//   - removed-by-mq: the queue manager itself has removed or reused it during the apply
//   - archived+removed-by-mq: likewise, after mqhk has copied it to the store
//   - not-deleted: it is eligible for deletion, but the delete was not allowed, was skipped or has failed
//   - unknown: mqhk has tried to delete it, and the next apply finds out whether that worked
//   - archived+not-deleted, archived+unknown: likewise, after mqhk has copied it to the store
//   - absent: it was not on the system when the apply began
type Segment struct {
	Name         string `json:"name"`              // as IBM MQ names it
	Library      string `json:"library,omitempty"` // library of a receiver on IBM i
	QueueManager string `json:"queue_manager"`     // owner of the log
	Verdict      string `json:"verdict"`           // one of the verdicts above
	Reason       string `json:"reason"`            // stable code for the reason of the verdict, such as "recovery-window"
	Explanation  string `json:"explanation"`       // Reason as a sentence
	Bytes        int64  `json:"bytes"`             // size; 0 if unknown or not on the system
	State        string `json:"state"`             // one of the states above
	Opened       string `json:"opened,omitempty"`  // time of its first entry, by the target's clock

	Afterwards Removal `json:"afterwards,omitempty"` // one of the marks above; absent if the segment has none

	Result       Result `json:"result,omitempty"`         // one of the results above; absent in a dry run
	CopyIsNeeded bool   `json:"copy_is_needed,omitempty"` // it has left the system in this apply, and a recovery would need its copy
}

// VerdictAbsent is the verdict of a segment that is not on the system, unless it is archived or lost.
const VerdictAbsent = "absent"

// VerdictOf returns the verdict that a record has for a decision about a segment. The retention rule
// says [recovery.Keep] whenever there is nothing to do, but only a segment on the system can be kept.
func VerdictOf(kind recovery.VerdictKind, state recovery.State) string {
	if kind == recovery.Keep && state == recovery.Absent {
		return VerdictAbsent
	}
	return kind.String()
}

// Object is an item in the plan other than a log segment.
type Object struct {
	Kind       string            `json:"kind"`       // such as structure, data-set, queue or member; recovery stands for all structures
	Name       string            `json:"name"`       // as IBM MQ names it
	Owner      string            `json:"owner"`      // queue manager or group
	Attributes map[string]string `json:"attributes"` // observed values
	Verdict    string            `json:"verdict"`    // defined by the plugin
	Reason     string            `json:"reason"`     // why the object has this verdict

	Recoverable sdk.Recoverability `json:"recoverable,omitempty"` // yes, no, unknown or unverified, if the recovery of the target depends on the object
}

// Action is one step of a plan.
type Action struct {
	ID           string    `json:"id"`                    // unique within the plan
	Kind         sdk.Kind  `json:"kind"`                  // command, archive, mark-archived, delete, delete-file, save-document or alert
	Object       string    `json:"object"`                // the segment or object that it affects
	QueueManager string    `json:"queue_manager"`         // where the action is performed
	Store        string    `json:"store,omitempty"`       // in a prune or restore, the store of the copy
	SHA256       string    `json:"sha256,omitempty"`      // in a prune or restore, the checksum of the copy
	Bytes        int64     `json:"bytes,omitempty"`       // in a prune, the size of the copy before compression
	Language     string    `json:"language,omitempty"`    // language of Command: CL (IBM i), MQSC, CTL (a control command), IDCAMS or TSO (z/OS)
	Command      string    `json:"command"`               // what the agent sends, or its manual equivalent; may be empty
	Prepare      []string  `json:"prepare,omitempty"`     // commands to run first, such as CRTSAVF
	DependsOn    []string  `json:"depends_on"`            // IDs of prerequisite actions
	Reason       string    `json:"reason"`                // why the action is planned
	Outcome      sdk.State `json:"outcome"`               // planned, done, failed, unknown, skipped or retry (left for a later run); in an apply, planned means that the task does not allow it or is in mode plan
	Evidence     string    `json:"evidence"`              // how the outcome was determined
	Unconfirmed  bool      `json:"unconfirmed,omitempty"` // the command has succeeded, but its effect does not show yet
	Rollback     string    `json:"rollback,omitempty"`    // MQ's messages, if it rolled back a unit of work while the command ran

	Directory string `json:"directory,omitempty"` // where Files are on the target
	Files     []File `json:"files,omitempty"`     // of a delete-file or save-document action
}

// File is a file that an action deletes or saves.
type File struct {
	Name     string    `json:"name"`              // without its directory
	Bytes    int64     `json:"bytes,omitempty"`   // size when it was planned
	Modified time.Time `json:"modified,omitzero"` // modification time when it was planned
	Skipped  string    `json:"skipped,omitempty"` // why an apply left it out
}

// Files returns the records of the files of an action.
func Files(action sdk.Action) (files []File) {
	for _, f := range action.Files {
		files = append(files, File{Name: f.Name, Bytes: f.Bytes, Modified: f.Modified})
	}
	return files
}

// CountFiles returns the number and size of the target's files in the actions of a kind and
// outcome. Skipped files and responses to queries do not count.
func (t Target) CountFiles(kind sdk.Kind, outcome sdk.State) (count int, bytes int64) {
	for _, a := range t.Actions {
		for _, f := range a.Files {
			if a.Kind == kind && a.Outcome == outcome && f.Skipped == "" && !f.Modified.IsZero() {
				count++
				bytes += f.Bytes
			}
		}
	}
	return count, bytes
}

// SavedConfiguration returns the plugin's summary of the configuration that the task has saved,
// and how that differs from the version before. Both are empty if it has saved none.
func (t Target) SavedConfiguration() (summary string, changes []Object) {
	if !slices.ContainsFunc(t.Actions, func(a Action) bool { return a.Kind == sdk.KindSaveDocument && a.Outcome == sdk.Done }) {
		return "", nil
	}
	for _, o := range t.Objects {
		switch o.Kind {
		case sdk.ObjectConfiguration:
			summary = o.Reason
		case sdk.ObjectChange:
			changes = append(changes, o)
		}
	}
	return summary, changes
}

// Checker is equal for tasks that check the same things, so that a run of one can end the findings
// of another. That is true of the tasks of a plugin, but what a script checks depends on its task.
func (t Target) Checker() string {
	if t.Script != "" {
		return t.Policy + "/" + t.Task
	}
	return t.Plugin
}

// IsInModePlan reports whether the task is a dry run even if the run is an apply.
func (t Target) IsInModePlan() bool { return t.Mode == "plan" }

// IsBlocked reports whether a finding blocks all deletion in a plan.
func (t Target) IsBlocked() bool {
	return slices.ContainsFunc(t.Findings, t.blocksAll)
}

// blocksAll reports whether f blocks all deletion in a plan, and not only that on one member of a
// group.
func (t Target) blocksAll(f finding.Finding) bool {
	isOwnSegment := func(s Segment) bool { return s.QueueManager == f.Object }
	isOthersAction := func(a Action) bool { return a.QueueManager != f.Object }
	return f.BlocksDeletion && (!slices.ContainsFunc(t.Segments, isOwnSegment) || !slices.ContainsFunc(t.Actions, isOthersAction))
}

// HasNoLog reports whether a plan is about objects other than log segments, such as the
// structures of a queue-sharing group. Such a plan has no recovery points or segments to
// report.
func (t Target) HasNoLog() bool {
	recovery := t.Recovery
	return t.NoLog || len(t.Objects) > 0 && len(t.Segments) == 0 && len(recovery.Points) == 0 && recovery.Restart == nil
}
