package daemon

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/policies"
)

// At most maxParallelRuns runs execute at a time, which bounds the agent's memory. A run
// that takes longer than slowRun no longer counts, so that targets that hang cannot block
// the others.
const (
	maxParallelRuns = 8
	slowRun         = 30 * time.Second
)

// handler implements [schedule.Handler]: it executes the runs that [schedule.Loop]
// starts, and records the runs that the loop skips (see history.go).
//
// Two kinds of lock keep runs on one target apart: a lease in the ledger excludes other
// processes and expires after [LeaseTTL], and targetLocks makes the tasks of this agent
// wait for each other.
type handler struct {
	*Agent
	slots         *semaphore.Weighted // see maxParallelRuns
	checkSlots    *semaphore.Weighted // the same for the checks of triggers, which must not delay runs
	pendingWrites sync.WaitGroup      // goroutines that record skipped runs in the ledger

	mu            sync.Mutex
	tasks         map[string]Task                // by name of the schedule entry; the latest version of each
	targetLocks   map[string]*semaphore.Weighted // by target name: held during a run in apply mode
	active        map[taskOnTarget]*job          // the jobs that are executing or waiting to
	triggers      map[taskOnTarget]*triggerState
	skipsRecorded map[string]chan struct{} // by task name: closed when the task's skipped runs are in the ledger
}

type taskOnTarget struct{ task, target string }

// batch is one task at one scheduled time, on all its targets.
type batch struct {
	ScheduledRun
	jobs     sync.WaitGroup
	outcomes map[string]int // number of results by outcome; guarded by handler.mu
}

// job is the run of a batch on one target.
type job struct {
	batch       *batch
	index       int    // of the target in batch.Task.Targets
	releaseSlot func() // set if dispatch has acquired the slot for the first attempt

	// These fields are guarded by handler.mu.
	blocked bool // it has had to wait for another process or for the ledger
	queued  *job // a later run of the task on the target, which starts when this one ends
}

func (j *job) id() taskOnTarget {
	return taskOnTarget{j.batch.Task.Name(), j.batch.Task.Targets[j.index].Name}
}

// scheduled returns the batch's run, restricted to the job's target.
func (j *job) scheduled() ScheduledRun {
	scheduled := j.batch.ScheduledRun
	scheduled.Task.Targets = slices.Clone(scheduled.Task.Targets[j.index : j.index+1])
	return scheduled
}

func (j *job) ledgerRun() ledger.ScheduledRun {
	id := j.id()
	if j.batch.Trigger != "" {
		id.task = run.TriggeredName(id.task)
	}
	return ledger.ScheduledRun{Target: id.target, Task: id.task, Policy: j.batch.Task.Policy.Name, Key: j.batch.Key}
}

func newHandler(a *Agent) *handler {
	h := &handler{
		Agent: a, slots: semaphore.NewWeighted(maxParallelRuns), checkSlots: semaphore.NewWeighted(maxParallelRuns),
		tasks:         make(map[string]Task),
		targetLocks:   make(map[string]*semaphore.Weighted),
		active:        make(map[taskOnTarget]*job),
		triggers:      make(map[taskOnTarget]*triggerState),
		skipsRecorded: make(map[string]chan struct{}),
	}
	h.addTasks(a.Tasks)
	return h
}

// addTasks adds tasks, replacing those with the same names. Tasks that a reload has removed
// stay, because a run of theirs may be about to start.
func (h *handler) addTasks(tasks []Task) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range tasks {
		h.tasks[t.Name()], h.tasks[run.TriggeredName(t.Name())] = t, t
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

// activeRuns describes the batches in progress, as "TASK KEY on TARGETS".
func (h *handler) activeRuns() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	targets := make(map[*batch][]string)
	for id, j := range h.active {
		targets[j.batch] = append(targets[j.batch], id.target)
	}
	var runs []string
	for b, names := range targets {
		slices.Sort(names)
		runs = append(runs, b.Task.Name()+" "+b.Key+" on "+abbreviate(names))
	}
	slices.Sort(runs)
	return runs
}

// Fire executes the task due.Entry on its targets, or checks its trigger.
func (h *handler) Fire(ctx context.Context, due schedule.Due) {
	if t := h.task(due.Entry); due.Entry == t.Name() {
		h.dispatch(ctx, t.newScheduledRun(due, h.Clock.Now()))
	} else {
		h.checkTrigger(ctx, t, due.Occurrence)
	}
}

// dispatch executes a run on each target of scheduled.Task, and returns when all have
// ended. With a simulated clock they are sequential.
func (h *handler) dispatch(ctx context.Context, scheduled ScheduledRun) {
	scheduled.Batch = new(run.Batch)
	b, start := &batch{ScheduledRun: scheduled, outcomes: make(map[string]int)}, h.Clock.Now()
	ready, overlapped := h.admit(b)
	if len(overlapped) > 0 {
		h.logOverlapped(overlapped)
		h.pendingWrites.Go(func() { h.recordJobsMissed(ctx, overlapped, string(schedule.Overlapped)) })
	}
	h.waitForSkips(ctx, scheduled.Task.Name())
	for _, j := range ready {
		// Waiting here keeps a large fleet from having a goroutine for each target. After
		// cancellation there is no slot, and the job ends without an attempt.
		j.releaseSlot, _ = acquireSlot(ctx, h.slots)
		if h.Clock.Simulated || j.releaseSlot == nil {
			h.execute(ctx, j)
		} else {
			go h.execute(ctx, j)
		}
	}
	b.jobs.Wait()
	if err := scheduled.Batch.Close(); err != nil {
		h.Log.Warn("plugin did not stop cleanly", "plugin", scheduled.Task.Policy.Tasks[0].Plugin, "err", err)
	}
	h.logBatch(b, h.Clock.Now().Sub(start))
}

// admit creates the jobs of a batch and returns those that can start. If the task's previous
// job on a target has not ended, the new job is queued or overlapped. The queue holds one
// job, so that a slow target does not build up a backlog; a job that is replaced there is
// overlapped too. A triggered job is dropped instead, and a scheduled one queues behind it.
func (h *handler) admit(b *batch) (ready, overlapped []*job) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range b.Task.Targets {
		j := &job{batch: b, index: i}
		switch previous := h.active[j.id()]; {
		case previous == nil:
			h.active[j.id()], ready = j, append(ready, j)
		case b.Trigger != "":
			continue
		case b.Task.Schedule.Overlap != policies.QueueRun && !previous.blocked && previous.batch.Trigger == "":
			overlapped = append(overlapped, j)
			continue
		default:
			if replaced := previous.queued; replaced != nil {
				overlapped = append(overlapped, replaced)
				replaced.batch.jobs.Done()
			}
			previous.queued = j
		}
		b.jobs.Add(1)
	}
	return ready, overlapped
}

// markBlocked makes the task's next run on the target queue behind j, whatever the overlap
// setting: the run that j waits for may have ended by then.
func (h *handler) markBlocked(j *job) {
	h.mu.Lock()
	defer h.mu.Unlock()
	j.blocked = true
}

// execute completes a job and then starts the job that is queued behind it, if any.
func (h *handler) execute(ctx context.Context, j *job) {
	defer func() {
		if value := recover(); value != nil {
			h.Log.Error(panicMessage, append(j.logAttrs(), "err", fmt.Errorf("%v\n%s", value, debug.Stack()))...)
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.active, j.id())
		if next := j.queued; next != nil {
			h.active[j.id()] = next
			go h.execute(ctx, next)
		}
		j.batch.jobs.Done()
	}()
	// A queued job has no slot. The agent that executed the previous run may have skipped it.
	if j.releaseSlot == nil && ctx.Err() == nil {
		if state, _ := h.Ledger.ScheduledRunState(ctx, j.ledgerRun()); state == ledger.StateMissed {
			return
		}
	}
	h.complete(ctx, j)
}

// acquireSlot waits until fewer than maxParallelRuns runs count as executing.
func acquireSlot(ctx context.Context, slots *semaphore.Weighted) (release func(), err error) {
	if err := slots.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	releaseOnce := sync.OnceFunc(func() { slots.Release(1) })
	timer := time.AfterFunc(slowRun, releaseOnce)
	return func() {
		timer.Stop()
		releaseOnce()
	}, nil
}

// acquire waits for a slot and, in apply mode, until no other task of this agent is applied
// to the job's target. Without that lock, tasks that are due at the same time would poll the
// target's lease in the ledger.
func (h *handler) acquire(ctx context.Context, j *job) (release func(), err error) {
	releaseSlot, unlock := j.releaseSlot, func() {}
	j.releaseSlot = nil
	if j.batch.Task.Mode() == connect.Apply {
		lock := h.targetLock(j.id().target)
		if !lock.TryAcquire(1) {
			if releaseSlot != nil {
				releaseSlot()
				releaseSlot = nil
			}
			h.Log.Log(ctx, j.batch.routineLevel(), "waiting for another task on this target", j.logAttrs()...)
			if err := lock.Acquire(ctx, 1); err != nil {
				return nil, err
			}
		}
		unlock = func() { lock.Release(1) }
	}
	if releaseSlot == nil {
		if releaseSlot, err = acquireSlot(ctx, h.slots); err != nil {
			unlock()
			return nil, err
		}
	}
	return func() {
		releaseSlot()
		unlock()
	}, nil
}

const panicMessage = "run panicked; this is a bug in mqhk"

// OnPanic logs a panic in Fire.
func (h *handler) OnPanic(due schedule.Due, err error) {
	h.Log.Error(panicMessage, append(h.task(due.Entry).logAttrs(), "key", due.Occurrence.Key, "err", err)...)
}
