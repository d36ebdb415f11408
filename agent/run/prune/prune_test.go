package prune

import (
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// copyLocator finds the log position of a copy.
//
// For an extent it uses the number in the name, also after the numbers wrap around, but
// only if the copy certainly belongs to this log. That is decided by comparing
// incarnations, the texts that identify a log by queue manager ID (qmid), directory (log)
// and start time (begun). For a receiver it uses the place in the journal's chain of
// receivers.
func TestCopyLocator(t *testing.T) {
	const log = "log=/var/mqm/log/QM1/"
	const earlier, current = "qmid=QM1_A; " + log, "qmid=QM1_A; " + log + "; begun=2026-05-01 08.00.00"
	segment := func(name string, at recovery.Position, state recovery.State) recovery.Segment {
		return recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: name}, From: at, To: at, State: state}
	}
	copyOf := func(name, incarnation string) recovery.Copy {
		return recovery.Copy{Segment: recovery.SegmentID{QueueManager: "QM1", Name: name}, Store: "vault", Verified: true, Incarnation: incarnation}
	}
	inv := recovery.Inventory{QueueManager: "QM1", Incarnation: current, Segments: []recovery.Segment{
		segment("S9999999.LOG", 1000, recovery.Absent), segment("S0000000.LOG", 1001, recovery.Online), segment("S0000001.LOG", 1002, recovery.Current),
	}}
	for _, inInventory := range []bool{true, false} {
		for name, test := range map[string]struct {
			incarnation string
			at          recovery.Position // the expected position; 0 means unknown
		}{
			"same incarnation":         {current, 1000},
			"before an upgrade":        {earlier, 1000},
			"before a restart":         {earlier + "; begun=2026-04-27 05.00.00", 1000},
			"before the log was moved": {"qmid=QM1_A; log=/old/QM1", 1000},
			"another queue manager":    {"qmid=QM1_B; " + log, 0},
			"directory only":           {log, 0},
			"empty incarnation":        {"", 0},
			"another QMID only":        {"qmid=QM1_B", 0},
		} {
			c := copyOf("S9999999.LOG", test.incarnation)
			inv.Copies = nil
			if inInventory {
				inv.Copies = []recovery.Copy{c}
			}
			if at, known := copyLocator(inv, multi.Driver{})(c); at != test.at || known != (test.at > 0) {
				t.Errorf("%s, in inventory %t: position %d, known %t; want %d", name, inInventory, at, known, test.at)
			}
		}
	}
	// S9999990.LOG is nine extents before S9999999.LOG, which is at position 1000.
	if at, known := copyLocator(inv, multi.Driver{})(copyOf("S9999990.LOG", earlier)); at != 991 || !known {
		t.Errorf("extent before the oldest segment: position %d, known %t; want 991", at, known)
	}
	journal := recovery.Inventory{QueueManager: "ORDERS", Incarnation: "QMORDERS/AMQAJRN", Segments: []recovery.Segment{segment("AMQA000003", 3, recovery.Online)}}
	receiver := copyOf("AMQA000003", "")
	if _, known := copyLocator(journal, platform.OpaqueIdentity{})(receiver); known {
		t.Error("a receiver outside the chain has a position")
	}
	journal.Copies = []recovery.Copy{receiver}
	if at, known := copyLocator(journal, platform.OpaqueIdentity{})(receiver); at != 3 || !known {
		t.Errorf("receiver in the chain: position %d, known %t; want 3", at, known)
	}
}
