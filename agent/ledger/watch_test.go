package ledger

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
)

// A ledger of 0.1.0 has no table for watches, and gets it with the first one.
func TestWatchesInOlderLedger(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	rec := testRecord("1", time.Now())
	must(t, l.BeginRun(t.Context(), rec))
	must(t, l.FinishRun(t.Context(), rec))
	_, err := l.db.ExecContext(t.Context(), "DROP TABLE watch")
	must(t, err)
	old := rec.Targets[0].Name
	expect := func(count int, hasOld bool) {
		t.Helper()
		watches, err := l.Watches(t.Context())
		must(t, err)
		if len(watches) != count || watches[old].Managed != hasOld {
			t.Fatalf("got %+v, want %d watches", watches, count)
		}
	}
	expect(1, true)
	must(t, l.RecordWatch(t.Context(), record.Watch{Target: "NEW"}))
	expect(2, true)
	must(t, l.UpdateWatch(t.Context(), old, func(w *record.Watch) { w.Retired = &record.Retirement{} }))
	must(t, l.RecordWatch(t.Context(), record.Watch{Target: old, Failures: 1}))
	expect(2, false)
	if retired, err := l.RetiredWatches(t.Context()); len(retired) != 1 || retired[old].Retired == nil {
		t.Errorf("retired: %+v, %v", retired, err)
	}
	_, err = l.Verify(t.Context())
	must(t, err)
}
