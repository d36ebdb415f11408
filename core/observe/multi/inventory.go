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
func (g *logReader) buildInventory() {
	g.findOrigin()
	extents := g.placeExtents()
	g.detectReset()
	g.selectCopies()
	g.addPointRanges()
	g.addNoteRanges()
	oldest, newest := g.requiredBounds()
	states := g.newExtentStates(extents)
	extents = g.excludeForeign(extents, states, oldest)
	firstPreformatted := len(extents)
	if g.isCurrentKnown {
		firstPreformatted, _ = slices.BinarySearchFunc(extents, 1, func(extent placedExtent, offset int) int { return cmp.Compare(extent.offset, offset) })
	}
	inv := g.Inventory
	inv.Incarnation = g.identity.String()
	inv.Segments = g.buildSegments(extents[:firstPreformatted], states, oldest, newest)
	for _, extent := range extents[firstPreformatted:] {
		inv.Segments = append(inv.Segments, g.segmentOf(extent, recovery.Empty))
	}
	inv.Copies = g.relevantCopies(oldest)
	for _, required := range g.required {
		inv.Required = append(inv.Required, required.RequiredRange)
	}
	g.facts.Extents = make([]Extent, len(extents))
	for i, extent := range extents {
		g.facts.Extents[i] = extent.Extent
	}
	g.checkOrder(extents, firstPreformatted)
	g.checkForeignNeeded(oldest, newest)
	g.reportUnusableCopies(oldest, newest)
	g.AddHolds()
	g.setUnneededSince()
}

// findOrigin chooses the extent at offset 0. That is CURRLOG if known. If the recovery
// points come from the error log, it is the end of the unbroken sequence that begins at
// the restart point; that sequence is kept in any case. Otherwise it is the extent before
// the widest gap.
func (g *logReader) findOrigin() {
	switch {
	case g.current.known:
		g.origin, g.isCurrentKnown = g.current.number, true
		if _, exists := g.indexByNumber[g.origin]; !exists && g.facts.Log.Directory != "" && g.indexByNumber != nil {
			g.AddFinding(finding.DirectoryNotVerified, "the current extent %s (CURRLOG) is not a file in %s", g.current.name(), g.facts.Log.Directory)
		}
	case g.restart.known:
		g.origin, g.isCurrentKnown = g.restart.number, true
		for next := mq.WrapExtentNumber(g.origin + 1); g.isListed(next); next = mq.WrapExtentNumber(g.origin + 1) {
			g.origin = next
		}
	case len(g.listed) > 0:
		g.origin = g.beforeWidestGap()
	default:
		for _, kind := range []recovery.RangeKind{recovery.Restart, recovery.Media} {
			if _, number, ok := g.lastSeen(kind); ok {
				g.origin = number
				return
			}
		}
	}
}

func (g *logReader) isListed(number int) bool {
	_, ok := g.indexByNumber[number]
	return ok
}

// beforeWidestGap returns the extent number that precedes the widest gap.
func (g *logReader) beforeWidestGap() int {
	numbers := make([]int, len(g.listed))
	for i, e := range g.listed {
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
func (g *logReader) placeExtents() []placedExtent {
	extents := make([]placedExtent, len(g.listed))
	for i, e := range g.listed {
		extents[i] = placedExtent{g.offsetOf(e.Number), e}
	}
	slices.SortFunc(extents, func(a, b placedExtent) int { return cmp.Compare(a.offset, b.offset) })
	return extents
}

// requiredBounds returns the offsets of the oldest required extent and of the newest
// extent that can belong to the log.
func (g *logReader) requiredBounds() (oldest, newest int) {
	if !g.isCurrentKnown && len(g.stored) > 0 {
		newest = max(newest, g.stored[len(g.stored)-1].offset)
	}
	oldest = newest + 1
	for _, required := range g.required {
		oldest = min(oldest, required.offset)
		if !g.isCurrentKnown {
			newest = max(newest, required.offset)
		}
	}
	return oldest, newest
}

// buildSegments returns the segments up to the current extent. Missing extents are
// included if they are required or lie between existing ones.
func (g *logReader) buildSegments(extents []placedExtent, states extentStates, oldest, newest int) []recovery.Segment {
	segments := make([]recovery.Segment, 0, len(extents)+len(g.stored)+2)
	next := oldest
	if len(extents) > 0 {
		next = min(next, extents[0].offset)
	}
	for _, extent := range extents {
		if extent.offset > next {
			segments = g.appendGap(segments, next, extent.offset-1, oldest)
		}
		segments = append(segments, g.segmentOf(extent, states.stateOf(extent)))
		next = extent.offset + 1
	}
	if g.indexByNumber != nil && next <= newest {
		segments = g.appendGap(segments, next, newest, oldest)
	}
	g.reportGaps()
	return segments
}

// appendGap appends segments for the missing extents in [from, to]. One segment covers
// all that are older than oldest. Each required extent that has a copy gets its own
// segment; the others are lost.
func (g *logReader) appendGap(segments []recovery.Segment, from, to, oldest int) []recovery.Segment {
	if from < oldest {
		end := min(to, oldest-1)
		segments = append(segments, g.absentSegment(from, end))
		g.gaps = append(g.gaps, extentRange{from, end})
		from = end + 1
	}
	i, _ := slices.BinarySearchFunc(g.stored, from, func(stored storedExtent, offset int) int { return cmp.Compare(stored.offset, offset) })
	for ; i < len(g.stored) && g.stored[i].offset <= to; i++ {
		copyOffset := g.stored[i].offset
		if copyOffset < from {
			continue // a second copy of the same extent
		}
		segments = g.appendLost(segments, from, copyOffset-1)
		segments = append(segments, g.absentSegment(copyOffset, copyOffset))
		from = copyOffset + 1
	}
	return g.appendLost(segments, from, to)
}

// appendLost appends up to two segments for a range of lost extents, so that reports can
// name its first and last extent.
func (g *logReader) appendLost(segments []recovery.Segment, from, to int) []recovery.Segment {
	switch {
	case from > to:
		return segments
	case from == to:
		return append(segments, g.absentSegment(from, to))
	}
	return append(segments, g.absentSegment(from, to-1), g.absentSegment(to, to))
}

// absentSegment returns one segment for a range of missing extents, named after the
// first.
func (g *logReader) absentSegment(from, to int) recovery.Segment {
	return recovery.Segment{ID: g.segmentID(from), From: positionAt(from), To: positionAt(to), State: recovery.Absent}
}

func (g *logReader) segmentID(offset int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: g.Target.Name, Name: mq.ExtentName(g.origin + offset)}
}

func (g *logReader) segmentOf(extent placedExtent, state recovery.State) recovery.Segment {
	return recovery.Segment{
		ID:   recovery.SegmentID{QueueManager: g.Target.Name, Name: extent.Name},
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

func (g *logReader) newExtentStates(extents []placedExtent) extentStates {
	states := extentStates{isCurrentKnown: g.isCurrentKnown, isArchiveManaged: g.Inventory.Remover == recovery.ByManagerOnceArchived, oldestUnarchived: 1, savedAt: g.notedSaved()}
	if i, ok := g.indexByNumber[g.origin]; ok {
		states.current = &g.listed[i]
	}
	g.checkOwners(states, extents)
	g.checkSize(states, extents)
	name := g.facts.Log.OldestUnarchived
	if name == "" || !g.isCurrentKnown {
		return states
	}
	_, number, _ := mq.ParseExtent(name) // validated by readArchiveLog
	states.oldestUnarchived = g.offsetOf(number)
	switch {
	case states.oldestUnarchived > 0:
		g.AddFinding(finding.ResponseInvalid, "ARCHLOG(%s) is ahead of the current extent %s", name, mq.ExtentName(g.origin))
	case !g.isListed(number):
		g.AddFinding(finding.ExtentGap, "%s is waiting to be archived (ARCHLOG) but does not exist", name)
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

// isNotedSaved reports whether a note says that the extent was saved after it was last
// written. Extent names are reused, so without a modification time the note proves
// nothing.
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
func (g *logReader) checkOwners(states extentStates, extents []placedExtent) {
	var foreign []Extent
	for _, extent := range extents {
		if states.hasOtherOwner(extent) {
			foreign = append(foreign, extent.Extent)
		}
	}
	if len(foreign) > 0 {
		g.AddFinding(finding.ForeignFiles, "extents with a different owner than %s (%s) are ignored: %s", states.current.Name, states.current.Owner, joinNames(foreign))
	}
	if states.current != nil && states.current.Owner == "" && !mq.IsWindowsPath(g.facts.Log.Directory) {
		g.notChecked("whether the extents belong to the queue manager's user (LOGDIR lists no owners)")
	}
}

// checkSize blocks deletion if no other extent has the size of the current one, which is
// the reference for all others. A single extent is normal after media images on an idle
// queue manager.
func (g *logReader) checkSize(states extentStates, extents []placedExtent) {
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
		g.AddFinding(finding.DirectoryNotVerified, "the current extent %s has a size that no other extent has: %d bytes", states.current.Name, states.current.Bytes)
	}
}

// checkOrder blocks deletion if an extent is neither clearly older than the current one
// nor preformatted. Preformatted extents follow the current one without a gap.
func (g *logReader) checkOrder(extents []placedExtent, firstPreformatted int) {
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
		g.AddFinding(finding.SegmentOrderUnknown, "cannot order these extents: their numbers are neither clearly older than %s nor directly after it: %s", mq.ExtentName(g.origin), joinNames(misplaced))
	}
}

// checkForeignNeeded blocks deletion if a required extent is a link or a directory.
func (g *logReader) checkForeignNeeded(oldest, newest int) {
	for _, f := range g.facts.Foreign {
		kind, number, ok := g.facts.Log.parseExtentName(f.Name)
		if offset := g.offsetOf(number); ok && kind == mq.LogExtent && offset >= oldest && offset <= newest {
			g.AddFinding(finding.DirectoryNotVerified, "%s is needed for recovery but is not a regular file (%s)", f.Name, f.Mode)
		}
	}
}

// reportGaps reports missing extents that no recovery needs.
func (g *logReader) reportGaps() {
	if len(g.gaps) == 0 {
		return
	}
	count := 0
	for _, gap := range g.gaps {
		count += gap.to - gap.from + 1
	}
	first, last := g.gaps[0].from, g.gaps[len(g.gaps)-1].to
	where := mq.ExtentName(g.origin + first)
	if last > first {
		where = fmt.Sprintf("from %s to %s", where, mq.ExtentName(g.origin+last))
	}
	g.AddFinding(finding.ExtentGap, "missing but not needed for recovery: %s in %s, %s", humanize.Count(count, "extent"), humanize.Count(len(g.gaps), "gap"), where)
}

// setUnneededSince records since when each extent has been unneeded. History older than
// the last write is ignored: the name was reused, or the extent was needed again.
func (g *logReader) setUnneededSince() {
	since := make(map[string]time.Time)
	for _, h := range g.History {
		if other, ok := since[h.Name]; h.Kind == "unneeded" && !g.beforeReset(h.At) && (!ok || h.At.Before(other)) {
			since[h.Name] = h.At
		}
	}
	if len(since) == 0 {
		return
	}
	segments := g.Inventory.Segments
	for i := range segments {
		unneededAt, ok := since[segments[i].ID.Name]
		_, number, err := mq.ParseExtent(segments[i].ID.Name)
		index, listed := g.indexByNumber[number]
		if ok && err == nil && listed && !unneededAt.Before(g.listed[index].Modified) {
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
func (g *logReader) excludeForeign(extents []placedExtent, states extentStates, oldest int) []placedExtent {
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
	g.markForeign(wrongSize, "files named like extents differ in size from %s (%d bytes) and are ignored: %s", states.current.Name, states.current.Bytes)
	g.markForeign(tooOld, "files separated from this log by more than %d missing extent "+
		"numbers may belong to another log and are ignored: %s", maxGap)
	return slices.DeleteFunc(slices.Clone(extents), func(extent placedExtent) bool { return excluded[extent.offset] })
}

// markForeign moves files to ExtentFacts.Foreign and adds a finding. The file names are
// appended to args.
func (g *logReader) markForeign(files []Extent, format string, args ...any) {
	if len(files) == 0 {
		return
	}
	byName := func(a, b Extent) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(files, byName)
	g.AddFinding(finding.ForeignFiles, format, append(args, joinNames(files))...)
	for _, f := range files {
		delete(g.indexByNumber, f.Number)
		f.Number = 0
		g.facts.Foreign = append(g.facts.Foreign, f)
	}
	slices.SortFunc(g.facts.Foreign, byName)
}
