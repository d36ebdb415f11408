package schedule

import "time"

// lateTolerance is how late a run may start and still count as on time. It allows for
// [pollInterval].
const lateTolerance = 2 * pollInterval

// maxListed is the maximum number of missed occurrences that are reported individually.
const maxListed = 1000

// entryState is the state of an entry in the loop.
type entryState struct {
	Entry
	handled time.Time // occurrences up to this time have been handled
	next    *Due      // the next run, or nil if there is none
	history runHistory
	running bool
	queued  *Due // starts when the current run ends
}

// newEntryState initializes an entry. If Last is zero, nothing before now counts as
// missed, but a run whose jitter has not yet elapsed still starts.
func newEntryState(e Entry, now time.Time) *entryState {
	state := &entryState{Entry: e, handled: e.Last}
	switch {
	case e.Last.IsZero():
		state.handled = now.Add(-e.Jitter)
		state.findNext()
		for state.next != nil && state.next.Start.Before(now) {
			state.handled = state.next.Firing.At
			state.findNext()
		}
	case e.Last.After(now): // the clock was set back while the agent was stopped
		state.handled = now
	}
	state.findNext()
	return state
}

// rewind handles a clock that was set back to now.
func (state *entryState) rewind(now time.Time) {
	if state.handled.After(now) {
		state.handled = now
	}
	state.findNext()
}

// findNext updates next.
func (state *entryState) findNext() {
	state.next = nil
	for {
		f, ok := state.Schedule.Next(state.handled)
		if !ok {
			return
		}
		if repeated, ok := state.history.resolve(f, state.repeats()); ok {
			due := state.withJitter(repeated)
			state.next = &due
			return
		}
		state.handled = f.At
	}
}

func (state *entryState) repeats() bool { return state.Schedule.rule.repeats() }

// takeDue returns the runs that are due, oldest first, and advances past them. A past
// occurrence whose jitter has not yet elapsed is not due.
func (state *entryState) takeDue(now time.Time) (due []Due, more bool) {
	if state.next == nil || state.next.Start.After(now) {
		return nil, false
	}
	missed, more := state.Schedule.Missed(state.handled, now, maxListed)
	for _, f := range missed {
		repeated, ok := state.history.resolve(f, state.repeats())
		if ok {
			d := state.withJitter(repeated)
			if d.Start.After(now) {
				break
			}
			due = append(due, d)
		}
		state.handled = f.At
	}
	state.findNext()
	return due, more
}
