package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// Marker starts every message body and is repeated in long ones, so that a search can
// find message data wherever it ends up.
const Marker = "mqhk-sim-message "

const (
	filler       = Marker + "is what an application had to say, and nobody else's business. "
	numberDigits = 12          // of the message number, which follows the first Marker
	fillBatch    = 500         // messages per unit of work when a queue is filled
	retryDelay   = time.Minute // before a failed step of an open unit of work is repeated
)

// Application names, short enough to be IBM i job names.
const (
	appPut  = "APPPUT"  // puts messages
	appGet  = "APPGET"  // gets messages
	appLoad = "APPLOAD" // fills queues to their minimum depth
	appLong = "APPLONG" // runs long units of work
	appOpen = "APPOPEN" // always has a short unit of work open
)

// putGetter is what a [QueueManager] and a [Unit] have in common.
type putGetter interface {
	Put(ctx context.Context, queue string, m engine.Message) error
	Get(ctx context.Context, queue string) (engine.Message, error)
}

func (r *runner) name(queue int) string { return r.Profile.Queues[queue].Name }

// initialize defines the queues and fills them to their minimum depth.
func (r *runner) initialize(ctx context.Context) {
	for _, q := range r.Profile.Queues {
		r.succeeded("define", q.Name, r.qm.Define(ctx, q.Name))
	}
	for queue, q := range r.Profile.Queues {
		if q.MinDepth == 0 {
			continue
		}
		depth, err := r.qm.Depth(q.Name)
		for ok := r.succeeded("depth", q.Name, err); ok && depth < q.MinDepth; depth += fillBatch {
			n := min(fillBatch, q.MinDepth-depth)
			u, err := r.qm.Begin(appLoad)
			ok = r.succeeded("begin", q.Name, err) && r.end(ctx, u, queue, n, r.put(ctx, u, queue, n, true))
		}
	}
	r.Initialized = r.stopped == nil
	if r.Initialized && r.Profile.OpenUnit > 0 {
		r.schedule(step{At: r.now, Kind: beginOpenUnit})
	}
	r.force(ctx)
}

// put puts n messages and reports whether all puts succeeded.
func (r *runner) put(ctx context.Context, to putGetter, queue, n int, persistent bool) bool {
	for range n {
		// All messages share one buffer, in which only the number changes.
		r.Messages++
		digits := r.body[len(Marker):]
		number := r.Messages
		for i := numberDigits - 1; i >= 0; i-- {
			digits[i] = byte('0' + number%10)
			number /= 10
		}
		digits[numberDigits] = ' '
		size := r.Profile.Sizes.draw(r.rng)
		if !r.succeeded("put", r.name(queue), to.Put(ctx, r.name(queue), engine.Message{Persistent: persistent, Body: r.body[:size:size]})) {
			return false
		}
		r.report.Puts++
		r.report.Bytes += int64(size)
		if persistent {
			r.report.Persistent++
		}
	}
	return true
}

// get gets n messages, or fewer if the queue becomes empty or a get fails. It returns how
// many of them were persistent.
func (r *runner) get(ctx context.Context, from putGetter, queue, n int) (persistent int, empty, ok bool) {
	for range n {
		m, err := from.Get(ctx, r.name(queue))
		if errors.Is(err, engine.ErrNoMessage) {
			return persistent, true, true
		}
		if !r.succeeded("get", r.name(queue), err) {
			return persistent, false, false
		}
		r.report.Gets++
		if m.Persistent {
			persistent++
		}
	}
	return persistent, false, true
}

// drawBackout decides whether a unit of work is one of those that are backed out.
func (r *runner) drawBackout() bool { return r.rng.Float64() < r.Profile.Backouts }

// commit commits u, which changes the number of persistent messages by change.
func (r *runner) commit(ctx context.Context, u Unit, queue, change int) bool {
	if !r.succeeded("commit", r.name(queue), u.CommitAsync(ctx)) {
		return false
	}
	r.Queued += change
	r.report.Units++
	r.unforced = true
	return true
}

// backOut backs out u. If that fails, for example because the log is full, it schedules a
// retry: an open unit of work would hold back the restart recovery point forever.
func (r *runner) backOut(ctx context.Context, u Unit, queue int) {
	if r.stopped != nil {
		return // the restart backs it out
	}
	if err := u.Backout(ctx); !errors.Is(err, engine.ErrUnitEnded) && !r.succeeded("backout", r.name(queue), err) {
		r.retry(step{Kind: retryBackout, Queue: queue, Unit: u.Number()})
	}
}

// end commits u if commit is set. Otherwise, or if the commit fails, it backs out and
// returns false.
func (r *runner) end(ctx context.Context, u Unit, queue, change int, commit bool) bool {
	if commit && r.commit(ctx, u, queue, change) {
		return true
	}
	r.backOut(ctx, u, queue)
	return false
}

// runUnit runs work in a new unit of work, and reports whether that was committed. work
// returns the change in the number of persistent messages, and whether it succeeded.
func (r *runner) runUnit(ctx context.Context, application string, queue int, work func(Unit) (int, bool)) bool {
	if r.Stuck > 0 {
		return false
	}
	backout := r.drawBackout()
	u, err := r.qm.Begin(application)
	if !r.succeeded("begin", r.name(queue), err) {
		return false
	}
	change, ok := work(u)
	return r.end(ctx, u, queue, change, ok && !backout)
}

func (r *runner) retry(st step) {
	st.At = r.now.add(retryDelay)
	r.schedule(st)
}

// scheduleGet schedules a get of n messages after a random wait.
func (r *runner) scheduleGet(kind stepKind, queue, n int) {
	wait := time.Duration(r.rng.ExpFloat64() * float64(r.Profile.Queues[queue].MeanWait))
	r.schedule(step{At: r.now.add(wait), Kind: kind, Queue: queue, Count: n})
}

// putPersistent puts one persistent message outside a unit of work, or a batch of them in
// a unit of work, and schedules their gets.
func (r *runner) putPersistent(ctx context.Context) {
	queue := r.Profile.pickQueue(r.rng)
	if r.rng.Float64() < r.Profile.NoSyncpoint {
		if r.putNoSyncpoint(ctx, queue, true, getNoSyncpoint) {
			r.Queued++
		}
		return
	}
	n := r.Profile.UnitSize.draw(r.rng)
	if r.runUnit(ctx, appPut, queue, func(u Unit) (int, bool) { return n, r.put(ctx, u, queue, n, true) }) {
		r.scheduleGet(getInUnit, queue, n)
	}
}

// putNoSyncpoint puts one message outside a unit of work and schedules its get.
func (r *runner) putNoSyncpoint(ctx context.Context, queue int, persistent bool, get stepKind) bool {
	ok := r.put(ctx, r.qm, queue, 1, persistent)
	if ok {
		r.scheduleGet(get, queue, 1)
	}
	return ok
}

// runGet performs a scheduled get, and gets a part of the queue's backlog too.
func (r *runner) runGet(ctx context.Context, st step) {
	backlog := &r.Backlog[st.Queue]
	n := st.Count + min(*backlog, r.Profile.UnitSize.Max)
	if q := r.Profile.Queues[st.Queue]; q.MinDepth > 0 {
		depth, err := r.qm.Depth(q.Name)
		if !r.succeeded("depth", q.Name, err) {
			return
		}
		n = min(n, depth-q.MinDepth)
		if n <= 0 {
			return
		}
	}
	if st.Kind == getNoSyncpoint {
		persistent, _, ok := r.get(ctx, r.qm, st.Queue, 1)
		r.Queued -= persistent
		if !ok {
			*backlog++
		}
		return
	}
	var empty bool
	committed := r.runUnit(ctx, appGet, st.Queue, func(u Unit) (persistent int, ok bool) {
		persistent, empty, ok = r.get(ctx, u, st.Queue, n)
		return -persistent, ok
	})
	switch {
	case !committed:
		*backlog += st.Count
	case empty:
		*backlog = 0
	case n > st.Count:
		*backlog -= n - st.Count
	}
}

// beginLong begins a long-running unit of work and puts its first batch of messages.
func (r *runner) beginLong(ctx context.Context) {
	if r.Stuck > 0 {
		return
	}
	p := &r.Profile
	st := step{Kind: putLastBatch, Queue: p.pickQueue(r.rng), Count: p.UnitSize.draw(r.rng), At: r.now.add(p.Long.MeanDuration.jitter(r.rng))}
	if r.rng.Float64() < p.Long.InDoubt {
		st.InDoubt = p.Long.MeanInDoubt.jitter(r.rng)
	}
	r.putFirstBatch(ctx, appLong, st)
}

// beginOpen begins a short unit of work, and schedules the next for the moment at which it ends.
func (r *runner) beginOpen(ctx context.Context) {
	end := r.now.add(r.Profile.OpenUnit.jitter(r.rng))
	if r.Stuck == 0 {
		r.putFirstBatch(ctx, appOpen, step{Kind: putLastBatch, Queue: r.Profile.pickQueue(r.rng), Count: 1, At: end})
	}
	r.schedule(step{At: end, Kind: beginOpenUnit})
}

// putFirstBatch begins a unit of work that stays open until the step st.
func (r *runner) putFirstBatch(ctx context.Context, application string, st step) {
	u, err := r.qm.Begin(application)
	if !r.succeeded("begin", r.name(st.Queue), err) {
		return
	}
	if !r.put(ctx, u, st.Queue, st.Count, true) {
		r.backOut(ctx, u, st.Queue)
		return
	}
	st.Unit = u.Number()
	r.schedule(st)
	r.unforced = true // a crash must not lose the unit's records, or its number could be used again
}

// runStep performs a scheduled get, or continues an open unit of work.
func (r *runner) runStep(ctx context.Context, st step) {
	if st.Kind == getInUnit || st.Kind == getNoSyncpoint {
		r.runGet(ctx, st)
		return
	}
	if st.Kind == beginOpenUnit {
		r.beginOpen(ctx)
		return
	}
	u, err := r.qm.Unit(st.Unit)
	switch {
	case errors.Is(err, engine.ErrUnitEnded): // by a restart or an operator
	case !r.succeeded("reconnect", r.name(st.Queue), err):
		r.retry(st)
	case st.Kind == retryBackout:
		r.backOut(ctx, u, st.Queue)
	case st.Kind == endPrepared:
		r.endLong(ctx, u, st)
	default:
		r.continueLong(ctx, u, st)
	}
}

// continueLong puts the last batch of a long-running unit of work, and prepares or ends it.
func (r *runner) continueLong(ctx context.Context, u Unit, st step) {
	n := r.Profile.UnitSize.draw(r.rng)
	st.Count += n
	switch {
	case !r.put(ctx, u, st.Queue, n, true):
		r.backOut(ctx, u, st.Queue)
	case st.InDoubt == 0:
		r.endLong(ctx, u, st)
	case r.succeeded("prepare", r.name(st.Queue), u.Prepare(ctx, fmt.Appendf(nil, "mqhk-sim-xid-%d", st.Unit))):
		st.Kind = endPrepared
		st.At = r.now.add(st.InDoubt)
		r.schedule(st)
	default:
		r.retry(st)
	}
}

// endLong ends a long-running unit of work. It repeats a failed commit, because a unit
// that is in doubt survives a restart.
func (r *runner) endLong(ctx context.Context, u Unit, st step) {
	switch {
	case r.drawBackout():
		r.backOut(ctx, u, st.Queue)
	case r.commit(ctx, u, st.Queue, st.Count):
		r.scheduleGet(getInUnit, st.Queue, st.Count)
	default:
		r.retry(st)
	}
}
