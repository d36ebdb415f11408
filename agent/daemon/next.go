package daemon

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/policies"
)

// UpcomingRuns lists the next scheduled runs of each task.
type UpcomingRuns struct {
	Schema string         `json:"schema"`
	From   time.Time      `json:"from"`
	Tasks  []TaskSchedule `json:"tasks"`
}

// TaskSchedule is a task's schedule and its next runs. Cron is empty if the task has
// no schedule.
type TaskSchedule struct {
	Policy   string        `json:"policy"`
	Task     string        `json:"task"`
	Target   string        `json:"target,omitempty"` // set if a target block gives the task another mode or store there
	Plugin   string        `json:"plugin"`           // empty for a store task
	Cron     string        `json:"cron,omitempty"`
	Timezone string        `json:"timezone,omitempty"`
	Mode     string        `json:"mode,omitempty"`
	Jitter   string        `json:"jitter,omitempty"` // maximum delay added to each start
	Warning  string        `json:"warning,omitempty"`
	Runs     []UpcomingRun `json:"runs"` // those in a blackout are one run, at its end

	Blackouts []string `json:"blackouts,omitempty"` // the windows that have not ended
	Trigger   string   `json:"trigger,omitempty"`   // when the task also runs ahead of its schedule
}

// UpcomingRun is one scheduled run.
type UpcomingRun struct {
	Key    string    `json:"key"`    // identifies the run: the wall-clock time for which it is scheduled
	At     time.Time `json:"at"`     // when it is due, in the schedule's time zone
	Starts time.Time `json:"starts"` // At plus the jitter, or the end of a blackout
	Local  time.Time `json:"local"`  // Starts in this machine's time zone
}

// ListUpcomingRuns returns, for each task of the named policies, the next count scheduled
// runs, starting at from. If the configuration has targets, tasks that match none of
// them are omitted, because the agent never runs them.
func ListUpcomingRuns(s *service.Service, policyNames []string, from time.Time, count int) (UpcomingRuns, error) {
	result := UpcomingRuns{Schema: "mqhk.next/v1", From: from, Tasks: []TaskSchedule{}}
	config, err := s.LoadConfigStrictly()
	if err != nil {
		return result, err
	}
	selected, err := service.SelectPolicies(config, policyNames)
	if err != nil {
		return result, err
	}
	for _, policy := range selected {
		for _, task := range policy.AllTasks() {
			if len(config.Targets) > 0 && !slices.ContainsFunc(config.TargetsOf(task), hasConnection) {
				continue
			}
			next := newTaskSchedule(policy, task, from, count)
			isCovered := func(general TaskSchedule) bool {
				return general.Target == "" && general.Policy == next.Policy && general.Task == next.Task && general.Mode == next.Mode
			}
			if next.Target == "" || !slices.ContainsFunc(result.Tasks, isCovered) {
				result.Tasks = append(result.Tasks, next)
			}
		}
	}
	return result, nil
}

func hasConnection(t policies.Target) bool { return t.Connection != nil }

func newTaskSchedule(policy policies.Policy, task policies.Task, from time.Time, count int) TaskSchedule {
	result := TaskSchedule{Policy: policy.Name, Task: task.Name, Target: policy.Target, Plugin: task.Plugin, Runs: []UpcomingRun{}}
	block := policy.ScheduleOf(task)
	if block == nil {
		return result
	}
	entry, _ := schedule.NewEntry(policy, task) // validated with the configuration
	result.Cron = block.Cron
	result.Timezone = block.Timezone
	result.Mode = string(block.Mode)
	result.Warning = entry.Schedule.Warning()
	if block.Jitter > 0 {
		result.Jitter = block.Jitter.String()
	}
	for _, window := range block.Blackouts {
		if window.Recurs() || window.End().After(from) {
			result.Blackouts = append(result.Blackouts, window.String())
		}
	}
	if trigger := policy.TriggerOf(task); trigger != nil {
		result.Trigger = trigger.String()
	}
	for _, due := range entry.Upcoming(from, count) {
		result.Runs = append(result.Runs, UpcomingRun{Key: due.Occurrence.Key, At: due.Occurrence.At, Starts: due.Start, Local: due.Start.Local()})
	}
	return result
}
