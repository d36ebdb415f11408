package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
)

// handler implements [schedule.Handler]: it executes the runs that [schedule.Loop]
// starts, and records the runs that the loop skips (see history.go).
//
// A run is identified by its key, which is derived from its scheduled time. Two kinds of
// lock keep runs on one target apart: a lease in the ledger excludes other processes and
// expires after [LeaseTTL], and targetLocks makes the tasks of this agent wait for each
// other.
type handler struct {
	*Agent
	unfinished    map[string][]string // by task name: keys of the runs that were unfinished at startup
	pendingWrites sync.WaitGroup      // goroutines that record skipped runs in the ledger

	mu            sync.Mutex
	tasks         map[string]Task                // by task name; the latest version of each
	targetLocks   map[string]*semaphore.Weighted // by target name: held during a run in apply mode
	active        []string                       // runs in progress, as "task key"
	skipsRecorded map[string]chan struct{}       // by task name: closed when the task's skipped runs are in the ledger
}

func newHandler(a *Agent) *handler {
	h := &handler{Agent: a, tasks: make(map[string]Task), unfinished: make(map[string][]string), skipsRecorded: make(map[string]chan struct{})}
	h.targetLocks = make(map[string]*semaphore.Weighted)
	h.addTasks(a.Tasks)
	return h
}

// addTasks adds tasks, replacing those with the same names. Tasks that a reload has removed
// stay, because a run of theirs may be about to start.
func (h *handler) addTasks(tasks []Task) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range tasks {
		h.tasks[t.Name()] = t
		for _, target := range t.Targets {
			if h.targetLocks[target.Name] == nil {
				h.targetLocks[target.Name] = semaphore.NewWeighted(1)
			}
		}
	}
}

func (h *handler) task(name string) Task {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tasks[name]
}

func (h *handler) targetLock(name string) *semaphore.Weighted {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.targetLocks[name]
}

func (h *handler) activeRuns() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.active)
}

// trackRun marks a run as in progress until untrack is called.
func (h *handler) trackRun(scheduled ScheduledRun) (untrack func()) {
	name := scheduled.Task.Name() + " " + scheduled.Key
	h.mu.Lock()
	defer h.mu.Unlock()
	h.active = append(h.active, name)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if i := slices.Index(h.active, name); i >= 0 {
			h.active = slices.Delete(h.active, i, i+1)
		}
	}
}

// Fire executes a scheduled run; due.Entry is the name of its task. A target may be
// locked by a lease in the ledger that a dead process left behind; Fire then waits for
// the lease to expire and retries once.
func (h *handler) Fire(ctx context.Context, due schedule.Due) {
	scheduled := h.task(due.Entry).newScheduledRun(due, h.Clock.Now())
	defer h.trackRun(scheduled)()
	if !h.waitForSkips(ctx, due.Entry) {
		return
	}
	unlock, err := h.lockTargets(ctx, scheduled.Task)
	if err != nil {
		return
	}
	defer unlock()
	rec := h.runOnce(ctx, scheduled)
	if h.shouldRetry(ctx, scheduled, rec) {
		h.Log.Info("target is locked, possibly by a dead process; retrying when the lease expires", append(scheduled.Task.logAttrs(), "key", scheduled.Key, "dur", LeaseTTL)...)
		select {
		case <-ctx.Done():
			return
		case <-h.Clock.After(LeaseTTL + time.Second):
		}
		scheduled = scheduled.Task.newScheduledRun(due, h.Clock.Now())
		rec = h.runOnce(ctx, scheduled)
	}
	h.recordMissedOnLockedTargets(ctx, scheduled, rec)
}

// lockTargets waits until no other task of this agent is running in apply mode on the
// targets of t. A dry run does not wait. Without these locks, all but one of the tasks
// that are due at the same time would find the target's lease in the ledger taken and
// could miss their run.
func (h *handler) lockTargets(ctx context.Context, t Task) (unlock func(), err error) {
	var names []string
	if t.Mode() == connect.Apply {
		for _, target := range t.Targets {
			names = append(names, target.Name)
		}
	}
	slices.Sort(names) // a fixed order prevents deadlock
	names = slices.Compact(names)
	release := func(held []string) {
		for _, name := range held {
			h.targetLock(name).Release(1)
		}
	}
	for i, name := range names {
		if h.targetLock(name).TryAcquire(1) {
			continue
		}
		h.Log.Info("waiting for another task on this target", append(t.logAttrs(), "busy_target", name)...)
		if err := h.targetLock(name).Acquire(ctx, 1); err != nil {
			release(names[:i])
			return nil, err
		}
	}
	return func() { release(names) }, nil
}

// runOnce executes a run under the schedule's timeout and logs the result.
func (h *handler) runOnce(ctx context.Context, scheduled ScheduledRun) record.Record {
	limit := scheduled.Task.Schedule.Timeout
	runCtx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the run exceeded the schedule's timeout of %s", limit))
	defer cancel()
	start := h.Clock.Now()
	rec, err := h.Run(runCtx, scheduled)
	if errors.Is(err, ErrUnscheduled) {
		h.Log.Info("run cancelled by a configuration change", append(scheduled.Task.logAttrs(), "key", scheduled.Key)...)
		return rec
	}
	elapsed := h.Clock.Now().Sub(start)
	if runCtx.Err() != nil && errors.Is(err, runCtx.Err()) {
		err = fmt.Errorf("%w: %w", err, context.Cause(runCtx))
	}
	result := Result{Scheduled: scheduled, Record: rec, Err: err, Elapsed: elapsed, Stopped: ctx.Err() != nil}
	h.logResult(ctx, result)
	if h.OnResult != nil {
		h.OnResult(result)
	}
	return rec
}

// shouldRetry reports whether to repeat a run that skipped locked targets, once their
// leases have had time to expire. Without the retry, a lease left by a dead process would
// make the task miss this run entirely.
//
// A run that started late, or that was unfinished when this agent started, is always
// retried. Any other run is retried only if the ledger has no row for it on a locked
// target. Such a row means that another agent is executing the run or has recorded it as
// missed.
func (h *handler) shouldRetry(ctx context.Context, scheduled ScheduledRun, rec record.Record) bool {
	lateOrResumed := scheduled.Late > 0 || slices.Contains(h.unfinished[scheduled.Task.Name()], scheduled.Key)
	return ctx.Err() == nil && slices.ContainsFunc(lockedTargets(rec), func(s record.Skipped) bool {
		return lateOrResumed || !h.isRecorded(ctx, scheduled, s.Target)
	})
}

// isRecorded reports whether the ledger has a row for the scheduled run on a target.
func (h *handler) isRecorded(ctx context.Context, scheduled ScheduledRun, target string) bool {
	rows, err := h.Ledger.ScheduledRuns(ctx, target, scheduled.Task.Name(), keySearchLimit)
	return err == nil && slices.ContainsFunc(rows, func(row ledger.ScheduledRunStatus) bool { return row.Key == scheduled.Key })
}

// OnPanic logs a run that panicked.
func (h *handler) OnPanic(due schedule.Due, err error) {
	t := h.task(due.Entry)
	h.Log.Error("run panicked; this is a bug in mqhk", append(t.logAttrs(), "key", due.Occurrence.Key, "err", err)...)
}

// lockedTargets returns the targets that a run skipped because another process held their
// lease. It omits the targets that were skipped because the same scheduled run had
// already completed on them.
func lockedTargets(rec record.Record) []record.Skipped {
	return slices.DeleteFunc(slices.Clone(rec.Run.Skipped), func(s record.Skipped) bool { return s.AlreadyRun })
}
