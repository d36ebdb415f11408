// Package program finds the external programs that some tests need, such as PostgreSQL.
package program

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Require returns the path of the named program, which it looks for in PATH and then in
// the directories that match the glob patterns. It makes the test a [testrun.Integration]
// test, and fails it if the program is missing.
func Require(tb testing.TB, name string, dirPatterns ...string) string {
	tb.Helper()
	testrun.Integration(tb)
	if path, err := exec.LookPath(name); err == nil {
		return path
	}
	for _, pattern := range dirPatterns {
		if matches, _ := filepath.Glob(filepath.Join(pattern, name)); len(matches) > 0 {
			return matches[len(matches)-1]
		}
	}
	tb.Fatalf("%s is not installed; see CONTRIBUTING.md", name)
	return ""
}
