package forecast_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/forecast"
)

// Predict needs at least eight values that span at least two days. The helpers in
// generate_test.go make the histories: hourlyValues(n, f) returns f(0) to f(n-1), and
// points turns values into hourly measurements. The variable horizons lists how far ahead
// to predict.
func TestShortHistory(t *testing.T) {
	rising := func(h int) float64 { return float64(h) }
	cases := []struct {
		name       string
		history    []forecast.Point
		longEnough bool
	}{
		{"no values", nil, false},
		{"one value", points([]float64{1}), false},
		{"an hour less than two days", points(hourlyValues(48, rising)), false},
		{"two days", points(hourlyValues(49, rising)), true},
		{"seven values in a week", dailyPoints(7), false},
		{"eight values in eight days", dailyPoints(8), true},
		{"NaN is ignored", append(points([]float64{1, 2}), forecast.Point{At: start.AddDate(0, 0, 9), Value: math.NaN()}), false},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			_, err := forecast.Predict(c.history, horizons, forecast.Options{})
			var short *forecast.ShortHistoryError
			if c.longEnough != (err == nil) || err != nil && !errors.As(err, &short) {
				t.Errorf("got error %v; the history is long enough: %v", err, c.longEnough)
			}
		})
	}
}

// dailyPoints returns one measurement per day for the given number of days.
func dailyPoints(days int) []forecast.Point {
	var all []forecast.Point
	for d := range days {
		all = append(all, forecast.Point{At: start.AddDate(0, 0, d), Value: float64(d)})
	}
	return all
}

func TestNoiseFreeSeriesIsPredictedExactly(t *testing.T) {
	cases := []struct {
		name, method string
		value        func(h int) float64
	}{
		{"constant", "last value", func(int) float64 { return 42 }},
		{"growth", "daily growth", func(h int) float64 { return 10 + float64(h)/24 }},
		{"wave", "daily cycle", func(h int) float64 { return 40 + 20*math.Sin(2*math.Pi*float64(h)/24) }},
		{"wave with growth", "daily cycle with growth", func(h int) float64 { return 40 + float64(h)/24 + 20*math.Sin(2*math.Pi*float64(h)/24) }},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			f, err := forecast.Predict(points(hourlyValues(14*24, c.value)), horizons, forecast.Options{Ceiling: 100})
			if err != nil || f.Method != c.method {
				t.Fatalf("method %q, %v, want %q", f.Method, err, c.method)
			}
			for k, step := range f.Steps {
				want := c.value(14*24 - 1 + int(horizons[k].Hours()))
				if math.Abs(step.Middle-want) > 0.01 || step.High-step.Low > 0.1 || !step.At.Equal(f.From.At.Add(horizons[k])) {
					t.Errorf("%s ahead: %+v, want %.3f", horizons[k], step, want)
				}
			}
		})
	}
}

// A step is the prediction for one time: an interval from Low to High, and the expected
// value Middle. Reaches returns the times of the first step whose High reaches the limit
// and of the first step whose Middle does, or zero times if no step reaches the limit.
func TestReaches(t *testing.T) {
	f := forecast.Forecast{Steps: []forecast.Step{
		{At: start, Low: 10, Middle: 20, High: 30},
		{At: start.Add(time.Hour), Low: 20, Middle: 50, High: 91},
		{At: start.Add(2 * time.Hour), Low: 30, Middle: 90, High: 100},
	}}
	earliest, expected := f.Reaches(90)
	if !earliest.Equal(start.Add(time.Hour)) || !expected.Equal(start.Add(2*time.Hour)) {
		t.Errorf("Reaches(90) = %s, %s; want the times of the second and third steps", earliest, expected)
	}
	if earliest, expected = f.Reaches(101); !earliest.IsZero() || !expected.IsZero() {
		t.Errorf("Reaches(101) = %s, %s; want zero times", earliest, expected)
	}
}

// For any history, intervals are ordered and within the limits, and the order of the
// input does not matter.
func TestAnyHistory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var history []forecast.Point
		at := start
		for range rapid.IntRange(8, 80).Draw(t, "count") {
			at = at.Add(time.Duration(rapid.IntRange(1, 2000).Draw(t, "minutes")) * time.Minute)
			history = append(history, forecast.Point{At: at, Value: rapid.Float64Range(-1e6, 1e6).Draw(t, "value")})
		}
		unsortedHorizons := []time.Duration{48 * time.Hour, time.Hour, 24 * time.Hour}
		f, err := forecast.Predict(history, unsortedHorizons, forecast.Options{Floor: 0, Ceiling: 100})
		if err != nil {
			return
		}
		for _, step := range f.Steps {
			if !(0 <= step.Low && step.Low <= step.Middle && step.Middle <= step.High && step.High <= 100) {
				t.Fatalf("step %+v violates 0 <= Low <= Middle <= High <= 100", step)
			}
		}
		rand.New(rand.NewPCG(1, 2)).Shuffle(len(history), func(i, j int) { history[i], history[j] = history[j], history[i] })
		again, err := forecast.Predict(history, unsortedHorizons, forecast.Options{Floor: 0, Ceiling: 100})
		if err != nil || again.Method != f.Method || !slices.Equal(again.Steps, f.Steps) {
			t.Fatalf("shuffling the history changed the forecast from %+v to %+v, %v", f, again, err)
		}
	})
}

// BenchmarkPredict forecasts one series of 90 days, thinned out to one value per day
// before the last two days, as the ledger does. A queue-sharing group may have 2,000 such
// series.
func BenchmarkPredict(b *testing.B) {
	growthAndWave := generators[4]
	history := downsample(points(growthAndWave.generate(rand.New(rand.NewPCG(1, 2)), 90*24)))
	for b.Loop() {
		if _, err := forecast.Predict(history, horizons, forecast.Options{Ceiling: 100}); err != nil {
			b.Fatal(err)
		}
	}
}
