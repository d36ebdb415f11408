package run

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/logtest"
)

// baseJournal is the journal that later snapshots are compared with. It has receivers 1
// to 9, the restart point in receiver 6 and the media recovery point in receiver 3.
var baseJournal = logtest.Journal{From: 1, To: 9, Restart: 6, Media: 3}

// laterSnapshots returns, by case name, snapshots that might be taken after baseSnapshot.
// If a snapshot cannot be a continuation of the same log, want is a substring of the
// reason that is reported; otherwise want is empty.
func laterSnapshots() map[string]struct {
	later snapshot.Snapshot
	want  string
} {
	snapshotWith := func(journal logtest.Journal, edit func(*recovery.Inventory)) snapshot.Snapshot {
		inv := journal.Inventory()
		edit(&inv)
		return snapshotOf(inv)
	}
	noEdit := func(*recovery.Inventory) {}
	restarted := snapshotOf(baseJournal.Inventory())
	restarted.StartTime = "2026-05-28 01.00.00"
	return map[string]struct {
		later snapshot.Snapshot
		want  string
	}{
		"nothing changed":                   {snapshotWith(baseJournal, noEdit), ""},
		"the log moved forward":             {snapshotWith(logtest.Journal{From: 2, To: 11, Restart: 8, Media: 5}, noEdit), ""},
		"the restart point moved back":      {snapshotWith(logtest.Journal{From: 1, To: 9, Restart: 5, Media: 3}, noEdit), "the restart point moved back"},
		"the media point moved back":        {snapshotWith(logtest.Journal{From: 1, To: 9, Restart: 6, Media: 2}, noEdit), "the media point moved back"},
		"the journal was recreated":         {snapshotWith(baseJournal, func(i *recovery.Inventory) { i.Incarnation = "QMORDERS/OTHER" }), "the identity of ORDERS has changed"},
		"the journal's identity is unknown": {snapshotWith(baseJournal, func(i *recovery.Inventory) { i.Incarnation = "" }), "the identity of ORDERS has changed"},
		"another queue manager responds":    {snapshotWith(baseJournal, func(i *recovery.Inventory) { i.QueueManager = "STOCK" }), "STOCK responded instead of ORDERS"},
		"one more queue manager":            {snapshotOf(baseJournal.Inventory(), baseJournal.Inventory()), "number of queue managers"},
		"no queue manager":                  {snapshotOf(), "number of queue managers"},
		"the queue manager restarted":       {restarted, "was restarted"},
	}
}

// baseSnapshot returns a snapshot of baseJournal with a known queue manager start time.
func baseSnapshot() snapshot.Snapshot {
	snap := snapshotOf(baseJournal.Inventory())
	snap.StartTime = "2026-05-01 06.00.00"
	return snap
}

// A discontinuity is a sign that a later snapshot does not continue an earlier one: for
// example, the queue manager was restarted, or a recovery point moved back.
func TestDiscontinuity(t *testing.T) {
	for name, test := range laterSnapshots() {
		t.Run(name, func(t *testing.T) {
			why := snapshot.Discontinuity(baseSnapshot().Baseline(), test.later)
			if (why == "") != (test.want == "") || !strings.Contains(why, test.want) {
				t.Errorf("Discontinuity = %q, want %q", why, test.want)
			}
		})
	}
	noStartTime := snapshotOf(baseJournal.Inventory())
	if why := snapshot.Discontinuity(noStartTime.Baseline(), baseSnapshot()); why != "" {
		t.Errorf("with an unknown earlier start time: Discontinuity = %q, want none", why)
	}
}

// z/OS reuses its active log data sets, so their names do not show whether the restart
// point moved back. Only its log position (a relative byte address) does. Here A9 is an
// archive log and DS01 is an active log data set.
func TestDiscontinuityOnZOSComparesPositions(t *testing.T) {
	withRestartAt := func(from recovery.Position, name string) snapshot.Snapshot {
		snap := snapshotOf(recovery.Inventory{
			QueueManager: "QM01",
			Segments:     []recovery.Segment{{ID: recovery.SegmentID{Name: "A9"}}, {ID: recovery.SegmentID{Name: "DS01"}}},
			Required:     []recovery.RequiredRange{{Kind: recovery.Restart, From: from, Name: name}},
		})
		snap.StablePositions = true // as on z/OS: positions from different snapshots can be compared
		return snap
	}
	if why := snapshot.Discontinuity(withRestartAt(0x1000, "DS01").Baseline(), withRestartAt(0x9000, "A9")); why != "" {
		t.Errorf("discontinuity after the active log data sets were reused: %s; want none", why)
	}
	if why := snapshot.Discontinuity(withRestartAt(0x9000, "DS01").Baseline(), withRestartAt(0x1000, "DS01")); !strings.Contains(why, "moved back") {
		t.Errorf("discontinuity after a cold start = %q, want that the restart point moved back", why)
	}
}
