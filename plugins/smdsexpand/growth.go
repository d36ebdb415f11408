package smdsexpand

import (
	"strings"

	"github.com/mqhk/mqhk/core/format/idcams"
)

// Automatic expansion, as documented for DSEXPAND in DEFINE CFSTRUCT.
const (
	expandPercent = 90 // usage at which a data set expands
	growthDivisor = 10 // without a secondary quantity, it grows by a tenth
)

// Allocation units of a linear data set on a 3390: twelve 4 KB control intervals per
// track, fifteen tracks per cylinder.
const (
	track    = 12 * 4096
	cylinder = 15 * track
)

// maxPlausibleSize is well above the 16 TB limit of a data set. Larger values are treated
// as unknown.
const maxPlausibleSize = 1 << 50

// growth describes how a data set expands. Sizes are in bytes.
type growth struct {
	unit      int64 // allocation unit
	secondary int64 // secondary quantity; if 0, each expansion adds a tenth
}

// growthOf returns the growth defined by a catalog entry, or false if its secondary
// quantity is unknown.
func growthOf(c *idcams.Cluster) (growth, bool) {
	g := growth{unit: track}
	if c == nil || !c.Secondary.Known || c.Secondary.Value < 0 || c.Secondary.Value > maxPlausibleSize/cylinder {
		return g, false
	}
	switch kind := strings.ToUpper(c.SpaceType); {
	case strings.HasPrefix(kind, "CYL"):
		g.unit = cylinder
		g.secondary = c.Secondary.Value * cylinder
	case strings.HasPrefix(kind, "TRACK"), strings.HasPrefix(kind, "TRK"):
		g.secondary = c.Secondary.Value * track
	case strings.HasPrefix(kind, "MEG"):
		g.secondary = roundUp(c.Secondary.Value<<20, track)
	case strings.HasPrefix(kind, "KILO"):
		g.secondary = roundUp(c.Secondary.Value<<10, track)
	default:
		return g, c.Secondary.Value == 0
	}
	return g, true
}

func roundUp(bytes, unit int64) int64 { return (bytes + unit - 1) / unit * unit }

// step returns the bytes that the next expansion adds.
func (g growth) step(size int64) int64 {
	if g.secondary > 0 {
		return g.secondary
	}
	return max(roundUp((size+growthDivisor-1)/growthDivisor, g.unit), g.unit)
}

// expansionsToExceed returns the number of expansions needed to grow from size to more
// than wanted.
func (g growth) expansionsToExceed(size, wanted int64) int64 {
	if size > wanted {
		return 0
	}
	if g.secondary > 0 {
		return (wanted-size)/g.secondary + 1
	}
	var count int64
	for ; size <= wanted; count++ {
		size += g.step(size)
	}
	return count
}

// sizeAfter returns the size after a number of expansions, capped at limit.
func (g growth) sizeAfter(size, expansions, limit int64) int64 {
	if g.secondary > 0 {
		if expansions > (limit-size)/g.secondary {
			return max(size, limit)
		}
		return size + expansions*g.secondary
	}
	for range expansions {
		next := size + g.step(size)
		if next > limit {
			return max(size, limit)
		}
		size = next
	}
	return size
}

// sizeToHold returns the smallest size at which bytes stays below the expansion
// threshold.
func sizeToHold(bytes int64) int64 {
	return bytes/expandPercent*100 + bytes%expandPercent*100/expandPercent + 1
}
