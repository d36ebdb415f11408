package workload

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// runUnit runs work in a new unit of work for the application app. queueIndex is the
// index in Profile.Queues of the queue that it uses. If work returns true, the unit is
// committed, except that the fraction Profile.Backouts of all units is backed out at
// random. No unit of work is begun while another is waiting for its backout to be
// retried.
//
// Like the other methods of runner, it returns an error only if the run must end. Other
// failures are only counted in the report; see recordFailure.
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
			r.state.Queued += r.uncommitted
			r.unforced = true // the commit is not on disk until the log is forced (synced)
			return true, nil
		}
		if err := r.recordFailure(ctx, "commit", r.state.Profile.Queues[queueIndex].Name, err); err != nil {
			return false, r.abandon(ctx, u, queueIndex, err)
		}
	}
	return false, r.backOut(ctx, u, queueIndex)
}

// abandon backs out a unit of work after cause, an error that ends the run, and returns
// cause. If the queue manager has stopped, no backout is possible. If only the context
// was canceled, the queue manager is still running, and the unit of work would otherwise
// stay open forever.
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
