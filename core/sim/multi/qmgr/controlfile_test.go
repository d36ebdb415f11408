package qmgr

import (
	"errors"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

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
		for _, rounds := range []int{1, 4, 8, 12, 16, 40} {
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
				t.Errorf("%s, %d rounds: %d messages of %d, %v", kind, rounds, depth, 5+rounds, err)
			}
			fx.runLoad(12) // must not overwrite records that the next start needs
			fx.must(fx.manager.Crash())
			fx.reopen()
			fx.start()
			if depth, err := fx.manager.Depth("Q"); err != nil || depth != 17+rounds {
				t.Errorf("%s, %d rounds: %d messages of %d at the next start, %v", kind, rounds, depth, 17+rounds, err)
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
		listed := fx.manager.logOwner.log.Current()
		u, err := fx.manager.Begin("LONG") // holds back the restart point
		fx.must(err)
		_, err = u.Put(fx.ctx, "Q", persistent("uncommitted"))
		fx.must(err)
		fx.runLoad(8)
		segments := fx.manager.logOwner.log.Segments()
		missing := segments[len(segments)-2].Name
		if strings.HasSuffix(missing, listed) {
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
			t.Errorf("%s: %d messages, %v", kind, depth, err)
		}
	}
}

// If a file that the queue manager did not create has the name of the next extent, it is
// left untouched. Applications get reason 2102 (MQRC_RESOURCE_PROBLEM) and the error log
// names the file once. Periodic work (Tick) and a clean shutdown still succeed. Puts
// succeed again when the file is removed.
func TestNextExtentNameTaken(t *testing.T) {
	for name, content := range map[string]string{"note": "some note", "long": strings.Repeat("junk", 1300)} {
		fx := newMemoryFixture(t, Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 3, Secondary: 20, FilePages: 64}})
		fx.start()
		fx.define("Q")
		taken := fx.manager.LogDir() + "/active/S0000004.LOG"
		fx.crashDisk.Put(taken, []byte(content))
		loggedBefore := len(fx.loggedIDs(0))
		var err error
		for range 40 {
			if _, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(60_000))); err != nil {
				break
			}
		}
		fx.wantReason(err, ResourceProblem)
		fx.wantMessageID(err, "AMQ6767")
		fx.clock.advance(time.Hour)
		fx.must(fx.manager.Tick(fx.ctx))
		_, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(60_000)))
		fx.wantReason(err, ResourceProblem)
		if logged := strings.Join(fx.loggedIDs(loggedBefore), " "); strings.Count(logged, "AMQ6767") != 1 {
			t.Errorf("%s: logged %s", name, logged)
		}
		depth, err := fx.manager.Depth("Q")
		fx.must(err)
		fx.end()
		if got, err := fx.crashDisk.Contents(taken); err != nil || string(got) != content {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
		fx.reopen()
		fx.start()
		fx.must(fx.crashDisk.Remove(taken))
		fx.must(fx.manager.Checkpoint(fx.ctx))
		for range 10 {
			fx.put("Q", payload(60_000))
		}
		if newDepth, err := fx.manager.Depth("Q"); err != nil || newDepth != depth+10 {
			t.Errorf("%s: %d messages, %v", name, newDepth, err)
		}
		if _, err := fx.crashDisk.Contents(taken); errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the log did not advance", name)
		}
	}
}
