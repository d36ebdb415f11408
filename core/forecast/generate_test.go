package forecast_test

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/mqhk/mqhk/core/forecast"
)

// generator produces a random hourly series of data set usage in percent.
type generator struct {
	name     string
	generate func(r *rand.Rand, hours int) []float64
}

var generators = []generator{
	{"growth", func(r *rand.Rand, hours int) []float64 {
		rate, noise := between(r, 0.01, 0.06), between(r, 0.1, 0.8)
		return hourlyValues(hours, func(h int) float64 { return 10 + rate*float64(h) + noise*r.NormFloat64() })
	}},
	{"wave", func(r *rand.Rand, hours int) []float64 {
		wave := dailyCycle(r, 10, 30)
		return hourlyValues(hours, func(h int) float64 { return 40 + wave(h) })
	}},
	{"burst", func(r *rand.Rand, hours int) []float64 { return bursts(r, hours, 8) }},
	{"drain", drains},
	{"growth and wave", func(r *rand.Rand, hours int) []float64 {
		rate, wave := between(r, 0.01, 0.05), dailyCycle(r, 5, 15)
		return hourlyValues(hours, func(h int) float64 { return 25 + rate*float64(h) + wave(h) })
	}},
	{"wave and bursts", func(r *rand.Rand, hours int) []float64 {
		wave, burst := dailyCycle(r, 5, 15), bursts(r, hours, 0)
		return hourlyValues(hours, func(h int) float64 { return 30 + wave(h) + burst[h] })
	}},
	{"level shifts", func(r *rand.Rand, hours int) []float64 {
		level, noise := between(r, 20, 40), between(r, 0.3, 1)
		return hourlyValues(hours, func(int) float64 {
			if r.Float64() < 1.0/72 {
				level = min(max(level+between(r, -15, 15), 5), 90)
			}
			return level + noise*r.NormFloat64()
		})
	}},
	{"random walk", func(r *rand.Rand, hours int) []float64 {
		level, step := between(r, 30, 60), between(r, 0.3, 1)
		return hourlyValues(hours, func(int) float64 {
			level += step * r.NormFloat64()
			return level
		})
	}},
}

// between returns a random number from low to high.
func between(r *rand.Rand, low, high float64) float64 { return low + (high-low)*r.Float64() }

// hourlyValues returns value(h) for each hour h, limited to the range 0 to 100.
func hourlyValues(hours int, value func(h int) float64) []float64 {
	values := make([]float64, hours)
	for h := range values {
		values[h] = math.Min(math.Max(value(h), 0), 100)
	}
	return values
}

// dailyCycle returns a noisy sine wave with a period of one day. Its amplitude is chosen
// between low and high, and varies a little from day to day.
func dailyCycle(r *rand.Rand, low, high float64) func(h int) float64 {
	height, phase, noise := between(r, low, high), between(r, 0, 24), between(r, 0.3, 1.5)
	today := 1.0
	return func(h int) float64 {
		if h%24 == 0 {
			today = between(r, 0.85, 1.15)
		}
		return today*height*math.Sin(2*math.Pi*(float64(h)+phase)/24) + noise*r.NormFloat64()
	}
}

// bursts generates a constant base level with about two random bursts per three days.
// Each burst decays exponentially.
func bursts(r *rand.Rand, hours int, base float64) []float64 {
	noise, decay := between(r, 0.2, 0.8), between(r, 0.6, 0.9)
	above := 0.0
	return hourlyValues(hours, func(int) float64 {
		above *= decay
		if r.Float64() < 1.0/36 {
			above += between(r, 10, 50)
		}
		return base + above + noise*math.Abs(r.NormFloat64())
	})
}

// drains generates backlogs that fill within an hour and drain steadily for days.
func drains(r *rand.Rand, hours int) []float64 {
	rate, noise := between(r, 0.4, 1.2), between(r, 0.1, 0.5)
	level := between(r, 40, 80)
	return hourlyValues(hours, func(int) float64 {
		level = max(0, level-rate)
		if level == 0 && r.Float64() < 0.1 {
			level = between(r, 40, 90)
		}
		return level + noise*math.Abs(r.NormFloat64())
	})
}

// start is the time of the first measurement of every test series.
var start = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// points turns values into hourly measurements that begin at start.
func points(values []float64) []forecast.Point {
	all := make([]forecast.Point, len(values))
	for h, value := range values {
		all[h] = forecast.Point{At: start.Add(time.Duration(h) * time.Hour), Value: value}
	}
	return all
}

// downsample keeps all values of the last two days (forecast.MinSpan) and only the noon
// value of each earlier day, as the ledger thins out old measurements.
func downsample(all []forecast.Point) []forecast.Point {
	var kept []forecast.Point
	recent := all[len(all)-1].At.Add(-forecast.MinSpan)
	for i, p := range all {
		if !p.At.Before(recent) || i%24 == 12 {
			kept = append(kept, p)
		}
	}
	return kept
}
