package ibmi

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/recovery"
)

// An incarnation is LIBRARY/JOURNAL, followed by qmidField and the QMID if that is known.
// The QMID tells apart queue managers of the same name that share a store.
const qmidField = "; qmid="

// ParseIncarnation returns the journal (LIBRARY/NAME) and the QMID, which may be empty.
func ParseIncarnation(incarnation string) (journal, qmid string) {
	journal, qmid, _ = strings.Cut(incarnation, qmidField)
	return journal, qmid
}

// SameManager reports whether two incarnations have the same QMID. That is unknown if either has none.
func SameManager(a, b string) recovery.Match {
	_, x := ParseIncarnation(a)
	_, y := ParseIncarnation(b)
	switch {
	case x == "" || y == "":
		return recovery.Unknown
	case x == y:
		return recovery.Same
	}
	return recovery.Different
}

// readQMID adds the QMID of a running queue manager to the incarnation.
func (jr *journalReader) readQMID() {
	if body, ok := jr.Try(mq.MQSC, queries.QMID); ok {
		jr.setQMID(observe.ParseQMID(body, jr.Target.Name))
	}
}

func (jr *journalReader) setQMID(qmid string) {
	if qmid != "" {
		journal, _ := ParseIncarnation(jr.Inventory.Incarnation)
		jr.Inventory.Incarnation = journal + qmidField + qmid
	}
}

// dropForeignCopies removes the copies of other queue managers with this name. A stopped
// queue manager does not report its QMID, so that is taken from the copy that directly
// precedes its oldest receiver, if there is exactly one.
func (jr *journalReader) dropForeignCopies() {
	if jr.isStopped && len(jr.chain.receivers) > 0 {
		all := newArchiveIndex(jr.Copies, func(recovery.SegmentID) bool { return true })
		if previous := all.predecessor(jr.chain.receivers[0].startBoundary()); previous != nil {
			_, qmid := ParseIncarnation(previous.copy.Incarnation)
			jr.setQMID(qmid)
		}
	}
	jr.Copies = slices.DeleteFunc(jr.Copies, func(c recovery.Copy) bool {
		return SameManager(jr.Inventory.Incarnation, c.Incarnation) == recovery.Different // without a QMID, the chain decides
	})
}

// receiverKey identifies the receiver in a copy, whether or not the QMID was known when
// the copy was made.
func receiverKey(c recovery.Copy) observe.CopyKey {
	c.Incarnation = ""
	return observe.KeyOf(c)
}

// placeCopies fills JournalState.places. The first dropped slots of the timeline are not in
// the inventory.
func (jr *journalReader) placeCopies(timeline []slot, dropped int) {
	jr.state.places = make(map[observe.CopyKey]recovery.Place)
	isLinked := true // no gap separates the slot from a receiver on the system
	for i, s := range slices.Backward(timeline) {
		isLinked = s.present || isLinked && s.archived != nil
		place := recovery.Place{End: recovery.Position(max(i-dropped+1, 0)), Certain: isLinked}
		if s.archived != nil {
			jr.state.places[s.archived.key] = place
		}
		for _, archived := range jr.archive.byName[s.segment.ID] {
			if s.present && jr.listed[s.segment.ID].matchesKey(archived.key) {
				jr.state.places[archived.key] = place
			}
		}
	}
}

// Locate returns the place of a stored copy in the journal, or false if it has none. A copy
// certainly belongs to the journal if it has its QMID, or links to a receiver on the system.
func (s JournalState) Locate(c recovery.Copy) (recovery.Place, bool) {
	place, found := s.places[receiverKey(c)]
	match := SameManager(s.Inventory.Incarnation, c.Incarnation)
	place.Certain = place.Certain || match == recovery.Same
	return place, found && match != recovery.Different
}
