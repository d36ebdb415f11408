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

// oracle is an independent, brute-force implementation of Decide. A property test
// compares the two on random inventories and rules, which generators_test.go provides.
//
// Its methods take the index i of a segment, oldest first. A range is a [RequiredRange]:
// it extends from its From position to the end of the log. Several methods take a
// function, wanted, that selects the kinds of range to consider. inventory.go defines the
// kinds, the states and the strategies.
type oracle struct {
	Inventory
	RetentionRule
}

// isPresent reports whether segment i is on the system and has held log data.
func (o oracle) isPresent(i int) bool {
	return !slices.Contains([]State{Absent, Empty, Reuse}, o.Segments[i].State)
}

// hasCopy reports whether a store has a verified copy of segment i.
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

// hasRange reports whether the inventory has a range of the given kind.
func (o oracle) hasRange(kind RangeKind) bool {
	return slices.ContainsFunc(o.Required, func(n RequiredRange) bool { return n.Kind == kind })
}

// isNeeded reports whether any recovery reads segment i. Fast-startup can run without a
// known media recovery point; media recovery may then need every segment.
func (o oracle) isNeeded(i int) bool {
	mediaPointUnknown := o.Strategy == FastStartup && !o.hasRange(Media) && !o.hasRange(Published)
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

// isValid reports whether the inventory allows any action: it is consistent, has no
// critical finding, has the recovery points that the strategy requires, and every
// recovery is possible.
func (o oracle) isValid() bool {
	currentCount := 0
	for i, s := range o.Segments {
		if s.State == Current {
			currentCount++
		} else if currentCount > 0 && s.State != Empty && s.State != Reuse {
			return false // only unused segments may follow the current one
		}
		readable := s.State == Current || s.State == Online || s.State == Saved
		if s.State == Empty || s.State == Reuse || readable || !o.isNeeded(i) {
			continue
		}
		if !o.hasCopy(i) || o.mustBeOnSystem(i) {
			return false // a recovery needs the segment and cannot read it
		}
	}
	for _, n := range o.Required {
		// A recovery must not start before the oldest segment, and its recovery point
		// must come from a trusted source.
		if n.Kind != Hold && n.From < o.Segments[0].From || n.FromErrorLog && !o.TrustErrorLog {
			return false
		}
	}
	critical := slices.ContainsFunc(o.Findings, func(f finding.Finding) bool { return f.Severity == finding.Critical })
	// A Published range is the older of the two recovery points, so it can stand for
	// both.
	hasBothPoints := o.hasRange(Published) || o.hasRange(Restart) && o.hasRange(Media)
	hasPoints := hasBothPoints && (o.Strategy == Conservative || o.Strategy == Aggressive) || o.Strategy == FastStartup && o.hasRange(Restart)
	return currentCount == 1 && !critical && hasPoints
}

// verdict returns Delete, ArchiveDelete or Keep for segment i. It ignores that segments
// may have to be deleted oldest first, and the limits MaxDeletes and MaxPercent; plan
// applies those.
func (o oracle) verdict(i int) VerdictKind {
	s := o.Segments[i]
	newer, newerUnkept := o.countNewer(i)
	inWindow := o.isInWindow(i, o.RecoveryWindow)
	archives := o.HasStore && (o.Strategy != Conservative || o.Unsaved == SaveUnsaved)
	switch {
	case !o.isPresent(i) || o.isKept(i) || newerUnkept < o.Margin || newer < o.KeepNewest:
		return Keep
	case s.State == StateUnknown || s.Pin != "": // Pin: the platform still needs it
		return Keep
	case o.hasCopy(i):
		return Delete
	case inWindow && (!archives || !s.State.Readable()):
		return Keep
	case o.isNeeded(i), inWindow && (s.State == Saved || o.Unsaved == DeleteUnsaved):
		return ArchiveDelete
	case s.State == Saved || s.State == Freed || o.Unsaved == DeleteUnsaved:
		return Delete
	case o.Unsaved == SaveUnsaved:
		return ArchiveDelete
	}
	return Keep
}

// isInWindow reports whether no run that is at least a window ago has seen the backups begin after
// segment i.
func (o oracle) isInWindow(i int, window time.Duration) bool {
	releases := func(p BackupPoint) bool { return o.Observed.Sub(p.At) >= window && p.From > o.Segments[i].To }
	return window > 0 && !slices.ContainsFunc(o.Backups.Past, releases)
}

// countNewer returns the number of present segments that are newer than segment i, and
// how many of those the strategy does not keep.
func (o oracle) countNewer(i int) (newer, newerUnkept int) {
	for j := i + 1; j < len(o.Segments); j++ {
		if o.isPresent(j) {
			newer++
			if !o.isKept(j) {
				newerUnkept++
			}
		}
	}
	return newer, newerUnkept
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
	olderNotified := 0
	for j := range i {
		if o.awaitsNotify(j) && o.mayBeRemoved(j) {
			olderNotified++
		}
	}
	return o.awaitsNotify(i) && o.mayBeRemoved(i) && (o.MaxDeletes == 0 || olderNotified < o.MaxDeletes)
}

// mayBeRemoved reports whether the queue manager may be allowed to remove segment i: no
// hold or backup queue manager (Replay) needs it, and Margin and KeepNewest permit it.
func (o oracle) mayBeRemoved(i int) bool {
	newer, newerUnkept := o.countNewer(i)
	return !o.isCovered(i, func(k RangeKind) bool { return k == Hold || k == Replay }) &&
		(o.Margin == 0 || !o.isKept(i) && newerUnkept >= o.Margin) && newer >= o.KeepNewest
}

// needsProtectiveCopy reports whether segment i must be copied to a store because the
// queue manager may remove it although a backup, a replay or a hold needs it. The queue
// manager does not know about those.
func (o oracle) needsProtectiveCopy(i int) bool {
	unknownToManager := func(k RangeKind) bool { return slices.Contains([]RangeKind{DataBackup, RecoverySet, Replay, Hold}, k) }
	beforeCurrent := slices.ContainsFunc(o.Segments[i+1:], func(s Segment) bool { return s.State == Current })
	complete := o.Segments[i].State == Online || o.Segments[i].State == Saved
	// With a restart point from the error log, only older segments are known to be
	// complete.
	maybeIncomplete := slices.ContainsFunc(o.Required, func(n RequiredRange) bool { return n.Kind == Restart && n.FromErrorLog && n.From <= o.Segments[i].To })
	forWindow := o.Remover == ByManagerOnceArchived && o.HasStore && o.isInWindow(i, o.RecoveryWindow)
	return o.Remover != ByHousekeeper && complete && beforeCurrent && !maybeIncomplete && !o.hasCopy(i) && (forWindow || o.isCovered(i, unknownToManager)) && o.isValid()
}

func newOracle(inv Inventory, rule RetentionRule) oracle {
	if inv.WeakestStrategy != NoStrategy && rule.Strategy > inv.WeakestStrategy {
		rule.Strategy = inv.WeakestStrategy
	}
	return oracle{inv, rule}
}

// plan returns the verdicts of all segments.
func (o oracle) plan() []VerdictKind {
	plan := make([]VerdictKind, len(o.Segments))
	if !o.isValid() || o.Remover != ByHousekeeper {
		return plan // Keep, the zero value, for every segment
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
	// MaxDeletes limits the deletes to the oldest segments. Exceeding MaxPercent cancels
	// all of them.
	deletesLeft := eligible
	if o.MaxDeletes > 0 {
		deletesLeft = min(deletesLeft, o.MaxDeletes)
	}
	if o.MaxPercent > 0 && eligible*100 > o.MaxPercent*present {
		deletesLeft = 0
	}
	for i := range plan {
		if plan[i] != Keep && deletesLeft == 0 {
			plan[i] = Keep
		} else if plan[i] != Keep {
			deletesLeft--
		}
	}
	return plan
}

// Decide and the guard must agree with the oracle on the verdicts and on which recoveries
// remain possible (the recoverability). Decide must not modify its input.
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
	plan := newOracle(inv, rule).plan()
	guard := NewGuard([]Inventory{inv}, []RetentionRule{rule})
	for i, verdict := range got.Verdicts {
		if kind := verdict.Kind; kind.Deletes() != plan[i].Deletes() || kind.Deletes() && kind != plan[i] {
			t.Fatalf("segment %d: %s (%s), the oracle says %s", i, kind, verdict.Explanation, plan[i])
		}
		if allowed := guard.Allow(inv.Segments[i].ID, testFingerprint) == nil; allowed != (plan[i] == Delete) {
			t.Fatalf("segment %d: the guard allows it: %t, the oracle says %s", i, allowed, plan[i])
		}
		o := newOracle(inv, rule)
		notify, copyOnly := o.shouldNotify(i), o.needsProtectiveCopy(i) || o.awaitsNotify(i) && !o.hasCopy(i)
		allowed := guard.AllowNotify(inv.Segments[i].ID, testFingerprint) == nil
		if (verdict.Kind == Archive) != (notify || copyOnly) || got.ShouldNotify(i) != notify || allowed != notify {
			t.Fatalf("segment %d: %s (%s); oracle: notify %t, copy %t; guard allows notification: %t", i, verdict.Kind, verdict.Explanation, notify, copyOnly, allowed)
		}
	}
	checkRecoverability(t, newOracle(inv, rule), plan, got.Recoverability)
	return plan
}

// checkRecoverability checks got, which is Decide's prediction of the recoveries that are
// possible after the plan, against the oracle's prediction.
func checkRecoverability(t *rapid.T, o oracle, plan []VerdictKind, got Recoverability) {
	restart := func(k RangeKind) bool { return k == Restart || k == UnitOfWork }
	media := func(k RangeKind) bool { return k == Media || k == PageSet || k == Structure }
	or := func(a, b func(RangeKind) bool) func(RangeKind) bool {
		return func(k RangeKind) bool { return a(k) || b(k) }
	}
	published := func(k RangeKind) bool { return k == Published }
	// If a recovery has no range of its own, it uses the Published range.
	if !o.hasRange(Restart) && !o.hasRange(UnitOfWork) {
		restart = published
	}
	if !o.hasRange(Media) && !o.hasRange(PageSet) && !o.hasRange(Structure) {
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
	// Everything before the oldest segment counts as one missing segment.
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
