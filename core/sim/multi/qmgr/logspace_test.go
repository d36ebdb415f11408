package qmgr

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys"
)

// These tests fill the log. See fixture_test.go for the helpers; smallLog has five
// extents of 256 KiB. A prepared (in-doubt) unit of work waits for the outcome of a
// two-phase commit. The tests expect these MQ messages:
//
//   - AMQ7463 and AMQ7464: the log is full, and it is no longer full.
//   - AMQ7465 and AMQ7466: the cause is a long unit of work, or a log that is too small.
//   - AMQ7486 and AMQ7487: the unit of work and the application that filled the log.
//   - AMQ7469: a unit of work was rolled back to free log space.
//   - AMQ6709: an operation was rejected because no log space could be freed.
//   - AMQ7467 and AMQ7468: the extents that recovery needs, written at each checkpoint.

// When the log fills, the oldest unit of work is rolled back and its application gets
// reason 2003 (MQRC_BACKED_OUT). Other applications continue.
func TestLogFullRollsBackOldestUnit(t *testing.T) {
	for kind, causeID := range map[extents.Kind]string{extents.Circular: "AMQ7465", extents.Linear: "AMQ7466"} {
		t.Run(string(kind), func(t *testing.T) {
			fx := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
			fx.start()
			fx.define("OLD", "YOUNG", "Q")
			loggedBefore := len(fx.loggedIDs(0))
			old, err := fx.manager.Begin("OLDAPP")
			fx.must(err)
			_, err = old.Put(fx.ctx, "OLD", persistent("never committed"))
			fx.must(err)
			if causeID == "AMQ7465" { // long-running unit; otherwise the log is reported as too small
				fx.clock.advance(time.Hour)
			}
			young, err := fx.manager.Begin("YOUNGAPP")
			fx.must(err)
			// 200 messages of 10 kB exceed five extents of 256 KiB.
			for range 200 {
				fx.put("Q", payload(10_000))
			}
			_, err = young.Put(fx.ctx, "YOUNG", persistent("young"))
			fx.must(err)

			_, err = old.Put(fx.ctx, "OLD", persistent("more"))
			fx.wantReason(err, BackedOut)
			fx.wantError(err, engine.ErrBackedOut)
			fx.wantReason(old.Commit(fx.ctx), BackedOut)
			fx.must(young.Commit(fx.ctx))
			fx.wantQueue("OLD")
			fx.wantQueue("YOUNG", "young")

			logged := slices.DeleteFunc(fx.loggedIDs(loggedBefore), func(id string) bool { return id == "AMQ7467" || id == "AMQ7468" })
			if want := []string{"AMQ7463", causeID, "AMQ7486", "AMQ7487", "AMQ7469", "AMQ7464"}; !slices.Equal(logged, want) {
				t.Errorf("logged %q, want %q", logged, want)
			}
			if depth, err := fx.manager.Depth("Q"); err != nil || depth != 200 {
				t.Errorf("depth = %d (error %v), want 200", depth, err)
			}
			fx.must(fx.manager.Crash())
			fx.start()
			if depth, err := fx.manager.Depth("Q"); err != nil || depth != 200 {
				t.Errorf("depth after the crash = %d (error %v), want 200", depth, err)
			}
			fx.wantQueue("OLD")
		})
	}
}

// Without open units of work, checkpoints keep the log from filling.
func TestLogDoesNotFillWithoutUnits(t *testing.T) {
	for _, kind := range logKinds {
		fx := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
		fx.start()
		fx.define("Q")
		loggedBefore := len(fx.loggedIDs(0))
		for range 600 {
			fx.put("Q", payload(10_000))
			_, err := fx.manager.Get(fx.ctx, "Q")
			fx.must(err)
		}
		for _, id := range fx.loggedIDs(loggedBefore) {
			if id != "AMQ7467" && id != "AMQ7468" {
				t.Errorf("%s: unexpected message %s", kind, id)
			}
		}
		fx.end()
	}
}

// A prepared unit of work cannot be rolled back to free log space, so puts fail with
// reason 2102 (MQRC_RESOURCE_PROBLEM) once the log is full. Commits and backouts still
// succeed, and puts resume when the unit is resolved.
func TestLogFullWithPreparedUnit(t *testing.T) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) {
			fx := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
			fx.start()
			fx.define("DOUBT", "Q", "U")
			inDoubt, err := fx.manager.Begin("XAAPP")
			fx.must(err)
			_, err = inDoubt.Put(fx.ctx, "DOUBT", persistent("in doubt"))
			fx.must(err)
			fx.must(inDoubt.Prepare(fx.ctx, []byte("of another coordinator")))
			fx.clock.advance(time.Hour)
			units := make([]*Unit, 20)
			for i := range units {
				units[i], err = fx.manager.Begin("APP")
				fx.must(err)
				_, err = units[i].Put(fx.ctx, "U", persistent("u"))
				fx.must(err)
			}
			putCount := 0
			for ; putCount < 1000; putCount++ {
				if _, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(5000))); err != nil {
					break
				}
			}
			fx.wantReason(err, ResourceProblem)
			fx.wantError(err, extents.ErrFull)
			// The log holds five extents of 262144 bytes. A 5000-byte message takes 5750
			// bytes of it, so at most 227 fit.
			if putCount < 150 || putCount > 227 {
				t.Errorf("%d messages fit, want 150 to 227", putCount)
			}
			for i, u := range units {
				if i%2 == 0 {
					fx.must(u.Commit(fx.ctx))
				} else {
					fx.must(u.Backout(fx.ctx))
				}
			}
			fx.must(fx.manager.Checkpoint(fx.ctx))
			if transactions := fx.manager.Transactions(); len(transactions) != 1 || !transactions[0].Prepared || transactions[0].Application != "XAAPP" || transactions[0].Internal {
				t.Errorf("transactions = %+v, want only the externally coordinated, prepared unit of XAAPP", transactions)
			}
			fx.must(fx.manager.Resolve(fx.ctx, fx.manager.Transactions()[0].Number, resolveByCommit))
			fx.put("Q", payload(5000))
			fx.wantQueue("DOUBT", "in doubt")
			if depth, err := fx.manager.Depth("U"); err != nil || depth != 10 {
				t.Errorf("depth of U = %d (error %v), want the 10 committed messages", depth, err)
			}
			report, err := fsys.ReadAll(fx.site.Disk, fmt.Sprintf("var/mqm/errors/AMQ%05d.0.FDC", fx.manager.managerPID()))
			if err != nil || strings.Count(string(report), "Probe Id          :- HL010004") != 1 || !strings.Contains(string(report), "hrcE_LOG_FULL") {
				t.Errorf("FDC file = %s (error %v), want one failure report for the full log", report, err)
			}
			if logged := strings.Join(fx.loggedIDs(0), " "); strings.Count(logged, "AMQ6709") != 1 || !strings.Contains(logged, "AMQ7463 AMQ7465") || !strings.Contains(logged, "AMQ7464") ||
				strings.Contains(logged, "AMQ7469") {
				t.Errorf("logged %s, want one rejection, a full log, its cause and its end, and no rollback", logged)
			}
			fx.must(fx.manager.Crash())
			fx.start()
			if depth, err := fx.manager.Depth("Q"); err != nil || depth != putCount+1 {
				t.Errorf("depth = %d, want %d plus one (error %v)", depth, putCount, err)
			}
		})
	}
}

// A unit of work that is larger than the log is itself rolled back with reason 2003.
func TestUnitLargerThanLog(t *testing.T) {
	for _, kind := range logKinds {
		fx := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
		fx.start()
		fx.define("Q")
		u, err := fx.manager.Begin("BATCH")
		fx.must(err)
		for range 1000 {
			if _, err = u.Put(fx.ctx, "Q", persistent(payload(8000))); err != nil {
				break
			}
		}
		fx.wantReason(err, BackedOut)
		fx.must(u.Backout(fx.ctx))
		fx.put("Q", "small")
		fx.wantQueue("Q", "small")
	}
}

// A message that can never fit in the log is rejected without rolling back other work.
func TestMessageLargerThanLog(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Circular, extents.Manual)})
	fx.start()
	fx.define("Q")
	other, err := fx.manager.Begin("OTHER")
	fx.must(err)
	_, err = other.Put(fx.ctx, "Q", persistent("of another"))
	fx.must(err)
	_, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(2<<20)))
	fx.wantReason(err, ResourceProblem)
	fx.wantError(err, extents.ErrFull)
	fx.must(other.Backout(fx.ctx)) // the other unit was not rolled back
	fx.put("Q", payload(600_000))  // split across three extents
	fx.must(fx.manager.Crash())
	fx.start()
	if got := fx.bodies("Q"); len(got) != 1 || len(got[0]) != 600_000 {
		t.Errorf("got %d messages, want one of 600,000 bytes", len(got))
	}
}

// A log kept full by an in-doubt unit of work survives any number of crashes and
// restarts. The unit can still be resolved and no message is lost.
func TestFullLogSurvivesRestarts(t *testing.T) {
	for _, kind := range logKinds {
		fx := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
		fx.start()
		fx.define("DOUBT", "Q")
		inDoubt, err := fx.manager.Begin("XAAPP")
		fx.must(err)
		_, err = inDoubt.Put(fx.ctx, "DOUBT", persistent("in doubt"))
		fx.must(err)
		fx.must(inDoubt.Prepare(fx.ctx, []byte("of another coordinator")))
		putCount := 0
		for err == nil {
			if _, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(3000))); err == nil {
				putCount++
			}
		}
		fx.wantReason(err, ResourceProblem)
		// Restart at least 10 times. Every restart writes to the full log, so continue
		// until the queue manager can start only by using more extents than qm.ini allows
		// (extraExtents; see startEngine).
		for n := 0; n < 300 && (n < 10 || fx.manager.logOwner.extraExtents == 0); n++ {
			if n%2 == 0 {
				fx.must(fx.manager.Crash())
			} else if err := fx.manager.End(fx.ctx, EndOptions{Immediate: true}); err != nil && !errors.Is(err, extents.ErrFull) {
				t.Fatal(err)
			}
			fx.reopen()
			fx.start()
			fx.must(fx.manager.Suspend(fx.ctx))
			fx.reopen()
			fx.must(fx.manager.Resume(fx.ctx))
		}
		if fx.manager.logOwner.extraExtents == 0 {
			t.Error("the log never needed an extra extent")
		}
		fx.must(fx.manager.Resolve(fx.ctx, fx.manager.Transactions()[0].Number, resolveByCommit))
		fx.must(fx.manager.Checkpoint(fx.ctx))
		fx.put("Q", "goes on")
		fx.wantQueue("DOUBT", "in doubt")
		if depth, err := fx.manager.Depth("Q"); err != nil || depth != putCount+1 {
			t.Errorf("%s: depth = %d, want %d plus one (error %v)", kind, depth, putCount, err)
		}
		fx.end()
	}
}

// A media image that does not fit in the log is rejected before it is written, so that it
// does not use the log space reserved for commits.
func TestNoLogSpaceForImage(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	fx.define("Q", "DEEP")
	for range 110 {
		fx.put("DEEP", payload(10_000))
	}
	fx.must(fx.manager.Checkpoint(fx.ctx))
	inDoubt, err := fx.manager.Begin("XAAPP")
	fx.must(err)
	_, err = inDoubt.Put(fx.ctx, "Q", persistent("in doubt"))
	fx.must(err)
	fx.must(inDoubt.Prepare(fx.ctx, []byte("of another coordinator")))
	u, err := fx.manager.Begin("APP")
	fx.must(err)
	_, err = u.Put(fx.ctx, "Q", persistent("x"))
	fx.must(err)
	attempts := 0
	for err == nil { // the image takes 1.1 MB of 1.3 MB
		_, err = fx.manager.Image(fx.ctx, Selection{Type: "queue", Name: "DEEP"})
		attempts++
	}
	fx.wantReason(err, ResourceProblem)
	if attempts > 2 {
		t.Errorf("%d images fit, want at most 1", attempts-1)
	}
	fx.must(u.Commit(fx.ctx))
	fx.must(inDoubt.Commit(fx.ctx))
	fx.wantQueue("Q", "in doubt", "x")
	fx.must(fx.manager.Crash())
	fx.start()
	fx.wantQueue("Q", "in doubt", "x")
}

// An automatic media image that does not fit in the log is postponed. The error log
// reports a full log, periodic work (Tick) succeeds, and no unit of work is rolled back.
func TestAutomaticImageWaitsForSpace(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	fx.must(fx.manager.AlterManager(fx.ctx, map[string]string{"IMGSCHED": "AUTO", "IMGINTVL": "60"}))
	fx.define("BIG", "Q")
	for range 30 { // more than the five extents hold
		fx.put("BIG", payload(60_000))
	}
	u, err := fx.manager.Begin("APP")
	fx.must(err)
	_, err = u.Put(fx.ctx, "Q", persistent("of a unit of work"))
	fx.must(err)
	loggedBefore := len(fx.loggedIDs(0))
	for range 3 {
		fx.clock.advance(time.Hour)
		fx.must(fx.manager.Tick(fx.ctx))
	}
	logged := fx.loggedIDs(loggedBefore)
	if !slices.Contains(logged, "AMQ7463") || slices.Contains(logged, "AMQ7469") {
		t.Errorf("logged %v, want AMQ7463 and no AMQ7469", logged)
	}
	fx.must(u.Commit(fx.ctx))
	fx.wantQueue("Q", "of a unit of work")
	fx.put("Q", "and the next")
	fx.end()
}

// If the media images of several queues do not fit in the log together, they are recorded
// one by one with checkpoints between them. An image that is larger than the log is
// rejected, and the error log gives the reason.
func TestImagesLargerThanLog(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	queues := []string{"Q1", "Q2", "Q3", "Q4"}
	fx.define(queues...)
	for range 9 { // 540 kB per queue; the log holds 1.3 MB
		for _, q := range queues {
			fx.put(q, payload(60_000))
		}
	}
	results, err := fx.manager.Image(fx.ctx, Selection{Type: "queue", Name: "Q*"})
	fx.must(err)
	if len(results) != 4 || slices.ContainsFunc(results, func(i ImageResult) bool { return i.Outcome != Recorded }) {
		t.Errorf("Image returned %+v, want four recorded images", results)
	}
	loggedBefore := len(fx.loggedIDs(0))
	for range 20 {
		fx.put("Q1", payload(60_000))
	}
	_, err = fx.manager.Image(fx.ctx, Selection{Type: "queue", Name: "Q1"})
	fx.wantError(err, extents.ErrFull)
	if logged := strings.Join(fx.loggedIDs(loggedBefore), " "); !strings.Contains(logged, "AMQ7463 AMQ7466") {
		t.Errorf("logged %s, want AMQ7463 followed by AMQ7466", logged)
	}
}

// A message that takes three quarters of the log is accepted, because it is split into log
// records that fill the extents.
func TestLongMessageInManySmallExtents(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 40, Secondary: 10, FilePages: 64}})
	fx.start()
	fx.must(fx.manager.DefineObject(fx.ctx, engine.Ref{Kind: engine.Queue, Name: "Q"}, map[string]string{"MAXMSGL": "104857600"}))
	fx.must(fx.manager.AlterManager(fx.ctx, map[string]string{"MAXMSGL": "104857600"}))
	fx.put("Q", payload(10_485_760))
	fx.must(fx.manager.Crash())
	fx.reopen()
	fx.start()
	if got := fx.bodies("Q"); len(got) != 1 || len(got[0]) != 10_485_760 {
		t.Errorf("got %d messages, want one of 10 MiB", len(got))
	}
}

// If a file that the queue manager did not create has the name of the next extent, it is
// left untouched. Applications get reason 2102 (MQRC_RESOURCE_PROBLEM) and the error log
// names the file once. Periodic work (Tick) and a clean shutdown still succeed. Puts
// succeed again when the file is removed.
func TestNextExtentNameOccupied(t *testing.T) {
	for name, content := range map[string]string{"short file": "some note", "long file": strings.Repeat("junk", 1300)} {
		fx := newMemoryFixture(t, Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 3, Secondary: 20, FilePages: 64}})
		fx.start()
		fx.define("Q")
		occupied := fx.manager.LogDir() + "/active/S0000004.LOG"
		fx.crashDisk.Put(occupied, []byte(content))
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
			t.Errorf("%s: logged %s, want AMQ6767 exactly once", name, logged)
		}
		depth, err := fx.manager.Depth("Q")
		fx.must(err)
		fx.end()
		if got, err := fx.crashDisk.Contents(occupied); err != nil || string(got) != content {
			t.Errorf("%s: the foreign file was changed: it has %d bytes (error %v)", name, len(got), err)
		}
		fx.reopen()
		fx.start()
		fx.must(fx.crashDisk.Remove(occupied))
		fx.must(fx.manager.Checkpoint(fx.ctx))
		for range 10 {
			fx.put("Q", payload(60_000))
		}
		if newDepth, err := fx.manager.Depth("Q"); err != nil || newDepth != depth+10 {
			t.Errorf("%s: %d messages (error %v), want ten more than before", name, newDepth, err)
		}
		if _, err := fx.crashDisk.Contents(occupied); errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the log did not advance", name)
		}
	}
}
