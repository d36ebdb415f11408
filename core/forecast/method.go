package forecast

import "math"

// method is a forecasting method. Its function predict returns the value expected horizon
// hours after the measurement at index last, using no later measurement, or false if it
// has too little data. All times in this file are in hours, and s.at[i] is the time of
// measurement i since the first one.
type method struct {
	name    string
	predict func(s *series, last int, horizon float64) (float64, bool)
}

// methods is ordered by complexity; in a tie the simpler method wins.
var methods = []method{
	{"last value", func(s *series, last int, _ float64) (float64, bool) { return s.value[last], true }},
	{"median level", predictMedian},
	{"daily growth", predictGrowth},
	{"daily cycle", predictCycle},
	{"daily cycle with growth", predictCycleWithGrowth},
	{"recent trend", predictTrend},
}

// predictMedian predicts the median of the last two days. That is the level to which the
// value returns after a burst.
func predictMedian(s *series, last int, _ float64) (float64, bool) {
	level, ok := s.levels[last]
	if !ok {
		_, values := s.window(2*day, last)
		level = median(values)
		s.levels[last] = level
	}
	// The prediction needs at least one day of history.
	return level, s.at[last] >= day
}

// dailyGrowth returns the median difference between recent values and those a day
// earlier. A daily cycle cancels out, and the median ignores bursts. It reports false if
// there are too few values.
func (s *series) dailyGrowth(last int) (float64, bool) {
	if growth, ok := s.growths[last]; ok {
		return growth, !math.IsNaN(growth)
	}
	differences := s.dailyDifferences(2*day, last)
	if len(differences) < 6 { // the history may have only one value per day, so look at a week
		differences = s.dailyDifferences(7*day, last)
	}
	growth := math.NaN() // NaN means that there are too few values
	if len(differences) >= 3 {
		growth = median(differences)
	}
	s.growths[last] = growth
	return growth, !math.IsNaN(growth)
}

// dailyDifferences returns how much values changed from one day earlier. It looks at the
// given number of hours up to the measurement at index last, and skips measurements
// evenly if there are many more than 24.
func (s *series) dailyDifferences(hours float64, last int) []float64 {
	at, values := s.window(hours, last)
	var differences []float64
	step := max(1, len(at)/24)
	for i := len(at) - 1; i >= 0; i -= step {
		if before, ok := s.valueAt(at[i]-day, last); ok {
			differences = append(differences, values[i]-before)
		}
	}
	return differences
}

// predictGrowth predicts the latest value plus the daily growth over the horizon.
func predictGrowth(s *series, last int, horizon float64) (float64, bool) {
	growth, ok := s.dailyGrowth(last)
	return s.value[last] + growth*horizon/day, ok
}

// predictCycle predicts the median of the values that were measured at the same time of
// day as the predicted time, on up to five earlier days.
func predictCycle(s *series, last int, horizon float64) (float64, bool) {
	// Go back from the predicted time by whole days, to the latest such time in the
	// history.
	at := s.at[last] + horizon - day*math.Ceil(horizon/day)
	var values []float64
	for range 5 {
		if value, ok := s.valueAt(at, last); ok {
			values = append(values, value)
		}
		at -= day
	}
	return median(values), len(values) > 0
}

// predictCycleWithGrowth takes the latest value that was measured at the same time of day
// as the predicted time, and adds the daily growth for the days in between.
func predictCycleWithGrowth(s *series, last int, horizon float64) (float64, bool) {
	days := math.Ceil(horizon / day)
	value, ok := s.valueAt(s.at[last]+horizon-day*days, last)
	growth, hasGrowth := s.dailyGrowth(last)
	return value + growth*days, ok && hasGrowth
}

// predictTrend extends the least-squares slope of the last six hours, which suits a
// draining backlog.
func predictTrend(s *series, last int, horizon float64) (float64, bool) {
	at, values := s.window(6, last)
	if len(at) < 3 {
		return 0, false
	}
	var meanAt, mean, covariance, variance float64
	for i := range at {
		meanAt += at[i] / float64(len(at))
		mean += values[i] / float64(len(at))
	}
	for i := range at {
		covariance += (at[i] - meanAt) * (values[i] - mean)
		variance += (at[i] - meanAt) * (at[i] - meanAt)
	}
	return values[len(values)-1] + covariance/variance*horizon, true
}
