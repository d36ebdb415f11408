package smdsexpand

import (
	"cmp"
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
)

// dataSetState is an observed shared message data set, together with the values that the
// plugin derives from it. growth.go explains how data sets expand.
type dataSetState struct {
	zos.DataSet
	structure *zos.Structure // nil if the structure was not reported

	blockSize   zos.Number // in bytes
	size        zos.Number // allocated bytes
	percentUsed zos.Number
	expands     zos.Flag // whether automatic expansion is on (DSEXPAND of the data set or its structure)

	// how far the data set can still grow
	headroom headroom
	// by how much each expansion enlarges it
	growth    sizing.Growth
	hasGrowth bool // whether growth is known
	// the owner's buffers for the data set
	pool bufferPool
	// recent console messages about its growth
	events  growthEvents
	outlook outlook // usage forecast

	hasFindings bool             // whether the data set has findings, not counting those about buffers
	maxSeverity finding.Severity // the highest severity among those findings
}

// groupState holds the derived state of a group.
type groupState struct {
	dataSets   []*dataSetState  // sorted by structure and owner
	structures []structureState // the structures that have data sets
	// the usage that earlier runs recorded
	history *sampleCache
	// emptyRefreshes are the "extents refreshed" messages (CSQE219I) that report no added
	// pages. They look like expansions, but the data set has not grown.
	emptyRefreshes []zos.Event
}

func newGroupState(ctx context.Context, g *zos.Group, history *sampleCache, c config) groupState {
	events, emptyRefreshes := recentEvents(g, c.recentWindow)
	state := groupState{history: history, emptyRefreshes: emptyRefreshes}
	for _, d := range g.DataSets {
		s := &dataSetState{DataSet: d, headroom: c.limits.headroomOf(d.Catalog, c.allocationOptionsOf(d))}
		s.structure, _ = g.Structure(d.Structure)
		s.blockSize = d.Buffers.BlockBytes
		if s.structure != nil {
			s.expands = s.structure.Expands(d)
			if s.structure.Defined.DSBlock.Known {
				s.blockSize = s.structure.Defined.DSBlock
			}
		}
		s.size = allocatedBytes(d, s.blockSize)
		s.percentUsed = dataSetUsage(d.Usage)
		s.growth, s.hasGrowth = growthOf(d.Catalog)
		s.pool = poolOf(s.structure, d)
		if e := events[dataSetKey(d)]; e != nil {
			s.events = *e
		}
		state.dataSets = append(state.dataSets, s)
	}
	state.addForecasts(ctx, g, c)
	state.structures = structureStates(state.dataSets, history.seriesMap, g.Observed, c)
	return state
}

// dataSetUsage returns the percentage of a data set that is in use.
func dataSetUsage(u zos.SpaceUsage) zos.Number {
	switch {
	case u.UsedPercent.Known:
		return u.UsedPercent
	case u.Used.Known && u.Data.Known && u.Data.Value > 0:
		return zos.KnownNumber(u.Used.Value * 100 / u.Data.Value)
	}
	return zos.Number{}
}

// addForecasts forecasts the data sets with the highest peak usage.
func (state groupState) addForecasts(ctx context.Context, g *zos.Group, c config) {
	history, byPeak := state.history, slices.Clone(state.dataSets)
	peaks := make(map[*dataSetState]int64, len(byPeak))
	for _, s := range byPeak {
		peaks[s] = s.permilleOfCapacity(history.peakUsedBlocks(s.DataSet))
	}
	slices.SortStableFunc(byPeak, func(a, b *dataSetState) int { return cmp.Compare(peaks[b], peaks[a]) })
	history.loadSeries(ctx, byPeak[:min(len(byPeak), maxForecasts)], zos.UsedBlocks)
	for i, s := range byPeak {
		switch {
		case ctx.Err() != nil:
			return
		case !s.Usage.Used.Known && len(history.forDataSet(zos.UsedBlocks, s.DataSet)) == 0:
			s.outlook = outlook{reason: "usage is unknown"}
		case i >= maxForecasts:
			s.outlook = outlook{reason: "no forecast: other data sets have a higher peak usage"}
		default:
			s.outlook = history.forecastDataSet(s.DataSet, g.Observed, c.horizon)
		}
	}
}

// permilleOfCapacity returns a number of blocks in thousandths of the data set's
// capacity, so that data sets of different sizes can be ranked. If the capacity is
// unknown, it returns blocks unchanged.
func (s *dataSetState) permilleOfCapacity(blocks int64) int64 {
	if s.Usage.Data.Value <= 0 {
		return blocks
	}
	return blocks * 1000 / s.Usage.Data.Value
}

// expandStatus returns the data set's expansion status (EXPANDST), or "" if it is
// unknown. Each member reports its own value; MAXIMUM takes precedence, then FAILED.
func (s *dataSetState) expandStatus() string {
	status := ""
	for _, c := range s.Connections {
		switch c.Expansion {
		case "MAXIMUM":
			return c.Expansion
		case "FAILED":
			status = c.Expansion
		default:
			status = cmp.Or(status, c.Expansion)
		}
	}
	return status
}

// expansionBlocker returns why the data set cannot expand, or "" if no reason is known.
func (s *dataSetState) expansionBlocker() string {
	switch {
	case s.expandStatus() == "MAXIMUM":
		return "EXPANDST(MAXIMUM): it has reached the maximum number of extents"
	case s.expandStatus() == "FAILED":
		return "EXPANDST(FAILED): an expansion failed, and MQ does not retry until DSEXPAND is altered"
	case s.expands == zos.No:
		return "DSEXPAND(NO)"
	case s.headroom.isExhausted:
		return "no extent is left for an expansion: " + s.headroom.extentLimitText
	case s.headroom.known && s.size.Known && s.hasGrowth && s.size.Value+s.growth.NextIncrement(s.size.Value) > s.headroom.maxBytes:
		return "size limit reached: " + s.headroom.sizeLimitText
	}
	return ""
}

// hasFailed reports whether the data set has failed, which makes its messages unreadable.
func (s *dataSetState) hasFailed() bool { return s.Status == zos.Failed || s.Access == "SUSPENDED" }

// usedBytes returns the bytes in use, or 0 if unknown.
func (s *dataSetState) usedBytes() int64 {
	return totalSize(s.Usage.Used.Value, s.blockSize.Value).Value
}
