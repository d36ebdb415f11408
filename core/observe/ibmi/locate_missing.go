package ibmi

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// missingReceiver is a receiver that contains a recovery point but is older than every
// slot of the timeline. It becomes one gap at the start of the timeline, however many
// sources refer to it. It is "named" if a source reports its name, and "unnamed" if only
// the times of its entries are known.
type missingReceiver struct {
	library, name         string       // name is empty if no source reports it
	firstEntry, lastEntry mq.Timestamp // oldest and newest reported entry time; zero if none
	points                []int        // the recovery points in it, as indexes into journalReader.points
}

// missingReceivers groups recovery points by the missing receiver that contains them, and
// returns these receivers oldest first. unlocated holds the indexes into jr.points of the
// points that fit no slot. It is unknown how many other receivers are missing between the
// returned ones.
//
// The points are grouped so that each missing receiver is reported once.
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
		if len(timeline) > 0 { // an empty list of receivers has a finding of its own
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
		return append(named, missingReceiver{
			library:    point.library,
			name:       point.name,
			firstEntry: point.entryTime,
			lastEntry:  point.entryTime,
			points:     []int{pointIndex},
		})
	}
	r := &named[i]
	if r.library == "" {
		r.library = point.library
	}
	r.add(point.entryTime, pointIndex)
	return named
}

// addUnnamed adds a recovery point that has no usable receiver name to the unnamed
// receiver with the same entry time, or else to a new one.
func addUnnamed(unnamed []missingReceiver, point recoveryPoint, pointIndex int) []missingReceiver {
	i := slices.IndexFunc(unnamed, func(r missingReceiver) bool { return r.covers(point.entryTime) })
	if i < 0 {
		return append(unnamed, missingReceiver{firstEntry: point.entryTime, lastEntry: point.entryTime, points: []int{pointIndex}})
	}
	unnamed[i].add(point.entryTime, pointIndex)
	return unnamed
}

// covers reports whether entryTime lies between r.firstEntry and r.lastEntry, to the
// second.
func (r missingReceiver) covers(entryTime mq.Timestamp) bool {
	entryTime = entryTime.WholeSeconds()
	return !r.firstEntry.IsZero() && !entryTime.Before(r.firstEntry.WholeSeconds().Time) && !entryTime.After(r.lastEntry.WholeSeconds().Time)
}

// add records recovery points with the given entry time, which may be zero.
func (r *missingReceiver) add(entryTime mq.Timestamp, points ...int) {
	if r.firstEntry.IsZero() || !entryTime.IsZero() && entryTime.Before(r.firstEntry.Time) {
		r.firstEntry = entryTime
	}
	if entryTime.After(r.lastEntry.Time) {
		r.lastEntry = entryTime
	}
	r.points = append(r.points, points...)
}

// reportNotListed adds one finding, which cites every source, about a named receiver that
// is not on the system.
func (jr *journalReader) reportNotListed(r missingReceiver) {
	if finding.Has(jr.Inventory.Findings, finding.StoreUnreadable) {
		return // the store may have it
	}
	sources := make([]string, len(r.points))
	verb := "name"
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
	jr.Report(finding.New(finding.LogGap, "%s %s %s, %s", strings.Join(sources, "; "), verb, r.name, where).
		About(r.name).WithRemedy("If the receiver is on the system, grant the user authority to it."))
}

// mergeIntoNamed merges the recovery points of unnamed into one of the named receivers,
// and reports whether it found one. The same receiver can appear in both forms, because a
// message that MQ writes after a receiver was deleted has asterisks instead of the name.
// A named receiver matches if it covers the same entry time, or if it has no time and
// holds the same kind of recovery point, such as the media recovery point.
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

// orderMissing returns the missing receivers oldest first:
//   - Receivers with an entry time are sorted by it. Adjacent unnamed ones may be the
//     same receiver and are merged.
//   - Receivers without a time are inserted by their number: AMQA000005 goes before
//     AMQA000007.
//   - The receiver that IBM i names as the predecessor of the oldest one on the system
//     comes last.
func (jr *journalReader) orderMissing(named, unnamed []missingReceiver) []missingReceiver {
	timed := unnamed
	var untimed []missingReceiver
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

// distanceBeforeChain estimates how far the named receiver is before the oldest one on
// the system, from the six digits of their names, which wrap around. For example,
// AMQA000007 is 3 before AMQA000010. It is a last resort, because a restore increments
// one of the digits.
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

// predecessorRank is a sort key: 1 for the predecessor of the oldest receiver on the
// system and 0 for all others.
func (jr *journalReader) predecessorRank(r missingReceiver) int {
	if len(jr.chain.receivers) > 0 && r.name != "" && jr.chain.receivers[0].Previous == jr.missingID(r) {
		return 1
	}
	return 0
}

// mergeUserSpacePoint merges the two oldest missing receivers if they must be the same.
// MQ repeats the older of the restart and media recovery points in the user space (an IBM
// i data object) AMQJRNINF; that point has the kind recovery.Published. So if both the
// restart and the media recovery point are known, the AMQJRNINF point is in the same
// receiver as one of them.
//
// The receivers are merged if order[0] has no name and holds only AMQJRNINF points, and
// order[1] has a name but no time.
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

// nameInHistory returns the receiver in which an earlier run found the first entry of r, or "".
func (jr *journalReader) nameInHistory(r missingReceiver) string {
	for _, past := range slices.Backward(jr.state.PastPoints) {
		if !r.firstEntry.IsZero() && past.Position == r.firstEntry.String() && past.Segment != deletedName {
			return past.Segment
		}
	}
	return ""
}

func (jr *journalReader) missingID(r missingReceiver) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: jr.Target.Name, Library: cmp.Or(r.library, jr.state.Journal.Library), Name: r.name}
}
