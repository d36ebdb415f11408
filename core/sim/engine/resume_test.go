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

// newPinnedFixture returns the queue manager of newBusyFixture (see suspend_test.go) with
// three log segments. An open unit of work keeps the restart point in the first. Queue A
// has two further messages, both with the body "4+".
func newPinnedFixture(t *testing.T) *fixture {
	t.Helper()
	f := newBusyFixture(t)
	for range 2 {
		f.must(f.engine.Rotate(t.Context()))
		f.put("A", "4+")
	}
	if restartPoint := f.engine.Status().Marks.Restart; f.segmentAt(restartPoint.LSN) != f.platform.segments[0].Name {
		t.Fatalf("the restart point is at %s", restartPoint.LSN)
	}
	return f
}

func (f *fixture) checkUnchanged(before snapshot) {
	f.t.Helper()
	if diff := cmp.Diff(before, f.snapshot()); diff != "" {
		f.t.Fatal(diff)
	}
}

// Resume opens only the current segment and, if one is listed, the next, to see whether
// it was started.
func TestResumeOpensOneSegment(t *testing.T) {
	for _, ended := range []bool{false, true} {
		f := newPinnedFixture(t)
		before := f.snapshot()
		f.must(f.engine.Suspend(t.Context()))
		want := []string{f.platform.segments[2].Name}
		if ended {
			_, err := f.platform.NextSegment(t.Context())
			f.must(err)
			want = append(want, f.platform.segments[3].Name)
		}
		f.platform.opened = nil
		f.must(f.resume())
		if got := slices.Compact(slices.Sorted(slices.Values(f.platform.opened))); !slices.Equal(got, want) {
			t.Errorf("opened %q, want %q", got, want)
		}
		f.checkUnchanged(before)
		f.put("A", "5")
		if now := f.engine.Status().Segment.Name; now != want[len(want)-1] {
			t.Errorf("current segment is %s, want the last of %q", now, want)
		}
		f.restart()
		f.wantMessages("A", "1", "2", "3", "4", "4+", "4+", "5")
	}
}

// As with a running queue manager, the loss of a required segment during a suspension is
// noticed only at the next start.
func TestRequiredSegmentLostWhileSuspended(t *testing.T) {
	losses := map[string]func(f *fixture, first wal.Segment, restartPoint wal.LSN) (restore func()){
		"deleted": func(f *fixture, first wal.Segment, _ wal.LSN) func() { return f.removeFile(first.Name) },
		"not listed": func(f *fixture, first wal.Segment, _ wal.LSN) func() {
			f.platform.segments = slices.Delete(f.platform.segments, 0, 1)
			return func() { f.platform.segments = slices.Insert(f.platform.segments, 0, first) }
		},
		"damaged": func(f *fixture, first wal.Segment, restartPoint wal.LSN) func() {
			flip := func() { f.modifyFile(first.Name, func(b []byte) { b[recordsOffset+restartPoint-first.Start] ^= 1 }) }
			flip()
			return flip
		},
	}
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			f := newPinnedFixture(t)
			before := f.snapshot()
			first, restartPoint := f.platform.segments[0], before.Marks.Restart.LSN
			f.must(f.engine.Suspend(t.Context()))
			restore := lose(f, first, restartPoint)
			f.must(f.resume())
			f.checkUnchanged(before)
			f.must(f.engine.Rotate(t.Context()))
			f.put("A", "5")
			_, err := f.engine.Checkpoint(t.Context())
			f.must(err)
			f.crash()
			var logErr *LogError
			_, err = f.start()
			if !errors.As(err, &logErr) || logErr.Purpose != ForRestart || logErr.From.LSN != restartPoint {
				t.Fatalf("started without %s: %v", first.Name, err)
			}
			if name != "not listed" && (logErr.Segment != first.Name || errors.Is(err, fs.ErrNotExist) != (name == "deleted")) {
				t.Errorf("start error does not describe the lost segment: %v", err)
			}
			restore()
			_, err = f.start()
			f.must(err)
			f.wantMessages("A", "1", "2", "3", "4", "4+", "4+", "5")
		})
	}
}

// A lost segment does not affect the restart if a checkpoint first moves the restart
// point past it.
func TestRestartPointMovesPastLostSegment(t *testing.T) {
	f := newPinnedFixture(t)
	f.must(f.engine.Suspend(t.Context()))
	for _, seg := range f.platform.segments[:2] {
		f.removeFile(seg.Name)
	}
	f.must(f.resume())
	for _, info := range f.engine.Units() {
		u, err := f.engine.Unit(info.ID)
		f.must(err)
		f.must(u.Commit(t.Context()))
	}
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.restart()
	f.wantMessages("A", "2", "3", "4", "4+", "4+")
	f.wantMessages("B", "5", "6", "7")
	var logErr *LogError
	if _, err := f.engine.RecoverObject(t.Context(), Ref{Queue, "D"}); !errors.As(err, &logErr) || logErr.Purpose != ForMediaRecovery {
		t.Errorf("recovered without its log: %v", err)
	}
}

// Resume fails if the current segment is missing, unlisted or damaged, and works once it
// is restored.
func TestResumeNeedsCurrentSegment(t *testing.T) {
	f := newPinnedFixture(t)
	before := f.snapshot()
	for range 2 { // the second time no record has been written since
		f.must(f.engine.Suspend(t.Context()))
		f.must(f.resume())
	}
	end := f.engine.Status().End
	f.must(f.engine.Suspend(t.Context()))
	list, last := f.platform.segments, f.platform.segments[2].Name
	content, err := f.disk.Contents(last)
	f.must(err)
	damages := map[string]func(){
		"deleted":        func() { f.removeFile(last) },
		"not listed":     func() { f.platform.segments = list[:2] },
		"header erased":  func() { f.modifyFile(last, func(b []byte) { copy(b, make([]byte, 512)) }) },
		"records erased": func() { f.modifyFile(last, func(b []byte) { clear(b[recordsOffset+16:]) }) },
		"short":          func() { f.disk.Put(last, content[:recordsOffset]) },
	}
	for name, damage := range damages {
		damage()
		var logErr *LogError
		err := f.resume()
		if !errors.As(err, &logErr) || logErr.Segment != last || errors.Is(err, ErrNotSuspended) {
			t.Fatalf("%s: %v", name, err)
		}
		if gone := name == "deleted" || name == "not listed"; gone != errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v", name, err)
		}
		f.platform.segments = list
		f.disk.Put(last, slices.Clone(content))
	}
	// A log with additional data is not the suspended log.
	f.modifyFile(last, func(b []byte) { b[recordsOffset+end-list[2].Start] = 1 })
	if err := f.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("resume with data after the end of the log: %v", err)
	}
	f.disk.Put(last, content)
	f.must(f.resume())
	f.checkUnchanged(before)
}

// Resume detects damage to the last record. Earlier damage is detected by the next start
// that needs the record.
func TestLogDamagedWhileSuspended(t *testing.T) {
	testrun.Checks(t, 30, 300)
	rapid.Check(t, func(rt *rapid.T) {
		v := drawVersionedHistory(t, rt)
		before, restartPoint, last := v.snapshot(), v.engine.control.restart.LSN, v.engine.Status().Segment.Name
		v.must(v.engine.Suspend(t.Context()))
		all := v.recordLocations()
		rec, end := rapid.SampledFrom(all).Draw(rt, "record"), all[len(all)-1]
		cut := rapid.Bool().Draw(rt, "cut")
		offset := rec.offset + rapid.IntRange(0, int(rec.next-rec.lsn)-1).Draw(rt, "byte")
		v.modifyFile(rec.segment, func(b []byte) {
			if cut {
				clear(b[offset:])
			} else {
				b[offset] ^= 1
			}
		})
		var damaged *LogError
		err := v.resume()
		if rec.segment == last && (cut || rec.lsn == end.lsn) {
			if !errors.As(err, &damaged) || damaged.Segment != last || damaged.At != end.lsn {
				v.fail("the end at %s is damaged: %v", end.lsn, err)
			}
			return
		}
		v.must(err)
		v.checkUnchanged(before)
		v.crash()
		report, err := v.start()
		switch needed := cut && rec.segment == v.segmentAt(restartPoint); {
		case rec.lsn < restartPoint && !needed:
			v.must(err)
			v.checkRestarted(report, []model{v.model})
		case !errors.As(err, &damaged) || damaged.Segment != rec.segment || rec.lsn >= restartPoint && damaged.Offset != int64(rec.offset):
			v.fail("corrupted record at %s in %s, restart point %s: %v", rec.lsn, rec.segment, restartPoint, err)
		}
	})
}

// contents returns the content of a file in the queue manager's directory.
func (f *fixture) contents(name string) string {
	f.t.Helper()
	b, err := f.disk.Contents("qm/" + name)
	f.must(err)
	return string(b)
}

// Suspend writes a memory file (.obj.mem) with only the differences between a queue in
// memory and its queue file (.obj). The next checkpoint after Resume writes these
// differences to the queue file.
func TestSuspensionSavesOnlyDifferences(t *testing.T) {
	f := newFixture(t, 1<<20)
	f.define("A")
	// The first body is for messages that the checkpoint writes to the queue file, the
	// second for a message put after it.
	const hardened, later = "hardened", "put later"
	var want []string
	for i := range 200 {
		f.put("A", hardened)
		f.putNonPersistent(nil, "A", fmt.Sprint(i))
		want = append(want, hardened, fmt.Sprint(i))
	}
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.must(f.engine.Alter(t.Context(), Ref{Queue, "A"}, map[string]string{"GET": "DISABLED"}))
	_, err = f.engine.Get(t.Context(), "A")
	f.must(err)
	u := f.begin()
	for _, next := range want[1:5] {
		f.unitGet(u, "A", next)
	}
	f.put("A", later)
	want = append(want[5:], later)
	before := f.snapshot()
	for range 2 {
		f.must(f.engine.Suspend(t.Context()))
		if mem := f.contents("queue-A.obj.mem"); strings.Contains(mem, hardened) || !strings.Contains(mem, later) {
			t.Errorf("memory file has %d bytes, queue file %d", len(mem), len(f.contents("queue-A.obj")))
		}
		f.must(f.resume())
		f.checkUnchanged(before)
	}
	f.wantMessages("A", want...)
	u, err = f.engine.Unit(u.ID())
	f.must(err)
	f.must(u.Backout(t.Context()))
	size := len(f.contents("queue-A.obj"))
	_, err = f.engine.Checkpoint(t.Context())
	f.must(err)
	if growth := len(f.contents("queue-A.obj")) - size; growth < 1 || growth > 200 {
		t.Errorf("the file has grown by %d bytes", growth)
	}
	report := f.restart()
	if o, err := f.engine.Object(Ref{Queue, "A"}); err != nil || o.Depth != 200 || o.Attributes["GET"] != "DISABLED" || len(report.Damaged) != 0 {
		t.Errorf("queue A after the restart: %+v, %v", o, err)
	}
}

// A failed checkpoint leaves an extra batch of changes at the end of a queue file, which
// Resume must ignore.
func TestSuspendAfterFailedCheckpoint(t *testing.T) {
	f := newFixture(t, 1<<20)
	f.define("A", "B")
	f.put("A", "1")
	f.must(f.engine.Define(t.Context(), Ref{"channel", "TO.B"}, nil))
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.put("A", "2")
	f.put("B", "3")
	f.disk.Fault(func(op crashtest.Op) error {
		if op.Kind == crashtest.Sync && op.Name == "qm/queue-B.obj" {
			return syscall.ENOSPC
		}
		return nil
	})
	size := len(f.contents("queue-B.obj"))
	if _, err := f.engine.Checkpoint(t.Context()); !errors.Is(err, syscall.ENOSPC) || len(f.contents("queue-B.obj")) == size {
		t.Fatalf("the checkpoint: %v", err)
	}
	f.disk.Fault(nil)
	before := f.snapshot()
	f.must(f.engine.Suspend(t.Context()))
	if len(f.contents("queue-B.obj")) == size {
		t.Fatal("the file has no trailing batch")
	}
	f.must(f.resume())
	f.checkUnchanged(before)
	_, err = f.engine.Checkpoint(t.Context())
	f.must(err)
	if report := f.restart(); len(report.Damaged) != 0 {
		t.Errorf("restart report: %+v", report)
	}
	f.wantMessages("A", "1", "2")
	f.wantMessages("B", "3")
}

// If a queue's file is lost or changed during a suspension, Resume marks only that queue
// (B) as damaged, and its uncommitted work is preserved. Queue D is damaged from the
// start.
func TestFileLostWhileSuspended(t *testing.T) {
	for name, lose := range map[string]func(f *fixture, older string){
		"deleted": func(f *fixture, _ string) { f.must(f.disk.Remove("qm/queue-B.obj")) },
		"cut":     func(f *fixture, _ string) { f.modifyFile("qm/queue-B.obj", func(b []byte) { b[len(b)-1] ^= 1 }) },
		"short":   func(f *fixture, older string) { f.disk.Put("qm/queue-B.obj", []byte(older[:len(older)-1])) },
		"older":   func(f *fixture, older string) { f.disk.Put("qm/queue-B.obj", []byte(older)) },
		"wrong object": func(f *fixture, _ string) {
			f.disk.Put("qm/queue-B.obj", []byte(f.contents("queue-A.obj")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newBusyFixture(t)
			older := f.contents("queue-B.obj")
			_, err := f.engine.Checkpoint(t.Context())
			f.must(err)
			f.must(f.engine.Damage(t.Context(), Ref{Queue, "A"}))
			_, err = f.engine.RecoverObject(t.Context(), Ref{Queue, "A"}) // its file is newer than the checkpoint
			f.must(err)
			units := f.engine.Units()
			f.must(f.engine.Suspend(t.Context()))
			lose(f, older)
			f.must(f.resume())
			for _, o := range f.engine.Objects() {
				if o.Damaged != (o.Ref.Name != "A") {
					t.Errorf("want every object but A damaged, got %+v", o)
				}
			}
			recovered, err := f.engine.RecoverObject(t.Context(), Ref{Queue, "B"})
			if !recovered || err != nil {
				t.Fatalf("recovered %v, %v", recovered, err)
			}
			for _, info := range units {
				u, err := f.engine.Unit(info.ID)
				f.must(err)
				f.must(u.Commit(t.Context()))
			}
			f.wantMessages("A", "2", "3", "4")
			f.wantMessages("B", "5", "6", "7")
			f.restart()
			f.wantMessages("B", "5", "6", "7")
		})
	}
}
