package workload

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// This file puts and gets messages. "No syncpoint" is MQ's term for an operation outside
// a unit of work (transaction). The parameter queueIndex is always an index into
// Profile.Queues. An operation that fails is counted in the report and returns a nil
// error; a non-nil error ends the whole run (see [runner.recordFailure]).

// putPersistent puts one persistent message outside a unit of work, or a batch of them in
// a unit of work, and schedules their gets.
func (r *runner) putPersistent(ctx context.Context) error {
	queueIndex := r.rates.pickQueue(r.rng)
	if r.rng.Float64() < r.state.Profile.NoSyncpoint {
		const persistent, noSyncpoint = true, true
		ok, err := r.putNoSyncpoint(ctx, queueIndex, persistent)
		if ok {
			r.scheduleGet(queueIndex, 1, noSyncpoint)
		}
		return err
	}
	n := r.state.Profile.UnitSize.draw(r.rng)
	committed, err := r.runUnit(ctx, appPut, queueIndex, func(u Unit) (bool, error) { return r.putAll(ctx, u, queueIndex, n) })
	if committed {
		r.report.Units.Put++
		const noSyncpoint = false
		r.scheduleGet(queueIndex, n, noSyncpoint)
	}
	return err
}

// putNonPersistent puts one nonpersistent message and schedules its get.
func (r *runner) putNonPersistent(ctx context.Context) error {
	queueIndex := r.rates.pickQueue(r.rng)
	const persistent = false
	ok, err := r.putNoSyncpoint(ctx, queueIndex, persistent)
	if ok {
		// The get uses a unit of work, because it removes whichever message is first on
		// the queue by then, and that message may be persistent.
		const noSyncpoint = false
		r.scheduleGet(queueIndex, 1, noSyncpoint)
	}
	return err
}

// putNoSyncpoint puts one message outside a unit of work and reports whether it
// succeeded.
func (r *runner) putNoSyncpoint(ctx context.Context, queueIndex int, persistent bool) (bool, error) {
	m := r.newMessage(persistent)
	name := r.state.Profile.Queues[queueIndex].Name
	if err := r.qm.Put(ctx, name, m); err != nil {
		return false, r.recordFailure(ctx, "put", name, err)
	}
	r.countPut(&m)
	if persistent {
		r.report.NoSyncpoint++
		r.state.Queued++
	}
	return true, nil
}

// putAll puts n persistent messages in u and reports whether all puts succeeded.
func (r *runner) putAll(ctx context.Context, u Unit, queueIndex, n int) (bool, error) {
	name := r.state.Profile.Queues[queueIndex].Name
	for range n {
		m := r.newMessage(true)
		if err := u.Put(ctx, name, m); err != nil {
			return false, r.recordFailure(ctx, "put", name, err)
		}
		r.countPut(&m)
	}
	r.uncommitted = n
	return true, nil
}

// newMessage returns a message whose body is valid until the next call.
func (r *runner) newMessage(persistent bool) engine.Message {
	r.state.Messages++
	return engine.Message{Persistent: persistent, Body: r.bodies.generate(r.state.Messages, r.state.Profile.Sizes.draw(r.rng))}
}

func (r *runner) countPut(m *engine.Message) {
	r.report.Puts++
	r.report.Bytes += int64(len(m.Body))
	if m.Persistent {
		r.report.Persistent++
	}
}

// scheduleGet schedules a get of count messages after a random wait. If noSyncpoint is
// set, the get is done outside a unit of work.
func (r *runner) scheduleGet(queueIndex, count int, noSyncpoint bool) {
	at := r.now.add(r.state.Profile.Queues[queueIndex].MeanWait.exponential(r.rng))
	r.state.Due.push(scheduledGet{At: at, Order: r.state.nextOrder(), Queue: queueIndex, Count: count, NoSyncpoint: noSyncpoint})
}

// runGet performs a scheduled get. It also gets some of the queue's backlog: messages
// that are still on the queue because an earlier get failed or was backed out.
func (r *runner) runGet(ctx context.Context, due scheduledGet) error {
	n := due.Count + min(r.state.Backlog[due.Queue], r.state.Profile.UnitSize.Max)
	n, err := r.limitGets(ctx, due.Queue, n)
	switch {
	case err != nil:
		return err
	case n == 0:
		return nil
	case due.NoSyncpoint:
		return r.getNoSyncpoint(ctx, due.Queue)
	}
	got, empty := 0, false
	committed, err := r.runUnit(ctx, appGet, due.Queue, func(u Unit) (ok bool, err error) {
		got, empty, err = r.getAll(ctx, u, due.Queue, n)
		return err == nil && (empty || got == n), err
	})
	backlog := &r.state.Backlog[due.Queue]
	switch {
	case committed && empty:
		*backlog = 0
	case committed: // the gets beyond due.Count were taken from the backlog
		*backlog = max(0, *backlog-max(0, n-due.Count))
	default: // the scheduled gets must be repeated later
		*backlog += due.Count
	}
	if committed && got > 0 {
		r.report.Units.Get++
	}
	return err
}

// limitGets reduces n so that the queue stays at or above its minimum depth.
func (r *runner) limitGets(ctx context.Context, queueIndex, n int) (int, error) {
	queue := &r.state.Profile.Queues[queueIndex]
	if queue.MinDepth == 0 {
		return n, nil
	}
	depth, err := r.qm.Depth(queue.Name)
	if err != nil {
		return 0, r.recordFailure(ctx, "depth", queue.Name, err)
	}
	return min(n, max(0, depth-queue.MinDepth)), nil
}

// getNoSyncpoint gets one message outside a unit of work.
func (r *runner) getNoSyncpoint(ctx context.Context, queueIndex int) error {
	name := r.state.Profile.Queues[queueIndex].Name
	m, err := r.qm.Get(ctx, name)
	switch {
	case errors.Is(err, engine.ErrNoMessage):
		r.report.EmptyGets++
		return nil
	case err != nil:
		r.state.Backlog[queueIndex]++
		return r.recordFailure(ctx, "get", name, err)
	}
	r.report.Gets++
	r.report.NoSyncpoint++
	if m.Persistent {
		r.state.Queued--
	}
	return nil
}

// getAll gets up to n messages in u and reports whether it found the queue empty. If it
// got fewer than n messages although the queue was not empty, a get failed.
func (r *runner) getAll(ctx context.Context, u Unit, queueIndex, n int) (got int, empty bool, err error) {
	name := r.state.Profile.Queues[queueIndex].Name
	r.uncommitted = 0
	for got < n {
		m, err := u.Get(ctx, name)
		if errors.Is(err, engine.ErrNoMessage) {
			r.report.EmptyGets++
			return got, true, nil
		}
		if err != nil {
			return got, false, r.recordFailure(ctx, "get", name, err)
		}
		if m.Persistent {
			r.uncommitted--
		}
		got++
		r.report.Gets++
	}
	return got, false, nil
}
