package cachefile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
)

func TestWriteLeavesTheLastSpace(t *testing.T) {
	original := fsys.DiskSpace
	t.Cleanup(func() { fsys.DiskSpace = original })
	for free, want := range map[uint64]bool{2 << 10: false, 1 << 20: true} {
		fsys.DiskSpace = func(string) (uint64, uint64, error) { return 1 << 30, free, nil }
		state := t.TempDir()
		if err := Write(state, Dir+"/file", make([]byte, 1<<10)); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(filepath.Join(state, Dir, "file")); (err == nil) != want {
			t.Errorf("with %d bytes free, the file is written: %t, want %t", free, err == nil, want)
		}
	}
}
