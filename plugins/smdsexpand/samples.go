package smdsexpand

import (
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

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
	if g.Observed.IsZero() { // without an observation time, SelectBefore would match nothing
		extents.Selector = mq.SelectLargest
	}
	c.series = seriesOf(g.ReadSamples(ctx, querier,
		mq.Selection{Kind: zos.UsedBlocks, Selector: mq.SelectLargest},
		extents,
		mq.Selection{Kind: zos.StructureUsed, Selector: mq.SelectAll},
	))
	for key, values := range c.series { // extra values mean that the agent ignored the selection and returned everything
		c.isComplete = c.isComplete || key.kind != zos.StructureUsed && len(values) > 1
	}
	return c
}

// loadSeries loads the full series of the given data sets, unless they are empty or
// already loaded.
func (c *sampleCache) loadSeries(ctx context.Context, dataSets []*dataSetState, kinds ...string) {
	var selections []mq.Selection
	for _, s := range dataSets {
		for _, kind := range kinds {
			if key := (seriesKey{kind, s.Structure, s.Owner}); !c.isComplete && !c.loaded[key] && len(c.series[key]) > 0 {
				c.loaded[key] = true
				// The sample history has no columns for structure and owner, so it reuses
				// Library for the structure and Segment for the owning queue manager.
				selections = append(selections, mq.Selection{Kind: kind, Selector: mq.SelectSeries, Library: s.Structure, Segment: s.Owner})
			}
		}
	}
	maps.Copy(c.series, seriesOf(c.group.ReadSamples(ctx, c.querier, selections...)))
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
			key := seriesKey{s.Kind, s.Structure, s.Owner}
			all[key] = append(all[key], sample{s.At, s.Value.Value})
		}
	}
	for _, values := range all {
		slices.SortStableFunc(values, func(a, b sample) int { return a.at.Compare(b.at) })
	}
	return all
}

func (s series) forDataSet(kind string, d zos.DataSet) []sample {
	return s[seriesKey{kind, d.Structure, d.Owner}]
}

// peak returns the highest number of used blocks, including the current value.
func (s series) peak(d zos.DataSet) int64 {
	largest := d.Usage.Used.Value
	for _, sample := range s.forDataSet(zos.UsedBlocks, d) {
		largest = max(largest, sample.value)
	}
	return largest
}

// lastBefore returns the last sample before now.
func (s series) lastBefore(kind string, d zos.DataSet, now time.Time) (sample, bool) {
	samples := s.forDataSet(kind, d)
	for i := len(samples) - 1; i >= 0; i-- {
		if samples[i].at.Before(now) {
			return samples[i], true
		}
	}
	return sample{}, false
}
