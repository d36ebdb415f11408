package daemon

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
)

// This file reads and writes the run history in the ledger, which has one row for each
// scheduled run and target. A run is identified by its key, its scheduled time as text,
// such as "2026-03-29T02:30". A process claims a run by writing its row before executing
// it, so that no other agent executes it too. A run that the scheduler skips, because it
// is too late or the previous run is still going, gets a row in the state "missed".

const (
	// historyRows is how many of a task's newest ledger rows are read to find its latest
	// run on a target. One is not enough, because rows dated in the future, written while
	// the clock was wrong, are passed over.
	historyRows = 100
	// keySearchLimit is the number of recent scheduled times that are
	// searched for a run's key. A few are enough, because a run is normally claimed
	// before the next run is due.
	keySearchLimit = 64
)

// loadHistory returns the time up to which every scheduled run of the task was executed or
// recorded as missed. For example, if the latest run was at 02:00 on one target and at 03:00
// on another, it is 02:00. Targets without ledger rows and rows dated after now are ignored.
// If no target has a row, the time is zero and no run counts as missed.
func (t Task) loadHistory(ctx context.Context, db Ledger, now time.Time) (time.Time, error) {
	var oldest time.Time
	seen := make(map[[2]string]bool) // by key and state; most targets have the same latest run
	for _, target := range t.Targets {
		rows, err := db.ScheduledRuns(ctx, target.Name, t.Name(), historyRows)
		if err != nil {
			return oldest, fmt.Errorf("reading the run history of %s on %s: %w", t.Name(), target, err)
		}
		i := slices.IndexFunc(rows, func(row ledger.ScheduledRunStatus) bool { return !row.At.After(now.Add(lateTolerance)) })
		if i < 0 || seen[[2]string{rows[i].Key, rows[i].State}] {
			continue
		}
		seen[[2]string{rows[i].Key, rows[i].State}] = true
		if handled := handledUntil(t.parsed, rows[i]); oldest.IsZero() || handled.Before(oldest) {
			oldest = handled
		}
	}
	return oldest, nil
}

// handledUntil returns the time up to which the schedule needs no more runs, given the
// ledger row of the latest run. That is the run's scheduled time or, if the run never
// ended, one nanosecond earlier, so that a run whose process died is due again.
//
// The row holds only the run's key and the time at which it was claimed, so the scheduled
// time is found by searching the schedule for the key. If the schedule has changed and no
// longer has the key, the time of the claim is used.
func handledUntil(sched schedule.Schedule, row ledger.ScheduledRunStatus) time.Time {
	at := row.At
	// With a zero start time, Missed simply lists the latest scheduled times.
	candidates, _ := sched.Missed(time.Time{}, row.At.Add(lateTolerance), keySearchLimit)
	for _, candidate := range candidates {
		if candidate.Key == row.Key {
			at = candidate.At
		}
	}
	if row.State == ledger.StateRunning {
		at = at.Add(-time.Nanosecond)
	}
	return at
}

// maxRecordedSkips limits how many runs of a series of skipped runs are recorded. The
// newest runs are recorded. Each costs a durable ledger write per target.
const maxRecordedSkips = 100

// OnSkip records skipped runs in the ledger, in order and in the background, since
// [schedule.Loop] must not be blocked. The task's next run waits for the writes (see
// [handler.waitForSkips]), so the task's newest ledger row is always its newest run.
func (h *handler) OnSkip(skipped schedule.Skipped) {
	t := h.task(skipped.Entry)
	if skipped.Entry != t.Name() {
		return // checks of a trigger
	}
	first, last := skipped.Occurrences[0], skipped.Occurrences[len(skipped.Occurrences)-1]
	h.Log.Warn("scheduled runs skipped", append(t.logAttrs(), "why", string(skipped.Reason), "runs", len(skipped.Occurrences), "truncated", skipped.Truncated, "first", first.Key, "last", last.Key)...)
	h.mu.Lock()
	defer h.mu.Unlock()
	// skipsRecorded holds, for each task, a channel that is closed when its latest write
	// has finished. Each write waits for the one before it.
	previous, done := h.skipsRecorded[skipped.Entry], make(chan struct{})
	h.skipsRecorded[skipped.Entry] = done
	h.pendingWrites.Go(func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		h.recordSkipped(t, skipped)
	})
}

// recordSkipped records the skipped runs as missed on every target of the task. If older
// runs are left out, the reason of the oldest recorded run says so.
func (h *handler) recordSkipped(t Task, skipped schedule.Skipped) {
	occurrences, suffix := skipped.Occurrences, ""
	if excess := len(skipped.Occurrences) - maxRecordedSkips; excess > 0 || skipped.Truncated {
		occurrences = occurrences[max(excess, 0):]
		suffix = "; earlier runs were skipped too"
	}
	for i, occurrence := range occurrences {
		reason := string(skipped.Reason)
		if i == 0 {
			reason += suffix
		}
		for _, target := range t.Targets {
			h.recordMissed(context.Background(), t, target.Name, occurrence.Key, reason)
		}
	}
}

// recordMissed records one missed run on one target. It ignores cancellation so that it
// also works during shutdown; the ledger's busy timeout bounds the wait.
func (h *handler) recordMissed(ctx context.Context, t Task, target, key, reason string) {
	err := h.Ledger.RecordMissed(context.WithoutCancel(ctx), ledger.ScheduledRun{Target: target, Task: t.Name(), Policy: t.Policy.Name, Key: key}, reason)
	if err != nil {
		h.Log.Error("cannot record missed run", append(t.logAttrs(), "key", key, "err", err)...)
	}
}

// waitForSkips waits until the skipped runs of a task are recorded or ctx is cancelled.
func (h *handler) waitForSkips(ctx context.Context, taskName string) {
	h.mu.Lock()
	done := h.skipsRecorded[taskName]
	h.mu.Unlock()
	if done != nil {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// recordMissedTimeout bounds the memory that missed jobs take during a long ledger outage.
const recordMissedTimeout = 10 * time.Minute

// recordJobsMissed records jobs as missed. That does not change the row of a run that another
// agent has claimed. If the ledger is unavailable, it keeps trying until ctx is cancelled or
// for recordMissedTimeout.
func (h *handler) recordJobsMissed(ctx context.Context, jobs []*job, reason string) {
	polls, start := newBackOff(firstPollDelay, maxPollDelay), h.Clock.Now()
	for len(jobs) > 0 {
		switch err := h.Ledger.RecordMissed(context.WithoutCancel(ctx), jobs[0].ledgerRun(), reason); {
		case err == nil:
			jobs = jobs[1:]
		case h.Clock.Simulated || h.Clock.Now().Sub(start) >= recordMissedTimeout || !h.sleep(ctx, polls.NextBackOff()):
			h.Log.Error("cannot record missed run", append(jobs[0].logAttrs(), "count", len(jobs), "err", err)...)
			return
		}
	}
}
