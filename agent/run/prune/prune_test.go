package prune

import (
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// copyLocator finds the log position of a segment's copy in a store.
//
// An extent is located by its number relative to the current extent, also after the
// numbers wrap around from S9999999.LOG to S0000000.LOG. Because every log uses the same
// names, this requires that the copy certainly belongs to this log. The incarnations of
// the copy and of the inventory decide that. An incarnation is a text that identifies a
// log by queue manager ID ("qmid"), directory ("log") and start time ("begun"). The queue
// manager IDs are compared first; the other parts matter only if an ID is missing.
//
// A receiver is located only if the inventory lists its copy.
func TestCopyLocator(t *testing.T) {
	const logDir = "log=/var/mqm/log/QM1/"
	const withoutStart, current = "qmid=QM1_A; " + logDir, "qmid=QM1_A; " + logDir + "; begun=2026-05-01 08.00.00"
	segment := func(name string, at recovery.Position, state recovery.State) recovery.Segment {
		return recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: name}, From: at, To: at, State: state}
	}
	copyOf := func(name, incarnation string) recovery.Copy {
		return recovery.Copy{Segment: recovery.SegmentID{QueueManager: "QM1", Name: name}, Store: "vault", Verified: true, Incarnation: incarnation}
	}
	inv := recovery.Inventory{QueueManager: "QM1", Incarnation: current, Segments: []recovery.Segment{
		segment("S9999999.LOG", 1000, recovery.Absent), segment("S0000000.LOG", 1001, recovery.Online), segment("S0000001.LOG", 1002, recovery.Current),
	}}
	// The result for an extent must not depend on whether the inventory lists its copy.
	for _, inInventory := range []bool{true, false} {
		// Each case gives the incarnation that was recorded with a copy of S9999999.LOG.
		for name, test := range map[string]struct {
			incarnation string
			want        recovery.Position // the expected position; 0 means unknown
		}{
			"same incarnation":             {current, 1000},
			"no start time":                {withoutStart, 1000},
			"earlier start time":           {withoutStart + "; begun=2026-04-27 05.00.00", 1000},
			"same QMID, another directory": {"qmid=QM1_A; log=/old/QM1", 1000},
			"another queue manager":        {"qmid=QM1_B; " + logDir, 0},
			"directory only":               {logDir, 0},
			"empty incarnation":            {"", 0},
			"another QMID only":            {"qmid=QM1_B", 0},
		} {
			c := copyOf("S9999999.LOG", test.incarnation)
			inv.Copies = nil
			if inInventory {
				inv.Copies = []recovery.Copy{c}
			}
			if at, known := copyLocator(inv, multi.Driver{})(c); at != test.want || known != (test.want > 0) {
				t.Errorf("%s, in inventory %t: position %d, known %t; want %d", name, inInventory, at, known, test.want)
			}
		}
	}
	// S9999990.LOG is nine extents before S9999999.LOG, which is at position 1000.
	if at, known := copyLocator(inv, multi.Driver{})(copyOf("S9999990.LOG", withoutStart)); at != 991 || !known {
		t.Errorf("extent before the oldest segment: position %d, known %t; want 991", at, known)
	}
	journal := recovery.Inventory{QueueManager: "ORDERS", Incarnation: "QMORDERS/AMQAJRN", Segments: []recovery.Segment{segment("AMQA000003", 3, recovery.Online)}}
	receiver := copyOf("AMQA000003", "")
	if _, known := copyLocator(journal, platform.OpaqueIdentity{})(receiver); known {
		t.Error("a receiver's copy that is not in the inventory has a position")
	}
	journal.Copies = []recovery.Copy{receiver}
	if at, known := copyLocator(journal, platform.OpaqueIdentity{})(receiver); at != 3 || !known {
		t.Errorf("receiver's copy in the inventory: position %d, known %t; want 3", at, known)
	}
}
