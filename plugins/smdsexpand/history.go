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

// memory is what earlier runs saw, as far as it was asked for. Of two thousand data sets
// few are forecast or drawn: of the others a plan needs two values, not months of them.
type memory struct {
	series
	group    *zos.Group
	asker    mq.Asker
	whole    bool             // there is no more to ask for
	recalled map[sampled]bool // series that are whole
}

// remember asks for what is looked at of every data set, how full it was at most and how
// many extents it had last, and for the fill of the structures.
func remember(ctx context.Context, asker mq.Asker, g *zos.Group) *memory {
	m := &memory{group: g, asker: asker, recalled: map[sampled]bool{}}
	extents := mq.Selection{Kind: zos.ExtentCount, Pick: mq.PickBefore, Before: g.Observed}
	if g.Observed.IsZero() { // nothing is before that, and there is something to draw all the same
		extents.Pick = mq.PickLargest
	}
	m.series = seriesOf(g.ReadSamples(ctx, asker,
		mq.Selection{Kind: zos.UsedBlocks, Pick: mq.PickLargest},
		extents,
		mq.Selection{Kind: zos.StructureUsed, Pick: mq.PickAll},
	))
	for of, values := range m.series { // who gives more than was asked for has given all
		m.whole = m.whole || of.kind != zos.StructureUsed && len(values) > 1
	}
	return m
}

// recall asks for the whole series of some data sets, where there are such and they were
// not asked for before.
func (m *memory) recall(ctx context.Context, dataSets []*state, kinds ...string) {
	var parts []mq.Selection
	for _, s := range dataSets {
		for _, kind := range kinds {
			if of := (sampled{kind, s.Structure, s.Owner}); !m.whole && !m.recalled[of] && len(m.series[of]) > 0 {
				m.recalled[of] = true
				parts = append(parts, mq.Selection{Kind: kind, Pick: mq.PickOf, Library: s.Structure, Segment: s.Owner})
			}
		}
	}
	maps.Copy(m.series, seriesOf(m.group.ReadSamples(ctx, m.asker, parts...)))
}

// series are what earlier runs saw, by what it is of, oldest first.
type series map[sampled][]measured

// measured is a value of a series.
type measured struct {
	at    time.Time
	value int64
}

// sampled is what tells series apart.
type sampled struct{ kind, structure, owner string }

// seriesOf puts samples in order.
func seriesOf(samples iter.Seq[zos.Sample]) series {
	all := series{}
	for s := range samples {
		if s.Value.Known {
			of := sampled{s.Kind, s.Structure, s.Owner}
			all[of] = append(all[of], measured{s.At, s.Value.Value})
		}
	}
	for _, values := range all {
		slices.SortStableFunc(values, func(a, b measured) int { return a.at.Compare(b.at) })
	}
	return all
}

func (s series) of(kind string, d zos.DataSet) []measured {
	return s[sampled{kind, d.Structure, d.Owner}]
}

// peak is the largest value that a data set ever had, with that of now.
func (s series) peak(d zos.DataSet) int64 {
	largest := d.Usage.Used.Value
	for _, sample := range s.of(zos.UsedBlocks, d) {
		largest = max(largest, sample.value)
	}
	return largest
}

// before gives the last sample before the observation.
func (s series) before(kind string, d zos.DataSet, now time.Time) (measured, bool) {
	samples := s.of(kind, d)
	for i := len(samples) - 1; i >= 0; i-- {
		if samples[i].at.Before(now) {
			return samples[i], true
		}
	}
	return measured{}, false
}
