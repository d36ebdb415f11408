package smdsexpand

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

const (
	horizon = 7 * day // how far ahead usage is forecast

	// With less history, a daily cycle cannot be told from growth.
	minSpan   = 2 * day
	minPoints = 8

	maxSpan   = 14 * day // older usage says little about the current trend
	maxPoints = 200      // the fit takes quadratic time

	// A group can have two thousand data sets, most of them nearly empty.
	maxForecasts = 100
)

// point is a number of used blocks at a time.
type point struct {
	at    time.Time
	value float64
}

// loadHistory reads the samples that earlier runs recorded, and forecasts the fullest
// data sets.
func loadHistory(ctx context.Context, querier mq.Querier, g *zos.Group, dataSets []*dataSet) {
	if g.Observed.IsZero() || len(dataSets) == 0 {
		return
	}
	type key struct{ kind, structure, owner string }
	series := map[key][]point{}
	selections := []mq.Selection{{Kind: zos.ExtentCount, Selector: mq.SelectBefore, Before: g.Observed}}
	fullest := fullestFirst(dataSets, maxForecasts)
	for _, d := range fullest {
		selections = append(selections, mq.Selection{Kind: zos.UsedBlocks, Selector: mq.SelectSeries, Library: d.Structure, Segment: d.Owner})
	}
	// A transcript may return other samples too.
	for s := range g.ReadSamples(ctx, querier, selections...) {
		if k := (key{s.Kind, s.Structure, s.Owner}); s.Value.Known && s.At.Before(g.Observed) && g.Observed.Sub(s.At) <= maxSpan {
			series[k] = append(series[k], point{s.At, float64(s.Value.Value)})
		}
	}
	byTime := func(a, b point) int { return a.at.Compare(b.at) }
	for _, d := range dataSets {
		if counts := series[key{zos.ExtentCount, d.Structure, d.Owner}]; len(counts) > 0 {
			d.previousExtents = zos.KnownNumber(int64(slices.MaxFunc(counts, byTime).value))
		}
	}
	for _, d := range fullest {
		if !d.Usage.Used.Known {
			continue
		}
		points := series[key{zos.UsedBlocks, d.Structure, d.Owner}]
		slices.SortStableFunc(points, byTime)
		d.history = thin(append(points, point{g.Observed, float64(d.Usage.Used.Value)}))
		d.forecast = forecast(d.history)
	}
}

// fullestFirst returns up to n data sets with the highest usage.
func fullestFirst(dataSets []*dataSet, n int) []*dataSet {
	sorted := slices.SortedStableFunc(slices.Values(dataSets), func(a, b *dataSet) int { return cmp.Compare(b.percentUsed.Value, a.percentUsed.Value) })
	return sorted[:min(len(sorted), n)]
}

// thin returns at most maxPoints evenly chosen points, including the last.
func thin(points []point) []point {
	step := (len(points) + maxPoints - 1) / maxPoints
	var kept []point
	for i := (len(points) - 1) % step; i < len(points); i += step {
		kept = append(kept, points[i])
	}
	return kept
}

// forecast fits a line to points, which are in time order, and returns its values at the
// last point and at the horizon. It returns nil if the history is too short.
//
// The slope is the median of the slopes between pairs of points (the Theil-Sen estimator),
// which ignores bursts. Only points that are about a whole number of days apart are
// paired, so that the daily cycle cancels out.
func forecast(points []point) []point {
	const tolerance = 90 * time.Minute
	if len(points) < minPoints {
		return nil
	}
	now := points[len(points)-1].at
	var slopes []float64 // per hour
	for i, a := range points {
		for _, b := range points[i+1:] {
			if gap := b.at.Sub(a.at); gap > day/2 && (gap-gap.Round(day)).Abs() <= tolerance {
				slopes = append(slopes, (b.value-a.value)/gap.Hours())
			}
		}
	}
	if now.Sub(points[0].at) < minSpan || len(slopes) == 0 {
		return nil
	}
	slope := quantile(slopes, 0.5)
	levels := make([]float64, len(points))
	for i, p := range points {
		levels[i] = p.value + slope*now.Sub(p.at).Hours()
	}
	level := quantile(levels, 0.9) // a data set must hold the daily peak, not the average
	return []point{{now, max(level, 0)}, {now.Add(horizon), max(level+slope*horizon.Hours(), 0)}}
}

// quantile sorts values and returns the one that the given fraction of them precedes.
func quantile(values []float64, fraction float64) float64 {
	slices.Sort(values)
	return values[int(fraction*float64(len(values)-1))]
}

// forecastBlocks returns the number of blocks that will be in use at the horizon.
func (d *dataSet) forecastBlocks() zos.Number {
	if d.forecast == nil {
		return zos.Number{}
	}
	return zos.KnownNumber(int64(min(d.forecast[1].value, maxPlausibleSize)))
}
