package schedule

import (
	"fmt"
	"time"
)

// lateTolerance is how late a run may start and still count as on time. It allows for
// [pollInterval].
const lateTolerance = 2 * pollInterval

// maxListed is the maximum number of missed occurrences that are reported individually.
const maxListed = 1000

// entryState tracks which occurrences of an [Entry] have been handled, that is, run or
// skipped, and which is next. It allows for a system clock that is set back.
type entryState struct {
	Entry
	handled time.Time // occurrences up to this time have been handled
	next    *Due      // the next run, or nil if there is none
	history runHistory
	// released is when the settings last changed while a run was postponed. If that has removed
	// the blackout, the run is not late.
	released time.Time
}

// newEntryState returns the initial state of an entry. Occurrences after e.Last count as
// missed. If e.Last is zero, none do, but a past occurrence whose delayed start is still
// in the future will run.
func newEntryState(e Entry, now time.Time) *entryState {
	state := &entryState{Entry: e, handled: e.Last}
	switch {
	case e.Last.IsZero():
		state.handled = now.Add(-e.Settings.Jitter)
		if first := e.Upcoming(now, 1); len(first) > 0 && first[0].Occurrence.At.Before(state.handled) {
			state.handled = first[0].Occurrence.At.Add(-1) // a blackout has postponed it
		}
		state.findNext()
		for state.next != nil && state.next.Start.Before(now) {
			state.handled = state.next.Occurrence.At
			state.findNext()
		}
	case e.Last.After(now): // the clock was set back while the agent was stopped
		state.handled = now
	}
	state.findNext()
	return state
}

// update replaces the entry's settings. If its schedule has changed, the past occurrences
// of the new schedule do not count as missed.
func (state *entryState) update(e Entry, now time.Time) {
	previous := state.next
	if previous != nil && previous.Postponed {
		state.released = now
	}
	state.Entry = e
	state.findNext()
	if previous == nil || state.next == nil || !state.next.Occurrence.At.Equal(previous.Occurrence.At) {
		state.handled = now
		state.findNext()
	}
}

// rewind adjusts the state after the clock has been set back; now is the new time.
func (state *entryState) rewind(now time.Time) {
	if state.handled.After(now) {
		state.handled = now
	}
	state.findNext()
}

// findNext sets state.next to the first run after state.handled. It advances
// state.handled past occurrences that already ran before the clock was set back.
func (state *entryState) findNext() {
	state.next = nil
	for {
		o, ok := state.Schedule.Next(state.handled)
		if !ok {
			return
		}
		if checked, ok := state.history.checkRepeat(o, state.repeats()); ok {
			due := state.due(checked)
			state.next = &due
			return
		}
		state.handled = o.At
	}
}

// repeats reports whether the schedule runs again when the clock shows a time for the
// second time.
func (state *entryState) repeats() bool { return state.Schedule.rule.repeats() }

// takeDue returns the runs that are due, oldest first, and advances past them. truncated
// reports whether there were more than maxListed. A past occurrence whose jitter has not
// yet elapsed is not due.
func (state *entryState) takeDue(now time.Time) (due []Due, truncated bool) {
	if state.next == nil || state.next.Start.After(now) {
		return nil, false
	}
	missed, truncated := state.Schedule.Missed(state.handled, now, maxListed)
	if truncated {
		state.handled = missed[0].At.Add(-1)
	}
	for _, o := range missed {
		checked, ok := state.history.checkRepeat(o, state.repeats())
		if ok {
			d := state.due(checked)
			if d.Start.After(now) {
				break
			}
			if d.Start.Before(state.released) {
				d.Start = state.released
				d.Postponed = true
			}
			due = append(due, d)
		}
		state.handled = o.At
	}
	state.findNext()
	return due, truncated
}

// historySize is the number of runs per entry that are recognized after the clock is set
// back: three years of nightly runs, or 17 hours at one per minute.
const historySize = 1024

// runHistory records the scheduled times of an entry's latest runs, to recognize times
// that recur after the clock is set back. They are treated like the repeated hour at the
// end of daylight saving time: a schedule with fixed hours (daily at 02:30) does not run
// again, and any other schedule (every 10 minutes) runs again with a new [Occurrence]
// key. (robfig/cron does not run at all until the clock has caught up; see its issue
// 480.)
type runHistory struct {
	counts map[int64]int // number of runs by Unix time
	order  []int64       // the keys of counts, oldest first
}

func (h *runHistory) add(at time.Time) {
	if h.counts == nil {
		h.counts = make(map[int64]int)
	}
	second := at.Unix()
	h.counts[second]++
	if h.counts[second] > 1 {
		return
	}
	h.order = append(h.order, second)
	if len(h.order) > historySize {
		delete(h.counts, h.order[0])
		h.order = h.order[1:]
	}
}

// checkRepeat reports whether occurrence o should run, and returns it with the key to
// use. An occurrence that has not run yet is returned unchanged and should run. One that
// has run gets a suffix such as "#2" on its key, and should run only if scheduleRepeats
// is set.
func (h *runHistory) checkRepeat(o Occurrence, scheduleRepeats bool) (Occurrence, bool) {
	times := h.counts[o.At.Unix()]
	if times == 0 {
		return o, true
	}
	o.Key = fmt.Sprintf("%s#%d", o.Key, times+1)
	return o, scheduleRepeats
}
