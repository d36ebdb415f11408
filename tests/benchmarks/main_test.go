// Package benchmarks measures the figures in docs/performance.md. Its tests count queries
// and commands instead of measuring time.
package benchmarks

import (
	"fmt"
	"os"
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) {
	if logDir := os.Getenv(envArchiver); logDir != "" {
		fmt.Fprintln(os.Stderr, archiveForever(logDir))
		os.Exit(1)
	}
	harness.Main(m)
}
