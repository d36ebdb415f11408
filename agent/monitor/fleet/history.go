package fleet

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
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
	Outcome      string          `json:"outcome"`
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
	// Complete is set if the task did all its work, so that it has no problem other than Findings.
	Complete bool `json:"-"`

	plugin                       string
	dryRun, scheduled, succeeded bool
	wasInModeApply               bool // under a policy of the site

	soundStructures []string // those that it saw were not failed
	hasLog          bool     // its plan may be about log segments
	window          *monitor.Window

	// These are for [monitor.TaskEvidence].
	evidenceAt      time.Time
	failed, standby bool
	unsaved         bool // it planned to save a document, but did not
	recoverable     monitor.Recoverability
	stores          []record.Store
}

// newRun summarizes t, which is one of the tasks in rec.
func newRun(rec record.Record, t record.Target) *Run {
	r := &Run{
		ID: rec.Run.ID, Task: schedule.Name(t.Policy, t.Task), Mode: rec.Run.Mode, Outcome: run.RecordedOutcome(rec, t),
		Complete: t.Error == "" && t.ActionsComplete(rec.IsDryRun(t)) && !slices.ContainsFunc(t.Findings, mayHideOthers),
		dryRun:   rec.IsDryRun(t), scheduled: rec.Run.Key != "", succeeded: t.Succeeded(rec.IsDryRun(t)), recoverable: monitor.TaskRecoverability(t),
	}
	if t.IsInModePlan() {
		r.Mode = t.Mode
	}
	// The ledger has validated both times.
	r.Started, _ = time.Parse(time.RFC3339, rec.Run.Started)
	r.Finished, _ = time.Parse(time.RFC3339, rec.Run.Finished)
	r.SimulatedAt, _ = time.Parse(time.RFC3339, rec.Run.SimulatedTimes[t.Name])
	r.evidenceAt = evidenceTime(rec.Run, t, r.Finished)
	r.plugin = t.Plugin
	r.wasInModeApply = t.Mode == string(policies.Apply)
	r.failed = t.Error != ""
	r.standby = finding.Has(t.Findings, finding.Standby)
	r.unsaved = slices.ContainsFunc(t.Actions, func(a record.Action) bool { return a.Kind == sdk.KindSaveDocument && a.Outcome != sdk.Done })
	r.stores = t.Stores
	r.hasLog = t.Strategy != "" && !t.HasNoLog()
	r.window = monitor.TaskWindow(t)
	r.soundStructures = soundStructures(t)
	_, r.BytesFreed = t.CountFiles(sdk.KindDeleteFile, sdk.Done)
	if t.ReadBack != nil {
		r.BytesFreed += t.ReadBack.BytesFreed
	}
	for _, f := range monitor.OfTasks(rec.DryRun, t).Findings {
		if f.Severity > finding.Info {
			r.Findings = append(r.Findings, Finding{Target: t.Name, Task: r.Task, Run: r.ID, Finding: f})
		}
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

// soundStructures returns the coupling facility structures that, according to t, need no recovery.
func soundStructures(t record.Target) []string {
	var names []string
	for _, o := range t.Objects {
		failed := []finding.Subject{{Code: finding.StructureFailed, Object: o.Name}} // for example, one of its data sets
		if sdk.Object(o).IsSoundStructure() && len(finding.Select(t.Findings, failed)) == 0 {
			names = append(names, o.Name)
		}
	}
	return names
}

// evidenceTime returns the time of a result by the clock of [record.Watch].
func evidenceTime(run record.Run, t record.Target, finished time.Time) time.Time {
	text := run.SimulatedTimes[t.Name]
	if slices.Contains(run.Transcripts, t.Name) {
		text = t.Observed
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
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
			r := newRun(rec, t)
			r.Objects = t.Objects
			r.Gauges = t.DeclaredGauges()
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

// mayHideOthers reports whether f means that the task could not check everything.
func mayHideOthers(f finding.Finding) bool {
	return f.Severity == finding.Critical && (f.BlocksDeletion || f.Code == finding.NoResponse) || f.Code == finding.ResponseInvalid
}

// Outcomes are those of a finished run.
var Outcomes = [...]string{run.Planned, run.Done, run.Partial, run.Failed, run.Interrupted}

// Counters sums the runs of a task on a target since the [Fleet] first read the ledger.
type Counters struct {
	Runs       [len(Outcomes)]int64
	BytesFreed int64
}

// history is what determines the health of a task on a target.
type history struct {
	last, lastApply       *Run
	success, applySuccess *Run      // the last successful run and apply
	scheduled             time.Time // start of the last finished run that an agent scheduled
	measurements          Measurements
	counters              Counters
}

func (h *history) add(r *Run) {
	h.last = r
	if !r.dryRun {
		h.lastApply = r
	}
	if r.succeeded {
		h.success = r
	}
	if r.succeeded && !r.dryRun {
		h.applySuccess = r
	}
	if r.scheduled && r.Started.After(h.scheduled) {
		h.scheduled = r.Started
	}
	if m := r.Measurements; r.Complete || m.LogSegments+len(m.Readings) > 0 {
		h.measurements = m
	}
}

// lastSuccess returns a zero Run if there is none.
func (h *history) lastSuccess(mode policies.Mode) *Run {
	if mode == policies.Apply {
		return h.applySuccess.orZero()
	}
	return h.success.orZero()
}

// orZero returns r, or a zero Run if r is nil.
func (r *Run) orZero() *Run {
	if r == nil {
		return &Run{}
	}
	return r
}

// findings returns those of the last run, and those of the last apply that a dry run does not resolve.
func (h *history) findings(mode policies.Mode, now time.Time) []Finding {
	return mergeFindings(h.last.orZero().Findings, h.applyFindings(mode, now))
}

// mergeFindings returns the newer findings, and those of the older ones that they do not repeat.
// It modifies older.
func mergeFindings(newer, older []Finding) []Finding {
	return slices.Concat(newer, slices.DeleteFunc(older, func(old Finding) bool {
		return slices.ContainsFunc(newer, func(f Finding) bool {
			return f.Code == old.Code && f.Object == old.Object && f.Severity == old.Severity
		})
	}))
}

// isRecovered reports whether f, one of h's findings, is the failure of a structure that a newer
// run of any task has found sound. All tasks report a failure, but some run only daily.
func (h *history) isRecovered(f Finding, all map[string]*history) bool {
	if f.Code != finding.StructureFailed {
		return false
	}
	reporter := h.last
	if f.Run != reporter.ID {
		reporter = h.lastApply
	}
	for _, other := range all {
		newer := other.last
		if newer != nil && newer.evidenceAt.After(reporter.evidenceAt) && slices.Contains(newer.soundStructures, f.Object) {
			return true
		}
	}
	return false
}

// newerUnconfiguredRuns returns the latest run of each configured plugin, by the name of its task,
// if that task is not among tasks. An operator made such a run with --policy, and it knows more
// about the target than the configured tasks do until they run again.
func newerUnconfiguredRuns(histories map[string]*history, tasks []expectedTask) map[string]*Run {
	var runs map[string]*Run
	for name, h := range histories {
		if h.last == nil || h.last.plugin == "" || slices.ContainsFunc(tasks, func(t expectedTask) bool { return t.entry.Name == name }) {
			continue
		}
		isLatest := slices.ContainsFunc(tasks, func(t expectedTask) bool { return t.Plugin == h.last.plugin })
		for _, other := range histories {
			if other.last != nil && other.last.plugin == h.last.plugin && other.last.ID > h.last.ID {
				isLatest = false
			}
		}
		if !isLatest {
			continue
		}
		if runs == nil {
			runs = map[string]*Run{}
		}
		runs[name] = h.last
	}
	return runs
}

// targetFindings returns the critical findings of r, without those that only compare the target
// with the strategy of r's policy.
func (r *Run) targetFindings() []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool {
		return f.Severity < finding.Critical || f.Code == finding.RestoreRequired || f.Code == finding.GuaranteeViolated
	})
}

// manualFailureAge is how long a failed apply counts if no schedule will repeat it.
const manualFailureAge = 7 * 24 * time.Hour

// applyFindings returns the findings of the last apply that remain until the next one. An
// apply checks more than a dry run, such as the content of copies, so in mode apply these
// are all its critical findings, and the warning that the system refuses its deletes.
func (h *history) applyFindings(mode policies.Mode, now time.Time) (findings []Finding) {
	for _, f := range h.lastApply.orZero().Findings {
		isRecentFailure := monitor.IsFailure(f.Finding) && now.Sub(h.lastApply.Finished) < manualFailureAge
		remains := f.Severity == finding.Critical || f.Severity == finding.Warning && f.Code == finding.DeletionRefused
		if remains && (mode == policies.Apply || isRecentFailure) {
			findings = append(findings, f)
		}
	}
	return findings
}

// lostPolicy returns the finding for a task that a site has relied on, in case no policy has
// taken its place. Without an agent it is a warning, because cron may name a policy file.
func (h *history) lostPolicy(name string) (finding.Finding, bool) {
	wasScheduled := h.lastApply != nil && !h.scheduled.IsZero()
	if !wasScheduled && (h.last == nil || !h.last.wasInModeApply) {
		return finding.Finding{}, false
	}
	f := finding.New(finding.RunOverdue, "%s used to be in mode apply, but no policy in the configuration manages the log of this target", name).About(name).
		WithRemedy("Restore the policy file, correct its targets, or name it with --policy. If the target is gone, run `mqhk target retire {target}`.")
	if !wasScheduled {
		f.Severity = finding.Warning
	}
	return f, true
}

// missingRuns returns findings for runs that have left no result. lease may be the zero value.
// targetNow is the time by the clock of the target's evidence.
func (h *history) missingRuns(task expectedTask, lease ledger.ExpiredLease, now, targetNow time.Time) (findings []finding.Finding) {
	mode := task.mode
	last := h.last.orZero()
	if lease.Until.Truncate(time.Second).After(last.Finished) { // runs are recorded in whole seconds
		findings = append(findings, finding.New(finding.TaskFailed,
			"a run (%s) did not finish: the process was killed, hangs or cannot write to the ledger", lease.Holder).About(task.entry.Name))
	}
	noun := "run"
	if mode == policies.Apply { // a manual dry run does not do the schedule's work
		noun = "apply"
		last = h.lastApply.orZero()
	}
	// A schedule counts once an agent has followed it, because cron may start the runs instead.
	var deadline time.Time
	if !h.scheduled.IsZero() {
		deadline = task.deadline(slices.MaxFunc([]time.Time{h.scheduled, last.Started}, time.Time.Compare))
	}
	success := h.lastSuccess(mode)
	age := max(now.Sub(success.Finished), targetNow.Sub(success.evidenceAt))
	switch {
	case !deadline.IsZero() && now.After(deadline):
		return append(findings, finding.New(finding.RunOverdue, "a scheduled %s should have finished by %s", noun, monitor.FormatTime(deadline)))
	case task.maxAge == 0 || !task.isScheduled() && mode != policies.Apply && h.last == nil:
	case success.Finished.IsZero():
		return append(findings, finding.New(finding.RunOverdue, "no successful %s is recorded", noun))
	case age > task.maxAge:
		return append(findings, finding.New(finding.RunOverdue, "the last successful %s, at %s, is older than --max-age", noun, monitor.FormatTime(success.evidenceAt)).
			WithMeasurement(age.Seconds(), finding.Seconds))
	}
	return findings
}
