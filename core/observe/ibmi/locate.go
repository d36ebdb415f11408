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

// beforeAll is the index of a recovery point that is older than every slot.
const beforeAll = -1

// locatePoints returns the slot index of each recovery point, and the timeline with gaps
// prepended for points that are older than every slot.
func (jr *journalReader) locatePoints(timeline []slot) ([]int, []slot) {
	lifetimes := make([]lifetime, len(timeline))
	for i, p := range timeline {
		lifetimes[i] = p.lifetime
	}
	at := make([]int, len(jr.points))
	var lost []int
	for i, m := range jr.points {
		if at[i] = jr.locate(timeline, lifetimes, m); at[i] == beforeAll {
			lost = append(lost, i)
		}
	}
	missing := jr.missingReceivers(timeline, lost)
	for i := range at {
		at[i] += len(missing)
	}
	gaps := make([]slot, len(missing))
	for h, r := range missing {
		gaps[h] = jr.gapSlot(jr.missingID(r), lifetime{start: r.entry, end: r.entry})
		for _, i := range r.points {
			at[i] = h
		}
	}
	return at, append(gaps, timeline...)
}

// locate returns the slot of one recovery point, by receiver name and by entry time. If
// they disagree it returns the older slot.
func (jr *journalReader) locate(timeline []slot, lifetimes []lifetime, m recoveryPoint) int {
	switch {
	case len(timeline) == 0:
		return beforeAll
	case m.deleted:
		return jr.locateDeleted(timeline, lifetimes, m)
	case m.name == "":
		return jr.locateByTime(timeline, lifetimes, m)
	}
	named := findSlot(timeline, m)
	switch {
	case named < 0:
		return beforeAll
	case m.entry.IsZero():
		return named
	case jr.clock.mayContain(lifetimes[named], m.entry):
		jr.reportAmbiguousTime(timeline, lifetimes, named, m)
		return jr.breakTie(timeline, lifetimes, named, m)
	}
	timed := jr.clock.oldestMatch(lifetimes, m.entry)
	jr.AddFinding(finding.RecoveryPointsDisagree, "%s names %s, but that receiver was not attached at %s; the older position is used", m.source, m.name, m.entry)
	return min(named, timed)
}

// reportAmbiguousTime reports that the clock went back, so that only the name identifies
// the receiver.
func (jr *journalReader) reportAmbiguousTime(timeline []slot, lifetimes []lifetime, named int, m recoveryPoint) {
	timed := jr.clock.oldestMatch(lifetimes, m.entry)
	if timed >= 0 && timed < named && slices.ContainsFunc(lifetimes[timed:named], lifetime.wentBack) {
		jr.AddFinding(finding.ClockWentBack, "%s: by its time, %s, the entry could also be in %s; the named receiver, %s, is used",
			m.source, m.entry, timeline[timed].segment.ID, timeline[named].segment.ID)
	}
}

// breakTie returns the previous slot if the entry was written in the second in which the
// named receiver was attached, because the times cannot show which of the two holds it.
func (jr *journalReader) breakTie(timeline []slot, lifetimes []lifetime, at int, m recoveryPoint) int {
	if at == 0 || !m.entry.WholeSeconds().Equal(lifetimes[at].start.WholeSeconds().Time) {
		return at
	}
	jr.reportTie(m, timeline[at], timeline[at-1])
	return at - 1
}

func (jr *journalReader) reportTie(m recoveryPoint, attached, older slot) {
	jr.AddFinding(finding.RecoveryPointTie, "%s: %s was attached in the same second as the entry, %s, so the entry may be in %s, which is used instead", m.source, attached.segment.ID, m.entry, older.segment.ID)
}

// locateByTime returns the oldest slot that could hold the entry.
func (jr *journalReader) locateByTime(timeline []slot, lifetimes []lifetime, m recoveryPoint) int {
	at, shifted := jr.oldestByTime(lifetimes, m)
	if shifted || at < 0 {
		return at
	}
	if at == 0 && jr.followsDeleted(timeline[0]) && m.entry.WholeSeconds().Equal(lifetimes[0].start.WholeSeconds().Time) {
		jr.AddFinding(finding.RecoveryPointTie, "%s: %s was attached in the same second as the entry, %s, so the entry "+
			"may be in %s, which is used instead and is not on the system",
			m.source, timeline[0].segment.ID, m.entry, jr.chain.receivers[0].Previous)
		return beforeAll
	}
	if next := at + 1; next < len(lifetimes) && m.entry.WholeSeconds().Equal(lifetimes[next].start.WholeSeconds().Time) {
		jr.reportTie(m, timeline[next], timeline[at])
	}
	for i := at + 1; i < len(lifetimes); i++ {
		if jr.clock.mayContain(lifetimes[i], m.entry) && !lifetimes[i].start.WholeSeconds().Equal(m.entry.WholeSeconds().Time) {
			jr.AddFinding(finding.ClockWentBack, "%s: by its time, %s, the entry could be in %s or in %s; the older position is used",
				m.source, m.entry, timeline[at].segment.ID, timeline[i].segment.ID)
			break
		}
	}
	return at
}

// followsDeleted reports whether p is the oldest listed receiver and links to a
// predecessor that is not listed.
func (jr *journalReader) followsDeleted(p slot) bool {
	return len(jr.chain.receivers) > 0 && jr.chain.receivers[0].ID == p.segment.ID && jr.chain.receivers[0].Previous.Name != ""
}

// oldestByTime returns the oldest slot that could hold the entry, possibly beforeAll, and
// whether allowing for a repeated hour changed the result.
func (jr *journalReader) oldestByTime(lifetimes []lifetime, m recoveryPoint) (int, bool) {
	at := jr.clock.oldestMatch(lifetimes, m.entry)
	earlier, ambiguous := jr.clock.earlierReading(lifetimes, m.entry)
	if !ambiguous {
		return at, false
	}
	other := jr.clock.oldestMatch(lifetimes, earlier)
	if other == at {
		return at, false
	}
	jr.AddFinding(finding.ClockWentBack, "%s: the time zone is unknown, so %s may be in a repeated hour; the older position is used", m.source, m.entry)
	return other, true
}

// locateDeleted locates a recovery point whose receiver MQ reports as not on the system.
// Normally its time falls in an archived receiver. If it falls in a listed one, either
// that receiver has since been restored, in which case it is on hold, or the clock is
// wrong, which blocks deletion.
func (jr *journalReader) locateDeleted(timeline []slot, lifetimes []lifetime, m recoveryPoint) int {
	if at := jr.locateByHistory(timeline, lifetimes, m); at >= 0 {
		return at
	}
	at, _ := jr.oldestByTime(lifetimes, m)
	if at < 0 || !timeline[at].present || jr.isHeld(timeline[at].segment.ID) {
		return at
	}
	for _, p := range timeline[at+1:] {
		if !p.present && jr.clock.mayContain(p.lifetime, m.entry) {
			jr.reportDeletedAmbiguous(m, timeline[at], p)
			return at
		}
	}
	jr.AddFinding(finding.RecoveryPointNotInChain, "%s reports that the receiver with the entry of %s is not on the "+
		"system, but that time falls in %s, which is; if it was restored "+
		"manually, make the queue manager publish its recovery points again", m.source, m.entry, timeline[at].segment.ID)
	return beforeAll
}

// locateByHistory uses the receiver name that an earlier run saw for the same entry,
// which stays valid if the clock has been set back since. It returns -1 unless that
// receiver is only in a store.
func (jr *journalReader) locateByHistory(timeline []slot, lifetimes []lifetime, m recoveryPoint) int {
	for i := len(jr.state.PastPoints) - 1; i >= 0 && !m.entry.IsZero(); i-- {
		s := jr.state.PastPoints[i]
		if s.Position != m.entry.String() {
			continue
		}
		at := findSlot(timeline, recoveryPoint{name: s.Segment})
		if at < 0 || timeline[at].archived == nil || !jr.clock.mayContain(lifetimes[at], m.entry) {
			continue
		}
		if at > 0 && m.entry.WholeSeconds().Equal(lifetimes[at].start.WholeSeconds().Time) {
			return at - 1 // as in breakTie
		}
		return at
	}
	return -1
}

// reportDeletedAmbiguous reports that the entry of a deleted receiver could, by its time,
// be in an older listed receiver, which is therefore kept.
func (jr *journalReader) reportDeletedAmbiguous(m recoveryPoint, present, absent slot) {
	if absent.start.WholeSeconds().Equal(m.entry.WholeSeconds().Time) {
		jr.reportTie(m, absent, present)
		return
	}
	jr.AddFinding(finding.ClockWentBack, "%s: by its time, %s, the entry could be in %s or in %s; the older position is used", m.source, m.entry, present.segment.ID, absent.segment.ID)
}

func (jr *journalReader) isHeld(id recovery.SegmentID) bool {
	return slices.ContainsFunc(jr.Holds, func(h observe.HoldRow) bool {
		return h.Name == id.Name && (h.Library == "" || h.Library == id.Library)
	})
}

// addEmpty appends the receivers that were never attached. They are never deleted.
func (jr *journalReader) addEmpty() {
	inv := &jr.state.Inventory
	for _, r := range jr.chain.empty {
		s := r.segment()
		s.From = recovery.Position(len(inv.Segments) + 1)
		s.To = s.From
		inv.Segments = append(inv.Segments, s)
	}
}

// setUnneededSince records when each segment was first observed to be unneeded. Rows from
// before a receiver was attached refer to an earlier one with the same name.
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

// missingReceiver is a receiver that contains a recovery point but is neither listed nor
// located through a store. It becomes one gap at the start of the timeline, however many
// sources refer to it.
type missingReceiver struct {
	library, name string       // name is empty if no source reports it
	entry, last   mq.Timestamp // oldest and newest reported entry time; zero if none
	points        []int        // indexes of the recovery points in it
}

// missingReceivers groups the unlocated recovery points by receiver, oldest first. It is
// unknown how many other receivers are missing between them.
func (jr *journalReader) missingReceivers(timeline []slot, lost []int) []missingReceiver {
	var named, unnamed []missingReceiver
	for _, i := range lost {
		if m := jr.points[i]; m.name != "" && findSlot(timeline, m) < 0 {
			named = addNamed(named, m, i)
		} else {
			unnamed = addUnnamed(unnamed, m, i)
		}
	}
	for _, r := range named {
		if len(timeline) > 0 { // an empty list is already reported
			jr.reportNotListed(r)
		}
	}
	unnamed = slices.DeleteFunc(unnamed, func(u missingReceiver) bool { return jr.joinNamed(named, u) })
	return jr.joinPublished(jr.orderMissing(named, unnamed))
}

// findSlot returns the index of the slot that a recovery point names, or -1.
func findSlot(timeline []slot, m recoveryPoint) int {
	return slices.IndexFunc(timeline, func(p slot) bool {
		return p.segment.ID.Name == m.name && (m.library == "" || p.segment.ID.Library == m.library)
	})
}

// addNamed adds a recovery point to the receiver that it names. A point without a
// library, as from DISPLAY QMSTATUS, matches by name alone.
func addNamed(named []missingReceiver, m recoveryPoint, i int) []missingReceiver {
	at := slices.IndexFunc(named, func(r missingReceiver) bool {
		return r.name == m.name && (r.library == "" || m.library == "" || r.library == m.library)
	})
	if at < 0 {
		return append(named, missingReceiver{m.library, m.name, m.entry, m.entry, []int{i}})
	}
	r := &named[at]
	r.library = cmp.Or(r.library, m.library)
	r.add(m.entry, i)
	return named
}

// addUnnamed groups a recovery point without a name with others of the same entry time.
func addUnnamed(unnamed []missingReceiver, m recoveryPoint, i int) []missingReceiver {
	at := slices.IndexFunc(unnamed, func(r missingReceiver) bool { return r.covers(m.entry) })
	if at < 0 {
		return append(unnamed, missingReceiver{entry: m.entry, last: m.entry, points: []int{i}})
	}
	unnamed[at].add(m.entry, i)
	return unnamed
}

// covers reports whether entry is within the receiver's known entry times, to the second.
func (r missingReceiver) covers(entry mq.Timestamp) bool {
	entry = entry.WholeSeconds()
	return !r.entry.IsZero() && !entry.Before(r.entry.WholeSeconds().Time) && !entry.After(r.last.WholeSeconds().Time)
}

// add records recovery points with the given entry time, which may be zero.
func (r *missingReceiver) add(entry mq.Timestamp, points ...int) {
	if r.entry.IsZero() || !entry.IsZero() && entry.Before(r.entry.Time) {
		r.entry = entry
	}
	if entry.After(r.last.Time) {
		r.last = entry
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

// joinNamed merges unnamed recovery points into a receiver that another source names for
// the same entry, or for the same kind of point without a time. MQ reports asterisks for
// a receiver that was deleted after its name was first published.
func (jr *journalReader) joinNamed(named []missingReceiver, u missingReceiver) bool {
	at := slices.IndexFunc(named, func(r missingReceiver) bool { return r.covers(u.entry) })
	if at < 0 {
		at = slices.IndexFunc(named, func(r missingReceiver) bool { return r.entry.IsZero() && jr.sameKind(r, u) })
	}
	if at < 0 {
		return false
	}
	named[at].add(u.entry, u.points...)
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
		if r.entry.IsZero() {
			untimed = append(untimed, r)
		} else {
			timed = append(timed, r)
		}
	}
	slices.SortStableFunc(timed, func(a, b missingReceiver) int { return a.entry.Compare(b.entry.Time) })
	var order []missingReceiver
	for _, r := range timed {
		if last := len(order) - 1; last >= 0 && order[last].name == "" && r.name == "" {
			order[last].add(r.entry, r.points...)
		} else {
			order = append(order, r)
		}
	}
	for _, r := range untimed {
		at := slices.IndexFunc(order, func(o missingReceiver) bool { return o.name != "" && jr.age(o.name) < jr.age(r.name) })
		if at < 0 {
			at = len(order)
		}
		order = slices.Insert(order, at, r)
	}
	slices.SortStableFunc(order, func(a, b missingReceiver) int { return cmp.Compare(jr.predecessorRank(a), jr.predecessorRank(b)) })
	return order
}

// age estimates how many receivers before the oldest listed one name comes, from its six
// digits, which wrap around. It is a last resort, because a restore increments one of the
// digits.
func (jr *journalReader) age(name string) int {
	const wrap = 1_000_000
	oldest := 0
	if len(jr.chain.receivers) > 0 {
		oldest = trailingNumber(jr.chain.receivers[0].ID.Name)
	}
	return ((oldest-trailingNumber(name))%wrap + wrap) % wrap
}

func trailingNumber(name string) int {
	number, _ := strconv.Atoi(strings.TrimPrefix(name, stem(name))) // 0 if there are no digits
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

// joinPublished merges an unnamed AMQJRNINF point into the next missing receiver if that
// has a name but no time. When both recovery points are known, AMQJRNINF is the older of
// them.
func (jr *journalReader) joinPublished(order []missingReceiver) []missingReceiver {
	known := func(kind recovery.RangeKind) bool {
		return slices.ContainsFunc(jr.points, func(m recoveryPoint) bool { return m.kind == kind })
	}
	if len(order) < 2 || order[0].name != "" || !order[1].entry.IsZero() || !known(recovery.Restart) || !known(recovery.Media) {
		return order
	}
	for _, i := range order[0].points {
		if jr.points[i].kind != recovery.Published {
			return order
		}
	}
	order[1].add(order[0].entry, order[0].points...)
	return order[1:]
}

func (jr *journalReader) missingID(r missingReceiver) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: jr.Target.Name, Library: cmp.Or(r.library, jr.state.Journal.Library), Name: r.name}
}
