package forecast

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	maxTrials = 90   // points in the history at which a method is backtested
	minTrials = 6    // fewer trials give no usable error estimate
	widening  = 2.5  // an interval is widened by this factor divided by the number of independent periods
	missRate  = 0.06 // share of backtest errors outside the interval; future errors exceed it slightly
)

// errorBand is the range of a method's backtest errors at one horizon.
type errorBand struct {
	low, high float64
	median    float64
	trials    int
	span      float64 // hours between the first and the last trial
}

// interval returns the prediction interval and the prediction corrected by the median
// error.
func (b errorBand) interval(predicted float64) (low, middle, high float64) {
	return predicted + b.low, predicted + b.median, predicted + b.high
}

// width includes zero in the band, so that a constant bias counts against a method.
func (b errorBand) width() float64 { return max(b.high, 0) - min(b.low, 0) }

// candidate is a method with its error band for each horizon.
type candidate struct {
	method method
	bands  []errorBand
	score  float64
}

// chooseMethod returns the method with the narrowest intervals. A more complex method
// must be at least 3% better.
func (s *series) chooseMethod(horizons []time.Duration) candidate {
	var best, simplest candidate
	for i, m := range methods {
		if _, ok := m.predict(s, len(s.at)-1, day); !ok && i > 0 {
			continue
		}
		c := s.evaluate(m, horizons)
		if i == 0 {
			simplest = c
		}
		if i == 0 || c.score < best.score*0.97 && c.hasEnoughHistory(simplest, horizons) {
			best = c
		}
	}
	return best
}

// hasEnoughHistory reports whether c was backtested over at least half as much history as
// the simplest method. In a downsampled history, a method that needs whole days is tested
// only on the last two, and would look good if they were quiet.
func (c candidate) hasEnoughHistory(simplest candidate, horizons []time.Duration) bool {
	for i, b := range simplest.bands {
		if horizons[i].Hours() >= day && b.trials >= minTrials && c.bands[i].span < b.span/2 {
			return false
		}
	}
	return true
}

// evaluate backtests m at each horizon and scores it by its mean interval width. Beyond
// the longest testable horizon, the last band is scaled linearly.
func (s *series) evaluate(m method, horizons []time.Duration) candidate {
	c := candidate{method: m, bands: make([]errorBand, len(horizons))}
	order := make([]int, len(horizons))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(horizons[a], horizons[b]) })
	var known errorBand
	knownHours := 0.0
	for _, i := range order {
		hours := horizons[i].Hours()
		b := s.backtest(m, hours)
		switch {
		case b.trials >= minTrials:
			known, knownHours = b, hours
		case knownHours > 0:
			factor := hours / knownHours
			b = errorBand{low: known.low * factor, high: known.high * factor, median: known.median * factor}
		default:
			b = s.fallbackBand()
		}
		c.bands[i] = b
		c.score += b.width() / float64(len(horizons))
	}
	return c
}

// fallbackBand, used when no backtest is possible, is the series' full range.
func (s *series) fallbackBand() errorBand {
	spread := slices.Max(s.value) - slices.Min(s.value)
	return errorBand{low: -spread, high: spread}
}

// backtest returns the error band of m at a horizon of the given hours. The band is
// widened when the history has few independent periods of that length, because the trials
// are then correlated.
func (s *series) backtest(m method, hours float64) errorBand {
	var errors []float64
	first, last := math.Inf(1), 0.0
	for _, i := range s.trialPoints(hours) {
		actual, ok := s.valueAt(s.at[i]+hours, len(s.at)-1)
		if !ok {
			continue
		}
		predicted, ok := m.predict(s, i, hours)
		if !ok {
			continue
		}
		errors = append(errors, actual-predicted)
		first, last = min(first, s.at[i]), max(last, s.at[i])
	}
	if len(errors) < minTrials {
		return errorBand{}
	}
	slices.Sort(errors)
	rank := int(math.Floor(missRate / 2 * float64(len(errors)+1)))
	low, high := errors[max(0, rank-1)], errors[min(len(errors)-1, len(errors)-rank)]
	periods := max(1, (last-first)/max(hours, 6, 4*s.tolerance))
	factor := 1 + widening/periods
	middle := median(errors)
	return errorBand{middle - (middle-low)*factor, middle + (high-middle)*factor, middle, len(errors), last - first}
}

// trialPoints returns up to maxTrials evenly spaced indexes whose value the given hours
// later is known.
func (s *series) trialPoints(hours float64) []int {
	end, _ := slices.BinarySearch(s.at, s.last()-hours+s.tolerance/2)
	count := min(end, maxTrials)
	trials := make([]int, 0, count)
	for i := range count {
		trials = append(trials, i*end/count)
	}
	return trials
}
