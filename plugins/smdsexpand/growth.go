package smdsexpand

import (
	"strings"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
)

// Limits from IBM's "DFSMS Using Data Sets".
const (
	maxExtentsPerExpansion = 5
	reservedExtents        = 4       // the last extents, which only an expansion that needs several can use
	maxPlausibleSize       = 1 << 50 // well above the 16 TB limit of a data set
)

// headroom describes how far a data set can still grow, if its volumes have free space.
type headroom struct {
	known    bool
	extents  int64 // in use
	left     int64 // extents still available
	maxBytes int64
}

func (h headroom) isExhausted() bool { return h.known && h.left <= reservedExtents }

// headroomOf returns the headroom of a catalog entry. Where data is missing, it assumes
// the lower limit. volumes is the number that the data set may use beyond those listed.
func headroomOf(c *idcams.Cluster, constraintRemoved bool, volumes int64) headroom {
	const perVolume = idcams.MaxExtentsPerVolume
	if !c.Extents.Known {
		return headroom{}
	}
	h := headroom{known: true, extents: c.Extents.Value, maxBytes: sizing.MaxSize}
	if c.Addressable == idcams.Yes || c.Allocated.Value > sizing.MaxSize {
		h.maxBytes = sizing.MaxExtendedSize
	}
	limit := int64(idcams.MaxExtents)
	if constraintRemoved || c.ConstraintRemoval == idcams.Yes {
		limit = perVolume * sizing.MaxVolumes
	}
	// A data set never returns to an earlier volume, so only the last used volume and the
	// unused ones count.
	var used, onLast int64
	for _, v := range c.Volumes {
		if v.Extents.Value > 0 {
			used++
			onLast = v.Extents.Value
		}
	}
	if used == 0 && h.extents > 0 { // no counts by volume: assume that all but the last are full
		used = sizing.DivideUp(h.extents, perVolume)
		onLast = h.extents - (used-1)*perVolume
	}
	unused := max(min(max(int64(len(c.Volumes)), volumes), sizing.MaxVolumes)-used, 0)
	h.left = max(0, min(limit-h.extents, max(0, perVolume-onLast)+unused*perVolume))
	return h
}

// growthOf returns the growth defined by a catalog entry, or false if its secondary
// quantity is unknown.
func growthOf(c *idcams.Cluster) (sizing.Growth, bool) {
	g := sizing.Growth{Unit: sizing.Track}
	if c == nil || !c.Secondary.Known || c.Secondary.Value < 0 || c.Secondary.Value > maxPlausibleSize/sizing.Cylinder {
		return g, false
	}
	switch kind := strings.ToUpper(c.SpaceType); {
	case strings.HasPrefix(kind, "CYL"):
		g.Unit = sizing.Cylinder
		g.Secondary = c.Secondary.Value * sizing.Cylinder
	case strings.HasPrefix(kind, "TRACK"), strings.HasPrefix(kind, "TRK"):
		g.Secondary = c.Secondary.Value * sizing.Track
	case strings.HasPrefix(kind, "MEG"):
		g.Secondary = sizing.RoundUp(c.Secondary.Value<<20, sizing.Track)
	case strings.HasPrefix(kind, "KILO"):
		g.Secondary = sizing.RoundUp(c.Secondary.Value<<10, sizing.Track)
	// The unit is unknown, which does not matter if the quantity is 0.
	default:
		return g, c.Secondary.Value == 0
	}
	return g, true
}

// whyCannotExpand returns why the data set cannot expand, or "" if no reason is known.
func (d *dataSet) whyCannotExpand() zos.Obstacle {
	if obstacle := zos.ObstacleOf(d.expandStatus, d.expands); obstacle != "" {
		return obstacle
	}
	growth, hasGrowth := growthOf(d.Catalog)
	switch {
	case d.headroom.isExhausted():
		return "no extent is left"
	case d.headroom.known && hasGrowth && d.size.Known && d.size.Value+growth.NextIncrement(d.size.Value) > d.headroom.maxBytes:
		return "it has reached its maximum size"
	}
	return ""
}

// guaranteedSize returns the size that the data set can reach even if every expansion
// takes the maximum number of extents.
func (d *dataSet) guaranteedSize() zos.Number {
	if d.whyCannotExpand() != "" {
		return d.size
	}
	growth, hasGrowth := growthOf(d.Catalog)
	if !hasGrowth || !d.headroom.known || !d.size.Known {
		return zos.Number{}
	}
	return zos.KnownNumber(growth.SizeAfter(d.size.Value, d.headroom.left/maxExtentsPerExpansion, d.headroom.maxBytes))
}
