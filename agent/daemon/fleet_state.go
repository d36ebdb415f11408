package daemon

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Health summarizes the state of a task or a target.
type Health string

// The values of Health.
const (
	HealthFailed   Health = "failed"    // the last run failed; see FleetTask.Error
	HealthCritical Health = "critical"  // the last run has a critical finding
	HealthOverdue  Health = "overdue"   // no run succeeded by FleetTask.Deadline
	HealthWarning  Health = "warning"   // the last run has a warning
	HealthNeverRun Health = "never-run" // no run has finished, or no scheduled task matches the target
	HealthOK       Health = "ok"
)

// Healths lists the values of Health, worst first.
var Healths = []Health{HealthFailed, HealthCritical, HealthOverdue, HealthWarning, HealthNeverRun, HealthOK}

func compareHealth(a, b Health) int { return slices.Index(Healths, a) - slices.Index(Healths, b) }

// FleetTarget is the state of a target and of its scheduled tasks.
type FleetTarget struct {
	Name        string        `json:"name"`
	Platform    string        `json:"platform"`
	OtherHost   bool          `json:"other_host,omitempty"`  // an agent on another host runs its tasks
	Health      Health        `json:"health"`                // of the worst task
	Problem     string        `json:"problem,omitempty"`     // of the worst task
	LastRun     time.Time     `json:"last_run,omitzero"`     // end of the last run of any task
	LastSuccess time.Time     `json:"last_success,omitzero"` // the oldest of the tasks'; zero if one has never succeeded
	Findings    FindingCounts `json:"findings"`              // sum over the tasks
	BytesFreed  int64         `json:"bytes_freed"`           // sum over the tasks' last runs
	LogBytes    int64         `json:"log_bytes"`             // the largest of the tasks'
	Tasks       []FleetTask   `json:"tasks"`                 // worst first
}

// FleetTask is the state of a scheduled task on one target.
type FleetTask struct {
	Task    string    `json:"task"` // policy/task
	Mode    string    `json:"mode"` // of the schedule: plan or apply
	Health  Health    `json:"health"`
	Problem string    `json:"problem,omitempty"` // the reason for Health, in one line
	Last    *FleetRun `json:"last,omitempty"`    // the last finished run, scheduled or manual
	// Error is why the last run failed. In mode apply, the error of the last apply
	// remains until another apply finishes.
	Error string `json:"error,omitempty"`
	// Findings are those of the last run. A run that failed does not lower the counts.
	Findings FindingCounts `json:"findings"`
	// LastSuccess is the end of the last successful run. In mode apply, dry runs do not count.
	LastSuccess time.Time `json:"last_success,omitzero"`
	// Due is the latest start of the first scheduled run after LastSuccess, and Deadline is
	// when that run reaches its timeout.
	Due      time.Time `json:"-"`
	Deadline time.Time `json:"deadline,omitzero"`
	Measurements

	TotalBytesFreed int64 `json:"-"` // since the agent started
}

// FleetRun is the result of a task on one target in a finished run.
type FleetRun struct {
	ID         string           `json:"run"`
	Mode       string           `json:"mode"` // plan or apply
	Outcome    string           `json:"outcome"`
	Host       string           `json:"host"`
	Started    time.Time        `json:"started"`
	Finished   time.Time        `json:"finished"`
	Seconds    float64          `json:"duration_seconds"` // of the whole run
	Error      string           `json:"error,omitempty"`
	BytesFreed int64            `json:"bytes_freed"` // confirmed after an apply
	Findings   FindingCounts    `json:"findings"`
	Worst      *finding.Finding `json:"worst_finding,omitempty"`
}

// FindingCounts counts findings by severity.
type FindingCounts struct {
	Critical int `json:"critical"`
	Warning  int `json:"warning"`
	Info     int `json:"info"`
}

// add adds other if sign is 1, and subtracts it if sign is -1.
func (c *FindingCounts) add(other FindingCounts, sign int) {
	c.Critical += sign * other.Critical
	c.Warning += sign * other.Warning
	c.Info += sign * other.Info
}

// Measurements are the values from the last run that observed the target.
type Measurements struct {
	LogBytes    int64            `json:"log_bytes"`    // size of the log segments on the system
	LogSegments int              `json:"log_segments"` // 0 if the task does not manage the log
	LogSpace    *record.LogSpace `json:"log_space,omitempty"`
	// CFBackups is the time of the last backup of each coupling facility structure.
	CFBackups map[string]time.Time `json:"cf_backups,omitempty"`
	// SMDSExtentsLeft is, by structure, the fewest extents that one of its shared message
	// data sets can still add.
	SMDSExtentsLeft map[string]int64 `json:"smds_extents_left,omitempty"`
}

// taskResults is the part of a task's runs on one target that a [Fleet] retains.
type taskResults struct {
	last         *FleetRun
	success      *FleetRun     // the last successful run
	applySuccess *FleetRun     // likewise, without dry runs
	applyError   string        // of the last apply
	findings     FindingCounts // of the last run without an error
	measurements Measurements
	bytesFreed   int64 // since the agent started
}

// add updates r with t, which is one of the tasks in rec.
func (r *taskResults) add(rec record.Record, t record.Target) {
	if t.Failure == run.FailedInterrupted {
		return // the task did not start, so the problems of the previous run remain
	}
	r.last = newFleetRun(rec, t)
	if !rec.DryRun {
		r.applyError = r.last.Error
	}
	if t.Error == "" {
		r.findings = r.last.Findings
	}
	if t.Succeeded(rec.DryRun) {
		r.success = r.last
		if !rec.DryRun {
			r.applySuccess = r.last
		}
	}
	observed, err := time.Parse(time.RFC3339, t.Observed)
	if err != nil || t.Error != "" {
		return
	}
	// A target's clock may differ from the agent's, so its time is used only for a
	// transcript, which may be much older than the run.
	if !slices.Contains(rec.Run.Transcripts, t.Name) {
		observed = r.last.Finished
	}
	// If an outage removed the values, the alerts on them would be resolved.
	m := newMeasurements(t, observed)
	if measured := m.LogSegments+len(m.CFBackups)+len(m.SMDSExtentsLeft) > 0; measured || !service.Unreachable(t) {
		r.measurements = m
	}
}

func newFleetRun(rec record.Record, t record.Target) *FleetRun {
	r := &FleetRun{ID: rec.Run.ID, Mode: rec.Run.Mode, Outcome: run.RecordedOutcome(rec, t), Host: rec.Run.Host}
	// The ledger has validated both times.
	started, _ := time.Parse(time.RFC3339, rec.Run.Started)
	finished, _ := time.Parse(time.RFC3339, rec.Run.Finished)
	r.Started, r.Finished, r.Seconds = started.UTC(), finished.UTC(), finished.Sub(started).Seconds()
	if t.Failure != run.FailedInterrupted {
		r.Error = shortLine(service.FailureReason(t))
	}
	if t.ReadBack != nil {
		r.BytesFreed = t.ReadBack.BytesFreed
	}
	for _, f := range monitor.OfTasks(rec.DryRun, t).Found() {
		switch f.Severity {
		case finding.Info:
			r.Findings.Info++
		case finding.Warning:
			r.Findings.Warning++
		default:
			r.Findings.Critical++
		}
		if r.Worst == nil || f.Severity > r.Worst.Severity {
			r.Worst = &finding.Finding{Severity: f.Severity, Code: f.Code, Message: shortLine(f.Message)}
		}
	}
	return r
}

func newMeasurements(t record.Target, observed time.Time) Measurements {
	m := Measurements{LogBytes: t.Totals.BytesKept + t.Totals.BytesFreed, LogSegments: t.Totals.Segments, LogSpace: t.LogSpace}
	if t.ReadBack != nil && t.ReadBack.Segments > 0 {
		m.LogBytes, m.LogSegments = t.ReadBack.Bytes, t.ReadBack.Segments
	}
	setBackup := func(structure string, at time.Time) {
		if m.CFBackups == nil {
			m.CFBackups = map[string]time.Time{}
		}
		m.CFBackups[structure] = at.UTC()
	}
	for _, o := range t.Objects {
		if age, err := strconv.ParseInt(o.Attributes["backup_age_seconds"], 10, 64); err == nil && o.Kind == "structure" {
			setBackup(o.Name, observed.Add(-time.Duration(age)*time.Second))
		}
		if left, err := strconv.ParseInt(o.Attributes["extents_left"], 10, 64); err == nil && o.Kind == "data-set" {
			if m.SMDSExtentsLeft == nil {
				m.SMDSExtentsLeft = map[string]int64{}
			}
			if fewest, ok := m.SMDSExtentsLeft[o.Name]; !ok || left < fewest {
				m.SMDSExtentsLeft[o.Name] = left
			}
		}
	}
	for _, a := range t.Actions { // the objects were observed before the actions
		if a.Outcome == sdk.Done && strings.HasPrefix(a.Command, "BACKUP CFSTRUCT(") {
			setBackup(a.Object, observed)
		}
	}
	return m
}

// newFleetTask returns the state of a task at the time now. since is when this agent first
// scheduled the task on the target in its current mode.
func newFleetTask(task *Task, r taskResults, expired ledger.ExpiredLease, since, now time.Time) FleetTask {
	last := cmp.Or(r.last, &FleetRun{})
	t := FleetTask{
		Task: task.Name(), Mode: string(policies.Plan), Last: r.last, Error: last.Error,
		Measurements: r.measurements, TotalBytesFreed: r.bytesFreed,
		Findings: FindingCounts{max(last.Findings.Critical, r.findings.Critical), max(last.Findings.Warning, r.findings.Warning), max(last.Findings.Info, r.findings.Info)},
	}
	success := r.success
	if task.Mode() == connect.Apply {
		t.Mode, t.Error, success = string(policies.Apply), cmp.Or(last.Error, r.applyError), r.applySuccess
	}
	t.Error = cmp.Or(service.UnfinishedError(expired, last.Finished), t.Error)
	if success != nil {
		t.LastSuccess, since = success.Finished, success.Started
	}
	if t.Deadline = task.Deadline(since); !t.Deadline.IsZero() {
		t.Due = t.Deadline.Add(-task.Schedule.Timeout)
	}
	switch {
	case t.Error != "":
		t.Health, t.Problem = HealthFailed, t.Error
	case last.Findings.Critical > 0:
		t.Health, t.Problem = HealthCritical, last.Worst.Message
	case !t.Deadline.IsZero() && now.After(t.Deadline):
		t.Health, t.Problem = HealthOverdue, "a successful run was due by "+t.Deadline.Format(time.RFC3339)
	case last.Findings.Warning > 0:
		t.Health, t.Problem = HealthWarning, last.Worst.Message
	case r.last == nil:
		t.Health = HealthNeverRun
	default:
		t.Health = HealthOK
	}
	return t
}

// summarize sorts t.Tasks and sets the fields that are derived from them.
func (t *FleetTarget) summarize() {
	if len(t.Tasks) == 0 {
		t.Health, t.Problem = HealthNeverRun, "no scheduled task matches this target"
		return
	}
	slices.SortStableFunc(t.Tasks, func(a, b FleetTask) int { return compareHealth(a.Health, b.Health) })
	t.Health, t.Problem, t.LastSuccess = t.Tasks[0].Health, t.Tasks[0].Problem, t.Tasks[0].LastSuccess
	for _, task := range t.Tasks {
		t.LogBytes = max(t.LogBytes, task.LogBytes)
		if task.LastSuccess.Before(t.LastSuccess) {
			t.LastSuccess = task.LastSuccess
		}
		if task.Last == nil {
			continue
		}
		t.Findings.add(task.Findings, 1)
		t.BytesFreed += task.Last.BytesFreed
		if task.Last.Finished.After(t.LastRun) {
			t.LastRun = task.Last.Finished
		}
	}
}

// FleetTotals sums the state of all targets.
type FleetTotals struct {
	Targets    int            `json:"targets"`
	Tasks      int            `json:"tasks"`  // pairs of a target and a task
	Health     map[Health]int `json:"health"` // number of targets
	Findings   FindingCounts  `json:"findings"`
	BytesFreed int64          `json:"bytes_freed"` // by the last run of each task
	LogBytes   int64          `json:"log_bytes"`
}

// add adds a target to the totals if sign is 1, and removes it if sign is -1.
func (s *FleetTotals) add(t *FleetTarget, sign int) {
	s.Targets += sign
	s.Tasks += sign * len(t.Tasks)
	s.Health[t.Health] += sign
	s.Findings.add(t.Findings, sign)
	s.BytesFreed += int64(sign) * t.BytesFreed
	s.LogBytes += int64(sign) * t.LogBytes
}

// maxFleetText limits the characters that a [Fleet] retains of an error or a finding.
const maxFleetText = 300

// shortLine returns text as one line of at most maxFleetText characters.
func shortLine(text string) string {
	text = strings.ReplaceAll(strings.ToValidUTF8(text, "?"), "\n", "; ")
	if runes := []rune(text); len(runes) > maxFleetText {
		return string(runes[:maxFleetText]) + "..."
	}
	return text
}
