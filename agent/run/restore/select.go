package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Errors from selecting the segments to restore.
var (
	ErrNoCopy    = errors.New("no readable store has a verified copy of it; mqhk archive list shows whether there is a damaged one")
	ErrNoRange   = errors.New("invalid range")
	ErrAmbiguous = errors.New("the stores have several segments with this name, and none belongs to the current chain")
)

// storedSegment is a segment with its copies, one from each store that has it.
//
// The "current chain" is the sequence of segments that make up the target's log now. Segment
// names are reused, so the stores can also hold segments that have the same name but are not
// in that chain. The snapshot of the target lists the stored copies of those segments of the
// current chain that are required or on the system. Such a segment is "placed": its position
// in the chain is known.
type storedSegment struct {
	opened, closed mq.Timestamp    // when writing to the segment began and ended; zero for an extent
	copies         []recovery.Copy // by rank and name of the store; never empty
	position       int             // position in the current chain, oldest first, from 1; 0 if the segment is not placed
	byChecksum     bool            // the operator selected it as NAME@CHECKSUM, so it may belong to any log
}

func (seg storedSegment) id() recovery.SegmentID { return seg.copies[0].Segment }

func (seg storedSegment) key() observe.CopyKey { return observe.KeyOf(seg.copies[0]) }

// listStored returns a queue manager's segments that have a verified copy in the stores,
// or only in the store named onlyStore if that is not empty. Names are reused, so several
// segments may have the same name. Unreadable manifests are skipped. storeErr is the first
// error that may hide intact copies, such as an unreachable store or a missing key.
func listStored(ctx context.Context, stores map[string]store.Store, onlyStore, queueManager string, warnings *repeat.Warnings) (all []storedSegment, storeErr error) {
	found := make(map[observe.CopyKey][]recovery.Copy)
	for name, s := range stores {
		if onlyStore != "" && onlyStore != name {
			continue
		}
		for c, err := range s.List(ctx, queueManager) {
			switch {
			case err != nil:
				if errors.Is(err, store.ErrUnauthenticated) {
					err = fmt.Errorf("%w; with only the recovery key, restore with --unauthenticated", err)
				}
				warnings.Add("cannot read a stored copy", store.CauseOf(name, err), err, "store", name)
				if storeErr == nil && !errors.Is(err, store.ErrBadManifest) {
					storeErr = err
				}
			case c.Verified && c.Segment.QueueManager == queueManager:
				found[observe.KeyOf(c)] = append(found[observe.KeyOf(c)], c)
			}
		}
	}
	for _, copies := range found {
		slices.SortFunc(copies, func(a, b recovery.Copy) int {
			return cmp.Or(cmp.Compare(rank(a, stores[a.Store]), rank(b, stores[b.Store])), strings.Compare(a.Store, b.Store))
		})
		opened, errOpened := mq.ParseTimestamp(copies[0].Opened)
		closed, errClosed := mq.ParseTimestamp(copies[0].Closed)
		if errOpened == nil && errClosed == nil { // otherwise the segment cannot be identified
			all = append(all, storedSegment{opened: opened, closed: closed, copies: copies})
		}
	}
	return all, storeErr
}

// rank is lower for a copy that can be read, and then for one that cannot be forged.
func rank(c recovery.Copy, s store.Store) int {
	if c.Offline {
		return 2
	}
	if catalog, ok := s.(store.Catalog); ok && catalog.HasKey() {
		return 0
	}
	return 1
}

// storesFrom returns views of the stores without the extents before the named one.
func storesFrom(stores map[string]store.Store, extent string) map[string]store.Store {
	views := maps.Clone(stores)
	for name, s := range stores {
		if catalog, ok := s.(store.Catalog); ok {
			views[name] = catalog.From(extent)
		}
	}
	return views
}

// sortStored sets the position of each segment and sorts the segments, oldest first.
//
// Placed segments keep the snapshot's order, even if the clock was set back. Unplaced
// segments of the same log are merged in by time and number. Segments of another log, and
// those whose name has been reused by a placed segment, come first.
func sortStored(all []storedSegment, snap snapshot.Snapshot) []storedSegment {
	positions := make(map[observe.CopyKey]int)
	for _, inv := range snap.Inventories {
		for _, c := range inv.Copies {
			positions[observe.KeyOf(c)] = len(positions) + 1
		}
	}
	placedNames := make(map[recovery.SegmentID]bool)
	for i := range all {
		all[i].position = positions[all[i].key()]
		if all[i].position > 0 {
			placedNames[all[i].id()] = true
		}
	}
	// This puts all unplaced segments (position 0) before the placed ones.
	slices.SortFunc(all, func(a, b storedSegment) int {
		return cmp.Or(cmp.Compare(a.position, b.position), a.opened.Compare(b.opened.Time), compareNumbers(a, b),
			strings.Compare(a.id().String(), b.id().String()), a.closed.Compare(b.closed.Time))
	})
	var sorted, unplaced []storedSegment
	for _, seg := range all {
		switch {
		case seg.position > 0:
			for len(unplaced) > 0 && unplaced[0].precedes(seg) {
				sorted = append(sorted, unplaced[0])
				unplaced = unplaced[1:]
			}
			sorted = append(sorted, seg)
		case snap.MayBeOfLog(seg.copies[0]) && !placedNames[seg.id()]:
			unplaced = append(unplaced, seg)
		default: // of another log, or its name has been reused
			sorted = append(sorted, seg)
		}
	}
	return append(sorted, unplaced...)
}

// precedes reports whether seg was written before other. It compares the times at which
// they were opened. Sequence numbers can be reset, so they are used only if seg appears
// to be up to an hour newer, as it can when daylight saving time ends.
func (seg storedSegment) precedes(other storedSegment) bool {
	newerBy := seg.opened.Sub(other.opened.Time)
	return newerBy < 0 || newerBy <= time.Hour && compareNumbers(seg, other) <= 0
}

// compareNumbers orders extents by their numbers, which wrap around, and receivers by
// their first sequence number.
func compareNumbers(a, b storedSegment) int {
	_, numberA, errA := mq.ParseExtent(a.id().Name)
	_, numberB, errB := mq.ParseExtent(b.id().Name)
	if errA == nil && errB == nil {
		return cmp.Compare(0, mq.ExtentDistance(numberA, numberB)) // the distance is positive if b is newer
	}
	return cmp.Compare(a.key().First, b.key().First)
}

// selectByName returns the segments that the arguments (NAME or FIRST..LAST) select from
// all, which must be sorted oldest first. The result has no duplicates and is newest
// first, the order in which IBM i receivers must be restored.
func selectByName(all []storedSegment, arguments []string) ([]storedSegment, error) {
	chosen := make(map[int]bool)
	for _, argument := range arguments {
		first, last, isRange := strings.Cut(argument, "..")
		from, err := findByName(all, first)
		to := from
		if err == nil && isRange {
			to, err = findByName(all, last)
		}
		switch {
		case err != nil:
			return nil, err
		case to < from:
			return nil, fmt.Errorf("%s: %w: %s is older than %s", argument, ErrNoRange, last, first)
		}
		for i := from; i <= to; i++ {
			if all[i].id().Library == all[from].id().Library {
				chosen[i] = true
			}
		}
	}
	var list []storedSegment
	names := make(map[recovery.SegmentID]bool)
	for i := len(all) - 1; i >= 0; i-- {
		if !chosen[i] {
			continue
		}
		if id := all[i].id(); names[id] {
			return nil, ambiguousError(all, id)
		}
		names[all[i].id()] = true
		list = append(list, all[i])
	}
	return list, nil
}

// findByName returns the index of the segment given as NAME or LIBRARY/NAME. If several
// segments have that name, it prefers the placed one. To select another receiver, the
// operator appends the time at which it was attached or detached, as in
// NAME@2026-05-27T13:59:00. For NAME@CHECKSUM, see otherlog.go.
func findByName(all []storedSegment, segment string) (int, error) {
	name := segment
	matchesTime := func(storedSegment) bool { return true }
	if prefix, suffix, ok := strings.CutLast(segment, "@"); ok {
		// A name may contain @, so the suffix counts only if it is a time.
		if stamp, err := mq.ParseTimestamp(suffix); err == nil && !stamp.IsZero() {
			name = prefix
			matchesTime = func(seg storedSegment) bool {
				return seg.opened.WholeSeconds().Equal(stamp.WholeSeconds().Time) || seg.closed.WholeSeconds().Equal(stamp.WholeSeconds().Time)
			}
		}
	}
	var found, placed []int
	for i, seg := range all {
		if seg.byChecksum && seg.isNamedWithChecksum(segment) {
			return i, nil
		}
		id := seg.id()
		if id.Name != name && id.String() != name || !matchesTime(seg) {
			continue
		}
		if len(found) > 0 && all[found[0]].id() != id {
			return 0, fmt.Errorf("%s: there are copies from several libraries; specify LIBRARY/%s", segment, segment)
		}
		found = append(found, i)
		if seg.position > 0 {
			placed = append(placed, i)
		}
	}
	switch {
	case len(found) == 0:
		return 0, fmt.Errorf("%s: %w", segment, ErrNoCopy)
	case len(found) == 1:
		return found[0], nil
	case len(placed) == 1:
		return placed[0], nil
	}
	return 0, ambiguousError(all, all[found[0]].id())
}

// checkFitsChain refuses a receiver that has the name of a lost one, but not its place in the
// chain, as after the system was restored from a backup. No recovery could use it, and later
// restores would skip the right receiver. The operator can still select it as NAME@TIME.
func checkFitsChain(wanted []storedSegment, snap snapshot.Snapshot, arguments []string) error {
	if len(wanted) == 0 {
		return nil
	}
	_, unavailable := selectRequired(wanted, snap, recovery.RangeUnknown)
	for _, seg := range wanted {
		if seg.position > 0 || seg.opened.IsZero() { // for extents, see otherlog.go
			continue
		}
		id := seg.id()
		isRequired := slices.ContainsFunc(unavailable, func(m missingRange) bool { return m.first == id })
		hasTime := slices.ContainsFunc(arguments, func(argument string) bool { return strings.Contains(argument, id.Name+"@") })
		if isRequired && !hasTime {
			return fmt.Errorf("%s: the only usable copy does not fit the current chain of receivers, so it may be from before a restore of the journal; "+
				"look for another with mqhk archive list, or select this one as %s@%s", id, id.Name, seg.closed.Format(selectorLayout))
		}
	}
	return nil
}

// selectorLayout is the layout of the time in NAME@TIME.
const selectorLayout = "2006-01-02T15:04:05"

// ambiguousError lists the segments that share a name, so that the operator can choose
// one.
func ambiguousError(all []storedSegment, id recovery.SegmentID) error {
	var list []string
	for _, seg := range all {
		if seg.id() == id {
			list = append(list, fmt.Sprintf("%s@%s to %s", id.Name, seg.opened.Format(selectorLayout), seg.closed.Format(selectorLayout)))
		}
	}
	return fmt.Errorf("%s: %w; select one by its attach or detach time: %s", id, ErrAmbiguous, strings.Join(list, "; "))
}

// selectRequired returns the segments that a recovery requires and that are not on the
// system, newest first. A segment is available if it has a stored copy. kind is
// recovery.Restart, recovery.Media, or zero for every kind of recovery.
func selectRequired(all []storedSegment, snap snapshot.Snapshot, kind recovery.RangeKind) (available []storedSegment, unavailable []missingRange) {
	placed := make(map[recovery.SegmentID]storedSegment)
	for _, seg := range all {
		if seg.position > 0 {
			placed[seg.id()] = seg // only one segment of each name is in the chain
		}
	}
	// Under the conservative strategy, a required segment that is not on the system gets
	// the verdict Archived if a store has it, and Lost otherwise.
	conservative := recovery.RetentionRule{Strategy: recovery.Conservative}
	for _, manager := range recovery.Decide(filterRanges(snap.Inventories, kind), conservative).Managers {
		for i := len(manager.Verdicts) - 1; i >= 0; i-- {
			id := manager.Inventory.Segments[i].ID
			seg, known := placed[id]
			switch verdict := manager.Verdicts[i].Kind; {
			case verdict == recovery.Archived && known:
				available = append(available, seg)
			case verdict == recovery.Archived, verdict == recovery.Lost:
				unavailable = appendMissing(unavailable, manager.Inventory.Segments[i])
			}
		}
	}
	return available, unavailable
}

// filterRanges returns copies of the inventories that have only the required ranges of
// one kind of recovery. Restart includes the ranges of open units of work. If an
// inventory has no range of that kind, it keeps the range of kind Published instead. That
// range begins at the older of the restart and media recovery points, so it covers both
// kinds.
func filterRanges(inventories []recovery.Inventory, kind recovery.RangeKind) []recovery.Inventory {
	if kind == recovery.RangeUnknown {
		return inventories
	}
	list := slices.Clone(inventories)
	for i := range list {
		isOtherKind := func(required recovery.RequiredRange) bool {
			return required.Kind != kind && (kind != recovery.Restart || required.Kind != recovery.UnitOfWork)
		}
		ranges := slices.DeleteFunc(slices.Clone(list[i].Required), isOtherKind)
		if len(ranges) == 0 {
			ranges = slices.DeleteFunc(slices.Clone(list[i].Required), func(required recovery.RequiredRange) bool { return required.Kind != recovery.Published })
		}
		list[i].Required = ranges
	}
	return list
}

// union returns the segments in a or b, newest first, without duplicates. all holds every
// stored segment, oldest first.
func union(all, a, b []storedSegment) []storedSegment {
	chosen := make(map[observe.CopyKey]bool)
	for _, seg := range slices.Concat(a, b) {
		chosen[seg.key()] = true
	}
	list := slices.DeleteFunc(slices.Clone(all), func(seg storedSegment) bool { return !chosen[seg.key()] })
	slices.Reverse(list)
	return list
}

// missingRange is a required segment, or a sequence of consecutive extents, that is
// neither on the system nor in a store.
type missingRange struct {
	first, last recovery.SegmentID
	count       int // number of segments
}

// appendMissing adds the missing segment s to list, which is ordered newest first. If s
// is an extent that directly precedes the last range in the list, it extends that range
// instead.
//
// One s can stand for several consecutive missing extents. For example, if s is named
// S0000005.LOG and s.To-s.From is 2, it stands for S0000005.LOG to S0000007.LOG.
func appendMissing(list []missingRange, s recovery.Segment) []missingRange {
	kind, number, err := mq.ParseExtent(s.ID.Name)
	if err != nil || kind != mq.LogExtent { // for example, a journal receiver
		return append(list, missingRange{first: s.ID, last: s.ID, count: 1})
	}
	added := missingRange{first: s.ID, last: s.ID, count: 1}
	if s.To > s.From {
		added.count = int(s.To-s.From) + 1
		added.last.Name = mq.ExtentName(number + added.count - 1)
	}
	if n := len(list); n > 0 {
		newer := &list[n-1]
		_, newerNumber, err := mq.ParseExtent(newer.first.Name)
		if err == nil && newer.first.QueueManager == s.ID.QueueManager && mq.ExtentDistance(number, newerNumber) == added.count {
			newer.first = added.first
			newer.count += added.count
			return list
		}
	}
	return append(list, added)
}

// result returns the failure that is reported for the range.
func (m missingRange) result() Result {
	result := Result{Segment: m.first, State: sdk.Failed, Evidence: "required, but neither on the system nor in a store"}
	if m.count > 1 {
		result.Last = m.last
		result.Evidence = fmt.Sprintf("%d extents are required, but neither on the system nor in a store", m.count)
	}
	return result
}

// Name returns the name of the segment, or the first and last names of a range.
func (r Result) Name() string {
	if r.Last == (recovery.SegmentID{}) {
		return r.Segment.String()
	}
	return r.Segment.String() + " .. " + r.Last.String()
}

// otherLogHint returns advice for the operator if the first missing extent has a copy
// from an earlier log of the queue manager, and otherwise "". A log that is re-created
// uses the same extent names again. Copies from an earlier log are not restored by
// default, but they are the right ones if the queue manager itself was restored from a
// backup of that log. stored lists the segments in the stores, from all logs.
func (m missingRange) otherLogHint(stored []storedSegment) string {
	hint := ""
	for _, seg := range stored {
		isExtent := seg.opened.IsZero() // only receivers have times
		if c := seg.copies[0]; seg.id() == m.first && isExtent {
			hint += fmt.Sprintf("; store %s has copies from an earlier log (%s): if the queue manager was restored from a backup of that log, restore %s@%.*s..%s",
				c.Store, c.Incarnation, m.first.Name, minChecksumDigits, c.SHA256, m.last.Name)
		}
	}
	return hint
}

// rangeGaps returns a failure for each gap in the ranges that the operator asked to
// restore. arguments holds these ranges, as FIRST..LAST, and stored holds the segments in
// the stores. A gap is one or more segments that have no verified copy and are not on the
// system.
func rangeGaps(stored []storedSegment, snap snapshot.Snapshot, arguments []string) []Result {
	// Each segment covers a range of numbers. For a receiver, these are the sequence
	// numbers of its journal entries. An extent covers one number: 5 for S0000005.LOG.
	// There is no gap if each segment begins one after the end of the previous one.
	lastByFirst := make(map[string]uint64) // for the segments on the system; the keys are decimal
	for s := range snap.Present() {
		segment := snap.Info(s.ID)
		lastByFirst[segment.Metadata.First], _ = strconv.ParseUint(segment.Metadata.Last, 10, 64)
	}
	var gaps []Result
	for _, argument := range arguments {
		list, _ := selectByName(stored, []string{argument}) // newest first; validated by the caller
		for i := 1; i < len(list); i++ {
			older, newer := list[i], list[i-1]
			coveredUpTo := older.key().Last
			for lastByFirst[strconv.FormatUint(coveredUpTo+1, 10)] > coveredUpTo { // skip the segments that are on the system
				coveredUpTo = lastByFirst[strconv.FormatUint(coveredUpTo+1, 10)]
			}
			if newer.key().First > coveredUpTo+1 {
				gaps = append(gaps, Result{Segment: older.id(), Last: newer.id(), State: sdk.Failed,
					Evidence: "a segment between these two is not on the system and has no verified copy; run mqhk archive verify"})
			}
		}
	}
	return gaps
}
