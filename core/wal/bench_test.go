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

// samplePairs is the number of samples per benchmark iteration. Each sample is the ratio
// of a pair of measurements that are taken close together, so that varying disk load
// cancels out. The median of the samples is reported.
const samplePairs = 21

func median(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}

// newDiskLog creates a log on real files, with one segment of size bytes.
func newDiskLog(b *testing.B, size int64) (fsys.FS, *Writer) {
	b.Helper()
	d := fsys.Dir(b.TempDir())
	must(b, d.MkdirAll("log"))
	w, err := Create(d, segmentLayout(0, size, 0), testID, 0, Options{})
	must(b, err)
	b.Cleanup(func() { _ = w.Abandon() })
	return d, w
}

// BenchmarkCommitAgainstPlainWrites compares the commits of one goroutine with plain
// writes and syncs to a preallocated file. The two kinds of write alternate, because the
// time of a sync depends on other disk activity.
func BenchmarkCommitAgainstPlainWrites(b *testing.B) {
	const commitsPerSample, payloadSize = 200, 300
	size := recordSize(recordsOffset, payloadSize)
	var ratios []float64
	for b.Loop() {
		fileSize := 2 * samplePairs * commitsPerSample * size // twice what is written
		d, w := newDiskLog(b, fileSize)
		plain, err := openPrepared(d, segmentLayout(1, fileSize, 0))
		must(b, err)
		record := make([]byte, size)
		commit := func(int) {
			_, err := w.Commit(context.Background(), record[:payloadSize])
			must(b, err)
		}
		write := func(i int) {
			_, err := plain.WriteAt(record, recordsOffset+int64(i)*size)
			must(b, err)
			must(b, plain.Sync())
		}
		for pair := range samplePairs {
			var logTime, plainTime time.Duration
			for i := range commitsPerSample / 2 {
				// The order commit, write, write, commit favours neither kind.
				i = pair*commitsPerSample + 2*i // index of the next record
				logTime += timeCall(commit, i)
				plainTime += timeCall(write, i)
				plainTime += timeCall(write, i+1)
				logTime += timeCall(commit, i+1)
			}
			ratios = append(ratios, float64(plainTime)/float64(logTime))
		}
		must(b, plain.Close())
	}
	b.ReportMetric(median(ratios), "of-plain-speed")
}

// timeCall returns how long f(i) takes.
func timeCall(f func(int), i int) time.Duration {
	start := time.Now()
	f(i)
	return time.Since(start)
}

// BenchmarkGroupCommit compares the commit rate of 64 concurrent goroutines with that of
// one goroutine, and measures how many commits share a sync.
func BenchmarkGroupCommit(b *testing.B) {
	var ratios, perSync []float64
	for b.Loop() {
		_, w := newDiskLog(b, 256<<20)
		for range samplePairs {
			singleRate := commitRate(b, w, 1 /* goroutines */, 100 /* commitsEach */)
			before := w.Counts()
			concurrentRate := commitRate(b, w, 64 /* goroutines */, 50 /* commitsEach */)
			after := w.Counts()
			ratios = append(ratios, concurrentRate/singleRate)
			perSync = append(perSync, float64(after.Records-before.Records)/float64(after.Syncs-before.Syncs))
		}
	}
	b.ReportMetric(median(ratios), "times-single-goroutine")
	b.ReportMetric(median(perSync), "commits/sync")
}

// commitRate returns the total commits per second of the given number of goroutines.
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
	const payloadSize, size = 300, 128 << 20
	d, w := newDiskLog(b, size)
	record := make([]byte, payloadSize)
	for i := range record {
		record[i] = byte(i * 7)
	}
	count := 0
	// Append until the segment is full. The last, failed append is not counted.
	for err := error(nil); err == nil; count++ {
		_, err = w.Append(record)
	}
	count--
	must(b, w.Close())
	segments := []Segment{{Name: segmentLayout(0, 0, 0).Name, Start: First}}
	f, err := d.Open(segments[0].Name)
	must(b, err)
	defer f.Close()
	var speeds, ratios []float64
	for b.Loop() {
		for range samplePairs {
			scanTime := timeCall(func(int) { scanRecords(b, d, segments, count) }, 0)
			readTime := timeCall(func(int) { readChunks(b, f, size) }, 0)
			speeds = append(speeds, float64(count*payloadSize)/scanTime.Seconds()/1e9)
			ratios = append(ratios, float64(readTime)/float64(scanTime))
		}
	}
	b.ReportMetric(median(speeds), "GB/s")
	b.ReportMetric(slices.Max(speeds), "GB/s-best") // useful on a shared machine
	b.ReportMetric(median(ratios), "of-read-speed")
}

// scanRecords reads the whole log and checks that it has want records.
func scanRecords(b *testing.B, d fsys.FS, segments []Segment, want int) {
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

// readChunks reads the file in chunks of the size that a Reader uses, without decoding
// them.
func readChunks(b *testing.B, f fsys.File, size int64) {
	b.Helper()
	buf := make([]byte, chunkSize)
	for off := int64(recordsOffset); off < size; off += chunkSize {
		_, err := f.ReadAt(buf, off)
		must(b, err)
	}
}
