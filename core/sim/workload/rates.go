package workload

import (
	"math"
	"math/rand/v2"
	"time"
)

// A stream is a sequence of random start times ("arrivals") for one kind of work. Each
// stream is a Poisson process whose rate depends on the profile and the time of day. The
// times are timestamps, which count microseconds.
const (
	streamPersistent    = iota // a unit of work with persistent messages, or a single put outside a unit
	streamNonPersistent        // a put of a nonpersistent message
	streamLongUnit             // the start of a long-running unit of work
	streamBurst                // the start of a burst, a period of heavier traffic
	numStreams
)

// rateModel holds the rates and weights precomputed from a profile.
type rateModel struct {
	profile *Profile
	// perDay is the number of arrivals in each stream on a working day.
	perDay [numStreams]float64
	// hourWeights holds, for each hour, the fraction of a day's work per microsecond.
	hourWeights [24]float64
	// cumulativeShares holds, for each queue, the fraction of all messages that go to it
	// and to the queues before it. The last value is 1.
	cumulativeShares []float64
}

func newRateModel(p *Profile) *rateModel {
	m := &rateModel{profile: p}
	// NoSyncpoint is the fraction of persistent arrivals that are a single put. The others
	// are units of work, which put UnitSize messages.
	messagesPerArrival := p.NoSyncpoint + (1-p.NoSyncpoint)*p.UnitSize.mean()
	m.perDay = [numStreams]float64{
		streamPersistent:    p.Messages.Persistent / messagesPerArrival,
		streamNonPersistent: p.Messages.NonPersistent,
		streamLongUnit:      p.Long.PerDay,
		streamBurst:         p.Bursts.PerDay,
	}
	sum := 0.0
	for _, w := range p.Hours {
		sum += w
	}
	for i, w := range p.Hours {
		m.hourWeights[i] = w / sum / float64(60*minute)
	}
	sum = 0
	for _, q := range p.Queues {
		sum += q.Share
		m.cumulativeShares = append(m.cumulativeShares, sum)
	}
	for i := range m.cumulativeShares {
		m.cumulativeShares[i] /= sum
	}
	return m
}

// pickQueue returns the index of a random queue, weighted by share.
func (m *rateModel) pickQueue(rng *rand.Rand) int {
	x := rng.Float64()
	last := 0
	for i, upTo := range m.cumulativeShares {
		if m.profile.Queues[i].Share == 0 {
			continue
		}
		if x < upTo {
			return i
		}
		last = i
	}
	return last // only in case of a rounding error
}

// weightAt returns the fraction of a day's work per microsecond at a local time.
func (m *rateModel) weightAt(localTime time.Time) float64 {
	weight := m.hourWeights[localTime.Hour()]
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
		r = 0 // bursts do not overlap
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

// drawStream picks the random time of a stream's next arrival after from, and stores it
// in the state. A rate is valid only until state.NextRedraw, normally the start of the
// next minute, when all times are drawn again. If there is no arrival before then,
// drawStream stores 0.
func (r *runner) drawStream(stream int, from timestamp) {
	state := r.state
	state.Streams[stream] = 0
	if from < state.NextRedraw {
		inBurst := state.BurstEnd != 0
		rate := r.rates.rate(stream, from.in(r.zone), inBurst)
		state.Streams[stream] = nextArrival(r.rng, rate, from, state.NextRedraw)
	}
}

// drawAll picks new arrival times for all streams after a rate change. Discarding the old
// times causes no bias, because a Poisson process is memoryless.
func (r *runner) drawAll(from timestamp) {
	for i := range numStreams {
		r.drawStream(i, from)
	}
}
