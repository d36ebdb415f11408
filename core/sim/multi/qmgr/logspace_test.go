package qmgr

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys"
)

// logKinds lists both log types. They fill in the same way, because the restart span is
// limited in a linear log too.
var logKinds = []extents.Kind{extents.Circular, extents.Linear}

// When the log fills, the oldest unit of work is rolled back and its application gets
// reason 2003. Other applications continue.
func TestLogFullRollsBackOldestUnit(t *testing.T) {
	for kind, causeID := range map[extents.Kind]string{extents.Circular: "AMQ7465", extents.Linear: "AMQ7466"} {
		t.Run(string(kind), func(t *testing.T) {
			s := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
			s.start()
			s.define("OLD", "YOUNG", "Q")
			n := len(s.loggedIDs(0))
			old, err := s.m.Begin("OLDAPP")
			s.must(err)
			_, err = old.Put(s.ctx, "OLD", persistent("never committed"))
			s.must(err)
			if causeID == "AMQ7465" { // long-running unit; otherwise the log is reported as too small
				s.clock.advance(time.Hour)
			}
			young, err := s.m.Begin("YOUNGAPP")
			s.must(err)
			// 200 messages of 10 kB exceed five extents of 256 KiB.
			for range 200 {
				s.put("Q", payload(10_000))
			}
			_, err = young.Put(s.ctx, "YOUNG", persistent("young"))
			s.must(err)

			_, err = old.Put(s.ctx, "OLD", persistent("more"))
			s.wantReason(err, BackedOut)
			s.wantError(err, engine.ErrBackedOut)
			s.wantReason(old.Commit(s.ctx), BackedOut)
			s.must(young.Commit(s.ctx))
			s.wantQueue("OLD")
			s.wantQueue("YOUNG", "young")

			logged := slices.DeleteFunc(s.loggedIDs(n), func(id string) bool { return id == "AMQ7467" || id == "AMQ7468" })
			if want := []string{"AMQ7463", causeID, "AMQ7486", "AMQ7487", "AMQ7469", "AMQ7464"}; !slices.Equal(logged, want) {
				t.Errorf("%q, want %q", logged, want)
			}
			if depth, err := s.m.Depth("Q"); err != nil || depth != 200 {
				t.Error(depth, err)
			}
			s.must(s.m.Crash())
			s.start()
			if depth, err := s.m.Depth("Q"); err != nil || depth != 200 {
				t.Error(depth, err)
			}
			s.wantQueue("OLD")
		})
	}
}

// Without open units of work, checkpoints keep the log from filling.
func TestLogDoesNotFillWithoutUnits(t *testing.T) {
	for _, kind := range logKinds {
		s := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
		s.start()
		s.define("Q")
		n := len(s.loggedIDs(0))
		for range 600 {
			s.put("Q", payload(10_000))
			_, err := s.m.Get(s.ctx, "Q")
			s.must(err)
		}
		for _, id := range s.loggedIDs(n) {
			if id != "AMQ7467" && id != "AMQ7468" {
				t.Errorf("%s: %s", kind, id)
			}
		}
		s.end()
	}
}

// A prepared unit of work cannot be rolled back, so puts fail with reason 2102 once it
// fills the log. Commits and backouts still succeed, and puts resume when the unit is
// resolved.
func TestLogFullWithPreparedUnit(t *testing.T) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) {
			s := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
			s.start()
			s.define("DOUBT", "Q", "U")
			inDoubt, err := s.m.Begin("XAAPP")
			s.must(err)
			_, err = inDoubt.Put(s.ctx, "DOUBT", persistent("in doubt"))
			s.must(err)
			s.must(inDoubt.Prepare(s.ctx, []byte("of another coordinator")))
			s.clock.advance(time.Hour)
			units := make([]*Unit, 20)
			for i := range units {
				units[i], err = s.m.Begin("APP")
				s.must(err)
				_, err = units[i].Put(s.ctx, "U", persistent("u"))
				s.must(err)
			}
			put := 0
			for ; put < 1000; put++ {
				if _, err = s.m.Put(s.ctx, "Q", persistent(payload(5000))); err != nil {
					break
				}
			}
			s.wantReason(err, ResourceProblem)
			s.wantError(err, extents.ErrFull)
			// The log spans five extents of 262144 bytes, and a message uses 5750.
			if put < 150 || put > 227 {
				t.Errorf("%d messages fit", put)
			}
			for i, u := range units {
				if i%2 == 0 {
					s.must(u.Commit(s.ctx))
				} else {
					s.must(u.Backout(s.ctx))
				}
			}
			s.must(s.m.Checkpoint(s.ctx))
			if tr := s.m.Transactions(); len(tr) != 1 || !tr[0].Prepared || tr[0].Application != "XAAPP" || tr[0].Ours {
				t.Errorf("%+v", tr)
			}
			s.must(s.m.Resolve(s.ctx, s.m.Transactions()[0].Number, true))
			s.put("Q", payload(5000))
			s.wantQueue("DOUBT", "in doubt")
			if depth, err := s.m.Depth("U"); err != nil || depth != 10 {
				t.Error(depth, err)
			}
			report, err := fsys.ReadAll(s.site.Disk, fmt.Sprintf("var/mqm/errors/AMQ%05d.0.FDC", s.m.pid(0)))
			if err != nil || strings.Count(string(report), "Probe Id          :- HL010004") != 1 || !strings.Contains(string(report), "hrcE_LOG_FULL") {
				t.Errorf("%s, %v", report, err)
			}
			if all := strings.Join(s.loggedIDs(0), " "); strings.Count(all, "AMQ6709") != 1 || !strings.Contains(all, "AMQ7463 AMQ7465") || !strings.Contains(all, "AMQ7464") ||
				strings.Contains(all, "AMQ7469") {
				t.Error(all)
			}
			s.must(s.m.Crash())
			s.start()
			if depth, err := s.m.Depth("Q"); err != nil || depth != put+1 {
				t.Error(depth, put, err)
			}
		})
	}
}

// A unit of work that is larger than the log is itself rolled back with reason 2003.
func TestUnitLargerThanLog(t *testing.T) {
	for _, kind := range logKinds {
		s := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
		s.start()
		s.define("Q")
		u, err := s.m.Begin("BATCH")
		s.must(err)
		for range 1000 {
			if _, err = u.Put(s.ctx, "Q", persistent(payload(8000))); err != nil {
				break
			}
		}
		s.wantReason(err, BackedOut)
		s.must(u.Backout(s.ctx))
		s.put("Q", "small")
		s.wantQueue("Q", "small")
	}
}

func TestMessageLargerThanLog(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: smallLog(extents.Circular, extents.Manual)})
	s.start()
	s.define("Q")
	other, err := s.m.Begin("OTHER")
	s.must(err)
	_, err = other.Put(s.ctx, "Q", persistent("of another"))
	s.must(err)
	_, err = s.m.Put(s.ctx, "Q", persistent(payload(2<<20)))
	s.wantReason(err, ResourceProblem)
	s.wantError(err, extents.ErrFull)
	s.must(other.Backout(s.ctx)) // the other unit was not rolled back
	s.put("Q", payload(600_000)) // split across three extents
	s.must(s.m.Crash())
	s.start()
	if got := s.bodies("Q"); len(got) != 1 || len(got[0]) != 600_000 {
		t.Error(len(got))
	}
}

// A log kept full by an in-doubt unit of work survives any number of crashes and
// restarts. The unit can still be resolved and no message is lost.
func TestFullLogSurvivesRestarts(t *testing.T) {
	for _, kind := range logKinds {
		s := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
		s.start()
		s.define("DOUBT", "Q")
		inDoubt, err := s.m.Begin("XAAPP")
		s.must(err)
		_, err = inDoubt.Put(s.ctx, "DOUBT", persistent("in doubt"))
		s.must(err)
		s.must(inDoubt.Prepare(s.ctx, []byte("of another coordinator")))
		put := 0
		for err == nil {
			if _, err = s.m.Put(s.ctx, "Q", persistent(payload(3000))); err == nil {
				put++
			}
		}
		s.wantReason(err, ResourceProblem)
		for n := 0; n < 300 && (n < 10 || s.m.logOwner.extraExtents == 0); n++ {
			if n%2 == 0 {
				s.must(s.m.Crash())
			} else if err := s.m.End(s.ctx, EndOptions{Immediate: true}); err != nil && !errors.Is(err, extents.ErrFull) {
				t.Fatal(err)
			}
			s.reopen()
			s.start()
			s.must(s.m.Suspend(s.ctx))
			s.reopen()
			s.must(s.m.Resume(s.ctx))
		}
		if s.m.logOwner.extraExtents == 0 {
			t.Error("the log never needed an extra extent")
		}
		s.must(s.m.Resolve(s.ctx, s.m.Transactions()[0].Number, true))
		s.must(s.m.Checkpoint(s.ctx))
		s.put("Q", "goes on")
		s.wantQueue("DOUBT", "in doubt")
		if depth, err := s.m.Depth("Q"); err != nil || depth != put+1 {
			t.Error(kind, depth, put, err)
		}
		s.end()
	}
}

// An image that does not fit is rejected before it is written, which preserves the
// reserve for commits.
func TestNoLogSpaceForImage(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	s.start()
	s.define("Q", "DEEP")
	for range 110 {
		s.put("DEEP", payload(10_000))
	}
	s.must(s.m.Checkpoint(s.ctx))
	inDoubt, err := s.m.Begin("XAAPP")
	s.must(err)
	_, err = inDoubt.Put(s.ctx, "Q", persistent("in doubt"))
	s.must(err)
	s.must(inDoubt.Prepare(s.ctx, []byte("of another coordinator")))
	u, err := s.m.Begin("APP")
	s.must(err)
	_, err = u.Put(s.ctx, "Q", persistent("x"))
	s.must(err)
	n := 0
	for err == nil { // the image takes 1.1 MB of 1.3 MB
		_, err = s.m.Image(s.ctx, Selection{"queue", "DEEP"})
		n++
	}
	s.wantReason(err, ResourceProblem)
	if n > 2 {
		t.Errorf("%d images fit", n-1)
	}
	s.must(u.Commit(s.ctx))
	s.must(inDoubt.Commit(s.ctx))
	s.wantQueue("Q", "in doubt", "x")
	s.must(s.m.Crash())
	s.start()
	s.wantQueue("Q", "in doubt", "x")
}

// An automatic image that does not fit is postponed. The error log reports a full log,
// ticks succeed, and no unit of work is rolled back.
func TestAutomaticImageWaitsForSpace(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	s.start()
	s.must(s.m.AlterManager(s.ctx, map[string]string{"IMGSCHED": "AUTO", "IMGINTVL": "60"}))
	s.define("BIG", "Q")
	for range 30 { // more than the five extents hold
		s.put("BIG", payload(60_000))
	}
	u, err := s.m.Begin("APP")
	s.must(err)
	_, err = u.Put(s.ctx, "Q", persistent("of a unit of work"))
	s.must(err)
	n := len(s.loggedIDs(0))
	for range 3 {
		s.clock.advance(time.Hour)
		s.must(s.m.Tick(s.ctx))
	}
	logged := s.loggedIDs(n)
	if !slices.Contains(logged, "AMQ7463") || slices.Contains(logged, "AMQ7469") {
		t.Error(logged)
	}
	s.must(u.Commit(s.ctx))
	s.wantQueue("Q", "of a unit of work")
	s.put("Q", "and the next")
	s.end()
}

// Queues that together exceed the log are recorded one by one, with checkpoints between
// them. A single queue that exceeds it is rejected, and the error log gives the reason.
func TestImagesLargerThanLog(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	s.start()
	queues := []string{"Q1", "Q2", "Q3", "Q4"}
	s.define(queues...)
	for range 9 { // 540 kB per queue; the log holds 1.3 MB
		for _, q := range queues {
			s.put(q, payload(60_000))
		}
	}
	all, err := s.m.Image(s.ctx, Selection{Type: "queue", Name: "Q*"})
	s.must(err)
	if len(all) != 4 || slices.ContainsFunc(all, func(i Imaged) bool { return i.Outcome != Recorded }) {
		t.Errorf("%+v", all)
	}
	n := len(s.loggedIDs(0))
	for range 20 {
		s.put("Q1", payload(60_000))
	}
	_, err = s.m.Image(s.ctx, Selection{Type: "queue", Name: "Q1"})
	s.wantError(err, extents.ErrFull)
	if logged := strings.Join(s.loggedIDs(n), " "); !strings.Contains(logged, "AMQ7463 AMQ7466") {
		t.Error(logged)
	}
}

// A message that takes three quarters of the log is accepted, because its parts fill the
// extents.
func TestLongMessageInManySmallExtents(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 40, Secondary: 10, FilePages: 64}})
	s.start()
	s.must(s.m.DefineObject(s.ctx, engine.Ref{Kind: engine.Queue, Name: "Q"}, map[string]string{"MAXMSGL": "104857600"}))
	s.must(s.m.AlterManager(s.ctx, map[string]string{"MAXMSGL": "104857600"}))
	s.put("Q", payload(10_485_760))
	s.must(s.m.Crash())
	s.reopen()
	s.start()
	if got := s.bodies("Q"); len(got) != 1 || len(got[0]) != 10_485_760 {
		t.Errorf("%d messages", len(got))
	}
}
