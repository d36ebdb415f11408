package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// extentBytes is the size of an extent of 4096 pages.
const extentBytes = 16785408

// unlimitedExtentConfig deletes every extent that recovery does not need, without limits.
const unlimitedExtentConfig = `
policy "unlimited" {
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    unsaved  = "delete"
    limits {
      max_deletes = 1000000
      max_percent = 100
    }
  }
}
queue_manager "QM1" {
  platform = "multiplatforms"
  connection "local" {
    bin  = %q
    data = %q
  }
}
`

// createExtents creates count files of realistic size. They are sparse after the first
// block, because 100,000 of them would otherwise take 1.6 TB.
func createExtents(b *testing.B, dir string, count int) {
	b.Helper()
	head := make([]byte, 4096)
	for n := range count {
		name := filepath.Join(dir, mq.ExtentName(n))
		copy(head, name)
		if err := os.WriteFile(name, head, 0o660); err != nil {
			b.Fatal(err)
		}
		if err := os.Truncate(name, extentBytes); err != nil {
			b.Fatal(err)
		}
	}
}
