package workload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// Report summarizes one call of [State.Run]. Puts and gets count even if they were later
// backed out, but not if they failed.
type Report struct {
	Puts       int   `json:"puts"`
	Persistent int   `json:"persistent"` // puts of persistent messages
	Bytes      int64 `json:"bytes"`      // total size of the bodies put
	Gets       int   `json:"gets"`
	Units      int   `json:"units"`    // committed units of work
	Failures   int   `json:"failures"` // failed calls to the queue manager
	// FirstFailure describes the first call that failed.
	FirstFailure string `json:"first_failure,omitempty"`
}

// Add adds the counts of a later run to r.
func (r *Report) Add(later Report) {
	r.Puts += later.Puts
	r.Persistent += later.Persistent
	r.Bytes += later.Bytes
	r.Gets += later.Gets
	r.Units += later.Units
	r.Failures += later.Failures
	if r.FirstFailure == "" {
		r.FirstFailure = later.FirstFailure
	}
}

// runner holds the variables of one call to State.Run. A parameter named queue is an
// index in Profile.Queues.
type runner struct {
	*savedState
	perDay   [numStreams]float64
	body     []byte
	qm       QueueManager
	rng      *rand.Rand
	zone     *time.Location
	now      timestamp
	report   Report
	unforced bool  // the log has records that must be forced at the end of the minute
	stopped  error // the first error that wraps engine.ErrStopped
}

// Run performs the workload up to the time until, rounded down to a whole second.
//
// Run calls setClock before each event, with times that never decrease; setClock may also
// run any periodic work of the simulated system that is due. When Run returns, the clock
// shows the time of the last event, and the caller must advance it the rest of the way.
//
// Failed calls are counted in the report and do not end the run. Only an error from
// setClock or ctx, or [engine.ErrStopped], does. The report then covers the work done so
// far, and the state can be run again.
func (s *State) Run(ctx context.Context, qm QueueManager, until time.Time, setClock func(time.Time) error) (Report, error) {
	p := &s.saved.Profile
	if s.body == nil {
		messagesPerArrival := p.NoSyncpoint + (1-p.NoSyncpoint)*p.UnitSize.mean()
		s.perDay = [numStreams]float64{p.Messages.Persistent / messagesPerArrival, p.Messages.NonPersistent, p.Long.PerDay, p.Bursts.PerDay}
		s.body = bytes.Repeat([]byte(filler), p.Sizes.Max/len(filler)+1)
	}
	var random rand.PCG
	if err := random.UnmarshalBinary(s.saved.Random); err != nil {
		return Report{}, fmt.Errorf("workload %q: %w; run mqhk sim workload again", p.Name, err)
	}
	r := &runner{savedState: &s.saved, perDay: s.perDay, body: s.body, qm: qm, rng: rand.New(&random), zone: qm.Now().Location(), now: s.saved.Until}
	end := timestamp(until.UnixMicro()) / second * second
	err := r.run(ctx, end, setClock)
	r.force(context.WithoutCancel(ctx))
	r.Random, _ = random.MarshalBinary() // cannot fail
	if err == nil {
		err = r.stopped
	}
	if err != nil {
		r.Until = r.now
		return r.report, fmt.Errorf("running workload %q at %s: %w", p.Name, r.now.in(r.zone).Format(time.RFC3339), err)
	}
	r.Until = max(r.Until, end)
	return r.report, nil
}

// The events other than an arrival, which is identified by its stream.
const (
	eventMinuteEnd = numStreams + iota
	eventBurstEnd
	eventStep
	eventInitialize
)

// nextEvent returns the next event and its time. Overdue events are due at once.
func (r *runner) nextEvent() (event int, at timestamp) {
	if !r.Initialized {
		return eventInitialize, r.now
	}
	event = eventMinuteEnd
	at = r.MinuteEnd
	consider := func(candidate int, t timestamp) {
		if t != 0 && t < at {
			event = candidate
			at = t
		}
	}
	consider(eventBurstEnd, r.BurstEnd)
	if len(r.Steps) > 0 {
		consider(eventStep, r.Steps[len(r.Steps)-1].At)
	}
	for stream, t := range r.Arrivals {
		consider(stream, t)
	}
	return event, max(at, r.now)
}

// run processes the events before end. It can be canceled only between two events, so
// that it never leaves a unit of work open that the state does not know.
func (r *runner) run(cancelable context.Context, end timestamp, setClock func(time.Time) error) error {
	ctx := context.WithoutCancel(cancelable)
	for {
		event, at := r.nextEvent()
		if at/minute != r.now/minute {
			r.force(ctx)
		}
		if at >= end || r.stopped != nil {
			return nil //nolint:nilerr // the caller reports r.stopped
		}
		if err := cancelable.Err(); err != nil {
			return err
		}
		if event != eventMinuteEnd && event != eventBurstEnd { // these two only change the rates
			if err := setClock(at.in(r.zone)); err != nil {
				return err
			}
		}
		r.now = at
		if event < numStreams {
			r.drawArrival(event)
		}
		switch event {
		case eventInitialize:
			r.initialize(ctx)
		case eventStep:
			r.runStep(ctx, r.takeStep())
		case streamPersistent:
			r.putPersistent(ctx)
		case streamNonPersistent:
			// The get uses a unit of work, because it removes whichever message is first
			// on the queue by then, and that message may be persistent.
			r.putNoSyncpoint(ctx, r.Profile.pickQueue(r.rng), false, getInUnit)
		case streamLongUnit:
			r.beginLong(ctx)
		case streamBurst:
			r.BurstEnd = r.now.add(r.Profile.Bursts.MeanDuration.jitter(r.rng))
			r.drawArrivals()
		case eventBurstEnd:
			r.BurstEnd = 0
			r.drawArrivals()
		case eventMinuteEnd:
			r.MinuteEnd = (r.now/minute + 1) * minute
			r.Weight = r.Profile.weightAt(r.now.in(r.zone))
			r.drawArrivals()
		}
	}
}

// drawArrivals draws the next arrival of each stream, after a change of the rates.
func (r *runner) drawArrivals() {
	for stream := range numStreams {
		r.drawArrival(stream)
	}
}

// drawArrival draws the next arrival of a stream, if it has one in the current minute.
func (r *runner) drawArrival(stream int) {
	rate := r.perDay[stream] * r.Weight
	switch inBurst := r.BurstEnd != 0; {
	case inBurst && stream == streamBurst:
		rate = 0 // bursts do not overlap
	case inBurst && stream != streamLongUnit:
		rate *= r.Profile.Bursts.Factor
	}
	r.Arrivals[stream] = 0
	if rate > 0 && r.now < r.MinuteEnd {
		if gap := r.rng.ExpFloat64() / rate; gap < float64(r.MinuteEnd-r.now) {
			r.Arrivals[stream] = r.now + timestamp(math.Round(gap))
		}
	}
}

// force makes the commits durable.
func (r *runner) force(ctx context.Context) {
	if r.unforced && r.stopped == nil {
		r.unforced = false
		r.succeeded("force", "the log", r.qm.Force(ctx))
	}
}

// succeeded reports whether err is nil. Otherwise it counts the failure of a call or, if
// the queue manager has stopped, ends the run after the current event.
func (r *runner) succeeded(call, object string, err error) bool {
	switch {
	case err == nil:
		return true
	case errors.Is(err, engine.ErrStopped):
		if r.stopped == nil {
			r.stopped = fmt.Errorf("%s on %s: %w", call, object, err)
		}
	default:
		r.report.Failures++
		if r.report.Failures == 1 {
			r.report.FirstFailure = fmt.Sprintf("%s on %s: %v", call, object, err)
		}
	}
	return false
}
