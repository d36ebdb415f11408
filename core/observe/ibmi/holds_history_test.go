package ibmi

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
)

// These tests cover the holds and the history of earlier runs that the agent stores. They
// start from fullSystem, which has the receivers 006 to 010; without a hold, 006 and 007
// are deleted (defaultDeletes). See journalCase for the notation of the expected results.

// A hold is an operator's request to keep receivers. One that names a receiver keeps it
// and all later ones. One that names none, or an unknown one, keeps all.
func TestHolds(t *testing.T) {
	withHolds := func(rows string) *fakeSystem {
		return fullSystem().with("holds", "ID,UNTIL,LIBRARY,SEGMENT,REASON\n"+rows)
	}
	runCases(t, []journalCase{
		{name: "hold on the whole target", system: withHolds("7,,,,case 4711\n"), points: "published 008, restart 009, media 008, restart 009, media 008, hold 006"},
		{name: "one receiver", system: withHolds("7,,LIBA,AMQA000007,x\n"), deletes: "006 delete"},
		{name: "one receiver, no library", system: withHolds("7,,,AMQA000007,x\n"), deletes: "006 delete"},
		{name: "qualified name in lower case", system: withHolds("7,,,liba/amqa000007,x\n"), deletes: "006 delete", points: "published 008, restart 009, media 008, restart 009, media 008, hold 007"},
		{name: "a hold on a receiver of another library keeps all receivers", system: withHolds("7,,LIBB,AMQA000007,x\n"), findings: "on-hold"},
		{name: "a hold on an unknown receiver keeps all receivers", system: withHolds("7,,LIBA,AMQA000003,x\n"), findings: "on-hold"},
		{name: "a hold on *ALL instead of a name keeps all receivers", system: withHolds("7,,,*ALL,x\n"), findings: "on-hold"},
		{name: "expires in one second", system: withHolds("7,2026-05-28T00:00:01Z,,,x\n")},
		{name: "expires now", system: withHolds("7,2026-05-28T00:00:00Z,,,x\n"), deletes: defaultDeletes},
		{name: "one expired, one not", system: withHolds("7,2026-05-27T00:00:00Z,,,x\n8,2026-05-29T00:00:00Z,LIBA,AMQA000007,x\n"), deletes: "006 delete"},
		{name: "invalid expiry time", system: withHolds("7,tomorrow,LIBA,AMQA000009,x\n"), findings: "response-invalid"},
		{name: "expiry time without a UTC offset", system: withHolds("7,2026-05-27T00:00:00,LIBA,AMQA000009,x\n"), findings: "response-invalid"},
		{name: "a column is missing", system: fullSystem().with("holds", "ID,LIBRARY,SEGMENT,REASON\n"), findings: "response-invalid"},
		{name: "a hold does not expire if the current time is unknown", system: func() *fakeSystem {
			s := withHolds("7,2026-05-27T00:00:00Z,,,x\n")
			s.at = minimalSystem().at
			return s
		}()},
	})
}

// The history of earlier runs gives the time since which a receiver has been unneeded,
// and the earlier recovery points.
func TestHistory(t *testing.T) {
	withHistory := func(rows string) *fakeSystem {
		return fullSystem().with("history", "AT,KIND,LIBRARY,SEGMENT,POSITION\n"+rows)
	}
	tests := []struct{ name, rows, wantUnneededSince string }{
		{"seen once", "2026-05-27T20:00:00Z,unneeded,LIBA,AMQA000006,\n", "2026-05-27T20:00:00Z"},
		{"the earliest row counts, whatever the order", "2026-05-27T22:00:00Z,unneeded,LIBA,AMQA000006,\n2026-05-27T20:00:00Z,UNNEEDED,LIBA,AMQA000006,\n", "2026-05-27T20:00:00Z"},
		{"earlier receiver with the same name", "2026-05-27T08:14:59Z,unneeded,LIBA,AMQA000006,\n", ""},
		{"row from one second after the receiver was attached (10:15 local time)", "2026-05-27T08:15:01Z,unneeded,LIBA,AMQA000006,\n", "2026-05-27T08:15:01Z"},
		{"row for another library", "2026-05-27T20:00:00Z,unneeded,LIBB,AMQA000006,\n", ""},
		{"row of another kind", "2026-05-27T20:00:00Z,restart,LIBA,AMQA000006,\n", ""},
	}
	for _, test := range tests {
		state := withHistory(test.rows).read(t)
		got := ""
		if at := state.Inventory.Segments[0].UnneededSince; !at.IsZero() {
			got = at.UTC().Format("2006-01-02T15:04:05Z")
		}
		if got != test.wantUnneededSince || findingCodes(state) != "" {
			t.Errorf("%s: %q, want %q; findings %s", test.name, got, test.wantUnneededSince, findingCodes(state))
		}
	}
	if state := withHistory("yesterday,unneeded,LIBA,AMQA000006,\n").read(t); findingCodes(state) != "response-invalid" {
		t.Errorf("invalid time: findings %s", findingCodes(state))
	}
	seen := withHistory("2026-05-27T20:00:00Z,media,LIBA,AMQA000008,p\n2026-05-26T20:00:00Z,restart,LIBA,AMQA000007,q\n").read(t).PastPoints
	if len(seen) != 2 || seen[0].Kind != recovery.Restart || seen[0].Segment != "AMQA000007" || seen[0].Position != "q" || seen[1].Kind != recovery.Media {
		t.Errorf("past points: %+v", seen)
	}
}

// A receiver is eligible for deletion only once it has been unneeded for the minimum age.
// In fullSystem, the oldest receiver has been unneeded for exactly four hours.
func TestMinAge(t *testing.T) {
	rule := recovery.RetentionRule{Strategy: recovery.Conservative, MinAge: 4 * time.Hour}
	verdicts := recovery.Decide([]recovery.Inventory{fullSystem().read(t).Inventory}, rule).Managers[0].Verdicts
	if verdicts[0].Kind != recovery.Delete || verdicts[1].Reason != "min-age" {
		t.Errorf("at the minimum age: %+v", verdicts[:2])
	}
	rule.MinAge++
	if verdicts = recovery.Decide([]recovery.Inventory{fullSystem().read(t).Inventory}, rule).Managers[0].Verdicts; verdicts[0].Reason != "min-age" {
		t.Errorf("just below the minimum age: %+v", verdicts[:2])
	}
}
