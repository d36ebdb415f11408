package ibmi

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// This file builds the timeline: the receivers of a journal, oldest first, including
// those that are no longer on the system. "Listed" and "present" receivers are on the
// system. They form the chain, and a break is a place in it where receivers are missing
// (see chain.go). A gap stands for missing receivers that no stored copy accounts for.

// slot is one position on the timeline. It holds a receiver on the system, a receiver
// that is only in a store, or a gap.
type slot struct {
	lifetime
	segment recovery.Segment
	// the receiver is on the system
	present  bool
	archived *archivedReceiver // the stored copy of an absent receiver, if any
}

// buildInventory builds the timeline from listed receivers, archived receivers and gaps,
// and locates each recovery point on it. Absent receivers older than all recovery points
// are dropped.
func (jr *journalReader) buildInventory() {
	jr.indexArchive()
	timeline := jr.fillBreaks(jr.presentSlots())
	timeline = append(jr.olderSlots(timeline), timeline...)
	inv := &jr.state.Inventory
	pointSlots, timeline := jr.locatePoints(timeline)
	inv.Copies = jr.usableCopies(timeline, oldestIndex(pointSlots))
	dropped := 0
	for dropped < len(timeline) && !timeline[dropped].present && !slices.Contains(pointSlots, dropped) {
		dropped++
	}
	for i, s := range timeline[dropped:] {
		s.segment.From, s.segment.To = recovery.Position(i+1), recovery.Position(i+1)
		inv.Segments = append(inv.Segments, s.segment)
	}
	for i, point := range jr.points {
		inv.Required = append(inv.Required, recovery.RequiredRange{
			Kind: point.kind, From: recovery.Position(pointSlots[i] - dropped + 1), Entry: point.entry.String(), Source: point.source,
			Name: cmp.Or(point.name, timeline[pointSlots[i]].segment.ID.Name), // From may be in an older receiver than this one; see breakTie
		})
	}
	jr.compareWithEarlierRuns()
	jr.AddHolds()
	jr.addEmptyReceivers()
	jr.setUnneededSince()
}

// oldestIndex returns the smallest index. With no recovery points it returns 0, because
// every receiver may be needed.
func oldestIndex(indexes []int) int {
	if len(indexes) == 0 {
		return 0
	}
	return slices.Min(indexes)
}

// presentSlots returns the slots of the receivers on the system, in chain order.
func (jr *journalReader) presentSlots() []slot {
	timeline := make([]slot, len(jr.chain.receivers))
	for i, r := range jr.chain.receivers {
		end := r.Detach
		setBack := jr.clock.wasSetBack(lifetime{start: r.Attach, end: end})
		if i+1 < len(jr.chain.receivers) {
			if next := jr.chain.receivers[i+1].Attach; next.After(end.Time) {
				end = next // cover any time until the next attach, so that more is kept
			}
		}
		if r.State == recovery.Current {
			end, setBack = mq.Timestamp{}, false
		}
		timeline[i] = slot{
			lifetime: lifetime{start: r.Attach, end: end, setBack: setBack},
			segment:  r.segment(),
			present:  true,
		}
	}
	return timeline
}

func (r Receiver) segment() recovery.Segment {
	return recovery.Segment{
		ID: r.ID, Bytes: r.Bytes, State: r.State,
		Opened:      r.Attach.String(),
		Fingerprint: "attached " + r.Attach.String() + " detached " + r.Detach.String(),
	}
}

// olderSlots returns the archived receivers that precede the timeline. It follows the
// chain backwards from the oldest listed receiver. Where no copy links up, it inserts a
// gap and continues with a copy that is certainly older.
func (jr *journalReader) olderSlots(timeline []slot) []slot {
	if len(timeline) == 0 {
		return nil
	}
	next := jr.chain.receivers[0].startBoundary()
	var older []slot // newest first
	for {
		archived := jr.archive.before(next)
		if archived == nil {
			if archived = jr.archive.beforeGap(next); archived == nil {
				slices.Reverse(older)
				return older
			}
			older = append(older, jr.gapSlot(next.link, lifetime{start: archived.end, end: next.stamp}))
		}
		older = append(older, jr.archivedSlot(archived))
		next = archived.startBoundary()
	}
}

// fillBreaks inserts archived receivers or gaps at the breaks in the chain.
func (jr *journalReader) fillBreaks(timeline []slot) []slot {
	for i := len(jr.chain.breaks) - 1; i >= 0; i-- {
		breakIndex := jr.chain.breaks[i]
		before, after := jr.chain.receivers[breakIndex-1], jr.chain.receivers[breakIndex]
		jr.AddFinding(finding.ChainBreak, "no receiver is listed between %s and %s", before.ID, after.ID)
		timeline = slices.Insert(timeline, breakIndex, jr.slotsBetween(before.endBoundary(), after.startBoundary())...)
	}
	return timeline
}

// slotsBetween returns the slots between two receivers. It follows archived receivers
// backwards from the newer one. If they do not reach the older one, it also follows them
// forwards from there and puts a gap in the middle.
func (jr *journalReader) slotsBetween(from, to boundary) []slot {
	var newer []slot // newest first
	for archived := jr.archive.before(to); archived != nil && !isNameReused(from, archived.startBoundary()); archived = jr.archive.before(to) {
		newer = append(newer, jr.archivedSlot(archived))
		if to = archived.startBoundary(); isAdjacent(from, to) {
			slices.Reverse(newer)
			return newer
		}
	}
	var older []slot
	for archived := jr.archive.after(from); archived != nil && !isNameReused(archived.endBoundary(), to); archived = jr.archive.after(from) {
		older = append(older, jr.archivedSlot(archived))
		from = archived.endBoundary()
	}
	missing := to.link
	if missing.Name == "" {
		missing = from.link
	}
	slices.Reverse(newer)
	return append(append(older, jr.gapSlot(missing, lifetime{start: from.stamp, end: to.stamp})), newer...)
}

// isNameReused reports whether to follows from by name but not by time or sequence
// number, which means that it is a different receiver with the same name.
func isNameReused(from, to boundary) bool {
	followsByName := from.link == to.id || to.link == from.id || isNeighbour(from.id.Name, to.id.Name, 1)
	return followsByName && !isAdjacent(from, to)
}

// isAdjacent reports whether nothing is missing between the end of one receiver and the
// start of another.
func isAdjacent(from, to boundary) bool {
	return timesMatch(from.stamp, to.stamp) && (from.link.Name == "" || from.link == to.id) &&
		(from.sequence == 0 || to.sequence <= 1 || from.sequence+1 == to.sequence)
}

// indexArchive indexes the copies that may belong to this journal: those with the library
// and name prefix of a listed receiver. Listed names are marked as used: a copy with such
// a name is either of that receiver or irrelevant.
func (jr *journalReader) indexArchive() {
	type nameSeries struct{ library, prefix string }
	listedSeries := make(map[nameSeries]bool)
	for _, r := range jr.chain.receivers {
		listedSeries[nameSeries{r.ID.Library, namePrefix(r.ID.Name)}] = true
	}
	jr.archive = newArchiveIndex(jr.Copies, func(id recovery.SegmentID) bool {
		return listedSeries[nameSeries{id.Library, namePrefix(id.Name)}]
	})
	for id := range jr.listed {
		jr.archive.markUsed(id)
	}
}

// namePrefix returns a receiver name without its trailing number. It is the same for all
// receivers of a journal.
func namePrefix(name string) string { return strings.TrimRight(name, "0123456789") }

// MatchesCopy reports whether c is a copy of this receiver. It compares both times and
// both sequence numbers, where known. An attached receiver has no valid copy.
func (r Receiver) MatchesCopy(c recovery.Copy) bool {
	return r.matchesKey(observe.KeyOf(c))
}

func (r Receiver) matchesKey(key observe.CopyKey) bool {
	return r.ID == key.Segment && r.State != recovery.Current && r.Attach.UnixOrZero() == key.Opened &&
		(r.Detach.IsZero() || r.Detach.UnixOrZero() == key.Closed) &&
		sequencesMatch(key.First, r.First) && sequencesMatch(key.Last, r.Last)
}

// sequencesMatch compares two sequence numbers. Zero means unknown and matches anything.
func sequencesMatch(a, b uint64) bool { return a == 0 || b == 0 || a == b }

// usableCopies returns the verified copies of the timeline's receivers, in order. For a
// listed receiver at or after index firstRequired, a copy counts only if it would still
// be identified after the receiver is deleted. Otherwise relying on it could lose the
// receiver.
func (jr *journalReader) usableCopies(timeline []slot, firstRequired int) []recovery.Copy {
	var copies []recovery.Copy
	var ambiguous []string
	for i, s := range timeline {
		archived := s.archived
		if s.present {
			archived = jr.verifiedCopy(jr.listed[s.segment.ID])
		}
		if archived == nil || !archived.verified {
			continue
		}
		if s.present && i >= firstRequired && !jr.isIdentifiable(archived, timeline[i+1:]) {
			ambiguous = append(ambiguous, s.segment.ID.String())
			continue
		}
		copies = append(copies, archived.copy)
	}
	if n := len(ambiguous); n > 0 {
		text := ambiguous[0]
		if n > 1 {
			text = strconv.Itoa(n) + " receivers from " + text + " to " + ambiguous[n-1]
		}
		jr.AddFinding(finding.CopyAmbiguous, "the copy of %s is ignored because it could not be identified reliably after "+
			"deletion: it does not link to the chain, or other stored copies do too", text)
	}
	return copies
}

// verifiedCopy returns the verified copy of a listed receiver, or nil.
func (jr *journalReader) verifiedCopy(r Receiver) *archivedReceiver {
	for _, archived := range jr.archive.byName[r.ID] {
		if archived.verified && r.matchesKey(archived.key) {
			return archived
		}
	}
	return nil
}

// isIdentifiable reports whether archived would be found as the predecessor of newer[0]
// once its receiver is no longer listed. If newer[0] is a gap it returns true, since the
// gap blocks deletion anyway.
func (jr *journalReader) isIdentifiable(archived *archivedReceiver, newer []slot) bool {
	if len(newer) == 0 {
		return false
	}
	next := newer[0]
	nextStart := boundary{id: next.segment.ID, stamp: next.start}
	switch {
	case next.present:
		r := jr.listed[next.segment.ID]
		nextStart.sequence = r.First
	case next.archived != nil:
		nextStart = next.archived.startBoundary()
	default:
		return true
	}
	// Search as if no receiver were listed.
	usedNames := jr.archive.usedNames
	jr.archive.usedNames = nil
	found := jr.archive.before(nextStart)
	jr.archive.usedNames = usedNames
	return found == archived
}

// archivedSlot returns the slot of a receiver that is only in a store. Its copy may be
// damaged.
func (jr *journalReader) archivedSlot(archived *archivedReceiver) slot {
	jr.archive.markUsed(archived.key.Segment)
	segment := recovery.Segment{ID: archived.key.Segment, State: recovery.Absent, Opened: archived.start.String()}
	return slot{lifetime: archived.lifetime, segment: segment, archived: archived}
}

// gapSlot returns a slot for one or more missing receivers. It is named id, or with
// asterisks if id is empty or already used.
func (jr *journalReader) gapSlot(id recovery.SegmentID, interval lifetime) slot {
	if id.Name == "" || jr.archive.usedNames[id] {
		id = recovery.SegmentID{QueueManager: jr.Target.Name, Library: jr.state.Journal.Library, Name: deletedName}
	} else {
		jr.archive.markUsed(id)
	}
	return slot{lifetime: interval, segment: recovery.Segment{ID: id, State: recovery.Absent, Opened: interval.start.String()}}
}

// timesMatch reports whether a detach time and an attach time are the same instant,
// within one second.
func timesMatch(closed, opened mq.Timestamp) bool {
	return opened.WholeSeconds().Sub(closed.WholeSeconds().Time).Abs() <= time.Second
}

// receiverCopyRules holds the rules for validating the names of stored receivers.
var receiverCopyRules = observe.CopyRules{ValidName: func(id recovery.SegmentID) bool { return isObjectName(id.Library) && isObjectName(id.Name) }, Noun: "a receiver"}

// addEmptyReceivers appends the receivers that were never attached. They are never
// deleted.
func (jr *journalReader) addEmptyReceivers() {
	inv := &jr.state.Inventory
	for _, r := range jr.chain.empty {
		s := r.segment()
		s.From = recovery.Position(len(inv.Segments) + 1)
		s.To = s.From
		inv.Segments = append(inv.Segments, s)
	}
}

// setUnneededSince records when each segment was first observed to be unneeded. History
// rows from before a receiver was attached refer to an earlier receiver with the same
// name.
func (jr *journalReader) setUnneededSince() {
	first := make(map[[2]string]observe.HistoryRow)
	for _, h := range jr.History {
		key := [2]string{h.Library, h.Name}
		if other, ok := first[key]; h.Kind == "unneeded" && jr.isAfterAttach(h) && (!ok || h.At.Before(other.At)) {
			first[key] = h
		}
	}
	segments := jr.state.Inventory.Segments
	for i := range segments {
		if h, ok := first[[2]string{segments[i].ID.Library, segments[i].ID.Name}]; ok {
			segments[i].UnneededSince = h.At
		}
	}
}

func (jr *journalReader) isAfterAttach(h observe.HistoryRow) bool {
	id := recovery.SegmentID{QueueManager: jr.Target.Name, Library: h.Library, Name: h.Name}
	return jr.WallTime(h.At).After(jr.listed[id].Attach.Time)
}
