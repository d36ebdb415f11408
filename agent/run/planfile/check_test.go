package planfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/logtest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// plannedJournal is the journal from which the plan in these tests was made: receivers 1
// to 9, with the restart point in receiver 8 and the media recovery point in receiver 5.
// The plan deletes receivers 1 to 4. In the journal's inventory, Required[0] is the
// restart point, Required[1] is the media recovery point, and Segments[i] is receiver
// i+1. A point's Entry is its time, and its Origin says how it was observed.
var plannedJournal = logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5}

// A plan stays valid if recovery points move forward, and for up to 24 hours.
func TestCheckAcceptsAdvancedPoints(t *testing.T) {
	saved := planFor(t, plannedJournal)
	for name, log := range map[string]logtest.Journal{
		"nothing changed":                  plannedJournal,
		"both points moved":                {From: 1, To: 9, Restart: 9, Media: 6},
		"new receivers, points unchanged":  {From: 1, To: 14, Restart: 8, Media: 5},
		"new receivers, points in them":    {From: 1, To: 14, Restart: 14, Media: 13},
		"media point passed restart point": {From: 1, To: 14, Restart: 8, Media: 12},
	} {
		if err := saved.Check(logtest.ObservedAt.Add(time.Hour), saved.Tasks[0], stateFor(saved, log.Inventory())); err != nil {
			t.Errorf("%s: Check() = %v, want nil", name, err)
		}
	}
	for name, now := range map[string]time.Time{
		"at once": logtest.ObservedAt, "after 24 hours": logtest.ObservedAt.Add(24 * time.Hour), "a clock a minute behind": logtest.ObservedAt.Add(-time.Minute),
	} {
		if err := saved.Check(now, saved.Tasks[0], stateFor(saved, plannedJournal.Inventory())); err != nil {
			t.Errorf("%s: Check() = %v, want nil", name, err)
		}
	}
}

func TestCheckIgnoresUnrelatedChanges(t *testing.T) {
	saved := planFor(t, plannedJournal)
	for name, change := range map[string]func(*recovery.Inventory){
		"restart point has a later time": func(inv *recovery.Inventory) { inv.Required[0].Entry = logtest.EntryTime(8, 30) },
		"restart point has another source": func(inv *recovery.Inventory) {
			inv.Required[0].Origin, inv.Required[0].Entry = recovery.OriginStatus, ""
		},
		"recovery points listed in reverse order": func(inv *recovery.Inventory) { inv.Required[0], inv.Required[1] = inv.Required[1], inv.Required[0] },
		"a hold was added": func(inv *recovery.Inventory) {
			inv.Required = append(inv.Required, recovery.RequiredRange{Kind: recovery.Hold, From: 1})
		},
		"another receiver changed":       func(inv *recovery.Inventory) { inv.Segments[5].Fingerprint = "restored" },
		"a receiver was saved and freed": func(inv *recovery.Inventory) { inv.Segments[0].State = recovery.Freed },
		"an empty receiver was added":    func(inv *recovery.Inventory) { inv.Segments = append(inv.Segments, emptyReceiver()) },
		"a second, newer restart point": func(inv *recovery.Inventory) {
			inv.Required = append(inv.Required, recovery.RequiredRange{Kind: recovery.Restart, From: 9, Name: logtest.ReceiverName(9), Source: "RECLOG"})
		},
	} {
		inv := plannedJournal.Inventory()
		change(&inv)
		if err := saved.Check(logtest.ObservedAt, saved.Tasks[0], stateFor(saved, inv)); err != nil {
			t.Errorf("%s: Check() = %v, want nil", name, err)
		}
	}
}

// emptyReceiver returns a receiver that was never attached.
func emptyReceiver() recovery.Segment {
	return recovery.Segment{ID: logtest.ReceiverID(90), From: 90, To: 90, State: recovery.Empty}
}

// Each case changes the time or the target's state after the plan was made. Check must
// reject the plan with the expected reason.
func TestCheckRejects(t *testing.T) {
	saved := planFor(t, plannedJournal)
	stateOf := func(journal logtest.Journal, change func(*recovery.Inventory)) State {
		inv := journal.Inventory()
		if change != nil {
			change(&inv)
		}
		return stateFor(saved, inv)
	}
	stateWith := func(change func(*State)) State {
		state := stateOf(plannedJournal, nil)
		change(&state)
		return state
	}
	for _, test := range []struct {
		name   string
		after  time.Duration // time since the plan was made
		state  State
		reason Reason
		want   string // part of the error message
	}{
		{"plan older than a day", 24*time.Hour + 1, stateOf(plannedJournal, nil), TooOld, "24h0m0s"},
		{"clock is behind", -time.Minute - 1, stateOf(plannedJournal, nil), TooOld, "clock shows 2026-05-28T01:58:59Z"},
		{"no inventory", 0, stateFor(saved), TargetUnknown, "ORDERS"},
		{"two inventories", 0, stateFor(saved, plannedJournal.Inventory(), plannedJournal.Inventory()), TargetUnknown, "ORDERS"},
		{"another policy", 0, stateWith(func(p *State) { p.PolicyDigest = "0" }), PolicyDiffers, "is now 0"},
		{"another plugin", 0, stateWith(func(p *State) { p.Plugin.Name = "diary" }), PluginDiffers, "diary 1.0.0"},
		{"another version", 0, stateWith(func(p *State) { p.Plugin.Version = "1.0.1" }), PluginDiffers, "journal 1.0.1"},
		{"another plugin binary", 0, stateWith(func(p *State) { p.Plugin.SHA256 = "5f1f" }), PluginDiffers, "SHA-256 5f1f"},
		{"another journal", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Incarnation = "QMORDERS/AMQBJRN" }), IncarnationChanged, "AMQBJRN"},
		{"no journal", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Incarnation = "" }), IncarnationChanged, `is now ""`},
		{"restart point moved back", 0, stateOf(logtest.Journal{From: 1, To: 9, Restart: 7, Media: 5}, nil), RecoveryPointWentBack, "restart point moved back from AMQA000008"},
		{"media point moved back", 0, stateOf(logtest.Journal{From: 1, To: 9, Restart: 8, Media: 4}, nil), RecoveryPointWentBack, "media point"},
		{"point moved back within its receiver", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) {
			inv.Required[1].Entry = logtest.EntryTime(4, 59)
		}), RecoveryPointWentBack, "media point"},
		{"point moved back and has another source", 0, stateOf(logtest.Journal{From: 1, To: 9, Restart: 7, Media: 5}, func(inv *recovery.Inventory) {
			inv.Required[0].Origin = "RECLOG"
		}), RecoveryPointWentBack, "cannot verify"},
		{"a point is missing", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Required = inv.Required[:1] }), RecoveryPointWentBack, "is now unknown"},
		{"nothing is known", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Segments, inv.Required = nil, nil }), RecoveryPointWentBack, "is now unknown"},
		{"point before all segments", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Required[1].Name, inv.Required[1].From = "", 0 }), RecoveryPointWentBack, "in an unnamed segment"},
		{"no receiver in common", 0, stateOf(logtest.Journal{From: 50, To: 60, Restart: 58, Media: 55}, nil), RecoveryPointWentBack, "cannot verify"},
		{"receiver deleted", 0, stateOf(logtest.Journal{From: 2, To: 9, Restart: 8, Media: 5}, nil), SegmentMissing, "AMQA000001 is no longer on the system"},
		{"receiver absent", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[3].State = recovery.Absent }), SegmentMissing, "AMQA000004"},
		{"name reused", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[3].Fingerprint = "attached later" }), SegmentChanged, "attached later"},
		{"without a fingerprint", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[3].Fingerprint = "" }), SegmentChanged, `is now ""`},
		{"in another library", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[3].ID.Library = "OTHER" }), SegmentMissing, "QMORDERS/AMQA000004"},
		{"duplicates replace planned receivers", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Segments[2] = inv.Segments[3]; inv.Segments[0] = inv.Segments[3] }), SegmentMissing, "AMQA000001"},
		{"listed twice", 0, stateOf(plannedJournal, func(inv *recovery.Inventory) { inv.Segments = append(inv.Segments, inv.Segments[3]) }), SegmentChanged, "listed twice"},
	} {
		err := saved.Check(logtest.ObservedAt.Add(test.after), saved.Tasks[0], test.state)
		var rejected *RejectedError
		if !errors.As(err, &rejected) || rejected.Reason != test.reason || rejected.Task != "conservative/receivers on ORDERS" || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: Check() = %v, want reason %s and a message containing %q", test.name, err, test.reason, test.want)
		}
	}
	// A name that the saved list has twice identifies no segment.
	saved.Tasks[0].Logs[0].Segments[1] = saved.Tasks[0].Logs[0].Segments[0]
	if err := saved.Check(logtest.ObservedAt, saved.Tasks[0], stateOf(plannedJournal, nil)); !strings.Contains(fmt.Sprint(err), "cannot verify") {
		t.Errorf("a duplicate name: Check() = %v, want a rejection", err)
	}
}

// With the strategy fast-startup, receivers that only media recovery needs are archived
// and deleted. The media recovery point can then move between receivers that exist only
// in the store. The plan stays valid if the point moves forward, although the receiver of
// the saved point is no longer listed.
func TestCheckPointInDeletedReceiver(t *testing.T) {
	saved := planFor(t, logtest.Journal{From: 6, To: 9, Restart: 8, Media: 3})
	if len(saved.Tasks[0].Actions) != 0 {
		t.Fatalf("actions = %+v, want none", saved.Tasks[0].Actions)
	}
	for name, test := range map[string]struct {
		log      logtest.Journal
		accepted bool
	}{
		"moved to another deleted receiver": {logtest.Journal{From: 6, To: 9, Restart: 8, Media: 5}, true},
		"moved to a receiver on the system": {logtest.Journal{From: 6, To: 9, Restart: 8, Media: 7}, true},
		"moved to a new receiver":           {logtest.Journal{From: 6, To: 12, Restart: 12, Media: 11}, true},
		"moved back":                        {logtest.Journal{From: 6, To: 9, Restart: 8, Media: 2}, false},
		"no receiver in common":             {logtest.Journal{From: 20, To: 29, Restart: 28, Media: 25}, false},
	} {
		if err := saved.Check(logtest.ObservedAt, saved.Tasks[0], stateFor(saved, test.log.Inventory())); (err == nil) != test.accepted || err != nil && !strings.Contains(fmt.Sprint(err), string(RecoveryPointWentBack)) {
			t.Errorf("%s: Check() = %v, want accepted: %t (otherwise RecoveryPointWentBack)", name, err, test.accepted)
		}
	}
}

// A recovery point can lie in a missing receiver whose name is unknown. Its position
// among the other receivers is known, but the receiver cannot be recognised later, so the
// plan is accepted only if the point has moved on to a named receiver.
func TestCheckPointInUnnamedReceiver(t *testing.T) {
	unnamed := func(l logtest.Journal) recovery.Inventory {
		inv := l.Inventory()
		inv.Segments[0].ID.Name, inv.Required[1].Name = "", ""
		return inv
	}
	l := logtest.Journal{From: 6, To: 9, Restart: 8, Media: 5}
	saved, err := New(logtest.ObservedAt, MaxAge, "host1", []Task{taskFor(unnamed(l))})
	if err != nil {
		t.Fatal(err)
	}
	if err := saved.Check(logtest.ObservedAt, saved.Tasks[0], stateFor(saved, logtest.Journal{From: 6, To: 9, Restart: 8, Media: 7}.Inventory())); err != nil {
		t.Errorf("point moved forward to a named receiver: Check() = %v, want nil", err)
	}
	if err := saved.Check(logtest.ObservedAt, saved.Tasks[0], stateFor(saved, unnamed(l))); !strings.Contains(fmt.Sprint(err), string(RecoveryPointWentBack)) {
		t.Errorf("point still in an unnamed receiver: Check() = %v, want RecoveryPointWentBack", err)
	}
}

// laterState is a simplified model of the target at the time a plan is applied. It
// identifies receivers by number, so it always knows their order.
type laterState struct {
	log      logtest.Journal
	changed  map[int]bool  // receivers with a new fingerprint
	missing  string        // missing data: the "restart" point, the "media" point, or "orders" for the whole queue manager ORDERS
	replaced string        // what was replaced: "policy", "plugin" or "journal"
	after    time.Duration // time since the plan was made
}

// drawJournal generates a random journal of up to 14 receivers.
func drawJournal(t *rapid.T, label string) logtest.Journal {
	to := rapid.IntRange(1, 14).Draw(t, label+" newest")
	return logtest.Journal{
		From: rapid.IntRange(1, to).Draw(t, label+" oldest"), To: to,
		Restart: rapid.IntRange(1, to).Draw(t, label+" restart"), Media: rapid.IntRange(1, to).Draw(t, label+" media"),
	}
}

// drawLaterState generates a random state of the target, some time after a plan was made
// from the planned journal.
func drawLaterState(t *rapid.T, planned logtest.Journal) laterState {
	later := laterState{log: planned, changed: map[int]bool{}}
	if rapid.Bool().Draw(t, "unrelated journal") {
		later.log = drawJournal(t, "later")
	} else { // normal operation
		later.log.To += rapid.IntRange(0, 4).Draw(t, "attached")
		later.log.Restart = rapid.IntRange(planned.Restart, later.log.To).Draw(t, "restart moved")
		later.log.Media = rapid.IntRange(planned.Media, later.log.To).Draw(t, "media moved")
	}
	// rarely returns one of the choices in about one of ten calls, and otherwise "".
	rarely := func(label string, choices ...string) string {
		if rapid.IntRange(0, 9).Draw(t, label+"?") > 0 {
			return ""
		}
		return rapid.SampledFrom(choices).Draw(t, label)
	}
	later.missing = rarely("missing", "restart", "media", "orders")
	later.replaced = rarely("replaced", "policy", "plugin", "journal")
	if rarely("changed", "one") != "" {
		later.changed[rapid.IntRange(1, later.log.To).Draw(t, "which")] = true
	}
	later.after = time.Duration(rapid.IntRange(-2, 28*60).Draw(t, "minutes")) * time.Minute
	return later
}

// state converts the model to the State that Check takes.
func (l laterState) state(saved Plan) State {
	inv := l.log.Inventory()
	for i := range inv.Segments {
		s := &inv.Segments[i]
		if l.changed[l.log.Oldest()+i] && s.State != recovery.Absent {
			s.Fingerprint += " and again"
		}
	}
	inv.Required = slices.DeleteFunc(inv.Required, func(n recovery.RequiredRange) bool { return n.Kind.String() == l.missing })
	state := stateFor(saved, inv)
	switch l.replaced {
	case "policy":
		state.PolicyDigest += "0"
	case "plugin":
		state.Plugin.SHA256 += "0"
	case "journal":
		state.Inventories[0].Incarnation += "0"
	}
	if l.missing == "orders" {
		state.Inventories = nil
	}
	return state
}

// reasons returns every reason to reject a plan that was made from the planned journal
// and deletes the receivers with the given numbers.
func (l laterState) reasons(planned logtest.Journal, deletes []int) []Reason {
	var list []Reason
	add := func(reason Reason, applies bool) {
		if applies {
			list = append(list, reason)
		}
	}
	exists := func(n int) bool { return l.missing != "orders" && n >= l.log.From && n <= l.log.To }
	add(TooOld, l.after > 24*time.Hour || l.after < -time.Minute)
	add(TargetUnknown, l.missing == "orders")
	add(PolicyDiffers, l.replaced == "policy")
	add(PluginDiffers, l.replaced == "plugin")
	add(IncarnationChanged, l.replaced == "journal")
	add(RecoveryPointWentBack, l.missing == "restart" || l.missing == "media" ||
		l.mayHaveRegressed(planned, planned.Restart, l.log.Restart) || l.mayHaveRegressed(planned, planned.Media, l.log.Media))
	add(SegmentMissing, slices.ContainsFunc(deletes, func(n int) bool { return !exists(n) }))
	add(SegmentChanged, slices.ContainsFunc(deletes, func(n int) bool {
		// A receiver's fingerprint also changes when it stops or starts being the newest
		// (attached) receiver, whose number is To.
		return exists(n) && (l.changed[n] || (n == planned.To) != (n == l.log.To))
	}))
	return list
}

// mayHaveRegressed reports whether a recovery point that was in oldReceiver and is now in
// newReceiver has moved back or cannot be compared.
//
// Check does not use receiver numbers. It can order the two only through a receiver that
// both the plan and the current journal list: oldReceiver, newReceiver, or one that
// precedes newReceiver. For example, if the plan lists receivers 5 to 9 and the journal
// now lists 12 to 14, a move from 5 to 13 cannot be compared.
func (l laterState) mayHaveRegressed(planned logtest.Journal, oldReceiver, newReceiver int) bool {
	if newReceiver < oldReceiver {
		return true
	}
	inPlan := func(n int) bool { return n >= min(planned.Restart, planned.Media) && n <= planned.To }
	inJournal := func(n int) bool { return n >= l.log.Oldest() && n <= l.log.To }
	isComparable := inJournal(oldReceiver) || inPlan(newReceiver)
	for n := 1; n < newReceiver; n++ {
		isComparable = isComparable || inPlan(n) && inJournal(n)
	}
	return !isComparable
}

// Check must reject a plan exactly when the model (laterState.reasons) finds a reason to,
// and must give one of those reasons.
func TestCheckAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		planned := drawJournal(t, "planned")
		saved := planFor(t, planned)
		var deletes []int
		for n := planned.From; n <= planned.To; n++ {
			if slices.ContainsFunc(saved.Tasks[0].Actions, func(a sdk.Action) bool { return a.Segment.Name == logtest.ReceiverName(n) }) {
				deletes = append(deletes, n)
			}
		}
		later := drawLaterState(t, planned)
		err := saved.Check(logtest.ObservedAt.Add(later.after), saved.Tasks[0], later.state(saved))
		want := later.reasons(planned, deletes)
		var rejected *RejectedError
		switch {
		case err == nil && len(want) > 0:
			t.Fatalf("planned on %+v, then %+v: accepted, want rejection with one of %v", planned, later, want)
		case err != nil && (!errors.As(err, &rejected) || !slices.Contains(want, rejected.Reason)):
			t.Fatalf("planned on %+v, then %+v: %v, want one of %v", planned, later, err, want)
		}
	})
}

// A member's log counts even if the plan removes nothing from it.
func TestCheckComparesEachLog(t *testing.T) {
	saved := planFor(t, plannedJournal)
	task := saved.Tasks[0]
	task.Logs = append(task.Logs, Log{QueueManager: "GONE"})
	if saved.Check(logtest.ObservedAt, task, stateFor(saved, plannedJournal.Inventory())) == nil {
		t.Error("the plan is accepted")
	}
}

func TestEarlyExpiry(t *testing.T) {
	saved, err := New(logtest.ObservedAt, time.Hour, "host1", []Task{taskFor(plannedJournal.Inventory())})
	if err != nil {
		t.Fatal(err)
	}
	state := stateFor(saved, plannedJournal.Inventory())
	if err := saved.Check(saved.Expires, saved.Tasks[0], state); err != nil {
		t.Errorf("at the expiry: %v", err)
	}
	if err := saved.Check(saved.Expires.Add(time.Second), saved.Tasks[0], state); !strings.Contains(fmt.Sprint(err), "(too-old)") {
		t.Errorf("after the expiry: %v, want too-old", err)
	}
}
