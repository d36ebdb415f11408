package logsize_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// A simulated log of the calculated size never fills and never needs a secondary file,
// even at a constant peak rate with back-to-back long units of work.
func TestCalculatedSizeSustainsLoad(t *testing.T) {
	testrun.Checks(t, 30, 300)
	rapid.Check(t, func(t *rapid.T) {
		load := drawLoad(t)
		size, err := logsize.Calculate(load)
		if err != nil {
			t.Fatal(err)
		}
		s := newLogDriver(t, load, size)
		s.run(t, 3*(load.Longest+s.size.Checkpoint)+2*load.Images)
		if s.maxRestartExtents > size.Primary {
			t.Errorf("a restart needed %d extents, but there are %d primary files: %+v", s.maxRestartExtents, size.Primary, size)
		}
	})
}

// drawLoad generates a small workload, with limits that allow one-page files.
func drawLoad(t *rapid.T) logsize.Load {
	l := logsize.Load{
		Puts:       float64(rapid.IntRange(1, 20).Draw(t, "puts")),
		Gets:       float64(rapid.IntRange(0, 20).Draw(t, "gets")),
		Units:      float64(rapid.IntRange(1, 20).Draw(t, "units")),
		Backouts:   float64(rapid.IntRange(0, 2).Draw(t, "backouts")),
		Length:     int64(rapid.IntRange(0, 20_000).Draw(t, "length")),
		Burst:      float64(rapid.IntRange(1, 3).Draw(t, "burst")),
		Longest:    time.Duration(rapid.IntRange(0, 15).Draw(t, "longest")) * time.Second,
		Checkpoint: time.Duration(rapid.IntRange(1, 10).Draw(t, "checkpoint")) * time.Second,
		Linear:     rapid.Bool().Draw(t, "linear"),
		Release:    rapid.SampledFrom([]string{"5.3", "9.4.0"}).Draw(t, "release"),
	}
	l.Limits = logsize.LimitsOf(l.Release, false)
	l.Limits.MinPages, l.Limits.Pages = 1, 8
	if rapid.Bool().Draw(t, "images") {
		l.Images = time.Duration(rapid.IntRange(2, 30).Draw(t, "every")) * time.Second
		l.Depth = int64(rapid.IntRange(0, 100).Draw(t, "depth"))
	}
	return l
}

// logDriver writes the records that a queue manager would write under a load.
type logDriver struct {
	load              logsize.Load
	size              logsize.Size
	overhead          logsize.Overhead
	disk              fsys.FS
	log               *extents.Log
	w                 *wal.Writer
	unitStart         wal.LSN // first record of the long unit of work
	media             wal.LSN
	maxRestartExtents int // most extents that a restart has needed
}

func newLogDriver(t *rapid.T, load logsize.Load, size logsize.Size) *logDriver {
	s := &logDriver{load: load, size: size, overhead: logsize.OverheadOf(load.Release), disk: fsys.NoSync(crashtest.New())}
	set := extents.Settings{Kind: extents.Circular, Primary: size.Primary, Secondary: size.Secondary, FilePages: size.FilePages, Limits: load.Limits}
	if load.Linear {
		set.Kind, set.Management = extents.Linear, extents.Automatic
	}
	var err error
	if s.log, err = extents.Create(s.disk, "log", set); err != nil {
		t.Fatal(err)
	}
	first, err := s.log.Next(t.Context())
	if err == nil {
		s.w, err = wal.Create(s.disk, first, s.log.ID(), 0, wal.Options{NoSync: true})
	}
	if err == nil {
		err = s.registerExtent()
	}
	if err != nil {
		t.Fatal(err)
	}
	s.checkpoint(t)
	return s
}

func (s *logDriver) registerExtent() error {
	current, _ := s.w.Current()
	return s.log.Begun(current)
}

// write appends a record that uses the given number of log bytes.
func (s *logDriver) write(t *rapid.T, bytes int64) wal.LSN {
	payload := make([]byte, max(0, bytes-bytes/512-2*wal.Align))
	at, err := s.w.Append(payload)
	if errors.Is(err, wal.ErrFull) {
		next, nextErr := s.log.Next(context.Background())
		if nextErr != nil {
			t.Fatalf("after %d bytes: %v, of size %+v", s.w.End(), nextErr, s.size)
		}
		if err = s.w.Rotate(context.Background(), next); err == nil {
			err = s.registerExtent()
		}
		if err == nil {
			at, err = s.w.Append(payload)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// put writes a message, splitting a long one into segments.
func (s *logDriver) put(t *rapid.T) {
	left, head := s.load.Length, s.overhead.Put
	for left > s.overhead.Segment {
		s.write(t, head+s.overhead.Segment+s.overhead.PutSegment)
		left, head = left-s.overhead.Segment, 0
	}
	if head == 0 {
		head = s.overhead.PutSegment
	}
	s.write(t, head+left)
}

func (s *logDriver) checkpoint(t *rapid.T) {
	start := s.write(t, s.overhead.Checkpoint/2)
	s.write(t, s.overhead.CheckpointBytes(s.activeUnits())-s.overhead.Checkpoint/2)
	restart := start
	if s.unitStart != 0 {
		restart = min(restart, s.unitStart)
	}
	if s.media == 0 {
		s.media = start
	}
	s.trackRestartExtents()
	if _, err := s.log.Passed(restart, max(s.media, 1)); err != nil {
		t.Fatal(err)
	}
}

// trackRestartExtents updates maxRestartExtents before the restart point advances.
func (s *logDriver) trackRestartExtents() {
	restart, _ := s.log.Marks()
	n := 0
	for _, segment := range s.log.Segments() {
		if segment.Start <= restart {
			n = 0
		}
		n++
	}
	s.maxRestartExtents = max(s.maxRestartExtents, n)
}

func (s *logDriver) activeUnits() int64 { return int64(math.Ceil(s.load.Units*s.load.Burst)) + 1 }

// image writes a media image of all queues.
func (s *logDriver) image(t *rapid.T) {
	bytes := s.load.Depth * (s.overhead.Put + s.load.Length)
	s.media = s.write(t, s.overhead.Image)
	for ; bytes > 0; bytes -= s.overhead.ImagePart {
		s.write(t, min(bytes, s.overhead.ImagePart)+s.overhead.ImageSegment)
	}
}

// run simulates the load for d.
func (s *logDriver) run(t *rapid.T, d time.Duration) {
	const step = 100 * time.Millisecond
	var puts, gets, units, backouts float64
	for at := time.Duration(0); at < d; at += step {
		if every := max(step, s.load.Longest); at%every == 0 {
			s.unitStart = s.w.End()
		}
		runDue(&puts, s.load.Puts*s.load.Burst*step.Seconds(), func() { s.put(t) })
		runDue(&gets, s.load.Gets*s.load.Burst*step.Seconds(), func() { s.write(t, s.overhead.Get) })
		runDue(&units, s.load.Units*s.load.Burst*step.Seconds(), func() { s.write(t, s.overhead.Commit) })
		runDue(&backouts, s.load.Backouts*s.load.Burst*step.Seconds(), func() {
			undone := (s.load.Puts + s.load.Gets) / (s.load.Units + s.load.Backouts)
			s.write(t, s.overhead.Backout+int64(float64(s.overhead.BackoutEach)*undone))
		})
		if s.load.Linear && s.load.Images > 0 && at%s.load.Images == 0 {
			s.image(t)
		}
		if at%s.load.Checkpoint == 0 {
			s.checkpoint(t)
		}
	}
}

// runDue adds more to *due and calls do once for each whole unit.
func runDue(due *float64, more float64, do func()) {
	for *due += more; *due >= 1; *due-- {
		do()
	}
}
