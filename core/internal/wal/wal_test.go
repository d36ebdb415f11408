package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// numbered names segments by their number.
type numbered struct {
	size int64
	err  error // returned by NextSegment
}

func (*numbered) SegmentFile(n uint64) string { return fmt.Sprint("S", n) }

func (f *numbered) NextSegment(n uint64) (string, int64, error) {
	return f.SegmentFile(n), f.size, f.err
}

var start = Position{LSN: firstLSN}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fill creates a log of small segments with records of growing length, the longest of which
// span several segments.
func fill(t *testing.T, d fsys.FS, files Files) (log *Log, records []string) {
	t.Helper()
	log, err := CreateLog(d, files, ID{1})
	must(t, err)
	for i := range 12 {
		data := bytes.Repeat([]byte{byte('a' + i)}, i*i*3)
		_, err := log.Append(data, int64(i%3*100))
		must(t, err)
		records = append(records, string(data))
	}
	must(t, log.Force())
	return log, records
}

func read(d fsys.FS, id ID, from Position) (all []string, _ error) {
	for r, err := range Records(d, &numbered{}, id, from) {
		if err != nil {
			return all, err
		}
		all = append(all, string(r.Data))
	}
	return all, nil
}

func TestEveryChangedByteIsDetected(t *testing.T) {
	d := crashtest.New()
	log, want := fill(t, d, &numbered{size: 128})
	if got, err := read(d, ID{1}, start); err != nil || !slices.Equal(got, want) {
		t.Fatalf("read %q, %v; want %q", got, err, want)
	}
	for n := range log.Current().Number + 1 {
		name := fmt.Sprint("S", n)
		h, err := ReadHeader(d, name)
		must(t, err)
		content, err := fsys.ReadAll(d, name)
		must(t, err)
		for offset := range HeaderSize + int(h.Used()) {
			if offset >= len(h.encode()) && offset < HeaderSize {
				continue // unused
			}
			changed := bytes.Clone(content)
			changed[offset] ^= 1
			must(t, fsys.Replace(d, name, changed))
			var failed *SegmentError
			if _, err := read(d, ID{1}, start); !errors.Is(err, ErrDamaged) || !errors.As(err, &failed) || failed.Name != name {
				t.Fatalf("byte %d of %s changed: got %v", offset, name, err)
			}
		}
		must(t, fsys.Replace(d, name, content[:HeaderSize+h.Used()-1]))
		if _, err := read(d, ID{1}, start); !errors.Is(err, ErrDamaged) {
			t.Fatalf("%s truncated: got %v", name, err)
		}
		must(t, d.Remove(name))
		if _, err := read(d, ID{1}, start); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("%s removed: got %v", name, err)
		}
		must(t, fsys.Replace(d, name, content))
	}
	if _, err := read(d, ID{2}, start); !errors.Is(err, ErrDamaged) {
		t.Fatalf("reading another log: got %v", err)
	}
}

func TestIncompleteRecordsAreIgnored(t *testing.T) {
	d, files := crashtest.New(), &numbered{size: 128}
	log, want := fill(t, d, files)
	files.err = syscall.ENOSPC
	if _, err := log.Append(make([]byte, 500), 0); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("append to a full disk: got %v", err)
	}
	files.err = nil
	_, err := log.Append([]byte("never forced"), 0)
	must(t, err)
	log.Abandon()

	log, err = OpenLog(d, files, ID{1}, 0)
	must(t, err)
	_, err = log.Append([]byte("last"), 0)
	must(t, errors.Join(err, log.Force()))
	if got, err := read(d, ID{1}, start); err != nil || !slices.Equal(got, append(want, "last")) {
		t.Fatalf("read %q, %v", got, err)
	}
}
