package ibmi

import (
	"cmp"
	"slices"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// beforeAll is the index of a recovery point that is older than every slot.
const beforeAll = -1

// locatePoints returns the index of the slot that holds each of jr.points. It also
// returns the timeline to which these indexes refer: the given one, with gaps prepended
// for points that are older than every slot.
func (jr *journalReader) locatePoints(timeline []slot) ([]int, []slot) {
	lifetimes := make([]lifetime, len(timeline))
	for i, s := range timeline {
		lifetimes[i] = s.lifetime
	}
	jr.contradicted = map[string]string{}
	slotIndexes := make([]int, len(jr.points))
	var unlocated []int
	for i, point := range jr.points {
		slotIndexes[i] = jr.locate(timeline, lifetimes, point)
		if slotIndexes[i] == beforeAll {
			unlocated = append(unlocated, i)
		}
	}
	missing := jr.missingReceivers(timeline, unlocated)
	gaps := make([]slot, len(missing))
	for gapIndex, receiver := range missing {
		receiver.name = cmp.Or(receiver.name, jr.nameInHistory(receiver))
		gaps[gapIndex] = jr.gapSlot(jr.missingID(receiver), lifetime{start: receiver.firstEntry, end: receiver.firstEntry})
	}
	gaps = jr.withLastMissing(gaps, timeline)
	for i := range slotIndexes {
		slotIndexes[i] += len(gaps)
	}
	for gapIndex, receiver := range missing {
		for _, i := range receiver.points {
			slotIndexes[i] = gapIndex
		}
	}
	return slotIndexes, append(gaps, timeline...)
}

// withLastMissing adds the receiver just before the timeline to the gaps that precede it, if the
// names show that it is missing too. An operator must restore that receiver first.
func (jr *journalReader) withLastMissing(gaps, timeline []slot) []slot {
	if len(gaps) == 0 || len(timeline) == 0 {
		return gaps
	}
	last := gaps[len(gaps)-1]
	id := last.segment.ID
	id.Name = lastNameBetween(id.Name, timeline[0].segment.ID.Name)
	if id.Name == "" {
		return gaps
	}
	return append(gaps, jr.gapSlot(id, last.lifetime))
}

// locate returns the index of the slot that holds one recovery point, or beforeAll. If
// the point has both a receiver name and a time, and they indicate different slots, it
// returns the older one.
func (jr *journalReader) locate(timeline []slot, lifetimes []lifetime, point recoveryPoint) int {
	switch {
	case len(timeline) == 0:
		return beforeAll
	case point.deleted:
		return jr.locateDeleted(timeline, lifetimes, point)
	case point.name == "":
		return jr.locateByTime(timeline, lifetimes, point)
	}
	byName := findSlot(timeline, point)
	switch {
	case byName < 0:
		return beforeAll
	case point.entryTime.IsZero():
		return byName
	case jr.clock.mayContain(lifetimes[byName], point.entryTime):
		jr.reportAmbiguousTime(timeline, lifetimes, byName, point)
		return jr.breakTie(timeline, lifetimes, byName, point)
	}
	byTime := jr.clock.oldestMatch(lifetimes, point.entryTime)
	jr.AddFinding(finding.RecoveryPointUncertain, "%s names %s, but that receiver was not attached at %s; the older position is used",
		point.source, point.name, point.entryTime)
	return min(byName, byTime)
}

// reportAmbiguousTime adds a finding if the clock went back and the entry's time also
// fits an older receiver than the named one.
func (jr *journalReader) reportAmbiguousTime(timeline []slot, lifetimes []lifetime, byName int, point recoveryPoint) {
	byTime := jr.clock.oldestMatch(lifetimes, point.entryTime)
	if byTime >= 0 && byTime < byName && slices.ContainsFunc(lifetimes[byTime:byName], lifetime.showsClockGoingBack) {
		jr.AddFinding(finding.RecoveryPointUncertain, "%s: by its time, %s, the entry could also be in %s; the named receiver, %s, is used",
			point.source, point.entryTime, timeline[byTime].segment.ID, timeline[byName].segment.ID)
	}
}

// breakTie returns index, or index-1 in case of a tie. A tie means that the entry was
// written in the second in which the receiver at index was attached, so the times cannot
// show whether that receiver or the one before it holds the entry.
func (jr *journalReader) breakTie(timeline []slot, lifetimes []lifetime, index int, point recoveryPoint) int {
	if index == 0 || !sameSecond(point.entryTime, lifetimes[index].start) {
		return index
	}
	jr.reportTie(point, timeline[index], timeline[index-1])
	return index - 1
}

func sameSecond(a, b mq.Timestamp) bool { return a.WholeSeconds().Equal(b.WholeSeconds().Time) }

func (jr *journalReader) reportTie(point recoveryPoint, attached, older slot) {
	jr.AddFinding(finding.RecoveryPointUncertain, "%s: %s was attached in the same second as the entry, %s, so the entry may be in %s, which is used instead", point.source, attached.segment.ID, point.entryTime, older.segment.ID)
}

// locateByTime returns the oldest slot that could hold the entry of a recovery point that
// has no receiver name. It adds a finding if another slot could hold it too.
func (jr *journalReader) locateByTime(timeline []slot, lifetimes []lifetime, point recoveryPoint) int {
	index, inRepeatedHour := jr.oldestByTime(lifetimes, point)
	if inRepeatedHour || index < 0 {
		return index
	}
	// A tie (see breakTie) between the first slot and a deleted receiver before it.
	if index == 0 && jr.followsDeleted(timeline[0]) && sameSecond(point.entryTime, lifetimes[0].start) {
		jr.AddFinding(finding.RecoveryPointUncertain, "%s: %s was attached in the same second as the entry, %s, so the entry "+
			"may be in %s, which is used instead and is not on the system",
			point.source, timeline[0].segment.ID, point.entryTime, jr.chain.receivers[0].Previous)
		return beforeAll
	}
	if next := index + 1; next < len(lifetimes) && sameSecond(point.entryTime, lifetimes[next].start) {
		jr.reportTie(point, timeline[next], timeline[index])
	}
	// Apart from a tie, a newer slot can contain the same time only if the clock went back.
	for i := index + 1; i < len(lifetimes); i++ {
		if jr.clock.mayContain(lifetimes[i], point.entryTime) && !sameSecond(point.entryTime, lifetimes[i].start) {
			jr.AddFinding(finding.RecoveryPointUncertain, "%s: by its time, %s, the entry could be in %s or in %s; the older position is used",
				point.source, point.entryTime, timeline[index].segment.ID, timeline[i].segment.ID)
			break
		}
	}
	return index
}

// followsDeleted reports whether s is the oldest receiver on the system and IBM i names a
// previous receiver for it, which therefore is no longer on the system.
func (jr *journalReader) followsDeleted(s slot) bool {
	return len(jr.chain.receivers) > 0 && jr.chain.receivers[0].ID == s.segment.ID && jr.chain.receivers[0].Previous.Name != ""
}

// oldestByTime returns the oldest slot that could hold the entry, possibly beforeAll. It
// also reports whether the result is older because the entry may be in the hour that
// repeats when daylight saving time ends.
func (jr *journalReader) oldestByTime(lifetimes []lifetime, point recoveryPoint) (int, bool) {
	index := jr.clock.oldestMatch(lifetimes, point.entryTime)
	earlier, ambiguous := jr.clock.earlierSearchTime(lifetimes, point.entryTime)
	if !ambiguous {
		return index, false
	}
	other := jr.clock.oldestMatch(lifetimes, earlier)
	if other == index {
		return index, false
	}
	jr.Report(finding.New(finding.RecoveryPointUncertain, "%s: the time zone is unknown, so %s may be in a repeated hour; the older position is used",
		point.source, point.entryTime).
		WithRemedy("The plan is safe. Set zone in the target to keep fewer receivers."))
	return other, true
}

// locateDeleted locates a recovery point whose receiver MQ reports as not on the system.
// Normally its time falls in a receiver that is only in a store. If it falls in a
// receiver on the system, there are three cases:
//   - That receiver was restored after the report; see isRestored. It is used.
//   - The time also fits a newer slot whose receiver is not on the system. The older slot
//     is used, with a finding.
//   - Otherwise the report contradicts the list of receivers, perhaps because the clock
//     is wrong, or because a gap keeps a restored receiver from joining the chain. The result
//     is beforeAll, with a finding that blocks deletion.
func (jr *journalReader) locateDeleted(timeline []slot, lifetimes []lifetime, point recoveryPoint) int {
	if index := jr.locateByHistory(timeline, lifetimes, point); index >= 0 {
		return index
	}
	index, _ := jr.oldestByTime(lifetimes, point)
	if index < 0 || !timeline[index].present || jr.isRestored(timeline[index].segment.ID, point) {
		return index
	}
	for _, newer := range timeline[index+1:] {
		if !newer.present && jr.clock.mayContain(newer.lifetime, point.entryTime) {
			jr.reportDeletedAmbiguous(point, timeline[index], newer)
			return index
		}
	}
	jr.Report(finding.New(finding.RecoveryPointInvalid, "%s reports that the receiver with the entry of %s is not on the "+
		"system, but that time falls in %s, which is; if it was restored "+
		"manually, make the queue manager publish its recovery points again", point.source, point.entryTime, timeline[index].segment.ID).
		WithRemedy("Find the receiver and restore it before you delete anything."))
	jr.contradicted[point.source] = timeline[index].segment.ID.Name
	return beforeAll
}

// locateByHistory locates a recovery point by the receiver name that an earlier run
// recorded for the same entry time. Unlike a search by time, this also works if the clock
// has been set back since. It returns -1 unless there is such a record and the receiver
// is only in a store.
func (jr *journalReader) locateByHistory(timeline []slot, lifetimes []lifetime, point recoveryPoint) int {
	for i := len(jr.state.PastPoints) - 1; i >= 0 && !point.entryTime.IsZero(); i-- {
		past := jr.state.PastPoints[i]
		if past.Position != point.entryTime.String() {
			continue
		}
		index := findSlot(timeline, recoveryPoint{name: past.Segment})
		if index < 0 || timeline[index].archived == nil || !jr.clock.mayContain(lifetimes[index], point.entryTime) {
			continue
		}
		if index > 0 && sameSecond(point.entryTime, lifetimes[index].start) {
			return index - 1 // as in breakTie
		}
		return index
	}
	return -1
}

// reportDeletedAmbiguous reports that an entry's time fits both the slot absent, whose
// receiver is not on the system, and the older slot present, whose receiver is and will
// therefore be kept.
func (jr *journalReader) reportDeletedAmbiguous(point recoveryPoint, present, absent slot) {
	if sameSecond(point.entryTime, absent.start) {
		jr.reportTie(point, absent, present)
		return
	}
	jr.AddFinding(finding.RecoveryPointUncertain, "%s: by its time, %s, the entry could be in %s or in %s; the older position is used",
		point.source, point.entryTime, present.segment.ID, absent.segment.ID)
}

// isRestored reports whether a receiver on the system is the one that MQ reported as missing.
// MQ corrects its report only when it next publishes the recovery points. Until then, the
// evidence is an earlier run that found the same entry in it, or the hold of a restore.
func (jr *journalReader) isRestored(id recovery.SegmentID, point recoveryPoint) bool {
	wasThere := func(p observe.PastPoint) bool { return p.Segment == id.Name && p.Position == point.entryTime.String() }
	return slices.ContainsFunc(jr.state.PastPoints, wasThere) ||
		slices.ContainsFunc(jr.Holds, func(h agentstate.Hold) bool {
			return h.Segment == id.Name && (h.Library == "" || h.Library == id.Library)
		})
}
