package qmgr

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// The log control file, amqhlctl.lfh, lists the extents of the log. These tests replace
// it with an earlier copy, which does not list the newest extents.

// runLoad writes to the log and advances the clock. Each round leaves one more message on
// queue Q.
func (fx *fixture) runLoad(rounds int) {
	fx.Helper()
	for range rounds {
		fx.put("Q", payload(60_000))
		fx.put("LOAD", payload(60_000))
		_, err := fx.manager.Get(fx.ctx, "LOAD")
		fx.must(err)
		fx.clock.advance(time.Minute)
		fx.must(fx.manager.Tick(fx.ctx))
	}
}

// No message is lost if an outdated log control file is restored after a crash. Newer
// extents are found by their headers, even in a circular log that has reused its files.
func TestStaleControlFile(t *testing.T) {
	for _, kind := range logKinds {
		for _, rounds := range []int{1, 4, 8, 12, 16, 40} { // how far the control file lags behind the log
			settings := extents.Settings{Kind: kind, Primary: 6, Secondary: 4, FilePages: 64}
			fx := newMemoryFixture(t, Spec{Log: settings})
			fx.start()
			fx.define("Q", "LOAD")
			fx.runLoad(5)
			control := fx.manager.LogDir() + "/" + extents.ControlName
			staleControl, err := fx.crashDisk.Contents(control)
			fx.must(err)
			fx.runLoad(rounds)
			fx.must(fx.manager.Crash())
			fx.crashDisk.Put(control, staleControl)
			fx.reopen()
			fx.start()
			if depth, err := fx.manager.Depth("Q"); err != nil || depth != 5+rounds {
				t.Errorf("%s, %d rounds: %d messages, want %d (error %v)", kind, rounds, depth, 5+rounds, err)
			}
			fx.runLoad(12) // must not overwrite records that the next start needs
			fx.must(fx.manager.Crash())
			fx.reopen()
			fx.start()
			if depth, err := fx.manager.Depth("Q"); err != nil || depth != 17+rounds {
				t.Errorf("%s, %d rounds: %d messages after the second start, want %d (error %v)", kind, rounds, depth, 17+rounds, err)
			}
		}
	}
}

// If an extent newer than the outdated control file is missing, the start fails and names
// it. Once it is restored, the start recovers all messages.
func TestStaleControlFileWithMissingExtent(t *testing.T) {
	for _, kind := range logKinds {
		fx := newMemoryFixture(t, Spec{Log: extents.Settings{Kind: kind, Primary: 20, Secondary: 4, FilePages: 64}})
		fx.start()
		fx.define("Q", "LOAD")
		fx.runLoad(5)
		control := fx.manager.LogDir() + "/" + extents.ControlName
		staleControl, err := fx.crashDisk.Contents(control)
		fx.must(err)
		lastInStaleControl := fx.manager.logOwner.log.Current()
		u, err := fx.manager.Begin("LONG") // an open unit of work keeps the following extents required
		fx.must(err)
		_, err = u.Put(fx.ctx, "Q", persistent("uncommitted"))
		fx.must(err)
		fx.runLoad(8)
		segments := fx.manager.logOwner.log.Segments()
		missing := segments[len(segments)-2].Name
		if strings.HasSuffix(missing, lastInStaleControl) {
			t.Fatal("the log did not advance")
		}
		fx.must(fx.manager.Crash())
		content, err := fx.crashDisk.Contents(missing)
		fx.must(err)
		fx.must(fx.crashDisk.Remove(missing))
		fx.crashDisk.Put(control, staleControl)
		fx.reopen()
		_, err = fx.manager.Start(fx.ctx)
		fx.wantMessageID(err, "AMQ7017")
		if kind == extents.Linear && !strings.Contains(err.Error(), missing[strings.LastIndex(missing, "/")+1:]) {
			t.Errorf("%v does not name %s", err, missing)
		}
		fx.crashDisk.Put(missing, content)
		fx.reopen()
		fx.start()
		if depth, err := fx.manager.Depth("Q"); err != nil || depth != 13 {
			t.Errorf("%s: %d messages (error %v), want 13, one for each round", kind, depth, err)
		}
	}
}
