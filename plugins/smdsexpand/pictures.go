package smdsexpand

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins"
)

// maxChartValues limits a chart to the newest samples.
const maxChartValues = 200

// charts returns usage and extent charts for the data sets with the most severe findings.
func charts(ctx context.Context, g *zos.Group, state groupState, c config) []plugins.Picture {
	selected := slices.Clone(state.dataSets)
	slices.SortStableFunc(selected, func(a, b *dataSetState) int {
		return cmp.Or(cmp.Compare(b.priority(), a.priority()), cmp.Compare(b.percentUsed.Value, a.percentUsed.Value))
	})
	selected = selected[:min(len(selected), int(c.charts))]
	state.history.loadSeries(ctx, selected, zos.UsedBlocks, zos.ExtentCount)
	var list []plugins.Picture
	for _, s := range selected {
		if p := s.usageChart(state.history.series, g.Observed); len(p.Values) > 1 {
			list = append(list, p)
		}
		if p := s.extentsChart(state.history.series, g.Observed, c.limits); varies(p.Values) {
			list = append(list, p)
		}
	}
	return list
}

// priority ranks a data set by its most severe finding.
func (s *dataSetState) priority() int {
	if !s.hasFindings {
		return -1
	}
	return int(s.worst)
}

func (s *dataSetState) usageChart(history series, now time.Time) plugins.Picture {
	p := plugins.Picture{Kind: plugins.PictureSeries, Title: dataSetKey(s.DataSet) + ": blocks in use", Unit: "blocks"}
	p.Values = chartValues(history.of(zos.UsedBlocks, s.DataSet), s.Usage.Used, now)
	for _, step := range s.outlook.forecast.Steps {
		p.Values = append(p.Values, plugins.PictureValue{At: step.At, Value: step.Middle, Forecast: true, Low: step.Low, High: step.High})
	}
	if s.outlook.hasForecast {
		p.Title += ", forecast by " + s.outlook.forecast.Method
	}
	if data := s.Usage.Data; data.Known {
		p.Limits = []plugins.PictureLimit{{Name: "expands", Value: float64(data.Value * expandPercent / 100)}, {Name: "full", Value: float64(data.Value)}}
	}
	return p
}

func (s *dataSetState) extentsChart(history series, now time.Time, l limits) plugins.Picture {
	p := plugins.Picture{Kind: plugins.PictureSeries, Title: dataSetKey(s.DataSet) + ": extents", Unit: "extents"}
	p.Values = chartValues(history.of(zos.ExtentCount, s.DataSet), zos.Number{Value: s.headroom.extents, Known: s.headroom.known}, now)
	for _, step := range s.outlook.forecast.Steps {
		if s.headroom.known && s.hasGrowth && s.size.Known && s.blockSize.Known {
			p.Values = append(p.Values, plugins.PictureValue{
				At: step.At, Value: s.extentsFor(step.Middle, 1), Forecast: true, Low: s.extentsFor(step.Low, 1), High: s.extentsFor(step.High, l.perExpansion),
			})
		}
	}
	if s.headroom.known {
		p.Limits = []plugins.PictureLimit{{Name: "limit", Value: float64(s.headroom.maxExtents)}}
	}
	return p
}

// extentsFor returns the extent count once the data set holds blocks, if each expansion
// takes perExpansion extents.
func (s *dataSetState) extentsFor(blocks float64, perExpansion int64) float64 {
	wanted := min(sizeToHold(totalSize(int64(blocks), s.blockSize.Value).Value), s.headroom.maxBytes)
	return float64(s.headroom.extents + perExpansion*s.growth.expansionsToExceed(s.size.Value, wanted-1))
}

// varies reports whether the values or their forecast change at all.
func varies(values []plugins.PictureValue) bool {
	return slices.ContainsFunc(values, func(v plugins.PictureValue) bool {
		return v.Value != values[0].Value || v.Forecast && v.High != values[0].Value
	})
}

// chartValues returns the samples followed by the current value.
func chartValues(samples []sample, current zos.Number, now time.Time) []plugins.PictureValue {
	if len(samples) > maxChartValues {
		samples = samples[len(samples)-maxChartValues:]
	}
	var values []plugins.PictureValue
	for _, sample := range samples {
		if now.IsZero() || sample.at.Before(now) {
			values = append(values, plugins.PictureValue{At: sample.at, Value: float64(sample.value)})
		}
	}
	if current.Known && !now.IsZero() {
		values = append(values, plugins.PictureValue{At: now, Value: float64(current.Value)})
	}
	return values
}
