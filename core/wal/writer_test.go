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
			t.Fatalf("a %s that fails: %v", kind, err)
		}
		d.Fault(nil) // the disk works again, but its content is unknown
		if _, err := w.Append(nil); !errors.Is(err, ErrFailed) {
			t.Errorf("append after a failed %s: %v", kind, err)
		}
		if err := w.Force(t.Context(), lost); !errors.Is(err, ErrFailed) {
			t.Errorf("force after a failed %s: %v", kind, err)
		}
		if err := w.Rotate(t.Context(), segmentLayout(1, 8192, 0)); !errors.Is(err, ErrFailed) {
			t.Errorf("rotation after a failed %s: %v", kind, err)
		}
		if err := w.Force(t.Context(), first); err != nil {
			t.Errorf("force of an already durable record: %v", err)
		}
		if !errors.Is(w.Err(), ErrFailed) || w.Durable() != lost {
			t.Errorf("error %v, durable up to %s", w.Err(), w.Durable())
		}
		if err := w.Close(); !errors.Is(err, ErrFailed) {
			t.Errorf("close after a failed %s: %v", kind, err)
		}
	}
}

// After a failed sync Linux still shows the data but will not write it, so Resume must
// rewrite it.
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
		t.Errorf("%d records, %v", len(got), err)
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
		t.Errorf("%d records, %v", len(got), err)
	}
}

func TestFullSegment(t *testing.T) {
	d, w := newLog(t, 1024, 0, Options{})
	if _, err := w.Append(make([]byte, 1024)); !errors.Is(err, ErrTooLong) {
		t.Errorf("longer than a segment: %v", err)
	}
	if _, err := w.Append(make([]byte, MaxPayload+1)); !errors.Is(err, ErrTooLong) {
		t.Errorf("longer than a record: %v", err)
	}
	_, err := w.Append(make([]byte, 900))
	must(t, err)
	if _, err := w.Append(make([]byte, 900)); !errors.Is(err, ErrFull) {
		t.Errorf("in a full segment: %v", err)
	}
	s, used := w.Current()
	if s.Name != segmentLayout(0, 0, 0).Name || used == 0 || used > 1024 {
		t.Errorf("%+v, %d bytes used", s, used)
	}
	must(t, w.Rotate(t.Context(), segmentLayout(1, 1024, 0)))
	if _, used := w.Current(); used != 0 {
		t.Errorf("%d bytes used in a new segment", used)
	}
	_, err = w.Commit(t.Context(), make([]byte, 900))
	must(t, err)
	names, err := d.List("log")
	if err != nil || len(names) != 2 {
		t.Errorf("files %q, %v", names, err)
	}
}

// A full disk rejects the record but leaves the writer usable.
func TestDiskFull(t *testing.T) {
	d, w := newLog(t, 512, 512, Options{})
	d.Limit(recordsOffset + 600)
	_, err := w.Append(make([]byte, 100))
	must(t, err)
	if _, err := w.Append(make([]byte, 800)); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrFailed) {
		t.Fatalf("extending on a full disk: %v", err)
	}
	if err := w.Rotate(t.Context(), segmentLayout(1, 4096, 0)); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrFailed) {
		t.Fatalf("rotating on a full disk: %v", err)
	}
	if names, _ := d.List("log"); len(names) != 1 {
		t.Errorf("an incomplete segment file remains: %q", names)
	}
	d.Limit(0)
	at, err := w.Append(make([]byte, 800))
	must(t, err)
	must(t, w.Force(t.Context(), at))
	must(t, w.Close())
	d.Crash()
	if got, _, err := readLog(d, []Segment{{segmentLayout(0, 0, 0).Name, First}}, ReadOptions{}); err != nil || len(got) != 2 {
		t.Errorf("%d records, %v", len(got), err)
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
			t.Errorf("append: %v", err)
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
			t.Errorf("the next segment was begun: %+v, %v", s, err)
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
				t.Errorf("%+v: %v", l, err)
			}
		}
	})
}

// A segment file that is reused contains none of its old records. After a crash while it
// is being prepared for reuse, it either is still the intact old segment or has no valid
// header.
func TestReuse(t *testing.T) {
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

func TestClosedAndAbandoned(t *testing.T) {
	d, w := newLog(t, 4096, 0, Options{})
	_, err := w.Append([]byte("forced by close"))
	must(t, err)
	must(t, w.Close())
	must(t, w.Close())
	if _, err := w.Append(nil); !errors.Is(err, ErrClosed) {
		t.Errorf("append: %v", err)
	}
	segments := []Segment{{segmentLayout(0, 0, 0).Name, First}}
	w, _, err = openLog(d, segments, ReadOptions{}, Options{})
	must(t, err)
	at, err := w.Append([]byte("abandoned"))
	must(t, err)
	must(t, w.Abandon())
	if err := w.Force(t.Context(), at); !errors.Is(err, ErrClosed) {
		t.Errorf("force: %v", err)
	}
	if got, _, err := readLog(d, segments, ReadOptions{}); err != nil || len(got) != 1 {
		t.Errorf("%d records, %v", len(got), err)
	}
}

func TestForceErrors(t *testing.T) {
	_, w := newLog(t, 4096, 0, Options{})
	if err := w.Force(t.Context(), w.End()); err == nil || errors.Is(err, ErrFailed) {
		t.Errorf("beyond the end: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	at, err := w.Append(nil)
	must(t, err)
	<-w.token // simulate a write in progress
	if err := w.Force(ctx, at); !errors.Is(err, context.Canceled) {
		t.Errorf("with a context that has ended: %v", err)
	}
	if err := w.Rotate(ctx, segmentLayout(1, 4096, 0)); !errors.Is(err, context.Canceled) {
		t.Errorf("rotation: %v", err)
	}
	w.token <- struct{}{}
	must(t, w.Force(t.Context(), at))
}

func TestNoSyncSyncsNothing(t *testing.T) {
	d, w := newLog(t, 4096, 0, Options{NoSync: true})
	at, err := w.Commit(t.Context(), []byte("rehearsal"))
	must(t, err)
	if c := w.Counts(); c.Syncs != 0 || c.Writes != 1 || c.Records != 1 || w.Durable() <= at {
		t.Errorf("%+v, durable up to %s", c, w.Durable())
	}
	if d.Unsynced() == 0 {
		t.Error("the record was synced despite NoSync")
	}
	d.Crash()
	if got, _, err := readLog(d, []Segment{{segmentLayout(0, 0, 0).Name, First}}, ReadOptions{}); err != nil || len(got) != 0 {
		t.Errorf("%d records, %v", len(got), err)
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
