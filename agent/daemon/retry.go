package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/policies"
)

// A run is attempted again, under the same key, for two reasons:
//
//   - It failed before any action, because of its target or plugin. The schedule's
//     "retries" and timeout and the next scheduled time limit these retries.
//   - It is blocked: another process holds the lease, the ledger is unavailable or full, or a blackout
//     window has begun since it was due. The run then waits without a limit until the ledger
//     shows it as done, so that it is not lost if that process dies.
const (
	firstRetryDelay, maxRetryDelay = 30 * time.Second, 15 * time.Minute
	firstPollDelay, maxPollDelay   = 5 * time.Second, time.Minute
)

// result is the result of an attempt.
type result struct {
	rec     record.Record // has no targets if the run failed before it claimed one
	err     error
	elapsed time.Duration
}

// isAbandoned reports whether a run was cut short, and is to be repeated; see [record.Target].
func isAbandoned(rec record.Record) bool {
	return slices.ContainsFunc(rec.Targets, func(t record.Target) bool { return t.Abandoned })
}

// sleep waits for d. It returns false if ctx is cancelled first.
func (s *Scheduler) sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-s.Clock.After(d):
		return true
	}
}

// complete attempts a run until it is done or the agent stops.
func (s *Scheduler) complete(ctx context.Context, r ScheduledRun) {
	for delay := firstPollDelay; ; delay = min(2*delay, maxPollDelay) {
		res := s.attemptWithRetries(ctx, r)
		if res == nil {
			return
		}
		canWait := ctx.Err() == nil && !s.Clock.Simulated // leases expire in real time
		switch reason := res.blockedBy(); {
		case reason == "" || !canWait:
			s.logResult(ctx, r, res)
			if !canWait || !s.isUnfinished(ctx, r, res) {
				return
			}
		case delay == firstPollDelay:
			s.logger(r).Info("run is waiting", "reason", reason)
		}
		if !s.sleep(ctx, delay) {
			return
		}
	}
}

// blockedBy describes the blackout, lease or ledger failure that kept a run from starting, if any.
func (r *result) blockedBy() string {
	if errors.Is(r.err, errBlackout) {
		return r.err.Error()
	}
	if skipped := r.rec.Run.Skipped; len(skipped) > 0 && !skipped[0].AlreadyRun {
		return "the target is locked: " + skipped[0].Reason
	}
	if run.LedgerFailed(r.rec, r.err) && !run.Attempted(r.rec) {
		return "the ledger is unavailable: " + r.failure()
	}
	return ""
}

// isUnfinished reports whether a run that was executed may not be done according to the
// ledger, because it lost its lease or could not release it. Repeating it is safe: the next
// attempt reconciles the open intents and plans again, unless a script has sent a command. A run that used up its timeout or its
// retries is not repeated.
func (s *Scheduler) isUnfinished(ctx context.Context, r ScheduledRun, res *result) bool {
	if isAbandoned(res.rec) {
		return true
	}
	failedOtherwise := res.err != nil && !errors.Is(res.err, run.ErrNotRecorded)
	if failedOtherwise || res.rec.Run.Outcome == record.NotRun || run.Retryable(res.rec, res.err) {
		return false
	}
	return s.scheduledRunState(ctx, r) == ledger.StateRunning
}

// scheduledRunState returns the state of r in the ledger. It is StateRunning if that is unknown.
func (s *Scheduler) scheduledRunState(ctx context.Context, r ScheduledRun) string {
	claim := ledger.ScheduledRun{Target: r.Target.Name, Task: r.Task.Name, Key: r.Key}
	if r.Trigger != "" {
		claim.Task = ledger.TriggeredName(claim.Task)
	}
	state, err := s.Ledger.ScheduledRunState(ctx, claim)
	if err != nil {
		return ledger.StateRunning
	}
	return state
}

// attemptWithRetries attempts a run, and again while its target cannot be reached or its
// plugin does not start. It returns the last result, or nil if there is none.
func (s *Scheduler) attemptWithRetries(ctx context.Context, r ScheduledRun) (res *result) {
	settings := r.Task.Settings
	state := s.state(r.Target.Name, r.Task.Name)
	defer state.retrying.Store(false)
	var start time.Time // of the first attempt; waiting for it does not count towards the timeout
	mayRetryAfter := func(delay time.Duration) bool {
		at := s.Clock.Now().Add(delay)
		next, hasNext := r.Task.Schedule.Next(start)
		return !s.Clock.Simulated && at.Sub(start) < settings.Timeout && (!hasNext || at.Before(next.At))
	}
	delay := firstRetryDelay
	for retry := 1; ; retry++ {
		r.WillRetry = false
		s.withSlot(ctx, &r, func() {
			if err := checkBlackout(s.task(r.Task.entryName()).Settings, s.Clock.Now()); err != nil {
				res = &result{err: err}
				return
			}
			if res != nil && !mayRetryAfter(0) {
				return
			}
			if start.IsZero() {
				start = s.Clock.Now()
			}
			r.WillRetry = retry <= settings.Retries && mayRetryAfter(delay)
			res = s.attempt(ctx, r, start.Add(settings.Timeout))
		})
		if !r.WillRetry || !run.Retryable(res.rec, res.err) {
			return res
		}
		state.retrying.Store(true)
		s.logger(r).Info("run will be retried", "retry", retry, "retries", settings.Retries, "delay", delay, "err", res.failure())
		if !s.sleep(ctx, delay) {
			return res
		}
		delay = min(2*delay, maxRetryDelay)
	}
}

// errBlackout means that a run must wait for the end of a blackout.
var errBlackout = errors.New("a blackout has begun")

func checkBlackout(settings policies.Schedule, now time.Time) error {
	if window, inBlackout := settings.BlackoutAt(now); inBlackout {
		return fmt.Errorf("%w: %s", errBlackout, window)
	}
	return nil
}

// attempt calls the Runner once.
func (s *Scheduler) attempt(ctx context.Context, r ScheduledRun, deadline time.Time) *result {
	start := s.Clock.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, deadline.Sub(start), fmt.Errorf("the run exceeded the schedule's timeout of %s", r.Task.Settings.Timeout))
	defer cancel()
	rec, err := s.Run(ctx, r)
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		err = fmt.Errorf("%w: %w", err, context.Cause(ctx))
	}
	return &result{rec, err, s.Clock.Now().Sub(start)}
}
