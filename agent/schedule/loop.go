package schedule

import (
	"context"
	"sync"
	"time"
)

// pollInterval is the longest time between two clock readings. A clock adjustment or a
// system suspend is noticed within it.
const pollInterval = time.Minute

// Clock is the time source of a loop. Now must return wall-clock time, including
// adjustments. After works like [time.After].
type Clock struct {
	Now   func() time.Time
	After func(time.Duration) <-chan time.Time
	// Simulated is set for a clock that advances when After is called. Loop then
	// waits for each run to end, so runs are sequential and repeatable.
	Simulated bool
}

// SystemClock returns the machine's clock.
func SystemClock() Clock {
	// Round(0) strips the monotonic reading, which would hide clock adjustments.
	return Clock{Now: func() time.Time { return time.Now().Round(0) }, After: time.After}
}

// Handler performs the runs that a loop starts.
type Handler interface {
	// Fire performs a run and returns when it has ended. Each call is made in its own
	// goroutine, even if the entry's previous call has not returned.
	// When ctx is cancelled the run should stop after its current action; the loop waits
	// for it.
	Fire(ctx context.Context, due Due)
	// OnSkip is called for occurrences that are not run. It is called in the loop's
	// goroutine and must not block.
	OnSkip(skipped Skipped)
}

// Loop starts the runs of the entries, which are named schedules, when they are due. When
// ctx is cancelled, it waits for the runs in progress and returns. It first handles the
// occurrences (scheduled times) that were missed since each entry's [Entry.Last].
//
// Each list received from updates, which may be nil, replaces the entries.
func Loop(ctx context.Context, entries []Entry, updates <-chan []Entry, clock Clock, handler Handler) {
	l := &loop{clock: clock, handler: handler, lastNow: clock.Now()}
	for _, e := range entries {
		l.entries = append(l.entries, newEntryState(e, l.lastNow))
	}
	for ctx.Err() == nil {
		l.startDue(ctx)
		select {
		case <-ctx.Done():
		case entries := <-updates:
			l.replaceEntries(entries)
		case <-l.clock.After(l.untilNext()):
		}
	}
	l.active.Wait()
}

// loop is the state of a Loop call. Only its own goroutine accesses it, so it needs no
// lock.
type loop struct {
	clock   Clock
	handler Handler
	entries []*entryState
	active  sync.WaitGroup // runs in progress
	lastNow time.Time      // the previous clock reading
}

// replaceEntries replaces the loop's entries. An entry that keeps its name keeps its
// position in the schedule, so that no run is lost or repeated.
func (l *loop) replaceEntries(entries []Entry) {
	now := l.clock.Now()
	previous := make(map[string]*entryState, len(l.entries))
	for _, state := range l.entries {
		previous[state.Name] = state
	}
	l.entries = nil
	for _, e := range entries {
		state, ok := previous[e.Name]
		if ok {
			state.update(e, now)
		} else {
			state = newEntryState(e, now)
		}
		l.entries = append(l.entries, state)
	}
}

// startDue starts the run that is due for each entry, if any, and reports missed
// occurrences to the handler.
func (l *loop) startDue(ctx context.Context) {
	now := l.clock.Now()
	// Small backward steps, as made by NTP, only lengthen the wait.
	wentBack := l.lastNow.Sub(now) > pollInterval
	l.lastNow = now
	for _, state := range l.entries {
		if wentBack {
			state.rewind(now)
		}
		due, truncated := state.takeDue(now)
		run, skipped := state.selectRun(due, now)
		if len(skipped) > 0 {
			l.handler.OnSkip(Skipped{Entry: state.Name, Occurrences: skipped, Truncated: truncated})
		}
		if run != nil && ctx.Err() == nil {
			l.start(ctx, state, *run)
		}
	}
}

// start starts a run. With a simulated clock, it waits for the run to end.
func (l *loop) start(ctx context.Context, state *entryState, due Due) {
	state.history.add(due.Occurrence.At)
	l.active.Go(func() { l.handler.Fire(ctx, due) })
	if l.clock.Simulated {
		l.active.Wait()
	}
}

// untilNext returns the time until the next run is due, at most pollInterval.
func (l *loop) untilNext() time.Duration {
	now := l.clock.Now()
	wait := pollInterval
	for _, state := range l.entries {
		if state.next != nil {
			wait = min(wait, state.next.Start.Sub(now))
		}
	}
	return max(wait, 0)
}
