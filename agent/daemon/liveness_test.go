package daemon

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
)

// slowLedger takes an hour to read the earlier runs.
type slowLedger struct{ fakeLedger }

func (l slowLedger) ScheduledRuns(ctx context.Context, target, task string, limit int) ([]ledger.ScheduledRunStatus, error) {
	select {
	case <-time.After(time.Hour):
	case <-ctx.Done():
	}
	return l.fakeLedger.ScheduledRuns(ctx, target, task, limit)
}

// The ledger is slow from the start, and then every run and watch waits until after the stop. None of
// that counts as hung. A loop that is stuck itself does.
func TestOnlyStuckLoopIsHung(t *testing.T) {
	targets, db := numberedTargets(1)
	tasks := nightlyTasks(t, "cron = \"0 * * * *\"\ntimezone = \"UTC\"", targets...)
	synctest.Test(t, func(t *testing.T) {
		answered := make(chan struct{})
		var waiting atomic.Int32
		s := newScheduler(slowLedger{db}, func(context.Context, ScheduledRun) (record.Record, error) {
			waiting.Add(1)
			<-answered
			return withOutcome(record.Done), nil
		}, slog.New(slog.DiscardHandler))
		s.Watch = func(context.Context, mq.Target, time.Duration) (record.Watch, error) {
			waiting.Add(1)
			<-answered
			return record.Watch{}, nil
		}
		var isStuck atomic.Bool
		s.Clock.After = func(wait time.Duration) <-chan time.Time {
			if isStuck.CompareAndSwap(true, false) {
				wait = 10 * time.Minute
			}
			return time.After(wait)
		}
		expect := func(want bool, duration time.Duration, when string) {
			t.Helper()
			for range duration / time.Minute {
				time.Sleep(time.Minute)
				if s.IsHung() != want {
					t.Errorf("%s, IsHung is not %t at %s", when, want, time.Now())
					return
				}
			}
		}

		ctx, stop := context.WithCancel(t.Context())
		go func() { _ = s.serve(ctx, tasks, targets) }() // the runs outlast its timeout
		expect(false, 6*time.Hour+30*time.Second, "while it waits")
		if waiting.Load() != 2 {
			t.Errorf("%d runs and watches are waiting, want one of each", waiting.Load())
		}
		isStuck.Store(true)
		time.Sleep(3 * time.Minute)
		expect(true, 5*time.Minute, "while the loop is stuck")
		time.Sleep(5 * time.Minute)
		expect(false, 10*time.Minute, "after the loop has gone on")
		stop()
		expect(false, 10*time.Minute, "while it stops")
		close(answered)
	})
}
