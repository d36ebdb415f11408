package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// runner holds the variables of one call to State.Run.
type runner struct {
	state    *savedState
	qm       QueueManager
	setClock func(time.Time) error
	rng      *rand.Rand
	zone     *time.Location
	rates    *rateModel
	bodies   *bodyGenerator
	report   Report
	now      timestamp
	// unforced is set while the log has commits that are not yet forced (synced) to disk.
	unforced bool
	// uncommitted is the change to savedState.Queued if the current unit of work commits.
	uncommitted int
}

// Run performs the workload up to the time until, rounded down to a whole second. The
// fraction of a second is left to the next run, so that the events of one second are
// never split between runs.
//
// Run calls setClock before each event, with times that never decrease; setClock may also
// run any periodic work of the simulated system that is due. When Run returns, the clock
// shows the time of the last event, and the caller must advance it the rest of the way.
//
// Failed operations are counted in the report and do not end the run. Run returns an
// error only for an invalid profile, an error from setClock or ctx, or
// [engine.ErrStopped]. The report then covers the work done so far, and the state can be
// run again.
func (s *State) Run(ctx context.Context, qm QueueManager, until time.Time, setClock func(time.Time) error) (Report, error) {
	if err := s.prepare(); err != nil {
		return Report{}, fmt.Errorf("running workload %q: %w", s.saved.Profile.Name, err)
	}
	r := &runner{
		state: &s.saved, qm: qm, setClock: setClock, rng: rand.New(&s.saved.Random.PCG),
		zone: qm.Now().Location(), rates: s.rates, bodies: &s.bodies, now: timestampOf(s.saved.Until),
	}
	limit := timestampOf(until) / second * second
	err := r.initialize(ctx, limit)
	if err == nil {
		err = r.runEvents(ctx, limit)
	}
	if err != nil {
		err = errors.Join(err, r.stop(ctx, err))
		return r.report, fmt.Errorf("running workload %q at %s: %w", s.saved.Profile.Name, r.now.in(r.zone).Format(time.RFC3339), err)
	}
	if end := limit.in(r.zone); end.After(s.saved.Until) {
		s.saved.Until = end
	}
	return r.report, nil
}

// prepare validates the profile and computes the rates on first use.
func (s *State) prepare() error {
	if s.rates != nil {
		return nil
	}
	if err := s.saved.Profile.Validate(); err != nil {
		return err
	}
	s.rates = newRateModel(&s.saved.Profile)
	return nil
}

// stop leaves the state resumable after an error, and forces the log if the queue manager
// is still running.
func (r *runner) stop(ctx context.Context, cause error) error {
	if now := r.now.in(r.zone); now.After(r.state.Until) {
		r.state.Until = now
	}
	if errors.Is(cause, engine.ErrStopped) {
		return nil
	}
	return r.force(context.WithoutCancel(ctx))
}

// runEvents processes all events before limit (see [eventKind]). It forces the log at the
// end of each simulated minute and at the end of the run.
func (r *runner) runEvents(ctx context.Context, limit timestamp) error {
	for {
		at, kind := r.state.nextEvent()
		sameMinute := at/minute == r.now/minute
		if at >= limit || !sameMinute {
			if err := r.force(ctx); err != nil {
				return err
			}
		}
		if at >= limit {
			return nil
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		// The kinds up to eventBurstEnd only pick new random start times for future work.
		// They do not involve the queue manager, so they need no clock change.
		if kind > eventBurstEnd {
			if err := r.setClock(at.in(r.zone)); err != nil {
				return fmt.Errorf("setting the clock to %s: %w", at.in(r.zone).Format(time.RFC3339), err)
			}
		}
		r.now = at
		if err := r.handleEvent(ctx, kind); err != nil {
			return err
		}
	}
}

// handleEvent processes one event. It advances the state first, so a failed event is not
// repeated.
func (r *runner) handleEvent(ctx context.Context, kind eventKind) error {
	switch kind {
	case eventRedraw:
		r.state.NextRedraw = (r.now/minute + 1) * minute
		r.drawAll(r.now)
	case eventBurstEnd:
		r.state.BurstEnd = 0
		r.drawAll(r.now)
	case eventGet:
		return r.runGet(ctx, r.state.Due.pop())
	case eventLongUnit:
		return r.advanceLong(ctx)
	default:
		return r.handleArrival(ctx, int(kind-eventArrival))
	}
	return nil
}

// handleArrival starts one piece of work and picks the time of the next one of its kind.
// Each kind of work, such as persistent puts, is a "stream" of randomly timed "arrivals";
// see rates.go.
func (r *runner) handleArrival(ctx context.Context, stream int) error {
	r.drawStream(stream, r.now)
	switch stream {
	case streamPersistent:
		return r.putPersistent(ctx)
	case streamNonPersistent:
		return r.putNonPersistent(ctx)
	case streamLongUnit:
		return r.beginLong(ctx)
	}
	// The remaining stream starts a burst, a period of heavy traffic. That changes the
	// rates, so all arrival times are picked again.
	r.report.Bursts++
	r.state.BurstEnd = r.now.add(r.state.Profile.Bursts.MeanDuration.jitter(r.rng))
	r.drawAll(r.now)
	return nil
}

// force makes pending commits durable.
func (r *runner) force(ctx context.Context) error {
	if !r.unforced {
		return nil
	}
	r.unforced = false
	if err := r.qm.Force(ctx); err != nil {
		return r.recordFailure(ctx, "force", "", err)
	}
	return nil
}

// recordFailure counts a failed operation. It returns an error only if the run must end.
func (r *runner) recordFailure(ctx context.Context, operation, queue string, err error) error {
	if errors.Is(err, engine.ErrStopped) || ctx.Err() != nil {
		return fmt.Errorf("%s on queue %q: %w", operation, queue, err)
	}
	r.report.addFailure(Failure{Operation: operation, Queue: queue, Count: 1, FirstError: err.Error()})
	return nil
}
