package agent

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
)

// ScheduledRun is a run of a task that is due.
type Firing /*rename:Firing:ScheduledRun*/ struct {
	Task Task
	Key  string    // identifies the run in the ledger; see [schedule.Occurrence]
	At   time.Time // scheduled time in the schedule's zone, without jitter
	// Late is the delay after the planned start, or 0 if the run is on time.
	Late time.Duration
	// Coalesced is the number of earlier missed runs that this run replaces.
	Coalesced int
}

// Runner executes a scheduled run in its task's mode. For each target it claims the run
// in the ledger under [Task.Name] and the run's Key. A target claimed by another agent is
// not an error; it is listed in the record's Run.Skipped.
//
// When ctx is cancelled, the Runner finishes its current action, records the run and
// returns. If the process dies, its claims expire after [LeaseTTL].
type Runner func(ctx context.Context, scheduled Firing) (record.Record, error)

// LeaseTTL is how long a claim lasts unless it is renewed.
const Lease = /*rename:Lease:LeaseTTL*/ 2 * time.Minute

// Ledger is the part of [ledger.Ledger] that the agent uses.
type Ledger interface {
	// ScheduledRuns returns the latest scheduled runs of a task on a target, newest
	// first.
	Firings(ctx context.Context, target, task string, limit int) ([]ledger.Fired, error)
	// RecordMissed records a scheduled run as missed, unless it is already recorded.
	Missed(ctx context.Context, scheduled ledger.Firing, reason string) error
}

// lateTolerance is how late a run may start and still count as on time. The loop reads
// the clock once a minute.
const lateTolerance = 2 * time.Minute

func (t Task) newScheduledRun(due schedule.Due, now time.Time) Firing {
	f := Firing{Task: t, Key: due.Firing.Key, At: due.Firing.At, Coalesced: due.Coalesced}
	if late := now.Sub(due.Start); late > lateTolerance {
		f.Late = late.Round(time.Second)
	}
	return f
}

// lockedTargets returns the targets that a run skipped because they were locked, as
// opposed to those on which the same scheduled run had already completed.
func lockedTargets(rec record.Record) []record.Skipped {
	return slices.DeleteFunc(slices.Clone(rec.Run.Skipped), func(s record.Skipped) bool { return s.Fired })
}
