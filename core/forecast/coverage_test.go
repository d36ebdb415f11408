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
// inside the prediction interval. A horizon is how far ahead a forecast looks. The random
// series come from generate_test.go.

const (
	forecastsPerGenerator = 120
	seed                  = 2026
	seriesDays            = 40 // length of a generated series
	maxHorizon            = 48 // in hours
)

var horizons = []time.Duration{6 * time.Hour, 24 * time.Hour, maxHorizon * time.Hour}

// maxWidth is the allowed median interval width for each generator, at each of the three
// horizons. It is a fraction of the series' spread (its maximum minus its minimum).
// Unpredictable series, such as "drain", may need the whole spread.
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
					median := widths[k][forecastsPerGenerator/2]
					t.Logf("%s ahead: %d of %d inside, median width %.2f of the spread", horizons[k], inside[k], forecastsPerGenerator, median)
					if inside[k]*100 < 80*forecastsPerGenerator {
						t.Errorf("%s ahead: %d of %d true values are in the interval, want at least 80%%", horizons[k], inside[k], forecastsPerGenerator)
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
	for range forecastsPerGenerator {
		values := gen.generate(r, seriesDays*24)
		// Forecast from a random hour that has at least three days of history before it and
		// the true values for all horizons after it.
		historyHours := 3*24 + r.IntN((seriesDays-3)*24-maxHorizon)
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
	for _, intervalHours := range []int{6, 12, 24} {
		for i, gen := range generators {
			inside := measureSparseCoverage(t, gen, rand.New(rand.NewPCG(seed+uint64(intervalHours), uint64(i))), intervalHours)
			t.Logf("%s, every %d hours: of %d inside, by hours ahead: %v", gen.name, intervalHours, forecastsPerGenerator, inside)
			for hours, n := range inside {
				if n*100 < 80*forecastsPerGenerator {
					t.Errorf("%s, every %d hours, %d hours ahead: %d of %d true values are in the interval, want at least 80%%", gen.name, intervalHours, hours, n, forecastsPerGenerator)
				}
			}
		}
	}
}

// measureSparseCoverage counts, by horizon in hours, how often the true value was in the
// prediction interval, if the history has one measurement every intervalHours.
func measureSparseCoverage(t *testing.T, gen generator, r *rand.Rand, intervalHours int) map[int]int {
	const week = 7 * 24
	inside := map[int]int{}
	for range forecastsPerGenerator {
		all := points(gen.generate(r, seriesDays*24))
		// The history ends at a random hour, with at least eight days before it and a week
		// of true values after it.
		last := 8*24 + r.IntN((seriesDays-8)*24-week)
		var history []forecast.Point
		for i := last; i >= 0; i -= intervalHours {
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
