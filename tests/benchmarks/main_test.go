// Package benchmarks measures the figures in docs/development/performance.md. Its tests count queries
// and commands instead of measuring time.
package benchmarks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) {
	if logDir := os.Getenv(envArchiver); logDir != "" {
		fmt.Fprintln(os.Stderr, archiveForever(logDir))
		os.Exit(1)
	}
	harness.Main(m)
	os.RemoveAll(buildDir)
}

// buildDir holds the result of buildMqhk.
var buildDir string

// buildMqhk returns the path of the real program, which is smaller than the test binary.
func buildMqhk(b *testing.B) string {
	b.Helper()
	b.Setenv("MQHK_CONFIG", b.TempDir()) // otherwise the real program reads /etc/mqhk
	if buildDir == "" {
		dir, err := os.MkdirTemp("", "mqhk-bench-") //nolint:usetesting // all benchmarks share it
		if err != nil {
			b.Fatal(err)
		}
		buildDir = dir
		out, err := exec.Command("go", "build", "-o", dir, "../../cmd/mqhk").CombinedOutput()
		if err != nil {
			b.Fatalf("building: %v\n%s", err, out)
		}
	}
	path, err := exec.LookPath(filepath.Join(buildDir, "mqhk"))
	if err != nil {
		b.Fatal(err)
	}
	return path
}
