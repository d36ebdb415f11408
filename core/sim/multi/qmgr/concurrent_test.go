package qmgr

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// Applications run concurrently with a filling log, images and status queries. Nothing
// deadlocks, and the queue holds exactly the committed messages.
func TestConcurrentApplications(t *testing.T) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) {
			s := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Automatic)})
			s.start()
			s.define("Q")
			var mu sync.Mutex
			want := []string{}
			fail := func(err error) {
				if err != nil && !errors.Is(err, engine.ErrBackedOut) && Reason(err) != ResourceProblem {
					t.Error(err)
				}
			}
			var wg sync.WaitGroup
			for a := range 6 {
				wg.Go(func() {
					for n := range 12 {
						bodies := s.runTransaction(a, n, fail)
						mu.Lock()
						want = append(want, bodies...)
						mu.Unlock()
					}
				})
			}
			wg.Go(func() {
				for range 5 {
					if kind == extents.Linear {
						_, err := s.m.Image(s.ctx, Selection{"queue", "Q"})
						fail(err)
					}
					fail(s.m.Checkpoint(s.ctx))
					fail(s.m.Tick(s.ctx))
					s.m.Status()
					s.m.Connections()
					s.m.QueueStatus()
				}
			})
			wg.Wait()
			got := s.bodies("Q")
			slices.Sort(got)
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("%d messages, want %d", len(got), len(want))
			}
			s.must(s.m.Crash())
			s.start()
			recovered := s.bodies("Q")
			slices.Sort(recovered)
			if !slices.Equal(recovered, want) {
				t.Errorf("after a crash %d messages, want %d", len(recovered), len(want))
			}
		})
	}
}

// runTransaction runs step n of application a, either a unit of work or a single put, and
// returns the committed messages.
func (s *fixture) runTransaction(a, n int, fail func(error)) []string {
	body := func(i int) string { return fmt.Sprintf("%d.%d.%d:%s", a, n, i, payload(6000)) }
	if n%3 == 0 {
		if _, err := s.m.Put(s.ctx, "Q", persistent(body(0))); err != nil {
			fail(err)
			return nil
		}
		return []string{body(0)}
	}
	u, err := s.m.Begin("APP")
	if err != nil {
		fail(err)
		return nil
	}
	var bodies []string
	for i := range 4 {
		if _, err := u.Put(s.ctx, "Q", persistent(body(i))); err != nil {
			fail(err)
			fail(u.Backout(s.ctx))
			return nil
		}
		bodies = append(bodies, body(i))
	}
	if n%3 == 1 {
		fail(u.Backout(s.ctx))
		return nil
	}
	if err := u.Commit(s.ctx); err != nil {
		fail(err)
		return nil
	}
	return bodies
}
