package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/policies"
)

// Errors returned by [Tasks] if the agent would have nothing to run.
var (
	ErrNoSchedule = errors.New("no task has a schedule: add a schedule block to a policy or task (see docs/guides/policies.md)")
	ErrNoTarget   = errors.New("no scheduled task matches a target")
)

// Task is a task of a policy with its schedule. If some targets have settings of their own, there
// are several values of the same name, and each target belongs to one of them.
type Task struct {
	schedule.Entry                 // named POLICY/TASK, as in the ledger
	Policy         policies.Policy // contains only this task
	Targets        []mq.Target     // matching targets; if there are none, the task never runs
	// StoreTask is set if the task verifies or prunes stores. The task in Policy then has no plugin.
	StoreTask *policies.StoreTask

	warnUnmatched bool // see [policies.Policy.UnmatchedTasks]
	// replaces is set in the result of blackoutDryRuns, and is the schedule of the apply.
	replaces *policies.Schedule
	// skipsBlackouts is set for a task in mode plan that is in mode apply on other targets, where a
	// blackout can postpone it. It needs an entry of its own in the schedule loop.
	skipsBlackouts bool
}

// blackoutDryRuns returns a task in mode plan for each one that a blackout can postpone. It
// runs in its place, so that a change freeze hides no problem.
func blackoutDryRuns(tasks []Task) []Task {
	var dryRuns []Task
	for _, t := range tasks {
		if len(t.Settings.Blackouts) == 0 || t.StoreTask != nil {
			continue
		}
		t.replaces = new(t.Settings)
		t.Settings.Mode = policies.Plan
		t.Settings.Blackouts = nil
		t.Last = time.Time{}
		dryRuns = append(dryRuns, t)
	}
	return dryRuns
}

// IsBlackoutDryRun reports whether t runs in place of an apply that a blackout postpones.
func (t Task) IsBlackoutDryRun() bool { return t.replaces != nil }

func (t Task) runsOn(target mq.Target) bool {
	return slices.ContainsFunc(t.Targets, func(own mq.Target) bool { return own.Name == target.Name })
}

func (t Task) isCustom() bool { return slices.ContainsFunc(t.Policy.Tasks, policies.Task.IsCustom) }

// entryName returns the name of the task in the schedule loop. Tasks with the same entry name are
// due at the same times.
func (t Task) entryName() string {
	if t.skipsBlackouts {
		return t.Name + " (plan)"
	}
	return t.queueName()
}

// queueName is equal for the runs that must follow each other on a target.
func (t Task) queueName() string {
	if t.replaces != nil {
		return t.Name + " (blackout)"
	}
	return t.Name
}

// Tasks returns the scheduled tasks in policy order, each with its matching targets.
//
// It returns ErrNoSchedule if no task has a schedule, and ErrNoTarget if no scheduled
// task matches a target. Two tasks with the same name are an error, because the ledger
// identifies a task's runs by that name.
func Tasks(policyList []policies.Policy, targets []mq.Target) ([]Task, error) {
	var tasks []Task
	for _, p := range policyList {
		for i, t := range p.AllTasks() {
			entry, err := schedule.NewEntry(p, t)
			if err != nil {
				return nil, err
			}
			if p.ScheduleOf(t) == nil {
				continue
			}
			task := Task{Entry: entry, Policy: p, warnUnmatched: slices.Contains(p.UnmatchedTasks(targets), t.Name)}
			task.Policy.Tasks = []policies.Task{t}
			task.Targets = slices.DeleteFunc(slices.Clone(targets), func(target mq.Target) bool { return !t.Matches(target) })
			if i >= len(p.Tasks) {
				task.StoreTask = &p.StoreTasks[i-len(p.Tasks)]
			}
			isDuplicate := func(other Task) bool { return other.Name == task.Name && other.Policy.Target == p.Target }
			if j := slices.IndexFunc(tasks, isDuplicate); j >= 0 {
				first := tasks[j].Policy.Tasks[0]
				return nil, fmt.Errorf("%s: duplicate task %s, also defined at %s: scheduled tasks need unique names", t.At, task.Name, first.At)
			}
			if p.Target == "" || len(task.Targets) > 0 {
				tasks = append(tasks, task)
			}
		}
	}
	// Tasks that are due together start in this order, and a prune should follow the clean-up.
	tasks = slices.Concat(repeat.Group(tasks, func(t Task) string { return t.Name })...)
	hasTargets := map[string]bool{}
	hasBlackouts := map[string]bool{}
	for _, t := range tasks {
		if len(t.Targets) > 0 {
			hasTargets[t.Name] = true
			hasBlackouts[t.Name] = hasBlackouts[t.Name] || len(t.Settings.Blackouts) > 0
		}
	}
	tasks = slices.DeleteFunc(tasks, func(t Task) bool { return len(t.Targets) == 0 && hasTargets[t.Name] })
	for i, t := range tasks {
		tasks[i].skipsBlackouts = hasBlackouts[t.Name] && len(t.Settings.Blackouts) == 0
	}
	switch {
	case len(tasks) == 0:
		return nil, ErrNoSchedule
	case !slices.ContainsFunc(tasks, func(t Task) bool { return len(t.Targets) > 0 }):
		return nil, ErrNoTarget
	}
	return tasks, nil
}

// Mode returns connect.Apply only if the schedule's mode is "apply".
func (t Task) Mode() connect.Mode {
	if t.Settings.Mode == policies.Apply {
		return connect.Apply
	}
	return connect.Plan
}

const (
	// historyRows is how many of a task's newest ledger rows are read to find its latest
	// run on a target. One is not enough, because rows dated in the future, written while
	// the clock was wrong, are passed over.
	historyRows = 100
	// keySearchLimit is the number of recent scheduled times that are
	// searched for a run's key. A few are enough, because a run is normally claimed
	// before the next run is due.
	keySearchLimit = 64
)

// withHistory returns the tasks with the times of their last runs, so that the scheduler makes up
// the runs that they have missed.
func withHistory(ctx context.Context, tasks []Task, db Ledger, now time.Time) ([]Task, error) {
	tasks = slices.Clone(tasks)
	for i, t := range tasks {
		last, err := t.loadHistory(ctx, db, now)
		if err != nil {
			return nil, err
		}
		tasks[i].Last = last
	}
	return tasks, nil
}

// loadHistory returns the time up to which every scheduled run of the task was executed.
// For example, if the latest run was at 02:00 on one target and at 03:00
// on another, it is 02:00. Targets without ledger rows and rows dated after now are ignored.
// If no target has a row, the time is zero and no run counts as missed.
func (t Task) loadHistory(ctx context.Context, db Ledger, now time.Time) (time.Time, error) {
	var oldest time.Time
	seen := make(map[[2]string]bool) // by key and state; most targets have the same latest run
	for _, target := range t.Targets {
		rows, err := db.ScheduledRuns(ctx, target.Name, t.Name, historyRows)
		if err != nil {
			return oldest, fmt.Errorf("reading the run history of %s on %s: %w", t.Name, target, err)
		}
		i := slices.IndexFunc(rows, func(row ledger.ScheduledRunStatus) bool { return !row.At.After(now.Add(lateTolerance)) })
		if i < 0 || seen[[2]string{rows[i].Key, rows[i].State}] {
			continue
		}
		seen[[2]string{rows[i].Key, rows[i].State}] = true
		if handled := handledUntil(t.Schedule, rows[i]); oldest.IsZero() || handled.Before(oldest) {
			oldest = handled
		}
	}
	return oldest, nil
}

// handledUntil returns the time up to which the schedule needs no more runs, given the
// ledger row of the latest run. That is the run's scheduled time or, if the run never
// ended, one nanosecond earlier, so that a run whose process died is due again.
//
// The row holds only the run's key and the time at which it was claimed, so the scheduled
// time is found by searching the schedule for the key. If the schedule has changed and no
// longer has the key, the time of the claim is used.
func handledUntil(sched schedule.Schedule, row ledger.ScheduledRunStatus) time.Time {
	at := row.At
	// With a zero start time, Missed simply lists the latest scheduled times.
	candidates, _ := sched.Missed(time.Time{}, row.At.Add(lateTolerance), keySearchLimit)
	for _, candidate := range candidates {
		if candidate.Key == row.Key {
			at = candidate.At
		}
	}
	if row.State == ledger.StateRunning {
		at = at.Add(-time.Nanosecond)
	}
	return at
}

// lateTolerance is how late a run may start and still count as on time. It allows for
// [schedule.Loop] reading the clock only once a minute.
const lateTolerance = 2 * time.Minute
