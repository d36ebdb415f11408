package multi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// maxOffsetBehind is how far behind the current extent another can be and still be
// clearly older. Numbers wrap at 10,000,000, so an extent near the halfway point could be
// on either side. At 3000 extents a day, this limit is years away (IBM: "Determining
// superfluous log files").
const maxOffsetBehind = 4_000_000

// positionAt converts an offset to a log position. Positions are relative to the current
// extent, so wrapping extent numbers do not affect them.
func positionAt(offset int) recovery.Position {
	return recovery.Position(mq.ExtentHalfRange + offset + 1)
}

// placedExtent is an extent on disk and its offset.
type placedExtent struct {
	offset int
	Extent
}

// buildInventory lists the extents in log order, including missing ones, and adds the
// copies, required ranges and holds.
func (r *logReader) buildInventory() {
	r.findOrigin()
	extents := r.placeExtents()
	r.detectReset()
	r.selectCopies()
	r.addPointRanges()
	r.addNoteRanges()
	oldest, newest := r.requiredBounds()
	states := r.newExtentStates(extents)
	extents = r.excludeForeign(extents, states, oldest)
	firstPreformatted := len(extents)
	if r.isCurrentKnown {
		firstPreformatted, _ = slices.BinarySearchFunc(extents, 1, func(extent placedExtent, offset int) int { return cmp.Compare(extent.offset, offset) })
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
	r.checkForeignNeeded(oldest, newest)
	r.reportUnusableCopies(oldest, newest)
	r.AddHolds()
	r.setUnneededSince()
}

// findOrigin chooses the extent at offset 0. That is CURRLOG if known. If the recovery
// points come from the error log, it is the end of the unbroken sequence that begins at
// the restart point; that sequence is kept in any case. Otherwise it is the extent before
// the widest gap.
func (r *logReader) findOrigin() {
	switch {
	case r.current.known:
		r.origin, r.isCurrentKnown = r.current.number, true
		if _, exists := r.indexByNumber[r.origin]; !exists && r.facts.Log.Directory != "" && r.indexByNumber != nil {
			r.AddFinding(finding.DirectoryNotVerified, "the current extent %s (CURRLOG) is not a file in %s", r.current.name(), r.facts.Log.Directory)
		}
	case r.restart.known:
		r.origin, r.isCurrentKnown = r.restart.number, true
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

func (r *logReader) isListed(number int) bool {
	_, ok := r.indexByNumber[number]
	return ok
}

// beforeWidestGap returns the extent number that precedes the widest gap.
func (r *logReader) beforeWidestGap() int {
	numbers := make([]int, len(r.listed))
	for i, e := range r.listed {
		numbers[i] = e.Number
	}
	slices.Sort(numbers)
	last := len(numbers) - 1
	newest, widest := numbers[last], numbers[0]+mq.ExtentNumberCount-numbers[last]
	for i := range last {
		if gap := numbers[i+1] - numbers[i]; gap > widest {
			newest, widest = numbers[i], gap
		}
	}
	return newest
}

// placeExtents sorts the extents by offset. Modification times do not reliably reflect
// log order.
func (r *logReader) placeExtents() []placedExtent {
	extents := make([]placedExtent, len(r.listed))
	for i, e := range r.listed {
		extents[i] = placedExtent{r.offsetOf(e.Number), e}
	}
	slices.SortFunc(extents, func(a, b placedExtent) int { return cmp.Compare(a.offset, b.offset) })
	return extents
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
func (r *logReader) buildSegments(extents []placedExtent, states extentStates, oldest, newest int) []recovery.Segment {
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

// appendGap appends segments for the missing extents in [from, to]. One segment covers
// all that are older than oldest. Each required extent that has a copy gets its own
// segment; the others are lost.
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

func (r *logReader) segmentOf(extent placedExtent, state recovery.State) recovery.Segment {
	return recovery.Segment{
		ID:   recovery.SegmentID{QueueManager: r.Target.Name, Name: extent.Name},
		From: positionAt(extent.offset), To: positionAt(extent.offset),
		Bytes: extent.Bytes, State: state, Fingerprint: extent.Fingerprint(),
	}
}

// extentRange is an inclusive range of extent offsets.
type extentRange struct{ from, to int }

// extentStates holds the data that determines the state of each extent.
type extentStates struct {
	current          *Extent           // reference for size and owner; nil if not on disk
	isCurrentKnown   bool              // offset 0 is known to be the extent being written
	isArchiveManaged bool              // LogManagement=Archive
	oldestUnarchived int               // offset of the oldest extent waiting to be archived
	savedAt          map[int]time.Time // time of the latest "saved" note, by extent number
}

func (r *logReader) newExtentStates(extents []placedExtent) extentStates {
	states := extentStates{isCurrentKnown: r.isCurrentKnown, isArchiveManaged: r.Inventory.Remover == recovery.ByManagerOnceArchived, oldestUnarchived: 1, savedAt: r.notedSaved()}
	if i, ok := r.indexByNumber[r.origin]; ok {
		states.current = &r.listed[i]
	}
	r.checkOwners(states, extents)
	r.checkSize(states, extents)
	name := r.facts.Log.OldestUnarchived
	if name == "" || !r.isCurrentKnown {
		return states
	}
	_, number, _ := mq.ParseExtent(name) // validated by readArchiveLog
	states.oldestUnarchived = r.offsetOf(number)
	switch {
	case states.oldestUnarchived > 0:
		r.AddFinding(finding.ResponseInvalid, "ARCHLOG(%s) is ahead of the current extent %s", name, mq.ExtentName(r.origin))
	case !r.isListed(number):
		r.AddFinding(finding.ExtentGap, "%s is waiting to be archived (ARCHLOG) but does not exist", name)
	}
	return states
}

// stateOf returns the state of an extent. All extents of a log have the same size, so any
// other size means an incomplete file (APAR IT24871: a restart replaced a missing extent
// with an empty file). They also have the same owner; a file of another user is never
// touched.
func (s extentStates) stateOf(extent placedExtent) recovery.State {
	switch {
	case s.isCurrentKnown && extent.offset == 0:
		return recovery.Current
	case s.hasOtherOwner(extent):
		return recovery.StateUnknown
	case extent.Bytes == 0 || s.current != nil && extent.Bytes != s.current.Bytes:
		return recovery.Partial
	case s.isArchiveManaged && extent.offset < s.oldestUnarchived || s.isNotedSaved(extent):
		return recovery.Saved
	}
	return recovery.Online
}

// isNotedSaved reports whether an operator recorded, with "mqhk note saved", that the
// extent was saved after it was last written. Extent names are reused, so without a
// modification time such a note proves nothing.
func (s extentStates) isNotedSaved(extent placedExtent) bool {
	at, noted := s.savedAt[extent.Number]
	return noted && !extent.Modified.IsZero() && !at.Before(extent.Modified)
}

func (s extentStates) hasOtherOwner(extent placedExtent) bool {
	if s.current == nil || s.current.Owner == "" || extent.Owner == "" {
		return false
	}
	return userOf(extent.Owner) != userOf(s.current.Owner)
}

func userOf(owner string) string {
	user, _, _ := strings.Cut(owner, ":")
	return user
}

// checkOwners reports extents that belong to another user, or that the listing has no
// owners.
func (r *logReader) checkOwners(states extentStates, extents []placedExtent) {
	var foreign []Extent
	for _, extent := range extents {
		if states.hasOtherOwner(extent) {
			foreign = append(foreign, extent.Extent)
		}
	}
	if len(foreign) > 0 {
		r.AddFinding(finding.ForeignFiles, "extents with a different owner than %s (%s) are ignored: %s", states.current.Name, states.current.Owner, joinNames(foreign))
	}
	if states.current != nil && states.current.Owner == "" && !mq.IsWindowsPath(r.facts.Log.Directory) {
		r.notChecked("whether the extents belong to the queue manager's user (LOGDIR lists no owners)")
	}
}

// checkSize blocks deletion if no other extent has the size of the current one, which is
// the reference for all others. A single extent is normal after media images on an idle
// queue manager.
func (r *logReader) checkSize(states extentStates, extents []placedExtent) {
	if states.current == nil || !states.isCurrentKnown {
		return
	}
	others := 0
	for _, extent := range extents {
		if extent.offset == 0 {
			continue
		}
		if extent.Bytes == states.current.Bytes {
			return
		}
		others++
	}
	if others > 0 || states.current.Bytes == 0 {
		r.AddFinding(finding.DirectoryNotVerified, "the current extent %s has a size that no other extent has: %d bytes", states.current.Name, states.current.Bytes)
	}
}

// checkOrder blocks deletion if an extent is neither clearly older than the current one
// nor preformatted. Preformatted extents follow the current one without a gap.
func (r *logReader) checkOrder(extents []placedExtent, firstPreformatted int) {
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

// checkForeignNeeded blocks deletion if a required extent is a link or a directory.
func (r *logReader) checkForeignNeeded(oldest, newest int) {
	for _, f := range r.facts.Foreign {
		kind, number, ok := r.facts.Log.parseExtentName(f.Name)
		if offset := r.offsetOf(number); ok && kind == mq.LogExtent && offset >= oldest && offset <= newest {
			r.AddFinding(finding.DirectoryNotVerified, "%s is needed for recovery but is not a regular file (%s)", f.Name, f.Mode)
		}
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
		if other, ok := since[h.Name]; h.Kind == "unneeded" && !r.beforeReset(h.At) && (!ok || h.At.Before(other)) {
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

// maxGap is the largest gap in the numbers of unneeded extents. Older files are not
// considered part of this log. At 3000 extents a day, it is about a month.
const maxGap = 100_000

// excludeForeign removes the files that are named like extents but do not belong to this
// log. They are never deleted, because their origin is unknown. Among the files older
// than every recovery point, these are:
//
//   - files of a different size, because all extents of a log have the same size;
//   - files before a gap of more than maxGap numbers. They may be left over from an
//     earlier log in the same directory. No recovery can need them, so they do not block
//     the deletion of other extents.
//
// An extent that a recovery needs is never excluded: a wrong size means damage.
func (r *logReader) excludeForeign(extents []placedExtent, states extentStates, oldest int) []placedExtent {
	hasCurrentSize := func(extent placedExtent) bool { return extent.offset != 0 && extent.Bytes == states.current.Bytes }
	if !states.isCurrentKnown || states.current == nil || !slices.ContainsFunc(extents, hasCurrentSize) {
		return extents // the order or the extent size is unknown
	}
	var wrongSize, tooOld []Extent
	excluded := make(map[int]bool)
	next := oldest
	for _, extent := range slices.Backward(extents) {
		switch {
		case extent.offset >= oldest || extent.offset < -maxOffsetBehind: // checkOrder reports the second case
			continue
		case len(tooOld) > 0 || next-extent.offset > maxGap:
			tooOld = append(tooOld, extent.Extent)
		case extent.Bytes != states.current.Bytes:
			wrongSize = append(wrongSize, extent.Extent)
		default:
			next = extent.offset
			continue
		}
		excluded[extent.offset] = true
	}
	r.markForeign(wrongSize, "files named like extents differ in size from %s (%d bytes) and are ignored: %s", states.current.Name, states.current.Bytes)
	r.markForeign(tooOld, "files separated from this log by more than %d missing extent "+
		"numbers may belong to another log and are ignored: %s", maxGap)
	return slices.DeleteFunc(slices.Clone(extents), func(extent placedExtent) bool { return excluded[extent.offset] })
}

// markForeign moves files to ExtentFacts.Foreign and adds a finding. The file names are
// appended to args.
func (r *logReader) markForeign(files []Extent, format string, args ...any) {
	if len(files) == 0 {
		return
	}
	byName := func(a, b Extent) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(files, byName)
	r.AddFinding(finding.ForeignFiles, format, append(args, joinNames(files))...)
	for _, f := range files {
		delete(r.indexByNumber, f.Number)
		f.Number = 0
		r.facts.Foreign = append(r.facts.Foreign, f)
	}
	slices.SortFunc(r.facts.Foreign, byName)
}
