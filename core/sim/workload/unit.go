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

// runUnit runs work in a new unit of work for the application app. If work reports
// success, the unit is committed, except that the fraction Profile.Backouts of all units
// is backed out at random. No unit of work is begun while another is waiting for its
// backout to be retried.
func (r *runner) runUnit(ctx context.Context, app string, queueIndex int, work func(Unit) (bool, error)) (committed bool, err error) {
	if r.hasStuckUnit() {
		return false, nil
	}
	backOut := r.rng.Float64() < r.state.Profile.Backouts
	u, err := r.qm.Begin(app)
	if err != nil {
		return false, r.recordFailure(ctx, "begin", r.state.Profile.Queues[queueIndex].Name, err)
	}
	ok, err := work(u)
	if err != nil {
		return false, r.abandon(ctx, u, queueIndex, err)
	}
	return r.endUnit(ctx, u, queueIndex, ok && !backOut)
}

// endUnit commits or backs out u. If the commit fails, it backs out.
func (r *runner) endUnit(ctx context.Context, u Unit, queueIndex int, commit bool) (committed bool, err error) {
	if commit {
		err := u.CommitAsync(ctx)
		if err == nil {
			r.unforced = true
			return true, nil
		}
		if err := r.recordFailure(ctx, "commit", r.state.Profile.Queues[queueIndex].Name, err); err != nil {
			return false, r.abandon(ctx, u, queueIndex, err)
		}
	}
	return false, r.backOut(ctx, u, queueIndex)
}

// abandon backs out a unit of work interrupted by an error that ends the run. After a
// context cancellation the queue manager is still running, and the unit of work would
// otherwise stay open forever.
func (r *runner) abandon(ctx context.Context, u Unit, queueIndex int, cause error) error {
	if errors.Is(cause, engine.ErrStopped) {
		return cause
	}
	return errors.Join(cause, r.backOut(context.WithoutCancel(ctx), u, queueIndex))
}

// hasStuckUnit reports whether a unit of work is waiting for its backout to be retried.
func (r *runner) hasStuckUnit() bool {
	return slices.ContainsFunc(r.state.Long, func(l longUnit) bool { return l.Phase == longStuck })
}

// retryDelay is the wait before a failed step of a unit of work is retried.
const retryDelay = time.Minute

// backOut backs out u. If that fails, for example because the log is full, it schedules a
// retry: an open unit of work would keep the restart recovery point from advancing
// forever.
func (r *runner) backOut(ctx context.Context, u Unit, queueIndex int) error {
	err := u.Backout(ctx)
	if err == nil {
		r.report.Backouts++
		return nil
	}
	if errors.Is(err, engine.ErrUnitEnded) {
		return nil
	}
	r.scheduleLong(longUnit{Number: u.Number(), Queue: queueIndex, Phase: longStuck, At: r.now.add(retryDelay)})
	return r.recordFailure(ctx, "backout", r.state.Profile.Queues[queueIndex].Name, err)
}

// initialize defines the queues and fills them to their minimum depth, on the first run
// only.
func (r *runner) initialize(ctx context.Context, limit timestamp) error {
	if r.state.Initialized || r.now >= limit {
		return nil
	}
	if err := r.setClock(r.now.in(r.zone)); err != nil {
		return err
	}
	for _, q := range r.state.Profile.Queues {
		if err := r.qm.Define(ctx, q.Name); err != nil {
			if err := r.recordFailure(ctx, "define", q.Name, err); err != nil {
				return err
			}
		}
	}
	for i := range r.state.Profile.Queues {
		if err := r.fillQueue(ctx, i); err != nil {
			return err
		}
	}
	r.state.Initialized = true
	return r.force(ctx)
}

// fillBatchSize is the number of messages per unit of work when filling a queue.
const fillBatchSize = 500

// fillQueue fills a queue to its minimum depth, stopping at the first failure.
func (r *runner) fillQueue(ctx context.Context, queueIndex int) error {
	queue := &r.state.Profile.Queues[queueIndex]
	if queue.MinDepth == 0 {
		return nil
	}
	depth, err := r.qm.Depth(queue.Name)
	if err != nil {
		return r.recordFailure(ctx, "depth", queue.Name, err)
	}
	for depth < queue.MinDepth {
		n := min(fillBatchSize, queue.MinDepth-depth)
		u, err := r.qm.Begin(appLoad)
		if err != nil {
			return r.recordFailure(ctx, "begin", queue.Name, err)
		}
		ok, err := r.putAll(ctx, u, queueIndex, n)
		if err != nil {
			return r.abandon(ctx, u, queueIndex, err)
		}
		if committed, err := r.endUnit(ctx, u, queueIndex, ok); err != nil || !committed {
			return err
		}
		r.report.Units.Load++
		depth += n
	}
	return nil
}

// longUnit is a unit of work that stays open between events: a long-running unit (see
// [LongUnits]), or any unit whose backout must be retried.
type longUnit struct {
	Number uint64 `json:"number"`
	Order  uint64 `json:"order"` // see savedState.Order
	// At is the time of its next step: prepare, commit or backout.
	At    timestamp `json:"at"`
	Queue int       `json:"queue"`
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

// scheduleLong inserts long into the sorted list of long units of work.
func (r *runner) scheduleLong(long longUnit) {
	long.Order = r.state.nextOrder()
	i, _ := slices.BinarySearchFunc(r.state.Long, long, longUnit.compare)
	r.state.Long = slices.Insert(r.state.Long, i, long)
}

// beginLong begins a long unit of work and puts its first messages. The log is forced to
// disk at the end of the simulated minute, so that the unit's number is not reused after
// a crash.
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
			r.report.LongLost++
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
	default:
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
	long.Count = min(long.Count+n, 2*maxUnit)
	if long.InDoubt == 0 {
		return r.endLong(ctx, u, long)
	}
	xid := fmt.Appendf(nil, "mqhk-sim-xid-%d", long.Number)
	if err := u.Prepare(ctx, xid); err != nil {
		return r.retryLong(ctx, long, "prepare", err)
	}
	r.report.LongPrepared++
	long.Phase, long.At = longPrepared, r.now.add(time.Duration(long.InDoubt))
	r.scheduleLong(long)
	return nil
}

// endLong commits the unit of work, or backs it out at the profile's backout rate.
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
	const noSyncpoint = false
	r.scheduleGet(long.Queue, long.Count, noSyncpoint)
	return nil
}
