package fsys_test

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// What was written without syncs outlives the process and not the power.
func TestNoSync(t *testing.T) {
	below := crashtest.New()
	d := fsys.NoSync(below)
	if err := fsys.Replace(d, "a/b", []byte("content")); err != nil {
		t.Fatal(err)
	}
	below.Kill()
	if got, err := fsys.ReadAll(d, "a/b"); err != nil || string(got) != "content" {
		t.Errorf("after the death of the process %q, %v", got, err)
	}
	below.Crash()
	if _, err := d.Open("a/b"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after a failure of the power: %v", err)
	}
}
