package ledger

import (
	"context"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// fakeClock changes only when Advance is called.
type fakeClock struct {
	mu  sync.Mutex
	now time.Time
}

func newClock() *fakeClock { return &fakeClock{now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)} }

func (c *fakeClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *fakeClock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// stateDir returns a path for a ledger directory, which does not exist yet.
func stateDir(tb testing.TB) string {
	tb.Helper()
	return filepath.Join(tb.TempDir(), "ledger")
}

func mustOpen(tb testing.TB, dir string, options Options) *Ledger {
	tb.Helper()
	l, err := Open(context.Background(), dir, backendOptions(tb, dir, options))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := l.Close(); err != nil {
			tb.Error(err)
		}
	})
	return l
}

// scheduledRun returns a run of the task "receivers" on the target ORDERS with a
// one-minute lease. key identifies the scheduled time that the run is for; an empty key
// means a manual run.
func scheduledRun(key string) ScheduledRun {
	return ScheduledRun{Target: "ORDERS", Task: "receivers", Policy: "conservative", Key: key, Run: "run-" + key, Holder: "host1/4711", TTL: time.Minute}
}

func mustClaim(tb testing.TB, l *Ledger, run ScheduledRun) *Lease {
	tb.Helper()
	lease, err := l.Claim(context.Background(), run)
	if err != nil {
		tb.Fatal(err)
	}
	return lease
}

// must fails the test if err is not nil. It accepts both *testing.T and *rapid.T.
func must(tb interface {
	Helper()
	Fatal(args ...any)
}, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// deleteAction returns an action that deletes the journal receiver named id on ORDERS.
func deleteAction(id string) sdk.Action {
	return sdk.Action{
		ID: id, QueueManager: "ORDERS", Kind: sdk.KindDelete, Object: "QMORDERS/" + id,
		Segment:     recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: id},
		Fingerprint: "2026-05-27-12.20.00.000000", Reason: "before the older of both points",
	}
}

// testRecord returns the record of a successful run of the task "receivers" on the target
// ORDERS.
func testRecord(id string, started time.Time) record.Record {
	return record.Record{
		Schema: record.Schema,
		Run: record.Run{
			ID: id, Mode: "apply", Started: started.Format(time.RFC3339), Finished: started.Add(time.Minute).Format(time.RFC3339),
			Outcome: "done", Host: "host1",
		},
		Targets: []record.Target{{
			Name: "ORDERS", Platform: "ibmi", Policy: "conservative", Task: "receivers", Plugin: "journal",
			Observed: started.Format(time.RFC3339), LogBefore: 300,
			Segments: []record.Segment{{Name: "AMQA000007", Library: "QMORDERS", QueueManager: "ORDERS", Verdict: "delete", Bytes: 100, Result: record.Deleted}},
			Actions:  []record.Action{{ID: "1", Kind: "delete", Object: "QMORDERS/AMQA000007", Outcome: "done"}},
			Findings: []finding.Finding{},
			Totals:   record.Totals{Segments: 3, Delete: 1, Keep: 2, BytesFreed: 100, BytesKept: 200},
		}},
	}
}

// addRun records the start and the end of a run.
func addRun(tb testing.TB, l *Ledger, r record.Record) {
	tb.Helper()
	must(tb, l.BeginRun(context.Background(), r))
	must(tb, l.FinishRun(context.Background(), r))
}
