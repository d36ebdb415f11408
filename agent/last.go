package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/schedule"
)

const (
	// historyRows is the number of ledger rows searched for the latest run. Rows written
	// while the clock was ahead are ignored.
	historyRows = 100
	// keySearchLimit is the number of recent occurrences or ledger rows searched for a
	// key. A run is normally claimed before the next one is due.
	keySearchLimit = 64
)

// taskHistory is the state of a task in the ledger at startup.
type taskHistory struct {
	// last is the scheduled time of the latest run that was handled on every target that
	// has a history. It is zero if none has, in which case nothing was missed.
	last time.Time
	// unfinished holds the keys of runs that were started but did not end. Another agent
	// is executing them, or their process died.
	unfinished []string
}

func (t Task) loadHistory(ctx context.Context, db Ledger, now time.Time) (taskHistory, error) {
	var history taskHistory
	for _, target := range t.Targets {
		rows, err := db.Firings(ctx, target.Name, t.Name(), historyRows)
		if err != nil {
			return history, fmt.Errorf("reading the run history of %s on %s: %w", t.Name(), target, err)
		}
		for _, f := range rows {
			if f.At.After(now.Add(lateTolerance)) {
				continue
			}
			if handled := handledUntil(t.parsed, f); history.last.IsZero() || handled.Before(history.last) {
				history.last = handled
			}
			if f.State == ledger.FiringRunning {
				history.unfinished = append(history.unfinished, f.Key)
			}
			break
		}
	}
	return history, nil
}

// handledUntil returns the time up to which a ledger row covers the schedule: the run's
// scheduled time or, if it never ended, just before that. Its process may have died, and
// the run can then be claimed again.
//
// The ledger stores the key and the time of the claim. If the schedule has changed and no
// longer has the key, the time of the claim is used.
func handledUntil(sched schedule.Schedule, row ledger.Fired) time.Time {
	at := row.At
	candidates, _ := sched.Missed(time.Time{}, row.At.Add(lateTolerance), keySearchLimit)
	for _, c := range candidates {
		if c.Key == row.Key {
			at = c.At
		}
	}
	if row.State == ledger.FiringRunning {
		at = at.Add(-time.Nanosecond)
	}
	return at
}
