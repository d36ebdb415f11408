package ibmi

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// slot is one position on the timeline. It holds a receiver on the system, a receiver
// that is only in a store, or a gap.
type slot struct {
	lifetime
	segment  recovery.Segment
	present  bool              // the receiver is listed
	archived *archivedReceiver // set if the receiver is not listed but archived
}

// buildInventory builds the timeline from listed receivers, archived receivers and gaps,
// and locates each recovery point on it. Leading slots that are not on the system and
// are older than all recovery points, notes and recovery windows are dropped.
func (jr *journalReader) buildInventory() {
	jr.dropForeignCopies()
	jr.indexArchive()
	timeline := jr.fillBreaks(jr.presentSlots())
	timeline = append(jr.olderSlots(timeline), timeline...)
	inv := &jr.state.Inventory
	pointSlots, timeline := jr.locatePoints(timeline)
	noted, noteHolds := jr.noteRanges(timeline)
	oldestNeeded := oldestIndex(pointSlots)
	neededSlots := slices.Clone(pointSlots)
	for _, required := range noted {
		oldestNeeded = min(oldestNeeded, int(required.From)-1)
		neededSlots = append(neededSlots, int(required.From)-1)
	}
	if first := jr.firstInWindow(timeline); first < len(timeline) {
		oldestNeeded = min(oldestNeeded, first)
		neededSlots = append(neededSlots, first)
	}
	for _, held := range jr.HeldRanges() {
		neededSlots = append(neededSlots, findSlot(timeline, recoveryPoint{library: held.Library, name: held.Segment}))
	}
	inv.Copies = jr.usableCopies(timeline, oldestNeeded)
	dropped := 0
	for dropped < len(timeline) && !timeline[dropped].present && !slices.Contains(neededSlots, dropped) {
		dropped++
	}
	jr.placeCopies(timeline, dropped)
	for i, s := range timeline[dropped:] {
		s.segment.From = recovery.Position(i + 1)
		s.segment.To = recovery.Position(i + 1)
		inv.Segments = append(inv.Segments, s.segment)
	}
	for i, point := range jr.points {
		// Name is the receiver that MQ reported, if any. From can be one receiver earlier,
		// when the times leave open which of the two holds the entry (see breakTie).
		inv.Required = append(inv.Required, recovery.RequiredRange{
			Kind: point.kind, From: recovery.Position(pointSlots[i] - dropped + 1), Entry: point.entryTime.String(), Source: point.source,
			Name: cmp.Or(point.name, timeline[pointSlots[i]].segment.ID.Name), Origin: point.origin,
		})
	}
	inv.PublishedIsUnnamed = jr.firstReading.deleted
	jr.compareWithEarlierRuns()
	jr.CheckNotesAfterRevert(jr.notes)
	for _, required := range noted {
		required.From -= recovery.Position(dropped)
		inv.Required = append(inv.Required, required)
	}
	inv.Required = append(inv.Required, noteHolds...)
	jr.AddHolds()
	jr.addEmptyReceivers()
	inv.Backups.Past = jr.locateBackupPoints(timeline[dropped:])
	inv.Backups.LocateGap(func(points []recovery.BackupPoint) []recovery.BackupPoint {
		return jr.locateInTimeline(timeline[dropped:], points)
	})
	jr.setPresentBackupPoint(oldestIndex(pointSlots) - dropped)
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
			end = mq.Timestamp{}
			setBack = false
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
// chain backwards from the oldest listed receiver. Where no archived receiver is adjacent,
// it inserts a gap and continues with an archived receiver that is certainly older.
func (jr *journalReader) olderSlots(timeline []slot) []slot {
	if len(timeline) == 0 {
		return nil
	}
	next := jr.chain.receivers[0].startBoundary()
	var older []slot // newest first
	for {
		archived := jr.archive.predecessor(next)
		if archived == nil {
			archived = jr.archive.nextBeforeGap(next)
			if archived == nil {
				slices.Reverse(older)
				return older
			}
			older = append(older, jr.gapSlot(missingBetween(archived.endBoundary(), next), lifetime{start: archived.end, end: next.time}))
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
		jr.Report(finding.New(finding.LogGap, "no receiver is listed between %s and %s", before.ID, after.ID).
			About(after.ID.Name).WithSeverity(finding.Info).WithRemedy("No action needed. The plan says so if a recovery needs the receiver."))
		timeline = slices.Insert(timeline, breakIndex, jr.slotsBetween(before.endBoundary(), after.startBoundary())...)
	}
	return timeline
}

// slotsBetween returns the slots between two receivers. It follows adjacent archived
// receivers backwards from the newer receiver. If they do not reach the older one, it
// also follows them forwards from the older receiver and puts a gap in the middle.
func (jr *journalReader) slotsBetween(olderEnd, newerStart boundary) []slot {
	var newer []slot // newest first
	for archived := jr.archive.predecessor(newerStart); archived != nil && !isNameReused(olderEnd, archived.startBoundary()); archived = jr.archive.predecessor(newerStart) {
		newer = append(newer, jr.archivedSlot(archived))
		newerStart = archived.startBoundary()
		if isAdjacent(olderEnd, newerStart) {
			slices.Reverse(newer)
			return newer
		}
	}
	var older []slot
	for archived := jr.archive.successor(olderEnd); archived != nil && !isNameReused(archived.endBoundary(), newerStart); archived = jr.archive.successor(olderEnd) {
		older = append(older, jr.archivedSlot(archived))
		olderEnd = archived.endBoundary()
	}
	slices.Reverse(newer)
	return append(append(older, jr.gapSlot(missingBetween(olderEnd, newerStart), lifetime{start: olderEnd.time, end: newerStart.time})), newer...)
}

// missingBetween returns one of the receivers that are missing between two others. Its name is empty
// if it is unknown.
func missingBetween(olderEnd, newerStart boundary) recovery.SegmentID {
	switch {
	case newerStart.link.Name != "":
		return newerStart.link
	case olderEnd.link.Name != "":
		return olderEnd.link
	}
	missing := olderEnd.id // the system removes the links to a receiver that it deletes
	missing.Name = firstNameBetween(olderEnd.id.Name, newerStart.id.Name)
	return missing
}

// isNameReused reports whether two receivers are consecutive by name or link, but not
// adjacent by time or sequence number. One of them is then a different receiver that
// has the expected name.
func isNameReused(olderEnd, newerStart boundary) bool {
	followsByName := olderEnd.link == newerStart.id || newerStart.link == olderEnd.id || isNeighbour(olderEnd.id.Name, newerStart.id.Name, 1)
	return followsByName && !isAdjacent(olderEnd, newerStart)
}

// isAdjacent reports whether nothing is missing between the end of one receiver and the
// start of another.
func isAdjacent(olderEnd, newerStart boundary) bool {
	return timesMatch(olderEnd.time, newerStart.time) && (olderEnd.link.Name == "" || olderEnd.link == newerStart.id) &&
		(olderEnd.sequence == 0 || newerStart.sequence <= 1 || olderEnd.sequence+1 == newerStart.sequence)
}

// indexArchive indexes the copies that may belong to this journal: those with the
// library and name prefix of a listed receiver. The names of listed receivers are
// excluded from the searches. A copy with such a name is either of the listed receiver,
// which is already on the timeline, or of an unrelated one.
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
		jr.archive.excludeName(id)
	}
}

// namePrefix returns a receiver name without its trailing number. It is the same for all
// receivers of a journal.
func namePrefix(name string) string { return strings.TrimRight(name, "0123456789") }

// archivedSlot returns the slot of a receiver that is only in a store. Its copy may be
// damaged.
func (jr *journalReader) archivedSlot(archived *archivedReceiver) slot {
	jr.archive.excludeName(archived.key.Segment)
	segment := recovery.Segment{ID: archived.key.Segment, State: recovery.Absent, Opened: archived.start.String()}
	return slot{lifetime: archived.lifetime, segment: segment, archived: archived}
}

// gapSlot returns a slot for one or more missing receivers. The slot gets the name id.
// If id is empty, or another slot has that name, it gets deletedName ("**********")
// instead.
func (jr *journalReader) gapSlot(id recovery.SegmentID, interval lifetime) slot {
	if id.Name == "" || jr.archive.excludedNames[id] {
		id = recovery.SegmentID{QueueManager: jr.Target.Name, Library: jr.state.Journal.Library, Name: deletedName}
	} else {
		jr.archive.excludeName(id)
	}
	return slot{lifetime: interval, segment: recovery.Segment{ID: id, State: recovery.Absent, Opened: interval.start.String()}}
}

// timesMatch reports whether a detach time and an attach time are the same instant,
// within one second.
func timesMatch(closed, opened mq.Timestamp) bool {
	return opened.WholeSeconds().Sub(closed.WholeSeconds().Time).Abs() <= time.Second
}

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
