package engine

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
)

// newCircularFixture returns a queue manager without media recovery.
func newCircularFixture(t *testing.T) *fixture {
	t.Helper()
	return newFixtureWith(t, 16<<10, func(o *Options) {
		o.Costs, o.Detail = &multiCosts, true
		o.Recoverable = func(Ref, map[string]string, map[string]string) bool { return false }
	})
}

// Without media recovery, a start marks a damaged queue, discards the uncommitted work on
// it and keeps the rest of those units of work.
func TestDamagedAtStartNotRecoverable(t *testing.T) {
	a := Ref{Queue, "A"}
	for name, corrupt := range corruptions {
		s := newCircularFixture(t)
		s.define("A", "B")
		s.put("A", "1")
		open, prepared := s.begin(), s.begin()
		s.unitPut(open, "A", "2")
		s.unitPut(open, "B", "3")
		s.unitPut(prepared, "A", "4")
		s.unitPut(prepared, "B", "5")
		s.must(prepared.Prepare(t.Context(), []byte("xid")))
		_, err := s.e.Checkpoint(t.Context())
		s.must(err)
		s.crash()
		corrupt(s, "qm/queue-A.obj")
		report, err := s.start()
		if err != nil || !slices.Equal(report.Damaged, []Ref{a}) || len(report.Rebuilt) != 0 {
			t.Fatalf("%s: %+v, %v", name, report, err)
		}
		if len(report.BackedOut) != 1 || len(report.InDoubt) != 1 || report.InDoubt[0].Changes != 1 {
			t.Errorf("%s: %+v", name, report)
		}
		if recovered, err := s.e.Rebuild(t.Context(), a); recovered || !errors.Is(err, ErrNotRecoverable) {
			t.Errorf("%s: recovered %v, %v", name, recovered, err)
		}
		u, err := s.e.Unit(prepared.ID())
		s.must(err)
		s.must(u.Commit(t.Context()))
		s.wantMessages("B", "5")
		s.restart()
		s.wantMessages("B", "5")
		// The queue can still be deleted.
		s.must(s.e.Delete(t.Context(), a, true))
		s.define("A")
		s.restart()
		s.wantMessages("A")
	}
}

// Without media recovery, a damaged essential object prevents the start until its file is
// restored.
func TestEssentialNotRecoverable(t *testing.T) {
	s := newCircularFixture(t)
	qm := Ref{"queue-manager", "QM"}
	s.must(s.e.Define(t.Context(), qm, nil))
	s.define("A")
	s.put("A", "1")
	s.must(s.e.End(t.Context()))
	restore := s.removeFile("qm/" + flatLayout{}.Object(qm))
	for range 2 {
		if _, err := s.start(); !errors.Is(err, ErrNotRecoverable) || !strings.Contains(err.Error(), qm.String()) {
			t.Errorf("%v", err)
		}
	}
	restore()
	_, err := s.start()
	s.must(err)
	s.wantMessages("A", "1")
}

// An object that becomes recoverable is imaged and needs no older log, wherever the power
// fails.
func TestRecoverableByAttributes(t *testing.T) {
	yes, no := map[string]string{"IMGRCOVQ": "YES"}, map[string]string{"IMGRCOVQ": "NO"}
	for opsLeft := range 40 {
		s := newFixtureWith(t, 16<<10, func(o *Options) {
			o.Recoverable = func(_ Ref, attrs, _ map[string]string) bool { return attrs["IMGRCOVQ"] != "NO" }
		})
		s.must(s.e.Define(t.Context(), Ref{Queue, "A"}, no))
		s.define("B")
		s.put("A", strings.Repeat("a", 6000), strings.Repeat("b", 6000), "1")
		s.must(s.e.Image(t.Context(), Ref{Queue, "B"}))
		m, err := s.e.Checkpoint(t.Context())
		s.must(err)
		b, err := s.e.Object(Ref{Queue, "B"})
		s.must(err)
		if m.Media != b.Media {
			t.Fatalf("media recovery point %+v, that of B is %+v", m.Media, b.Media)
		}
		s.disk.Fault(failAfter(opsLeft))
		altered := s.e.Alter(t.Context(), Ref{Queue, "A"}, yes)
		s.disk.Fault(nil)
		if altered != nil {
			s.restart()
			err := s.e.Alter(t.Context(), Ref{Queue, "A"}, yes)
			s.must(err)
		}
		if now := s.e.Status().Marks.Media; now.LSN < m.Media.LSN {
			t.Errorf("%d operations: the media recovery point goes back from %s to %s", opsLeft, m.Media.LSN, now.LSN)
		}
		for len(s.platform.segments) > 1 && s.platform.segments[1].Start <= m.Media.LSN {
			s.removeFile(s.platform.segments[0].Name)
			s.platform.segments = s.platform.segments[1:]
		}
		s.must(s.e.Damage(t.Context(), Ref{Queue, "A"}))
		recovered, err := s.e.Rebuild(t.Context(), Ref{Queue, "A"})
		if !recovered || err != nil {
			t.Errorf("%d operations: recovered %v, %v", opsLeft, recovered, err)
		}
		s.wantMessages("A", strings.Repeat("a", 6000), strings.Repeat("b", 6000), "1")
	}
}

// Later starts know that a damaged object is unrecoverable, even though its attributes
// are lost.
func TestNotRecoverableIsRemembered(t *testing.T) {
	s := newFixtureWith(t, 16<<10, func(o *Options) {
		o.Recoverable = func(_ Ref, attrs, _ map[string]string) bool { return attrs["IMGRCOVQ"] == "YES" }
	})
	no, yes := Ref{Queue, "NO"}, Ref{Queue, "YES"}
	s.must(s.e.Define(t.Context(), no, map[string]string{"IMGRCOVQ": "NO"}))
	s.must(s.e.Define(t.Context(), yes, map[string]string{"IMGRCOVQ": "YES"}))
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	s.crash()
	s.removeFile("qm/queue-NO.obj")
	s.removeFile("qm/queue-YES.obj")
	s.must(s.disk.SyncDir("qm"))
	for range 3 {
		s.crash()
		report, err := s.start()
		if s.must(err); !slices.Equal(report.Damaged, []Ref{no, yes}) {
			t.Fatalf("%+v", report)
		}
		o, err := s.e.Object(yes)
		if s.must(err); s.e.Status().Marks.Media != o.Media {
			t.Errorf("media recovery point %+v, that of %s is %+v", s.e.Status().Marks.Media, yes, o.Media)
		}
		if _, err := s.e.Rebuild(t.Context(), no); !errors.Is(err, ErrNotRecoverable) {
			t.Errorf("%v", err)
		}
	}
	recovered, err := s.e.Rebuild(t.Context(), yes)
	if !recovered || err != nil {
		t.Errorf("recovered %v, %v", recovered, err)
	}
}

// A damaged, unrecoverable object stays so across suspensions, which do not save its
// attributes.
func TestDamagedStaysNotRecoverableOverSuspensions(t *testing.T) {
	a := Ref{Queue, "A"}
	s := newFixtureWith(t, 16<<10, func(o *Options) {
		o.Recoverable = func(_ Ref, attributes, _ map[string]string) bool { return attributes["IMAGES"] != "NO" }
	})
	s.must(s.e.Define(t.Context(), a, map[string]string{"IMAGES": "NO"}))
	s.put("A", "1")
	s.must(s.e.Damage(t.Context(), a))
	for range 2 {
		s.must(s.e.Suspend(t.Context()))
		s.must(s.resume())
	}
	if recovered, err := s.e.Rebuild(t.Context(), a); recovered || !errors.Is(err, ErrNotRecoverable) {
		t.Errorf("recovered %v, %v", recovered, err)
	}
}

// newInheritingFixture returns a queue manager whose queues inherit IMGRCOVQ from the
// queue manager object unless they set it.
func newInheritingFixture(t *testing.T) *fixture {
	t.Helper()
	s := newFixtureWith(t, 16<<10, func(o *Options) {
		o.Manager = managerRef
		o.Recoverable = func(ref Ref, attributes, manager map[string]string) bool {
			platform := attributes["IMGRCOVQ"]
			return ref.Kind != Queue || platform == "YES" || platform != "NO" && manager["IMGRCOVQ"] != "NO"
		}
	})
	s.must(s.e.Define(t.Context(), managerRef, nil))
	return s
}

var (
	managerRef          = Ref{"queue-manager", "QM"}
	imagesOn, imagesOff = map[string]string{"IMGRCOVQ": "YES"}, map[string]string{"IMGRCOVQ": "NO"}
)

// prune removes the segments that no recovery point needs.
func (s *fixture) prune(m Marks) {
	s.t.Helper()
	for len(s.platform.segments) > 1 && s.platform.segments[1].Start <= min(m.Media.LSN, m.Restart.LSN) {
		s.removeFile(s.platform.segments[0].Name)
		s.platform.segments = s.platform.segments[1:]
	}
}

// Altering the queue manager makes many objects recoverable. Wherever the power fails,
// each is imaged before the change takes effect, so the media recovery point never moves
// back.
func TestAlterManagerEnablesRecovery(t *testing.T) {
	a, b, long := Ref{Queue, "A"}, Ref{Queue, "B"}, strings.Repeat("a", 6000)
	for opsLeft := range 60 {
		s := newInheritingFixture(t)
		s.define("A", "B")
		s.put("A", long, long, "1")
		s.put("B", long, "2")
		s.must(s.e.Alter(t.Context(), managerRef, imagesOff))
		s.must(s.e.Image(t.Context(), managerRef))
		m, err := s.e.Checkpoint(t.Context())
		s.must(err)
		s.prune(m)
		s.disk.Fault(failAfter(opsLeft))
		altered := s.e.Alter(t.Context(), managerRef, imagesOn)
		s.disk.Fault(nil)
		if altered != nil {
			s.crash()
			s.removeFile("qm/queue-A.obj") // also lose the queue file
			if _, err := s.start(); err != nil {
				t.Fatalf("%d operations: %v", opsLeft, err)
			}
		} else {
			s.must(s.e.Damage(t.Context(), a))
		}
		after := s.e.Status().Marks
		if after.Media.LSN < m.Media.LSN {
			t.Fatalf("%d operations: the media recovery point goes back from %s to %s", opsLeft, m.Media.LSN, after.Media.LSN)
		}
		o, err := s.e.Object(a)
		s.must(err)
		recovered, err := s.e.Rebuild(t.Context(), a)
		switch {
		case o.Recoverable && (!recovered || err != nil):
			t.Errorf("%d operations: recovered %v, %v", opsLeft, recovered, err)
		case !o.Recoverable && !errors.Is(err, ErrNotRecoverable):
			t.Errorf("%d operations: %v", opsLeft, err)
		case altered == nil && !o.Recoverable:
			t.Error("A is not recoverable after a successful Alter")
		case o.Recoverable:
			s.wantMessages("A", long, long, "1")
		}
		s.must(s.e.Alter(t.Context(), managerRef, imagesOn))
		s.must(s.e.Damage(t.Context(), b))
		if recovered, err := s.e.Rebuild(t.Context(), b); !recovered || err != nil {
			t.Errorf("%d operations: recovered %v, %v", opsLeft, recovered, err)
		}
		s.wantMessages("B", long, "2")
	}
}

// The log is retained for early images across checkpoints until the Alter.
func TestImageBeforeAlter(t *testing.T) {
	a := Ref{Queue, "A"}
	s := newInheritingFixture(t)
	s.must(s.e.Alter(t.Context(), managerRef, imagesOff))
	s.define("A", "FILL")
	s.put("A", "1")
	becoming := s.e.Becoming(managerRef, imagesOn)
	names := []string{}
	for _, o := range becoming {
		names = append(names, o.Ref.Name)
	}
	if !slices.Equal(names, []string{"A", "FILL"}) || s.e.Becoming(a, imagesOff) != nil {
		t.Fatal(names)
	}
	s.must(s.e.ImageAhead(t.Context(), a))
	for range 6 {
		s.put("FILL", strings.Repeat("f", 6000))
		m, err := s.e.Checkpoint(t.Context())
		s.must(err)
		s.prune(m)
	}
	s.must(s.e.Suspend(t.Context()))
	s.must(s.resume())
	s.must(s.e.Alter(t.Context(), managerRef, imagesOn))
	m, err := s.e.Checkpoint(t.Context())
	s.must(err)
	if o, err := s.e.Object(a); err != nil || m.Media.LSN > o.Media.LSN {
		t.Errorf("media recovery point %s, that of A %s, %v", m.Media.LSN, o.Media.LSN, err)
	}
	s.must(s.e.Damage(t.Context(), a))
	recovered, err := s.e.Rebuild(t.Context(), a)
	if !recovered || err != nil {
		t.Fatalf("recovered %v, %v", recovered, err)
	}
	s.wantMessages("A", "1")

	s.must(s.e.Alter(t.Context(), managerRef, imagesOff))
	s.must(s.e.ImageAhead(t.Context(), a))
	s.e.Forgo()
	o, err := s.e.Object(a)
	s.must(err)
	s.must(s.e.Image(t.Context(), managerRef))
	if m, err := s.e.Checkpoint(t.Context()); err != nil || m.Media.LSN <= o.Media.LSN {
		t.Errorf("%+v retains the log for a discarded image, %v", m, err)
	}
}

// A damaged object cannot be imaged, so it stays unrecoverable, also after a restart or
// resume.
func TestDamagedDoesNotBecomeRecoverable(t *testing.T) {
	a := Ref{Queue, "A"}
	s := newInheritingFixture(t)
	s.must(s.e.Alter(t.Context(), managerRef, imagesOff))
	s.define("A")
	s.put("A", "1")
	s.must(s.e.Damage(t.Context(), a))
	s.must(s.e.Image(t.Context(), managerRef))
	m, err := s.e.Checkpoint(t.Context())
	s.must(err)
	s.must(s.e.Alter(t.Context(), managerRef, maps.Clone(imagesOn)))
	for _, reopen := range []func(){func() {}, func() { s.restart() }, func() { s.must(s.e.Suspend(t.Context())); s.must(s.resume()) }} {
		reopen()
		if _, err := s.e.Rebuild(t.Context(), a); !errors.Is(err, ErrNotRecoverable) {
			t.Errorf("%v", err)
		}
		if now := s.e.Status().Marks.Media; now.LSN < m.Media.LSN {
			t.Errorf("the media recovery point goes back to %s", now.LSN)
		}
	}
}
