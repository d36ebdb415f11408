package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
)

// A job is attempted again, under the same key, for two reasons:
//
//   - It failed before any action, because of its target or plugin. The schedule's
//     "retries" and timeout and the next scheduled time limit these retries.
//   - It is blocked: another process holds the lease, or the ledger is unavailable. The job
//     then waits without a limit until the ledger shows it as done, so that it is not lost
//     if that process dies.
const (
	firstRetryDelay, maxRetryDelay = 30 * time.Second, 15 * time.Minute
	firstPollDelay, maxPollDelay   = 5 * time.Second, time.Minute

	// ledgerOutageLimit is how long a job waits for the ledger before it reports a failure. It
	// goes on waiting afterwards.
	ledgerOutageLimit = 2 * time.Minute
)

func newBackOff(first, limit time.Duration) backoff.BackOff {
	return &backoff.ExponentialBackOff{InitialInterval: first, MaxInterval: limit, Multiplier: 2}
}

// sleep waits for d. It returns false if ctx is cancelled first.
func (h *handler) sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-h.Clock.After(d):
		return true
	}
}

// complete attempts a job until it is done or the agent stops, and reports the result.
func (h *handler) complete(ctx context.Context, j *job) {
	polls := newBackOff(firstPollDelay, maxPollDelay)
	var outageStart time.Time // zero unless the previous attempt failed because of the ledger
	reported := false
	for waited := false; ; waited = true {
		result, ok := h.attemptWithRetries(ctx, j)
		if !ok {
			return
		}
		lockReason, locked := result.lockReason()
		switch {
		case h.Clock.Simulated: // leases expire in real time, so waiting would not help
			h.report(ctx, j, result)
			if locked {
				h.recordJobsMissed(ctx, []*job{j}, fmt.Sprintf("%s: %.200s", schedule.Overlapped, lockReason))
			}
			return
		case locked:
			outageStart = time.Time{}
			if !waited {
				h.Log.Log(ctx, j.batch.routineLevel(), "target is locked; waiting", append(j.logAttrs(), "why", lockReason)...)
			}
		case !result.Stopped && run.LedgerFailed(result.Record, result.Err) && !run.Attempted(result.Record):
			if outageStart.IsZero() {
				outageStart = h.Clock.Now()
				h.Log.Warn("ledger is unavailable; waiting", append(j.logAttrs(), "err", result.failure())...)
			}
			if !reported && h.Clock.Now().Sub(outageStart) >= ledgerOutageLimit {
				h.report(ctx, j, result)
				reported = true
			}
		default:
			if !reported || result.Record.Run.Outcome != run.Skipped {
				h.report(ctx, j, result)
				reported = true
			}
			if !h.isUnfinished(ctx, j, result) {
				return
			}
		}
		h.markBlocked(j)
		if !h.sleepBeforePoll(ctx, j, polls) {
			return
		}
	}
}

// lockReason reports whether the run was skipped because another process holds a lease, and
// describes that lease.
func (r Result) lockReason() (reason string, locked bool) {
	for _, skipped := range r.Record.Run.Skipped {
		if !skipped.AlreadyRun {
			return skipped.Reason, true
		}
	}
	return "", false
}

// sleepBeforePoll waits for the next delay and for the end of any blackout window. It returns
// false if ctx is cancelled first.
func (h *handler) sleepBeforePoll(ctx context.Context, j *job, delays backoff.BackOff) bool {
	for h.sleep(ctx, delays.NextBackOff()) {
		if _, inBlackout := h.task(j.id().task).Schedule.BlackoutAt(h.Clock.Now()); !inBlackout {
			return true
		}
	}
	return false
}

// isUnfinished reports whether a job that was executed may not be done according to the
// ledger, because it lost its lease or could not release it. Repeating it is safe: the next
// attempt reconciles the open intents and plans again. A job that used up its timeout or its
// retries is not repeated.
func (h *handler) isUnfinished(ctx context.Context, j *job, result Result) bool {
	failedOtherwise := result.Err != nil && !errors.Is(result.Err, run.ErrNotRecorded)
	if failedOtherwise || result.Record.Run.Outcome == run.Skipped || run.Retryable(result.Record, result.Err) {
		return false
	}
	state, err := h.Ledger.ScheduledRunState(ctx, j.ledgerRun())
	return err != nil || state == ledger.StateRunning
}

// attemptWithRetries attempts a job, and again while its target cannot be reached or its
// plugin does not start. It returns the last result, or false if there is none.
func (h *handler) attemptWithRetries(ctx context.Context, j *job) (Result, bool) {
	unlock, err := h.acquire(ctx, j)
	if err != nil {
		return Result{}, false
	}
	if h.skipInBlackout(ctx, j) {
		unlock()
		return Result{}, false
	}
	scheduled := j.scheduled()
	settings, start := scheduled.Task.Schedule, h.Clock.Now()
	deadline := start.Add(settings.Timeout)
	// whyNoRetry returns why the given retry cannot start after delay, or "".
	whyNoRetry := func(retry int, delay time.Duration) string {
		at := h.Clock.Now().Add(delay)
		next, hasNext := scheduled.Task.parsed.Next(start)
		_, inBlackout := settings.BlackoutAt(at)
		switch {
		case h.Clock.Simulated:
			return "the clock is simulated"
		case retry > settings.Retries:
			return fmt.Sprintf("the limit of retries (%d) is reached", settings.Retries)
		case inBlackout:
			return "it would start in a blackout window"
		case !at.Before(deadline):
			return "it would start after the timeout"
		case hasNext && !at.Before(next.At):
			return "the next scheduled run is due first"
		}
		return ""
	}
	delays := newBackOff(firstRetryDelay, maxRetryDelay)
	for retry := 1; ; retry++ {
		delay := delays.NextBackOff()
		noRetry := whyNoRetry(retry, delay)
		scheduled.WillRetry = noRetry == ""
		result := h.attempt(ctx, scheduled, deadline, unlock)
		if errors.Is(result.Err, ErrUnscheduled) {
			h.Log.Info("run cancelled by a configuration change", j.logAttrs()...)
			return result, false
		}
		if !run.Retryable(result.Record, result.Err) {
			return result, true
		}
		if result.noRetry = cmp.Or(noRetry, whyNoRetry(retry, delay)); result.noRetry != "" {
			return result, true
		}
		h.Log.Log(ctx, j.batch.routineLevel(), "run will be retried",
			append(j.logAttrs(), "retry", retry, "retries", settings.Retries, "delay", delay, "err", result.failure())...)
		if !h.sleep(ctx, delay) {
			return result, true
		}
		if unlock, err = h.acquire(ctx, j); err != nil {
			return result, true
		}
		if result.noRetry = whyNoRetry(retry, 0); result.noRetry != "" {
			unlock()
			return result, true
		}
	}
}

// attempt calls the Runner once and then calls unlock.
func (h *handler) attempt(ctx context.Context, scheduled ScheduledRun, deadline time.Time, unlock func()) Result {
	defer unlock()
	start := h.Clock.Now()
	runCtx, cancel := context.WithTimeoutCause(ctx, deadline.Sub(start), fmt.Errorf("the run exceeded the schedule's timeout of %s", scheduled.Task.Schedule.Timeout))
	defer cancel()
	rec, err := h.Run(runCtx, scheduled)
	if runCtx.Err() != nil && errors.Is(err, runCtx.Err()) {
		err = fmt.Errorf("%w: %w", err, context.Cause(runCtx))
	}
	return Result{Scheduled: scheduled, Record: rec, Err: err, Elapsed: h.Clock.Now().Sub(start), Stopped: ctx.Err() != nil}
}

// report logs a job's result and passes it to OnResult.
func (h *handler) report(ctx context.Context, j *job, result Result) {
	h.mu.Lock()
	j.batch.outcomes[result.outcome()]++
	h.mu.Unlock()
	h.logResult(ctx, j.batch.routineLevel(), result)
	if h.OnResult != nil {
		h.OnResult(result)
	}
}
