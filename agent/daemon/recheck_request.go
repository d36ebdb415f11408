package daemon

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
)

// recheckRequest has what gets one recheck at once, because only a run can tell what it means: whether a hold
// protects anything, and whether a recovery needs a damaged receiver.
type recheckRequest struct {
	hold   int64  // see [Daemon.newestHold]
	damage string // see [record.Watch]
}

func (q recheckRequest) isUnchecked(state record.FollowUp) bool {
	return q.hold > state.Hold || q.damage != "" && q.damage != state.DamagedAt
}

// newestHold returns the ID of the last hold that an operator has placed on a target, or 0.
func (d *Daemon) newestHold(ctx context.Context, target mq.Target) (int64, error) {
	holds, err := d.ledger.Holds(ctx, target.Name)
	if err != nil {
		return 0, err
	}
	for _, hold := range slices.Backward(holds) {
		if !hold.UntilStart { // a restore places those
			return hold.ID, nil
		}
	}
	return 0, nil
}

func (t Task) managesLogOf(target mq.Target) bool {
	return t.Policy.Tasks[0].UsesStrategy() && t.runsOn(target)
}

// recheckOnce makes one recheck. If that is not possible now, the next round tries again.
func (d *Daemon) recheckOnce(ctx context.Context, r ScheduledRun, q recheckRequest) error {
	if !d.mayRecheck(ctx, r) {
		return nil
	}
	isClaimed := false
	err := d.followUpTask(ctx, r, func(state record.FollowUp) bool {
		isClaimed = q.isUnchecked(state) && isRecheckDue(state, state.Checked, r.At, r.At) // at once, as after an improvement
		return isClaimed
	})
	if !isClaimed || ctx.Err() != nil {
		return err
	}
	return errors.Join(err, d.updateFollowUp(ctx, r, func(state *record.FollowUp) {
		state.Hold = max(state.Hold, q.hold)
		state.DamagedAt = q.damage
	}))
}
