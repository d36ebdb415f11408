package fsys_test

import (
	"errors"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// Replace sets a file's content, whether longer or shorter than before, and leaves no
// temporary file.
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
		t.Errorf("List = %v, %v; want only the replaced file", names, err)
	}
}

// The power fails after each possible number of disk operations in turn. The file must
// have either the old or the new content, and the new content if Replace succeeded.
func TestReplaceIsAtomicAcrossCrashes(t *testing.T) {
	for allowedOps := 0; ; allowedOps++ {
		d := crashtest.New()
		if err := fsys.Replace(d, "state", []byte("old")); err != nil {
			t.Fatal(err)
		}
		ops, errPower := 0, errors.New("power is gone")
		d.Fault(func(crashtest.Op) error {
			if ops++; ops > allowedOps {
				return errPower
			}
			return nil
		})
		err := fsys.Replace(d, "state", []byte("new content"))
		d.Fault(nil)
		d.Crash()
		got, readErr := fsys.ReadAll(d, "state")
		if readErr != nil || string(got) != "old" && string(got) != "new content" {
			t.Fatalf("crash after %d operations: got %q, %v; want the old or the new content", allowedOps, got, readErr)
		}
		if err == nil {
			if string(got) != "new content" {
				t.Errorf("Replace succeeded, but the content after the crash is %q", got)
			}
			return
		}
	}
}
