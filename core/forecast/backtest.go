package forecast

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// This file chooses a prediction method by backtesting. In one trial, a method predicts
// from a past measurement, and the prediction is compared with the value that was
// measured later. The horizon is how far ahead the method predicts. The errors of all
// trials at one horizon form an error band, which becomes the prediction interval.

const (
	maxTrials = 90   // most trials per method and horizon
	minTrials = 6    // fewer trials give no usable error estimate
	widening  = 2.5  // an error band is widened by 1 + widening/N if its trials cover N non-overlapping periods
	missRate  = 0.06 // share of the trials' errors that is left outside the error band, half at each end
)

// errorBand is the range of a method's backtest errors at one horizon.
type errorBand struct {
	low, high float64 // bounds of the error, which is the actual minus the predicted value
	median    float64
	trials    int
	span      float64 // hours between the first and the last trial
}

// interval returns the prediction interval and the prediction corrected by the median
// error.
func (b errorBand) interval(predicted float64) (low, middle, high float64) {
	return predicted + b.low, predicted + b.median, predicted + b.high
}

// width returns the width of the band after extending it to include zero, so that a
// method that is always wrong by the same amount does not get a width of zero.
func (b errorBand) width() float64 { return max(b.high, 0) - min(b.low, 0) }

// candidate is a method with its error band for each horizon.
type candidate struct {
	method method
	bands  []errorBand
	score  float64 // mean width of the bands; lower is better
}

// chooseMethod returns the method with the narrowest intervals. It tries the methods in
// order of complexity, and a more complex one must be at least 3% better than a simpler
// one. The simplest method, at index 0, can always be used.
func (s *series) chooseMethod(horizons []time.Duration) candidate {
	var best, simplest candidate
	for i, m := range methods {
		if _, ok := m.predict(s, len(s.at)-1, day); !ok && i > 0 {
			continue // m has too little data to predict one day ahead from the last measurement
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
// the simplest method, at each horizon of a day or more. This matters because the ledger
// keeps hourly values only for the last two days, and one value for each earlier day. A
// method that needs hourly values is tested only on those two days, and would look better
// than it is if the value changed little then.
func (c candidate) hasEnoughHistory(simplest candidate, horizons []time.Duration) bool {
	for i, b := range simplest.bands {
		if horizons[i].Hours() >= day && b.trials >= minTrials && c.bands[i].span < b.span/2 {
			return false
		}
	}
	return true
}

// evaluate backtests m at each horizon and scores m by its mean interval width. If the
// history is too short to test a horizon, the band of the longest tested horizon is
// scaled linearly.
func (s *series) evaluate(m method, horizons []time.Duration) candidate {
	c := candidate{method: m, bands: make([]errorBand, len(horizons))}
	shortestFirst := make([]int, len(horizons))
	for i := range shortestFirst {
		shortestFirst[i] = i
	}
	slices.SortStableFunc(shortestFirst, func(a, b int) int { return cmp.Compare(horizons[a], horizons[b]) })
	var lastTested errorBand
	lastTestedHours := 0.0
	for _, i := range shortestFirst {
		hours := horizons[i].Hours()
		b := s.backtest(m, hours)
		switch {
		case b.trials >= minTrials:
			lastTested, lastTestedHours = b, hours
		case lastTestedHours > 0:
			factor := hours / lastTestedHours
			b = errorBand{low: lastTested.low * factor, high: lastTested.high * factor, median: lastTested.median * factor}
		default:
			b = s.fallbackBand()
		}
		c.bands[i] = b
		c.score += b.width() / float64(len(horizons))
	}
	return c
}

// fallbackBand returns the band to use when no backtest is possible: the full range of
// the series' values, in both directions.
func (s *series) fallbackBand() errorBand {
	spread := slices.Max(s.value) - slices.Min(s.value)
	return errorBand{low: -spread, high: spread}
}

// backtest returns the error band of m at a horizon of the given hours, or an empty band
// if there are too few trials. Trials that overlap in time have similar errors, so the
// band is widened when the history holds few independent (non-overlapping) periods of
// that length.
func (s *series) backtest(m method, hours float64) errorBand {
	var trialErrors []float64
	firstTrial, lastTrial := math.Inf(1), 0.0
	for _, i := range s.trialPoints(hours) {
		actual, ok := s.valueAt(s.at[i]+hours, len(s.at)-1)
		if !ok {
			continue
		}
		predicted, ok := m.predict(s, i, hours)
		if !ok {
			continue
		}
		trialErrors = append(trialErrors, actual-predicted)
		firstTrial, lastTrial = min(firstTrial, s.at[i]), max(lastTrial, s.at[i])
	}
	if len(trialErrors) < minTrials {
		return errorBand{}
	}
	slices.Sort(trialErrors)
	// Leave out the most extreme errors at both ends.
	rank := int(math.Floor(missRate / 2 * float64(len(trialErrors)+1)))
	low, high := trialErrors[max(0, rank-1)], trialErrors[min(len(trialErrors)-1, len(trialErrors)-rank)]
	// A period is as long as the horizon. It is longer if the horizon is very short or
	// the measurements are far apart; s.tolerance grows with the gaps between them.
	const minPeriodHours = 6
	periods := max(1, (lastTrial-firstTrial)/max(hours, minPeriodHours, 4*s.tolerance))
	factor := 1 + widening/periods
	middle := median(trialErrors)
	return errorBand{low: middle - (middle-low)*factor, high: middle + (high-middle)*factor, median: middle, trials: len(trialErrors), span: lastTrial - firstTrial}
}

// trialPoints returns the indexes of up to maxTrials evenly spaced measurements to start
// trials from. The history continues for at least the given hours after each of them.
func (s *series) trialPoints(hours float64) []int {
	// The measurements before this index have enough history after them.
	usable, _ := slices.BinarySearch(s.at, s.span()-hours+s.tolerance/2)
	count := min(usable, maxTrials)
	trials := make([]int, 0, count)
	for i := range count {
		trials = append(trials, i*usable/count)
	}
	return trials
}
