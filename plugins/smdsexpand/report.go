package smdsexpand

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file builds the objects and charts that describe shared message data sets and
// their structures in the report. growth.go explains extents and expansion, and
// offload.go the offload rules.

// Kinds of report object. The agent stores some attributes of these objects as samples,
// from which later runs forecast usage. Those attributes must therefore be plain numbers:
// used_blocks, data_blocks, extents, hi_a_rba (allocated bytes) and lowest_free for a
// data set, and size_used and entries_used for a structure.
const (
	dataSetKind   = "data-set"
	structureKind = "structure"
)

// objects returns the data sets, followed by their structures.
func objects(state groupState, c config) []sdk.Object {
	list := make([]sdk.Object, 0, len(state.dataSets)+len(state.structures))
	for _, s := range state.dataSets {
		verdict, reason := s.verdict(c)
		list = append(list, sdk.Object{Kind: dataSetKind, Name: s.Structure, Owner: s.Owner, Attributes: s.attributes(c), Verdict: verdict, Reason: reason})
	}
	for _, s := range state.structures {
		list = append(list, structureObject(s))
	}
	return list
}

// attributes returns the attributes of a data set's report object, omitting unknown ones.
func (s *dataSetState) attributes(c config) map[string]string {
	attrs := map[string]string{"status": string(s.Status), "access": s.Access, "name": s.Name, "dsexpand": s.expands.String(), "expandst": s.expandStatus()}
	addNumber := func(name string, n zos.Number) {
		if n.Known {
			attrs[name] = strconv.FormatInt(n.Value, 10)
		}
	}
	addNumber("used_blocks", s.Usage.Used)
	addNumber("data_blocks", s.Usage.Data)
	addNumber("total_blocks", s.Usage.Total)
	addNumber("used_percent", s.percentUsed)
	addNumber("messages", s.Usage.Messages)
	addNumber("block_bytes", s.blockSize)
	addNumber("buffers", s.pool.buffers)
	addNumber("buffer_bytes", s.pool.storage())
	addNumber("lowest_free", s.pool.lowestFree)
	addNumber("wait_percent", s.pool.waitPercent)
	if s.Catalog != nil && s.Catalog.Allocated.Known {
		attrs["hi_a_rba"] = strconv.FormatInt(s.Catalog.Allocated.Value, 10)
	}
	if s.headroom.known {
		attrs["extents"] = strconv.FormatInt(s.headroom.extents, 10)
		attrs["extents_left"] = strconv.FormatInt(s.headroom.left, 10)
		attrs["extents_limit"] = fmt.Sprintf("%d (%s)", s.headroom.maxExtents, s.headroom.extentLimitText)
		attrs["expansions_left"] = fmt.Sprintf("%d to %d", s.headroom.minExpansions(c.limits), s.headroom.maxExpansions(c.limits))
	}
	if s.hasGrowth && s.size.Known {
		attrs["next_expansion"] = humanize.Bytes(s.growth.NextIncrement(s.size.Value))
		if s.headroom.known {
			attrs["largest"] = humanize.Bytes(s.headroom.guaranteedSize(c.limits, s.growth, s.size.Value))
		}
	}
	if s.Usage.Used.Known || s.outlook.hasForecast {
		attrs["forecast"] = s.outlook.String()
	}
	attrs["connections"] = s.describeConnections()
	for name, value := range attrs {
		if value == "" {
			delete(attrs, name)
		}
	}
	return attrs
}

func (s *dataSetState) describeConnections() string {
	if len(s.Connections) == 0 {
		return ""
	}
	usable := 0
	for _, c := range s.Connections {
		if !c.IsUnusable() {
			usable++
		}
	}
	return fmt.Sprintf("%d of %d usable", usable, len(s.Connections))
}

// verdict returns the verdict and reason of a data set's report object. The cases are
// ordered from most to least severe.
func (s *dataSetState) verdict(c config) (verdict, reason string) {
	whyCannotExpand := s.expansionBlocker()
	switch expected, mustGrow := s.expectedDemand(c); {
	case s.hasFailed():
		return "failed", "its messages cannot be read"
	case !s.percentUsed.Known:
		return "not-known", "usage is unknown"
	case s.percentUsed.Value >= sizing.ExpandPercent && whyCannotExpand != "":
		return "full", whyCannotExpand
	// The last expansion failed, or the data set has reached its maximum size.
	case s.expandStatus() == "FAILED" || s.expandStatus() == "MAXIMUM":
		return "stuck", whyCannotExpand
	case mustGrow && s.headroom.known && !expected.fits:
		return "runs-out", expected.String()
	case s.percentUsed.Value >= sizing.ExpandPercent:
		return "expands", s.describeNextExpansion()
	case s.percentUsed.Value >= c.fullPercent:
		return "filling", s.describeNextExpansion()
	case mustGrow && s.headroom.known:
		return "grows", expected.String()
	case s.headroom.known && s.headroom.left <= c.fewExtents:
		return "few-extents", s.describeExtentLimit(c.limits)
	case !s.headroom.known:
		return "fits", "for now; its extent count is unknown"
	}
	return "fits", ""
}

func structureObject(s structureState) sdk.Object {
	attrs := map[string]string{}
	addNumber := func(name string, n zos.Number) {
		if n.Known {
			attrs[name] = strconv.FormatInt(n.Value, 10)
		}
	}
	offload := offloadStateOf(*s.Structure)
	addNumber("size_used", s.SizeUsed)
	addNumber("entries_used", s.EntriesUsed)
	addNumber("entries_max", s.EntriesMax)
	addNumber("size_max_kb", s.SizeMaxKB)
	addNumber("fill_percent", offload.percentUsed)
	attrs["offloaded_now"], attrs["offload_next"] = offload.describeActive(), offload.describeNext()
	if when := s.describeNextRuleForecast(offload); when != "" {
		attrs["offload_next_when"] = when
	}
	attrs["in_data_sets"] = recoverypoint.BytesRoundedUp(s.usedBytes)
	if s.OffloadUse != "" {
		attrs["offlduse"] = s.OffloadUse
	}
	if s.Status != "" {
		attrs["status"] = string(s.Status)
	}
	verdict := "offloads"
	if offload.active != nil { // an offload rule is in effect
		verdict = "offloads-more"
	}
	return sdk.Object{Kind: structureKind, Name: s.Name, Attributes: attrs, Verdict: verdict}
}

// maxChartValues limits a chart to the newest samples.
const maxChartValues = 200

// charts returns usage and extent charts for the data sets with the most severe findings.
func charts(ctx context.Context, g *zos.Group, state groupState, c config) []sdk.Chart {
	selected := slices.Clone(state.dataSets)
	slices.SortStableFunc(selected, func(a, b *dataSetState) int {
		return cmp.Or(cmp.Compare(b.chartPriority(), a.chartPriority()), cmp.Compare(b.percentUsed.Value, a.percentUsed.Value))
	})
	selected = selected[:min(len(selected), int(c.charts))]
	state.history.loadSeries(ctx, selected, zos.UsedBlocks, zos.ExtentCount)
	var list []sdk.Chart
	for _, s := range selected {
		if chart := s.usageChart(state.history.seriesMap, g.Observed); len(chart.Values) > 1 {
			list = append(list, chart)
		}
		if chart := s.extentsChart(state.history.seriesMap, g.Observed, c.limits); varies(chart.Values) {
			list = append(list, chart)
		}
	}
	return list
}

// chartPriority ranks a data set by its most severe finding.
func (s *dataSetState) chartPriority() int {
	if !s.hasFindings {
		return -1
	}
	return int(s.maxSeverity)
}

// usageChart returns a chart of the data set's used blocks, past and forecast.
func (s *dataSetState) usageChart(history seriesMap, now time.Time) sdk.Chart {
	chart := sdk.Chart{Kind: sdk.ChartSeries, Title: dataSetKey(s.DataSet) + ": blocks in use", Unit: "blocks"}
	chart.Values = chartValues(history.forDataSet(zos.UsedBlocks, s.DataSet), s.Usage.Used, now)
	for _, step := range s.outlook.forecast.Steps {
		chart.Values = append(chart.Values, sdk.ChartValue{At: step.At, Value: step.Middle, Forecast: true, Low: step.Low, High: step.High})
	}
	if s.outlook.hasForecast {
		chart.Title += ", forecast by " + s.outlook.forecast.Method
	}
	if data := s.Usage.Data; data.Known {
		chart.Limits = []sdk.ChartLimit{{Name: "expands", Value: float64(data.Value * sizing.ExpandPercent / 100)}, {Name: "full", Value: float64(data.Value)}}
	}
	return chart
}

// extentsChart returns a chart of the data set's number of extents, past and forecast.
func (s *dataSetState) extentsChart(history seriesMap, now time.Time, l limits) sdk.Chart {
	chart := sdk.Chart{Kind: sdk.ChartSeries, Title: dataSetKey(s.DataSet) + ": extents", Unit: "extents"}
	chart.Values = chartValues(history.forDataSet(zos.ExtentCount, s.DataSet), zos.Number{Value: s.headroom.extents, Known: s.headroom.known}, now)
	// The forecast is in blocks. Its middle and low values assume one extent per
	// expansion, and its high value the maximum number.
	for _, step := range s.outlook.forecast.Steps {
		if s.headroom.known && s.hasGrowth && s.size.Known && s.blockSize.Known {
			chart.Values = append(chart.Values, sdk.ChartValue{
				At: step.At, Value: s.extentsFor(step.Middle, 1), Forecast: true, Low: s.extentsFor(step.Low, 1), High: s.extentsFor(step.High, l.maxExtentsPerExpansion),
			})
		}
	}
	if s.headroom.known {
		chart.Limits = []sdk.ChartLimit{{Name: "limit", Value: float64(s.headroom.maxExtents)}}
	}
	return chart
}

// extentsFor returns the number of extents that the data set will have once it holds the
// given number of blocks, if each expansion takes perExpansion extents.
func (s *dataSetState) extentsFor(blocks float64, perExpansion int64) float64 {
	wanted := min(sizing.SizeToHold(totalSize(int64(blocks), s.blockSize.Value).Value), s.headroom.maxBytes)
	return float64(s.headroom.extents + perExpansion*s.growth.ExpansionsToExceed(s.size.Value, wanted-1))
}

// varies reports whether the values or their forecast change at all.
func varies(values []sdk.ChartValue) bool {
	return slices.ContainsFunc(values, func(v sdk.ChartValue) bool {
		return v.Value != values[0].Value || v.Forecast && v.High != values[0].Value
	})
}

// chartValues returns the samples followed by the current value.
func chartValues(samples []sample, current zos.Number, now time.Time) []sdk.ChartValue {
	if len(samples) > maxChartValues {
		samples = samples[len(samples)-maxChartValues:]
	}
	var values []sdk.ChartValue
	for _, sample := range samples {
		if now.IsZero() || sample.at.Before(now) {
			values = append(values, sdk.ChartValue{At: sample.at, Value: float64(sample.value)})
		}
	}
	if current.Known && !now.IsZero() {
		values = append(values, sdk.ChartValue{At: now, Value: float64(current.Value)})
	}
	return values
}
