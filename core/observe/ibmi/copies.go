package ibmi

import (
	"strconv"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// This file decides which stored copies can stand in for a receiver. See timeline.go
// for the terms listed, adjacent, slot and gap.

// receiverCopyRules holds the rules for validating the names of stored receivers.
var receiverCopyRules = observe.CopyRules{ValidName: func(id recovery.SegmentID) bool { return isObjectName(id.Library) && isObjectName(id.Name) }, Noun: "a receiver"}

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

// isIdentifiable reports whether a copy could still be placed on the timeline after its
// receiver is deleted: the search for the predecessor of the following slot, newer[0],
// must find it. If that slot is a gap it returns true, since the gap blocks deletion
// anyway.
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
