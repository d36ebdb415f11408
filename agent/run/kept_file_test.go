package run

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

func TestConcurrentWritesDoNotOverwrite(t *testing.T) {
	k := planFor(t, Journal{From: 1, To: 9, Restart: 8, Media: 5})
	dir := t.TempDir()
	path := filepath.Join(dir, "friday.plan")
	var wrote atomic.Int32
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			switch err := WriteKept(path, k); {
			case err == nil:
				wrote.Add(1)
			case !errors.Is(err, ErrExists):
				t.Error(err)
			}
		})
	}
	group.Wait()
	entries, err := os.ReadDir(dir)
	if err != nil || wrote.Load() != 1 || len(entries) != 1 {
		t.Errorf("%d writes succeeded, the directory contains %v, %v", wrote.Load(), entries, err)
	}
	if _, err := ReadKept(path); err != nil {
		t.Error(err)
	}
}

func TestReadWriteErrors(t *testing.T) {
	dir := t.TempDir()
	if _, err := ReadKept(filepath.Join(dir, "none")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("none: %v", err)
	}
	if _, err := ReadKept(dir); err == nil {
		t.Error("a directory was read")
	}
	if err := WriteKept(filepath.Join(dir, "none", "plan"), planFor(t, Journal{From: 1, To: 3, Restart: 3, Media: 2})); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing directory: %v", err)
	}
	large := filepath.Join(dir, "large")
	f, err := os.Create(large)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Truncate(maxFileSize+1), f.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadKept(large); !errors.Is(err, ErrNotAPlan) || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("large: %v", err)
	}
}

// crashDisk adds Link to a disk that loses unsynced data. The disk has no hard links, so
// Link renames; the caller removes the old name anyway.
type crashDisk struct{ *crashtest.Disk }

func (c crashDisk) Link(from, to string) error {
	if _, err := c.Contents(to); err == nil {
		return fs.ErrExist
	}
	return c.Rename(from, to)
}

func (c crashDisk) Remove(name string) error {
	if err := c.Disk.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// After a power failure at any operation the plan is complete or absent, and it exists if
// the write succeeded.
func TestWriteSurvivesCrash(t *testing.T) {
	k := planFor(t, Journal{From: 1, To: 9, Restart: 8, Media: 5})
	text := planText(t, k)
	done := false
	for stop := 0; !done; stop++ {
		for seed := range 9 {
			d := crashtest.New()
			d.Fault(crashtest.FailAfter(stop, crashtest.ErrPower))
			err := writeFile(crashDisk{d}, "friday.plan", k)
			d.Fault(nil)
			switch r := rand.New(rand.NewPCG(uint64(seed), 4)); seed % 3 {
			case 0:
				d.Crash()
			case 1:
				d.CrashAfter(r.Int64N(d.Unsynced() + 1))
			default:
				d.CrashScattered(r)
			}
			got, readErr := fsys.ReadAll(d, "friday.plan")
			switch {
			case readErr == nil && !bytes.Equal(got, text):
				t.Fatalf("stopped at operation %d: %d bytes of %d", stop, len(got), len(text))
			case readErr != nil && !errors.Is(readErr, fs.ErrNotExist):
				t.Fatal(readErr)
			case readErr != nil && err == nil:
				t.Fatalf("stopped at operation %d: acknowledged and lost", stop)
			case readErr != nil:
				if err := writeFile(crashDisk{d}, "friday.plan", k); err != nil {
					t.Fatalf("stopped at operation %d, and again: %v", stop, err)
				}
			}
			done = err == nil
		}
	}
}

func FuzzParse(f *testing.F) {
	k, err := KeepPlan(ObservedAt, "host1", []KeptTask{savedTask(testJob(), journalPluginRecord, DeletePlan(Journal{From: 1, To: 5, Restart: 4, Media: 3}.Inventory()))})
	if err != nil {
		f.Fatal(err)
	}
	text, err := k.Text()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add(bytes.ReplaceAll(text, []byte("  "), nil))
	f.Add(bytes.Replace(text, []byte("AMQA000001"), []byte("AMQA000004"), 1))
	f.Add(text[:len(text)/2])
	f.Add([]byte(`{"schema":"mqhk.plan/v1","id":"","made":"2026-05-28T02:00:00Z","tasks":null}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		read, err := parse(text)
		if err != nil {
			return
		}
		again, err := read.Text()
		if err != nil {
			t.Fatal(err)
		}
		var input, output bytes.Buffer
		if err := errors.Join(json.Compact(&input, text), json.Compact(&output, again)); err != nil || !bytes.Equal(input.Bytes(), output.Bytes()) {
			t.Errorf("%q was read, which is written as %q: %v", text, again, err)
		}
		for _, task := range read.Tasks {
			_ = read.Check(read.Made, task, Present{}) // must not panic
		}
	})
}
