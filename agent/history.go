package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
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
	// keySearchLimit is the number of recent scheduled times or ledger rows that are
	// searched for a run's key. A few are enough, because a run is normally claimed
	// before the next run is due.
	keySearchLimit = 64
)

// taskHistory is the state of a task in the ledger at startup.
type taskHistory struct {
	// handledUntil is the time up to which every scheduled run was executed or recorded as
	// missed. For example, if the latest run was at 02:00 on one target and at 03:00 on
	// another, it is 02:00. Targets without ledger rows are ignored. If no target has a
	// row, it is zero and no run counts as missed.
	handledUntil time.Time
	// unfinished holds the keys of runs that were started but did not end. Another agent
	// is executing them, or their process died.
	unfinished []string
}

// loadHistory reads the task's latest run on each of its targets. It ignores rows dated
// after now.
func (t Task) loadHistory(ctx context.Context, db Ledger, now time.Time) (taskHistory, error) {
	var history taskHistory
	for _, target := range t.Targets {
		rows, err := db.ScheduledRuns(ctx, target.Name, t.Name(), historyRows)
		if err != nil {
			return history, fmt.Errorf("reading the run history of %s on %s: %w", t.Name(), target, err)
		}
		for _, row := range rows {
			if row.At.After(now.Add(lateTolerance)) {
				continue
			}
			if handled := handledUntil(t.parsed, row); history.handledUntil.IsZero() || handled.Before(history.handledUntil) {
				history.handledUntil = handled
			}
			if row.State == ledger.StateRunning {
				history.unfinished = append(history.unfinished, row.Key)
			}
			break // the rows are newest first, and only the latest run matters
		}
	}
	return history, nil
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
	first, last := skipped.Occurrences[0], skipped.Occurrences[len(skipped.Occurrences)-1]
	h.Log.Warn("scheduled runs skipped", append(t.logAttrs(), "why", string(skipped.Reason), "firings", len(skipped.Occurrences), "and_before", skipped.Truncated, "first", first.Key, "last", last.Key)...)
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

// waitForSkips waits until the skipped runs of a task, given by the name of its
// [schedule.Entry], are recorded. It returns false if ctx is cancelled first.
func (h *handler) waitForSkips(ctx context.Context, entryName string) bool {
	h.mu.Lock()
	done := h.skipsRecorded[entryName]
	h.mu.Unlock()
	if done == nil {
		return true
	}
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// recordMissedOnLockedTargets records the run as missed on the targets that it skipped
// because another process had locked them. If that process executed the same scheduled
// run, the ledger already has a row for the run and is not changed.
//
// A run that failed before claiming any target is not recorded as missed. An agent that
// starts soon enough (see the schedule setting catch_up_within) therefore retries that
// run.
func (h *handler) recordMissedOnLockedTargets(ctx context.Context, scheduled ScheduledRun, rec record.Record) {
	for _, s := range lockedTargets(rec) {
		h.recordMissed(ctx, scheduled.Task, s.Target, scheduled.Key, fmt.Sprintf("%s: %.200s", schedule.Overlapped, s.Reason))
	}
}
