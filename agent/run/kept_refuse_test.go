package run

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
)

// plannedJournal is the journal that these tests' plan was made on. The plan deletes
// receivers 1 to 4.
var plannedJournal = Journal{From: 1, To: 9, Restart: 8, Media: 5}

func TestCheckAcceptsAdvancedPoints(t *testing.T) {
	k := planFor(t, plannedJournal)
	for name, log := range map[string]Journal{
		"nothing changed":                       plannedJournal,
		"both marks moved":                      {From: 1, To: 9, Restart: 9, Media: 6},
		"new receivers, marks where they were":  {From: 1, To: 14, Restart: 8, Media: 5},
		"new receivers, marks in them":          {From: 1, To: 14, Restart: 14, Media: 13},
		"the media mark passed the restart one": {From: 1, To: 14, Restart: 8, Media: 12},
	} {
		if err := k.Check(ObservedAt.Add(time.Hour), k.Tasks[0], stateFor(k, log.Inventory())); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, now := range map[string]time.Time{
		"at once": ObservedAt, "after 24 hours": ObservedAt.Add(24 * time.Hour), "a clock a minute behind": ObservedAt.Add(-time.Minute),
	} {
		if err := k.Check(now, k.Tasks[0], stateFor(k, plannedJournal.Inventory())); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCheckIgnoresUnrelatedChanges(t *testing.T) {
	k := planFor(t, plannedJournal)
	for name, change := range map[string]func(*recovery.Inventory){
		"a later entry": func(inv *recovery.Inventory) { inv.Needs[0].Entry = EntryTime(8, 30) },
		"another source": func(inv *recovery.Inventory) {
			inv.Needs[0].Source, inv.Needs[0].Entry = "RECLOG of DISPLAY QMSTATUS", ""
		},
		"the order of needs": func(inv *recovery.Inventory) { inv.Needs[0], inv.Needs[1] = inv.Needs[1], inv.Needs[0] },
		"a hold": func(inv *recovery.Inventory) {
			inv.Needs = append(inv.Needs, recovery.Need{Kind: recovery.Hold, From: 1})
		},
		"the rest changed":    func(inv *recovery.Inventory) { inv.Segments[5].Fingerprint = "restored" },
		"one was saved":       func(inv *recovery.Inventory) { inv.Segments[0].State = recovery.Freed },
		"an empty one before": func(inv *recovery.Inventory) { inv.Segments = append(inv.Segments, emptyReceiver()) },
		"a second restart mark that is newer": func(inv *recovery.Inventory) {
			inv.Needs = append(inv.Needs, recovery.Need{Kind: recovery.Restart, From: 9, Name: ReceiverName(9), Source: "RECLOG"})
		},
	} {
		inv := plannedJournal.Inventory()
		change(&inv)
		if err := k.Check(ObservedAt, k.Tasks[0], stateFor(k, inv)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// emptyReceiver returns a receiver that was never attached.
func emptyReceiver() recovery.Segment {
	return recovery.Segment{ID: ReceiverID(90), From: 90, To: 90, State: recovery.Empty}
}

func TestCheckRejects(t *testing.T) {
	k := planFor(t, plannedJournal)
	now := func(l Journal, change func(*recovery.Inventory)) Present {
		inv := l.Inventory()
		if change != nil {
			change(&inv)
		}
		return stateFor(k, inv)
	}
	other := func(change func(*Present)) Present {
		p := now(plannedJournal, nil)
		change(&p)
		return p
	}
	for _, test := range []struct {
		name   string
		after  time.Duration
		state  Present
		reason PlanReason
		want   string
	}{
		{"more than a day", 24*time.Hour + 1, now(plannedJournal, nil), TooOld, "24h0m0s"},
		{"a clock behind", -time.Minute - 1, now(plannedJournal, nil), TooOld, "clock shows 2026-05-28T01:58:59Z"},
		{"no inventory", 0, stateFor(k), TargetUnknown, "ORDERS"},
		{"two inventories", 0, stateFor(k, plannedJournal.Inventory(), plannedJournal.Inventory()), TargetUnknown, "ORDERS"},
		{"another policy", 0, other(func(p *Present) { p.PolicyDigest = "0" }), PolicyDiffers, "is now 0"},
		{"another plugin", 0, other(func(p *Present) { p.Plugin.Name = "diary" }), PluginDiffers, "diary 1.0.0"},
		{"another version", 0, other(func(p *Present) { p.Plugin.Version = "1.0.1" }), PluginDiffers, "journal 1.0.1"},
		{"another file", 0, other(func(p *Present) { p.Plugin.SHA256 = "5f1f" }), PluginDiffers, "SHA-256 5f1f"},
		{"another journal", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Incarnation = "QMORDERS/AMQBJRN" }), IncarnationChanged, "AMQBJRN"},
		{"no journal", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Incarnation = "" }), IncarnationChanged, `is now ""`},
		{"the restart mark went back", 0, now(Journal{From: 1, To: 9, Restart: 7, Media: 5}, nil), PointRegressed, "restart point went back from AMQA000008"},
		{"the media mark went back", 0, now(Journal{From: 1, To: 9, Restart: 8, Media: 4}, nil), PointRegressed, "media point"},
		{"back within its receiver", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Needs[1].Entry = EntryTime(4, 59) }), PointRegressed, "media point"},
		{"back, by another source", 0, now(Journal{From: 1, To: 9, Restart: 7, Media: 5}, func(inv *recovery.Inventory) { inv.Needs[0].Source = "RECLOG" }), PointRegressed, "cannot verify"},
		{"a mark is gone", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Needs = inv.Needs[:1] }), PointRegressed, "is now unknown"},
		{"nothing is known", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Segments, inv.Needs = nil, nil }), PointRegressed, "is now unknown"},
		{"before everything", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Needs[1].Name, inv.Needs[1].From = "", 0 }), PointRegressed, "in an unnamed segment"},
		{"no receiver in common", 0, now(Journal{From: 50, To: 60, Restart: 58, Media: 55}, nil), PointRegressed, "cannot verify"},
		{"one vanished", 0, now(Journal{From: 2, To: 9, Restart: 8, Media: 5}, nil), SegmentMissing, "AMQA000001 is no longer on the system"},
		{"one is absent", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[3].State = recovery.Absent }), SegmentMissing, "AMQA000004"},
		{"name reused", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[3].Fingerprint = "attached later" }), SegmentChanged, "attached later"},
		{"without a fingerprint", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[3].Fingerprint = "" }), SegmentChanged, `is now ""`},
		{"in another library", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[3].ID.Library = "OTHER" }), SegmentMissing, "QMORDERS/AMQA000004"},
		{"twice in the list", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[2] = inv.Segments[3]; inv.Segments[0] = inv.Segments[3] }), SegmentMissing, "AMQA000001"},
		{"listed twice", 0, now(plannedJournal, func(inv *recovery.Inventory) { inv.Segments = append(inv.Segments, inv.Segments[3]) }), SegmentChanged, "listed twice"},
	} {
		err := k.Check(ObservedAt.Add(test.after), k.Tasks[0], test.state)
		var rejected *PlanRefused
		if !errors.As(err, &rejected) || !errors.Is(err, test.reason) || rejected.Task != "conservative/receivers on ORDERS" || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %s with %q", test.name, err, test.reason, test.want)
		}
	}
	foreign := k.Tasks[0]
	foreign.Target = "PAYROLL"
	if err := k.Check(ObservedAt, foreign, now(plannedJournal, nil)); !errors.Is(err, TargetUnknown) {
		t.Errorf("a task that is not in the plan: %v", err)
	}
}

// With fast-startup, the media recovery point can move between receivers that exist only
// in the store. The plan stays valid although the old one is no longer listed.
func TestCheckPointInDeletedReceiver(t *testing.T) {
	k := planFor(t, Journal{From: 6, To: 9, Restart: 8, Media: 3})
	if len(k.Tasks[0].Actions) != 0 {
		t.Fatalf("%+v", k.Tasks[0].Actions)
	}
	for name, test := range map[string]struct {
		log Journal
		ok  bool
	}{
		"to one that is gone too": {Journal{From: 6, To: 9, Restart: 8, Media: 5}, true},
		"to one on the system":    {Journal{From: 6, To: 9, Restart: 8, Media: 7}, true},
		"to a new one":            {Journal{From: 6, To: 12, Restart: 12, Media: 11}, true},
		"to one before it":        {Journal{From: 6, To: 9, Restart: 8, Media: 2}, false},
		"no receiver in common":   {Journal{From: 20, To: 29, Restart: 28, Media: 25}, false},
	} {
		if err := k.Check(ObservedAt, k.Tasks[0], stateFor(k, test.log.Inventory())); (err == nil) != test.ok || err != nil && !errors.Is(err, PointRegressed) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A point in a missing receiver whose name is unknown has a position, but cannot be
// identified again.
func TestCheckPointInUnnamedReceiver(t *testing.T) {
	unnamed := func(l Journal) recovery.Inventory {
		inv := l.Inventory()
		inv.Segments[0].ID.Name, inv.Needs[1].Name = "", ""
		return inv
	}
	l := Journal{From: 6, To: 9, Restart: 8, Media: 5}
	k, err := KeepPlan(ObservedAt, "host1", []KeptTask{savedTask(testJob(), journalPluginRecord, DeletePlan(unnamed(l)))})
	if err != nil {
		t.Fatal(err)
	}
	if err := k.Check(ObservedAt, k.Tasks[0], stateFor(k, Journal{From: 6, To: 9, Restart: 8, Media: 7}.Inventory())); err != nil {
		t.Errorf("forward to a named one: %v", err)
	}
	if err := k.Check(ObservedAt, k.Tasks[0], stateFor(k, unnamed(l))); !errors.Is(err, PointRegressed) {
		t.Errorf("unnamed in both: %v", err)
	}
}
