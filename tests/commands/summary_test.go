package commands

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

// The default report of each example fits on one screen or two.
func TestSummaryLength(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	for name, limit := range map[string]int{"qm1.mqt": 30, "orders.mqt": 35, "qsg1.mqt": 63} {
		for _, policy := range [][]string{{"--policy", "conservative"}, nil} {
			var out, stderr strings.Builder
			args := append([]string{"plan", "--transcript", filepath.Join("..", "..", "examples", name)}, policy...)
			if code := harness.Execute(args, &out, &stderr); code != 0 {
				t.Fatalf("%v: exit status %d: %s", args, code, &stderr)
			}
			if lines := strings.Count(out.String(), "\n"); lines > limit {
				t.Errorf("%v: %d lines, want at most %d:\n%s", args, lines, limit, &out)
			}
		}
	}
}
