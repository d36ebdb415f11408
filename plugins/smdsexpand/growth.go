package smdsexpand

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// This file calculates how far a shared message data set can grow. When the data set is
// nearly full, MQ expands it by its secondary quantity, an amount chosen when it was
// allocated. Each expansion takes one or more extents, which are contiguous areas on a
// disk volume. z/OS limits the number of extents and the total size. The z/OS catalog
// shows a data set's current allocation.

// maxPlausibleSize is a size in bytes well above the 16 TB limit of a data set. Larger
// values are treated as unknown.
const maxPlausibleSize = 1 << 50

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

// limits holds the limits that DFSMS, the storage management of z/OS, puts on a data set
// (see IBM's "DFSMS Using Data Sets"). They are settings because they may differ between
// releases and installations.
//
// Two DFSMS options raise them: extent constraint removal allows more extents, and
// extended addressability allows a size above 4 GB.
type limits struct {
	maxExtents             int64 // extents without extent constraint removal
	maxExtentsPerVolume    int64 // extents on one volume
	maxVolumes             int64 // volumes per data set
	reservedExtents        int64 // final extents that the system reserves for a multi-extent expansion
	maxExtentsPerExpansion int64 // extents that one expansion may take
	maxBytes               int64 // bytes without extended addressability
	maxBytesExtended       int64 // bytes with extended addressability
}

// headroom describes how far a data set can still grow. The zero value is unknown.
type headroom struct {
	known           bool
	extents         int64 // extents in use
	left            int64 // extents still available
	isExhausted     bool  // only reserved extents are left
	maxExtents      int64
	extentLimitText string // says which limit determines maxExtents

	maxBytes      int64
	sizeLimitText string // says which limit determines maxBytes
}

// minExpansions returns how many more expansions are possible if each takes the maximum
// number of extents.
func (h headroom) minExpansions(l limits) int64 { return h.left / max(1, l.maxExtentsPerExpansion) }

// maxExpansions returns how many more expansions are possible if each takes one extent.
// Such expansions cannot use the reserved extents.
func (h headroom) maxExpansions(l limits) int64 { return max(0, h.left-l.reservedExtents) }

// allocationOptions holds the options of a data set that the catalog does not show. They
// come from the task's settings.
type allocationOptions struct {
	constraintRemoved bool  // the data class has extent constraint removal
	volumes           int64 // number of volumes that the data set may use; 0 means those in the catalog
}

// headroomOf returns a data set's headroom. Where data is missing it assumes the lower
// limit: no extent constraint removal, no additional volumes and no extended
// addressability.
func (l limits) headroomOf(c *idcams.Cluster, opts allocationOptions) headroom {
	if c == nil || !c.Extents.Known {
		return headroom{}
	}
	h := headroom{known: true, extents: c.Extents.Value, maxExtents: l.maxExtents, extentLimitText: fmt.Sprintf("%d in total without extent constraint removal", l.maxExtents)}
	if opts.constraintRemoved || c.ConstraintRemoval == idcams.Yes {
		h.maxExtents = l.maxExtentsPerVolume * l.maxVolumes
		h.extentLimitText = fmt.Sprintf("%d on each of %d volumes with extent constraint removal", l.maxExtentsPerVolume, l.maxVolumes)
	}
	h.left = max(0, h.maxExtents-h.extents)
	if leftOnVolumes, volumeCount := l.extentsLeftOnVolumes(c, opts); leftOnVolumes < h.left {
		h.left, h.maxExtents = leftOnVolumes, h.extents+leftOnVolumes
		h.extentLimitText = fmt.Sprintf("%d per volume, and it has %s", l.maxExtentsPerVolume, humanize.Count(volumeCount, "volume"))
	}
	h.isExhausted = h.maxExpansions(l) == 0
	h.maxBytes, h.sizeLimitText = l.maxBytes, "its catalog entry does not show EXT-ADDR"
	if c.Addressable == idcams.Yes || c.Allocated.Value > l.maxBytes {
		h.maxBytes, h.sizeLimitText = l.maxBytesExtended, "maximum data set size"
	}
	return h
}

// extentsLeftOnVolumes returns the extents still available on a data set's volumes, and
// the number of volumes. Only the last used volume and the unused ones count, because a
// data set never returns to an earlier volume.
func (l limits) extentsLeftOnVolumes(c *idcams.Cluster, opts allocationOptions) (left, volumeCount int64) {
	usedVolumes, extentsOnLast := int64(0), int64(0)
	for _, v := range c.Volumes {
		volumeCount++
		if v.Extents.Known && v.Extents.Value > 0 {
			usedVolumes, extentsOnLast = usedVolumes+1, v.Extents.Value
		}
	}
	if usedVolumes == 0 && c.Extents.Value > 0 { // no per-volume counts: assume that all but the last volume are full
		usedVolumes = (c.Extents.Value + l.maxExtentsPerVolume - 1) / l.maxExtentsPerVolume
		extentsOnLast = c.Extents.Value - (usedVolumes-1)*l.maxExtentsPerVolume
	}
	// The settings may allow more volumes than the catalog lists, up to the system's
	// limit.
	volumeCount = min(max(volumeCount, usedVolumes, opts.volumes), max(usedVolumes, l.maxVolumes))
	return max(0, l.maxExtentsPerVolume-extentsOnLast) + (volumeCount-usedVolumes)*l.maxExtentsPerVolume, volumeCount
}

// guaranteedSize returns the size that a data set can reach even if every expansion takes
// the maximum number of extents. It assumes that the volumes have enough free space,
// which the plugin does not observe.
func (h headroom) guaranteedSize(l limits, g sizing.Growth, size int64) int64 {
	return g.SizeAfter(size, h.minExpansions(l), h.maxBytes)
}

// firstLimit describes the limit that the data set reaches first.
func (h headroom) firstLimit(l limits, g sizing.Growth, size int64) string {
	if g.SizeAfter(size, h.maxExpansions(l), h.maxBytes) < h.maxBytes {
		return h.extentLimitText
	}
	return h.sizeLimitText
}

// allocatedBytes returns a data set's size from the catalog, or else from its block count
// and block size.
func allocatedBytes(d zos.DataSet, blockSize zos.Number) zos.Number {
	if d.Catalog != nil && d.Catalog.Allocated.Known {
		return totalSize(d.Catalog.Allocated.Value, 1)
	}
	if d.Usage.Total.Known && blockSize.Known {
		return totalSize(d.Usage.Total.Value, blockSize.Value)
	}
	return zos.Number{}
}

// totalSize multiplies count by size. An implausible result is unknown.
func totalSize(count, size int64) zos.Number {
	if count < 0 || size <= 0 || count > maxPlausibleSize/size {
		return zos.Number{}
	}
	return zos.KnownNumber(count * size)
}

// demand is the space that a data set will need, according to the forecast or to the
// task's "expect" setting.
type demand struct {
	bytes      int64
	source     string // where the figure comes from, for messages
	expansions int64  // expansions needed to hold bytes; -1 if unknown or impossible
	fits       bool   // the data set can certainly grow that far
}

// expectedDemand returns the demand on a data set. It returns false if the data set need
// not grow or the data is missing.
func (s *dataSetState) expectedDemand(c config) (demand, bool) {
	// The demand is the larger of the forecast peak (s.outlook holds the forecast, in
	// blocks) and the "expect" setting.
	d := demand{bytes: totalSize(s.outlook.upperBound(), s.blockSize.Value).Value, source: "the forecast peaks at " + humanize.Count(s.outlook.upperBound(), "block")}
	if !s.outlook.hasForecast || !s.blockSize.Known {
		d = demand{}
	}
	if c.expectedPeakBytes > d.bytes {
		d = demand{bytes: c.expectedPeakBytes, source: "it is expected to hold " + recoverypoint.BytesRoundedUp(c.expectedPeakBytes)}
	}
	if d.bytes <= 0 || d.bytes > maxPlausibleSize || !s.size.Known || s.size.Value <= 0 {
		return demand{}, false
	}
	wanted := sizing.SizeToHold(d.bytes)
	if s.size.Value >= wanted {
		return demand{}, false
	}
	d.expansions, d.fits = -1, s.expansionBlocker() == ""
	if !s.hasGrowth || !s.headroom.known {
		return d, true
	}
	d.fits = d.fits && s.headroom.guaranteedSize(c.limits, s.growth, s.size.Value) >= wanted
	if wanted <= c.limits.maxBytesExtended {
		d.expansions = s.growth.ExpansionsToExceed(s.size.Value, wanted-1)
	}
	return d, true
}

func (d demand) String() string {
	if d.expansions < 0 {
		return d.source
	}
	return fmt.Sprintf("%s, which requires %s", d.source, humanize.Count(d.expansions, "expansion"))
}
