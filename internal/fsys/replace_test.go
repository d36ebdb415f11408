package fsys_test

import (
	"errors"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

func TestReplace(t *testing.T) {
	d := fsys.Dir(t.TempDir())
	for _, content := range []string{"first", "the second, which is longer", ""} {
		if err := fsys.Replace(d, "state", []byte(content)); err != nil {
			t.Fatal(err)
		}
		got, err := fsys.ReadAll(d, "state")
		if err != nil || string(got) != content {
			t.Errorf("got %q, %v; want %q", got, err, content)
		}
	}
	if names, err := d.List("."); err != nil || len(names) != 1 {
		t.Errorf("left behind: %v, %v", names, err)
	}
}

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
			t.Errorf("%s: %v", op, err)
		}
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	if got, err := fsys.ReadAll(r, "a/state"); err != nil || string(got) != "kept" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestReplaceIsAtomicAcrossCrashes(t *testing.T) {
	for stop := 0; ; stop++ {
		d := crashtest.New()
		if err := fsys.Replace(d, "state", []byte("old")); err != nil {
			t.Fatal(err)
		}
		done, broken := 0, errors.New("power is gone")
		d.Fault(func(crashtest.Op) error {
			if done++; done > stop {
				return broken
			}
			return nil
		})
		err := fsys.Replace(d, "state", []byte("new content"))
		d.Fault(nil)
		d.Crash()
		got, readErr := fsys.ReadAll(d, "state")
		if readErr != nil || string(got) != "old" && string(got) != "new content" {
			t.Fatalf("stopped at operation %d: %q, %v", stop, got, readErr)
		}
		if err == nil {
			if string(got) != "new content" {
				t.Errorf("acknowledged and lost: %q", got)
			}
			return
		}
	}
}

func TestReplaceNoSyncDirNeedsSyncDir(t *testing.T) {
	for _, synced := range []bool{false, true} {
		d := crashtest.New()
		if err := errors.Join(fsys.Replace(d, "a/state", []byte("old")), fsys.ReplaceNoSyncDir(d, "a/state", []byte("new"))); err != nil {
			t.Fatal(err)
		}
		want := "old"
		if synced {
			want = "new"
			if err := d.SyncDir("a"); err != nil {
				t.Fatal(err)
			}
		}
		d.Crash()
		if got, err := fsys.ReadAll(d, "a/state"); err != nil || string(got) != want {
			t.Errorf("directory synced %v: %q, %v", synced, got, err)
		}
	}
}
