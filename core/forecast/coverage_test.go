package forecast_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/forecast"
)

// These tests measure coverage in the statistical sense: how often the true value lies
// inside the prediction interval. The random series come from generate_test.go.

const (
	samples    = 120 // forecasts per generator
	seed       = 2026
	days       = 40 // length of a generated series
	maxHorizon = 48 // in hours
)

var horizons = []time.Duration{6 * time.Hour, 24 * time.Hour, maxHorizon * time.Hour}

// maxWidth is the allowed median interval width for each generator, at each of the three
// horizons, as a fraction of the series' range. Unpredictable series, such as refilled
// backlogs, may need the whole range.
var maxWidth = map[string][3]float64{
	"growth":          {0.3, 0.3, 0.3},
	"wave":            {0.4, 0.3, 0.3},
	"growth and wave": {0.4, 0.3, 0.3},
	"burst":           {0.9, 0.95, 0.95},
	"wave and bursts": {0.9, 0.95, 0.95},
	"drain":           {0.95, 1.15, 1.15},
	"level shifts":    {0.8, 1.05, 1.2},
	"random walk":     {0.5, 0.85, 1.1},
}

// For each generator and horizon, at least 80% of the true values lie in the interval,
// and the interval is not too wide.
func TestCoverage(t *testing.T) {
	if testing.Short() {
		t.Skip("slow and sequential")
	}
	for _, downsampled := range []bool{false, true} {
		for i, gen := range generators {
			t.Run(fmt.Sprintf("%s, downsampled %v", gen.name, downsampled), func(t *testing.T) {
				inside, widths := measureCoverage(t, gen, rand.New(rand.NewPCG(seed, uint64(i))), downsampled)
				for k, bound := range maxWidth[gen.name] {
					slices.Sort(widths[k])
					median := widths[k][samples/2]
					t.Logf("%s ahead: %d of %d inside, median width %.2f of the spread", horizons[k], inside[k], samples, median)
					if inside[k]*100 < 80*samples {
						t.Errorf("%s ahead: %d of %d true values are in the interval, want at least 80%%", horizons[k], inside[k], samples)
					}
					if median > bound {
						t.Errorf("%s ahead: the median width is %.2f of the spread, more than %.2f", horizons[k], median, bound)
					}
				}
			})
		}
	}
}

// measureCoverage forecasts many generated series and returns, per horizon, how often the
// true value was in the interval and the relative interval widths.
func measureCoverage(t *testing.T, gen generator, r *rand.Rand, downsampled bool) (inside [3]int, widths [3][]float64) {
	for range samples {
		values := gen.generate(r, days*24)
		historyHours := 3*24 + r.IntN((days-3)*24-maxHorizon)
		history := points(values[:historyHours])
		if downsampled {
			history = downsample(history)
		}
		f, err := forecast.Predict(history, horizons, forecast.Options{Ceiling: 100})
		if err != nil {
			t.Fatal(err)
		}
		spread := slices.Max(values[:historyHours]) - slices.Min(values[:historyHours])
		for k, step := range f.Steps {
			truth := values[historyHours-1+int(horizons[k].Hours())]
			if step.Low <= truth && truth <= step.High {
				inside[k]++
			}
			widths[k] = append(widths[k], (step.High-step.Low)/spread)
		}
	}
	return inside, widths
}

// At least 80% of the true values also lie in the interval if the measurements are 6, 12
// or 24 hours apart, and up to a week ahead.
func TestCoverageOfSparseSeries(t *testing.T) {
	if testing.Short() {
		t.Skip("slow and sequential")
	}
	for _, every := range []int{6, 12, 24} {
		for i, gen := range generators {
			inside := measureSparseCoverage(t, gen, rand.New(rand.NewPCG(seed+uint64(every), uint64(i))), every)
			t.Logf("%s, every %d hours: of %d inside, by hours ahead: %v", gen.name, every, samples, inside)
			for hours, n := range inside {
				if n*100 < 80*samples {
					t.Errorf("%s, every %d hours, %d hours ahead: %d of %d true values are in the interval, want at least 80%%", gen.name, every, hours, n, samples)
				}
			}
		}
	}
}

// measureSparseCoverage counts, by horizon in hours, how often the true value was in the
// interval, with a measurement every given number of hours.
func measureSparseCoverage(t *testing.T, gen generator, r *rand.Rand, every int) map[int]int {
	const week = 7 * 24
	inside := map[int]int{}
	for range samples {
		all := points(gen.generate(r, days*24))
		last := 8*24 + r.IntN((days-8)*24-week)
		var history []forecast.Point
		for i := last; i >= 0; i -= every {
			history = append(history, all[i])
		}
		f, err := forecast.Predict(history, append(slices.Clone(horizons), week*time.Hour), forecast.Options{Ceiling: 100})
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range f.Steps {
			hours, hit := int(step.At.Sub(f.From.At).Round(time.Hour).Hours()), 0
			if truth := all[last+hours].Value; step.Low <= truth && truth <= step.High {
				hit = 1
			}
			inside[hours] += hit
		}
	}
	return inside
}
