package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// longUnit is a unit of work that stays open while simulated time passes: a long-running
// unit (see [LongUnits]), or any unit whose backout must be retried.
//
// A long-running unit puts one batch of messages when it begins (beginLong) and a second
// batch later (putLastBatch). It then ends (endLong), either at once or after it has been
// "in doubt" for a while: prepared by the first phase of a two-phase commit.
type longUnit struct {
	Number uint64 `json:"number"` // the queue manager's ID for the unit of work
	Order  uint64 `json:"order"`  // of two units with the same At, the one with the lower Order goes first
	// At is the time of its next step: prepare, commit or backout.
	At    timestamp `json:"at"`
	Queue int       `json:"queue"` // index in Profile.Queues
	Count int       `json:"count"` // messages put so far
	Phase phase     `json:"phase"`
	// InDoubt is how long it stays prepared, or 0 to commit without preparing.
	InDoubt Duration `json:"in_doubt,omitempty"`
}

// phase is the state of a longUnit.
type phase string

const (
	longOpen     phase = "open"
	longPrepared phase = "prepared"
	// longStuck marks a unit of work, long or not, whose backout failed.
	longStuck phase = "stuck"
)

func (l longUnit) compare(other longUnit) int {
	return cmp.Or(cmp.Compare(l.At, other.At), cmp.Compare(l.Order, other.Order))
}

// scheduleLong inserts long into r.state.Long, which is sorted by the time of each unit's
// next step.
func (r *runner) scheduleLong(long longUnit) {
	long.Order = r.state.nextOrder()
	i, _ := slices.BinarySearchFunc(r.state.Long, long, longUnit.compare)
	r.state.Long = slices.Insert(r.state.Long, i, long)
}

// beginLong begins a long unit of work and puts its first batch of messages. It sets
// r.unforced so that the log is forced (synced) to disk at the end of the simulated
// minute. Otherwise a crash could lose the unit's records, and the queue manager could
// reuse its number.
func (r *runner) beginLong(ctx context.Context) error {
	if r.hasStuckUnit() {
		return nil
	}
	profile := &r.state.Profile
	queueIndex := r.rates.pickQueue(r.rng)
	n := profile.UnitSize.draw(r.rng)
	long := longUnit{Queue: queueIndex, Count: n, Phase: longOpen, At: r.now.add(profile.Long.MeanDuration.jitter(r.rng))}
	if r.rng.Float64() < profile.Long.InDoubt {
		long.InDoubt = Duration(profile.Long.MeanInDoubt.jitter(r.rng))
	}
	u, err := r.qm.Begin(appLong)
	if err != nil {
		return r.recordFailure(ctx, "begin", profile.Queues[queueIndex].Name, err)
	}
	ok, err := r.putAll(ctx, u, queueIndex, n)
	if err != nil {
		return r.abandon(ctx, u, queueIndex, err)
	}
	if !ok {
		return r.backOut(ctx, u, queueIndex)
	}
	long.Number = u.Number()
	r.report.LongBegun++
	r.unforced = true
	r.scheduleLong(long)
	return nil
}

// advanceLong performs the next step of the earliest long unit of work.
func (r *runner) advanceLong(ctx context.Context) error {
	long := r.state.Long[0]
	r.state.Long = slices.Delete(r.state.Long, 0, 1)
	u, err := r.qm.Unit(long.Number)
	switch {
	case errors.Is(err, engine.ErrUnitEnded):
		if long.Phase != longStuck {
			r.report.LongLost++ // a crash rolled it back
		}
		return nil
	case err != nil:
		return r.retryLong(ctx, long, "unit", err)
	}
	switch long.Phase {
	case longStuck:
		return r.backOut(ctx, u, long.Queue)
	case longPrepared:
		return r.endLong(ctx, u, long)
	default: // longOpen
		return r.putLastBatch(ctx, u, long)
	}
}

// retryLong records a failed step and schedules a retry.
func (r *runner) retryLong(ctx context.Context, long longUnit, operation string, err error) error {
	long.At = r.now.add(retryDelay)
	r.scheduleLong(long)
	return r.recordFailure(ctx, operation, r.state.Profile.Queues[long.Queue].Name, err)
}

// putLastBatch puts the last messages of a long unit of work and then prepares or ends
// it. If a put fails, it backs out.
func (r *runner) putLastBatch(ctx context.Context, u Unit, long longUnit) error {
	n := r.state.Profile.UnitSize.draw(r.rng)
	ok, err := r.putAll(ctx, u, long.Queue, n)
	if err != nil {
		r.scheduleLong(long)
		return err
	}
	if !ok {
		r.report.LongEnded++
		return r.backOut(ctx, u, long.Queue)
	}
	// Loading a saved state rejects a count above 2*maxUnit.
	long.Count = min(long.Count+n, 2*maxUnit)
	if long.InDoubt == 0 {
		return r.endLong(ctx, u, long)
	}
	// xid identifies the global transaction in a two-phase commit.
	xid := fmt.Appendf(nil, "mqhk-sim-xid-%d", long.Number)
	if err := u.Prepare(ctx, xid); err != nil {
		return r.retryLong(ctx, long, "prepare", err)
	}
	r.report.LongPrepared++
	long.Phase, long.At = longPrepared, r.now.add(time.Duration(long.InDoubt))
	r.scheduleLong(long)
	return nil
}

// endLong commits the unit of work, or backs it out at the profile's backout rate. After
// a commit it schedules a get of the messages that the unit has put.
func (r *runner) endLong(ctx context.Context, u Unit, long longUnit) error {
	if r.rng.Float64() < r.state.Profile.Backouts {
		r.report.LongEnded++
		return r.backOut(ctx, u, long.Queue)
	}
	if err := u.CommitAsync(ctx); err != nil {
		return r.retryLong(ctx, long, "commit", err)
	}
	r.unforced = true
	r.report.LongEnded++
	r.report.Units.Long++
	r.state.Queued += long.Count
	r.scheduleGet(long.Queue, long.Count, false /* noSyncpoint */)
	return nil
}
