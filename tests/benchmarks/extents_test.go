package benchmarks

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// extentBytes is the size of an extent of 4096 pages.
const extentBytes = 16785408

// unlimitedExtentPolicy returns a policy that deletes extents without limits. settings are
// added to its task.
func unlimitedExtentPolicy(settings string) string {
	return `
policy "unlimited" {
  mode = "apply"
  task "archive" "extents" {
    targets = ["multiplatforms/*"]
    unsaved = "delete"
    ` + settings + `
    limits {
      max_deletes = 1000000
      max_percent = 100
    }
  }
}
`
}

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
