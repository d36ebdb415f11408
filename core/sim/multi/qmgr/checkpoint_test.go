package qmgr

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
)

func TestCheckpointTriggers(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 20, Secondary: 10, FilePages: 1024}})
	s.start()
	s.define("Q")
	checkpoints := func() int64 { return s.m.Status().Checkpoints }
	before := checkpoints()
	wantCheckpoints := func(want int64, step string) {
		t.Helper()
		if got := checkpoints() - before; got != want {
			t.Errorf("%s: %d checkpoints, want %d", step, got, want)
		}
		before = checkpoints()
	}

	for range 99 {
		s.put("Q", "x")
	}
	s.clock.advance(31 * time.Minute)
	s.must(s.m.Tick(s.ctx))
	wantCheckpoints(0, "99 messages in half an hour")
	s.put("Q", "x")
	wantCheckpoints(1, "100 messages in half an hour")
	for range 100 {
		s.put("Q", "x")
	}
	s.must(s.m.Tick(s.ctx))
	wantCheckpoints(0, "100 messages at once")
	s.clock.advance(-40 * time.Minute) // setting the clock back must not delay checkpoints
	s.must(s.m.Tick(s.ctx))
	wantCheckpoints(1, "the clock went back")

	for range 9_999 {
		_, err := s.m.Put(s.ctx, "Q", engine.Message{Body: []byte("not persistent")})
		s.must(err)
	}
	wantCheckpoints(0, "messages that are not persistent")
	s.define("R")
	for range 5_000 {
		s.put("R", "x")
		_, err := s.m.Get(s.ctx, "R")
		s.must(err)
	}
	wantCheckpoints(1, "10,000 operations")
	_, err := s.m.Image(s.ctx, Selection{"queue", "Q"})
	s.must(err)
	wantCheckpoints(1, "rcdmqimg")
}

// Each operation advances the log by its documented overhead.
func TestOperationCosts(t *testing.T) {
	for release, segment := range map[string]int{"7.5.0.0": 15_700, "9.4.0.0": 261_844} {
		s := &fixture{tester: t, ctx: t.Context(), clock: newClock(), root: t.TempDir()}
		s.site = siteAt(s.root, s.clock, release)
		s.create(Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 3, Secondary: 2, FilePages: 1024}})
		t.Cleanup(s.close)
		s.start()
		s.define("Q")
		end := func() wal.LSN {
			status, err := s.m.EngineStatus()
			s.must(err)
			return status.End
		}
		wantCost := func(step string, want int, fn func()) {
			t.Helper()
			before := end()
			fn()
			if got := int(end() - before); got < want || got >= want+5*wal.Align {
				t.Errorf("%s: %s takes %d bytes, want %d", release, step, got, want)
			}
		}
		wantCost("put", 750+1000, func() { s.put("Q", payload(1000)) })
		segments := 0 // 0 if the message fits in one record
		if 100_000 > segment {
			segments = (100_000 + segment - 1) / segment
		}
		wantCost("put in segments", 750+100_000+300*segments, func() { s.put("Q", payload(100_000)) })
		wantCost("get", 260, func() { _, err := s.m.Get(s.ctx, "Q"); s.must(err) })
		wantCost("create", 1500, func() { s.define("NEW") })
		wantCost("alter", 1024, func() { s.must(s.m.AlterObject(s.ctx, queueRef("NEW"), map[string]string{"DESCR": "d"})) })
		wantCost("delete", 300, func() { s.must(s.m.DeleteObject(s.ctx, queueRef("NEW"), false)) })
		unit := func(end func(*Unit) error) func() {
			return func() {
				u, err := s.m.Begin("APP")
				s.must(err)
				for range 3 {
					_, err = u.Put(s.ctx, "Q", persistent("x"))
					s.must(err)
				}
				s.must(end(u))
			}
		}
		// The cost of ending a unit of work includes that of beginning it.
		wantCost("backout", 3*751+1000+3*12, unit(func(u *Unit) error { return u.Backout(s.ctx) }))
		wantCost("commit", 3*751+750, unit(func(u *Unit) error { return u.Commit(s.ctx) }))
	}
}
