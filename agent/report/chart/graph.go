package chart

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
)

// Graph is the layout of a series chart. Its lines are SVG point lists in a box of 1000 by
// 1000, and vertical positions count from the top. Its text is not escaped.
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

// SeriesGraph lays out a series chart. It returns false if no value has a valid time.
func SeriesGraph(ch record.Chart) (Graph, bool) {
	samples := parseSamples(ch)
	if len(samples) == 0 {
		return Graph{}, false
	}
	p := newPlot(ch, samples, 0)
	step := roundStep((p.high - p.low) / 4)
	top := p.high + (p.high-p.low)/8 // leaves room for the label of the highest limit
	x := func(s sample) Percent { return PercentOf(float64(s.at.Unix()-p.first.Unix()), p.span) }
	y := func(value float64) Percent { return 100 - PercentOf(value-p.low, top-p.low) }
	point := func(s sample, value float64) string { return fmt.Sprintf("%.0f,%.0f", 10*x(s), 10*y(value)) }

	g := Graph{Title: ch.Title, Times: timeTicks(p.first, samples[len(samples)-1].at), Notes: seriesNotes(ch, samples)[1:]}
	var measured, forecast, upper, lower []string
	for _, s := range samples {
		low, high, isForecast := s.interval()
		if !isForecast {
			measured = append(measured, point(s, s.value.Value))
			g.NowX, g.NowY = x(s), y(s.value.Value)
			// The forecast and its band start at the last measurement.
			forecast, upper, lower = nil, nil, nil
		}
		forecast, upper, lower = append(forecast, point(s, s.value.Value)), append(upper, point(s, high)), append(lower, point(s, low))
	}
	g.Measured = strings.Join(measured, " ")
	if len(forecast) > 1 {
		slices.Reverse(lower)
		g.Forecast, g.Band = strings.Join(forecast, " "), strings.Join(slices.Concat(upper, lower), " ")
	}
	for i := range 6 {
		if value := (math.Ceil(p.low/step) + float64(i)) * step; value <= top {
			g.Values = append(g.Values, Tick{y(value), formatValue(value)})
		}
	}
	for i, limit := range ch.Limits {
		// Limits are often close to each other, so only the highest has its label above.
		isLower := slices.ContainsFunc(ch.Limits, func(other record.Limit) bool { return other.Value > limit.Value })
		g.Limits = append(g.Limits, LimitLine{Percent(1 + 40*(i/2%2)), y(limit.Value), cmp.Or(limit.Name, "limit") + " at " + formatValue(limit.Value), isLower})
	}
	return g, true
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
