package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// statusSchema identifies the JSON format of [Status].
const statusSchema = "mqhk.status/v1"

// Status is the state of the tasks on each target, according to the ledger.
type Status struct {
	Schema   string         `json:"schema"`
	Ledger   string         `json:"ledger"`              // directory
	NoLedger bool           `json:"no_ledger,omitempty"` // the directory contains no ledger
	Agents   []ledger.Agent `json:"agents"`
	Targets  []TargetStatus `json:"targets"`
	Failures []Failure      `json:"failures"` // failures that have not been resolved
	Reasons  []Problem      `json:"reasons"`  // one line for each violation of the StatusLimits
}

// TargetStatus is the status of one target.
type TargetStatus struct {
	Name  string       `json:"name"`
	Tasks []TaskStatus `json:"tasks"`
	Open  []OpenAction `json:"open"`  // actions without a recorded outcome
	Holds []Hold       `json:"holds"` // only active ones
	Now   time.Time    `json:"now"`   // on this machine's clock

	runs []ledger.Summary // newest first
}

// TaskStatus is the status of one task on one target.
type TaskStatus struct {
	Task        string      `json:"task"`                 // policy/task
	Mode        string      `json:"mode,omitempty"`       // mode of the task's schedule; empty if it has none
	LastSuccess *RunStatus  `json:"last_good,omitempty"`  // last successful run
	Last        *RunStatus  `json:"last,omitempty"`       // last run with any outcome
	LastApply   *RunStatus  `json:"last_apply,omitempty"` // last successful run that was not a dry run
	Missed      []MissedRun `json:"missed"`               // since the last scheduled run that took place

	// Outcome, Findings, Error and Reason are those of this task in the last run.
	Outcome  string          `json:"outcome,omitempty"`
	Findings []FindingStatus `json:"findings"`
	Error    string          `json:"error,omitempty"`
	Reason   string          `json:"failure_reason,omitempty"` // Error, or else the first action that failed
}

// FindingStatus is a finding without its text, which is in the run's record.
type FindingStatus struct {
	Severity finding.Severity `json:"severity"`
	Code     finding.Code     `json:"code"`
}

// RunStatus describes a run of a task.
type RunStatus struct {
	Run        string    `json:"run"`
	Mode       string    `json:"mode"`
	Started    time.Time `json:"started"`
	Age        string    `json:"age"`
	AgeSeconds int64     `json:"age_seconds"`
	Outcome    string    `json:"outcome"` // of the whole run, on all its targets
}

// MissedRun is a scheduled run that did not take place.
type MissedRun struct {
	Key string    `json:"key"`         // the wall-clock time for which it was scheduled
	At  time.Time `json:"at,omitzero"` // Key as an instant; zero if the task no longer has a schedule
	Why string    `json:"why"`
}

// OpenAction is an action that a run was about to perform, according to the ledger, but
// whose outcome is not recorded.
type OpenAction struct {
	Task   string    `json:"task"`
	Run    string    `json:"run"`
	Action string    `json:"action"`
	Kind   string    `json:"kind"`
	Object string    `json:"object"`
	Name   string    `json:"-"` // short form of Object
	At     time.Time `json:"at"`
	State  string    `json:"state,omitempty"` // pending or unknown, once a later run has checked the action
	Live   bool      `json:"live"`            // another process may be performing it now
}

// Status reads the status of the selected policies and targets from the ledger and
// checks it against limits. It does not query any target.
//
// If the configuration is invalid, the result has only the agents, which may still be
// running with an earlier configuration, and is returned together with the error.
func (s *Service) Status(ctx context.Context, selection Selection, limits StatusLimits) (Status, error) {
	status := Status{Schema: statusSchema, Agents: []ledger.Agent{}, Targets: []TargetStatus{}, Failures: []Failure{}, Reasons: []Problem{}}
	err := s.addTargetStatus(ctx, &status, selection, limits)
	agentsErr := s.readLedger(ctx, func(l *ledger.Ledger, dir string) error {
		if status.Ledger = dir; l == nil {
			return nil
		}
		agents, err := l.Agents(ctx)
		status.Agents = append(status.Agents, agents...)
		return err
	})
	status.Failures = append(status.Failures, agentFailures(status.Agents)...)
	if err == nil {
		status.Reasons = limits.violations(status.Targets)
	}
	if limits.isSet() {
		for _, f := range status.Failures {
			status.Reasons = append(status.Reasons, f.Problem())
		}
	}
	return status, cmp.Or(err, agentsErr)
}

// addTargetStatus adds the targets and the unresolved failures to status.
func (s *Service) addTargetStatus(ctx context.Context, status *Status, selection Selection, limits StatusLimits) error {
	config, err := s.LoadConfig()
	if err != nil {
		return err
	}
	selected, err := SelectPolicies(config, selection.Policies)
	if err != nil {
		return err
	}
	targets, err := s.resolveTargets(ctx, config, selection.Source, selection.Targets)
	if err != nil {
		return err
	}
	return s.readLedger(ctx, func(l *ledger.Ledger, dir string) (err error) {
		status.Ledger, status.NoLedger = dir, l == nil
		now := time.Now().Truncate(time.Second)
		for _, target := range targets.list {
			targetStatus := TargetStatus{Name: target.Name, Tasks: []TaskStatus{}, Open: []OpenAction{}, Holds: []Hold{}, Now: now}
			if err := targetStatus.loadFromLedger(ctx, l, targets, target); err != nil {
				return err
			}
			if err := targetStatus.addTasks(ctx, l, selected, target); err != nil {
				return err
			}
			status.Targets = append(status.Targets, targetStatus)
		}
		status.Failures, err = unresolvedFailures(ctx, l, dir, status.Targets, limits.MaxAge)
		return err
	})
}

// loadFromLedger sets the target's runs, open actions and holds. l may be nil.
func (s *TargetStatus) loadFromLedger(ctx context.Context, l *ledger.Ledger, targets targetSet, target mq.Target) (err error) {
	if l == nil {
		return nil
	}
	if s.runs, err = l.Runs(ctx, ledger.Filter{Target: target.Name}); err != nil {
		return err
	}
	intents, err := l.OpenIntents(ctx, target.Name)
	if err != nil {
		return err
	}
	for _, intent := range intents {
		s.Open = append(s.Open, OpenAction{
			Task: intent.Task, Run: intent.Run, Action: intent.Action.ID, Kind: string(intent.Action.Kind),
			Object: intent.Action.Object, Name: run.ObjectName(intent.Action),
			At: intent.At, State: string(intent.State), Live: intent.Live,
		})
	}
	s.Holds, err = readHolds(ctx, l, targets, target)
	s.Holds = slices.DeleteFunc(s.Holds, func(h Hold) bool { return !h.Active })
	return err
}

// addTasks adds the status of each task that matches the target. l may be nil.
func (s *TargetStatus) addTasks(ctx context.Context, l *ledger.Ledger, selected []policies.Policy, target mq.Target) (err error) {
	for _, policy := range selected {
		for _, task := range policy.Tasks {
			if !target.Matches(task.Targets) {
				continue
			}
			status := newTaskStatus(s.runs, target.Name, policy.Name, task.Name, s.Now)
			block := policy.ScheduleOf(task)
			if block != nil {
				status.Mode = string(block.Mode)
			}
			if err := status.addLastResult(ctx, l, target.Name, policy.Name, task.Name); err != nil {
				return err
			}
			if status.Missed, err = missedRuns(ctx, l, target.Name, status.Task, block); err != nil {
				return err
			}
			s.Tasks = append(s.Tasks, status)
		}
	}
	return nil
}

// newTaskStatus returns the status of a task with its last run, last successful run and
// last successful apply. runs must be sorted newest first.
func newTaskStatus(runs []ledger.Summary, target, policy, task string, now time.Time) TaskStatus {
	status := TaskStatus{Task: schedule.Name(policy, task), Findings: []FindingStatus{}}
	for _, r := range runs {
		for _, t := range r.Targets {
			if t.Target != target || t.Policy != policy || t.Task != task {
				continue
			}
			age := max(now.Sub(r.Started), 0)
			runStatus := &RunStatus{Run: r.ID, Mode: r.Mode, Started: r.Started, Age: FormatAge(age), AgeSeconds: int64(age / time.Second), Outcome: r.Outcome}
			succeeded := t.Succeeded && !r.Finished.IsZero()
			if status.Last == nil {
				status.Last = runStatus
			}
			if status.LastSuccess == nil && succeeded {
				status.LastSuccess = runStatus
			}
			if status.LastApply == nil && succeeded && !r.DryRun {
				status.LastApply = runStatus
			}
		}
		if status.LastSuccess != nil && status.LastApply != nil {
			break
		}
	}
	return status
}

// addLastResult sets Outcome, Findings, Error and Reason from the record of the last run.
func (s *TaskStatus) addLastResult(ctx context.Context, l *ledger.Ledger, target, policy, task string) error {
	if l == nil || s.Last == nil {
		return nil
	}
	last, err := l.Run(ctx, s.Last.Run)
	if err != nil {
		return err
	}
	for _, t := range last.Targets {
		if t.Name != target || t.Policy != policy || t.Task != task {
			continue
		}
		s.Outcome, s.Error, s.Reason = run.RecordedOutcome(last, t), t.Error, FailureReason(t)
		for _, f := range monitor.OfTasks(last.DryRun, t).Found() {
			if status := (FindingStatus{f.Severity, f.Code}); !slices.Contains(s.Findings, status) {
				s.Findings = append(s.Findings, status)
			}
		}
	}
	return nil
}

// maxMissedRuns limits the missed runs reported for a task.
const maxMissedRuns = 100

// missedRuns returns the scheduled runs missed since the last one that took place,
// newest first. l and block may be nil.
func missedRuns(ctx context.Context, l *ledger.Ledger, target, task string, block *policies.Schedule) ([]MissedRun, error) {
	missed := []MissedRun{}
	if l == nil {
		return missed, nil
	}
	scheduled, err := l.ScheduledRuns(ctx, target, task, maxMissedRuns)
	if err != nil {
		return nil, err
	}
	var parsed schedule.Schedule
	if block != nil {
		parsed, _ = schedule.Parse(block.Cron, block.Timezone) // an invalid schedule only leaves At unset
	}
	for _, r := range scheduled {
		if r.State != ledger.StateMissed {
			break
		}
		missed = append(missed, MissedRun{Key: r.Key, At: parsed.KeyTime(r.Key).UTC(), Why: r.Outcome})
	}
	return missed, nil
}

// FormatAge formats d in its two largest units, such as 2d3h.
func FormatAge(d time.Duration) string {
	d = max(d, 0).Round(time.Second)
	switch {
	case d >= 24*time.Hour:
		return fmt.Sprintf("%dd%dh", d/(24*time.Hour), d%(24*time.Hour)/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d%time.Hour/time.Minute)
	case d >= time.Minute:
		return fmt.Sprintf("%dm%ds", d/time.Minute, d%time.Minute/time.Second)
	}
	return fmt.Sprintf("%ds", d/time.Second)
}

// FormatDuration formats d without trailing zero units: 2h instead of 2h0m0s.
func FormatDuration(d time.Duration) string {
	text := d.String()
	if d%time.Minute == 0 {
		text = strings.TrimSuffix(text, "0s")
	}
	if d%time.Hour == 0 {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
