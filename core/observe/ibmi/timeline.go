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

// slot is one position on the timeline: a receiver on the system, a receiver that is only
// in a store, or a gap.
type slot struct {
	lifetime
	segment  recovery.Segment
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
	at, timeline := jr.locatePoints(timeline)
	inv.Copies = jr.usableCopies(timeline, oldestIndex(at))
	drop := 0
	for drop < len(timeline) && !timeline[drop].present && !slices.Contains(at, drop) {
		drop++
	}
	for i, p := range timeline[drop:] {
		p.segment.From, p.segment.To = recovery.Position(i+1), recovery.Position(i+1)
		inv.Segments = append(inv.Segments, p.segment)
	}
	for i, m := range jr.points {
		inv.Required = append(inv.Required, recovery.RequiredRange{
			Kind: m.kind, From: recovery.Position(at[i] - drop + 1), Entry: m.entry.String(), Source: m.source,
			Name: cmp.Or(m.name, timeline[at[i]].segment.ID.Name), // after a tie, From may be in an older receiver
		})
	}
	jr.compareWithEarlier()
	jr.AddHolds()
	jr.addEmpty()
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
		steppedBack := jr.clock.unexplainedStep(lifetime{start: r.Attach, end: end})
		if i+1 < len(jr.chain.receivers) {
			if next := jr.chain.receivers[i+1].Attach; next.After(end.Time) {
				end = next // extend over any mismatch or gap, which keeps more
			}
		}
		if r.State == recovery.Current {
			end, steppedBack = mq.Timestamp{}, false
		}
		timeline[i] = slot{lifetime{r.Attach, end, steppedBack}, r.segment(), true, nil}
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
		k := jr.archive.before(next)
		if k == nil {
			if k = jr.archive.beforeGap(next); k == nil {
				slices.Reverse(older)
				return older
			}
			older = append(older, jr.gapSlot(next.link, lifetime{start: k.end, end: next.at}))
		}
		older = append(older, jr.archivedSlot(k))
		next = k.startBoundary()
	}
}

// fillBreaks inserts archived receivers or gaps at the breaks in the chain.
func (jr *journalReader) fillBreaks(timeline []slot) []slot {
	for i := len(jr.chain.breaks) - 1; i >= 0; i-- {
		at := jr.chain.breaks[i]
		before, after := jr.chain.receivers[at-1], jr.chain.receivers[at]
		jr.AddFinding(finding.ChainBreak, "no receiver is listed between %s and %s", before.ID, after.ID)
		timeline = slices.Insert(timeline, at, jr.bridge(before.endBoundary(), after.startBoundary())...)
	}
	return timeline
}

// bridge returns the slots between two receivers. It follows archived receivers backwards
// from the newer one. If they do not reach the older one, it also follows them forwards
// from there and puts a gap in the middle.
func (jr *journalReader) bridge(from, to boundary) []slot {
	var newer []slot // newest first
	for k := jr.archive.before(to); k != nil && !conflicts(from, k.startBoundary()); k = jr.archive.before(to) {
		newer = append(newer, jr.archivedSlot(k))
		if to = k.startBoundary(); adjacent(from, to) {
			slices.Reverse(newer)
			return newer
		}
	}
	var older []slot
	for k := jr.archive.after(from); k != nil && !conflicts(k.endBoundary(), to); k = jr.archive.after(from) {
		older = append(older, jr.archivedSlot(k))
		from = k.endBoundary()
	}
	missing := to.link
	if missing.Name == "" {
		missing = from.link
	}
	slices.Reverse(newer)
	return append(append(older, jr.gapSlot(missing, lifetime{start: from.at, end: to.at})), newer...)
}

// conflicts reports whether to follows from by name but not by time or sequence number,
// which means that it is a different receiver with the same name.
func conflicts(from, to boundary) bool {
	named := from.link == to.id || to.link == from.id || isNeighbour(from.id.Name, to.id.Name, 1)
	return named && !adjacent(from, to)
}

// adjacent reports whether nothing is missing between the end of one receiver and the
// start of another.
func adjacent(from, to boundary) bool {
	return timesMatch(from.at, to.at) && (from.link.Name == "" || from.link == to.id) &&
		(from.number == 0 || to.number <= 1 || from.number+1 == to.number)
}

// indexArchive indexes the copies that may belong to this journal. Listed names are
// marked as taken: a copy with such a name is either of that receiver or irrelevant.
func (jr *journalReader) indexArchive() {
	type family struct{ library, stem string }
	families := make(map[family]bool)
	for _, r := range jr.chain.receivers {
		families[family{r.ID.Library, stem(r.ID.Name)}] = true
	}
	jr.archive = newArchiveIndex(jr.Copies, func(id recovery.SegmentID) bool {
		return families[family{id.Library, stem(id.Name)}]
	})
	for id := range jr.listed {
		jr.archive.take(id)
	}
}

// stem returns a receiver name without its trailing number. It is the same for all
// receivers of a journal.
func stem(name string) string { return strings.TrimRight(name, "0123456789") }

// MatchesCopy reports whether c is a copy of this receiver. It compares both times and
// both sequence numbers, where known. An attached receiver has no valid copy.
func (r Receiver) MatchesCopy(c recovery.Copy) bool {
	return r.matchesKey(observe.KeyOf(c))
}

func (r Receiver) matchesKey(key observe.CopyKey) bool {
	return r.ID == key.Segment && r.State != recovery.Current && r.Attach.UnixOrZero() == key.Opened &&
		(r.Detach.IsZero() || r.Detach.UnixOrZero() == key.Closed) &&
		sameNumber(key.First, r.First) && sameNumber(key.Last, r.Last)
}

// sameNumber compares two sequence numbers. Zero means unknown and matches anything.
func sameNumber(a, b uint64) bool { return a == 0 || b == 0 || a == b }

// usableCopies returns the verified copies of the timeline's receivers, in order. For a
// listed receiver at or after index needed, a copy counts only if it would still be
// identified after the receiver is deleted. Otherwise relying on it could lose the
// receiver.
func (jr *journalReader) usableCopies(timeline []slot, needed int) []recovery.Copy {
	var copies []recovery.Copy
	var ambiguous []string
	for i, p := range timeline {
		k := p.archived
		if p.present {
			k = jr.verifiedCopy(jr.listed[p.segment.ID])
		}
		if k == nil || !k.verified {
			continue
		}
		if p.present && i >= needed && !jr.isIdentifiable(k, timeline[i+1:]) {
			ambiguous = append(ambiguous, p.segment.ID.String())
			continue
		}
		copies = append(copies, k.copy)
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
	for _, k := range jr.archive.byName[r.ID] {
		if k.verified && r.matchesKey(k.key) {
			return k
		}
	}
	return nil
}

// isIdentifiable reports whether k would be found as the predecessor of rest[0] once its
// receiver is no longer listed. Before a gap it returns true, since the gap blocks
// deletion anyway.
func (jr *journalReader) isIdentifiable(k *archivedReceiver, rest []slot) bool {
	if len(rest) == 0 {
		return false
	}
	next := rest[0]
	e := boundary{id: next.segment.ID, at: next.start}
	switch {
	case next.present:
		r := jr.listed[next.segment.ID]
		e.number = r.First
	case next.archived != nil:
		e = next.archived.startBoundary()
	default:
		return true
	}
	taken := jr.archive.taken
	jr.archive.taken = nil
	found := jr.archive.before(e)
	jr.archive.taken = taken
	return found == k
}

// archivedSlot returns the slot of a receiver that is only in a store. Its copy may be
// damaged.
func (jr *journalReader) archivedSlot(k *archivedReceiver) slot {
	jr.archive.take(k.key.Segment)
	return slot{k.lifetime, recovery.Segment{
		ID: k.key.Segment, State: recovery.Absent, Opened: k.start.String(),
	}, false, k}
}

// gapSlot returns a slot for one or more missing receivers. It is named id unless that is
// empty or already taken.
func (jr *journalReader) gapSlot(id recovery.SegmentID, l lifetime) slot {
	if id.Name == "" || jr.archive.taken[id] {
		id = recovery.SegmentID{QueueManager: jr.Target.Name, Library: jr.state.Journal.Library, Name: deletedName}
	} else {
		jr.archive.take(id)
	}
	return slot{l, recovery.Segment{ID: id, State: recovery.Absent, Opened: l.start.String()}, false, nil}
}

// timesMatch reports whether a detach time and an attach time are the same instant,
// within one second.
func timesMatch(closed, opened mq.Timestamp) bool {
	return opened.WholeSeconds().Sub(closed.WholeSeconds().Time).Abs() <= time.Second
}

var receiverCopies = observe.CopyRules{ValidName: func(id recovery.SegmentID) bool { return isObjectName(id.Library) && isObjectName(id.Name) }, Noun: "a receiver"}
