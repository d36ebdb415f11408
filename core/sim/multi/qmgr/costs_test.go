package qmgr

import (
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
)

// Each operation advances the log by its cost: the size of its data plus the overhead
// that IBM documents. The overheads in bytes are 750 for a put, 300 for each part of a
// message that is split, 260 for a get, 750 for a commit, and 1000 plus 12 per message
// for a backout. Creating, altering and deleting an object cost 1500, 1024 and 300 bytes.
func TestOperationCosts(t *testing.T) {
	// partSize is the maximum number of message bytes in one log record at that release.
	for release, partSize := range map[string]int{"7.5.0.0": 15_700, "9.4.0.0": 261_844} {
		fx := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
		fx.site = siteAt(fx.root, fx.clock, release)
		fx.create(Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 3, Secondary: 2, FilePages: 1024}})
		t.Cleanup(fx.close)
		fx.start()
		fx.define("Q")
		logEnd := func() wal.LSN {
			status, err := fx.manager.EngineStatus()
			fx.must(err)
			return status.End
		}
		wantCost := func(step string, want int, fn func()) {
			t.Helper()
			before := logEnd()
			fn()
			// Records are padded to a multiple of wal.Align, so allow a few such
			// multiples more.
			if got := int(logEnd() - before); got < want || got >= want+5*wal.Align {
				t.Errorf("%s: %s takes %d bytes, want %d", release, step, got, want)
			}
		}
		wantCost("put", 750+1000, func() { fx.put("Q", payload(1000)) })
		parts := 0 // 0 if the message fits in one record
		if 100_000 > partSize {
			parts = (100_000 + partSize - 1) / partSize
		}
		wantCost("put of a large message", 750+100_000+300*parts, func() { fx.put("Q", payload(100_000)) })
		wantCost("get", 260, func() { _, err := fx.manager.Get(fx.ctx, "Q"); fx.must(err) })
		wantCost("create", 1500, func() { fx.define("NEW") })
		wantCost("alter", 1024, func() { fx.must(fx.manager.AlterObject(fx.ctx, queueRef("NEW"), map[string]string{"DESCR": "d"})) })
		wantCost("delete", 300, func() { fx.must(fx.manager.DeleteObject(fx.ctx, queueRef("NEW"), noPurge)) })
		runUnit := func(end func(*Unit) error) func() {
			return func() {
				u, err := fx.manager.Begin("APP")
				fx.must(err)
				for range 3 {
					_, err = u.Put(fx.ctx, "Q", persistent("x"))
					fx.must(err)
				}
				fx.must(end(u))
			}
		}
		// Each unit of work has three puts of one byte, at 751 bytes each. The cost of
		// ending the unit includes that of beginning it.
		wantCost("backout", 3*751+1000+3*12, runUnit(func(u *Unit) error { return u.Backout(fx.ctx) }))
		wantCost("commit", 3*751+750, runUnit(func(u *Unit) error { return u.Commit(fx.ctx) }))
	}
}
