package recovery

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// oracle is an independent, brute-force implementation of Decide. The property test in
// this file compares the two on random inventories and rules. Functions named draw...
// generate that random input with package rapid; their labels only identify the values in
// its output.
type oracle struct {
	Inventory
	RetentionRule
}

func (o oracle) isPresent(i int) bool {
	return !slices.Contains([]State{Absent, Empty, Reuse}, o.Segments[i].State)
}

func (o oracle) hasCopy(i int) bool {
	return slices.ContainsFunc(o.Copies, func(c Copy) bool { return c.Verified && c.Segment == o.Segments[i].ID })
}

// isCovered reports whether a range of a wanted kind includes segment i.
func (o oracle) isCovered(i int, wanted func(RangeKind) bool) bool {
	return slices.ContainsFunc(o.Required, func(n RequiredRange) bool { return wanted(n.Kind) && n.From <= o.Segments[i].To })
}

// keepsKind reports whether the strategy keeps ranges of this kind on the system.
func (o oracle) keepsKind(kind RangeKind) bool {
	if kind == DataBackup || kind == RecoverySet { // a copy in a store is enough
		return o.Strategy == NoStrategy
	}
	switch o.Strategy {
	case FastStartup:
		return kind != Media && kind != Published
	case Aggressive:
		return kind == Hold
	}
	return true
}

func (o oracle) hasKind(kind RangeKind) bool {
	return slices.ContainsFunc(o.Required, func(n RequiredRange) bool { return n.Kind == kind })
}

// isNeeded reports whether any recovery reads segment i.
func (o oracle) isNeeded(i int) bool {
	mediaPointUnknown := o.Strategy == FastStartup && !o.hasKind(Media) && !o.hasKind(Published)
	return mediaPointUnknown || o.isCovered(i, func(kind RangeKind) bool { return kind != Hold })
}

// isKept reports whether segment i is in a range that the strategy keeps, or is not older
// than the current segment.
func (o oracle) isKept(i int) bool { return o.isCoveredOrCurrent(i, o.keepsKind) }

// mustBeOnSystem reports whether segment i must be readable on the system. An operator's
// hold keeps existing segments but does not require missing ones.
func (o oracle) mustBeOnSystem(i int) bool {
	return o.isCoveredOrCurrent(i, func(kind RangeKind) bool { return kind != Hold && o.keepsKind(kind) })
}

// isCoveredOrCurrent reports whether segment i is in a range of a wanted kind, or is not
// older than the current segment.
func (o oracle) isCoveredOrCurrent(i int, wanted func(RangeKind) bool) bool {
	for j := range o.Segments[:i+1] {
		if o.Segments[j].State == Current {
			return true
		}
	}
	return o.isCovered(i, wanted)
}

// isValid reports whether the required recovery points are known and every recovery is
// possible.
func (o oracle) isValid() bool {
	currentCount := 0
	for i, s := range o.Segments {
		if s.State == Current {
			currentCount++
		} else if currentCount > 0 && s.State != Empty && s.State != Reuse {
			return false
		}
		readable := s.State == Current || s.State == Online || s.State == Saved
		if s.State == Empty || s.State == Reuse || readable || !o.isNeeded(i) {
			continue
		}
		if !o.hasCopy(i) || o.mustBeOnSystem(i) {
			return false
		}
	}
	for _, n := range o.Required {
		if n.Kind != Hold && n.From < o.Segments[0].From || n.FromErrorLog && !o.TrustErrorLog {
			return false
		}
	}
	critical := slices.ContainsFunc(o.Findings, func(f finding.Finding) bool { return f.Severity == finding.Critical })
	hasBothPoints := o.hasKind(Published) || o.hasKind(Restart) && o.hasKind(Media)
	hasPoints := hasBothPoints && (o.Strategy == Conservative || o.Strategy == Aggressive) || o.Strategy == FastStartup && o.hasKind(Restart)
	return currentCount == 1 && !critical && hasPoints
}

// verdict returns Delete, ArchiveDelete or Keep for segment i, ignoring order and limits.
func (o oracle) verdict(i int) VerdictKind {
	s := o.Segments[i]
	newerUnkept, newer := 0, 0
	for j := i + 1; j < len(o.Segments); j++ {
		if o.isPresent(j) {
			newer++
			if !o.isKept(j) {
				newerUnkept++
			}
		}
	}
	oldEnough := o.MinAge == 0 || !s.UnneededSince.IsZero() && !s.UnneededSince.Add(o.MinAge).After(o.Observed)
	switch {
	case !o.isPresent(i) || o.isKept(i) || newerUnkept < o.Margin || newer < o.KeepNewest:
	case s.State == StateUnknown || s.Pin != "" || !oldEnough:
	case o.hasCopy(i):
		return Delete
	case o.isNeeded(i):
		return ArchiveDelete
	case s.State == Saved || s.State == Freed || o.Unsaved == DeleteUnsaved:
		return Delete
	case o.Unsaved == SaveUnsaved:
		return ArchiveDelete
	}
	return Keep
}

// awaitsNotify reports whether the queue manager keeps segment i until it is notified
// that the segment is archived.
func (o oracle) awaitsNotify(i int) bool {
	beforeCurrent := slices.ContainsFunc(o.Segments[i:], func(s Segment) bool { return s.State == Current })
	return o.Remover == ByManagerOnceArchived && o.Segments[i].State == Online && beforeCurrent && o.isValid()
}

// shouldNotify reports whether this run tells the queue manager that segment i is
// archived.
func (o oracle) shouldNotify(i int) bool {
	older := 0
	for j := range i {
		if o.awaitsNotify(j) && o.mayBeRemoved(j) {
			older++
		}
	}
	return o.awaitsNotify(i) && o.mayBeRemoved(i) && (o.MaxDeletes == 0 || older < o.MaxDeletes)
}

// mayBeRemoved reports whether holds, replays and the rule's counts and ages allow the
// queue manager to remove segment i.
func (o oracle) mayBeRemoved(i int) bool {
	newerUnkept, newer := 0, 0
	for j := i + 1; j < len(o.Segments); j++ {
		if o.isPresent(j) {
			newer++
			if !o.isKept(j) {
				newerUnkept++
			}
		}
	}
	age := o.Observed.Sub(o.Segments[i].UnneededSince)
	return !o.isCovered(i, func(k RangeKind) bool { return k == Hold || k == Replay }) &&
		(o.Margin == 0 || !o.isKept(i) && newerUnkept >= o.Margin) && newer >= o.KeepNewest &&
		(o.MinAge == 0 || !o.Segments[i].UnneededSince.IsZero() && age >= o.MinAge)
}

// needsExternalCopy reports whether segment i must be copied because the queue manager
// may remove it although a backup, a replay or a hold needs it.
func (o oracle) needsExternalCopy(i int) bool {
	isExternal := func(k RangeKind) bool { return slices.Contains([]RangeKind{DataBackup, RecoverySet, Replay, Hold}, k) }
	beforeCurrent := slices.ContainsFunc(o.Segments[i+1:], func(s Segment) bool { return s.State == Current })
	complete := o.Segments[i].State == Online || o.Segments[i].State == Saved
	// With a restart point from the error log, only older segments are known to be
	// complete.
	maybeIncomplete := slices.ContainsFunc(o.Required, func(n RequiredRange) bool { return n.Kind == Restart && n.FromErrorLog && n.From <= o.Segments[i].To })
	return o.Remover != ByHousekeeper && complete && beforeCurrent && !maybeIncomplete && !o.hasCopy(i) && o.isCovered(i, isExternal) && o.isValid()
}

// plan returns the verdicts of all segments.
func (o oracle) plan() []VerdictKind {
	plan := make([]VerdictKind, len(o.Segments))
	if !o.isValid() || o.Remover != ByHousekeeper || o.WeakestStrategy != NoStrategy && o.Strategy > o.WeakestStrategy {
		return plan
	}
	eligible, present, olderKept := 0, 0, false
	for i := range plan {
		if !o.isPresent(i) {
			continue
		}
		present++
		if kind := o.verdict(i); kind != Keep && !(o.Ordered && olderKept) {
			plan[i] = kind
			eligible++
		} else {
			olderKept = true
		}
	}
	limit := eligible
	if o.MaxDeletes > 0 {
		limit = min(limit, o.MaxDeletes)
	}
	if o.MaxPercent > 0 && eligible*100 > o.MaxPercent*present {
		limit = 0
	}
	for i := range plan {
		if plan[i] != Keep && limit == 0 {
			plan[i] = Keep
		} else if plan[i] != Keep {
			limit--
		}
	}
	return plan
}

// Decide and the guard must agree with the oracle on the verdicts and on which recoveries
// remain possible (the outlook). Decide must not modify its input.
func TestDecideAgainstOracle(t *testing.T) {
	counts := make(map[VerdictKind]int)
	testrun.Checks(t, 3000, 30000) // number of checks in a normal and in a nightly test run
	rapid.Check(t, func(t *rapid.T) {
		for _, kind := range checkPlan(t, drawInventory(t), drawRule(t)) {
			counts[kind]++
		}
	})
	if counts[Delete] < 50 || counts[ArchiveDelete] < 10 {
		t.Errorf("too few generated deletions: %v", counts)
	}
}

// checkPlan compares Decide and the guard with the oracle, and returns the oracle's
// verdicts.
func checkPlan(t *rapid.T, inv Inventory, rule RetentionRule) []VerdictKind {
	before := inv
	before.Segments, before.Required = slices.Clone(inv.Segments), slices.Clone(inv.Required)
	before.Copies, before.Findings = slices.Clone(inv.Copies), slices.Clone(inv.Findings)
	got := Decide([]Inventory{inv}, rule).Managers[0]
	if !reflect.DeepEqual(inv, before) {
		t.Fatal("the inventory was changed")
	}
	plan := oracle{inv, rule}.plan()
	guard := NewGuard([]Inventory{inv}, []RetentionRule{rule})
	for i, verdict := range got.Verdicts {
		if kind := verdict.Kind; kind.Deletes() != plan[i].Deletes() || kind.Deletes() && kind != plan[i] {
			t.Fatalf("segment %d: %s (%s), the oracle says %s", i, kind, verdict.Why, plan[i])
		}
		if allowed := guard.Allow(inv.Segments[i].ID, "f") == nil; allowed != (plan[i] == Delete) {
			t.Fatalf("segment %d: the guard allows it: %t, the oracle says %s", i, allowed, plan[i])
		}
		o := oracle{inv, rule}
		notify, copyOnly := o.shouldNotify(i), o.needsExternalCopy(i) || o.awaitsNotify(i) && !o.hasCopy(i)
		allowed := guard.AllowNotify(inv.Segments[i].ID, "f") == nil
		if (verdict.Kind == Archive) != (notify || copyOnly) || got.ShouldNotify(i) != notify || allowed != notify {
			t.Fatalf("segment %d: %s (%s); oracle: notify %t, copy %t; guard allows notification: %t", i, verdict.Kind, verdict.Why, notify, copyOnly, allowed)
		}
	}
	checkOutlook(t, oracle{inv, rule}, plan, got.Outlook)
	return plan
}

// checkOutlook compares the outlook with the oracle's.
func checkOutlook(t *rapid.T, o oracle, plan []VerdictKind, got Outlook) {
	restart := func(k RangeKind) bool { return k == Restart || k == UnitOfWork }
	media := func(k RangeKind) bool { return k == Media || k == PageSet || k == Structure }
	or := func(a, b func(RangeKind) bool) func(RangeKind) bool {
		return func(k RangeKind) bool { return a(k) || b(k) }
	}
	published := func(k RangeKind) bool { return k == Published }
	if !o.hasKind(Restart) && !o.hasKind(UnitOfWork) {
		restart = published
	}
	if !o.hasKind(Media) && !o.hasKind(PageSet) && !o.hasKind(Structure) {
		media = published
	}
	known := func(wanted func(RangeKind) bool) bool {
		return slices.ContainsFunc(o.Required, func(n RequiredRange) bool { return wanted(n.Kind) })
	}
	for _, c := range []struct {
		name   string
		wanted func(RangeKind) bool
		known  bool
		got    Recovery
	}{
		{"restart", restart, known(restart), got.Restart},
		{"media", media, known(media), got.Media},
		{"start-up damage", or(restart, media), known(restart) && known(media), got.StartupDamage},
	} {
		want := Recovery{}
		if c.known {
			want = o.recovery(plan, c.wanted)
		}
		if c.got != want {
			t.Fatalf("%s: %+v, the oracle says %+v", c.name, c.got, want)
		}
	}
}

// recovery counts the segments that the ranges of the wanted kinds include, by where they
// are after the plan is applied.
func (o oracle) recovery(plan []VerdictKind, wanted func(RangeKind) bool) Recovery {
	var r Recovery
	if slices.ContainsFunc(o.Required, func(n RequiredRange) bool { return wanted(n.Kind) && n.From < o.Segments[0].From }) {
		r.Total, r.Missing = 1, 1
	}
	for i, s := range o.Segments {
		if s.State == Empty || s.State == Reuse || !o.isCovered(i, wanted) {
			continue
		}
		r.Total++
		readable := s.State == Current || s.State == Online || s.State == Saved
		switch {
		case readable && !plan[i].Deletes():
			r.OnSystem++
		case o.hasCopy(i) || readable && plan[i] == ArchiveDelete:
			r.InStore++
			r.Last = s.ID.Name
			if r.First == "" {
				r.First = s.ID.Name
			}
		default:
			r.Missing++
		}
	}
	r.Readiness = Immediate
	if r.InStore > 0 {
		r.Readiness = RestoreFirst
	}
	if r.Missing > 0 {
		r.Readiness = Impossible
	}
	return r
}

// upTo draws a number uniformly from 0 to n by scrambling a random value with splitmix64.
// rapid's own generators favour small numbers, which would rarely produce a deletable
// segment.
func upTo(t *rapid.T, n int, label string) int {
	x := rapid.Uint64().Draw(t, label) + 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return int((x ^ x>>31) % uint64(n+1))
}

// oneIn returns true with probability 1/n.
func oneIn(t *rapid.T, n int, label string) bool { return upTo(t, n-1, label) == 0 }

// drawInventory draws an inventory, usually a valid one so that some segments are
// deletable.
func drawInventory(t *rapid.T) Inventory {
	n := upTo(t, 12, "segments")
	inv := Inventory{QueueManager: "QM", Ordered: oneIn(t, 2, "ordered"), Observed: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
	states := []State{Saved, Saved, Saved, Saved, Online, Online, Empty, Reuse}
	if oneIn(t, 3, "has unusual states") {
		states = append(states, Freed, Partial, Absent, StateUnknown)
	}
	for i := range n {
		s := Segment{ID: SegmentID{"QM", "LIB", string(rune('A' + i))}, From: Position(10 * (i + 1)), To: Position(10*i + 19), Bytes: 1, Fingerprint: "f"}
		s.State = states[upTo(t, len(states)-1, "state")]
		if oneIn(t, 20, "pinned") {
			s.Pin = "behind"
		}
		if !oneIn(t, 6, "no age") {
			s.UnneededSince = inv.Observed.Add(-time.Duration(1+upTo(t, 4, "age")) * time.Hour)
		}
		if copied := upTo(t, 4, "copy"); copied < 2 {
			inv.Copies = append(inv.Copies, Copy{Segment: s.ID, Store: "vault", Verified: copied == 0})
		}
		inv.Segments = append(inv.Segments, s)
	}
	if n > 0 {
		drawRanges(t, &inv, n)
	}
	if oneIn(t, 8, "removed by the queue manager") {
		inv.Remover = Remover(1 + upTo(t, 1, "remover"))
	}
	if oneIn(t, 8, "has weakest strategy") {
		inv.WeakestStrategy = Strategy(1 + upTo(t, 2, "weakest strategy"))
	}
	if oneIn(t, 20, "has finding") {
		codes := []finding.Code{finding.NoResponse, finding.RecoveryPointTie}
		inv.Findings = append(inv.Findings, finding.New(codes[upTo(t, 1, "code")], "x"))
	}
	return inv
}

// drawRanges draws the current segment and the required ranges of an inventory with n
// segments.
func drawRanges(t *rapid.T, inv *Inventory, n int) {
	if !oneIn(t, 20, "no current") {
		inv.Segments[n-1].State = Current
	}
	if oneIn(t, 20, "one more current") {
		inv.Segments[upTo(t, n-1, "second current segment")].State = Current
	}
	for _, kind := range []RangeKind{Restart, Media, Restart, Media, Published, UnitOfWork, Hold, Structure, DataBackup, RecoverySet, Replay} {
		chancesInFour := 3 // restart and media points are present three times in four, other kinds less often
		if kind > Media {
			chancesInFour = 1
		}
		if upTo(t, 3, "has "+kind.String()) >= chancesInFour || kind > DataBackup && kind < Hold && !oneIn(t, 3, "has rare kind") {
			continue
		}
		from := 10 + max(upTo(t, 10*n-1, "from"), upTo(t, 10*n-1, "from, second draw")) // the larger of two draws favours recent points
		if oneIn(t, 60, "before all") {
			from = 1
		}
		inv.Required = append(inv.Required, RequiredRange{Kind: kind, From: Position(from), FromErrorLog: oneIn(t, 40, "from error log")})
	}
}

// drawRule draws a rule in which each limit is set half of the time.
func drawRule(t *rapid.T) RetentionRule {
	sometimes := func(limit int, label string) int { return max(0, upTo(t, 2*limit, label)-limit) }
	rule := RetentionRule{
		Strategy:   Strategy(1 + upTo(t, 2, "strategy")),
		Margin:     sometimes(3, "margin"),
		KeepNewest: sometimes(6, "keep newest"),
		MinAge:     time.Duration(sometimes(4, "min age")) * time.Hour,
		Unsaved:    Unsaved(upTo(t, 2, "unsaved")),
		MaxDeletes: sometimes(6, "max deletes"),
		MaxPercent: sometimes(100, "max percent"),
	}
	rule.TrustErrorLog = oneIn(t, 2, "trust")
	if oneIn(t, 20, "no strategy") {
		rule.Strategy = NoStrategy
	}
	return rule
}
