package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// newPinnedFixture returns a busy queue manager with three segments and its restart point
// pinned in the first.
func newPinnedFixture(t *testing.T) *fixture {
	t.Helper()
	s := newBusyFixture(t)
	for range 2 {
		s.must(s.e.Rotate(t.Context()))
		s.put("A", "4+")
	}
	if restartPoint := s.e.Status().Marks.Restart; s.segmentAt(restartPoint.LSN) != s.platform.segments[0].Name {
		t.Fatalf("the restart point is at %s", restartPoint.LSN)
	}
	return s
}

func (s *fixture) checkUnchanged(before snapshot) {
	s.t.Helper()
	if diff := cmp.Diff(before, s.snapshot()); diff != "" {
		s.t.Fatal(diff)
	}
}

// Resume opens only the current segment and, if one is listed, the next, to see whether
// it was started.
func TestResumeOpensOneSegment(t *testing.T) {
	for _, ended := range []bool{false, true} {
		s := newPinnedFixture(t)
		before := s.snapshot()
		s.must(s.e.Suspend(t.Context()))
		want := []string{s.platform.segments[2].Name}
		if ended {
			_, err := s.platform.Next(t.Context())
			s.must(err)
			want = append(want, s.platform.segments[3].Name)
		}
		s.platform.opened = nil
		s.must(s.resume())
		if got := slices.Compact(slices.Sorted(slices.Values(s.platform.opened))); !slices.Equal(got, want) {
			t.Errorf("opened %q, want %q", got, want)
		}
		s.checkUnchanged(before)
		s.put("A", "5")
		if now := s.e.Status().Segment.Name; now != want[len(want)-1] {
			t.Errorf("goes on in %s, want %q", now, want)
		}
		s.restart()
		s.wantMessages("A", "1", "2", "3", "4", "4+", "4+", "5")
	}
}

// As with a running queue manager, the loss of a required segment during a suspension is
// noticed only at the next start.
func TestNeededSegmentLostWhileSuspended(t *testing.T) {
	lose := map[string]func(s *fixture, first wal.Segment, restartPoint wal.LSN) (restore func()){
		"deleted": func(s *fixture, first wal.Segment, _ wal.LSN) func() { return s.removeFile(first.Name) },
		"not listed": func(s *fixture, first wal.Segment, _ wal.LSN) func() {
			s.platform.segments = slices.Delete(s.platform.segments, 0, 1)
			return func() { s.platform.segments = slices.Insert(s.platform.segments, 0, first) }
		},
		"damaged": func(s *fixture, first wal.Segment, restartPoint wal.LSN) func() {
			flip := func() { s.modifyFile(first.Name, func(b []byte) { b[recordsOffset+restartPoint-first.Start] ^= 1 }) }
			flip()
			return flip
		},
	}
	for name, lose := range lose {
		t.Run(name, func(t *testing.T) {
			s := newPinnedFixture(t)
			before := s.snapshot()
			first, restartPoint := s.platform.segments[0], before.Marks.Restart.LSN
			s.must(s.e.Suspend(t.Context()))
			restore := lose(s, first, restartPoint)
			s.must(s.resume())
			s.checkUnchanged(before)
			s.must(s.e.Rotate(t.Context()))
			s.put("A", "5")
			_, err := s.e.Checkpoint(t.Context())
			s.must(err)
			s.crash()
			var logErr *LogError
			_, err = s.start()
			if !errors.As(err, &logErr) || logErr.Purpose != ForRestart || logErr.From.LSN != restartPoint {
				t.Fatalf("started without %s: %v", first.Name, err)
			}
			if name != "not listed" && (logErr.Segment != first.Name || errors.Is(err, fs.ErrNotExist) != (name == "deleted")) {
				t.Errorf("%v", err)
			}
			restore()
			_, err = s.start()
			s.must(err)
			s.wantMessages("A", "1", "2", "3", "4", "4+", "4+", "5")
		})
	}
}

// A lost segment does not affect the restart if a checkpoint first moves the restart
// point past it.
func TestRestartPointMovesPastLostSegment(t *testing.T) {
	s := newPinnedFixture(t)
	s.must(s.e.Suspend(t.Context()))
	for _, seg := range s.platform.segments[:2] {
		s.removeFile(seg.Name)
	}
	s.must(s.resume())
	for _, info := range s.e.Units() {
		u, err := s.e.Unit(info.ID)
		s.must(err)
		s.must(u.Commit(t.Context()))
	}
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	s.restart()
	s.wantMessages("A", "2", "3", "4", "4+", "4+")
	s.wantMessages("B", "5", "6", "7")
	var logErr *LogError
	if _, err := s.e.Rebuild(t.Context(), Ref{Queue, "D"}); !errors.As(err, &logErr) || logErr.Purpose != ForRebuild {
		t.Errorf("recovered without its log: %v", err)
	}
}

// Resume fails if the current segment is missing, unlisted or damaged, and works once it
// is restored.
func TestResumeNeedsCurrentSegment(t *testing.T) {
	s := newPinnedFixture(t)
	before := s.snapshot()
	for range 2 { // the second time no record has been written since
		s.must(s.e.Suspend(t.Context()))
		s.must(s.resume())
	}
	end := s.e.Status().End
	s.must(s.e.Suspend(t.Context()))
	list, last := s.platform.segments, s.platform.segments[2].Name
	content, err := s.disk.Contents(last)
	s.must(err)
	damages := map[string]func(){
		"deleted":        func() { s.removeFile(last) },
		"not listed":     func() { s.platform.segments = list[:2] },
		"header erased":  func() { s.modifyFile(last, func(b []byte) { copy(b, make([]byte, 512)) }) },
		"records erased": func() { s.modifyFile(last, func(b []byte) { clear(b[recordsOffset+16:]) }) },
		"short":          func() { s.disk.Put(last, content[:recordsOffset]) },
	}
	for name, damage := range damages {
		damage()
		var logErr *LogError
		err := s.resume()
		if !errors.As(err, &logErr) || logErr.Segment != last || errors.Is(err, ErrNotSuspended) {
			t.Fatalf("%s: %v", name, err)
		}
		if gone := name == "deleted" || name == "not listed"; gone != errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v", name, err)
		}
		s.platform.segments = list
		s.disk.Put(last, slices.Clone(content))
	}
	// A log with additional data is not the suspended log.
	s.modifyFile(last, func(b []byte) { b[recordsOffset+end-list[2].Start] = 1 })
	if err := s.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("resume with data after the end of the log: %v", err)
	}
	s.disk.Put(last, content)
	s.must(s.resume())
	s.checkUnchanged(before)
}

// Resume detects damage to the last record. Earlier damage is detected by the next start
// that needs the record.
func TestLogDamagedWhileSuspended(t *testing.T) {
	testrun.Checks(t, 30, 300)
	rapid.Check(t, func(rt *rapid.T) {
		v := drawVersionedHistory(t, rt)
		before, restartPoint, last := v.snapshot(), v.e.control.restart.LSN, v.e.Status().Segment.Name
		v.must(v.e.Suspend(t.Context()))
		all := v.recordLocations()
		rec, end := rapid.SampledFrom(all).Draw(rt, "record"), all[len(all)-1]
		cut := rapid.Bool().Draw(rt, "cut")
		offset := rec.offset + rapid.IntRange(0, int(rec.next-rec.at)-1).Draw(rt, "byte")
		v.modifyFile(rec.segment, func(b []byte) {
			if cut {
				clear(b[offset:])
			} else {
				b[offset] ^= 1
			}
		})
		var damaged *LogError
		err := v.resume()
		if rec.segment == last && (cut || rec.at == end.at) {
			if !errors.As(err, &damaged) || damaged.Segment != last || damaged.At != end.at {
				v.fail("the end at %s is damaged: %v", end.at, err)
			}
			return
		}
		v.must(err)
		v.checkUnchanged(before)
		v.crash()
		report, err := v.start()
		switch needed := cut && rec.segment == v.segmentAt(restartPoint); {
		case rec.at < restartPoint && !needed:
			v.must(err)
			v.checkRestarted(report, []model{v.model})
		case !errors.As(err, &damaged) || damaged.Segment != rec.segment || rec.at >= restartPoint && damaged.Offset != int64(rec.offset):
			v.fail("record at %s of %s is wrong, the restart point is %s: %v", rec.at, rec.segment, restartPoint, err)
		}
	})
}

func (s *fixture) contents(name string) string {
	s.t.Helper()
	b, err := s.disk.Contents("qm/" + name)
	s.must(err)
	return string(b)
}

// A suspension saves only the differences from the queue file, and the next checkpoint
// hardens them.
func TestSuspensionSavesOnlyDifferences(t *testing.T) {
	s := newFixture(t, 1<<20)
	s.define("A")
	const hardened, later = "hardened", "put later"
	var want []string
	for i := range 200 {
		s.put("A", hardened)
		s.putNonPersistent(nil, "A", fmt.Sprint(i))
		want = append(want, hardened, fmt.Sprint(i))
	}
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	s.must(s.e.Alter(t.Context(), Ref{Queue, "A"}, map[string]string{"GET": "DISABLED"}))
	_, err = s.e.Get(t.Context(), "A")
	s.must(err)
	u := s.begin()
	for _, next := range want[1:5] {
		s.unitGet(u, "A", next)
	}
	s.put("A", later)
	want = append(want[5:], later)
	before := s.snapshot()
	for range 2 {
		s.must(s.e.Suspend(t.Context()))
		if mem := s.contents("queue-A.obj.mem"); strings.Contains(mem, hardened) || !strings.Contains(mem, later) {
			t.Errorf("memory file has %d bytes, queue file %d", len(mem), len(s.contents("queue-A.obj")))
		}
		s.must(s.resume())
		s.checkUnchanged(before)
	}
	s.wantMessages("A", want...)
	u, err = s.e.Unit(u.ID())
	s.must(err)
	s.must(u.Backout(t.Context()))
	size := len(s.contents("queue-A.obj"))
	_, err = s.e.Checkpoint(t.Context())
	s.must(err)
	if more := len(s.contents("queue-A.obj")) - size; more < 1 || more > 200 {
		t.Errorf("the file has grown by %d bytes", more)
	}
	report := s.restart()
	if o, err := s.e.Object(Ref{Queue, "A"}); err != nil || o.Depth != 200 || o.Attributes["GET"] != "DISABLED" || len(report.Damaged) != 0 {
		t.Errorf("%+v, %v", o, err)
	}
}

// A failed checkpoint leaves a trailing batch in a queue file, which Resume must ignore.
func TestSuspendAfterAFailedCheckpoint(t *testing.T) {
	s := newFixture(t, 1<<20)
	s.define("A", "B")
	s.put("A", "1")
	s.must(s.e.Define(t.Context(), Ref{"channel", "TO.B"}, nil))
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	s.put("A", "2")
	s.put("B", "3")
	s.disk.Fault(func(op crashtest.Op) error {
		if op.Kind == crashtest.Sync && op.Name == "qm/queue-B.obj" {
			return syscall.ENOSPC
		}
		return nil
	})
	size := len(s.contents("queue-B.obj"))
	if _, err := s.e.Checkpoint(t.Context()); !errors.Is(err, syscall.ENOSPC) || len(s.contents("queue-B.obj")) == size {
		t.Fatalf("the checkpoint: %v", err)
	}
	s.disk.Fault(nil)
	before := s.snapshot()
	s.must(s.e.Suspend(t.Context()))
	if len(s.contents("queue-B.obj")) == size {
		t.Fatal("the file has no trailing batch")
	}
	s.must(s.resume())
	s.checkUnchanged(before)
	_, err = s.e.Checkpoint(t.Context())
	s.must(err)
	if report := s.restart(); len(report.Damaged) != 0 {
		t.Errorf("%+v", report)
	}
	s.wantMessages("A", "1", "2")
	s.wantMessages("B", "3")
}

// Only an object whose file changed is damaged after Resume, and its uncommitted work is
// preserved.
func TestFileLostWhileSuspended(t *testing.T) {
	for name, lose := range map[string]func(s *fixture, older string){
		"deleted": func(s *fixture, _ string) { s.must(s.disk.Remove("qm/queue-B.obj")) },
		"cut":     func(s *fixture, _ string) { s.modifyFile("qm/queue-B.obj", func(b []byte) { b[len(b)-1] ^= 1 }) },
		"short":   func(s *fixture, older string) { s.disk.Put("qm/queue-B.obj", []byte(older[:len(older)-1])) },
		"older":   func(s *fixture, older string) { s.disk.Put("qm/queue-B.obj", []byte(older)) },
		"wrong object": func(s *fixture, _ string) {
			s.disk.Put("qm/queue-B.obj", []byte(s.contents("queue-A.obj")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newBusyFixture(t)
			older := s.contents("queue-B.obj")
			_, err := s.e.Checkpoint(t.Context())
			s.must(err)
			s.must(s.e.Damage(t.Context(), Ref{Queue, "A"}))
			_, err = s.e.Rebuild(t.Context(), Ref{Queue, "A"}) // its file is newer than the checkpoint
			s.must(err)
			units := s.e.Units()
			s.must(s.e.Suspend(t.Context()))
			lose(s, older)
			s.must(s.resume())
			for _, o := range s.e.Objects() {
				if o.Damaged != (o.Ref.Name != "A") {
					t.Errorf("%+v", o)
				}
			}
			recovered, err := s.e.Rebuild(t.Context(), Ref{Queue, "B"})
			if !recovered || err != nil {
				t.Fatalf("recovered %v, %v", recovered, err)
			}
			for _, info := range units {
				u, err := s.e.Unit(info.ID)
				s.must(err)
				s.must(u.Commit(t.Context()))
			}
			s.wantMessages("A", "2", "3", "4")
			s.wantMessages("B", "5", "6", "7")
			s.restart()
			s.wantMessages("B", "5", "6", "7")
		})
	}
}
