package web

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxGraphsPerTrend limits the objects that get a chart, because a group can have 63 structures.
const maxGraphsPerTrend = 4

// trendGauges returns the gauges that are charted: those of the log, and then those that plugins
// have declared in runs, which are newest first.
func trendGauges(d *disk.Space, runs []*fleet.Run) []sdk.Gauge {
	diskUse := sdk.Gauge{Unit: sdk.UnitBytes, Trend: sdk.Trend{Name: ledger.DiskUsed, Title: "Peak disk use"}}
	if d != nil {
		diskUse.Trend.Full = d.Size
	}
	gauges := []sdk.Gauge{diskUse, {Unit: sdk.UnitBytes, Trend: sdk.Trend{Name: ledger.LogSize, Title: "Peak log size"}}}

	declared := map[string]sdk.Gauge{}
	for _, r := range slices.Backward(runs) {
		for _, g := range r.Gauges {
			declared[g.Trend.Name] = g
		}
	}
	for _, name := range slices.Sorted(maps.Keys(declared)) {
		if name != "" && name != ledger.DiskUsed && name != ledger.LogSize {
			gauges = append(gauges, declared[name])
		}
	}
	return gauges
}

// graphs returns the charts of a target. Of its objects, those with the highest values are shown.
func (h *handler) graphs(ctx context.Context, t targetSummary, runs []*fleet.Run) (graphs []chart.Graph, err error) {
	for _, g := range trendGauges(t.Disk, runs) {
		samples, err := h.daemon.Ledger().Trends(ctx, t.Name, g.Trend.Name)
		if err != nil {
			return nil, err
		}
		all := repeat.Group(samples, func(s ledger.Sample) string { return s.Object })
		slices.SortStableFunc(all, func(a, b []ledger.Sample) int { return cmp.Compare(b[len(b)-1].Value, a[len(a)-1].Value) })
		for _, series := range all[:min(len(all), maxGraphsPerTrend)] {
			if len(series) > 1 {
				graphs = append(graphs, newGraph(g, series, t))
			}
		}
	}
	return graphs, nil
}

// newGraph returns the chart of one object's samples.
func newGraph(g sdk.Gauge, series []ledger.Sample, t targetSummary) chart.Graph {
	highest := slices.MaxFunc(series, func(a, b ledger.Sample) int { return cmp.Compare(a.Value, b.Value) })
	unit, divisor := chartUnit(g.Unit, cmp.Or(g.Trend.Full, highest.Value))
	ch := sdk.Chart{Title: g.Trend.Title, Unit: unit}
	if highest.Object != "" {
		ch.Title += " of " + highest.Object
	}
	if unit != "" {
		ch.Title += " (" + unit + ")"
	}
	if g.Trend.Full != 0 {
		ch.Limits = []sdk.ChartLimit{{Name: "full", Value: float64(g.Trend.Full) / divisor}}
	}
	scale := func(value int64) float64 { return math.Round(100*float64(value)/divisor) / 100 }
	for _, s := range series {
		ch.Values = append(ch.Values, sdk.ChartValue{At: s.At, Value: scale(s.Value)})
	}
	graph, _ := chart.SeriesGraph(ch) // it has values

	// The samples of these trends are from before the clean-up, so the last one is not the present value.
	last := series[len(series)-1]
	peaks := fmt.Sprintf("The line shows the peaks, before each clean-up. The latest was %g %s.", scale(last.Value), unit)
	switch name := g.Trend.Name; {
	case name == ledger.DiskUsed && t.Disk != nil:
		graph.Notes = []string{chart.LastMeasured(scale(t.Disk.Used()), unit, t.Observed.UTC()), peaks}
	case name == ledger.LogSize && t.LogBytes != 0:
		graph.Notes = []string{chart.LastMeasured(scale(t.LogBytes), unit, last.At), peaks}
	case name == ledger.DiskUsed, name == ledger.LogSize:
		graph.Notes = []string{peaks}
	}
	return graph
}

// chartUnit returns the unit in which values up to highest are shown, and its size.
func chartUnit(unit sdk.Unit, highest int64) (name string, size float64) {
	switch {
	case unit == sdk.UnitPercent:
		return "%", 1
	case unit == sdk.UnitAge:
		return "hours", time.Hour.Seconds()
	case unit == sdk.UnitBytes && highest < 1<<30:
		return "MiB", 1 << 20
	case unit == sdk.UnitBytes:
		return "GiB", 1 << 30
	}
	return "", 1
}
