package benchmarks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// extentBytes is the size of an extent of 4096 pages.
const extentBytes = 16785408

// unlimitedExtentPolicy returns a policy that deletes extents without limits. settings are
// added to its task.
func unlimitedExtentPolicy(settings string) string {
	return `
policy "unlimited" {
  mode = "apply"

  recovery_window = "0s"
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

// Each runmqsc process is a connection to the queue manager. Their number does not depend on
// the number of extents, which here fill more than one intent. The plan, the recheck and the
// read-back need two each, and the watches before and after the apply one each.
func TestRunmqscProcessesOfOneApply(t *testing.T) {
	const want = 8
	host, err := fakemq.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	manager, err := host.Create(fakemq.Manager{Name: "QM1", Current: 301, Restart: 300, Media: 300})
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(t.TempDir(), "site.hcl")
	harness.WriteFile(t, config, unlimitedExtentPolicy(`strategy = "conservative"`)+harness.LocalConnectionHCL(host, "QM1"))
	args := []string{"run", "--policy", "unlimited", "--config", config, "--state", t.TempDir()}
	harness.Run(t, args...)
	before := countRunmqsc(t, host)
	harness.Run(t, append(args, "--apply")...)
	if left, err := manager.Extents(); len(left) != 2 {
		t.Fatalf("%d extents are left (error: %v), want 2", len(left), err)
	}
	if got := countRunmqsc(t, host) - before; got != want {
		t.Errorf("the apply started runmqsc %d times, want %d", got, want)
	}
}

func countRunmqsc(tb testing.TB, host *fakemq.Host) int {
	tb.Helper()
	calls, err := host.Calls()
	if err != nil {
		tb.Fatal(err)
	}
	count := 0
	for _, call := range calls {
		if strings.HasPrefix(call, "runmqsc ") {
			count++
		}
	}
	return count
}
