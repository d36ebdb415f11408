package smdsexpand

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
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

	headroom  headroom
	growth    growth
	hasGrowth bool // whether growth is known
	pool      bufferPool
	events    growthEvents
	outlook   outlook // usage forecast

	hasFindings bool             // whether the data set has findings, not counting those about buffers
	maxSeverity finding.Severity // the highest severity among those findings
}

// groupState holds the derived state of a group.
type groupState struct {
	dataSets       []*dataSetState  // sorted by structure and owner
	structures     []structureState // the structures that have data sets
	history        *sampleCache
	emptyRefreshes []zos.Event // CSQE219I messages that report no added pages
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
		peaks[s] = s.permille(history.peakUsedBlocks(s.DataSet))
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

// permille returns blocks as thousandths of the data set's capacity, or blocks itself if
// the capacity is unknown.
func (s *dataSetState) permille(blocks int64) int64 {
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
	case s.headroom.known && s.size.Known && s.hasGrowth && s.size.Value+s.growth.nextIncrement(s.size.Value) > s.headroom.maxBytes:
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

// Console messages about data set growth.
const (
	msgExpanded         = "CSQE217I" // the owner added pages
	msgExpansionFailed  = "CSQE218E" // an expansion failed; MQ then sets DSEXPAND(NO)
	msgMaxExtents       = "CSQE215I" // no further expansion is possible
	msgExtentsRefreshed = "CSQE219I" // another member noticed an expansion; not counted as one
	msgFull             = "CSQE239I" // large messages can no longer be stored
)

// growthEvents holds the console messages that a data set's owner has issued about it.
type growthEvents struct {
	expansions []zos.Event
	failures   []zos.Event
	full       []zos.Event
}

// recentEvents returns the owners' messages that are no older than recent, keyed as by
// dataSetKey. It also returns the msgExtentsRefreshed messages that report no added
// pages.
func recentEvents(g *zos.Group, recent time.Duration) (map[string]*growthEvents, []zos.Event) {
	found := map[string]*growthEvents{}
	var emptyRefreshes []zos.Event
	for _, e := range g.Events {
		if isOlderThan(g, e, recent) {
			continue
		}
		if e.ID == msgExtentsRefreshed {
			if pages := e.Number("PAGES"); pages.Known && pages.Value <= 0 {
				emptyRefreshes = append(emptyRefreshes, e)
			}
			continue
		}
		if e.Structure == "" || e.Owner == "" || e.Member != e.Owner {
			continue
		}
		name := e.Structure + "/" + e.Owner
		if found[name] == nil {
			found[name] = &growthEvents{}
		}
		found[name].add(e)
	}
	return found, emptyRefreshes
}

func (g *growthEvents) add(e zos.Event) {
	switch e.ID {
	case msgExpanded:
		if pages := e.Number("PAGES"); !pages.Known || pages.Value > 0 {
			g.expansions = append(g.expansions, e)
		}
	case msgExpansionFailed, msgMaxExtents:
		g.failures = append(g.failures, e)
	case msgFull:
		g.full = append(g.full, e)
	}
}

// isOlderThan reports whether a message is older than recent. It is false if either time
// is unknown.
func isOlderThan(g *zos.Group, e zos.Event, recent time.Duration) bool {
	return !e.At.IsZero() && !g.Now.IsZero() && g.Now.Sub(e.At.Time) > recent
}

func formatEventTime(e zos.Event) string {
	if e.At.IsZero() {
		return "at an unknown time"
	}
	return "at " + e.At.String()
}
