package qmgr

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

func TestLifecycle(t *testing.T) {
	for _, kind := range []extents.Kind{extents.Circular, extents.Linear} {
		t.Run(string(kind), func(t *testing.T) {
			s := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
			if s.m.State() != EndedNormally {
				t.Error(s.m.State())
			}
			done := s.start()
			if len(done.Damaged)+len(done.Rebuilt) != 0 {
				t.Error(done)
			}
			s.define("Q")
			s.put("Q", "one", "two")
			s.end()
			if s.m.State() != EndedImmediately {
				t.Error(s.m.State())
			}
			s.reopen()
			s.start()
			s.wantQueue("Q", "one", "two")
			s.must(s.m.Crash())
			s.reopen()
			if s.m.State() != EndedUnexpectedly {
				t.Error(s.m.State())
			}
			s.start()
			s.wantQueue("Q", "one", "two")
			s.must(s.m.End(s.ctx, EndOptions{}))
			if s.m.State() != EndedNormally {
				t.Error(s.m.State())
			}
			_, err := s.m.Put(s.ctx, "Q", persistent("x"))
			s.wantError(err, ErrNotRunning)
		})
	}
}

func TestStartAndEndMessages(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Automatic)})
	s.start()
	want := []string{
		"AMQ7374", "AMQ7229", "AMQ7230", "AMQ7231", "AMQ7232", "AMQ7233",
		"AMQ7467", "AMQ7468", "AMQ7490", // from the checkpoint taken at startup
		"AMQ8003",
	}
	if got := s.loggedIDs(0); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
	n := len(s.loggedIDs(0))
	s.end()
	if got := s.loggedIDs(n); !slices.Equal(got, []string{"AMQ7467", "AMQ7468", "AMQ7490", "AMQ8004"}) {
		t.Errorf("%q", got)
	}
	restart, media := s.watermarks()
	if restart != "S0000000.LOG" || media != "S0000000.LOG" {
		t.Error(restart, media)
	}
}

// A controlled end is refused while units of work are open. A pre-emptive end takes no
// checkpoint and records no images.
func TestEndModes(t *testing.T) {
	for _, kind := range logKinds {
		s := startWithMessage(t, kind)
		u, err := s.m.Begin("APP")
		s.must(err)
		_, err = u.Put(s.ctx, "Q", persistent("uncommitted"))
		s.must(err)
		s.wantError(s.m.End(s.ctx, EndOptions{}), ErrUnits)
		if s.m.State() != Running {
			t.Error(s.m.State())
		}
		n := len(s.loggedIDs(0))
		s.must(s.m.End(s.ctx, EndOptions{Preemptive: true}))
		if got := s.loggedIDs(n); s.m.State() != EndedPreemptively || !slices.Equal(got, []string{"AMQ8004"}) {
			t.Error(s.m.State(), got)
		}
		done := s.start()
		if len(done.BackedOut) != 1 {
			t.Errorf("%+v", done)
		}
		s.wantQueue("Q", "kept")
		u, err = s.m.Begin("APP")
		s.must(err)
		_, err = u.Put(s.ctx, "Q", persistent("committed"))
		s.must(err)
		s.must(u.Commit(s.ctx))
		s.must(s.m.End(s.ctx, EndOptions{}))
		s.wantError(s.m.End(s.ctx, EndOptions{}), ErrNotRunning)
		s.wantError(s.m.Crash(), ErrNotRunning)
		s.start()
		_, err = s.m.Start(s.ctx)
		s.wantError(err, ErrRunning)
		s.wantQueue("Q", "kept", "committed")
	}
}

func TestReasonCodes(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	_, err := s.m.Put(s.ctx, "NOBODY", persistent("x"))
	s.wantReason(err, UnknownObject)
	_, err = s.m.Get(s.ctx, "Q")
	s.must(err)
	_, err = s.m.Get(s.ctx, "Q")
	s.wantReason(err, NoMessage)
	s.put("Q", "x")
	s.wantReason(s.m.DeleteObject(s.ctx, queueRef("Q"), false), NotEmpty)
	u, err := s.m.Begin("APP")
	s.must(err)
	_, err = u.Get(s.ctx, "Q")
	s.must(err)
	s.wantReason(s.m.ClearQueue(s.ctx, "Q"), ObjectInUse)
	s.must(u.Backout(s.ctx))
	s.must(s.m.ClearQueue(s.ctx, "Q"))
	s.wantQueue("Q")
	s.must(s.m.Damage(s.ctx, queueRef("Q")))
	_, err = s.m.Depth("Q")
	s.wantReason(err, ObjectDamaged)
	s.end()
	_, err = s.m.Get(s.ctx, "Q")
	s.wantReason(err, Stopping)
}

// After Force, a unit committed with CommitLater survives a system crash. Before that, it
// survives completely or not at all.
func TestCommitLater(t *testing.T) {
	for _, forced := range []bool{false, true} {
		s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
		s.start()
		s.define("Q")
		s.must(s.m.Checkpoint(s.ctx))
		u, err := s.m.Begin("APP")
		s.must(err)
		for range 3 {
			_, err = u.Put(s.ctx, "Q", persistent("x"))
			s.must(err)
		}
		s.must(u.CommitLater(s.ctx))
		if forced {
			s.must(s.m.Force(s.ctx))
		}
		s.must(s.m.Crash())
		s.crashDisk.Crash()
		s.reopen()
		s.start()
		if depth, err := s.m.Depth("Q"); err != nil || depth != 0 && depth != 3 || forced && depth != 3 {
			t.Error(forced, depth, err)
		}
	}
}

func TestManagerAttributesAndStatus(t *testing.T) {
	s := newMemoryFixture(t, Spec{Name: "QM.1", DeadQ: "DLQ", Log: smallLog(extents.Linear, extents.Manual)})
	if s.m.Attributes() != nil || len(s.m.Connections())+len(s.m.Transactions())+len(s.m.QueueStatus()) != 0 {
		t.Error("an ended queue manager returned attributes or status entries")
	}
	s.start()
	attributes := s.m.Attributes()
	if attributes["DEADQ"] != "DLQ" || !strings.HasPrefix(attributes["QMID"], "QM.1_2026-07-14_") {
		t.Error(attributes)
	}
	attributes["DESCR"] = "changed"
	s.must(s.m.AlterObject(s.ctx, s.m.managerRef(), attributes))
	s.must(s.m.Crash())
	s.reopen()
	s.start()
	if got := s.m.Attributes(); got["DESCR"] != "changed" || got["DEADQ"] != "DLQ" {
		t.Error(got)
	}
	status := s.m.Status()
	if status.State != Running || status.Name != "QM.1" || status.Host != "lnx1" || status.LogPath != "/var/mqm/log/QM!1/active/" ||
		status.CurrLog != "S0000000.LOG" || status.Release != "9.4.0.0" || status.Started.IsZero() {
		t.Errorf("%+v", status)
	}
	if set := s.m.LogSettings(); set.Primary != 3 || set.Secondary != 2 {
		t.Errorf("%+v", set)
	}
}
