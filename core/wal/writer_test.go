package wal

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests run on a simulated disk: Fault injects I/O errors, Kill ends the process
// but keeps unsynced data, and Crash loses unsynced data. To force a record is to make it
// durable. First is the position of the first record of a log. The helpers
// segmentLayout(n, size, grow), readLog and openLog are in log_test.go.

// failFromNth returns a disk fault that fails the n-th operation of one kind (counted
// from 0) on the named file, and all later ones. An empty name matches all files.
func failFromNth(kind crashtest.Kind, name string, n int, err error) func(crashtest.Op) error {
	return func(op crashtest.Op) error {
		if op.Kind != kind || name != "" && op.Name != name {
			return nil
		}
		if n--; n < 0 {
			return err
		}
		return nil
	}
}

// newLog creates a log on a simulated disk. Its first segment has size preallocated bytes
// and grows by grow bytes when full; 0 means that it does not grow.
func newLog(t *testing.T, size, grow int64, opts Options) (*crashtest.Disk, *Writer) {
	t.Helper()
	d := crashtest.New()
	w, err := Create(d, segmentLayout(0, size, grow), testID, 0, opts)
	must(t, err)
	return d, w
}

// After a failed write or sync, the writer rejects all further work, even if the disk
// recovers.
func TestWriterStopsAfterIOError(t *testing.T) {
	for _, kind := range []crashtest.Kind{crashtest.Sync, crashtest.Write} {
		d, w := newLog(t, 8192, 0, Options{})
		first, err := w.Commit(t.Context(), []byte("durable"))
		must(t, err)
		d.Fault(failFromNth(kind, "", 0, syscall.EIO))
		lost, err := w.Commit(t.Context(), []byte("not durable"))
		if !errors.Is(err, ErrFailed) || !errors.Is(err, syscall.EIO) {
			t.Fatalf("Commit with a failing %s: got %v, want ErrFailed and EIO", kind, err)
		}
		d.Fault(nil) // the disk works again, but its content is unknown
		if _, err := w.Append(nil); !errors.Is(err, ErrFailed) {
			t.Errorf("Append after a failed %s: got %v, want ErrFailed", kind, err)
		}
		if err := w.Force(t.Context(), lost); !errors.Is(err, ErrFailed) {
			t.Errorf("Force after a failed %s: got %v, want ErrFailed", kind, err)
		}
		if err := w.Rotate(t.Context(), segmentLayout(1, 8192, 0)); !errors.Is(err, ErrFailed) {
			t.Errorf("Rotate after a failed %s: got %v, want ErrFailed", kind, err)
		}
		if err := w.Force(t.Context(), first); err != nil {
			t.Errorf("Force of an already durable record: got %v, want nil", err)
		}
		if !errors.Is(w.Err(), ErrFailed) || w.Durable() != lost {
			t.Errorf("got error %v and durable position %s, want ErrFailed and the position of the lost record", w.Err(), w.Durable())
		}
		if err := w.Close(); !errors.Is(err, ErrFailed) {
			t.Errorf("Close after a failed %s: got %v, want ErrFailed", kind, err)
		}
	}
}

// After a failed sync, Linux still returns the data to readers but never writes it to
// disk. Resume must therefore write the records again, so that they survive a later
// crash.
func TestResumeRewritesUnsyncedRecords(t *testing.T) {
	d, w := newLog(t, 8192, 0, Options{})
	d.Fault(failFromNth(crashtest.Sync, "", 0, syscall.EIO))
	if _, err := w.Commit(t.Context(), []byte("seen")); !errors.Is(err, ErrFailed) {
		t.Fatal(err)
	}
	d.Fault(nil)
	d.Kill()
	segments := []Segment{{segmentLayout(0, 0, 0).Name, First}}
	_, tail, err := openLog(d, segments, ReadOptions{}, Options{})
	must(t, err)
	if tail.LSN == First {
		t.Fatal("the record is missing after a process kill")
	}
	d.Crash()
	if got, _, err := readLog(d, segments, ReadOptions{Durable: tail.LSN}); err != nil || len(got) != 1 {
		t.Errorf("after a crash: got %d records, error %v; want 1 record", len(got), err)
	}
}

// Resume must also rewrite an unsynced segment header; losing it would lose all later
// commits in the segment.
func TestResumeRewritesUnsyncedHeader(t *testing.T) {
	d, w := newLog(t, 8192, 0, Options{})
	next := segmentLayout(1, 8192, 0)
	must(t, Prepare(d, next))
	d.Fault(failFromNth(crashtest.Sync, next.Name, 0, syscall.EIO))
	if err := w.Rotate(t.Context(), next); !errors.Is(err, ErrFailed) {
		t.Fatal(err)
	}
	d.Fault(nil)
	d.Kill()
	segments := []Segment{{segmentLayout(0, 0, 0).Name, First}, {Name: next.Name}}
	w, tail, err := openLog(d, segments, ReadOptions{}, Options{})
	must(t, err)
	if tail.Segment != next.Name {
		t.Fatalf("the new segment is missing after a process kill: %+v", tail)
	}
	_, err = w.Commit(t.Context(), []byte("behind it"))
	must(t, err)
	d.Crash()
	if got, _, err := readLog(d, segments, ReadOptions{}); err != nil || len(got) != 1 {
		t.Errorf("after a crash: got %d records, error %v; want 1 record", len(got), err)
	}
}

// A record that can never fit gets ErrTooLong. A record that only lacks space in the
// current segment gets ErrFull, and fits after Rotate.
func TestFullSegment(t *testing.T) {
	d, w := newLog(t, 1024, 0, Options{})
	if _, err := w.Append(make([]byte, 1024)); !errors.Is(err, ErrTooLong) {
		t.Errorf("payload longer than a segment: got %v, want ErrTooLong", err)
	}
	if _, err := w.Append(make([]byte, MaxPayload+1)); !errors.Is(err, ErrTooLong) {
		t.Errorf("payload longer than MaxPayload: got %v, want ErrTooLong", err)
	}
	_, err := w.Append(make([]byte, 900))
	must(t, err)
	if _, err := w.Append(make([]byte, 900)); !errors.Is(err, ErrFull) {
		t.Errorf("Append to a full segment: got %v, want ErrFull", err)
	}
	s, used := w.Current()
	if s.Name != segmentLayout(0, 0, 0).Name || used == 0 || used > 1024 {
		t.Errorf("Current returned %+v with %d bytes used, want the first segment, partly used", s, used)
	}
	must(t, w.Rotate(t.Context(), segmentLayout(1, 1024, 0)))
	if _, used := w.Current(); used != 0 {
		t.Errorf("got %d bytes used in a new segment, want 0", used)
	}
	_, err = w.Commit(t.Context(), make([]byte, 900))
	must(t, err)
	names, err := d.List("log")
	if err != nil || len(names) != 2 {
		t.Errorf("got files %q, error %v; want 2 files", names, err)
	}
}

// A full disk rejects the record but leaves the writer usable.
func TestDiskFull(t *testing.T) {
	d, w := newLog(t, 512, 512, Options{})
	d.Limit(recordsOffset + 600) // bytes: enough for the first segment, but not for it to grow
	_, err := w.Append(make([]byte, 100))
	must(t, err)
	if _, err := w.Append(make([]byte, 800)); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrFailed) {
		t.Fatalf("extending on a full disk: got %v, want ENOSPC without ErrFailed", err)
	}
	if err := w.Rotate(t.Context(), segmentLayout(1, 4096, 0)); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrFailed) {
		t.Fatalf("rotating on a full disk: got %v, want ENOSPC without ErrFailed", err)
	}
	if names, _ := d.List("log"); len(names) != 1 {
		t.Errorf("an incomplete segment file remains: %q", names)
	}
	d.Limit(0) // 0 removes the limit
	at, err := w.Append(make([]byte, 800))
	must(t, err)
	must(t, w.Force(t.Context(), at))
	must(t, w.Close())
	d.Crash()
	if got, _, err := readLog(d, []Segment{{segmentLayout(0, 0, 0).Name, First}}, ReadOptions{}); err != nil || len(got) != 2 {
		t.Errorf("after a crash: got %d records, error %v; want 2 records", len(got), err)
	}
}

// A failed rotation stops the writer (ErrFailed) if records could not be forced or the
// next segment may have been started. After other failures the writer remains usable.
func TestFailedRotation(t *testing.T) {
	next := segmentLayout(1, 4096, 0)
	t.Run("directory sync fails", func(t *testing.T) {
		d, w := newLog(t, 4096, 0, Options{})
		d.Fault(failFromNth(crashtest.SyncDir, "", 0, syscall.EIO))
		if err := w.Rotate(t.Context(), next); !errors.Is(err, syscall.EIO) || errors.Is(err, ErrFailed) {
			t.Fatal(err)
		}
		d.Fault(nil)
		_, err := w.Commit(t.Context(), nil)
		must(t, err)
		must(t, w.Rotate(t.Context(), next))
	})
	t.Run("header sync fails", func(t *testing.T) {
		d, w := newLog(t, 4096, 0, Options{})
		must(t, Prepare(d, next))
		d.Fault(failFromNth(crashtest.Sync, next.Name, 0, syscall.EIO))
		if err := w.Rotate(t.Context(), next); !errors.Is(err, ErrFailed) {
			t.Fatal(err)
		}
		if _, err := w.Append(nil); !errors.Is(err, ErrFailed) {
			t.Errorf("Append after the failed rotation: got %v, want ErrFailed", err)
		}
	})
	t.Run("record sync fails", func(t *testing.T) {
		d, w := newLog(t, 4096, 0, Options{})
		_, err := w.Append(nil)
		must(t, err)
		d.Fault(failFromNth(crashtest.Sync, segmentLayout(0, 0, 0).Name, 0, syscall.EIO))
		if err := w.Rotate(t.Context(), next); !errors.Is(err, ErrFailed) {
			t.Fatal(err)
		}
		if s, err := Inspect(FileOpener(d), next.Name); err != nil || s.Start != 0 {
			t.Errorf("next segment: got %+v, error %v; want a file without a header", s, err)
		}
	})
	t.Run("segment exists", func(t *testing.T) {
		_, w := newLog(t, 4096, 0, Options{})
		if err := w.Rotate(t.Context(), segmentLayout(0, 4096, 0)); !errors.Is(err, fs.ErrExist) || errors.Is(err, ErrFailed) {
			t.Fatal(err)
		}
	})
	t.Run("invalid layout", func(t *testing.T) {
		_, w := newLog(t, 4096, 0, Options{})
		for _, l := range []Layout{{}, {Name: "x"}, {Name: "x", Size: 100}, {Name: "x", Size: 512, Grow: -512}} {
			if err := w.Rotate(t.Context(), l); err == nil || errors.Is(err, ErrFailed) {
				t.Errorf("Rotate to layout %+v: got %v, want an error other than ErrFailed", l, err)
			}
		}
	})
}

// A segment file that is reused contains none of its old records. After a crash while it
// is being prepared for reuse, it either is still the intact old segment or has no valid
// header.
func TestReusedSegmentHasNoOldRecords(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 2))
		d := crashtest.New()
		segments := writeThreeSegments(t, d, 8192)
		must(t, d.Rename(segments[0].Name, "log/again"))
		must(t, d.SyncDir("log"))
		before, err := d.Contents("log/again")
		must(t, err)
		reused := Layout{Name: "log/again", Size: 8192, Reuse: true}
		d.Fault(failAfter(r.IntN(12), syscall.EIO))
		_ = Prepare(d, reused) // may fail at any step
		d.Fault(nil)
		d.CrashScattered(r)

		s, err := Inspect(FileOpener(d), reused.Name)
		must(t, err)
		after, err := d.Contents(reused.Name)
		must(t, err)
		// Start is 0 if the file has no valid header.
		if s.Start != 0 && !bytes.Equal(after[recordsOffset:], before[recordsOffset:]) {
			t.Fatalf("seed %d: the old header is valid but the records changed", seed)
		}
		w, _, err := openLog(d, segments[1:], ReadOptions{}, Options{})
		must(t, err)
		must(t, w.Rotate(t.Context(), reused))
		after, err = d.Contents(reused.Name)
		must(t, err)
		if !bytes.Equal(after[recordsOffset:], make([]byte, 8192)) {
			t.Fatalf("seed %d: old records are still there", seed)
		}
	}
}

// Close forces the buffered records to disk, and Abandon discards them. Afterwards the
// writer returns ErrClosed.
func TestClosedAndAbandoned(t *testing.T) {
	d, w := newLog(t, 4096, 0, Options{})
	_, err := w.Append([]byte("forced by close"))
	must(t, err)
	must(t, w.Close())
	must(t, w.Close())
	if _, err := w.Append(nil); !errors.Is(err, ErrClosed) {
		t.Errorf("Append after Close: got %v, want ErrClosed", err)
	}
	segments := []Segment{{segmentLayout(0, 0, 0).Name, First}}
	w, _, err = openLog(d, segments, ReadOptions{}, Options{})
	must(t, err)
	at, err := w.Append([]byte("abandoned"))
	must(t, err)
	must(t, w.Abandon())
	if err := w.Force(t.Context(), at); !errors.Is(err, ErrClosed) {
		t.Errorf("Force after Abandon: got %v, want ErrClosed", err)
	}
	if got, _, err := readLog(d, segments, ReadOptions{}); err != nil || len(got) != 1 {
		t.Errorf("got %d records, error %v; want only the record that Close forced", len(got), err)
	}
}

// A position beyond the end of the log or a canceled context fails the call, but leaves
// the writer usable.
func TestForceErrors(t *testing.T) {
	_, w := newLog(t, 4096, 0, Options{})
	if err := w.Force(t.Context(), w.End()); err == nil || errors.Is(err, ErrFailed) {
		t.Errorf("Force beyond the end: got %v, want an error other than ErrFailed", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	at, err := w.Append(nil)
	must(t, err)
	<-w.token // take the write token, as a write in progress would
	if err := w.Force(ctx, at); !errors.Is(err, context.Canceled) {
		t.Errorf("Force with a canceled context: got %v, want context.Canceled", err)
	}
	if err := w.Rotate(ctx, segmentLayout(1, 4096, 0)); !errors.Is(err, context.Canceled) {
		t.Errorf("Rotate with a canceled context: got %v, want context.Canceled", err)
	}
	w.token <- struct{}{}
	must(t, w.Force(t.Context(), at))
}

func TestNoSyncSyncsNothing(t *testing.T) {
	d, w := newLog(t, 4096, 0, Options{NoSync: true})
	at, err := w.Commit(t.Context(), []byte("rehearsal"))
	must(t, err)
	if c := w.Counts(); c.Syncs != 0 || c.Writes != 1 || c.Records != 1 || w.Durable() <= at {
		t.Errorf("got counts %+v and durable position %s, want 1 record, 1 write, no sync and a position after the record", c, w.Durable())
	}
	if d.Unsynced() == 0 {
		t.Error("the record was synced despite NoSync")
	}
	d.Crash()
	if got, _, err := readLog(d, []Segment{{segmentLayout(0, 0, 0).Name, First}}, ReadOptions{}); err != nil || len(got) != 0 {
		t.Errorf("after a crash: got %d records, error %v; want none", len(got), err)
	}
}

func TestCreateErrors(t *testing.T) {
	d := crashtest.New()
	if _, err := Create(d, segmentLayout(0, 4096, 0), testID, 17, Options{}); err == nil {
		t.Error("Create accepted an unaligned start")
	}
	d.Fault(failFromNth(crashtest.Create, "", 0, syscall.EACCES))
	if _, err := Create(d, segmentLayout(0, 4096, 0), testID, 0, Options{}); !errors.Is(err, syscall.EACCES) {
		t.Errorf("Create without permission: %v, want EACCES", err)
	}
}
