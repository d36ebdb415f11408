package qmgr

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// The queue manager takes a checkpoint after 30 minutes if there were at least 100
// operations, after 10,000 operations in any case, and after recording media images. Only
// persistent puts and gets count as operations.
func TestCheckpointTriggers(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 20, Secondary: 10, FilePages: 1024}})
	fx.start()
	fx.define("Q")
	checkpoints := func() int64 { return fx.manager.Status().Checkpoints }
	before := checkpoints()
	// wantCheckpoints checks the number of checkpoints since its previous call.
	wantCheckpoints := func(want int64, step string) {
		t.Helper()
		if got := checkpoints() - before; got != want {
			t.Errorf("%s: %d checkpoints, want %d", step, got, want)
		}
		before = checkpoints()
	}

	for range 99 {
		fx.put("Q", "x")
	}
	fx.clock.advance(31 * time.Minute)
	fx.must(fx.manager.Tick(fx.ctx))
	wantCheckpoints(0, "99 messages in half an hour")
	fx.put("Q", "x")
	wantCheckpoints(1, "100 messages in half an hour")
	for range 100 {
		fx.put("Q", "x")
	}
	fx.must(fx.manager.Tick(fx.ctx))
	wantCheckpoints(0, "100 messages with no time passing")
	fx.clock.advance(-40 * time.Minute) // setting the clock back must not delay checkpoints
	fx.must(fx.manager.Tick(fx.ctx))
	wantCheckpoints(1, "the clock went back")

	for range 9_999 {
		_, err := fx.manager.Put(fx.ctx, "Q", engine.Message{Body: []byte("not persistent")})
		fx.must(err)
	}
	wantCheckpoints(0, "messages that are not persistent")
	fx.define("R")
	for range 5_000 {
		fx.put("R", "x")
		_, err := fx.manager.Get(fx.ctx, "R")
		fx.must(err)
	}
	wantCheckpoints(1, "10,000 operations")
	_, err := fx.manager.Image(fx.ctx, Selection{"queue", "Q"})
	fx.must(err)
	wantCheckpoints(1, "recording a media image")
}
