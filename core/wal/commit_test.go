package wal

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests cover concurrent commits. The helpers segmentLayout(n, size, grow), which
// describes the n-th file of a log, and readLog are in log_test.go.

// slowDisk takes a millisecond for each sync.
type slowDisk struct{ fsys.FS }

type slowFile struct{ fsys.File }

func (d slowDisk) Create(name string) (fsys.File, error) {
	f, err := d.FS.Create(name)
	return slowFile{f}, err
}

func (f slowFile) Sync() error {
	time.Sleep(time.Millisecond)
	return f.File.Sync()
}

// Concurrent commits share syncs: on average, at least 20 commits per sync.
func TestGroupCommit(t *testing.T) {
	const committers, commitsEach = 64, 50
	synctest.Test(t, func(t *testing.T) {
		d := crashtest.New()
		w, err := Create(slowDisk{d}, segmentLayout(0, 8<<20, 0), testID, 0, Options{})
		must(t, err)
		start := time.Now()
		commitAll(t, w, committers, commitsEach)
		took := time.Since(start)
		c := w.Counts()
		if c.Records != committers*commitsEach {
			t.Errorf("got %d records, want %d", c.Records, committers*commitsEach)
		}
		if 20*c.Syncs > c.Records {
			t.Errorf("got %d syncs for %d commits, want at most one sync per 20 commits", c.Syncs, c.Records)
		}
		t.Logf("%d commits, %d syncs, %s", c.Records, c.Syncs, took)
		must(t, w.Close())
	})
}

// commitAll runs the given number of goroutines, which each commit commitsEach records. A
// payload starts with the number of the goroutine and the number of the record, four
// bytes each. commitAll checks that each record is durable when Commit returns.
func commitAll(tb testing.TB, w *Writer, committers, commitsEach int) {
	tb.Helper()
	var group sync.WaitGroup
	for i := range committers {
		group.Go(func() {
			payload := make([]byte, 300)
			binary.LittleEndian.PutUint32(payload, uint32(i))
			for j := range commitsEach {
				binary.LittleEndian.PutUint32(payload[4:], uint32(j))
				position, err := w.Commit(context.Background(), payload)
				if err != nil || w.Durable() <= position {
					tb.Errorf("committer %d, record %d at %s: the log is durable up to %s, error %v; want the record to be durable", i, j, position, w.Durable(), err)
					return
				}
			}
		})
	}
	group.Wait()
}

// Several goroutines commit while another keeps starting new segments. All records must
// survive a crash, in the order in which each goroutine wrote them. With -race this also
// tests the locking.
func TestConcurrentWriters(t *testing.T) {
	const committers, commitsEach = 8, 120
	d := crashtest.New()
	w, err := Create(d, segmentLayout(0, 4096, 4096), testID, 0, Options{Buffer: 2000})
	must(t, err)
	s, _ := w.Current()
	segments := []Segment{s}
	stop := make(chan struct{})
	var rotator sync.WaitGroup
	rotator.Go(func() {
		for n := 1; ; n++ {
			select {
			case <-stop:
				return
			default:
			}
			if err := w.Rotate(t.Context(), segmentLayout(n, 4096, 4096)); err != nil {
				t.Error(err)
				return
			}
			s, _ := w.Current()
			segments = append(segments, s)
		}
	})
	commitAll(t, w, committers, commitsEach)
	close(stop)
	rotator.Wait()
	must(t, w.Close())
	d.Crash()
	got, _, err := readLog(d, segments, ReadOptions{})
	must(t, err)
	nextRecord := map[uint32]uint32{}
	for _, e := range got {
		committer := binary.LittleEndian.Uint32(e.payload)
		if seq := binary.LittleEndian.Uint32(e.payload[4:]); seq != nextRecord[committer] {
			t.Fatalf("committer %d: got record %d, want %d", committer, seq, nextRecord[committer])
		}
		nextRecord[committer]++
	}
	if len(got) != committers*commitsEach {
		t.Errorf("%d records in %d segments, want %d", len(got), len(segments), committers*commitsEach)
	}
}

// A failed sync fails all waiting commits, including those waiting for the next sync.
func TestSyncFailureReachesAllWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := crashtest.New()
		w, err := Create(slowDisk{d}, segmentLayout(0, 1<<20, 0), testID, 0, Options{})
		must(t, err)
		d.Fault(failFromNth(crashtest.Sync, "", 0, fmt.Errorf("broken"))) // every sync of every file fails
		errs := make(chan error)
		for range 20 {
			go func() {
				_, err := w.Commit(context.Background(), nil)
				errs <- err
			}()
		}
		for range 20 {
			if err := <-errs; err == nil {
				t.Error("Commit succeeded although every sync fails")
			}
		}
	})
}
