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
		t.Errorf("after Kill: %q, %v", got, err)
	}
	disk.Crash()
	if _, err := d.Open("a/b"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after Crash: %v", err)
	}
}
