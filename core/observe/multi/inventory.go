package multi

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file converts the extents on disk into the segments of a [recovery.Inventory].
//
// Extent numbers wrap around, so an extent is addressed by its offset: its distance from
// r.origin, which is the number of the current extent (see offset.go). Older extents have
// negative offsets. Preformatted extents, which MQ has created but not yet written, have
// positive ones. The parameters oldest and newest are the offsets that bound the extents
// needed for recovery.

// buildInventory lists the extents in log order, including missing ones, and adds the
// copies, required ranges and holds.
func (r *logReader) buildInventory() {
	r.findOrigin()
	extents := r.sortedExtents()
	r.detectRevert()
	r.selectCopies()
	r.addPointRanges()
	r.addNoteRanges()
	oldest, newest := r.requiredBounds()
	states := r.newExtentStates(extents)
	extents = r.excludeForeign(extents, states, oldest)
	firstPreformatted := len(extents)
	if r.isCurrentKnown {
		firstPreformatted, _ = slices.BinarySearchFunc(extents, 1, func(extent extentAtOffset, offset int) int { return cmp.Compare(extent.offset, offset) })
	}
	inv := r.Inventory
	inv.Incarnation = r.identity.String()
	inv.Segments = r.buildSegments(extents[:firstPreformatted], states, oldest, newest)
	for _, extent := range extents[firstPreformatted:] {
		inv.Segments = append(inv.Segments, r.segmentOf(extent, recovery.Empty))
	}
	inv.Copies = r.relevantCopies(oldest)
	for _, required := range r.required {
		inv.Required = append(inv.Required, required.RequiredRange)
	}
	r.facts.Extents = make([]Extent, len(extents))
	for i, extent := range extents {
		r.facts.Extents[i] = extent.Extent
	}
	r.checkOrder(extents, firstPreformatted)
	r.checkNeededAreRegular(oldest, newest)
	r.reportUnusableCopies(oldest, newest)
	r.AddHolds()
	r.setUnneededSince()
}

// requiredBounds returns the offsets of the oldest required extent and of the newest
// extent that can belong to the log.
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
	segments := make([]recovery.Segment, 0, len(extents)+len(r.stored)+2)
	next := oldest
	if len(extents) > 0 {
		next = min(next, extents[0].offset)
	}
	for _, extent := range extents {
		if extent.offset > next {
			segments = r.appendGap(segments, next, extent.offset-1, oldest)
		}
		segments = append(segments, r.segmentOf(extent, states.stateOf(extent)))
		next = extent.offset + 1
	}
	if r.indexByNumber != nil && next <= newest {
		segments = r.appendGap(segments, next, newest, oldest)
	}
	r.reportGaps()
	return segments
}

// appendGap appends segments for the missing extents at the offsets [from, to]. The
// extents before oldest, which no recovery needs, share one segment. Each required extent
// that has a copy gets its own segment. The remaining extents are lost; see
// [logReader.appendLost].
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

// checkOrder blocks deletion if an extent is neither clearly older than the current one
// nor preformatted. Preformatted extents follow the current one without a gap.
func (r *logReader) checkOrder(extents []extentAtOffset, firstPreformatted int) {
	var misplaced []Extent
	for _, extent := range extents[:firstPreformatted] {
		if extent.offset < -maxOffsetBehind {
			misplaced = append(misplaced, extent.Extent)
		}
	}
	for i, extent := range extents[firstPreformatted:] {
		if extent.offset != i+1 {
			misplaced = append(misplaced, extent.Extent)
		}
	}
	if len(misplaced) > 0 {
		r.AddFinding(finding.SegmentOrderUnknown, "cannot order these extents: their numbers are neither clearly older than %s nor directly after it: %s", mq.ExtentName(r.origin), joinNames(misplaced))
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
	r.AddFinding(finding.ExtentGap, "missing but not needed for recovery: %s in %s, %s", humanize.Count(count, "extent"), humanize.Count(len(r.gaps), "gap"), where)
}

// setUnneededSince records since when each extent has been unneeded. History older than
// the last write is ignored: the name was reused, or the extent was needed again.
func (r *logReader) setUnneededSince() {
	since := make(map[string]time.Time)
	for _, h := range r.History {
		if other, ok := since[h.Name]; h.Kind == "unneeded" && !r.predatesLog(h.At) && (!ok || h.At.Before(other)) {
			since[h.Name] = h.At
		}
	}
	if len(since) == 0 {
		return
	}
	segments := r.Inventory.Segments
	for i := range segments {
		unneededAt, ok := since[segments[i].ID.Name]
		_, number, err := mq.ParseExtent(segments[i].ID.Name)
		index, listed := r.indexByNumber[number]
		if ok && err == nil && listed && !unneededAt.Before(r.listed[index].Modified) {
			segments[i].UnneededSince = unneededAt
		}
	}
}
