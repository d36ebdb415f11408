package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
)

// DefaultStopTimeout is how long a stopping agent waits for runs to end: their grace period, and the time
// to record them. It is below systemd's default TimeoutStopSec of 90 s, after which the process is killed.
const DefaultStopTimeout = operation.GracePeriod + 10*time.Second

// LeaseTTL is how long a claim, which the ledger stores as a lease on the target, lasts
// unless it is renewed.
const LeaseTTL = 2 * time.Minute

// At most maxParallelRuns runs execute at a time, which bounds the agent's memory. A run
// that takes longer than slowRun no longer counts, so that targets that hang cannot block
// the others. Custom tasks have as many slots of their own.
const (
	maxParallelRuns = 8
	slowRun         = 30 * time.Second
)

// ErrStopTimeout means that runs did not end within DefaultStopTimeout.
var ErrStopTimeout = errors.New("runs are still in progress more than a minute after the stop request; the next run reconciles their unfinished actions")

// RunKind tells the rechecks and make-up runs from the others, for which it is empty.
type RunKind string

// The values of RunKind.
const (
	Recheck RunKind = "recheck"
	MakeUp  RunKind = "make-up"
)

// ScheduledRun is a run of a task on one target.
type ScheduledRun struct {
	Task   *Task
	Target mq.Target
	Key    string    // identifies the run in the ledger; see [schedule.Occurrence]
	At     time.Time // scheduled time in the schedule's zone, without jitter
	Start  time.Time // see [schedule.Due]
	Kind   RunKind
	Late   time.Duration // the delay after At plus jitter, or 0 if the run is on time
	// Trigger says why the run is made in addition to the scheduled ones, if it is; see [record.Run].
	Trigger string
	// WatchInterval is how often this agent watches the target, or 0 if it does not.
	WatchInterval time.Duration
	Batch         *run.Batch                     // shared by the task's runs at this time
	WillRetry     bool                           // see [run.Request]
	EndCleanUp    func() (isAwaited func() bool) // likewise
}

func (r ScheduledRun) targetLease() string {
	return operation.TargetLease(r.Target, r.Task.Policy.Tasks[0])
}

// Runner executes a scheduled run in its task's mode. It claims the run on its target
// in the ledger under the task's name and the run's Key. A target claimed by another agent is
// not an error; it is listed in the record's Run.Skipped.
//
// When ctx is cancelled, the Runner finishes its current action, records the run and
// returns. If the process dies, its claims expire after [LeaseTTL].
type Runner func(ctx context.Context, scheduled ScheduledRun) (record.Record, error)

// ErrUnscheduled is returned by a [Runner] if a reload has removed the run's task or
// targets since the run became due.
var ErrUnscheduled = errors.New("the task is no longer scheduled on this target")

// Ledger is the part of [ledger.Ledger] that the scheduler uses.
type Ledger interface {
	ScheduledRuns(ctx context.Context, target, task string, limit int) ([]ledger.ScheduledRunStatus, error)
	ScheduledRunState(ctx context.Context, scheduled ledger.ScheduledRun) (string, error)
}

// Scheduler runs tasks on their schedules. It is the [schedule.Handler] of its loop.
type Scheduler struct {
	Ledger Ledger
	Run    Runner
	Log    *slog.Logger
	Clock  schedule.Clock
	// Watch watches a target, and records the result. It is called concurrently.
	Watch func(ctx context.Context, target mq.Target, interval time.Duration) (record.Watch, error)
	// FollowUp, if set, makes the rechecks and make-up runs that are due. Calls may overlap.
	FollowUp func(ctx context.Context, round ScheduledRun)

	slots       *semaphore.Weighted // see maxParallelRuns
	customSlots *semaphore.Weighted // likewise
	watchSlots  *semaphore.Weighted // separate, so that watches and runs do not delay each other
	updates     chan []schedule.Entry
	lastTurn    atomic.Pointer[loopTurn] // nil before the loop starts

	mu        sync.Mutex
	tasks     map[string][]*Task       // by name of the schedule entry; the latest version of each
	watches   map[string]*watchList    // likewise
	intervals map[string]time.Duration // of the watches, by target
	states    map[[2]string]*taskState // by target and task
}

// taskState keeps the runs of a task on a target apart within this agent. A lease in the
// ledger excludes other processes.
type taskState struct {
	lock *semaphore.Weighted
	// isDiskWaiting is set when a full disk would trigger the task, but a run has the lock.
	isDiskWaiting atomic.Bool
	runs          atomic.Int32 // in progress or waiting for lock
	retrying      atomic.Bool
	improved      atomic.Int64 // see [situation]

	// These are guarded by lock.
	lastTriggered time.Time // a run that fails early leaves no row in the ledger
	lastWatched   time.Time
	lowestUsed    int       // percent, since lastTriggered
	problem       string    // as last logged
	healthyIn     situation // when there was last nothing to follow up
}

// isNewProblem remembers the present problem, and reports whether it remains to be logged.
func (t *taskState) isNewProblem(problem string) bool {
	isNew := problem != "" && problem != t.problem
	t.problem = problem
	return isNew
}

func (s *Scheduler) state(target, task string) *taskState {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := [2]string{target, task}
	if s.states[key] == nil {
		s.states[key] = &taskState{lock: semaphore.NewWeighted(1)}
	}
	return s.states[key]
}

// IsRetrying reports whether the last attempt of a task on a target failed and is being retried.
func (s *Scheduler) IsRetrying(target, task string) bool {
	return s.state(target, task).retrying.Load()
}

func newScheduler(l Ledger, runner Runner, log *slog.Logger) *Scheduler {
	return &Scheduler{
		Ledger: l, Run: runner, Log: log, Clock: schedule.SystemClock(),
		slots: semaphore.NewWeighted(maxParallelRuns), watchSlots: semaphore.NewWeighted(maxParallelWatches),
		customSlots: semaphore.NewWeighted(maxParallelRuns),
		updates:     make(chan []schedule.Entry, 1), tasks: map[string][]*Task{}, states: map[[2]string]*taskState{},
		watches: map[string]*watchList{}, intervals: map[string]time.Duration{},
	}
}

// serve runs the tasks and watches the targets until ctx is cancelled; see [Daemon.Serve].
func (s *Scheduler) serve(ctx context.Context, tasks []Task, watched []mq.Target) error {
	if len(tasks) > 0 { // without any, a reload may be about to set s.Ledger
		dated, err := withHistory(ctx, tasks, s.Ledger, s.Clock.Now())
		if err != nil {
			return err
		}
		tasks = dated
	}
	s.logSchedules(ctx, "agent started", tasks)
	ctx, endGrace := operation.WithGrace(ctx)
	defer endGrace()
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.loop(ctx, s.register(tasks, watched, false))
	}()
	<-ctx.Done()
	s.Log.Info("agent stopping", "reason", context.Cause(ctx))
	select {
	case <-done:
	case <-s.Clock.After(operation.GracePeriod):
		endGrace()
		select {
		case <-done:
		case <-s.Clock.After(DefaultStopTimeout - operation.GracePeriod):
			return ErrStopTimeout
		}
	}
	s.Log.Info("agent stopped")
	return nil
}

// replace replaces the tasks and the watched targets. A new task has no missed runs, unless it
// comes from withHistory. Calls must not overlap.
func (s *Scheduler) replace(tasks []Task, watched []mq.Target) {
	select {
	case <-s.updates: // the loop has not taken the previous ones yet
	default:
	}
	s.updates <- s.register(tasks, watched, true)
}

// register adds tasks and watches, and returns their entries. Those that a reload has removed
// stay, because one of them may be about to start.
func (s *Scheduler) register(tasks []Task, watched []mq.Target, isReload bool) (entries []schedule.Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, group := range repeat.Group(slices.Concat(tasks, blackoutDryRuns(tasks)), Task.entryName) {
		entry := group[0].Entry
		entry.Name = group[0].entryName()
		if group[0].skipsBlackouts {
			entry.JitterSeed = group[0].Name // as in the status, which calculates when a run is overdue
		}
		var members []*Task
		for _, t := range group {
			members = append(members, &t)
			if entry.Last.IsZero() || !t.Last.IsZero() && t.Last.Before(entry.Last) {
				entry.Last = t.Last
			}
		}
		if isReload || s.tasks[entry.Name] == nil { // a reload may precede the start of the loop
			s.tasks[entry.Name] = members
		}
		if len(group[0].Targets) > 0 {
			entries = append(entries, entry)
		}
	}
	for _, list := range newWatchLists(watched, tasks) {
		entry := list.entry(s.Clock.Now())
		entries = append(entries, entry)
		if !isReload && s.watches[entry.Name] != nil {
			continue
		}
		s.watches[entry.Name] = list
		for _, target := range list.targets {
			s.intervals[target.Name] = list.interval
		}
	}
	if s.FollowUp != nil {
		entries = append(entries, followUpEntry())
	}
	return entries
}

// task returns one of the tasks of a schedule entry, or nil.
func (s *Scheduler) task(name string) *Task {
	s.mu.Lock()
	defer s.mu.Unlock()
	if tasks := s.tasks[name]; len(tasks) > 0 {
		return tasks[0]
	}
	return nil
}

// Fire runs a task on each of its targets, or watches the targets of a list.
func (s *Scheduler) Fire(ctx context.Context, due schedule.Due) {
	s.mu.Lock()
	tasks := s.tasks[due.Entry]
	list := s.watches[due.Entry]
	s.mu.Unlock()
	scheduled := ScheduledRun{Key: due.Occurrence.Key, At: due.Occurrence.At, Start: due.Start, Batch: new(run.Batch)}
	if due.Entry == followUpName {
		s.FollowUp(ctx, scheduled)
		return
	}
	if list != nil {
		s.performAll(ctx, scheduled.on(list.targets), func(ctx context.Context, r ScheduledRun) { s.watch(ctx, list, r) })
		return
	}
	if replaced := tasks[0].replaces; replaced != nil {
		window, inBlackout := replaced.BlackoutAt(due.Start)
		if !inBlackout {
			return
		}
		scheduled.Trigger = "a dry run during the blackout " + window.String()
	}
	if late := s.Clock.Now().Sub(due.Start); late > lateTolerance {
		scheduled.Late = late.Round(time.Second)
	}
	var runs []ScheduledRun
	for _, task := range tasks {
		scheduled.Task = task
		runs = append(runs, scheduled.on(task.Targets)...)
	}
	s.performAll(ctx, runs, s.enqueue)
}

// on returns a copy of r for each target.
func (r ScheduledRun) on(targets []mq.Target) []ScheduledRun {
	var runs []ScheduledRun
	for _, target := range targets {
		r.Target = target
		runs = append(runs, r)
	}
	return runs
}

// performAll calls perform for each of the runs, which share a batch. With a simulated clock they take turns.
func (s *Scheduler) performAll(ctx context.Context, runs []ScheduledRun, perform func(context.Context, ScheduledRun)) {
	if len(runs) == 0 {
		return
	}
	var active sync.WaitGroup
	started := semaphore.NewWeighted(32 * maxParallelRuns) // a large fleet cannot have a goroutine for each target
	for _, r := range runs {
		release, err := acquireSlot(ctx, started)
		if err != nil {
			break
		}
		s.mu.Lock()
		r.WatchInterval = s.intervals[r.Target.Name]
		s.mu.Unlock()
		active.Go(func() {
			defer release()
			defer func() {
				if value := recover(); value != nil {
					s.logger(r).Error("run panicked; this is a bug in mqhk", "err", fmt.Errorf("%v\n%s", value, debug.Stack()))
				}
			}()
			perform(ctx, r)
		})
		if s.Clock.Simulated {
			active.Wait()
		}
	}
	active.Wait()
	if err := runs[0].Batch.Close(); err != nil {
		s.Log.Warn("plugin did not stop cleanly", "key", runs[0].Key, "err", err)
	}
}

// OnSkip logs the runs that were due while the agent was not running.
func (s *Scheduler) OnSkip(skipped schedule.Skipped) {
	t := s.task(skipped.Entry)
	if t != nil && t.replaces == nil {
		runs := skipped.Occurrences
		s.Log.Warn("scheduled runs missed", append(t.logAttrs(), "runs", len(runs), "truncated", skipped.Truncated, "first", runs[0].Key, "last", runs[len(runs)-1].Key)...)
	}
}

// enqueue completes a run after the task's previous run on the target. Only one run may
// wait, so that a slow target does not build up a backlog.
func (s *Scheduler) enqueue(ctx context.Context, r ScheduledRun) {
	state := s.state(r.Target.Name, r.Task.queueName())
	defer state.runs.Add(-1)
	if state.runs.Add(1) > 2 {
		s.logger(r).Warn("run skipped: an earlier run is still waiting")
	} else if state.lock.Acquire(ctx, 1) == nil {
		defer state.lock.Release(1)
		s.complete(ctx, r)
	}
}

// acquireSlot waits for a slot, which is released after slowRun at the latest.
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

// withSlot calls do once it has a slot and, in mode apply, no other task of this agent needs
// the same lease on the target. Otherwise tasks that are due together would poll that lease.
// It does not call do if ctx is cancelled first. It sets r.EndCleanUp, which gives up both early.
func (s *Scheduler) withSlot(ctx context.Context, r *ScheduledRun, do func()) {
	releaseTarget := func() {}
	if r.Task.Mode() == connect.Apply {
		target := s.state(r.Target.Name, r.targetLease()).lock
		if target.Acquire(ctx, 1) != nil {
			return
		}
		releaseTarget = sync.OnceFunc(func() { target.Release(1) })
		defer releaseTarget()
	}
	slots := s.slots
	if r.Task.isCustom() {
		slots = s.customSlots
	}
	release, err := acquireSlot(ctx, slots)
	if err != nil {
		return
	}
	defer release()
	r.EndCleanUp = func() func() bool {
		release()
		releaseTarget()
		state := s.state(r.Target.Name, r.Task.queueName())
		state.isDiskWaiting.Store(false)
		return func() bool { return state.runs.Load() > 1 || state.isDiskWaiting.Load() }
	}
	do()
}
