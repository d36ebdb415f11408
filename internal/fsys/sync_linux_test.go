package fsys_test

import (
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Like CIFS, /proc answers the fsync of a directory with EINVAL.
func TestDirectoryThatCannotBeSynced(t *testing.T) {
	if err := fsys.Dir("/proc").SyncDir("."); err != nil {
		t.Error(err)
	}
}
