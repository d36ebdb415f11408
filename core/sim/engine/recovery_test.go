package engine

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

// These tests check which log segments a restart and a media recovery need. A restart
// reads from the restart point, which a checkpoint sets. Media recovery of an object
// reads from its last media image, a copy of the object in the log. An LSN is a position
// in the log. See fixture_test.go for the helpers; the number passed to newFixture is the
// segment size in bytes.

// A restart opens exactly the segments from the restart point on.
func TestRestartOpensOnlyRequiredSegments(t *testing.T) {
	f := newMultiSegmentFixture(t)
	restartPoint := f.engine.Status().RecoveryPoints.Restart
	first := f.segmentAt(restartPoint.LSN)
	var want []string
	for _, seg := range f.platform.segments {
		if seg.Name >= first {
			want = append(want, seg.Name)
		}
	}
	report := f.restart()
	if !slices.Equal(f.platform.opened, want) || len(want) < 2 || len(want) == len(f.platform.segments) {
		t.Errorf("restart opened %q, want %q, which must be several but not all of the %d segments", f.platform.opened, want, len(f.platform.segments))
	}
	if report.From != restartPoint {
		t.Errorf("restart began reading at %v, want the restart point %v", report.From, restartPoint)
	}
}

// An open unit of work keeps the restart point at its first log record until a checkpoint
// after its commit.
func TestOpenUnitPinsRestartPoint(t *testing.T) {
	f := newFixture(t, 16<<10)
	f.define("A", "B")
	u := f.begin()
	f.putInUnit(u, "A", "long")
	first := f.engine.Units()[0].First
	for range 6 {
		f.put("B", strings.Repeat("b", 6000))
	}
	points, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	if points.Restart != first || points.Checkpoint.LSN <= first.LSN {
		t.Fatalf("recovery points = %+v, want the restart point at the unit of work's first record, %+v", points, first)
	}
	f.must(u.Commit(t.Context()))
	if now := f.engine.Status().RecoveryPoints.Restart; now != first {
		t.Errorf("the restart point moved to %v without a checkpoint", now)
	}
	f.restart()
	f.wantMessages("A", "long")
	if now := f.engine.Status().RecoveryPoints.Restart; now.LSN <= points.Checkpoint.LSN {
		t.Errorf("restart point after the restart = %v, want it past the previous checkpoint", now)
	}
}

// If the segment with the restart point is missing, a start fails with an error that
// names the segment, and succeeds once it is restored.
func TestRequiredSegmentMissing(t *testing.T) {
	f := newMultiSegmentFixture(t)
	restartPoint := f.engine.Status().RecoveryPoints.Restart
	required := f.segmentAt(restartPoint.LSN)
	f.crash()
	restore := f.removeFile(required)
	_, err := f.start()
	var missing *LogError
	if !errors.As(err, &missing) || !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("start without a required segment: got %v, want a LogError that wraps fs.ErrNotExist", err)
	}
	if missing.Purpose != ForRestart || missing.From != restartPoint || missing.Segment != required || missing.Object != (Ref{}) {
		t.Errorf("start error = %+v, want segment %s from %v", missing, required, restartPoint)
	}
	restore()
	_, err = f.start()
	f.must(err)
	if n := len(f.bodies("A")) + len(f.bodies("B")); n != 12 {
		t.Errorf("%d messages after the start, want 12", n)
	}
}

// A start fails if the platform's segment list does not reach back to the restart point.
func TestSegmentListStartsAfterRestartPoint(t *testing.T) {
	f := newMultiSegmentFixture(t)
	list := f.platform.segments
	f.crash()
	f.platform.segments = list[len(list)-1:]
	_, err := f.start()
	var missing *LogError
	if !errors.As(err, &missing) || missing.Segment != f.platform.segments[0].Name {
		t.Fatalf("start: %v, want a LogError for the oldest listed segment", err)
	}
	f.platform.segments = list
	_, err = f.start()
	f.must(err)
}

// A flipped byte in a required segment stops the restart with an error that names the
// segment and offset. In an older segment the damage goes unnoticed.
func TestFlippedByte(t *testing.T) {
	f := newMultiSegmentFixture(t)
	restartPoint := f.engine.Status().RecoveryPoints.Restart
	f.crash()
	flip := func(name string, offset int) (restore func()) {
		content, err := f.disk.Contents(name)
		f.must(err)
		corrupt := slices.Clone(content)
		corrupt[offset] ^= 4
		f.disk.Put(name, corrupt)
		return func() { f.disk.Put(name, content) }
	}
	segment := f.platform.segments[len(f.platform.segments)-2]
	const offset = firstRecordOffset + 3000 // inside its first record
	restore := flip(segment.Name, offset)
	_, err := f.start()
	var damaged *LogError
	if !errors.As(err, &damaged) || damaged.Segment != segment.Name || damaged.Offset > offset || damaged.Offset < firstRecordOffset || damaged.At != segment.Start {
		t.Fatalf("start: %v, want a LogError at the flipped byte", err)
	}
	restore()
	if first := f.platform.segments[0].Name; first != f.segmentAt(restartPoint.LSN) {
		flip(first, offset)
	} else {
		t.Fatal("every segment is needed")
	}
	_, err = f.start()
	f.must(err)
}

// Media recovery restores a damaged queue from its media image and the later log,
// including the changes of an open and of a prepared unit of work.
func TestMediaRecovery(t *testing.T) {
	f := newFixture(t, 16<<10)
	a := Ref{Queue, "A"}
	f.define("A", "B")
	f.put("A", "1", "2", "3")
	open, prepared := f.begin(), f.begin()
	f.getInUnit(open, "A", "1")
	f.putInUnit(open, "A", "4")
	f.getInUnit(prepared, "A", "2")
	f.must(prepared.Prepare(t.Context(), nil))
	f.must(f.engine.RecordImages(t.Context(), a))
	f.put("A", "5")
	f.putInUnit(open, "A", "6")
	f.must(f.engine.Damage(t.Context(), a))
	if _, err := f.engine.Get(t.Context(), "A"); !errors.Is(err, ErrDamaged) {
		t.Fatalf("get from a damaged queue: got %v, want ErrDamaged", err)
	}
	// The second call finds the queue undamaged and does nothing.
	for _, want := range []bool{true, false} {
		if recovered, err := f.engine.RecoverObject(t.Context(), a); err != nil || recovered != want {
			t.Fatalf("RecoverObject = %v, %v; want %v, nil", recovered, err, want)
		}
	}
	f.wantMessages("A", "3", "5")
	f.must(open.Commit(t.Context()))
	f.wantMessages("A", "3", "4", "5", "6")
	f.restart()
	f.wantMessages("A", "3", "4", "5", "6")
	u, err := f.engine.Unit(prepared.ID())
	f.must(err)
	f.must(u.Backout(t.Context()))
	f.wantMessages("A", "2", "3", "4", "5", "6")
}

// If the recovered file cannot be written, the object stays damaged.
func TestMediaRecoveryDiskFull(t *testing.T) {
	f := newFixture(t, 16<<10)
	a := Ref{Queue, "A"}
	f.define("A")
	f.put("A", "1")
	f.must(f.engine.Damage(t.Context(), a))
	f.disk.Limit(1) // a capacity of one byte: the disk is full
	if recovered, err := f.engine.RecoverObject(t.Context(), a); recovered || !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("RecoverObject on a full disk = %v, %v; want ENOSPC", recovered, err)
	}
	if o, err := f.engine.Object(a); err != nil || !o.Damaged {
		t.Errorf("queue A after the failed recovery = %+v, %v; want it damaged", o, err)
	}
	f.disk.Limit(0) // no limit
	if recovered, err := f.engine.RecoverObject(t.Context(), a); !recovered || err != nil {
		t.Fatalf("RecoverObject = %v, %v; want true, nil", recovered, err)
	}
	f.wantMessages("A", "1")
}

// Without the segment that holds a queue's media image, a restart works, but media
// recovery of the queue fails until the segment is restored.
func TestImageSegmentMissing(t *testing.T) {
	f := newMultiSegmentFixture(t)
	a := Ref{Queue, "A"}
	f.must(f.engine.RecordImages(t.Context(), a))
	queue, err := f.engine.Object(a)
	f.must(err)
	for range 4 {
		f.put("B", strings.Repeat("e", 9000))
	}
	_, err = f.engine.Checkpoint(t.Context())
	f.must(err)
	f.must(f.engine.Damage(t.Context(), a))
	required := f.segmentAt(queue.Media.LSN)
	restore := f.removeFile(required)
	report := f.restart()
	if !slices.Equal(report.Damaged, []Ref{a}) {
		t.Errorf("damaged objects after the restart = %v, want queue A", report.Damaged)
	}
	_, err = f.engine.RecoverObject(t.Context(), a)
	var missing *LogError
	if !errors.As(err, &missing) || missing.Purpose != ForMediaRecovery || missing.Object != a || missing.Segment != required || missing.From != queue.Media {
		t.Fatalf("media recovery without the image's segment: got %v, want a LogError that names the segment", err)
	}
	restore()
	if recovered, err := f.engine.RecoverObject(t.Context(), a); !recovered || err != nil {
		t.Fatalf("RecoverObject = %v, %v; want true, nil", recovered, err)
	}
	if n := len(f.bodies("A")); n != 6 {
		t.Errorf("%d messages after media recovery, want 6", n)
	}
}

// Restart and media recovery still work after deleting the segments that are older than
// both recovery points.
func TestUnneededSegmentsDeleted(t *testing.T) {
	f := newMultiSegmentFixture(t)
	f.must(f.engine.RecordImages(t.Context(), Ref{Queue, "A"}, Ref{Queue, "B"}))
	for range 3 {
		f.put("A", strings.Repeat("a", 9000))
	}
	_, err := f.engine.Checkpoint(t.Context())
	f.must(err)
	points := f.engine.Status().RecoveryPoints
	if points.Media.LSN >= points.Restart.LSN {
		t.Fatalf("recovery points = %+v, want the media recovery point before the restart point", points)
	}
	f.crash()
	oldestRequired, deleted := f.segmentAt(points.Media.older(points.Restart).LSN), 0
	for _, seg := range f.platform.segments {
		if seg.Name < oldestRequired {
			f.must(f.disk.Remove(seg.Name))
			deleted++
		}
	}
	report, err := f.start()
	f.must(err)
	if deleted == 0 || len(report.Damaged) != 0 || !slices.IsSorted(f.platform.opened) || f.platform.opened[0] < oldestRequired {
		t.Errorf("%d segments deleted, opened %q, report %+v; want some deleted, only the others opened, and no damage", deleted, f.platform.opened, report)
	}
	for _, queue := range []string{"A", "B"} {
		before := f.bodies(queue)
		f.must(f.engine.Damage(t.Context(), Ref{Queue, queue}))
		if recovered, err := f.engine.RecoverObject(t.Context(), Ref{Queue, queue}); !recovered || err != nil {
			t.Errorf("RecoverObject(%s) = %v, %v; want true, nil", queue, recovered, err)
		}
		f.wantMessages(queue, before...)
	}
}

// Two kinds of damaged object must be recovered during a start: a queue with uncommitted
// persistent work, and the queue manager object. The start therefore fails while the log
// for that recovery is missing.
func TestStartRecoversRequiredObjects(t *testing.T) {
	for _, ref := range []Ref{{Queue, "A"}, {"queue-manager", "QM"}} {
		f := newFixture(t, 16<<10)
		f.must(f.engine.Define(t.Context(), Ref{"queue-manager", "QM"}, map[string]string{"DEADQ": "D"}))
		f.define("A", "B")
		f.put("A", "1", "2")
		for range 4 {
			f.put("B", strings.Repeat("b", 9000))
		}
		u := f.begin()
		f.getInUnit(u, "A", "1")
		_, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		f.must(f.engine.Damage(t.Context(), ref))
		o, err := f.engine.Object(ref)
		f.must(err)
		f.crash()
		restore := f.removeFile(f.segmentAt(o.Media.LSN))
		_, err = f.start()
		var missing *LogError
		if !errors.As(err, &missing) || missing.Purpose != ForMediaRecovery || missing.Object != ref {
			t.Fatalf("start without the log for %s: got %v, want a LogError for its media recovery", ref, err)
		}
		restore()
		report, err := f.start()
		f.must(err)
		if !slices.Equal(report.Recovered, []Ref{ref}) || len(report.BackedOut) != 1 {
			t.Errorf("start report = %+v, want the object recovered and one unit of work backed out", report)
		}
		f.wantMessages("A", "1", "2")
	}
}

// An object file records the log position up to which it is current. A log that ends
// before that position is damaged, even if its end looks clean.
func TestLogShorterThanObjectFile(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A")
	f.put("A", "1")
	f.crash()
	oldLog, err := f.disk.Contents(f.platform.segments[0].Name)
	f.must(err)
	oldControl, err := f.disk.Contents("qm/control")
	f.must(err)
	_, err = f.start()
	f.must(err)
	f.put("A", "2")
	_, err = f.engine.Checkpoint(t.Context())
	f.must(err)
	f.crash()
	// Put back the older log and control file, but keep the queue's newer file.
	f.disk.Put(f.platform.segments[0].Name, oldLog)
	f.disk.Put("qm/control", oldControl)
	_, err = f.start()
	var logErr *LogError
	var damage *wal.DamageError
	if !errors.As(err, &logErr) || !errors.As(err, &damage) || logErr.Segment == "" {
		t.Fatalf("start: %v, want a LogError that names the segment", err)
	}
}

// After a write to the log fails, the engine is stopped and rejects further calls.
func TestLogFailureStopsEngine(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A")
	f.disk.Crash() // invalidates the open files
	_, err := f.engine.Put(t.Context(), "A", Message{Persistent: true})
	if !errors.Is(err, ErrStopped) {
		t.Errorf("put: got %v, want ErrStopped", err)
	}
	if err := f.engine.End(t.Context()); !errors.Is(err, ErrStopped) {
		t.Errorf("End: got %v, want ErrStopped", err)
	}
}
