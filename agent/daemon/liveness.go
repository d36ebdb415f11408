package daemon

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/agent/schedule"
)

// hungAfter is how long the schedule loop may go without a turn. It makes one at least every minute.
const hungAfter = 2 * time.Minute

// loopTurn is the last turn of the schedule loop.
type loopTurn struct {
	at      time.Time
	stopErr func() error // not nil once the loop only waits for its runs
}

// IsHung reports whether the scheduler has stopped starting runs and watches. Its loop only starts
// goroutines, so no wait for an action, a target, a store or the ledger can make that true. Before the
// loop starts and while it stops, the agent has only such waits.
func (s *Scheduler) IsHung() bool {
	last := s.lastTurn.Load()
	return last != nil && last.stopErr() == nil && time.Since(last.at) > hungAfter
}

// loop calls [schedule.Loop], and records its turns.
func (s *Scheduler) loop(ctx context.Context, entries []schedule.Entry) {
	recordTurn := func() {
		s.mu.Lock() // without it, no run or watch could start
		defer s.mu.Unlock()
		s.lastTurn.Store(&loopTurn{at: time.Now(), stopErr: ctx.Err})
	}
	recordTurn()
	clock := s.Clock
	clock.After = func(wait time.Duration) <-chan time.Time { // each turn ends with this call
		recordTurn()
		return s.Clock.After(wait)
	}
	schedule.Loop(ctx, entries, s.updates, clock, s)
}
