package multi

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// maxGap is the largest gap allowed between the numbers of two neighbouring extents that
// no recovery needs. Files before a larger gap are foreign. At 3000 extents a day, maxGap
// is about a month.
const maxGap = 100_000

// excludeForeign returns extents without the foreign files among them. oldestNeeded is the
// offset of the oldest extent that a recovery needs. An older file is foreign if:
//   - its size differs from that of the current extent, because all extents of a log have
//     the same size; or
//   - it lies before a gap of more than maxGap numbers, and so may be left over from an
//     earlier log in the same directory.
//
// No recovery can need these files, so they do not block the deletion of other extents.
// An extent that a recovery needs is never excluded: there, a wrong size means damage.
func (r *logReader) excludeForeign(extents []extentAtOffset, states extentStates, oldestNeeded int) []extentAtOffset {
	// The size of the current extent (offset 0) is trusted only if another extent has it too.
	confirmsCurrentSize := func(extent extentAtOffset) bool { return extent.offset != 0 && extent.Bytes == states.current.Bytes }
	if !states.isCurrentKnown || states.current == nil || !slices.ContainsFunc(extents, confirmsCurrentSize) {
		return extents // the order or the extent size is unknown
	}
	var wrongSize, tooOld []Extent
	excluded := make(map[int]bool)
	// Go from newest to oldest. oldestAccepted is the offset of the oldest extent so far
	// that belongs to the log.
	oldestAccepted := oldestNeeded
	for _, extent := range slices.Backward(extents) {
		switch {
		case extent.offset >= oldestNeeded || extent.offset < -maxOffsetBehind: // needed, or too far away to order, which checkOrder reports
			continue
		case len(tooOld) > 0 || oldestAccepted-extent.offset > maxGap:
			tooOld = append(tooOld, *extent.Extent)
		case extent.Bytes != states.current.Bytes:
			wrongSize = append(wrongSize, *extent.Extent)
		default:
			oldestAccepted = extent.offset
			continue
		}
		excluded[extent.offset] = true
	}
	if len(excluded) == 0 {
		return extents
	}
	r.markForeign(wrongSize, "files named like extents differ in size from %s (%d bytes) and are ignored: %s", states.current.Name, states.current.Bytes)
	r.markForeign(tooOld, "files separated from this log by more than %d missing extent "+
		"numbers may belong to another log and are ignored: %s", maxGap)
	return slices.DeleteFunc(slices.Clone(extents), func(extent extentAtOffset) bool { return excluded[extent.offset] })
}

// markForeign adds files to ExtentFacts.Foreign, stops treating them as extents, and adds
// a finding. format must end with an extra %s, which receives the list of file names.
func (r *logReader) markForeign(files []Extent, format string, args ...any) {
	if len(files) == 0 {
		return
	}
	byName := func(a, b Extent) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(files, byName)
	r.Report(finding.New(finding.ForeignFiles, format, append(args, joinNames(files))...).About(r.facts.Log.Directory))
	for _, f := range files {
		delete(r.indexByNumber, f.Number)
		f.Number = 0
		r.facts.Foreign = append(r.facts.Foreign, f)
	}
	slices.SortFunc(r.facts.Foreign, byName)
}

// checkNeededAreRegular blocks deletion if a symbolic link or a directory has the name of
// an extent that a recovery needs. The needed extents are those at the offsets from
// oldest to newest.
func (r *logReader) checkNeededAreRegular(oldest, newest int) {
	for _, f := range r.facts.Foreign {
		kind, number, ok := r.facts.Log.parseExtentName(f.Name)
		if offset := r.offsetOf(number); ok && kind == mq.LogExtent && offset >= oldest && offset <= newest {
			r.Report(finding.New(finding.LogNotIdentified, "%s is needed for recovery but is not a regular file (%s)", f.Name, f.Mode).About(f.Name))
		}
	}
}
