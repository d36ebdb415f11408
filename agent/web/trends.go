package web

import (
	"cmp"
	"context"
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
			if graph, ok := chart.SeriesGraph(newChart(g, series)); ok && len(series) > 1 {
				graphs = append(graphs, graph)
			}
		}
	}
	return graphs, nil
}

// newChart returns the chart of one object's samples.
func newChart(g sdk.Gauge, series []ledger.Sample) sdk.Chart {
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
	for _, s := range series {
		ch.Values = append(ch.Values, sdk.ChartValue{At: s.At, Value: math.Round(100*float64(s.Value)/divisor) / 100})
	}
	return ch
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
