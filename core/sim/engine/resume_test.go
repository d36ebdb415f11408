package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// These tests check how Resume handles changes to the log and the files while the queue
// manager is suspended. Suspend saves a running queue manager's state to disk, so that
// Resume can continue it later without a restart.
//
// f.snapshot (see suspend_test.go) captures the state that must be preserved. The restart
// point is the log position (LSN) from which a Start would read. A segment is one file of
// the log; it is "listed" if it is in f.platform.segments, the list from which the engine
// learns which segments exist.

// newThreeSegmentFixture returns the queue manager of newBusyFixture (see
// suspend_test.go) with three log segments. An open unit of work keeps the restart point
// in the first segment. Queue A has the persistent messages "1" to "4" and two more, both
// with the body "4+". Units of work have uncommitted puts of "5" to "7" on queue B, and
// an uncommitted get of "1". Queue D is damaged.
func newThreeSegmentFixture(t *testing.T) *fixture {
	t.Helper()
	f := newBusyFixture(t)
	for range 2 {
		f.must(f.engine.Rotate(t.Context()))
		f.put("A", "4+")
	}
	if restartPoint := f.engine.Status().RecoveryPoints.Restart; f.segmentAt(restartPoint.LSN) != f.platform.segments[0].Name {
		t.Fatalf("restart point = %s, want it in the first segment", restartPoint.LSN)
	}
	return f
}

// Resume opens only the current segment. If the platform has already prepared and listed
// the next segment, Resume also opens that one, to see whether writing has begun in it.
func TestResumeOpensOneSegment(t *testing.T) {
	for _, nextListed := range []bool{false, true} {
		f := newThreeSegmentFixture(t)
		before := f.snapshot()
		f.must(f.engine.Suspend(t.Context()))
		want := []string{f.platform.segments[2].Name}
		if nextListed {
			_, err := f.platform.NextSegment(t.Context())
			f.must(err)
			want = append(want, f.platform.segments[3].Name)
		}
		f.platform.opened = nil
		f.must(f.resume())
		if got := slices.Compact(slices.Sorted(slices.Values(f.platform.opened))); !slices.Equal(got, want) {
			t.Errorf("Resume opened %q, want %q", got, want)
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
			// flip inverts one bit of the record at the restart point; a second call
			// undoes that.
			flip := func() {
				f.modifyFile(first.Name, func(b []byte) { b[firstRecordOffset+restartPoint-first.Start] ^= 1 })
			}
			flip()
			return flip
		},
	}
	for name, lose := range losses {
		t.Run(name, func(t *testing.T) {
			f := newThreeSegmentFixture(t)
			before := f.snapshot()
			first, restartPoint := f.platform.segments[0], before.RecoveryPoints.Restart.LSN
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
				t.Fatalf("start without %s: got %v, want a LogError from the restart point", first.Name, err)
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
	f := newThreeSegmentFixture(t)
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
		t.Errorf("media recovery of D without its log: got %v, want a LogError", err)
	}
}

// Resume fails if the current segment is missing, unlisted or damaged, and works once it
// is restored.
func TestResumeNeedsCurrentSegment(t *testing.T) {
	f := newThreeSegmentFixture(t)
	before := f.snapshot()
	for range 2 { // the second suspension follows a Resume with no record written in between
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
		"records erased": func() { f.modifyFile(last, func(b []byte) { clear(b[firstRecordOffset+16:]) }) },
		"truncated":      func() { f.disk.Put(last, content[:firstRecordOffset]) },
	}
	for name, damage := range damages {
		damage()
		var logErr *LogError
		err := f.resume()
		if !errors.As(err, &logErr) || logErr.Segment != last || errors.Is(err, ErrNotSuspended) {
			t.Fatalf("segment %s: Resume returned %v, want a LogError that names the segment", name, err)
		}
		if gone := name == "deleted" || name == "not listed"; gone != errors.Is(err, fs.ErrNotExist) {
			t.Errorf("segment %s: Resume returned %v, want fs.ErrNotExist only for a missing segment", name, err)
		}
		f.platform.segments = list
		f.disk.Put(last, slices.Clone(content))
	}
	// Data after the recorded end of the log means that the state saved by Suspend is out
	// of date.
	f.modifyFile(last, func(b []byte) { b[firstRecordOffset+end-list[2].Start] = 1 })
	if err := f.resume(); !errors.Is(err, ErrNotSuspended) {
		t.Fatalf("Resume with data after the end of the log: got %v, want ErrNotSuspended", err)
	}
	f.disk.Put(last, content)
	f.must(f.resume())
	f.checkUnchanged(before)
}

// Resume detects damage to the last log record. Earlier damage is detected by the next
// start that needs the record. The log is written by random operations (see
// logdamage_test.go); a random record is then truncated or has a bit flipped.
func TestLogDamagedWhileSuspended(t *testing.T) {
	testrun.Checks(t, 30, 300)
	rapid.Check(t, func(rt *rapid.T) {
		written := drawVersionedHistory(t, rt)
		before, restartPoint, lastSegment := written.snapshot(), written.engine.control.restart.LSN, written.engine.Status().Segment.Name
		written.must(written.engine.Suspend(t.Context()))
		all := written.recordLocations()
		rec, lastRecord := rapid.SampledFrom(all).Draw(rt, "record"), all[len(all)-1]
		truncate := rapid.Bool().Draw(rt, "truncate")
		offset := rec.offset + rapid.IntRange(0, int(rec.next-rec.lsn)-1).Draw(rt, "byte")
		written.modifyFile(rec.segment, func(b []byte) {
			if truncate {
				clear(b[offset:])
			} else {
				b[offset] ^= 1
			}
		})
		var logErr *LogError
		err := written.resume()
		// Truncating any record of the last segment also erases the last record.
		if rec.segment == lastSegment && (truncate || rec.lsn == lastRecord.lsn) {
			if !errors.As(err, &logErr) || logErr.Segment != lastSegment || logErr.At != lastRecord.lsn {
				written.fail("last record, at %s, is damaged: Resume returned %v, want a LogError at that record", lastRecord.lsn, err)
			}
			return
		}
		written.must(err)
		written.checkUnchanged(before)
		written.crash()
		report, err := written.start()
		switch restartPointErased := truncate && rec.segment == written.segmentAt(restartPoint); {
		case rec.lsn < restartPoint && !restartPointErased: // a restart does not read the damaged record
			written.must(err)
			written.checkRestarted(report, []model{written.model})
		case !errors.As(err, &logErr) || logErr.Segment != rec.segment || rec.lsn >= restartPoint && logErr.Offset != int64(rec.offset):
			written.fail("corrupted record at %s in %s, restart point %s: start returned %v, want a LogError at that record", rec.lsn, rec.segment, restartPoint, err)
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
	const checkpointed, later = "hardened", "put later"
	var want []string
	for i := range 200 {
		f.put("A", checkpointed)
		f.putNonPersistent(nil, "A", fmt.Sprint(i))
		want = append(want, checkpointed, fmt.Sprint(i))
	}
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	f.must(f.engine.Alter(t.Context(), Ref{Queue, "A"}, map[string]string{"GET": "DISABLED"}))
	_, err = f.engine.Get(t.Context(), "A")
	f.must(err)
	u := f.begin()
	for _, next := range want[1:5] {
		f.getInUnit(u, "A", next)
	}
	f.put("A", later)
	want = append(want[5:], later)
	before := f.snapshot()
	for range 2 {
		f.must(f.engine.Suspend(t.Context()))
		if mem := f.contents("queue-A.obj.mem"); strings.Contains(mem, checkpointed) || !strings.Contains(mem, later) {
			t.Errorf("memory file (%d bytes; queue file %d bytes) must hold only the body put after the checkpoint", len(mem), len(f.contents("queue-A.obj")))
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
		t.Errorf("the queue file grew by %d bytes, want 1 to 200", growth)
	}
	report := f.restart()
	if o, err := f.engine.Object(Ref{Queue, "A"}); err != nil || o.Depth != 200 || o.Attributes["GET"] != "DISABLED" || len(report.Damaged) != 0 {
		t.Errorf("queue A after the restart = %+v, %v; want 200 messages, GET=DISABLED and no damage", o, err)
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
		t.Fatalf("checkpoint with a failing sync: got %v, want ENOSPC and a longer queue file", err)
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
		t.Errorf("restart report = %+v, want no damage", report)
	}
	f.wantMessages("A", "1", "2")
	f.wantMessages("B", "3")
}

// If a queue's file is lost or changed during a suspension, Resume marks only that queue
// (B) as damaged, and its uncommitted work is preserved. Queue D is already damaged in
// the fixture. The argument older is the content of B's file before the last checkpoint.
func TestFileLostWhileSuspended(t *testing.T) {
	for name, lose := range map[string]func(f *fixture, older string){
		"deleted":                  func(f *fixture, _ string) { f.must(f.disk.Remove("qm/queue-B.obj")) },
		"last byte changed":        func(f *fixture, _ string) { f.modifyFile("qm/queue-B.obj", func(b []byte) { b[len(b)-1] ^= 1 }) },
		"older version, truncated": func(f *fixture, older string) { f.disk.Put("qm/queue-B.obj", []byte(older[:len(older)-1])) },
		"older version":            func(f *fixture, older string) { f.disk.Put("qm/queue-B.obj", []byte(older)) },
		"file of another queue": func(f *fixture, _ string) {
			f.disk.Put("qm/queue-B.obj", []byte(f.contents("queue-A.obj")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newBusyFixture(t)
			older := f.contents("queue-B.obj")
			_, err := f.engine.Checkpoint(t.Context())
			f.must(err)
			f.must(f.engine.Damage(t.Context(), Ref{Queue, "A"}))
			_, err = f.engine.RecoverObject(t.Context(), Ref{Queue, "A"}) // makes the file of A newer than the checkpoint, which Resume must accept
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
				t.Fatalf("RecoverObject = %v, %v; want true, nil", recovered, err)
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
