package daemon

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// Errors returned by [Tasks] if the agent would have nothing to run.
var (
	ErrNoSchedule = errors.New("no task has a schedule: add a schedule block to a policy or task (see docs/policies.md)")
	ErrNoTarget   = errors.New("no scheduled task matches a target")
)

// Task is a task of a policy with its schedule.
type Task struct {
	Policy   policies.Policy   // contains only this task
	Schedule policies.Schedule // the task's schedule, or else the policy's
	Targets  []mq.Target       // matching targets; if there are none, the task never runs
	// StoreTask is set if the task verifies or prunes stores. The task in Policy then has no plugin.
	StoreTask *policies.StoreTask

	parsed        schedule.Schedule // the parsed cron expression and time zone of Schedule
	warnUnmatched bool              // see [policies.Policy.UnmatchedTasks]
}

// Tasks returns the scheduled tasks in policy order, each with its matching targets.
//
// It returns ErrNoSchedule if no task has a schedule, and ErrNoTarget if no scheduled
// task matches a target. Two tasks with the same name are an error, because the ledger
// identifies a task's runs by that name.
func Tasks(policyList []policies.Policy, targets []mq.Target) ([]Task, error) {
	var tasks []Task
	definedAt := make(map[string]policies.Position)
	matched := false
	for _, p := range policyList {
		for i, t := range p.AllTasks() {
			task, ok, err := newTask(p, t, targets)
			switch {
			case err != nil:
				return nil, err
			case !ok:
				continue
			}
			if i >= len(p.Tasks) {
				task.StoreTask = &p.StoreTasks[i-len(p.Tasks)]
			}
			if first, isDuplicate := definedAt[task.Name()]; isDuplicate {
				return nil, fmt.Errorf("%s: duplicate task %s, also defined at %s: scheduled tasks need unique names", t.At, task.Name(), first)
			}
			definedAt[task.Name()] = t.At
			matched = matched || len(task.Targets) > 0
			tasks = append(tasks, task)
		}
	}
	switch {
	case len(tasks) == 0:
		return nil, ErrNoSchedule
	case !matched:
		return nil, ErrNoTarget
	}
	return tasks, nil
}

// newTask returns the Task for t, or false if t has no schedule.
func newTask(policy policies.Policy, t policies.Task, targets []mq.Target) (Task, bool, error) {
	config := policy.ScheduleOf(t)
	if config == nil {
		return Task{}, false, nil
	}
	sched, err := schedule.Parse(config.Cron, config.Timezone)
	if err != nil { // normally caught when the configuration is loaded
		return Task{}, false, fmt.Errorf("%s: schedule of %s: %w", config.At, schedule.Name(policy.Name, t.Name), err)
	}
	warn := slices.Contains(policy.UnmatchedTasks(targets), t.Name)
	policy.Tasks = []policies.Task{t}
	task := Task{Policy: policy, Schedule: *config, parsed: sched, warnUnmatched: warn}
	for _, target := range targets {
		if target.Matches(t.Targets) {
			task.Targets = append(task.Targets, target)
		}
	}
	return task, true, nil
}

// Name returns "policy/task", which identifies the task in [schedule.Loop] and in the
// ledger.
func (t Task) Name() string { return schedule.Name(t.Policy.Name, t.Policy.Tasks[0].Name) }

// Mode returns connect.Apply only if the schedule's mode is "apply".
func (t Task) Mode() connect.Mode {
	if t.Schedule.Mode == policies.Apply {
		return connect.Apply
	}
	return connect.Plan
}

func (t Task) modeName() string {
	if t.Mode() == connect.Apply {
		return string(policies.Apply)
	}
	return string(policies.Plan)
}

func (t Task) targetNames() string {
	names := make([]string, len(t.Targets))
	for i, target := range t.Targets {
		names[i] = target.Name
	}
	return abbreviate(names)
}

// maxListedTargets is the number of targets that the log shows individually.
const maxListedTargets = 20

// abbreviate joins target names with commas. It shortens a list of more than maxListedTargets.
func abbreviate(names []string) string {
	const shown = 3
	if len(names) > maxListedTargets {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ","), len(names)-shown)
	}
	return strings.Join(names, ",")
}

// entry returns the task's entry for [schedule.Loop], without its last run.
func (t Task) entry() schedule.Entry {
	return schedule.Entry{Name: t.Name(), Schedule: t.parsed, Jitter: t.Schedule.Jitter, CatchUp: t.Schedule.CatchUpWithin}
}
