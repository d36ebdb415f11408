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

// newMultiSegmentFixture returns a queue manager whose log has several segments before
// and after its last checkpoint.
func newMultiSegmentFixture(t *testing.T) *fixture {
	t.Helper()
	s := newFixture(t, 16<<10)
	s.define("A", "B")
	for range 3 {
		s.put("A", strings.Repeat("a", 6000), strings.Repeat("b", 6000))
	}
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	for range 3 {
		s.put("B", strings.Repeat("c", 6000), strings.Repeat("d", 6000))
	}
	return s
}

func TestRestartOpensOnlyRequiredSegments(t *testing.T) {
	s := newMultiSegmentFixture(t)
	restartPoint := s.e.Status().Marks.Restart
	first := s.segmentAt(restartPoint.LSN)
	var want []string
	for _, seg := range s.platform.segments {
		if seg.Name >= first {
			want = append(want, seg.Name)
		}
	}
	report := s.restart()
	if !slices.Equal(s.platform.opened, want) || len(want) < 2 || len(want) == len(s.platform.segments) {
		t.Errorf("opened %q, want %q of %d", s.platform.opened, want, len(s.platform.segments))
	}
	if report.From != restartPoint {
		t.Errorf("began at %v, the restart point is %v", report.From, restartPoint)
	}
}

func TestOpenUnitPinsRestartPoint(t *testing.T) {
	s := newFixture(t, 16<<10)
	s.define("A", "B")
	u := s.begin()
	s.unitPut(u, "A", "long")
	first := s.e.Units()[0].First
	for range 6 {
		s.put("B", strings.Repeat("b", 6000))
	}
	m, err := s.e.Checkpoint(t.Context())
	s.must(err)
	if m.Restart != first || m.Checkpoint.LSN <= first.LSN {
		t.Fatalf("recovery points %+v, the unit of work began at %+v", m, first)
	}
	s.must(u.Commit(t.Context()))
	if now := s.e.Status().Marks.Restart; now != first {
		t.Errorf("the restart point moved to %v without a checkpoint", now)
	}
	s.restart()
	s.wantMessages("A", "long")
	if now := s.e.Status().Marks.Restart; now.LSN <= m.Checkpoint.LSN {
		t.Errorf("the restart point is still %v", now)
	}
}

func TestNeededSegmentMissing(t *testing.T) {
	s := newMultiSegmentFixture(t)
	restartPoint := s.e.Status().Marks.Restart
	needed := s.segmentAt(restartPoint.LSN)
	s.crash()
	restore := s.removeFile(needed)
	_, err := s.start()
	var missing *LogError
	if !errors.As(err, &missing) || !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("started without a needed segment: %v", err)
	}
	if missing.Purpose != ForRestart || missing.From != restartPoint || missing.Segment != needed || missing.Object != (Ref{}) {
		t.Errorf("%+v, want segment %s from %v", missing, needed, restartPoint)
	}
	restore()
	_, err = s.start()
	s.must(err)
	if n := len(s.bodies("A")) + len(s.bodies("B")); n != 12 {
		t.Errorf("%d messages", n)
	}
}

func TestSegmentListStartsAfterRestartPoint(t *testing.T) {
	s := newMultiSegmentFixture(t)
	list := s.platform.segments
	s.crash()
	s.platform.segments = list[len(list)-1:]
	_, err := s.start()
	var missing *LogError
	if !errors.As(err, &missing) || missing.Segment != s.platform.segments[0].Name {
		t.Fatalf("got %v", err)
	}
	s.platform.segments = list
	_, err = s.start()
	s.must(err)
}

// A flipped byte in a required segment stops the restart with its segment and offset. In
// an older segment it goes unnoticed.
func TestFlippedByte(t *testing.T) {
	s := newMultiSegmentFixture(t)
	restartPoint := s.e.Status().Marks.Restart
	s.crash()
	flip := func(name string, at int) (restore func()) {
		content, err := s.disk.Contents(name)
		s.must(err)
		corrupt := slices.Clone(content)
		corrupt[at] ^= 4
		s.disk.Put(name, corrupt)
		return func() { s.disk.Put(name, content) }
	}
	last := s.platform.segments[len(s.platform.segments)-2]
	const at = 8192 + 3000 // inside its first record
	restore := flip(last.Name, at)
	_, err := s.start()
	var damaged *LogError
	if !errors.As(err, &damaged) || damaged.Segment != last.Name || damaged.Offset > at || damaged.Offset < 8192 || damaged.At != last.Start {
		t.Fatalf("got %v", err)
	}
	restore()
	if first := s.platform.segments[0].Name; first != s.segmentAt(restartPoint.LSN) {
		flip(first, at)
	} else {
		t.Fatal("every segment is needed")
	}
	_, err = s.start()
	s.must(err)
}

func TestMediaRecovery(t *testing.T) {
	s := newFixture(t, 16<<10)
	a := Ref{Queue, "A"}
	s.define("A", "B")
	s.put("A", "1", "2", "3")
	open, prepared := s.begin(), s.begin()
	s.unitGet(open, "A", "1")
	s.unitPut(open, "A", "4")
	s.unitGet(prepared, "A", "2")
	s.must(prepared.Prepare(t.Context(), nil))
	s.must(s.e.Image(t.Context(), a))
	s.put("A", "5")
	s.unitPut(open, "A", "6")
	s.must(s.e.Damage(t.Context(), a))
	if _, err := s.e.Get(t.Context(), "A"); !errors.Is(err, ErrDamaged) {
		t.Fatalf("get from a damaged queue: %v", err)
	}
	for _, want := range []bool{true, false} {
		if recovered, err := s.e.Rebuild(t.Context(), a); err != nil || recovered != want {
			t.Fatalf("recovered %v, %v", recovered, err)
		}
	}
	s.wantMessages("A", "3", "5")
	s.must(open.Commit(t.Context()))
	s.wantMessages("A", "3", "4", "5", "6")
	s.restart()
	s.wantMessages("A", "3", "4", "5", "6")
	u, err := s.e.Unit(prepared.ID())
	s.must(err)
	s.must(u.Backout(t.Context()))
	s.wantMessages("A", "2", "3", "4", "5", "6")
}

// If the recovered file cannot be written, the object stays damaged.
func TestMediaRecoveryDiskFull(t *testing.T) {
	s := newFixture(t, 16<<10)
	a := Ref{Queue, "A"}
	s.define("A")
	s.put("A", "1")
	s.must(s.e.Damage(t.Context(), a))
	s.disk.Limit(1)
	if recovered, err := s.e.Rebuild(t.Context(), a); recovered || !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("recovered %v, %v", recovered, err)
	}
	if o, err := s.e.Object(a); err != nil || !o.Damaged {
		t.Errorf("%+v, %v", o, err)
	}
	s.disk.Limit(0)
	if recovered, err := s.e.Rebuild(t.Context(), a); !recovered || err != nil {
		t.Fatalf("recovered %v, %v", recovered, err)
	}
	s.wantMessages("A", "1")
}

// Without the segment at the media recovery point, a restart works but media recovery
// fails until it is restored.
func TestImageSegmentMissing(t *testing.T) {
	s := newMultiSegmentFixture(t)
	a := Ref{Queue, "A"}
	s.must(s.e.Image(t.Context(), a))
	image, err := s.e.Object(a)
	s.must(err)
	for range 4 {
		s.put("B", strings.Repeat("e", 9000))
	}
	_, err = s.e.Checkpoint(t.Context())
	s.must(err)
	s.must(s.e.Damage(t.Context(), a))
	needed := s.segmentAt(image.Media.LSN)
	restore := s.removeFile(needed)
	report := s.restart()
	if !slices.Equal(report.Damaged, []Ref{a}) {
		t.Errorf("damaged after the restart: %v", report.Damaged)
	}
	_, err = s.e.Rebuild(t.Context(), a)
	var missing *LogError
	if !errors.As(err, &missing) || missing.Purpose != ForRebuild || missing.Object != a || missing.Segment != needed || missing.From != image.Media {
		t.Fatalf("recovered without its image: %v", err)
	}
	restore()
	if recovered, err := s.e.Rebuild(t.Context(), a); !recovered || err != nil {
		t.Fatalf("recovered %v, %v", recovered, err)
	}
	if n := len(s.bodies("A")); n != 6 {
		t.Errorf("%d messages", n)
	}
}

// Restart and media recovery work without the segments before both recovery points.
func TestUnneededSegmentsDeleted(t *testing.T) {
	s := newMultiSegmentFixture(t)
	s.must(s.e.Image(t.Context(), Ref{Queue, "A"}, Ref{Queue, "B"}))
	for range 3 {
		s.put("A", strings.Repeat("a", 9000))
	}
	_, err := s.e.Checkpoint(t.Context())
	s.must(err)
	m := s.e.Status().Marks
	if m.Media.LSN >= m.Restart.LSN {
		t.Fatalf("recovery points %+v", m)
	}
	s.crash()
	oldestNeeded, deleted := s.segmentAt(m.Media.older(m.Restart).LSN), 0
	for _, seg := range s.platform.segments {
		if seg.Name < oldestNeeded {
			s.must(s.disk.Remove(seg.Name))
			deleted++
		}
	}
	report, err := s.start()
	s.must(err)
	if deleted == 0 || len(report.Damaged) != 0 || !slices.IsSorted(s.platform.opened) || s.platform.opened[0] < oldestNeeded {
		t.Errorf("%d segments gone, opened %q, %+v", deleted, s.platform.opened, report)
	}
	for _, queue := range []string{"A", "B"} {
		before := s.bodies(queue)
		s.must(s.e.Damage(t.Context(), Ref{Queue, queue}))
		if recovered, err := s.e.Rebuild(t.Context(), Ref{Queue, queue}); !recovered || err != nil {
			t.Errorf("%s: recovered %v, %v", queue, recovered, err)
		}
		s.wantMessages(queue, before...)
	}
}

// A start must recover a damaged queue with uncommitted persistent work, and a damaged
// queue manager object.
func TestStartRecoversRequiredObjects(t *testing.T) {
	for _, ref := range []Ref{{Queue, "A"}, {"queue-manager", "QM"}} {
		s := newFixture(t, 16<<10)
		s.must(s.e.Define(t.Context(), Ref{"queue-manager", "QM"}, map[string]string{"DEADQ": "D"}))
		s.define("A", "B")
		s.put("A", "1", "2")
		for range 4 {
			s.put("B", strings.Repeat("b", 9000))
		}
		u := s.begin()
		s.unitGet(u, "A", "1")
		_, err := s.e.Checkpoint(t.Context())
		s.must(err)
		s.must(s.e.Damage(t.Context(), ref))
		o, err := s.e.Object(ref)
		s.must(err)
		s.crash()
		restore := s.removeFile(s.segmentAt(o.Media.LSN))
		_, err = s.start()
		var missing *LogError
		if !errors.As(err, &missing) || missing.Purpose != ForRebuild || missing.Object != ref {
			t.Fatalf("started without %s: %v", ref, err)
		}
		restore()
		report, err := s.start()
		s.must(err)
		if !slices.Equal(report.Rebuilt, []Ref{ref}) || len(report.BackedOut) != 1 {
			t.Errorf("%+v", report)
		}
		s.wantMessages("A", "1", "2")
	}
}

// A log that ends before an object file's hardened LSN is damaged, even if its end looks
// clean.
func TestLogShorterThanAFile(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.define("A")
	s.put("A", "1")
	s.crash()
	old, err := s.disk.Contents(s.platform.segments[0].Name)
	s.must(err)
	control, err := s.disk.Contents("qm/control")
	s.must(err)
	_, err = s.start()
	s.must(err)
	s.put("A", "2")
	_, err = s.e.Checkpoint(t.Context())
	s.must(err)
	s.crash()
	s.disk.Put(s.platform.segments[0].Name, old)
	s.disk.Put("qm/control", control)
	_, err = s.start()
	var short *LogError
	var d *wal.Damage
	if !errors.As(err, &short) || !errors.As(err, &d) || short.Segment == "" {
		t.Fatalf("got %v", err)
	}
}

func TestLogFailureStopsEngine(t *testing.T) {
	s := newFixture(t, 64<<10)
	s.define("A")
	s.disk.Crash() // invalidates the open files
	_, err := s.e.Put(t.Context(), "A", Message{Persistent: true})
	if !errors.Is(err, ErrStopped) {
		t.Errorf("put: %v", err)
	}
	if err := s.e.End(t.Context()); !errors.Is(err, ErrStopped) {
		t.Errorf("end: %v", err)
	}
}
