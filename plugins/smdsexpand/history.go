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
	querier    mq.Asker
	isComplete bool               // all series are fully loaded
	loaded     map[seriesKey]bool // fully loaded series
}

// loadSamples loads each data set's peak usage and last extent count, and the full usage
// series of the structures.
func loadSamples(ctx context.Context, querier mq.Asker, g *zos.Group) *sampleCache {
	c := &sampleCache{group: g, querier: querier, loaded: map[seriesKey]bool{}}
	extents := mq.Selection{Kind: zos.ExtentCount, Pick: mq.PickBefore, Before: g.Observed}
	if g.Observed.IsZero() { // without an observation time, PickBefore would match nothing
		extents.Pick = mq.PickLargest
	}
	c.series = seriesOf(g.ReadSamples(ctx, querier,
		mq.Selection{Kind: zos.UsedBlocks, Pick: mq.PickLargest},
		extents,
		mq.Selection{Kind: zos.StructureUsed, Pick: mq.PickAll},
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
				parts = append(parts, mq.Selection{Kind: kind, Pick: mq.PickOf, Library: s.Structure, Segment: s.Owner})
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
