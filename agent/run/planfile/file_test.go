package planfile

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

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/logtest"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// A plan is read back as it was written. The journal has the receivers 1 to 9, and
// recovery needs those from 5 onwards, so the plan deletes 4.
func TestWriteAndRead(t *testing.T) {
	saved := planFor(t, logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5})
	path := filepath.Join(t.TempDir(), "friday.plan")
	if err := Write(path, saved); err != nil {
		t.Fatal(err)
	}
	read, err := Read(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(saved, read); diff != "" {
		t.Error(diff)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("file mode = %v, %v; want 0600", info.Mode(), err)
	}
	if task, ok := read.Find("conservative", "receivers", "ORDERS"); !ok || len(task.Actions) != 4 || task.Totals.Delete != 4 || read.Totals.Delete != 4 {
		t.Errorf("Find() = %t, %+v; want a task with 4 deletes", ok, task)
	}
	if _, ok := read.Find("conservative", "receivers", "PAYROLL"); ok {
		t.Error("found a task that is not in the plan")
	}
}

// Any edit other than white space is detected.
func TestParseRejectsModifiedPlan(t *testing.T) {
	text := planText(t, planFor(t, logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5}))
	edit := func(old, replacement string) []byte {
		edited := bytes.Replace(text, []byte(old), []byte(replacement), 1)
		if bytes.Equal(edited, text) {
			t.Fatalf("%q is not in the plan", old)
		}
		return edited
	}
	for name, test := range map[string]struct {
		text []byte
		want error
	}{
		"unchanged":           {text, nil},
		"other white space":   {bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n\t")), nil},
		"segment name edited": {edit(`"name": "AMQA000001"`, `"name": "AMQA000008"`), ErrModified},
		"plan ID edited":      {edit(`"id": "`, `"id": "0`), ErrModified},
		"action ID edited":    {edit(`"delete-AMQA000001"`, `"delete-AMQA000009"`), ErrModified},
		"duplicate key":       {edit(`"host": "host1"`, `"host": "host2", "host": "host1"`), ErrModified},
		"upper-case key":      {edit(`"host"`, `"HOST"`), ErrModified},
		"extra field":         {edit(`"host": "host1"`, `"host": "host1", "force": true`), ErrNotAPlan},
		"trailing data":       {append(bytes.Clone(text), "{}"...), ErrNotAPlan},
		"truncated":           {text[:len(text)-3], ErrNotAPlan},
		"empty":               {nil, ErrNotAPlan},
		"empty schema":        {[]byte(`{"schema": ""}`), ErrNotAPlan},
		"a JSON array":        {[]byte(`[]`), ErrNotAPlan},
		"a later version":     {edit("mqhk.plan/v1", "mqhk.plan/v2"), ErrVersion},
		"a report":            {[]byte(`{"schema": "mqhk.report/v1"}`), ErrVersion},
	} {
		if _, err := parse(test.text); !errors.Is(err, test.want) {
			t.Errorf("%s: parse() = %v, want %v", name, err, test.want)
		}
	}
}

func TestConcurrentWritesDoNotOverwrite(t *testing.T) {
	saved := planFor(t, logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5})
	dir := t.TempDir()
	path := filepath.Join(dir, "friday.plan")
	var wrote atomic.Int32
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			switch err := Write(path, saved); {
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
		t.Errorf("%d writes succeeded, the directory contains %v, %v; want one write and one file", wrote.Load(), entries, err)
	}
	if _, err := Read(path); err != nil {
		t.Error(err)
	}
}

func TestReadWriteErrors(t *testing.T) {
	dir := t.TempDir()
	if _, err := Read(filepath.Join(dir, "none")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Read of a missing file = %v, want fs.ErrNotExist", err)
	}
	if _, err := Read(dir); err == nil {
		t.Error("Read of a directory succeeded, want an error")
	}
	if err := Write(filepath.Join(dir, "none", "plan"), planFor(t, logtest.Journal{From: 1, To: 3, Restart: 3, Media: 2})); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Write to a missing directory = %v, want fs.ErrNotExist", err)
	}
	large := filepath.Join(dir, "large")
	f, err := os.Create(large)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Truncate(maxFileSize+1), f.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(large); !errors.Is(err, ErrNotAPlan) || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("Read of an oversized file = %v, want ErrNotAPlan", err)
	}
}

// crashDisk adds Link to a simulated disk that loses unsynced data in a crash. That disk
// has no hard links, so Link renames the file, and Remove ignores that the old name is
// already gone.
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

// The power fails at each disk operation of a write in turn. Afterwards the plan file
// must be complete or absent, and it must exist if the write succeeded. The seed selects
// how much unsynced data survives: none, the first part, or random parts.
func TestWriteSurvivesCrash(t *testing.T) {
	saved := planFor(t, logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5})
	text := planText(t, saved)
	done := false
	for failAt := 0; !done; failAt++ {
		for seed := range 9 {
			d := crashtest.New()
			d.Fault(crashtest.FailAfter(failAt, crashtest.ErrPower))
			err := writeFile(crashDisk{d}, "friday.plan", saved)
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
				t.Fatalf("power failure at operation %d: the file has %d bytes, want %d", failAt, len(got), len(text))
			case readErr != nil && !errors.Is(readErr, fs.ErrNotExist):
				t.Fatal(readErr)
			case readErr != nil && err == nil:
				t.Fatalf("power failure at operation %d: the write succeeded, but the file is missing", failAt)
			case readErr != nil:
				if err := writeFile(crashDisk{d}, "friday.plan", saved); err != nil {
					t.Fatalf("power failure at operation %d: writing the plan again: %v", failAt, err)
				}
			}
			done = err == nil
		}
	}
}

// Any text that parse accepts is written back unchanged, apart from white space.
func FuzzParse(f *testing.F) {
	saved, err := New(logtest.ObservedAt, "host1", []Task{taskFor(logtest.Journal{From: 1, To: 5, Restart: 4, Media: 3}.Inventory())})
	if err != nil {
		f.Fatal(err)
	}
	text, err := saved.Text()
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
			t.Errorf("parse accepted %q, but Text() returns %q: %v", text, again, err)
		}
		for _, task := range read.Tasks {
			_ = read.Check(read.Created, task, State{Identity: platform.OpaqueIdentity{}}) // must not panic
		}
	})
}
