package sizing_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// This test writes a random workload to a simulated log of the calculated size. The log
// must never fill or need a secondary file, even if the peak rate never ends and a long
// unit of work is always open.
func TestCalculatedSizeSustainsLoad(t *testing.T) {
	testrun.Checks(t, 30, 300)
	rapid.Check(t, func(t *rapid.T) {
		load := drawLoad(t)
		size, err := sizing.CalculateLog(load)
		if err != nil {
			t.Fatal(err)
		}
		driver := newLogDriver(t, load, size)
		// Run long enough for the restart point to advance three times past a long unit of
		// work, and for two media images.
		driver.run(t, 3*(load.LongestUnitOfWork+driver.size.CheckpointInterval)+2*load.ImageInterval)
		if driver.maxRestartExtents > size.Primary {
			t.Errorf("a restart needed %d extents, but there are %d primary files: %+v", driver.maxRestartExtents, size.Primary, size)
		}
	})
}

// drawLoad generates a small workload, with limits that allow one-page files.
func drawLoad(t *rapid.T) sizing.Workload {
	l := sizing.Workload{
		Puts:               float64(rapid.IntRange(1, 20).Draw(t, "puts")),
		Gets:               float64(rapid.IntRange(0, 20).Draw(t, "gets")),
		CommitsPerSecond:   float64(rapid.IntRange(1, 20).Draw(t, "units")),
		Backouts:           float64(rapid.IntRange(0, 2).Draw(t, "backouts")),
		MessageLength:      int64(rapid.IntRange(0, 20_000).Draw(t, "length")),
		PeakFactor:         float64(rapid.IntRange(1, 3).Draw(t, "burst")),
		LongestUnitOfWork:  time.Duration(rapid.IntRange(0, 15).Draw(t, "longest")) * time.Second,
		CheckpointInterval: time.Duration(rapid.IntRange(1, 10).Draw(t, "checkpoint")) * time.Second,
		Linear:             rapid.Bool().Draw(t, "linear"),
		Release:            rapid.SampledFrom([]string{"5.3", "9.4.0"}).Draw(t, "release"),
	}
	l.LogLimits = sizing.LogLimitsOf(l.Release, false)
	l.LogLimits.MinPages, l.LogLimits.DefaultPages = 1, 8
	if rapid.Bool().Draw(t, "images") {
		l.ImageInterval = time.Duration(rapid.IntRange(2, 30).Draw(t, "every")) * time.Second
		l.QueueDepth = int64(rapid.IntRange(0, 100).Draw(t, "depth"))
	}
	return l
}

// logDriver writes the records that a queue manager would write under a load.
type logDriver struct {
	load      sizing.Workload
	size      sizing.LogSize
	overhead  sizing.Overhead
	log       *wal.Log
	unitStart uint64 // extent in which the long unit of work that is in progress began
	restart   uint64 // oldest extent that a restart needs

	maxRestartExtents int // most extents that a restart has needed
}

func newLogDriver(t *rapid.T, load sizing.Workload, size sizing.LogSize) *logDriver {
	driver := &logDriver{load: load, size: size, overhead: sizing.OverheadOf(load.Release)}
	var err error
	if driver.log, err = wal.CreateLog(fsys.NoSync(crashtest.New()), driver, wal.ID{}); err != nil {
		t.Fatal(err)
	}
	driver.checkpoint(t)
	return driver
}

// SegmentFile alternates between two files, because the log is never read.
func (l *logDriver) SegmentFile(number uint64) string { return fmt.Sprint(number % 2) }

func (l *logDriver) NextSegment(number uint64) (string, int64, error) {
	l.maxRestartExtents = max(l.maxRestartExtents, int(number-l.restart)+1)
	return l.SegmentFile(number), int64(l.size.FilePages) * sizing.PageSize, nil
}

// write appends a record that uses the given number of log bytes, and returns the extent in
// which it begins.
func (l *logDriver) write(t *rapid.T, bytes int64) uint64 {
	at, err := l.log.Append(nil, bytes/wal.Align*wal.Align)
	if err != nil {
		t.Fatal(err)
	}
	return at.Segment
}

// put writes a message. A message longer than MaxSegmentLength is written in parts, one
// record each. (IBM calls these parts segments; they are unrelated to extents.) The
// first record has the overhead of the put, and each part adds the overhead PutSegment.
func (l *logDriver) put(t *rapid.T) {
	if l.load.MessageLength <= l.overhead.MaxSegmentLength {
		l.write(t, l.overhead.Put+l.load.MessageLength)
		return
	}
	putOverhead := l.overhead.Put
	for remaining := l.load.MessageLength; remaining > 0; remaining -= l.overhead.MaxSegmentLength {
		l.write(t, putOverhead+l.overhead.PutSegment+min(remaining, l.overhead.MaxSegmentLength))
		putOverhead = 0
	}
}

// checkpoint writes a checkpoint as two records and advances the restart point to the
// checkpoint, or to the start of the long unit of work if that is older.
func (l *logDriver) checkpoint(t *rapid.T) {
	start := l.write(t, l.overhead.Checkpoint/2)
	l.write(t, l.overhead.CheckpointBytes(l.activeUnits())-l.overhead.Checkpoint/2)
	l.restart = min(start, l.unitStart)
}

// activeUnits returns the number of units of work that a checkpoint records as open:
// those that commit within one second at the peak rate, plus the long one.
func (l *logDriver) activeUnits() int64 {
	return int64(math.Ceil(l.load.CommitsPerSecond*l.load.PeakFactor)) + 1
}

// writeImage writes a media image of all queues.
func (l *logDriver) writeImage(t *rapid.T) {
	bytes := l.load.QueueDepth * (l.overhead.Put + l.load.MessageLength)
	l.write(t, l.overhead.Image)
	for ; bytes > 0; bytes -= l.overhead.ImagePartLength {
		l.write(t, min(bytes, l.overhead.ImagePartLength)+l.overhead.ImagePartOverhead)
	}
}

// run simulates the load for d.
func (l *logDriver) run(t *rapid.T, d time.Duration) {
	const step = 100 * time.Millisecond
	var puts, gets, units, backouts float64
	for at := time.Duration(0); at < d; at += step {
		if every := max(step, l.load.LongestUnitOfWork); at%every == 0 {
			l.unitStart = l.log.Current().Number
		}
		runDue(&puts, l.load.Puts*l.load.PeakFactor*step.Seconds(), func() { l.put(t) })
		runDue(&gets, l.load.Gets*l.load.PeakFactor*step.Seconds(), func() { l.write(t, l.overhead.Get) })
		runDue(&units, l.load.CommitsPerSecond*l.load.PeakFactor*step.Seconds(), func() { l.write(t, l.overhead.Commit) })
		runDue(&backouts, l.load.Backouts*l.load.PeakFactor*step.Seconds(), func() {
			undone := (l.load.Puts + l.load.Gets) / (l.load.CommitsPerSecond + l.load.Backouts)
			l.write(t, l.overhead.Backout+int64(float64(l.overhead.BackoutEach)*undone))
		})
		if l.load.Linear && l.load.ImageInterval > 0 && at%l.load.ImageInterval == 0 {
			l.writeImage(t)
		}
		if at%l.load.CheckpointInterval == 0 {
			l.checkpoint(t)
		}
	}
}

// runDue turns a fractional rate into whole operations. It adds increment to *due, the
// number of operations that are due, and calls do once for each whole operation.
func runDue(due *float64, increment float64, do func()) {
	for *due += increment; *due >= 1; *due-- {
		do()
	}
}
