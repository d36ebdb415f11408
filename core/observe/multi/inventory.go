package multi

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// buildInventory fills r.Inventory. It lists the extents in log order, including missing
// ones, and adds the copies, the holds, and the ranges of the log that recovery points
// and operators' notes require.
func (r *logReader) buildInventory() {
	r.findOrigin()
	extents := r.sortExtents()
	r.detectRevert(extents)
	r.selectCopies()
	r.addPointRanges()
	r.addNoteRanges()
	oldest, newest := r.requiredBounds()
	states := r.newExtentStates(extents)
	extents = r.excludeForeign(extents, states, oldest)
	states.zeroed = r.findZeroed(extents, states, oldest)
	r.reportWrongSizes(extents, states, oldest)
	firstPreformatted := len(extents)
	if r.isCurrentKnown {
		// Preformatted extents start at offset 1.
		firstPreformatted, _ = slices.BinarySearchFunc(extents, 1, func(extent extentAtOffset, offset int) int { return cmp.Compare(extent.offset, offset) })
	}
	inv := r.Inventory
	inv.Incarnation = r.incarnation.String()
	r.locateBackupPoints()
	first := min(oldest, r.firstInWindow(extents))
	for _, held := range r.HeldRanges() {
		if _, number, err := mq.ParseExtent(held.Segment); err == nil {
			first = min(first, r.offsetOf(number))
		}
	}
	inv.Segments = r.buildSegments(extents[:firstPreformatted], states, first, newest)
	for _, extent := range extents[firstPreformatted:] {
		inv.Segments = append(inv.Segments, r.segmentOf(extent, recovery.Empty))
	}
	inv.Copies = r.relevantCopies(first)
	for _, required := range r.required {
		inv.Required = append(inv.Required, required.RequiredRange)
	}
	r.checkOrder(extents, firstPreformatted)
	r.checkNeededAreRegular(oldest, newest)
	r.reportUnusableCopies(oldest, newest)
	r.AddHolds()
	r.reviewChangedExtents()
	r.setPresentBackupPoint()
	r.facts.Extents = r.listed
	if len(extents) < len(r.listed) {
		r.facts.Extents = slices.DeleteFunc(slices.Clone(r.listed), func(e Extent) bool { return !r.isListed(e.Number) })
	}
}

// requiredBounds returns the offsets of the oldest and newest extent that recovery needs.
// newest is normally 0, the current extent. If the current extent is only an estimate,
// newest also covers any later extent that has a copy or starts a required range. If
// nothing is required, oldest is greater than newest.
func (r *logReader) requiredBounds() (oldest, newest int) {
	if !r.isCurrentKnown && len(r.stored) > 0 {
		newest = max(newest, r.stored[len(r.stored)-1].offset)
	}
	oldest = newest + 1
	for _, required := range r.required {
		oldest = min(oldest, required.offset)
		if !r.isCurrentKnown {
			newest = max(newest, required.offset)
		}
	}
	return oldest, newest
}

// buildSegments returns the segments up to the current extent. Missing extents are
// included if they are required or lie between existing ones.
func (r *logReader) buildSegments(extents []extentAtOffset, states extentStates, oldest, newest int) []recovery.Segment {
	segments := make([]recovery.Segment, 0, len(r.listed)+len(r.stored)+2)
	// expected is the offset that the next extent has unless there is a gap before it.
	expected := oldest
	if len(extents) > 0 {
		expected = min(expected, extents[0].offset)
	}
	for _, extent := range extents {
		if extent.offset > expected {
			segments = r.appendGap(segments, expected, extent.offset-1, oldest)
		}
		segments = append(segments, r.segmentOf(extent, states.stateOf(extent)))
		expected = extent.offset + 1
	}
	// The newest required extents may be missing too. That is known only if the directory
	// was read, which sets indexByNumber.
	if r.indexByNumber != nil && expected <= newest {
		segments = r.appendGap(segments, expected, newest, oldest)
	}
	r.reportGaps()
	return segments
}

// appendGap appends segments for the missing extents at the offsets [from, to]:
//   - The extents before oldest, which no recovery needs, share one segment.
//   - Each required extent that has a copy gets its own segment.
//   - Required extents without a copy are lost; see [logReader.appendLost].
func (r *logReader) appendGap(segments []recovery.Segment, from, to, oldest int) []recovery.Segment {
	if from < oldest {
		end := min(to, oldest-1)
		segments = append(segments, r.absentSegment(from, end))
		r.gaps = append(r.gaps, extentRange{from, end})
		from = end + 1
	}
	i, _ := slices.BinarySearchFunc(r.stored, from, func(stored storedExtent, offset int) int { return cmp.Compare(stored.offset, offset) })
	for ; i < len(r.stored) && r.stored[i].offset <= to; i++ {
		copyOffset := r.stored[i].offset
		if copyOffset < from {
			continue // a second copy of the same extent
		}
		segments = r.appendLost(segments, from, copyOffset-1)
		segments = append(segments, r.absentSegment(copyOffset, copyOffset))
		from = copyOffset + 1
	}
	return r.appendLost(segments, from, to)
}

// appendLost appends up to two segments for a range of lost extents, so that reports can
// name its first and last extent.
func (r *logReader) appendLost(segments []recovery.Segment, from, to int) []recovery.Segment {
	switch {
	case from > to:
		return segments
	case from == to:
		return append(segments, r.absentSegment(from, to))
	}
	return append(segments, r.absentSegment(from, to-1), r.absentSegment(to, to))
}

// absentSegment returns one segment for a range of missing extents, named after the
// first.
func (r *logReader) absentSegment(from, to int) recovery.Segment {
	return recovery.Segment{ID: r.segmentID(from), From: positionAt(from), To: positionAt(to), State: recovery.Absent}
}

func (r *logReader) segmentID(offset int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: r.Target.Name, Name: mq.ExtentName(r.origin + offset)}
}

func (r *logReader) segmentOf(extent extentAtOffset, state recovery.State) recovery.Segment {
	return recovery.Segment{
		ID:   recovery.SegmentID{QueueManager: r.Target.Name, Name: extent.Name},
		From: positionAt(extent.offset), To: positionAt(extent.offset),
		Bytes: extent.Bytes, State: state, Fingerprint: extent.Fingerprint(),
	}
}

// checkOrder blocks deletion if the place of an extent in the log is unclear. That is so
// if it is more than maxOffsetBehind before the current extent, where a wrapped number
// could also be newer. It is also so if it comes after the current extent and a gap,
// because preformatted extents have the offsets 1, 2, 3 and so on.
func (r *logReader) checkOrder(extents []extentAtOffset, firstPreformatted int) {
	var misplaced []Extent
	for _, extent := range extents[:firstPreformatted] {
		if extent.offset < -maxOffsetBehind {
			misplaced = append(misplaced, *extent.Extent)
		}
	}
	for i, extent := range extents[firstPreformatted:] {
		if extent.offset != i+1 {
			misplaced = append(misplaced, *extent.Extent)
		}
	}
	if len(misplaced) > 0 {
		r.AddFinding(finding.SegmentOrderUnknown, "cannot order these extents: their numbers are neither clearly older than %s nor directly after it: %s",
			mq.ExtentName(r.origin), joinNames(misplaced))
	}
}

// reportGaps reports missing extents that no recovery needs.
func (r *logReader) reportGaps() {
	if len(r.gaps) == 0 {
		return
	}
	count := 0
	for _, gap := range r.gaps {
		count += gap.to - gap.from + 1
	}
	first, last := r.gaps[0].from, r.gaps[len(r.gaps)-1].to
	where := mq.ExtentName(r.origin + first)
	if last > first {
		where = fmt.Sprintf("from %s to %s", where, mq.ExtentName(r.origin+last))
	}
	r.Report(finding.New(finding.LogGap, "missing but not needed for recovery: %s in %s, %s",
		humanize.Count(count, "extent"), humanize.Count(len(r.gaps), "gap"), where).
		WithMeasurement(float64(count), finding.Count))
}
