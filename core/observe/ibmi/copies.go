package ibmi

import (
	"strconv"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// receiverCopyRules holds the rules for validating the names of stored receivers.
var receiverCopyRules = observe.CopyRules{
	ValidName: func(id recovery.SegmentID) bool { return isObjectName(id.Library) && isObjectName(id.Name) },
	Noun:      "a receiver",
}

// MatchesCopy reports whether c is a copy of this receiver. The name and the attach time
// must be equal. So must the detach time, if the receiver has one, and the sequence
// numbers of the first and last journal entries, if they are known. No copy matches the
// attached receiver, because the journal is still writing to it.
func (r Receiver) MatchesCopy(c recovery.Copy) bool {
	return r.matchesKey(observe.KeyOf(c))
}

// matchesKey implements [Receiver.MatchesCopy]. key.Opened and key.Closed are the attach
// and detach times that were recorded with the copy.
func (r Receiver) matchesKey(key observe.CopyKey) bool {
	return r.ID == key.Segment && r.State != recovery.Current && r.Attach.UnixOrZero() == key.Opened &&
		(r.Detach.IsZero() || r.Detach.UnixOrZero() == key.Closed) &&
		sequencesMatch(key.First, r.First) && sequencesMatch(key.Last, r.Last)
}

// sequencesMatch compares two sequence numbers. Zero means unknown and matches anything.
func sequencesMatch(a, b uint64) bool { return a == 0 || b == 0 || a == b }

// usableCopies returns the verified copies that a recovery can rely on: at most one for
// each receiver of the timeline, oldest first.
//
// oldestNeeded is the index of the oldest slot that a restart or media recovery needs.
// From that slot on, the copy of a receiver that is still on the system is returned only
// if the predecessor search would find it after the receiver is deleted. Otherwise the
// copy would permit the deletion of a needed receiver, which a later run could not
// restore. Such copies are reported in one finding.
func (jr *journalReader) usableCopies(timeline []slot, oldestNeeded int) []recovery.Copy {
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
		if s.present && i >= oldestNeeded && !jr.isFoundAsPredecessor(archived, timeline[i+1:]) {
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
		jr.AddFinding(finding.CopyIgnored, "the copy of %s is ignored because it could not be identified reliably after "+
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

// isFoundAsPredecessor reports whether the predecessor search would find the given copy
// after its receiver is deleted. newer holds the slots that follow that receiver, and the
// search starts from newer[0]. If newer[0] is a gap, it returns true, because the gap
// blocks deletion anyway.
//
// Once a receiver is deleted, a later run has to find its copy in order to put it on the
// timeline. The name is not enough, because names are reused. So that run takes the next
// newer receiver and searches the stores for its predecessor. For example, if AMQA000008
// was attached at 10:15:00 and starts with sequence number 501, the predecessor is the
// copy that was detached at 10:15:00 and ends with 500. If no copy fits, or several fit
// equally well, the search fails and the receiver counts as missing.
func (jr *journalReader) isFoundAsPredecessor(archived *archivedReceiver, newer []slot) bool {
	if len(newer) == 0 {
		return false
	}
	next := newer[0]
	// A boundary is the start or end of a receiver. The search needs the start of the
	// next one: its name, attach time and first sequence number.
	nextStart := boundary{id: next.segment.ID, time: next.start}
	switch {
	case next.present:
		r := jr.listed[next.segment.ID]
		nextStart.sequence = r.First
	case next.archived != nil: // only in a store
		nextStart = next.archived.startBoundary()
	default: // a gap
		return true
	}
	// The search normally skips the names of receivers that are on the system, which
	// includes the one in question. Clear these exclusions for this one search, as if the
	// receivers were already deleted.
	saved := jr.archive.excludedNames
	jr.archive.excludedNames = nil
	found := jr.archive.predecessor(nextStart)
	jr.archive.excludedNames = saved
	return found == archived
}
