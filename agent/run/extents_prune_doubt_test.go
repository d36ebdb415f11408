package run

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// pointsInErrorLogOnly makes the error log the only source of the recovery points.
func (s *extentSite) pointsInErrorLogOnly(restart, media string) {
	s.t.Helper()
	var b strings.Builder
	for _, text := range []string{
		"AMQ7467I: The oldest log file required to start queue manager QM1 is\n" + restart + ".",
		"AMQ7468I: The oldest log file required to perform media recovery of queue\nmanager QM1 is " + media + ".",
	} {
		now := s.now().UTC()
		fmt.Fprintf(&b, "%s - Process(1.1) User(mqm) Program(amqzmuc0)\n                    Host(h) Installation(Installation1)\n                    VRMF(9.1.0.0) QMgr(QM1)\n                    Time(%s)\n\n%s\n\nEXPLANATION:\nx\nACTION:\nNone.\n----- amqzmuc0.c : 1 ----------------------------------------------------------\n",
			now.Format("01/02/2006 03:04:05 PM"), now.Format("2006-01-02T15:04:05.000Z"), text)
	}
	for name, text := range map[string]string{"AMQERR01.LOG": b.String(), "AMQERR02.LOG": "", "AMQERR03.LOG": ""} {
		s.must(os.WriteFile(filepath.Join(s.manager().Data, "errors", name), []byte(text), 0o600))
	}
	s.change(func(m *fakemq.Manager) { m.Mute = true })
}

// Only a policy can trust the error log, and a prune has no policy.
func TestPruneDoesNotTrustErrorLog(t *testing.T) {
	s := newArchivedSite(t)
	s.checkActions(s.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	s.pointsInErrorLogOnly("S0000119.LOG", "S0000118.LOG")
	seen := s.takeSnapshot()
	if why := seen.IncompleteReason(); why != "" {
		t.Fatalf("the points are not known: %s", why)
	}
	fromErrorLog := false
	for _, f := range seen.Inventories[0].Open {
		fromErrorLog = fromErrorLog || f.Code == finding.PointsLogged
	}
	if !fromErrorLog {
		t.Fatal("the points are not those of the error log")
	}
	before := hashTree(t, s.storeDir)
	for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
		decisions, err := s.prune(mode)
		if !errors.Is(err, ErrUnbounded) || !strings.Contains(err.Error(), "known only from the error log") || len(decisions) > 0 {
			t.Errorf("mode %d: %s, %v", mode, formatDecisions(decisions), err)
		}
	}
	if hashTree(t, s.storeDir) != before {
		t.Error("the store has changed")
	}
}

// After an upgrade MQ may start to report the log's start time. It is still the same log,
// so earlier copies are pruned as before.
func TestPruneAfterMQUpgrade(t *testing.T) {
	s := newArchivedSite(t)
	s.checkActions(s.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	s.change(func(m *fakemq.Manager) { m.Begun = "LOGSTRDA(2026-05-01) LOGSTRTI(08.00.00)" })
	dry, err := s.prune(connect.Plan)
	if want := forExtents(100, 107, "N eligible") + ", " + forExtents(108, 114, "N kept"); err != nil || formatDecisions(dry) != want {
		t.Errorf("%s, %v\nwant %s", formatDecisions(dry), err, want)
	}
	// New copies record the start time; the older ones do not.
	s.must(s.host.Advance("QM1", 6))
	s.change(func(m *fakemq.Manager) { m.Restart, m.Media = 119, 110 })
	s.shift.Add(int64(time.Hour))
	s.checkActions(s.apply("fast-startup"), forExtents(115, 118, "archive N done", "delete N done"))
	decisions, err := s.prune(connect.Apply)
	if want := forExtents(100, 109, "N deleted") + ", " + forExtents(110, 118, "N kept"); err != nil || formatDecisions(decisions) != want {
		t.Errorf("%s, %v\nwant %s", formatDecisions(decisions), err, want)
	}
	list, err := s.restoreFor(connect.Apply, 0)
	if err != nil || len(list) != 9 || !strings.Contains(formatRestored(list), "110 done") || strings.Contains(formatRestored(list), "failed") {
		t.Errorf("%s, %v", formatRestored(list), err)
	}

}

// Extent copies are located by number, also across the wrap, but only if they certainly
// belong to the log. Only the fields that both incarnations have are compared. Receiver
// copies are located by their place in the chain.
func TestCopyLocator(t *testing.T) {
	const log = "log=/var/mqm/log/QM1/"
	const earlier, now = "qmid=QM1_A; " + log, "qmid=QM1_A; " + log + "; begun=2026-05-01 08.00.00"
	segment := func(name string, at recovery.Position, state recovery.State) recovery.Segment {
		return recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: name}, From: at, To: at, State: state}
	}
	copyOf := func(name, incarnation string) recovery.Copy {
		return recovery.Copy{Segment: recovery.SegmentID{QueueManager: "QM1", Name: name}, Store: "vault", Verified: true, Incarnation: incarnation}
	}
	inv := recovery.Inventory{QueueManager: "QM1", Incarnation: now, Segments: []recovery.Segment{
		segment("S9999999.LOG", 1000, recovery.Absent), segment("S0000000.LOG", 1001, recovery.Online), segment("S0000001.LOG", 1002, recovery.Current),
	}}
	for _, inInventory := range []bool{true, false} {
		for name, test := range map[string]struct {
			incarnation string
			at          recovery.Position
		}{
			"the same":                 {now, 1000},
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
			if at, known := copyLocator(inv)(c); at != test.at || known != (test.at > 0) {
				t.Errorf("%s, in inventory %t: %d, %t; want %d", name, inInventory, at, known, test.at)
			}
		}
	}
	if at, known := copyLocator(inv)(copyOf("S9999990.LOG", earlier)); at != 991 || !known {
		t.Errorf("before the oldest segment: %d, %t", at, known)
	}
	journal := recovery.Inventory{QueueManager: "ORDERS", Incarnation: "QMORDERS/AMQAJRN", Segments: []recovery.Segment{segment("AMQA000003", 3, recovery.Online)}}
	receiver := copyOf("AMQA000003", "")
	if _, known := copyLocator(journal)(receiver); known {
		t.Error("a receiver outside the chain has a position")
	}
	journal.Copies = []recovery.Copy{receiver}
	if at, known := copyLocator(journal)(receiver); at != 3 || !known {
		t.Errorf("a receiver: %d, %t", at, known)
	}
}
