package fleet

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// Mixed is the mode of a target whose log is only planned for, while another task is in mode apply.
const Mixed policies.Mode = "mixed"

// modeOf says whether a target is live. tasks are those that match it.
func modeOf(tasks []expectedTask) policies.Mode {
	managesLog := func(t expectedTask) bool { return t.UsesStrategy() }
	isLive := func(t expectedTask) bool { return t.mode == policies.Apply }
	cleansLog := func(t expectedTask) bool { return managesLog(t) && isLive(t) }
	switch {
	case len(tasks) == 0:
		return ""
	case !slices.ContainsFunc(tasks, isLive):
		return policies.Plan
	case slices.ContainsFunc(tasks, managesLog) && !slices.ContainsFunc(tasks, cleansLog):
		return Mixed
	}
	return policies.Apply
}

// freedPeriod is the time that [Target.LogBytesFreed24h] covers.
const freedPeriod = 24 * time.Hour

// freedLog has the recent tasks that have deleted segments of one target.
type freedLog []freedByTask

type freedByTask struct {
	finished time.Time // by the agent's clock
	at       time.Time // by the clock of [record.Watch], which differs on a simulated target
	bytes    int64
}

// with adds a task, and forgets those that can no longer count.
func (log freedLog) with(r *Run, bytes int64) freedLog {
	recent := slices.DeleteFunc(log, func(old freedByTask) bool { return !old.isRecent(r.Finished, r.evidenceAt) })
	return append(recent, freedByTask{r.Finished, r.evidenceAt, bytes})
}

func (f freedByTask) isRecent(now, targetNow time.Time) bool {
	return max(now.Sub(f.finished), targetNow.Sub(f.at)) < freedPeriod
}

func (log freedLog) total(now, targetNow time.Time) int64 {
	var total int64
	for _, f := range log {
		if f.isRecent(now, targetNow) {
			total += f.bytes
		}
	}
	return total
}

// FreedText returns LogBytesFreed24h for a table. It is "-" if nothing was freed and nothing was expected to be.
func (t *Target) FreedText() string {
	if t.LogBytesFreed24h == 0 && (t.Mode != policies.Apply || t.IsCircular) {
		return "-"
	}
	return humanize.Bytes(t.LogBytesFreed24h)
}

// RecoverableAsOf returns the time of the oldest evidence on which a favourable answer rests. It is zero
// for any other answer, whose findings have their own times.
func (t *Target) RecoverableAsOf() time.Time {
	if t.Recoverability == monitor.RecoverabilityUnknown || t.Recoverability == monitor.NotRecoverable {
		return time.Time{}
	}
	for _, verdict := range t.Promises {
		if verdict.Promise == finding.PromiseRecoverable {
			return verdict.Observed
		}
	}
	return time.Time{}
}

// BackupsText says, for a table, after which time (UTC) a backup must have been started to be rolled forward.
func (t *Target) BackupsText() string {
	switch {
	case t.IsCircular:
		return "circular log"
	case t.isStandby:
		return "standby"
	case t.Window == nil && t.Mode == "":
		return "-"
	case t.Window == nil:
		return "no window"
	case t.Window.Unverified:
		return "unverified"
	case t.Window.IsInDoubt():
		return "unknown"
	}
	return t.Window.Since()
}
