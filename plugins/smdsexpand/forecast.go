package smdsexpand

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/forecast"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// maxForecasts limits the forecasts per plan to the data sets with the highest peak
// usage. A group can have two thousand, most of them nearly empty.
const maxForecasts = 100

// outlook is a usage forecast, or the reason why there is none.
type outlook struct {
	hasForecast  bool
	forecast     forecast.Forecast
	reason       string // why there is no forecast
	lacksHistory bool
}

// forecastPoints returns the samples followed by the current value.
func forecastPoints(samples []sample, current zos.Number, now time.Time) []forecast.Point {
	points := make([]forecast.Point, 0, len(samples)+1)
	for _, sample := range samples {
		points = append(points, forecast.Point{At: sample.at, Value: float64(sample.value)})
	}
	if current.Known && !now.IsZero() {
		points = append(points, forecast.Point{At: now, Value: float64(current.Value)})
	}
	return points
}

// forecastDataSet forecasts the used blocks. There is no ceiling, since the data set can
// expand.
func (s series) forecastDataSet(d zos.DataSet, now time.Time, horizon time.Duration) outlook {
	samples := s.of(zos.UsedBlocks, d)
	if len(samples) == 0 {
		return outlook{reason: "too little history: no samples from earlier runs", lacksHistory: true}
	}
	return newOutlook(forecastPoints(samples, d.Usage.Used, now), horizon, forecast.Options{})
}

// forecastStructure forecasts a structure's usage in percent.
func (s series) forecastStructure(structure zos.Structure, now time.Time, horizon time.Duration) outlook {
	samples := s[seriesKey{zos.StructureUsed, structure.Name, ""}]
	if len(samples) == 0 {
		return outlook{reason: "no samples from earlier runs"}
	}
	return newOutlook(forecastPoints(samples, structure.SizeUsed, now), horizon, forecast.Options{Ceiling: 100})
}

func newOutlook(history []forecast.Point, horizon time.Duration, options forecast.Options) outlook {
	result, err := forecast.Predict(history, forecastSteps(horizon), options)
	if tooLittle := new(forecast.ShortHistoryError); errors.As(err, &tooLittle) {
		return outlook{reason: err.Error(), lacksHistory: true}
	}
	if err != nil {
		return outlook{reason: err.Error()}
	}
	return outlook{hasForecast: true, forecast: result}
}

// forecastSteps returns the lead times to forecast. There are few because each is
// expensive.
func forecastSteps(horizon time.Duration) []time.Duration {
	var list []time.Duration
	for _, lead := range []time.Duration{6 * time.Hour, day, 2 * day} {
		if lead < horizon {
			list = append(list, lead)
		}
	}
	return append(list, horizon)
}

// upperBound returns the highest value of the prediction intervals, or 0 if there is no
// forecast.
func (o outlook) upperBound() int64 {
	high := 0.0
	for _, step := range o.forecast.Steps {
		high = max(high, step.High)
	}
	return int64(high)
}

// String describes the last forecast step.
func (o outlook) String() string {
	if !o.hasForecast {
		return o.reason
	}
	last := o.forecast.Steps[len(o.forecast.Steps)-1]
	text := fmt.Sprintf("%.0f to %.0f blocks at %s (%s; 80%% prediction interval", last.Low, last.High, last.At.Format(time.RFC3339), o.forecast.Method)
	if last.Trials == 0 {
		text += "; the history is too short to validate a forecast this far ahead"
	}
	return text + ")"
}

// sampleCache loads the samples recorded by earlier runs on demand. A group can have two
// thousand data sets; only those that are forecast or charted need their full series.
type sampleCache struct {
	series
	group      *zos.Group
	querier    mq.Querier
	isComplete bool               // all series are fully loaded
	loaded     map[seriesKey]bool // fully loaded series
}

// loadSamples loads each data set's peak usage and last extent count, and the full usage
// series of the structures.
func loadSamples(ctx context.Context, querier mq.Querier, g *zos.Group) *sampleCache {
	c := &sampleCache{group: g, querier: querier, loaded: map[seriesKey]bool{}}
	extents := mq.Selection{Kind: zos.ExtentCount, Selector: mq.SelectBefore, Before: g.Observed}
	if g.Observed.IsZero() { // without an observation time, PickBefore would match nothing
		extents.Selector = mq.SelectLargest
	}
	c.series = seriesOf(g.ReadSamples(ctx, querier,
		mq.Selection{Kind: zos.UsedBlocks, Selector: mq.SelectLargest},
		extents,
		mq.Selection{Kind: zos.StructureUsed, Selector: mq.SelectAll},
	))
	for of, values := range c.series { // extra values mean that the agent ignored the selection and returned everything
		c.isComplete = c.isComplete || of.kind != zos.StructureUsed && len(values) > 1
	}
	return c
}

// loadSeries loads the full series of the given data sets, unless they are empty or
// already loaded.
func (c *sampleCache) loadSeries(ctx context.Context, dataSets []*dataSetState, kinds ...string) {
	var parts []mq.Selection
	for _, s := range dataSets {
		for _, kind := range kinds {
			if of := (seriesKey{kind, s.Structure, s.Owner}); !c.isComplete && !c.loaded[of] && len(c.series[of]) > 0 {
				c.loaded[of] = true
				parts = append(parts, mq.Selection{Kind: kind, Selector: mq.SelectSeries, Library: s.Structure, Segment: s.Owner})
			}
		}
	}
	maps.Copy(c.series, seriesOf(c.group.ReadSamples(ctx, c.querier, parts...)))
}

// series holds the samples of earlier runs, oldest first.
type series map[seriesKey][]sample

type sample struct {
	at    time.Time
	value int64
}

type seriesKey struct{ kind, structure, owner string }

// seriesOf groups samples into series and sorts them by time.
func seriesOf(samples iter.Seq[zos.Sample]) series {
	all := series{}
	for s := range samples {
		if s.Value.Known {
			of := seriesKey{s.Kind, s.Structure, s.Owner}
			all[of] = append(all[of], sample{s.At, s.Value.Value})
		}
	}
	for _, values := range all {
		slices.SortStableFunc(values, func(a, b sample) int { return a.at.Compare(b.at) })
	}
	return all
}

func (s series) of(kind string, d zos.DataSet) []sample {
	return s[seriesKey{kind, d.Structure, d.Owner}]
}

// peak returns the highest number of used blocks, including the current value.
func (s series) peak(d zos.DataSet) int64 {
	largest := d.Usage.Used.Value
	for _, sample := range s.of(zos.UsedBlocks, d) {
		largest = max(largest, sample.value)
	}
	return largest
}

// lastBefore returns the last sample before now.
func (s series) lastBefore(kind string, d zos.DataSet, now time.Time) (sample, bool) {
	samples := s.of(kind, d)
	for i := len(samples) - 1; i >= 0; i-- {
		if samples[i].at.Before(now) {
			return samples[i], true
		}
	}
	return sample{}, false
}
