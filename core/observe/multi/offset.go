package multi

import (
	"cmp"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Extent numbers wrap around after S9999999.LOG, so they cannot be compared directly.
// This package uses offsets instead. An offset is the distance of an extent from the
// origin (logReader.origin), which is the number of the current extent or an estimate of
// it. Older extents have negative offsets, and extents not yet written have positive
// ones. For example, if the current extent is S0000001.LOG, then S9999999.LOG has the
// offset -2.

// offsetOf returns the offset of an extent number from the current extent.
func (r *logReader) offsetOf(number int) int { return mq.ExtentDistance(r.origin, number) }

// maxOffsetBehind is the largest distance at which an extent is still clearly older than
// the current one. Numbers wrap at 10,000,000, so an extent about 5,000,000 away could be
// either older or newer. Even at 3000 extents a day, a log takes years to reach this
// limit (IBM: "Determining superfluous log files").
const maxOffsetBehind = 4_000_000

// positionAt converts an offset to a log position. A position cannot be negative, and 0
// means "older than all known segments", so the offset is shifted to be at least 1.
// Positions are relative to the current extent, so wrapping extent numbers do not affect
// them.
func positionAt(offset int) recovery.Position {
	return recovery.Position(mq.ExtentHalfRange + offset + 1)
}

// extentRange is an inclusive range of extent offsets.
type extentRange struct{ from, to int }

// extentAtOffset is an extent on disk and its offset.
type extentAtOffset struct {
	offset  int
	*Extent // in logReader.listed
}

// findOrigin sets r.origin, the number of the extent at offset 0. It uses the first of
// these that is known:
//   - the current extent, as the queue manager reports it (CURRLOG);
//   - the end of the unbroken sequence of extents on disk that begins at the restart
//     point. For the restart point 7 and the extents 7, 8, 9 and 12, that is 9. A restart
//     needs this whole sequence, so it is kept even if the estimate is wrong;
//   - the extent before the widest gap in the numbers on disk;
//   - a recovery point that an earlier run observed.
//
// In the first two cases it also sets r.isCurrentKnown.
func (r *logReader) findOrigin() {
	switch {
	case r.current.known:
		r.origin = r.current.number
		r.isCurrentKnown = true
		if _, exists := r.indexByNumber[r.origin]; !exists && r.facts.Log.Directory != "" && r.indexByNumber != nil {
			r.AddFinding(finding.LogNotIdentified, "the current extent %s (CURRLOG) is not a file in %s", r.current.name(), r.facts.Log.Directory)
		}
	case r.restart.known:
		r.origin = r.restart.number
		r.isCurrentKnown = true
		for next := mq.WrapExtentNumber(r.origin + 1); r.isListed(next); next = mq.WrapExtentNumber(r.origin + 1) {
			r.origin = next
		}
	case len(r.listed) > 0:
		r.origin = r.beforeWidestGap()
	default:
		for _, kind := range []recovery.RangeKind{recovery.Restart, recovery.Media} {
			if _, number, ok := r.lastSeen(kind); ok {
				r.origin = number
				return
			}
		}
	}
}

// beforeWidestGap guesses the newest extent on disk. Extent numbers form a circle, and
// the widest gap in that circle lies between the newest extent and the oldest. For the
// extents 9999998, 9999999, 0 and 1, it returns 1.
func (r *logReader) beforeWidestGap() int {
	numbers := make([]int, len(r.listed))
	for i, e := range r.listed {
		numbers[i] = e.Number
	}
	slices.Sort(numbers)
	last := len(numbers) - 1
	// Start with the gap that wraps around from the highest number to the lowest.
	newest := numbers[last]
	widest := numbers[0] + mq.ExtentNumberCount - numbers[last]
	for i := range last {
		if gap := numbers[i+1] - numbers[i]; gap > widest {
			newest = numbers[i]
			widest = gap
		}
	}
	return newest
}

// sortExtents sorts the extents on disk by offset, and returns them. Modification times do not
// reliably reflect log order.
func (r *logReader) sortExtents() []extentAtOffset {
	slices.SortFunc(r.listed, func(a, b Extent) int { return cmp.Compare(r.offsetOf(a.Number), r.offsetOf(b.Number)) })
	extents := make([]extentAtOffset, len(r.listed))
	for i, e := range r.listed {
		r.indexByNumber[e.Number] = i
		extents[i] = extentAtOffset{r.offsetOf(e.Number), &r.listed[i]}
	}
	return extents
}
