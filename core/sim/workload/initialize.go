package workload

import (
	"context"
)

// initialize defines the queues and fills them to their minimum depth, on the first run
// only. runEnd is the simulated time at which the run ends; if it has already been
// reached, nothing is done.
func (r *runner) initialize(ctx context.Context, runEnd timestamp) error {
	if r.state.Initialized || r.now >= runEnd {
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
