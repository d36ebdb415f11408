package fsys_test

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// Data written without syncing survives the death of the process (Kill), but not a power
// failure (Crash).
func TestNoSyncSurvivesKillButNotCrash(t *testing.T) {
	disk := crashtest.New()
	d := fsys.NoSync(disk)
	if err := fsys.Replace(d, "a/b", []byte("content")); err != nil {
		t.Fatal(err)
	}
	disk.Kill()
	if got, err := fsys.ReadAll(d, "a/b"); err != nil || string(got) != "content" {
		t.Errorf("after Kill: got %q, %v; want the written content", got, err)
	}
	disk.Crash()
	if _, err := d.Open("a/b"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after Crash: got %v, want fs.ErrNotExist", err)
	}
}

// A read-only view rejects every modifying operation with ErrReadOnly, and still reads.
func TestReadOnly(t *testing.T) {
	d := fsys.Dir(t.TempDir())
	if err := fsys.Replace(d, "a/state", []byte("x")); err == nil {
		t.Error("Replace succeeded in a missing directory")
	}
	if err := errors.Join(d.MkdirAll("a"), fsys.Replace(d, "a/state", []byte("kept"))); err != nil {
		t.Fatal(err)
	}
	readOnly := fsys.ReadOnly(d)
	_, createErr := readOnly.Create("a/other")
	_, openWriteErr := readOnly.OpenWrite("a/state")
	f, err := readOnly.Open("a/state")
	if err != nil {
		t.Fatal(err)
	}
	_, writeErr := f.WriteAt([]byte("y"), 0)
	for op, err := range map[string]error{
		"create": createErr, "open for writing": openWriteErr, "write": writeErr, "truncate": f.Truncate(0), "sync": f.Sync(),
		"rename": readOnly.Rename("a/state", "b"), "remove": readOnly.Remove("a/state"), "make folder": readOnly.MkdirAll("c"), "sync folder": readOnly.SyncDir("a"),
		"replace": fsys.Replace(readOnly, "a/state", []byte("z")),
	} {
		if !errors.Is(err, fsys.ErrReadOnly) {
			t.Errorf("%s: got %v, want ErrReadOnly", op, err)
		}
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	if got, err := fsys.ReadAll(readOnly, "a/state"); err != nil || string(got) != "kept" {
		t.Errorf("content is %q, %v; want it unchanged", got, err)
	}
}
