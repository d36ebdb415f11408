package chart

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// Graph is the layout of a series chart. Its lines are SVG point lists in a box of 1000 by
// 1000, and vertical positions count from the top.
type Graph struct {
	Title                    string
	Measured, Forecast, Band string
	NowX, NowY               Percent // the last measurement, if Measured is set
	Times, Values            []Tick
	Limits                   []LimitLine
	Notes                    []string
}

// LimitLine is a horizontal line in a [Graph]. X is the position of its label.
type LimitLine struct {
	X, Y       Percent
	Label      string
	LabelBelow bool
}

// SeriesGraph lays out a series chart. It returns false if the chart has no values.
func SeriesGraph(ch sdk.Chart) (Graph, bool) {
	if len(ch.Values) == 0 {
		return Graph{}, false
	}
	values := slices.SortedStableFunc(slices.Values(ch.Values), func(a, b sdk.ChartValue) int { return a.At.Compare(b.At) })
	last := values[len(values)-1]
	axis := timeAxis{values[0].At, last.At}
	low, high := valueRange(ch)
	top := high + (high-low)/8 // leaves room for the label of the highest limit
	y := func(value float64) Percent { return 100 - PercentOf(value-low, top-low) }
	point := func(v sdk.ChartValue, value float64) string {
		return fmt.Sprintf("%.0f,%.0f", 10*axis.position(v.At), 10*y(value))
	}

	g := Graph{Title: ch.Title, Times: axis.ticks()}
	var measured, forecast, upper, lower []string
	for _, v := range values {
		if !v.Forecast {
			measured = append(measured, point(v, v.Value))
			g.NowX = axis.position(v.At)
			g.NowY = y(v.Value)
			g.Notes = []string{LastMeasured(v.Value, ch.Unit, v.At.In(axis.from.Location()))}
			// The forecast and its band start at the last measurement.
			forecast = nil
			upper = nil
			lower = nil
			v.Low = v.Value
			v.High = v.Value
		}
		forecast = append(forecast, point(v, v.Value))
		upper = append(upper, point(v, v.High))
		lower = append(lower, point(v, v.Low))
	}
	g.Measured = strings.Join(measured, " ")
	if last.Forecast {
		g.Forecast = strings.Join(forecast, " ")
		note := fmt.Sprintf("Forecast for %s: %s", axis.label(last.At), formatValue(last.Value))
		if last.Low < last.High {
			slices.Reverse(lower)
			g.Band = strings.Join(slices.Concat(upper, lower), " ")
			note += fmt.Sprintf(", between %s and %s", formatValue(last.Low), formatValue(last.High))
		}
		g.Notes = append(g.Notes, note+".")
	}
	step := roundStep((high - low) / 4)
	for i := range 6 {
		if value := (math.Ceil(low/step) + float64(i)) * step; value <= top {
			g.Values = append(g.Values, Tick{y(value), formatValue(value)})
		}
	}
	for i, limit := range ch.Limits {
		// Limits are often close to each other, so only the highest has its label above.
		isLower := slices.ContainsFunc(ch.Limits, func(other sdk.ChartLimit) bool { return other.Value > limit.Value })
		g.Limits = append(g.Limits, LimitLine{Percent(1 + 40*(i/2%2)), y(limit.Value), cmp.Or(limit.Name, "limit") + " at " + formatValue(limit.Value), isLower})
	}
	return g, true
}

// LastMeasured returns the note that gives the newest value of a graph.
func LastMeasured(value float64, unit string, at time.Time) string {
	return fmt.Sprintf("Last measured: %s at %s.", strings.TrimSpace(formatValue(value)+" "+unit), at.Format(labelLayout))
}

// valueRange returns the range of the vertical axis, which includes 0 and is not empty.
func valueRange(ch sdk.Chart) (low, high float64) {
	for _, v := range ch.Values {
		low = min(low, v.Value, v.Low)
		high = max(high, v.Value, v.High)
	}
	for _, limit := range ch.Limits {
		low = min(low, limit.Value)
		high = max(high, limit.Value)
	}
	if high == low {
		high = 1
	}
	return low, high
}

// roundStep rounds a positive number up to 1, 2 or 5 times a power of ten.
func roundStep(step float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(step)))
	for _, factor := range []float64{1, 2, 5} {
		if step <= factor*power {
			return factor * power
		}
	}
	return 10 * power
}

// formatValue formats a number briefly enough for the margin of a graph.
func formatValue(v float64) string {
	switch size := math.Abs(v); {
	case size >= 1e7 && size < 1e13:
		return strconv.FormatFloat(v/1e6, 'f', 0, 64) + "M"
	case size >= 100 && size < 1e7:
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', 4, 64)
}
