package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// liftRestoreHolds lifts the holds on restored segments once the queue manager is running
// and was started after the restore, because that start has read them. If the start time
// is unknown, the holds remain until they expire or are lifted by an operator. A dry run
// lifts no holds.
func (r *runner) liftRestoreHolds(ctx context.Context, target mq.Target, seen *QueryCache) error {
	if !r.isRecorded || r.Gate.Mode() != connect.Apply {
		return nil
	}
	holds, err := r.Ledger.Holds(ctx, target.Name)
	if err != nil || !slices.ContainsFunc(holds, func(h ledger.Hold) bool { return h.UntilStart }) {
		return err
	}
	started, ok := observe.ReadStarted(ctx, seen.View(), target)
	if !ok {
		return ctx.Err()
	}
	lifted, err := r.Ledger.LiftStarted(ctx, target.Name, started, r.By)
	for _, h := range lifted {
		r.Log.Info("hold lifted: the queue manager was started after the restore", "target", target.Name,
			"segment", h.Segment, "reason", h.Reason, "since", h.Since, "started", started)
	}
	return err
}
