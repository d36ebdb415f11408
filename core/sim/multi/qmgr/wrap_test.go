package qmgr

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
)

// A circular log wraps repeatedly, and linear extent numbers wrap after 9999999. Every
// acknowledged message survives a system crash in each round.
func TestCrashesWhileLogWraps(t *testing.T) {
	for _, settings := range []extents.Settings{
		{Kind: extents.Circular, Primary: 3, Secondary: 3, FilePages: 64},
		{Kind: extents.Linear, Primary: 3, Secondary: 3, FilePages: 64, First: 9_999_995},
		{Kind: extents.Linear, Management: extents.Automatic, Primary: 3, Secondary: 3, FilePages: 64, First: 9_999_995},
	} {
		t.Run(string(settings.Kind)+string(settings.Management), func(t *testing.T) {
			fx := newMemoryFixture(t, Spec{Log: settings})
			fx.start()
			fx.define("FILL", "KEPT")
			// FILL only serves to advance the log. kept lists the messages that must be
			// on queue KEPT, and inDoubt those of a unit of work that is prepared but not
			// yet committed.
			var kept, inDoubt []string
			seenExtents := map[string]bool{}
			for round := range 16 {
				body := fmt.Sprint("message ", round)
				fx.put("KEPT", body)
				kept = append(kept, body)
				u, err := fx.manager.Begin("APP")
				fx.must(err)
				_, err = u.Put(fx.ctx, "KEPT", persistent("open "+body))
				fx.must(err)
				fx.advanceLog(1)
				if settings.Kind == extents.Linear {
					_, err = fx.manager.Image(fx.ctx, Selection{"all", "*"}) // record media images of all objects
					fx.must(err)
					seenExtents[fx.manager.Status().CurrLog], seenExtents[fx.manager.Status().RecLog] = true, true
				}
				if round == 7 { // this unit of work stays in doubt until the next round
					fx.must(u.Prepare(fx.ctx, []byte("in doubt")))
					inDoubt = append(inDoubt, "open "+body)
				}
				if round == 8 {
					for _, tr := range fx.manager.Transactions() {
						if tr.Prepared {
							fx.must(fx.manager.Resolve(fx.ctx, tr.Number, resolveByCommit))
							kept = append(kept, inDoubt...)
						}
					}
				}
				fx.must(fx.manager.Crash())
				fx.crashDisk.CrashAfter(int64(round * 100)) // this many unsynced bytes survive
				fx.reopen()
				fx.start()
				got := fx.bodies("KEPT")
				slices.Sort(got)
				want := slices.Sorted(slices.Values(kept))
				if !slices.Equal(got, want) {
					t.Fatalf("round %d: queue KEPT holds %q, want %q", round, got, want)
				}
			}
			status, err := fx.manager.EngineStatus()
			fx.must(err)
			if logSize := wal.LSN(6 * 64 * 4096); status.End < 2*logSize { // six extents of 64 pages
				t.Errorf("the log ends at %d, want at least twice its size of %d", status.End, logSize)
			}
			if settings.Kind == extents.Linear && (!seenExtents["S9999999.LOG"] || !seenExtents["S0000000.LOG"] || !seenExtents["S0000001.LOG"]) {
				t.Errorf("extents seen = %v, want S9999999.LOG, S0000000.LOG and S0000001.LOG among them", seenExtents)
			}
			if settings.Kind == extents.Circular {
				names := strings.Join(fx.extentNames(), " ")
				if !strings.HasPrefix(names, "S0000000.LOG S0000001.LOG S0000002.LOG") || len(fx.extentNames()) > 6 {
					t.Errorf("log files = %s, want the three primary files and at most three more", names)
				}
			}
		})
	}
}
