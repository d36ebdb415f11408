package wal

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
)

// pairs is the number of samples per benchmark. Each sample is the ratio of two
// alternating measurements, so that varying disk load cancels out; the median is
// reported.
const pairs = 21

func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}

func newDiskLog(b *testing.B, size int64) (fsys.FS, *Writer) {
	b.Helper()
	d := fsys.Dir(b.TempDir())
	must(b, d.MkdirAll("log"))
	w, err := Create(d, layout(0, size, 0), testID, 0, Options{})
	must(b, err)
	b.Cleanup(func() { _ = w.Abandon() })
	return d, w
}

// BenchmarkCommitAgainstPlainWrites compares one committer with plain writes and syncs to
// a preallocated file. They alternate on every write because sync time depends on other
// disk activity.
func BenchmarkCommitAgainstPlainWrites(b *testing.B) {
	const n, payload = 200, 300
	size := recordBytes(recordsOffset, payload)
	var ratios []float64
	for b.Loop() {
		d, w := newDiskLog(b, 2*pairs*n*size)
		plain, err := prepare(d, layout(1, 2*pairs*n*size, 0))
		must(b, err)
		record := make([]byte, size)
		commit := func(int) {
			_, err := w.Commit(context.Background(), record[:payload])
			must(b, err)
		}
		write := func(i int) {
			_, err := plain.WriteAt(record, recordsOffset+int64(i)*size)
			must(b, err)
			must(b, plain.Sync())
		}
		for pair := range pairs {
			var logTime, plainTime time.Duration
			for i := range n / 2 {
				i = pair*n + 2*i
				logTime += timed(commit, i)
				plainTime += timed(write, i)
				plainTime += timed(write, i+1)
				logTime += timed(commit, i+1)
			}
			ratios = append(ratios, float64(plainTime)/float64(logTime))
		}
		must(b, plain.Close())
	}
	b.ReportMetric(median(ratios), "of-plain-speed")
}

func timed(f func(int), i int) time.Duration {
	start := time.Now()
	f(i)
	return time.Since(start)
}

// BenchmarkGroupCommit compares 64 concurrent committers with one, and measures the
// commits per sync.
func BenchmarkGroupCommit(b *testing.B) {
	var ratios, perSync []float64
	for b.Loop() {
		_, w := newDiskLog(b, 256<<20)
		for range pairs {
			one := commitRate(b, w, 1, 100)
			before := w.Counts()
			many := commitRate(b, w, 64, 50)
			after := w.Counts()
			ratios = append(ratios, many/one)
			perSync = append(perSync, float64(after.Records-before.Records)/float64(after.Syncs-before.Syncs))
		}
	}
	b.ReportMetric(median(ratios), "times-one")
	b.ReportMetric(median(perSync), "commits/sync")
}

// commitRate returns the commits per second of n goroutines.
func commitRate(b *testing.B, w *Writer, goroutines, commitsEach int) float64 {
	b.Helper()
	payload := make([]byte, 300)
	start := time.Now()
	var group sync.WaitGroup
	for range goroutines {
		group.Go(func() {
			for range commitsEach {
				if _, err := w.Commit(context.Background(), payload); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
	return float64(goroutines*commitsEach) / time.Since(start).Seconds()
}

// BenchmarkScan compares scanning 300-byte records with reading the same file without
// checking it. The speed counts payload bytes.
func BenchmarkScan(b *testing.B) {
	const payload, size = 300, 128 << 20
	d, w := newDiskLog(b, size)
	record := make([]byte, payload)
	for i := range record {
		record[i] = byte(i * 7)
	}
	count := 0
	for err := error(nil); err == nil; count++ {
		_, err = w.Append(record)
	}
	count--
	must(b, w.Close())
	segments := []Segment{{layout(0, 0, 0).Name, First}}
	f, err := d.Open(segments[0].Name)
	must(b, err)
	defer f.Close()
	var speeds, ratios []float64
	for b.Loop() {
		for range pairs {
			scanTime := timed(func(int) { scan(b, d, segments, count) }, 0)
			readTime := timed(func(int) { readWindows(b, f, size) }, 0)
			speeds = append(speeds, float64(count*payload)/scanTime.Seconds()/1e9)
			ratios = append(ratios, float64(readTime)/float64(scanTime))
		}
	}
	b.ReportMetric(median(speeds), "GB/s")
	b.ReportMetric(slices.Max(speeds), "GB/s-best") // useful on a shared machine
	b.ReportMetric(median(ratios), "of-read-speed")
}

func scan(b *testing.B, d fsys.FS, segments []Segment, want int) {
	b.Helper()
	r, err := NewReader(FileOpener(d), segments, ReadOptions{})
	must(b, err)
	for got := 0; ; got++ {
		_, err := r.Next()
		if err == nil {
			continue
		}
		if !errors.Is(err, io.EOF) || got != want {
			b.Fatalf("%d records, want %d: %v", got, want, err)
		}
		return
	}
}

func readWindows(b *testing.B, f fsys.File, size int64) {
	b.Helper()
	buf := make([]byte, windowSize)
	for off := int64(recordsOffset); off < size; off += windowSize {
		_, err := f.ReadAt(buf, off)
		must(b, err)
	}
}
