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

// sampleCache loads samples on demand. A sample is a measurement that an earlier run
// recorded, such as the number of used blocks in a data set. A series is all samples of
// one kind for one data set or structure. A group can have two thousand data sets, so the
// full series is loaded only for those that are forecast or charted.
type sampleCache struct {
	seriesMap
	group      *zos.Group
	querier    mq.Querier
	isComplete bool               // all series are fully loaded
	loaded     map[seriesKey]bool // fully loaded series
}

// loadSamples returns a cache that holds each data set's peak usage and last extent
// count, and the full usage series of the structures. An mq.Selection asks the agent for
// a subset of the samples of one kind.
func loadSamples(ctx context.Context, querier mq.Querier, g *zos.Group) *sampleCache {
	c := &sampleCache{group: g, querier: querier, loaded: map[seriesKey]bool{}}
	lastExtentCount := mq.Selection{Kind: zos.ExtentCount, Selector: mq.SelectBefore, Before: g.Observed}
	if g.Observed.IsZero() { // without an observation time, SelectBefore would match nothing
		lastExtentCount.Selector = mq.SelectLargest
	}
	c.seriesMap = groupSamples(g.ReadSamples(ctx, querier,
		mq.Selection{Kind: zos.UsedBlocks, Selector: mq.SelectLargest},
		lastExtentCount,
		mq.Selection{Kind: zos.StructureUsed, Selector: mq.SelectAll},
	))
	// One sample per data set was requested. If there are more, the agent has ignored the
	// selection and returned every sample.
	for key, values := range c.seriesMap {
		c.isComplete = c.isComplete || key.kind != zos.StructureUsed && len(values) > 1
	}
	return c
}

// loadSeries loads the full series of the given kinds for the given data sets. It skips a
// series that is already loaded, or for which loadSamples found no sample.
func (c *sampleCache) loadSeries(ctx context.Context, dataSets []*dataSetState, kinds ...string) {
	var selections []mq.Selection
	for _, s := range dataSets {
		for _, kind := range kinds {
			if key := (seriesKey{kind, s.Structure, s.Owner}); !c.isComplete && !c.loaded[key] && len(c.seriesMap[key]) > 0 {
				c.loaded[key] = true
				// The sample history has no columns for structure and owner, so it reuses
				// Library for the structure and Segment for the owning queue manager.
				selections = append(selections, mq.Selection{Kind: kind, Selector: mq.SelectSeries, Library: s.Structure, Segment: s.Owner})
			}
		}
	}
	maps.Copy(c.seriesMap, groupSamples(c.group.ReadSamples(ctx, c.querier, selections...)))
}

// seriesMap holds series of samples, each sorted oldest first.
type seriesMap map[seriesKey][]sample

type sample struct {
	at    time.Time
	value int64
}

// seriesKey identifies a series. owner is empty for a series of a structure.
type seriesKey struct{ kind, structure, owner string }

// groupSamples groups samples into series and sorts them by time.
func groupSamples(samples iter.Seq[zos.Sample]) seriesMap {
	all := seriesMap{}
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

func (s seriesMap) forDataSet(kind string, d zos.DataSet) []sample {
	return s[seriesKey{kind, d.Structure, d.Owner}]
}

// peakUsedBlocks returns the highest number of used blocks, including the current value.
func (s seriesMap) peakUsedBlocks(d zos.DataSet) int64 {
	largest := d.Usage.Used.Value
	for _, sample := range s.forDataSet(zos.UsedBlocks, d) {
		largest = max(largest, sample.value)
	}
	return largest
}

// lastBefore returns the last sample before now.
func (s seriesMap) lastBefore(kind string, d zos.DataSet, now time.Time) (sample, bool) {
	samples := s.forDataSet(kind, d)
	for i := len(samples) - 1; i >= 0; i-- {
		if samples[i].at.Before(now) {
			return samples[i], true
		}
	}
	return sample{}, false
}
