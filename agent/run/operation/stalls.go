package operation

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
)

const (
	stallCheckInterval = 20 * time.Second
	statusInterval     = time.Minute
)

// ReportStalls keeps a [record.Stall] in the ledger for as long as one of the calls is stalled, or
// the target does not respond. An operation of less than statusInterval causes no query or write.
func (e Env) ReportStalls(ctx context.Context, target mq.Target, calls *stall.Tracker) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // a hung call outlasts the run's timeout
	statusCtx, status := stall.Track(ctx)
	go func() { // stop does not wait for it, because it may hang too
		_ = stall.Do(statusCtx, "reading the status of the target", func(ctx context.Context) error { return e.pollStatus(ctx, target) })
	}()

	var wg sync.WaitGroup
	wg.Go(func() {
		var recorded string
		for ctx.Err() == nil || recorded != "" {
			var reason string
			select {
			case <-ctx.Done():
			case <-time.After(stallCheckInterval):
				reason = cmp.Or(calls.Stalled(), status.Stalled())
			}
			if reason != "" && reason != recorded {
				e.Log.Warn("the run is stuck", "target", target.Name, "reason", reason)
			}
			if reason != "" || recorded != "" {
				e.recordStall(context.WithoutCancel(ctx), target, reason)
			}
			recorded = reason
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// pollStatus reports progress whenever the target responds, until ctx ends. That is all that tells
// a long command, such as rcdmqimg or SAVOBJ, from a host or queue manager that hangs.
func (e Env) pollStatus(ctx context.Context, target mq.Target) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(statusInterval):
		}
		start := time.Now()
		queryCtx, queries := stall.Track(ctx)
		_, _, err := e.readCondition(queryCtx, WatchRequest{Target: target})
		if err == nil && !queries.HasTimedOut() && time.Since(start) < ConditionTimeout {
			stall.Progress(ctx)
		}
	}
}

// recordStall renews the stall of this operation or, without a reason, removes it.
func (e Env) recordStall(ctx context.Context, target mq.Target, reason string) {
	err := e.Ledger.UpdateWatch(ctx, target.Name, func(w *record.Watch) {
		now := time.Now()
		w.Stalls = slices.DeleteFunc(w.Stalls, func(s record.Stall) bool { return s.Run == e.ID || now.After(s.Until) })
		if reason != "" {
			w.Stalls = append(w.Stalls, record.Stall{Run: e.ID, By: e.Owner(), Reason: reason, Until: now.Add(DefaultLeaseDuration)})
		}
	})
	if err != nil {
		e.Log.Warn("cannot record whether the run is stuck", "target", target.Name, "err", err)
	}
}
