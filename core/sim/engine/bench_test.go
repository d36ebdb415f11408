package engine

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// newDiskEngine returns a queue manager on the real file system, with one queue, A.
func newDiskEngine(b *testing.B, segmentSize int64) (*fakePlatform, Options, *Engine) {
	b.Helper()
	return newDiskEngineWith(b, segmentSize, func(*Options) {})
}

func newDiskEngineWith(b *testing.B, segmentSize int64, configure func(*Options)) (*fakePlatform, Options, *Engine) {
	b.Helper()
	d := fsys.Dir(b.TempDir())
	must(b, d.MkdirAll("log"))
	platform := newFakePlatform(d, segmentSize)
	opts := Options{Disk: d, Dir: "qm"}
	configure(&opts)
	e, err := Create(context.Background(), platform, opts, testLogID)
	must(b, err)
	must(b, e.Define(context.Background(), Ref{Queue, "A"}, nil))
	return platform, opts, e
}

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// samples is the number of measurements whose median is reported.
const samples = 21

func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}

// BenchmarkRestart replays 1 GiB of log (64 MiB with -short), written by fillLog. It
// reports the speed in MB/s, and as a fraction of the speed at which the segment files
// can merely be read ("of-read-speed").
func BenchmarkRestart(b *testing.B) {
	total := uint64(1 << 30)
	if testing.Short() {
		total = 64 << 20
	}
	platform, opts, e := newDiskEngine(b, 64<<20)
	fillLog(b, e, total)
	replayed := float64(e.Status().End)
	must(b, e.Crash())
	control, err := fsys.ReadAll(opts.Disk, "qm/control")
	must(b, err)
	files := newStore(opts)
	var speeds, ratios []float64
	for b.Loop() {
		for range samples {
			restartTime := timeRestart(b, platform, opts)
			start := time.Now()
			for _, seg := range platform.segments {
				_, err := fsys.ReadAll(opts.Disk, seg.Name)
				must(b, err)
			}
			readTime := time.Since(start)
			speeds = append(speeds, replayed/restartTime.Seconds()/1e6)
			ratios = append(ratios, float64(readTime)/float64(restartTime))
			// Restore the first checkpoint, at which the queue had no file, so that the
			// next start replays the whole log again.
			must(b, files.writeFile(controlFileName, control))
			must(b, files.remove(files.objectFileName(Ref{Queue, "A"})))
		}
	}
	b.ReportMetric(median(speeds), "MB/s")
	b.ReportMetric(median(ratios), "of-read-speed")
}

// timeRestart returns the duration of a start. It checks that the start began near the
// beginning of the log and found the 200 messages that fillLog leaves on queue A.
func timeRestart(b *testing.B, platform *fakePlatform, opts Options) time.Duration {
	b.Helper()
	start := time.Now()
	e, report, err := Start(context.Background(), platform, opts)
	took := time.Since(start)
	must(b, err)
	if report.From.LSN > 1000 || e.Objects()[0].Depth != 200 {
		b.Fatalf("restart did not replay the whole log: report %+v, objects %+v", report, e.Objects())
	}
	must(b, e.Crash())
	return took
}

// fillLog runs units of work on queue A until the log has total bytes. Each unit of work
// puts 200 messages of 1000 bytes and gets those of the previous one.
func fillLog(b *testing.B, e *Engine, total uint64) {
	b.Helper()
	ctx := context.Background()
	m := Message{Persistent: true, Body: make([]byte, 1000)}
	for i := 0; e.Status().Log.Bytes < total; i++ {
		u, err := e.Begin()
		must(b, err)
		for range 200 {
			if i > 0 {
				_, err = u.Get(ctx, "A")
				must(b, err)
			}
			_, err = u.Put(ctx, "A", m)
			must(b, err)
		}
		must(b, u.Commit(ctx))
	}
}

// BenchmarkGroupCommit measures the commit rate of 64 concurrent goroutines, also as a
// multiple of the rate of one goroutine ("times-one"), and the commits per sync.
func BenchmarkGroupCommit(b *testing.B) {
	_, _, e := newDiskEngine(b, 64<<20)
	var ratios, speeds, perSync []float64
	for b.Loop() {
		for range samples {
			singleRate := commitRate(b, e, 1, 100)
			before := e.Status().Log
			concurrentRate := commitRate(b, e, 64, 50)
			after := e.Status().Log
			ratios, speeds = append(ratios, concurrentRate/singleRate), append(speeds, concurrentRate)
			perSync = append(perSync, float64(after.Records-before.Records)/float64(after.Syncs-before.Syncs))
		}
	}
	b.ReportMetric(median(ratios), "times-one")
	b.ReportMetric(median(speeds), "commits/s")
	b.ReportMetric(median(perSync), "commits/sync")
	must(b, e.Crash())
}

// commitRate returns the total commits per second that the goroutines achieve. Each put
// outside a unit of work is one commit.
func commitRate(b *testing.B, e *Engine, goroutines, commitsEach int) float64 {
	b.Helper()
	m := Message{Persistent: true, Body: make([]byte, 300)}
	start := time.Now()
	var group sync.WaitGroup
	for range goroutines {
		group.Go(func() {
			for range commitsEach {
				if _, err := e.Put(context.Background(), "A", m); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
	return float64(goroutines*commitsEach) / time.Since(start).Seconds()
}

// BenchmarkResume measures Suspend and Resume, which save a running queue manager to disk
// and continue it, with 20000 messages in a queue file. The amount of log after the
// restart point should not affect the result.
func BenchmarkResume(b *testing.B) {
	for _, logBytes := range []uint64{16 << 20, 256 << 20} {
		b.Run(fmt.Sprintf("log=%dMiB", logBytes>>20), func(b *testing.B) {
			platform, opts, e := newDiskEngine(b, 16<<20)
			fillDeepQueue(b, e)
			fillLog(b, e, e.Status().Log.Bytes+logBytes)
			var suspends, resumes []float64
			for b.Loop() {
				for range samples {
					start := time.Now()
					must(b, e.Suspend(context.Background()))
					suspended := time.Now()
					var err error
					e, err = Resume(context.Background(), platform, opts)
					resumes = append(resumes, time.Since(suspended).Seconds()*1e3)
					suspends = append(suspends, suspended.Sub(start).Seconds()*1e3)
					must(b, err)
				}
			}
			b.ReportMetric(median(suspends), "ms/suspend")
			b.ReportMetric(median(resumes), "ms/resume")
			must(b, e.Crash())
		})
	}
}

// fillDeepQueue puts 20000 messages on a queue and takes a checkpoint, which writes them
// to the queue's file. It leaves a unit of work open, so that the restart point cannot
// advance.
func fillDeepQueue(b *testing.B, e *Engine) {
	b.Helper()
	ctx := context.Background()
	m := Message{Persistent: true, Body: make([]byte, 1000)}
	must(b, e.Define(ctx, Ref{Queue, "DEEP"}, nil))
	open, err := e.Begin()
	must(b, err)
	_, err = open.Put(ctx, "DEEP", m)
	must(b, err)
	u, err := e.Begin()
	must(b, err)
	for range 20000 {
		_, err := u.Put(ctx, "DEEP", m)
		must(b, err)
	}
	must(b, u.Commit(ctx))
	_, err = e.Checkpoint(ctx)
	must(b, err)
}

// BenchmarkRestartMulti is like BenchmarkRestart but uses the record sizes of MQ for
// Multiplatforms.
func BenchmarkRestartMulti(b *testing.B) {
	total := uint64(1 << 30)
	if testing.Short() {
		total = 64 << 20
	}
	platform, opts, e := newDiskEngineWith(b, 16<<20, useMultiplatformsLogFormat)
	fillLog(b, e, total)
	replayed := float64(e.Status().End)
	must(b, e.Crash())
	files := newStore(opts)
	control, err := fsys.ReadAll(opts.Disk, "qm/control")
	must(b, err)
	var speeds []float64
	for b.Loop() {
		for range 5 {
			speeds = append(speeds, replayed/timeRestart(b, platform, opts).Seconds()/1e6)
			// As in BenchmarkRestart, restore the first checkpoint.
			must(b, files.writeFile(controlFileName, control))
			must(b, files.remove(files.objectFileName(Ref{Queue, "A"})))
		}
	}
	b.ReportMetric(median(speeds), "MB/s")
}

// BenchmarkEntries reads a log with the record sizes of MQ for Multiplatforms, as a log
// dump does.
func BenchmarkEntries(b *testing.B) {
	platform, opts, e := newDiskEngineWith(b, 16<<20, useMultiplatformsLogFormat)
	fillLog(b, e, 64<<20)
	must(b, e.Force(context.Background(), 0))
	bytes := float64(e.Status().End)
	must(b, e.Crash())
	open := wal.FileOpener(opts.Disk)
	var speeds []float64
	for b.Loop() {
		start := time.Now()
		for _, err := range Entries(context.Background(), open, platform.segments, 0, 0) {
			must(b, err)
		}
		speeds = append(speeds, bytes/time.Since(start).Seconds()/1e6)
	}
	b.ReportMetric(median(speeds), "MB/s")
}
