// Package daemon is the daemon that runs the tasks of policies on their schedules.
//
// A scheduled run executes one task on one target, independently of the task's other
// targets, and is identified by a key derived from its scheduled time. The work itself is
// done by a [Runner], which first claims that key in the ledger, so that the run happens once
// even if there are several agents. Missed runs are also recorded in the ledger, which the
// agent reads at startup.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
)

// DefaultStopTimeout is how long a stopping agent waits for runs to end. It is below
// systemd's default TimeoutStopSec of 90 s, after which the process is killed.
const DefaultStopTimeout = time.Minute

// Agent runs tasks on their schedules. StopTimeout, OnResult and Reloads are optional.
type Agent struct {
	Tasks  []Task
	Ledger Ledger
	Run    Runner
	Log    *slog.Logger
	Clock  schedule.Clock
	// StopTimeout is how long Serve waits for runs to end after its context is cancelled.
	// 0 means DefaultStopTimeout.
	StopTimeout time.Duration
	// OnResult is called after each run, possibly concurrently, but not for an attempt that
	// is retried. It must not block.
	OnResult func(Result)
	// UsedPercent returns the usage of the file system or ASP that holds a target's log. It
	// is called, possibly concurrently, only for tasks with a trigger.
	UsedPercent func(context.Context, mq.Target) (int, error)
	// Reloads delivers lists of tasks that replace Tasks.
	Reloads <-chan []Task
}

// Result is the result of a scheduled run.
type Result struct {
	Scheduled ScheduledRun
	Record    record.Record // has no targets if the run failed before it claimed any
	Err       error
	Elapsed   time.Duration
	Stopped   bool // the agent was stopped during the run

	noRetry string // why a failure that allows retries is not retried
}

// StopTimeoutError means that runs were still in progress when the stop timeout expired.
type StopTimeoutError struct {
	Runs    []string // each entry has a task name, a key and the targets
	Timeout time.Duration
}

func (e *StopTimeoutError) Error() string {
	return fmt.Sprintf("runs still in progress %s after the stop request: %s; the next "+
		"run reconciles their unfinished actions from the ledger",
		e.Timeout, strings.Join(e.Runs, ", "))
}

// Serve logs the schedules and runs the tasks until ctx is cancelled. Runs in progress
// may then finish their current action.
//
// Serve returns a [*StopTimeoutError] if those runs do not finish in time, or another
// error if the ledger cannot be read at startup. Any other failure is logged and affects
// only one run.
func (a *Agent) Serve(ctx context.Context) error {
	h := newHandler(a)
	entries, err := h.loadEntries(ctx)
	if err != nil {
		return err
	}
	a.logSchedules(ctx, "agent started", a.Tasks)
	updates := make(chan []schedule.Entry)
	go h.forwardReloads(ctx, updates)
	done := make(chan struct{})
	go func() {
		defer close(done)
		schedule.Loop(ctx, entries, updates, a.Clock, h)
		h.pendingWrites.Wait()
	}()
	<-ctx.Done()
	a.Log.Info("agent stopping", "why", context.Cause(ctx), "runs", strings.Join(h.activeRuns(), ", "))
	timeout := a.StopTimeout
	if timeout == 0 {
		timeout = DefaultStopTimeout
	}
	select {
	case <-done:
		a.Log.Info("agent stopped")
		return nil
	case <-a.Clock.After(timeout):
		return &StopTimeoutError{h.activeRuns(), timeout}
	}
}

// loadEntries returns a schedule entry for each task that has targets, with its last run
// from the ledger.
func (h *handler) loadEntries(ctx context.Context) ([]schedule.Entry, error) {
	var entries []schedule.Entry
	now := h.Clock.Now()
	for _, t := range h.Tasks {
		if len(t.Targets) == 0 {
			continue
		}
		last, err := t.loadHistory(ctx, h.Ledger, now)
		if err != nil {
			return nil, err
		}
		entry := t.entry()
		entry.Last = last
		entries = append(append(entries, entry), t.triggerEntries()...)
	}
	return entries, nil
}

// forwardReloads passes each reloaded list of tasks to the handler and to the schedule
// loop, until ctx is cancelled. A new task has no missed runs.
func (h *handler) forwardReloads(ctx context.Context, updates chan<- []schedule.Entry) {
	for {
		var tasks []Task
		select {
		case <-ctx.Done():
			return
		case tasks = <-h.Reloads:
		}
		h.addTasks(tasks)
		var entries []schedule.Entry
		for _, t := range tasks {
			if len(t.Targets) > 0 {
				entries = append(append(entries, t.entry()), t.triggerEntries()...)
			}
		}
		select {
		case <-ctx.Done():
			return
		case updates <- entries:
			h.logSchedules(ctx, "configuration reloaded", tasks)
		}
	}
}

// ScheduledRun is a run of a task that is due.
type ScheduledRun struct {
	Task Task      // a [Runner] gets it with exactly one target
	Key  string    // identifies the run in the ledger; see [schedule.Occurrence]
	At   time.Time // scheduled time in the schedule's zone, without jitter
	// Late is the delay after At plus jitter, or 0 if the run is on time.
	Late time.Duration
	// Coalesced is the number of earlier missed runs that this run replaces.
	Coalesced int
	// Trigger says why the run starts ahead of its schedule, if it does. Key and At are then
	// those of the check.
	Trigger string
	// Batch is shared by the task's runs at this time, on all its targets.
	Batch *run.Batch
	// WillRetry is set if the run is repeated after a failure; see [run.Options].
	WillRetry bool
}

// Runner executes a scheduled run in its task's mode. It claims the run on its target
// in the ledger under [Task.Name] and the run's Key. A target claimed by another agent is
// not an error; it is listed in the record's Run.Skipped.
//
// When ctx is cancelled, the Runner finishes its current action, records the run and
// returns. If the process dies, its claims expire after [LeaseTTL].
type Runner func(ctx context.Context, scheduled ScheduledRun) (record.Record, error)

// ErrUnscheduled is returned by a [Runner] if a reload has removed the run's task or
// targets since the run became due.
var ErrUnscheduled = errors.New("the task is no longer scheduled on this target")

// LeaseTTL is how long a claim, which the ledger stores as a lease on the target, lasts
// unless it is renewed.
const LeaseTTL = 2 * time.Minute

// Ledger is the part of [ledger.Ledger] that the agent uses.
type Ledger interface {
	// ScheduledRuns returns the latest scheduled runs of a task on a target, newest
	// first.
	ScheduledRuns(ctx context.Context, target, task string, limit int) ([]ledger.ScheduledRunStatus, error)
	// ScheduledRunState returns the state of a scheduled run, or "" if it has none.
	ScheduledRunState(ctx context.Context, scheduled ledger.ScheduledRun) (string, error)
	// RecordMissed records a scheduled run as missed, unless it is already recorded.
	RecordMissed(ctx context.Context, scheduled ledger.ScheduledRun, reason string) error
}

// lateTolerance is how late a run may start and still count as on time. It allows for
// [schedule.Loop] reading the clock only once a minute.
const lateTolerance = 2 * time.Minute

func (t Task) newScheduledRun(due schedule.Due, now time.Time) ScheduledRun {
	scheduled := ScheduledRun{Task: t, Key: due.Occurrence.Key, At: due.Occurrence.At, Coalesced: due.Coalesced}
	if late := now.Sub(due.Start); late > lateTolerance {
		scheduled.Late = late.Round(time.Second)
	}
	return scheduled
}
