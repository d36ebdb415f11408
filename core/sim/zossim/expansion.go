package zossim

import (
	"errors"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/sizing"
)

const (
	trackSize  = sizing.Track
	maxVolumes = sizing.MaxVolumes

	// An expansion starts when the data set is expansionPercent full.
	expansionPercent = sizing.ExpandPercent
	// An expansion takes expansionOverhead plus the time to format its pages.
	expansionOverhead    = 20 * time.Second
	formatPagesPerSecond = 500
)

// Allocation is the disk space of an SMDS, as the catalog records it. The type is
// exported for encoding/gob only.
//
// z/OS allocates space in tracks. Each expansion adds one extent, which here means a
// contiguous range of tracks on a disk volume, not a log file.
type Allocation struct {
	Primary, Secondary int64  // in tracks: the size of the first extent and of each later extent
	Tracks             int64  // total allocated; never decreases
	Extents            []int  // number of extents on each volume; 0 for a candidate (still unused) volume
	ConstraintRemoval  bool   // lifts the limit of 255 extents
	VolumesFull        bool   // injected fault: no volume has space for another extent
	VolumesSlow        bool   // injected fault: I/O takes longer
	ExpansionError     string // the EXPANDST attribute, FAILED or MAXIMUM; empty means NORMAL
}

var (
	errExtentLimit = errors.New("extent limit reached")
	errNoVolume    = errors.New("no space on any volume")
)

func tracksFor(bytes int64) int64 { return sizing.DivideUp(bytes, trackSize) }

// newAllocation returns an allocation with one extent of at least primaryBytes.
func newAllocation(primaryBytes int64, spec SMDSSpec) Allocation {
	a := Allocation{
		Primary: tracksFor(primaryBytes), Secondary: tracksFor(spec.Secondary), Tracks: tracksFor(primaryBytes),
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

// increment returns the number of tracks that the next expansion adds: the secondary
// allocation or, without one, 10% of the current size.
func (a *Allocation) increment() int64 {
	return sizing.Growth{Unit: trackSize, Secondary: a.Secondary * trackSize}.NextIncrement(a.Tracks*trackSize) / trackSize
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

// expansionEnabled reports whether the attribute DSEXPAND, which allows automatic
// expansion, is YES on the data set or, if it is not set there, on its structure.
func (s *smds) expansionEnabled() bool {
	return s.DSExpand == "YES" || s.DSExpand == "" && s.structure.DSExpand
}

// startExpansion does nothing unless the data set is at least 90% full. It then issues a
// warning, once, and schedules an expansion if expansion is enabled.
func (s *smds) startExpansion() {
	if s.percentUsed() < expansionPercent || !s.owner().active() || !s.availableTo(s.owner()) {
		return
	}
	if !s.WarnedAlmost {
		s.report("CSQE213I", "%s data set %s is now %d%% full", s.id(), s.name(), s.percentUsed())
	}
	s.WarnedAlmost = true
	if s.expansionEnabled() && s.ExpansionDue.IsZero() {
		pages := s.increment() * trackSize / pageSize
		s.ExpansionDue = s.structure.group.now().Add(expansionOverhead + time.Duration(pages/formatPagesPerSecond)*time.Second)
	}
}

// tick completes an expansion that is due and starts the next one.
func (s *smds) tick() error {
	now := s.structure.group.now()
	s.Buffers.expire(now)
	if !s.ExpansionDue.IsZero() && !now.Before(s.ExpansionDue) {
		s.ExpansionDue = time.Time{}
		if err := s.expand(); err != nil {
			return err
		}
	}
	if s.percentUsed() < expansionPercent {
		// Below the threshold again: allow new "almost full" and "full" warnings.
		s.WarnedAlmost = false
		s.WarnedFull = false
	}
	s.startExpansion()
	return nil
}

// expand adds an extent and enlarges the file. As in IBM MQ, a failure sets DSEXPAND(NO).
func (s *smds) expand() error {
	g := s.structure.group
	before := s.Tracks
	if !s.availableTo(s.owner()) || !s.expansionEnabled() {
		return nil
	}
	if err := s.extend(); err != nil {
		if errors.Is(err, errExtentLimit) {
			s.ExpansionError = "MAXIMUM"
			s.report("CSQE215I", "Further expansion of %s data set %s is not possible because the maximum number of extents have been allocated", s.id(), s.name())
		} else {
			s.ExpansionError = "FAILED"
			s.report("CSQE218E", "Expansion of %s data set %s was unsuccessful", s.id(), s.name())
		}
		s.DSExpand = "NO"
		s.report("CSQE244I", "%s now has DSEXPAND(NO)", s.id())
		return g.save()
	}
	// refCounts has one element per block of the data set. Add those for the new blocks.
	s.refCounts = append(s.refCounts, make([]int32, int(s.Tracks*trackSize/s.structure.DSBlock)-len(s.refCounts))...)
	// Save the new allocation first, because a recovery after a power failure needs space
	// for every committed message.
	if err := errors.Join(g.save(), s.open()); err != nil {
		return err
	}
	s.dirty = true
	const pagesPerTrack = trackSize / pageSize
	s.report("CSQE217I", "Expansion of %s data set %s was successful, %d pages added, total pages %d",
		s.id(), s.name(), (s.Tracks-before)*pagesPerTrack, s.Tracks*pagesPerTrack)
	return s.file.Truncate(s.Tracks * trackSize)
}
