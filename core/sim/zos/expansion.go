package zos

import (
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
)

const (
	trackSize  = 12 * pageSize // of a linear data set on a 3390
	maxVolumes = 59

	expansionPercent = 90
	// An expansion takes expansionOverhead plus the time to format its pages.
	expansionOverhead    = 20 * time.Second
	formatPagesPerSecond = 500
)

// Allocation is the catalog entry of an SMDS. It is exported for encoding/gob only.
type Allocation struct {
	Primary, Secondary int64 // tracks
	Tracks             int64 // allocated; never decreases
	Extents            []int // by volume; 0 for a candidate volume
	ConstraintRemoval  bool
	VolumesFull        bool   // injected fault
	ExpansionError     string // EXPANDST: FAILED or MAXIMUM; empty: NORMAL
}

var (
	errExtentLimit = errors.New("extent limit reached")
	errNoVolume    = errors.New("no space on any volume")
)

func tracksFor(bytes int64) int64 { return (bytes + trackSize - 1) / trackSize }

func newAllocation(primary int64, spec SMDSSpec) Allocation {
	a := Allocation{
		Primary: tracksFor(primary), Secondary: tracksFor(spec.Secondary), Tracks: tracksFor(primary),
		Extents: make([]int, spec.Volumes), ConstraintRemoval: spec.ConstraintRemoval,
	}
	a.Extents[0] = 1
	return a
}

func (a *Allocation) extentCount() int {
	n := 0
	for _, onVolume := range a.Extents {
		n += onVolume
	}
	return n
}

// increment returns the tracks that the next expansion adds.
func (a *Allocation) increment() int64 {
	if a.Secondary > 0 {
		return a.Secondary
	}
	return (a.Tracks + 9) / 10
}

// extend adds one extent.
func (a *Allocation) extend() error {
	limit := idcams.MaxExtents
	if a.ConstraintRemoval {
		limit = idcams.MaxExtentsPerVolume * maxVolumes
	}
	volume := slices.IndexFunc(a.Extents, func(n int) bool { return n < idcams.MaxExtentsPerVolume })
	switch {
	case a.extentCount() >= limit:
		return errExtentLimit
	case volume < 0 || a.VolumesFull:
		return errNoVolume
	}
	a.Extents[volume]++
	a.Tracks += a.increment()
	return nil
}

func (d *smds) expands() bool { return d.DSExpand == "YES" || d.DSExpand == "" && d.structure.DSExpand }

// startExpansion starts an expansion if the data set is 90% full.
func (d *smds) startExpansion() {
	if d.percentUsed() < expansionPercent || !d.owner().active() || !d.availableTo(d.owner()) {
		return
	}
	if !d.WarnedAlmost {
		d.report("CSQE213I", "%s data set %s is now %d%% full", d.id(), d.name(), d.percentUsed())
	}
	d.WarnedAlmost = true
	if d.expands() && d.ExpansionDue.IsZero() {
		pages := d.increment() * trackSize / pageSize
		d.ExpansionDue = d.structure.group.now().Add(expansionOverhead + time.Duration(pages/formatPagesPerSecond)*time.Second)
	}
}

// tick completes an expansion that is due and starts the next one.
func (d *smds) tick() error {
	now := d.structure.group.now()
	d.Buffers.expire(now)
	if !d.ExpansionDue.IsZero() && !now.Before(d.ExpansionDue) {
		d.ExpansionDue = time.Time{}
		if err := d.expand(); err != nil {
			return err
		}
	}
	if d.percentUsed() < expansionPercent {
		d.WarnedAlmost, d.WarnedFull = false, false
	}
	d.startExpansion()
	return nil
}

func (d *smds) expand() error {
	g, before := d.structure.group, d.Tracks
	if !d.availableTo(d.owner()) || !d.expands() {
		return nil
	}
	if err := d.extend(); err != nil {
		if errors.Is(err, errExtentLimit) {
			d.ExpansionError = "MAXIMUM"
			d.report("CSQE215I", "Further expansion of %s data set %s is not possible because the maximum number of extents have been allocated", d.id(), d.name())
		} else {
			d.ExpansionError = "FAILED"
			d.report("CSQE218E", "Expansion of %s data set %s was unsuccessful", d.id(), d.name())
		}
		d.DSExpand = "NO"
		d.report("CSQE244I", "%s now has DSEXPAND(NO)", d.id())
		return g.save()
	}
	d.refs = append(d.refs, make([]int32, int(d.Tracks*trackSize/d.structure.DSBlock)-len(d.refs))...)
	// Save the catalog first: recovery needs space for every committed message.
	if err := errors.Join(g.save(), d.open()); err != nil {
		return err
	}
	d.dirty = true
	const pagesPerTrack = trackSize / pageSize
	d.report("CSQE217I", "Expansion of %s data set %s was successful, %d pages added, total pages %d",
		d.id(), d.name(), (d.Tracks-before)*pagesPerTrack, d.Tracks*pagesPerTrack)
	return d.file.Truncate(d.Tracks * trackSize)
}
