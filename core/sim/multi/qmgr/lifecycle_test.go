package qmgr

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// Messages survive an end and a crash, and State shows how the queue manager last ended.
func TestLifecycle(t *testing.T) {
	for _, kind := range []extents.Kind{extents.Circular, extents.Linear} {
		t.Run(string(kind), func(t *testing.T) {
			fx := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
			if fx.manager.State() != EndedNormally {
				t.Errorf("state after Create = %v, want a normal end", fx.manager.State())
			}
			restarted := fx.start()
			if len(restarted.Damaged)+len(restarted.Recovered) != 0 {
				t.Errorf("restart report = %+v, want no damaged or recreated objects", restarted)
			}
			fx.define("Q")
			fx.put("Q", "one", "two")
			fx.end()
			if fx.manager.State() != EndedImmediately {
				t.Errorf("state = %v, want an immediate end", fx.manager.State())
			}
			fx.reopen()
			fx.start()
			fx.wantQueue("Q", "one", "two")
			fx.must(fx.manager.Crash())
			fx.reopen()
			if fx.manager.State() != EndedUnexpectedly {
				t.Errorf("state after a crash = %v, want an unexpected end", fx.manager.State())
			}
			fx.start()
			fx.wantQueue("Q", "one", "two")
			fx.must(fx.manager.End(fx.ctx, EndOptions{}))
			if fx.manager.State() != EndedNormally {
				t.Errorf("state = %v, want a normal end", fx.manager.State())
			}
			_, err := fx.manager.Put(fx.ctx, "Q", persistent("x"))
			fx.wantError(err, ErrNotRunning)
		})
	}
}

// A start and an end write the same messages to the error log as MQ, in the same order.
func TestStartAndEndMessages(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Automatic)})
	fx.start()
	want := []string{
		"AMQ7374", "AMQ7229", "AMQ7230", "AMQ7231", "AMQ7232", "AMQ7233", // progress of restart recovery
		"AMQ7467", "AMQ7468", "AMQ7490", // required extents and extent statistics, from the first checkpoint
		"AMQ8003", // queue manager started
	}
	if got := fx.loggedIDs(0); !slices.Equal(got, want) {
		t.Errorf("the start logged %q, want %q", got, want)
	}
	loggedBefore := len(fx.loggedIDs(0))
	fx.end()
	if got := fx.loggedIDs(loggedBefore); !slices.Equal(got, []string{"AMQ7467", "AMQ7468", "AMQ7490", "AMQ8004"}) {
		t.Errorf("the end logged %q, want the checkpoint messages and AMQ8004 (ended)", got)
	}
	restart, media := fx.loggedRecoveryPoints()
	if restart != "S0000000.LOG" || media != "S0000000.LOG" {
		t.Errorf("restart needs %v and media recovery needs %v, want S0000000.LOG for both", restart, media)
	}
}

// A controlled end (the default of endmqm) is refused while units of work are open. A
// pre-emptive end (endmqm -p) takes no checkpoint and records no images.
func TestEndModes(t *testing.T) {
	for _, kind := range logKinds {
		fx := startWithMessage(t, kind)
		u, err := fx.manager.Begin("APP")
		fx.must(err)
		_, err = u.Put(fx.ctx, "Q", persistent("uncommitted"))
		fx.must(err)
		fx.wantError(fx.manager.End(fx.ctx, EndOptions{}), ErrOpenUnits)
		if fx.manager.State() != Running {
			t.Errorf("state after the refused end = %v, want running", fx.manager.State())
		}
		loggedBefore := len(fx.loggedIDs(0))
		fx.must(fx.manager.End(fx.ctx, EndOptions{Preemptive: true}))
		if got := fx.loggedIDs(loggedBefore); fx.manager.State() != EndedPreemptively || !slices.Equal(got, []string{"AMQ8004"}) {
			t.Errorf("state %v, logged %v; want a pre-emptive end and only AMQ8004", fx.manager.State(), got)
		}
		restarted := fx.start()
		if len(restarted.BackedOut) != 1 {
			t.Errorf("restart report = %+v, want one unit of work backed out", restarted)
		}
		fx.wantQueue("Q", "kept")
		u, err = fx.manager.Begin("APP")
		fx.must(err)
		_, err = u.Put(fx.ctx, "Q", persistent("committed"))
		fx.must(err)
		fx.must(u.Commit(fx.ctx))
		fx.must(fx.manager.End(fx.ctx, EndOptions{}))
		fx.wantError(fx.manager.End(fx.ctx, EndOptions{}), ErrNotRunning)
		fx.wantError(fx.manager.Crash(), ErrNotRunning)
		fx.start()
		_, err = fx.manager.Start(fx.ctx)
		fx.wantError(err, ErrRunning)
		fx.wantQueue("Q", "kept", "committed")
	}
}

// Failed queue operations return the same reason codes as MQ.
func TestReasonCodes(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	_, err := fx.manager.Put(fx.ctx, "NOBODY", persistent("x"))
	fx.wantReason(err, UnknownObject)
	_, err = fx.manager.Get(fx.ctx, "Q")
	fx.must(err)
	_, err = fx.manager.Get(fx.ctx, "Q")
	fx.wantReason(err, NoMessage)
	fx.put("Q", "x")
	fx.wantReason(fx.manager.DeleteObject(fx.ctx, queueRef("Q"), noPurge), NotEmpty)
	u, err := fx.manager.Begin("APP")
	fx.must(err)
	_, err = u.Get(fx.ctx, "Q")
	fx.must(err)
	fx.wantReason(fx.manager.ClearQueue(fx.ctx, "Q"), ObjectInUse)
	fx.must(u.Backout(fx.ctx))
	fx.must(fx.manager.ClearQueue(fx.ctx, "Q"))
	fx.wantQueue("Q")
	fx.must(fx.manager.Damage(fx.ctx, queueRef("Q")))
	_, err = fx.manager.Depth("Q")
	fx.wantReason(err, ObjectDamaged)
	fx.end()
	_, err = fx.manager.Get(fx.ctx, "Q")
	fx.wantReason(err, Stopping)
}

// CommitAsync commits a unit of work without waiting for the disk, and Force then syncs
// the log. After Force, the unit survives a system crash. Without it, either all three
// messages of the unit survive or none.
func TestCommitAsync(t *testing.T) {
	for _, forced := range []bool{false, true} {
		fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
		fx.start()
		fx.define("Q")
		fx.must(fx.manager.Checkpoint(fx.ctx))
		u, err := fx.manager.Begin("APP")
		fx.must(err)
		for range 3 {
			_, err = u.Put(fx.ctx, "Q", persistent("x"))
			fx.must(err)
		}
		fx.must(u.CommitAsync(fx.ctx))
		if forced {
			fx.must(fx.manager.Force(fx.ctx))
		}
		fx.must(fx.manager.Crash())
		fx.crashDisk.Crash()
		fx.reopen()
		fx.start()
		if depth, err := fx.manager.Depth("Q"); err != nil || depth != 0 && depth != 3 || forced && depth != 3 {
			t.Errorf("forced=%v: depth = %d (error %v), want 3, or 0 if not forced", forced, depth, err)
		}
	}
}

func TestManagerAttributesAndStatus(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Name: "QM.1", DeadQ: "DLQ", Log: smallLog(extents.Linear, extents.Manual)})
	if fx.manager.Attributes() != nil || len(fx.manager.Connections())+len(fx.manager.Transactions())+len(fx.manager.QueueStatus()) != 0 {
		t.Error("an ended queue manager returned attributes or status entries")
	}
	fx.start()
	attributes := fx.manager.Attributes()
	if attributes["DEADQ"] != "DLQ" || !strings.HasPrefix(attributes["QMID"], "QM.1_2026-07-14_") {
		t.Errorf("attributes = %+v, want the DEADQ given to Create and a QMID with the creation date", attributes)
	}
	attributes["DESCR"] = "changed"
	fx.must(fx.manager.AlterObject(fx.ctx, fx.manager.managerRef(), attributes))
	fx.must(fx.manager.Crash())
	fx.reopen()
	fx.start()
	if got := fx.manager.Attributes(); got["DESCR"] != "changed" || got["DEADQ"] != "DLQ" {
		t.Errorf("attributes after the crash = %+v, want DESCR and DEADQ kept", got)
	}
	status := fx.manager.Status()
	if status.State != Running || status.Name != "QM.1" || status.Host != "lnx1" || status.LogPath != "/var/mqm/log/QM!1/active/" ||
		status.CurrLog != "S0000000.LOG" || status.Release != "9.4.0.0" || status.Started.IsZero() {
		t.Errorf("unexpected status: %+v", status)
	}
	if settings := fx.manager.LogSettings(); settings.Primary != 3 || settings.Secondary != 2 {
		t.Errorf("unexpected settings: %+v", settings)
	}
}
