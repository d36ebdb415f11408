package workload

import (
	"math"
	"math/rand/v2"
	"time"
)

// A stream is a sequence of random start times ("arrivals") for one kind of work. Each
// stream is a Poisson process whose rate depends on the profile and the time of day.
const (
	streamPersistent = iota
	streamNonPersistent
	streamLongUnit
	streamBurst
	numStreams
)

// rateModel holds the rates and weights precomputed from a profile.
type rateModel struct {
	profile *Profile
	// perDay is the number of arrivals in each stream on a working day.
	perDay [numStreams]float64
	// hours holds, for each hour, the fraction of a day's work per microsecond.
	hours [24]float64
	// shares holds the cumulative queue shares, normalized to end at 1.
	shares []float64
}

func newRateModel(p *Profile) *rateModel {
	m := &rateModel{profile: p}
	messagesPerArrival := p.NoSyncpoint + (1-p.NoSyncpoint)*p.UnitSize.mean()
	m.perDay = [numStreams]float64{p.Messages.Persistent / messagesPerArrival, p.Messages.NonPersistent, p.Long.PerDay, p.Bursts.PerDay}
	sum := 0.0
	for _, w := range p.Hours {
		sum += w
	}
	for i, w := range p.Hours {
		m.hours[i] = w / sum / float64(60*minute)
	}
	sum = 0
	for _, q := range p.Queues {
		sum += q.Share
		m.shares = append(m.shares, sum)
	}
	for i := range m.shares {
		m.shares[i] /= sum
	}
	return m
}

// pickQueue returns the index of a random queue, weighted by share.
func (m *rateModel) pickQueue(rng *rand.Rand) int {
	x := rng.Float64()
	last := 0
	for i, upTo := range m.shares {
		if m.profile.Queues[i].Share == 0 {
			continue
		}
		if x < upTo {
			return i
		}
		last = i
	}
	return last
}

// weightAt returns the fraction of a day's work per microsecond at a local time.
func (m *rateModel) weightAt(localTime time.Time) float64 {
	weight := m.hours[localTime.Hour()]
	if day := localTime.Weekday(); day == time.Saturday || day == time.Sunday {
		weight *= m.profile.Weekend
	}
	return weight
}

// rate returns the arrivals per microsecond in a stream.
func (m *rateModel) rate(stream int, localTime time.Time, inBurst bool) float64 {
	r := m.perDay[stream] * m.weightAt(localTime)
	switch {
	case inBurst && (stream == streamPersistent || stream == streamNonPersistent):
		r *= m.profile.Bursts.Factor
	case inBurst && stream == streamBurst:
		r = 0
	}
	return r
}

// nextArrival draws the first Poisson arrival after from. It returns 0 if there is none
// before limit.
func nextArrival(rng *rand.Rand, rate float64, from, limit timestamp) timestamp {
	if rate == 0 {
		return 0
	}
	gap := rng.ExpFloat64() / rate
	if gap >= float64(limit-from) {
		return 0
	}
	return from + timestamp(math.Round(gap))
}

// drawStream picks the random time of a stream's next arrival after from, or 0 if there
// is none before the next redraw (see savedState.NextRedraw).
func (r *runner) drawStream(stream int, from timestamp) {
	state := r.state
	state.Streams[stream] = 0
	if from < state.NextRedraw {
		state.Streams[stream] = nextArrival(r.rng, r.rates.rate(stream, from.in(r.zone), state.BurstEnd != 0), from, state.NextRedraw)
	}
}

// drawAll picks new arrival times for all streams after a rate change. Discarding the old
// times causes no bias, because a Poisson process is memoryless.
func (r *runner) drawAll(from timestamp) {
	for i := range numStreams {
		r.drawStream(i, from)
	}
}
