package fleet

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Run is the result of a task on one target in a finished run.
type Run struct {
	ID           string          `json:"id"`
	Task         string          `json:"task"` // POLICY/TASK
	Mode         string          `json:"mode"` // see [record.Run]
	Outcome      record.Outcome  `json:"outcome"`
	Started      time.Time       `json:"started"`
	Finished     time.Time       `json:"finished"`
	SimulatedAt  time.Time       `json:"-"`           // Finished by the clock of a simulated target; zero if the run did not read that clock
	BytesFreed   int64           `json:"bytes_freed"` // confirmed after an apply
	Measurements Measurements    `json:"measurements,omitzero"`
	Findings     []Finding       `json:"-"` // critical ones, then warnings
	Info         []Finding       `json:"-"` // the other findings; set only by [LatestRuns], to save memory
	Objects      []record.Object `json:"-"` // likewise
	Gauges       []sdk.Gauge     `json:"-"` // likewise
	Points       []record.Point  `json:"-"` // likewise

	seq           int64  // the row of the audit log at which the task ended
	index         int    // of the task in the run
	kind          string // see [record.Record.Kind]
	observation   *monitor.Observation
	host          string
	named         bool // an operator chose its policy or plan for this run
	inPlannedStop bool
	isAbandoned   bool // see [record.Target]
	backups       []backup

	plugin                       string
	dryRun, scheduled, succeeded bool
	wasInModeApply               bool // under a policy of the site
	wasInModePlanHere            bool // on this host; another host may have other files
	isScript                     bool // it has never managed the log

	hasLog    bool // its plan may be about log segments
	window    *monitor.Window
	keptSince time.Time

	// These are for [monitor.TaskEvidence].
	evidenceAt      time.Time
	lastSeen        time.Time // when the task last looked at the target
	failed, standby bool
	circular        bool
	unsaved         bool // it planned to save a document, but did not
	needsRestore    bool
	recoverable     monitor.Recoverability
	skippedChecks   []finding.Finding
	stores          []record.Store

	restoreFor      monitor.RestoreFor
	knowsRestoreFor bool
}

// Compare returns -1 if r is older than other, +1 if it is newer, and 0 if they are the same.
// It uses the order of the ledger, because two runs can end in the same second.
//
// The tasks of one run are ordered by when they last observed the target, and then by their
// position in the record. A task that had to wait for disk space can come first in the record,
// and yet have the newest observation.
func (r *Run) Compare(other *Run) int {
	return cmp.Or(cmp.Compare(r.seq, other.seq), r.lastSeen.Compare(other.lastSeen), cmp.Compare(r.index, other.index))
}

// newRun summarizes t, which is one of the tasks in rec. finishSeq is the row of rec in the audit log.
func newRun(rec record.Record, t record.Target, finishSeq int64) *Run {
	r := &Run{
		ID: rec.Run.ID, Task: schedule.Name(t.Policy, t.Task), Mode: rec.Run.Mode, Outcome: rec.OutcomeOf(t),
		dryRun: rec.IsDryRun(t), scheduled: rec.Run.Key != "", succeeded: rec.IsSuccess(t),
	}
	if t.IsInModePlan() {
		r.Mode = t.Mode
	}
	end := rec.Run.EndOf(t, finishSeq)
	r.seq = end.Seq
	r.Started, _ = time.Parse(time.RFC3339, rec.Run.Started)
	r.Finished, _ = time.Parse(time.RFC3339, end.Time)
	r.SimulatedAt, _ = time.Parse(time.RFC3339, end.SimulatedTime)
	r.evidenceAt = evidenceTime(rec.Run, t, cmp.Or(r.SimulatedAt, r.Finished))
	r.lastSeen, _ = time.Parse(time.RFC3339, t.Observed)
	if t.ReadBack != nil {
		r.lastSeen, _ = time.Parse(time.RFC3339, t.ReadBack.Observed)
	}
	r.kind = rec.Kind(t)
	r.plugin = t.Checker()
	r.isScript = t.Script != ""
	r.wasInModeApply = t.Mode == string(policies.Apply)
	if t.Abandoned { // its error says nothing about the target
		t.Error = ""
	}
	r.failed = t.Error != ""
	r.circular = t.IsCircular()
	r.standby = finding.Has(t.Findings, finding.Standby)
	r.unsaved = slices.ContainsFunc(t.Actions, func(a record.Action) bool { return a.Kind == sdk.KindSaveDocument && a.Outcome != sdk.Done })
	r.stores = t.Stores
	r.needsRestore = t.NeedsRestore()
	r.hasLog = t.Strategy != "" && !t.HasNoLog()
	r.restoreFor, r.knowsRestoreFor = monitor.RestoreForOf(t)
	lasting := monitor.WithoutOutages(t)
	r.recoverable = monitor.CheckedRecoverability(lasting)
	r.skippedChecks = monitor.SkippedChecks(t)
	r.window = monitor.TaskWindow(lasting)
	r.keptSince = keptByRun(t, r.evidenceAt)
	r.observation = monitor.TaskObservation(rec, t)
	r.observation.At = r.evidenceAt
	r.host = rec.Run.Host
	r.named = !r.scheduled && rec.Run.Trigger == "" && (t.Mode == "" || t.PolicyFile != "")
	r.inPlannedStop = t.IsInPlannedStop()
	r.isAbandoned = t.Abandoned
	r.backups = backupsOf(t, r.evidenceAt)
	r.BytesFreed = t.BytesFreed()
	for _, f := range r.observation.Findings {
		r.Findings = append(r.Findings, Finding{Target: t.Name, Task: r.Task, Run: r.ID, Finding: f.Finding})
	}
	if observed, err := time.Parse(time.RFC3339, t.Observed); err == nil && t.Error == "" {
		// A target's clock may differ from the agent's, so its time is used only for a
		// transcript, which may be much older than the run.
		if !slices.Contains(rec.Run.Transcripts, t.Name) {
			observed = r.Finished
		}
		r.Measurements = newMeasurements(t, observed)
	}
	return r
}

// evidenceTime returns the time of a result by the clock of [record.Watch].
func evidenceTime(run record.Run, t record.Target, finished time.Time) time.Time {
	if at, err := time.Parse(time.RFC3339, t.Observed); err == nil && slices.Contains(run.Transcripts, t.Name) {
		return at
	}
	return finished
}

// LatestRuns returns up to limit finished runs of a task (POLICY/TASK) on a target, newest first.
func LatestRuns(ctx context.Context, l *ledger.Ledger, target, name string, limit int) (runs []*Run, err error) {
	policy, task, _ := strings.Cut(name, "/")
	ids, err := l.TaskRunIDs(ctx, target, policy, task, limit)
	for _, id := range ids {
		rec, err := l.Run(ctx, id)
		if err != nil {
			return nil, err
		}
		for _, t := range rec.Targets {
			if t.Name != target || t.Policy != policy || t.Task != task || rec.Run.Finished == "" {
				continue
			}
			r := newRun(rec, t, 0)
			r.Objects = t.Objects
			r.Gauges = t.Gauges
			r.Points = t.Recovery.Points
			for _, f := range t.Findings {
				if f.Severity == finding.Info {
					r.Info = append(r.Info, Finding{Target: target, Task: name, Run: id, Finding: f})
				}
			}
			runs = append(runs, r)
		}
	}
	return runs, err
}

// Outcomes are those of a finished run.
var Outcomes = [...]record.Outcome{record.Planned, record.Done, record.Partial, record.Failed, record.Interrupted}

// Counters sums the runs of a task on a target since the [Fleet] first read the ledger.
type Counters struct {
	Runs       [len(Outcomes)]int64
	BytesFreed int64
}

// taskRuns has the runs that determine the health of a task on a target.
type taskRuns struct {
	last, lastApply       *Run
	success, applySuccess *Run      // the last successful run and apply
	scheduled             time.Time // start of the last finished run that an agent scheduled
	latest                []*Run    // the last of each kind, oldest first, as in the ledger
	changed               time.Time // see [Fleet.Rechecks]
	measurements          Measurements
	measuredBy            *Run
	counters              Counters

	// planSuccess is the last successful run on this host while the task was in mode plan. The first
	// apply was not expected until then, so a task that has just gone live is not late.
	planSuccess *Run

	// These have no result, so they replace none of the above; see hasResult.
	lastWithoutResult *Run
	unstartedApply    *Run // the last that no agent repeats
}

// addWithoutResult is like add for a run that says nothing about its target.
func (runs *taskRuns) addWithoutResult(r *Run) {
	runs.lastWithoutResult = newerRun(runs.lastWithoutResult, r)
	if !r.dryRun && !r.isAbandoned {
		runs.unstartedApply = newerRun(runs.unstartedApply, r)
	}
}

// newest returns the last run, with or without a result, or nil.
func (runs *taskRuns) newest() *Run {
	if runs.lastWithoutResult == nil {
		return runs.last
	}
	return newerRun(runs.last, runs.lastWithoutResult)
}

// withFindings returns the runs whose findings may still be open.
func (runs *taskRuns) withFindings() []*Run {
	if runs.unstartedApply == nil {
		return runs.latest
	}
	return append(slices.Clip(runs.latest), runs.unstartedApply)
}

// add takes the runs as they finish. A long run may bring an older result than those before it.
func (runs *taskRuns) add(r *Run) {
	if r.scheduled && (!r.isAbandoned || runs.scheduled.IsZero()) && r.Started.After(runs.scheduled) {
		runs.scheduled = r.Started
	}
	isSuperseded := slices.ContainsFunc(runs.latest, func(other *Run) bool { return other.kind == r.kind && other.seq > r.seq })
	if r.inPlannedStop || isSuperseded {
		return
	}
	runs.latest = slices.DeleteFunc(runs.latest, func(old *Run) bool { return old.kind == r.kind })
	runs.latest = append(runs.latest, r)
	partial := slices.DeleteFunc(slices.Clone(runs.latest), func(r *Run) bool { return len(r.observation.Gaps) == 0 })
	if len(partial) > record.MaxPartialKinds {
		runs.latest = slices.DeleteFunc(runs.latest, func(old *Run) bool { return old == partial[0] })
	}
	isSame := func(a, b Finding) bool { return a.Subject() == b.Subject() && a.Severity == b.Severity }
	hasChanged := len(r.Findings) == 0 || !slices.EqualFunc(runs.last.orZero().Findings, r.Findings, isSame)
	runs.last = newerRun(runs.last, r)
	if hasChanged && runs.last == r {
		runs.changed = r.evidenceAt
	}
	if !r.dryRun {
		runs.lastApply = newerRun(runs.lastApply, r)
	}
	if r.succeeded {
		runs.success = newerRun(runs.success, r)
	}
	if r.succeeded && !r.dryRun {
		runs.applySuccess = newerRun(runs.applySuccess, r)
	}
	if r.succeeded && r.wasInModePlanHere {
		runs.planSuccess = newerRun(runs.planSuccess, r)
	}
	isComplete := r.succeeded && len(r.observation.Gaps) == 0
	if m := r.Measurements; r.seq >= runs.measuredBy.orZero().seq && (isComplete || m.LogSegments+len(m.Readings) > 0) {
		runs.measurements = m
		runs.measuredBy = r
	}
}

// newerRun returns the run whose task ended last. known may be nil.
func newerRun(known, added *Run) *Run {
	if known != nil && known.seq > added.seq {
		return known
	}
	return added
}

// lastSuccess returns a zero Run if there is none.
func (runs *taskRuns) lastSuccess(mode policies.Mode) *Run {
	if mode == policies.Apply {
		return runs.applySuccess.orZero()
	}
	return runs.success.orZero()
}

// orZero returns r, or a zero Run if r is nil.
func (r *Run) orZero() *Run {
	if r == nil {
		return &Run{}
	}
	return r
}

// lostPolicy returns the finding for a task that a site has relied on, in case no policy has
// taken its place. Without an agent it is a warning, because cron may name a policy file.
func (runs *taskRuns) lostPolicy(name string) (finding.Finding, bool) {
	wasScheduled := runs.lastApply != nil && !runs.scheduled.IsZero()
	if !wasScheduled && (runs.last == nil || !runs.last.wasInModeApply) || runs.last.orZero().isScript {
		return finding.Finding{}, false
	}
	f := finding.New(finding.RunOverdue, "%s used to be in mode apply, but no policy in the configuration manages the log of this target", name).About(name).
		WithRemedy("Restore the policy file, correct its targets, or name it with --policy. If the target is gone, run `mqhk target retire {target}`.")
	if !wasScheduled {
		f.Severity = finding.Warning
	}
	return f, true
}

// missingRuns returns a finding if a run is overdue. targetNow is the time by the clock of the target's evidence.
func (runs *taskRuns) missingRuns(task expectedTask, now, targetNow time.Time) (findings []finding.Finding) {
	mode := task.mode
	last := runs.last.orZero()
	noun := "run"
	if mode == policies.Apply { // a manual dry run does not do the schedule's work
		noun = "apply"
		last = runs.lastApply.orZero()
	}
	// A schedule counts once an agent has followed it, because cron may start the runs instead.
	var deadline time.Time
	if since := runs.scheduled; !since.IsZero() {
		if last.Started.After(since) && !last.isAbandoned {
			since = last.Started
		}
		deadline = task.deadline(since)
	}
	success := runs.lastSuccess(mode)
	age := max(now.Sub(success.Finished), targetNow.Sub(success.evidenceAt))
	isRecent := func(r *Run) bool { return max(now.Sub(r.Finished), targetNow.Sub(r.evidenceAt)) <= task.maxAge }
	var overdue finding.Finding
	switch {
	case !deadline.IsZero() && now.After(deadline):
		return append(findings, finding.New(finding.RunOverdue, "a scheduled %s should have finished by %s", noun, monitor.FormatTime(deadline)))
	case task.maxAge == 0 || !task.isScheduled() && mode != policies.Apply && runs.last == nil:
		return findings
	case runs.applySuccess == nil && isRecent(runs.planSuccess.orZero()):
		return findings
	case success.Finished.IsZero():
		overdue = finding.New(finding.RunOverdue, "no successful %s is recorded", noun)
	case age > task.maxAge:
		overdue = finding.New(finding.RunOverdue, "the last successful %s, at %s, is older than --max-age", noun, monitor.FormatTime(success.evidenceAt)).
			WithMeasurement(age.Seconds(), finding.Seconds)
	default:
		return findings
	}

	switch {
	case isRecent(last):
		overdue.Remedy = "The task runs, but does not succeed. Correct its other findings; `mqhk history --target {target}` lists its runs."
	case isRecent(runs.last.orZero()):
		overdue.Message += "; the recent runs were dry runs"
		overdue.Remedy = "The task is in mode apply. If cron starts it, add --apply to mqhk run in the cron job. Otherwise check that the agent is running."
	}
	return append(findings, overdue)
}
