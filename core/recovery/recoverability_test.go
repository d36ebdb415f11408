package recovery

import (
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// An Recoverability says whether a recovery could start once the planned deletions are done. It
// has one Recovery each for a restart, for media recovery, and for a restart with a
// damaged object, which reads the segments of both. The cases list them in that order.
//
// A recovery reads all segments from its recovery point to the current one. In the first
// case, a restart thus reads two segments (4 and 5), and media recovery reads four.
//
// A Published point is the older of the restart and media recovery points, without
// saying which of them it is. IBM i reports such a point.
//
// The recoverability tests describe a log with one letter per segment, oldest first, and
// number the segments from 0 (see chain in decide_test.go):
//
//	s saved    c current (being written)    a absent    f freed (its content is gone)
//	p partial  e empty                      r kept for reuse
func TestRecoverability(t *testing.T) {
	const unknown = -1
	conservative := RetentionRule{Strategy: Conservative}
	fast := RetentionRule{Strategy: FastStartup}
	aggressive := RetentionRule{Strategy: Aggressive}
	// ready is a recovery that reads n segments, all of which are on the system.
	ready := func(n int) Recovery { return Recovery{Readiness: Immediate, Total: n, OnSystem: n} }
	// restore is a recovery for which inStore segments, named first to last, must be
	// restored from a store.
	restore := func(onSystem, inStore int, first, last string) Recovery {
		return Recovery{
			Readiness: RestoreFirst, Total: onSystem + inStore,
			OnSystem: onSystem, InStore: inStore, First: first, Last: last,
		}
	}
	// impossible is like restore, but some segments exist nowhere.
	impossible := func(onSystem, inStore, missing int, first, last string) Recovery {
		return Recovery{
			Readiness: Impossible, Total: onSystem + inStore + missing,
			OnSystem: onSystem, InStore: inStore, Missing: missing, First: first, Last: last,
		}
	}
	tests := []struct {
		name           string
		chain          string
		restart, media int // number of the segment with the recovery point, or unknown
		rule           RetentionRule
		change         func(*Inventory)
		want           Recoverability
	}{
		{"conservative", "sssssc", 4, 2, conservative, nil, Recoverability{ready(2), ready(4), ready(4)}},
		{"conservative, the restart point is older than the media recovery point", "sssssc", 2, 4, conservative, nil, Recoverability{ready(4), ready(2), ready(4)}},
		{"fast-startup", "sssssc", 4, 2, fast, nil, Recoverability{ready(2), restore(2, 2, "2", "3"), restore(2, 2, "2", "3")}},
		{"fast-startup, segments 2 and 3 are already in the store", "sssssc", 4, 2, fast, withCopies(2, 3), Recoverability{ready(2), restore(2, 2, "2", "3"), restore(2, 2, "2", "3")}},
		{"fast-startup, both points in one segment", "sssssc", 4, 4, fast, nil, Recoverability{ready(2), ready(2), ready(2)}},
		{"aggressive", "sssssc", 4, 2, aggressive, nil, Recoverability{restore(1, 1, "4", "4"), restore(1, 3, "2", "4"), restore(1, 3, "2", "4")}},
		{"aggressive, points in the current segment", "ssc", 2, 2, aggressive, nil, Recoverability{ready(1), ready(1), ready(1)}},
		{"only the published point is known", "sssc", unknown, unknown, conservative, withRanges(rangeAt(Published, 1)), Recoverability{ready(3), ready(3), ready(3)}},
		{"two published points", "sssc", unknown, unknown, conservative, withRanges(rangeAt(Published, 2), rangeAt(Published, 1)), Recoverability{ready(3), ready(3), ready(3)}},
		{"two published points, reversed", "sssc", unknown, unknown, conservative, withRanges(rangeAt(Published, 1), rangeAt(Published, 2)), Recoverability{ready(3), ready(3), ready(3)}},
		{"a restart reads from the older of two open units of work", "sssc", 3, 3, conservative, withRanges(rangeAt(UnitOfWork, 1), rangeAt(UnitOfWork, 2)), Recoverability{ready(3), ready(1), ready(3)}},
		{"the restart point and the published point are known", "sssc", 2, unknown, conservative, withRanges(rangeAt(Published, 1)), Recoverability{ready(2), ready(3), ready(3)}},
		{"a restart reads from an open unit of work that is older than both points", "sssc", 3, 2, conservative, withRanges(rangeAt(UnitOfWork, 1)), Recoverability{ready(3), ready(2), ready(3)}},
		{"no recovery point is known", "sssc", unknown, unknown, conservative, nil, Recoverability{}},
		{"only the restart point is known", "sssc", 2, unknown, conservative, nil, Recoverability{Restart: ready(2)}},
		{"only the media recovery point is known", "sssc", unknown, 2, conservative, nil, Recoverability{Media: ready(2)}},
		{"a needed segment is lost", "sasc", 3, 1, conservative, nil, Recoverability{ready(1), impossible(2, 0, 1, "", ""), impossible(2, 0, 1, "", "")}},
		{"one needed segment is lost and one is in the store", "aasc", 3, 0, fast, withCopies(0), Recoverability{ready(1), impossible(2, 1, 1, "0", "0"), impossible(2, 1, 1, "0", "0")}},
		{"a needed segment is freed but has a copy", "sfsc", 2, 1, fast, withCopies(1), Recoverability{ready(2), restore(2, 1, "1", "1"), restore(2, 1, "1", "1")}},
		{"a needed segment is partial and has no copy", "spsc", 2, 1, fast, nil, Recoverability{ready(2), impossible(2, 0, 1, "", ""), impossible(2, 0, 1, "", "")}},
		{"a media recovery point is older than all segments", "ssc", 2, 2, conservative, withRanges(RequiredRange{Kind: Media, From: 1}), Recoverability{ready(1), impossible(3, 0, 1, "", ""), impossible(3, 0, 1, "", "")}},
		{"empty and reusable segments are not read", "sercsr", 0, 0, conservative, func(inv *Inventory) { inv.Segments[4].State = Empty }, Recoverability{ready(2), ready(2), ready(2)}},
		{"an absent segment may be in an unreadable store", "asc", 2, 0, conservative, withFinding(finding.StoreUnreadable), Recoverability{Restart: ready(1)}},
		{"a segment could not be checked", "usc", 2, 0, conservative, withFailedCatalogQuery, Recoverability{Restart: ready(1)}},
		{"an unchecked segment hides no lost one", "uac", 2, 0, conservative, withFailedCatalogQuery, Recoverability{ready(1), impossible(1, 0, 1, "", ""), impossible(1, 0, 1, "", "")}},
		{"a hold is not a recovery", "sssc", 3, 3, conservative, withRanges(rangeAt(Hold, 0)), Recoverability{ready(1), ready(1), ready(1)}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain(test.chain)}
			if test.restart != unknown {
				inv.Required = append(inv.Required, rangeAt(Restart, test.restart))
			}
			if test.media != unknown {
				inv.Required = append(inv.Required, rangeAt(Media, test.media))
			}
			if test.change != nil {
				test.change(&inv)
			}
			got := Decide([]Inventory{inv}, test.rule).Managers[0].Recoverability
			for _, c := range []struct {
				name      string
				got, want Recovery
			}{
				{"restart", got.Restart, test.want.Restart},
				{"media", got.Media, test.want.Media},
				{"start-up damage", got.StartupDamage, test.want.StartupDamage},
			} {
				if c.got != c.want {
					t.Errorf("%s:\n got %+v\nwant %+v", c.name, c.got, c.want)
				}
			}
		})
	}
}

func TestRecoverabilityWithOtherVerdicts(t *testing.T) {
	m := ManagerDecision{Inventory: Inventory{Segments: chain("sc"), Required: []RequiredRange{rangeAt(Media, 0)}}}
	for kind, want := range map[VerdictKind]Readiness{Keep: Immediate, ArchiveDelete: RestoreFirst, Delete: Impossible} {
		if got := m.WithVerdicts([]Verdict{{Kind: kind}, {Kind: Keep}}).Recoverability.Media.Readiness; got != want {
			t.Errorf("media recovery after %s: got %s, want %s", kind, got, want)
		}
	}
}

// If no segment is missing and the media recovery point is older than the restart point,
// the recoverability equals the strategy's guarantee.
func TestRecoverabilityMatchesGuarantee(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sssssc"), Required: []RequiredRange{rangeAt(Restart, 4), rangeAt(Media, 2)}}
	for _, strategy := range []Strategy{Conservative, FastStartup, Aggressive} {
		got, want := Decide([]Inventory{inv}, RetentionRule{Strategy: strategy}).Managers[0].Recoverability, strategy.Guarantee()
		if got.Restart.Readiness != want.Restart.Readiness || got.Media.Readiness != want.Media.Readiness || got.StartupDamage.Readiness != want.StartupDamage.Readiness {
			t.Errorf("%s guarantees %+v, got %+v", strategy, want, got)
		}
	}
}

// Each strategy guarantees a readiness for restart, media recovery, and restart with a
// damaged object, in that order.
func TestGuarantee(t *testing.T) {
	immediate, restore := Immediate, RestoreFirst
	for strategy, want := range map[Strategy][3]Readiness{
		Conservative: {immediate, immediate, immediate},
		FastStartup:  {immediate, restore, restore},
		Aggressive:   {restore, restore, restore},
	} {
		o := strategy.Guarantee()
		if got := [3]Readiness{o.Restart.Readiness, o.Media.Readiness, o.StartupDamage.Readiness}; got != want {
			t.Errorf("%s guarantees %v, want %v", strategy, got, want)
		}
	}
}
