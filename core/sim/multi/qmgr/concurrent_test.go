package qmgr

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// Applications put messages while the log fills, media images are recorded and the status
// is queried, all concurrently. Nothing deadlocks, and the queue holds exactly the
// committed messages.
func TestConcurrentApplications(t *testing.T) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) {
			fx := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Automatic)})
			fx.start()
			fx.define("Q")
			var mu sync.Mutex
			want := []string{}
			// A full log may roll back or reject work. Any other error fails the test.
			checkErr := func(err error) {
				if err != nil && !errors.Is(err, engine.ErrBackedOut) && Reason(err) != ResourceProblem {
					t.Error(err)
				}
			}
			var wg sync.WaitGroup
			for app := range 6 {
				wg.Go(func() {
					for step := range 12 {
						bodies := fx.runTransaction(app, step, checkErr)
						mu.Lock()
						want = append(want, bodies...)
						mu.Unlock()
					}
				})
			}
			wg.Go(func() {
				for range 5 {
					if kind == extents.Linear {
						_, err := fx.manager.Image(fx.ctx, Selection{"queue", "Q"})
						checkErr(err)
					}
					checkErr(fx.manager.Checkpoint(fx.ctx))
					checkErr(fx.manager.Tick(fx.ctx))
					fx.manager.Status()
					fx.manager.Connections()
					fx.manager.QueueStatus()
				}
			})
			wg.Wait()
			got := fx.bodies("Q")
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("%d messages, want %d", len(got), len(want))
			}
			fx.must(fx.manager.Crash())
			fx.start()
			recovered := fx.bodies("Q")
			slices.Sort(recovered)
			if !slices.Equal(recovered, want) {
				t.Errorf("after a crash %d messages, want %d", len(recovered), len(want))
			}
		})
	}
}

// runTransaction runs one step of an application and returns the messages that it
// committed. The steps cycle through a single put, a unit of work that is backed out, and
// a unit of work that is committed.
func (fx *fixture) runTransaction(app, step int, checkErr func(error)) []string {
	body := func(i int) string { return fmt.Sprintf("%d.%d.%d:%s", app, step, i, payload(6000)) }
	const singlePut, backedOut = 0, 1 // values of step%3
	if step%3 == singlePut {
		if _, err := fx.manager.Put(fx.ctx, "Q", persistent(body(0))); err != nil {
			checkErr(err)
			return nil
		}
		return []string{body(0)}
	}
	u, err := fx.manager.Begin("APP")
	if err != nil {
		checkErr(err)
		return nil
	}
	var bodies []string
	for i := range 4 {
		if _, err := u.Put(fx.ctx, "Q", persistent(body(i))); err != nil {
			checkErr(err)
			checkErr(u.Backout(fx.ctx))
			return nil
		}
		bodies = append(bodies, body(i))
	}
	if step%3 == backedOut {
		checkErr(u.Backout(fx.ctx))
		return nil
	}
	if err := u.Commit(fx.ctx); err != nil {
		checkErr(err)
		return nil
	}
	return bodies
}
