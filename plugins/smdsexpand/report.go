package smdsexpand

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var gauges = []sdk.Gauge{
	{Kind: sdk.ObjectDataSet, Attribute: "used_blocks", History: zos.UsedBlocks},
	{Kind: sdk.ObjectDataSet, Attribute: "extents", History: zos.ExtentCount},
	{Kind: sdk.ObjectDataSet, Attribute: sdk.AttributeUsedPercent, Unit: sdk.UnitPercent, Trend: sdk.Trend{Name: "smds-use", Title: "Fullest SMDS", Full: 100}},
	{Kind: sdk.ObjectDataSet, Attribute: "extents_left", Metric: sdk.Metric{
		Name: "smds_extents_left", Label: "structure", Lowest: true,
		Help: "Fewest extents that a shared message data set of the structure can still add.",
	}},
}

// object returns the data set's report object.
func (d *dataSet) object() sdk.Object {
	attrs := recoverypoint.Attributes{}
	attrs.Add("name", d.Name)
	attrs.Add("status", string(d.Status))
	attrs.Add("access", d.Access)
	attrs.Add("dsexpand", d.expands.String())
	attrs.Add("expandst", d.expandStatus)
	for name, n := range map[string]zos.Number{
		"used_blocks": d.Usage.Used, "data_blocks": d.Usage.Data, sdk.AttributeUsedPercent: d.percentUsed, "messages": d.Usage.Messages,
		"forecast_blocks": d.forecastBlocks(), "block_bytes": d.blockSize, "buffers": d.buffers, "lowest_free": d.Buffers.LowestFree,
	} {
		attrs.AddNumber(name, n.Value, n.Known)
	}
	h := d.headroom
	attrs.AddNumber("extents", h.extents, h.known)
	attrs.AddNumber("extents_left", h.left, h.known)
	attrs.AddNumber("extents_limit", h.extents+h.left, h.known)
	if largest := d.guaranteedSize(); largest.Known {
		attrs.Add("size", humanize.Bytes(d.size.Value))
		attrs.Add("guaranteed_size", humanize.Bytes(largest.Value))
	}
	return sdk.Object{Kind: sdk.ObjectDataSet, Name: d.Structure, Owner: d.Owner, Attributes: attrs, Verdict: d.verdict(), Reason: string(d.whyCannotExpand())}
}

// verdict sums up the data set's findings about its space.
func (d *dataSet) verdict() string {
	has := func(code finding.Code) bool {
		return slices.ContainsFunc(d.findings, func(f finding.Finding) bool { return f.Code == code })
	}
	switch {
	case has(finding.StructureFailed):
		return "failed"
	case !d.percentUsed.Known:
		return "unknown"
	case has(finding.DataSetFull) && d.percentUsed.Value >= sizing.ExpandPercent:
		return "full"
	case has(finding.DataSetCapacityLow) || has(finding.ExpansionFailed):
		return "capacity low"
	case has(finding.DataSetFilling):
		return "filling"
	}
	return "ok"
}

// structureObject says which messages a structure offloads to its data sets now. The
// fuller it is, the smaller they are, and the faster the data sets fill.
func structureObject(s zos.Structure) sdk.Object {
	const disabledSize, disabledThreshold = 64 << 10, 100
	attrs := recoverypoint.Attributes{}
	attrs.Add(sdk.AttributeStatus, string(s.Status))
	attrs.AddNumber("size_used", s.SizeUsed.Value, s.SizeUsed.Known)
	attrs.AddNumber("entries_used", s.EntriesUsed.Value, s.EntriesUsed.Known)
	object := sdk.Object{Kind: sdk.ObjectStructure, Name: s.Name, Attributes: attrs, Verdict: "offloads large messages"}
	percent := s.UsedPercent().Value
	smallest := int64(disabledSize)
	for i, rule := range s.Defined.Rules {
		size := rule.Size
		threshold := rule.Threshold
		if s.Defined.Offload != "DB2" && size.Known && threshold.Known && size.Value < smallest && threshold.Value <= min(percent, disabledThreshold-1) {
			smallest = size.Value
			object.Verdict = "offload rule active"
			object.Reason = fmt.Sprintf("it is %d%% full: OFFLD%dSZ(%dK) OFFLD%[2]dTH(%[4]d)", percent, i+1, size.Value>>10, threshold.Value)
		}
	}
	return object
}

// charts returns the past and forecast usage of the fullest data sets.
func charts(dataSets []*dataSet) []sdk.Chart {
	const maxCharts = 6
	var list []sdk.Chart
	for _, d := range fullestFirst(dataSets, maxCharts) {
		if len(d.history) < 2 {
			continue
		}
		chart := sdk.Chart{Kind: sdk.ChartSeries, Title: d.key() + ": blocks in use", Unit: "blocks"}
		for _, p := range d.history {
			chart.Values = append(chart.Values, sdk.ChartValue{At: p.at, Value: p.value})
		}
		for _, p := range d.forecast {
			chart.Values = append(chart.Values, sdk.ChartValue{At: p.at, Value: p.value, Forecast: true, Low: p.value, High: p.value})
		}
		if blocks := float64(d.Usage.Data.Value); blocks > 0 {
			chart.Limits = []sdk.ChartLimit{{Name: "expands", Value: blocks * sizing.ExpandPercent / 100}, {Name: "full", Value: blocks}}
		}
		list = append(list, chart)
	}
	return list
}
