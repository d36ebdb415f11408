package ibmi

import (
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
)

// These tests cover the history, in which the agent records what earlier runs observed.
// A row of kind "unneeded" says that no recovery needed a journal receiver at that time.
// A row of kind "restart" or "media" says which receiver held that recovery point, the
// oldest journal entry that a restart or a media recovery needed.
//
// The tests use fullSystem, a fake IBM i system. Its oldest receiver is LIBA/AMQA000006,
// which was attached at 2026-05-27T08:15:00Z.

// The history gives the time of a backup point in the oldest receiver, and the
// past recovery points. An empty wantPoint means that the row must be ignored.
func TestHistory(t *testing.T) {
	withHistory := func(rows string) *fakeSystem {
		return fullSystem().with("history", "AT,KIND,LIBRARY,SEGMENT,POSITION\n"+rows)
	}
	tests := []struct{ name, rows, wantPoint string }{
		{"one row", "2026-05-27T20:00:00Z,unneeded,LIBA,AMQA000006,\n", "2026-05-27T20:00:00Z"},
		{"the earliest row counts, whatever the order", "2026-05-27T22:00:00Z,unneeded,LIBA,AMQA000006,\n2026-05-27T20:00:00Z,UNNEEDED,LIBA,AMQA000006,\n", "2026-05-27T20:00:00Z"},
		{"row from before the receiver was attached is about an older one with the same name", "2026-05-27T08:14:59Z,unneeded,LIBA,AMQA000006,\n", ""},
		{"row from one second after the receiver was attached", "2026-05-27T08:15:01Z,unneeded,LIBA,AMQA000006,\n", "2026-05-27T08:15:01Z"},
		{"point", "2026-05-27T20:00:00Z,backup-point,LIBA,AMQA000006,2026-05-27 10:15:00\n", "2026-05-27T20:00:00Z"},
		{"point in another receiver of that name", "2026-05-27T20:00:00Z,backup-point,LIBA,AMQA000006,2026-05-27 10:15:07\n", ""},
		{"row for another library", "2026-05-27T20:00:00Z,unneeded,LIBB,AMQA000006,\n", ""},
		{"row of another kind", "2026-05-27T20:00:00Z,restart,LIBA,AMQA000006,\n", ""},
	}
	for _, test := range tests {
		state := withHistory(test.rows).read(t)
		got := ""
		if past := state.Inventory.Backups.Past; len(past) > 0 && past[0].From == 1 {
			got = past[0].At.UTC().Format("2006-01-02T15:04:05Z")
		}
		if got != test.wantPoint || findingCodes(state) != "" {
			t.Errorf("%s: %q, want %q; findings %s", test.name, got, test.wantPoint, findingCodes(state))
		}
	}
	if state := withHistory("yesterday,unneeded,LIBA,AMQA000006,\n").read(t); findingCodes(state) != "response-invalid" {
		t.Errorf("invalid time: findings %s", findingCodes(state))
	}

	// Past recovery points are returned oldest first, whatever the order of the rows.
	// POSITION is passed through unparsed, so "p" and "q" are arbitrary values.
	pastPoints := withHistory("2026-05-27T20:00:00Z,media,LIBA,AMQA000008,p\n2026-05-26T20:00:00Z,restart,LIBA,AMQA000007,q\n").read(t).PastPoints
	if len(pastPoints) != 2 || pastPoints[0].Kind != recovery.Restart || pastPoints[0].Segment != "AMQA000007" || pastPoints[0].Position != "q" || pastPoints[1].Kind != recovery.Media {
		t.Errorf("past points: %+v", pastPoints)
	}
}

func TestRevertIsDetected(t *testing.T) {
	for _, rows := range []string{
		"2026-05-27T20:00:00Z,media,AMQA000009",
		"2026-05-27T20:00:00Z,media,AMQA000012",
		"2026-06-27T20:00:00Z,media,OTHER",
		"2026-05-27T20:00:00Z,restart,AMQA000001\n2026-05-27T20:00:00Z,media,AMQA000009",
		"2026-05-27T19:00:00Z,restart,AMQA000009\n2026-05-27T20:00:00Z,restart,AMQA000010\n2026-05-27T20:00:00Z,media,AMQA000008",
	} {
		s := fullSystem().with("history", "AT,KIND,SEGMENT\n"+rows+"\n")
		for _, s := range []*fakeSystem{s, s.without("status"), s.edited(t, "status", "MEDIALOG", "OTHER")} {
			if state := s.read(t); !state.Reverted || findingCodes(state) != "recovery-point-went-back" {
				t.Errorf("%s: reverted: %t, findings %v", rows, state.Reverted, state.Inventory.Findings)
			}
		}
	}
}

// MQ says that the receiver of an entry is gone, but the time falls in one on the system. That is a
// finding unless the receiver is known to be restored. Either way, conservative deletes nothing yet.
func TestRestoredReceiverNeedsEvidence(t *testing.T) {
	gone := deletedMediaPoint().with("user space", "**********LIBA      20260527130000000")
	seen := func(row string) *fakeSystem {
		return gone.with("history", "AT,KIND,SEGMENT,POSITION\n2026-05-27T20:00:00Z,published,"+row+"\n")
	}
	held := func(name string) *fakeSystem {
		return gone.with("holds", "ID,UNTIL,SEGMENT,REASON\n1,,"+name+",restore\n")
	}
	runCases(t, []journalCase{
		{name: "seen there", system: seen("AMQA000007,2026-05-27 13:00:00")},
		{name: "held", system: held("LIBA/AMQA000007")},
		{name: "another entry was seen", system: seen("AMQA000007,2026-05-27 13:00:01"), findings: "recovery-point-invalid"},
		{name: "seen elsewhere", system: seen("AMQA000006,2026-05-27 13:00:00"), findings: "recovery-point-invalid"},
		{name: "seen in a copy of another time", system: seen("AMQA000005,2026-05-27 13:00:00"), findings: "recovery-point-invalid"},
		{name: "another is held", system: held("AMQA000008"), findings: "recovery-point-invalid"},
		{name: "held in another library", system: held("LIBB/AMQA000007"), findings: "recovery-point-invalid on-hold"},
	})
}
