package forecast

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// MinSpan is the shortest usable history. With less than two days, a daily cycle cannot
// be distinguished from growth.
const MinSpan = 48 * time.Hour

// minPoints is the smallest usable number of measurements.
const minPoints = 8

// Point is a measurement.
type Point struct {
	At    time.Time
	Value float64
}

// Options limits the predicted values. The zero Options excludes only negative values.
type Options struct {
	Floor   float64 // minimum value
	Ceiling float64 // maximum value; 0 means no maximum
}

// Step is the prediction for one point in time. The value is expected to lie between Low
// and High with a probability of at least 80%.
type Step struct {
	At                time.Time
	Low, Middle, High float64
	// Trials is the number of backtests for this step. A backtest predicts a past
	// measurement from older ones, equally far ahead, and measures the error. Trials is
	// zero if the history was too short for that and Low and High were extrapolated.
	Trials int
}

// Forecast is the prediction of a series from its last measurement.
type Forecast struct {
	// the last measurement
	From   Point
	Method string // human-readable name of the chosen prediction method
	Steps  []Step
}

// ShortHistoryError reports a history that is too short for a forecast.
type ShortHistoryError struct {
	Span   time.Duration
	Points int
}

func (e *ShortHistoryError) Error() string {
	return fmt.Sprintf("too little history: %d values over %s, fewer than %d or less than %s", e.Points, e.Span.Round(time.Minute), minPoints, MinSpan)
}

// Predict forecasts a series. It returns one step for each horizon, which is a duration
// after the last measurement.
//
// The history may be unordered and irregular. NaN and infinite values are ignored, and
// the last of several values with the same time is used. If measurements are more than
// six hours apart, horizons are rounded to the measurement interval, which may merge
// steps. The only error is a [*ShortHistoryError].
func Predict(history []Point, horizons []time.Duration, options Options) (Forecast, error) {
	s := newSeries(history)
	if len(s.at) < minPoints || s.span() < MinSpan.Hours() {
		return Forecast{}, &ShortHistoryError{Span: time.Duration(s.span() * float64(time.Hour)), Points: len(s.at)}
	}
	horizons = s.roundHorizons(horizons)
	best := s.chooseMethod(horizons)
	forecast := Forecast{From: Point{s.time(len(s.at) - 1), s.value[len(s.at)-1]}, Method: best.method.name}
	for i, horizon := range horizons {
		predicted, _ := best.method.predict(s, len(s.at)-1, horizon.Hours())
		low, middle, high := best.bands[i].interval(predicted)
		forecast.Steps = append(forecast.Steps, Step{
			At: forecast.From.At.Add(horizon), Low: options.clamp(low), Middle: options.clamp(middle), High: options.clamp(high), Trials: best.bands[i].trials,
		})
	}
	return forecast, nil
}

func (o Options) clamp(value float64) float64 {
	value = max(value, o.Floor)
	if o.Ceiling > 0 {
		value = min(value, o.Ceiling)
	}
	return value
}

// Reaches returns when the series reaches limit: earliest is the time of the first step
// whose High does, and expected that of the first step whose Middle does. A time is zero
// if there is no such step.
func (f Forecast) Reaches(limit float64) (earliest, expected time.Time) {
	for _, step := range f.Steps {
		if earliest.IsZero() && step.High >= limit {
			earliest = step.At
		}
		if expected.IsZero() && step.Middle >= limit {
			expected = step.At
		}
	}
	return earliest, expected
}

// series is a history in time order. Measurement i has the value value[i] and was taken
// at[i] hours after the first measurement.
type series struct {
	first     time.Time
	at, value []float64
	tolerance float64 // how many hours a measurement may be from a wanted time and still stand in for it

	levels, growths map[int]float64 // cached results of predictMedian and dailyGrowth, by measurement index
}

// Durations in hours.
const (
	day          = 24  // length of the daily cycle
	minTolerance = 1.5 // lower limit of series.tolerance
	maxTolerance = 6   // upper limit of series.tolerance; a series with larger gaps is called sparse
)

func newSeries(history []Point) *series {
	points := slices.DeleteFunc(slices.Clone(history), func(p Point) bool { return math.IsNaN(p.Value) || math.IsInf(p.Value, 0) })
	slices.SortStableFunc(points, func(a, b Point) int { return a.At.Compare(b.At) })
	s := &series{levels: map[int]float64{}, growths: map[int]float64{}}
	for _, p := range points {
		if len(s.at) == 0 {
			s.first = p.At
		}
		at := p.At.Sub(s.first).Hours()
		if n := len(s.at); n > 0 && s.at[n-1] == at {
			s.value[n-1] = p.Value
			continue
		}
		s.at, s.value = append(s.at, at), append(s.value, p.Value)
	}
	s.tolerance = min(max(minTolerance, s.medianGap()), maxTolerance)
	return s
}

// roundHorizons rounds horizons to the measurement interval of a sparse series and
// removes duplicates. If a series is measured only at midnight, for example, there are no
// measurements against which a prediction for noon could be tested.
func (s *series) roundHorizons(horizons []time.Duration) []time.Duration {
	gap := min(s.medianGap(), day)
	if gap <= maxTolerance {
		return horizons
	}
	interval := 24 * time.Hour / time.Duration(math.Round(day/gap))
	rounded := make([]time.Duration, len(horizons))
	for i, horizon := range horizons {
		rounded[i] = max(horizon.Round(interval), interval)
	}
	return slices.Compact(rounded)
}

// medianGap returns the median interval between the measurements of the last two days.
func (s *series) medianGap() float64 {
	var gaps []float64
	for i := len(s.at) - 1; i > 0 && s.at[i] > s.span()-2*day; i-- {
		gaps = append(gaps, s.at[i]-s.at[i-1])
	}
	return median(gaps)
}

// span returns the hours from the first to the last measurement.
func (s *series) span() float64 {
	if len(s.at) == 0 {
		return 0
	}
	return s.at[len(s.at)-1]
}

func (s *series) time(i int) time.Time {
	return s.first.Add(time.Duration(s.at[i] * float64(time.Hour)))
}

// valueAt returns the value "at" hours after the first measurement, interpolated from the
// measurements up to index last. It reports false if no measurement is within the
// tolerance of that time.
func (s *series) valueAt(at float64, last int) (float64, bool) {
	i, exact := slices.BinarySearch(s.at[:last+1], at)
	switch {
	case exact:
		return s.value[i], true
	case i == 0:
		return s.value[0], s.at[0]-at <= s.tolerance
	case i > last:
		return s.value[last], at-s.at[last] <= s.tolerance
	}
	before, after := at-s.at[i-1], s.at[i]-at
	if before+after <= 2*s.tolerance {
		return (s.value[i-1]*after + s.value[i]*before) / (before + after), true
	}
	if before < after {
		return s.value[i-1], before <= s.tolerance
	}
	return s.value[i], after <= s.tolerance
}

// window returns the measurement with index last and those taken up to the given number
// of hours before it.
func (s *series) window(hours float64, last int) (at, value []float64) {
	from, _ := slices.BinarySearch(s.at[:last+1], s.at[last]-hours)
	return s.at[from : last+1], s.value[from : last+1]
}

func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	middle := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[middle]
	}
	return (sorted[middle-1] + sorted[middle]) / 2
}
