package recovery

import (
	"testing"
)

// The outlook says whether each recovery could start after the deletions. Each case gives
// the expected Outlook: restart, media recovery, and restart with a damaged object. The
// helpers ready, restore and impossible build these from the number of segments on the
// system, in a store and missing, and from the names of the first and last segment to
// restore. The published point is the older of the restart and media recovery points; see
// [Published].
func TestOutlook(t *testing.T) {
	conservative := RetentionRule{Strategy: Conservative}
	fast := RetentionRule{Strategy: FastStartup}
	aggressive := RetentionRule{Strategy: Aggressive}
	ready := func(n int) Recovery { return Recovery{Readiness: Immediate, Total: n, OnSystem: n} }
	restore := func(onSystem, inStore int, first, last string) Recovery {
		return Recovery{RestoreFirst, onSystem + inStore, onSystem, inStore, 0, first, last}
	}
	impossible := func(onSystem, inStore, missing int, first, last string) Recovery {
		return Recovery{Impossible, onSystem + inStore + missing, onSystem, inStore, missing, first, last}
	}
	tests := []struct {
		name string
		// one state letter per segment, such as s for saved and c for current; see chain
		// in decide_test.go
		chain          string
		restart, media int // index of the recovery point's segment; -1 if unknown
		rule           RetentionRule
		change         func(*Inventory)
		want           Outlook
	}{
		{"conservative", "sssssc", 4, 2, conservative, nil, Outlook{ready(2), ready(4), ready(4)}},
		{"conservative, restart is the older", "sssssc", 2, 4, conservative, nil, Outlook{ready(4), ready(2), ready(4)}},
		{"fast-startup", "sssssc", 4, 2, fast, nil, Outlook{ready(2), restore(2, 2, "2", "3"), restore(2, 2, "2", "3")}},
		{"fast-startup, in the store already", "sssssc", 4, 2, fast, withCopies(2, 3), Outlook{ready(2), restore(2, 2, "2", "3"), restore(2, 2, "2", "3")}},
		{"fast-startup, both points in one segment", "sssssc", 4, 4, fast, nil, Outlook{ready(2), ready(2), ready(2)}},
		{"aggressive", "sssssc", 4, 2, aggressive, nil, Outlook{restore(1, 1, "4", "4"), restore(1, 3, "2", "4"), restore(1, 3, "2", "4")}},
		{"aggressive, points in the current segment", "ssc", 2, 2, aggressive, nil, Outlook{ready(1), ready(1), ready(1)}},
		{"only the published point is known", "sssc", -1, -1, conservative, withRanges(rangeAt(Published, 1)), Outlook{ready(3), ready(3), ready(3)}},
		{"two published points", "sssc", -1, -1, conservative, withRanges(rangeAt(Published, 2), rangeAt(Published, 1)), Outlook{ready(3), ready(3), ready(3)}},
		{"two published points, reversed", "sssc", -1, -1, conservative, withRanges(rangeAt(Published, 1), rangeAt(Published, 2)), Outlook{ready(3), ready(3), ready(3)}},
		{"two units of work", "sssc", 3, 3, conservative, withRanges(rangeAt(UnitOfWork, 1), rangeAt(UnitOfWork, 2)), Outlook{ready(3), ready(1), ready(3)}},
		{"the restart point and the published point are known", "sssc", 2, -1, conservative, withRanges(rangeAt(Published, 1)), Outlook{ready(2), ready(3), ready(3)}},
		{"a unit of work is read by a restart", "sssc", 3, 2, conservative, withRanges(rangeAt(UnitOfWork, 1)), Outlook{ready(3), ready(2), ready(3)}},
		{"no recovery point is known", "sssc", -1, -1, conservative, nil, Outlook{}},
		{"only the restart point is known", "sssc", 2, -1, conservative, nil, Outlook{Restart: ready(2)}},
		{"only the media recovery point is known", "sssc", -1, 2, conservative, nil, Outlook{Media: ready(2)}},
		{"a needed segment is lost", "sasc", 3, 1, conservative, nil, Outlook{ready(1), impossible(2, 0, 1, "", ""), impossible(2, 0, 1, "", "")}},
		{"one needed segment is lost and one is in the store", "aasc", 3, 0, fast, withCopies(0), Outlook{ready(1), impossible(2, 1, 1, "0", "0"), impossible(2, 1, 1, "0", "0")}},
		{"a needed segment is freed but has a copy", "sfsc", 2, 1, fast, withCopies(1), Outlook{ready(2), restore(2, 1, "1", "1"), restore(2, 1, "1", "1")}},
		{"a needed segment is partial and has no copy", "spsc", 2, 1, fast, nil, Outlook{ready(2), impossible(2, 0, 1, "", ""), impossible(2, 0, 1, "", "")}},
		{"point older than all segments", "ssc", 2, 2, conservative, withRanges(RequiredRange{Kind: Media, From: 1}), Outlook{ready(1), impossible(3, 0, 1, "", ""), impossible(3, 0, 1, "", "")}},
		{"empty and reusable segments are not read", "sercsr", 0, 0, conservative, func(inv *Inventory) { inv.Segments[4].State = Empty }, Outlook{ready(2), ready(2), ready(2)}},
		{"a hold is not a recovery", "sssc", 3, 3, conservative, withRanges(rangeAt(Hold, 0)), Outlook{ready(1), ready(1), ready(1)}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain(test.chain)}
			if test.restart >= 0 {
				inv.Required = append(inv.Required, rangeAt(Restart, test.restart))
			}
			if test.media >= 0 {
				inv.Required = append(inv.Required, rangeAt(Media, test.media))
			}
			if test.change != nil {
				test.change(&inv)
			}
			got := Decide([]Inventory{inv}, test.rule).Managers[0].Outlook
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

// If no segment is missing and the media recovery point is older than the restart point,
// the outlook equals the strategy's guarantee.
func TestOutlookMatchesGuarantee(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sssssc"), Required: []RequiredRange{rangeAt(Restart, 4), rangeAt(Media, 2)}}
	for _, strategy := range []Strategy{Conservative, FastStartup, Aggressive} {
		got, want := Decide([]Inventory{inv}, RetentionRule{Strategy: strategy}).Managers[0].Outlook, strategy.Guarantee()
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
