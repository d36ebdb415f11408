package qmgr

import (
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// The current depth of a queue (CURDEPTH) includes uncommitted puts and excludes
// uncommitted gets. The numbers of getting and putting applications (IPPROCS and OPPROCS)
// count the units of work. The values stay the same while the queue manager is suspended
// (saved to disk between simulator commands).
func TestQueueStatusWithOpenUnits(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	fx.must(fx.manager.DefineObject(fx.ctx, queueRef("Q"), map[string]string{"MAXFSIZE": "20"}))
	for range 3 {
		fx.put("Q", payload(400_000))
	}
	fx.must(fx.manager.Checkpoint(fx.ctx))
	putting, err := fx.manager.Begin("PUT")
	fx.must(err)
	for range 2 {
		_, err = putting.Put(fx.ctx, "Q", persistent("x"))
		fx.must(err)
	}
	for range 2 {
		both, err := fx.manager.Begin("BOTH")
		fx.must(err)
		_, err = both.Get(fx.ctx, "Q")
		fx.must(err)
		_, err = both.Put(fx.ctx, "Q", persistent("x"))
		fx.must(err)
	}
	check := func() {
		t.Helper()
		for _, q := range fx.manager.QueueStatus() {
			if q.Name != "Q" {
				continue
			}
			// There are three committed messages. PUT has two uncommitted puts, and each of
			// the two BOTH applications has one uncommitted put and one uncommitted get.
			if q.Current != 3+2+2-2 || q.Depth != 3 || q.Putting != 3 || q.Getting != 2 || q.Uncommitted != 6 {
				t.Errorf("unexpected queue status: %+v", q)
			}
			if q.FileBytes < 1_200_000 || q.FileBytes > 1_210_000 || q.MaxFile != 20 {
				t.Errorf("FileBytes = %d, MaxFile = %d MB; want about 1,200,000 and 20", q.FileBytes, q.MaxFile)
			}
			return
		}
		t.Error("Q is missing from the queue status")
	}
	check()
	fx.must(fx.manager.Suspend(fx.ctx))
	fx.reopen()
	check()
	fx.must(fx.manager.Resume(fx.ctx))
	check()
}
