package fsys_test

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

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
	r := fsys.ReadOnly(d)
	_, create := r.Create("a/other")
	_, write := r.OpenWrite("a/state")
	f, err := r.Open("a/state")
	if err != nil {
		t.Fatal(err)
	}
	_, writeAt := f.WriteAt([]byte("y"), 0)
	for op, err := range map[string]error{
		"create": create, "open for writing": write, "write": writeAt, "truncate": f.Truncate(0), "sync": f.Sync(),
		"rename": r.Rename("a/state", "b"), "remove": r.Remove("a/state"), "make folder": r.MkdirAll("c"), "sync folder": r.SyncDir("a"),
		"replace": fsys.Replace(r, "a/state", []byte("z")),
	} {
		if !errors.Is(err, fsys.ErrReadOnly) {
			t.Errorf("%s: got %v, want ErrReadOnly", op, err)
		}
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	if got, err := fsys.ReadAll(r, "a/state"); err != nil || string(got) != "kept" {
		t.Errorf("content is %q, %v; want it unchanged", got, err)
	}
}
