package ibmi

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// This file finds the receiver that contains each recovery point. It searches the
// timeline: the journal's receivers, oldest first, with one [slot] for each receiver or
// gap. A recovery point is a journal entry, which MQ reports by receiver name, by time or
// by both. "Listed" receivers are those on the system, and a [lifetime] is the period in
// which a receiver was attached. If several slots could hold the entry, the oldest is
// used, so that more is kept.

// beforeAll is the index of a recovery point that is older than every slot.
const beforeAll = -1

// locatePoints returns the index of the slot that holds each recovery point. It also
// returns the timeline, with gaps prepended for points that are older than every slot.
func (jr *journalReader) locatePoints(timeline []slot) ([]int, []slot) {
	lifetimes := make([]lifetime, len(timeline))
	for i, s := range timeline {
		lifetimes[i] = s.lifetime
	}
	slotIndexes := make([]int, len(jr.points))
	var unlocated []int
	for i, point := range jr.points {
		if slotIndexes[i] = jr.locate(timeline, lifetimes, point); slotIndexes[i] == beforeAll {
			unlocated = append(unlocated, i)
		}
	}
	missing := jr.missingReceivers(timeline, unlocated)
	for i := range slotIndexes {
		slotIndexes[i] += len(missing)
	}
	gaps := make([]slot, len(missing))
	for gapIndex, receiver := range missing {
		gaps[gapIndex] = jr.gapSlot(jr.missingID(receiver), lifetime{start: receiver.firstEntry, end: receiver.firstEntry})
		for _, i := range receiver.points {
			slotIndexes[i] = gapIndex
		}
	}
	return slotIndexes, append(gaps, timeline...)
}

// locate returns the slot of one recovery point, by receiver name and by entry time. If
// they disagree it returns the older slot.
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
	case point.entry.IsZero():
		return byName
	case jr.clock.mayContain(lifetimes[byName], point.entry):
		jr.reportAmbiguousTime(timeline, lifetimes, byName, point)
		return jr.breakTie(timeline, lifetimes, byName, point)
	}
	byTime := jr.clock.oldestMatch(lifetimes, point.entry)
	jr.AddFinding(finding.RecoveryPointsDisagree, "%s names %s, but that receiver was not attached at %s; the older position is used", point.source, point.name, point.entry)
	return min(byName, byTime)
}

// reportAmbiguousTime adds a finding if the clock went back and the entry's time also
// fits an older receiver than the named one.
func (jr *journalReader) reportAmbiguousTime(timeline []slot, lifetimes []lifetime, byName int, point recoveryPoint) {
	byTime := jr.clock.oldestMatch(lifetimes, point.entry)
	if byTime >= 0 && byTime < byName && slices.ContainsFunc(lifetimes[byTime:byName], lifetime.wentBack) {
		jr.AddFinding(finding.ClockWentBack, "%s: by its time, %s, the entry could also be in %s; the named receiver, %s, is used",
			point.source, point.entry, timeline[byTime].segment.ID, timeline[byName].segment.ID)
	}
}

// breakTie returns index, or the slot before it in case of a tie. A tie means that the
// entry was written in the same second as the named receiver was attached, so the times
// cannot show which of the two receivers holds it.
func (jr *journalReader) breakTie(timeline []slot, lifetimes []lifetime, index int, point recoveryPoint) int {
	if index == 0 || !point.entry.WholeSeconds().Equal(lifetimes[index].start.WholeSeconds().Time) {
		return index
	}
	jr.reportTie(point, timeline[index], timeline[index-1])
	return index - 1
}

func (jr *journalReader) reportTie(point recoveryPoint, attached, older slot) {
	jr.AddFinding(finding.RecoveryPointTie, "%s: %s was attached in the same second as the entry, %s, so the entry may be in %s, which is used instead", point.source, attached.segment.ID, point.entry, older.segment.ID)
}

// locateByTime returns the oldest slot that could hold the entry.
func (jr *journalReader) locateByTime(timeline []slot, lifetimes []lifetime, point recoveryPoint) int {
	index, shifted := jr.oldestByTime(lifetimes, point)
	if shifted || index < 0 {
		return index
	}
	if index == 0 && jr.followsDeleted(timeline[0]) && point.entry.WholeSeconds().Equal(lifetimes[0].start.WholeSeconds().Time) {
		jr.AddFinding(finding.RecoveryPointTie, "%s: %s was attached in the same second as the entry, %s, so the entry "+
			"may be in %s, which is used instead and is not on the system",
			point.source, timeline[0].segment.ID, point.entry, jr.chain.receivers[0].Previous)
		return beforeAll
	}
	if next := index + 1; next < len(lifetimes) && point.entry.WholeSeconds().Equal(lifetimes[next].start.WholeSeconds().Time) {
		jr.reportTie(point, timeline[next], timeline[index])
	}
	for i := index + 1; i < len(lifetimes); i++ {
		if jr.clock.mayContain(lifetimes[i], point.entry) && !lifetimes[i].start.WholeSeconds().Equal(point.entry.WholeSeconds().Time) {
			jr.AddFinding(finding.ClockWentBack, "%s: by its time, %s, the entry could be in %s or in %s; the older position is used",
				point.source, point.entry, timeline[index].segment.ID, timeline[i].segment.ID)
			break
		}
	}
	return index
}

// followsDeleted reports whether s is the oldest listed receiver and links to a
// predecessor that is not listed.
func (jr *journalReader) followsDeleted(s slot) bool {
	return len(jr.chain.receivers) > 0 && jr.chain.receivers[0].ID == s.segment.ID && jr.chain.receivers[0].Previous.Name != ""
}

// oldestByTime returns the oldest slot that could hold the entry, possibly beforeAll. It
// also reports whether the result is older because the entry may be in the hour that
// repeats when daylight saving time ends.
func (jr *journalReader) oldestByTime(lifetimes []lifetime, point recoveryPoint) (int, bool) {
	index := jr.clock.oldestMatch(lifetimes, point.entry)
	earlier, ambiguous := jr.clock.earlierSearchTime(lifetimes, point.entry)
	if !ambiguous {
		return index, false
	}
	other := jr.clock.oldestMatch(lifetimes, earlier)
	if other == index {
		return index, false
	}
	jr.AddFinding(finding.ClockWentBack, "%s: the time zone is unknown, so %s may be in a repeated hour; the older position is used", point.source, point.entry)
	return other, true
}

// locateDeleted locates a recovery point whose receiver MQ reports as not on the system.
// Normally its time falls in an archived receiver. If it falls in a listed one, either
// that receiver has since been restored, in which case it is on hold, or the clock is
// wrong, which blocks deletion.
func (jr *journalReader) locateDeleted(timeline []slot, lifetimes []lifetime, point recoveryPoint) int {
	if index := jr.locateByHistory(timeline, lifetimes, point); index >= 0 {
		return index
	}
	index, _ := jr.oldestByTime(lifetimes, point)
	if index < 0 || !timeline[index].present || jr.isHeld(timeline[index].segment.ID) {
		return index
	}
	for _, newer := range timeline[index+1:] {
		if !newer.present && jr.clock.mayContain(newer.lifetime, point.entry) {
			jr.reportDeletedAmbiguous(point, timeline[index], newer)
			return index
		}
	}
	jr.AddFinding(finding.RecoveryPointNotInChain, "%s reports that the receiver with the entry of %s is not on the "+
		"system, but that time falls in %s, which is; if it was restored "+
		"manually, make the queue manager publish its recovery points again", point.source, point.entry, timeline[index].segment.ID)
	return beforeAll
}

// locateByHistory uses the receiver name that an earlier run saw for the same entry,
// which stays valid if the clock has been set back since. It returns -1 unless that
// receiver is only in a store.
func (jr *journalReader) locateByHistory(timeline []slot, lifetimes []lifetime, point recoveryPoint) int {
	for i := len(jr.state.PastPoints) - 1; i >= 0 && !point.entry.IsZero(); i-- {
		past := jr.state.PastPoints[i]
		if past.Position != point.entry.String() {
			continue
		}
		index := findSlot(timeline, recoveryPoint{name: past.Segment})
		if index < 0 || timeline[index].archived == nil || !jr.clock.mayContain(lifetimes[index], point.entry) {
			continue
		}
		if index > 0 && point.entry.WholeSeconds().Equal(lifetimes[index].start.WholeSeconds().Time) {
			return index - 1 // as in breakTie
		}
		return index
	}
	return -1
}

// reportDeletedAmbiguous reports that the entry of a deleted receiver could, by its time,
// be in an older listed receiver, which is therefore kept.
func (jr *journalReader) reportDeletedAmbiguous(point recoveryPoint, present, absent slot) {
	if absent.start.WholeSeconds().Equal(point.entry.WholeSeconds().Time) {
		jr.reportTie(point, absent, present)
		return
	}
	jr.AddFinding(finding.ClockWentBack, "%s: by its time, %s, the entry could be in %s or in %s; the older position is used", point.source, point.entry, present.segment.ID, absent.segment.ID)
}

func (jr *journalReader) isHeld(id recovery.SegmentID) bool {
	return slices.ContainsFunc(jr.Holds, func(h observe.HoldRow) bool {
		return h.Name == id.Name && (h.Library == "" || h.Library == id.Library)
	})
}

// missingReceiver is a receiver that contains a recovery point but is neither listed nor
// located through a store. It becomes one gap at the start of the timeline, however many
// sources refer to it.
type missingReceiver struct {
	library, name         string       // name is empty if no source reports it
	firstEntry, lastEntry mq.Timestamp // oldest and newest reported entry time; zero if none
	points                []int        // indexes of the recovery points in it
}

// missingReceivers groups the unlocated recovery points by receiver, oldest first. It is
// unknown how many other receivers are missing between them.
func (jr *journalReader) missingReceivers(timeline []slot, unlocated []int) []missingReceiver {
	var named, unnamed []missingReceiver
	for _, i := range unlocated {
		if point := jr.points[i]; point.name != "" && findSlot(timeline, point) < 0 {
			named = addNamed(named, point, i)
		} else {
			unnamed = addUnnamed(unnamed, point, i)
		}
	}
	for _, r := range named {
		if len(timeline) > 0 { // an empty list is already reported
			jr.reportNotListed(r)
		}
	}
	unnamed = slices.DeleteFunc(unnamed, func(u missingReceiver) bool { return jr.mergeIntoNamed(named, u) })
	return jr.mergeUserSpacePoint(jr.orderMissing(named, unnamed))
}

// findSlot returns the index of the slot that a recovery point names, or -1.
func findSlot(timeline []slot, point recoveryPoint) int {
	return slices.IndexFunc(timeline, func(s slot) bool {
		return s.segment.ID.Name == point.name && (point.library == "" || s.segment.ID.Library == point.library)
	})
}

// addNamed adds a recovery point to the receiver that it names. A point without a
// library, as from DISPLAY QMSTATUS, matches by name alone.
func addNamed(named []missingReceiver, point recoveryPoint, pointIndex int) []missingReceiver {
	i := slices.IndexFunc(named, func(r missingReceiver) bool {
		return r.name == point.name && (r.library == "" || point.library == "" || r.library == point.library)
	})
	if i < 0 {
		return append(named, missingReceiver{point.library, point.name, point.entry, point.entry, []int{pointIndex}})
	}
	r := &named[i]
	r.library = cmp.Or(r.library, point.library)
	r.add(point.entry, pointIndex)
	return named
}

// addUnnamed groups a recovery point without a name with others of the same entry time.
func addUnnamed(unnamed []missingReceiver, point recoveryPoint, pointIndex int) []missingReceiver {
	i := slices.IndexFunc(unnamed, func(r missingReceiver) bool { return r.covers(point.entry) })
	if i < 0 {
		return append(unnamed, missingReceiver{firstEntry: point.entry, lastEntry: point.entry, points: []int{pointIndex}})
	}
	unnamed[i].add(point.entry, pointIndex)
	return unnamed
}

// covers reports whether entry is within the receiver's known entry times, to the second.
func (r missingReceiver) covers(entry mq.Timestamp) bool {
	entry = entry.WholeSeconds()
	return !r.firstEntry.IsZero() && !entry.Before(r.firstEntry.WholeSeconds().Time) && !entry.After(r.lastEntry.WholeSeconds().Time)
}

// add records recovery points with the given entry time, which may be zero.
func (r *missingReceiver) add(entry mq.Timestamp, points ...int) {
	if r.firstEntry.IsZero() || !entry.IsZero() && entry.Before(r.firstEntry.Time) {
		r.firstEntry = entry
	}
	if entry.After(r.lastEntry.Time) {
		r.lastEntry = entry
	}
	r.points = append(r.points, points...)
}

// reportNotListed adds one finding that lists all sources that name the receiver.
func (jr *journalReader) reportNotListed(r missingReceiver) {
	if slices.ContainsFunc(jr.Inventory.Findings, func(f finding.Finding) bool { return f.Code == finding.StoreUnreadable }) {
		return // the store may have it
	}
	sources, verb := make([]string, len(r.points)), "name"
	for n, i := range r.points {
		sources[n] = jr.points[i].source
	}
	if len(sources) == 1 {
		verb = "names"
	}
	where := "which is neither listed nor in a store"
	if len(jr.archive.byName[jr.missingID(r)]) > 0 {
		where = "which is not listed, and no stored copy with that name links to the chain"
	}
	jr.AddFinding(finding.ReceiverNotListed, "%s %s %s, %s", strings.Join(sources, "; "), verb, r.name, where)
}

// mergeIntoNamed merges the recovery points of unnamed into one of the named receivers,
// and reports whether it found one. A named receiver matches if it covers the same entry
// time, or if it has no time and holds the same kind of recovery point. Both forms occur
// because MQ reports asterisks instead of the name once a receiver has been deleted.
func (jr *journalReader) mergeIntoNamed(named []missingReceiver, unnamed missingReceiver) bool {
	i := slices.IndexFunc(named, func(r missingReceiver) bool { return r.covers(unnamed.firstEntry) })
	if i < 0 {
		i = slices.IndexFunc(named, func(r missingReceiver) bool { return r.firstEntry.IsZero() && jr.sameKind(r, unnamed) })
	}
	if i < 0 {
		return false
	}
	named[i].add(unnamed.firstEntry, unnamed.points...)
	return true
}

// sameKind reports whether a and b contain recovery points of the same kind.
func (jr *journalReader) sameKind(a, b missingReceiver) bool {
	return slices.ContainsFunc(a.points, func(i int) bool {
		return slices.ContainsFunc(b.points, func(j int) bool { return jr.points[i].kind == jr.points[j].kind })
	})
}

// orderMissing sorts missing receivers by entry time. Adjacent unnamed ones may be the
// same receiver and are merged. Those without a time are placed by the number in their
// name. The predecessor of the oldest listed receiver comes last.
func (jr *journalReader) orderMissing(named, unnamed []missingReceiver) []missingReceiver {
	timed, untimed := unnamed, []missingReceiver(nil)
	for _, r := range named {
		if r.firstEntry.IsZero() {
			untimed = append(untimed, r)
		} else {
			timed = append(timed, r)
		}
	}
	slices.SortStableFunc(timed, func(a, b missingReceiver) int { return a.firstEntry.Compare(b.firstEntry.Time) })
	var order []missingReceiver
	for _, r := range timed {
		if last := len(order) - 1; last >= 0 && order[last].name == "" && r.name == "" {
			order[last].add(r.firstEntry, r.points...)
		} else {
			order = append(order, r)
		}
	}
	for _, r := range untimed {
		i := slices.IndexFunc(order, func(o missingReceiver) bool {
			return o.name != "" && jr.distanceBeforeChain(o.name) < jr.distanceBeforeChain(r.name)
		})
		if i < 0 {
			i = len(order)
		}
		order = slices.Insert(order, i, r)
	}
	slices.SortStableFunc(order, func(a, b missingReceiver) int { return cmp.Compare(jr.predecessorRank(a), jr.predecessorRank(b)) })
	return order
}

// distanceBeforeChain estimates how many receivers lie between name and the oldest listed
// one, from the six digits of the names, which wrap around. It is a last resort, because
// a restore increments one of the digits.
func (jr *journalReader) distanceBeforeChain(name string) int {
	const wrap = 1_000_000
	oldest := 0
	if len(jr.chain.receivers) > 0 {
		oldest = trailingNumber(jr.chain.receivers[0].ID.Name)
	}
	return ((oldest-trailingNumber(name))%wrap + wrap) % wrap
}

func trailingNumber(name string) int {
	number, _ := strconv.Atoi(strings.TrimPrefix(name, namePrefix(name))) // 0 if there are no digits
	return number
}

// predecessorRank is a sort key: 1 for the predecessor of the oldest listed receiver and
// 0 for all others.
func (jr *journalReader) predecessorRank(r missingReceiver) int {
	if len(jr.chain.receivers) > 0 && r.name != "" && jr.chain.receivers[0].Previous == jr.missingID(r) {
		return 1
	}
	return 0
}

// mergeUserSpacePoint merges an unnamed recovery point from the user space AMQJRNINF into
// the next missing receiver if that has a name but no time. This is valid when the
// restart and media recovery points are both known, because AMQJRNINF repeats the older
// of them.
func (jr *journalReader) mergeUserSpacePoint(order []missingReceiver) []missingReceiver {
	hasKind := func(kind recovery.RangeKind) bool {
		return slices.ContainsFunc(jr.points, func(point recoveryPoint) bool { return point.kind == kind })
	}
	if len(order) < 2 || order[0].name != "" || !order[1].firstEntry.IsZero() || !hasKind(recovery.Restart) || !hasKind(recovery.Media) {
		return order
	}
	for _, i := range order[0].points {
		if jr.points[i].kind != recovery.Published {
			return order
		}
	}
	order[1].add(order[0].firstEntry, order[0].points...)
	return order[1:]
}

func (jr *journalReader) missingID(r missingReceiver) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: jr.Target.Name, Library: cmp.Or(r.library, jr.state.Journal.Library), Name: r.name}
}
