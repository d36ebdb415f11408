// Package program finds the external programs that some tests need, such as PostgreSQL.
package program

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Require returns the path of the named program, which it looks for in PATH and then in
// the directories that match the glob patterns. If the program is missing, Require skips
// the test, or fails it if MQHK_NO_SKIP is set, as it is in CI.
//
// Require also skips the test if MQHK_SKIP_PROGRAMS is set. CI sets it in the steps that
// would only repeat these slow tests.
func Require(tb testing.TB, name string, dirPatterns ...string) string {
	tb.Helper()
	if os.Getenv("MQHK_SKIP_PROGRAMS") != "" {
		tb.Skipf("needs %s, and MQHK_SKIP_PROGRAMS is set", name)
	}
	if path, err := exec.LookPath(name); err == nil {
		return path
	}
	for _, pattern := range dirPatterns {
		if matches, _ := filepath.Glob(filepath.Join(pattern, name)); len(matches) > 0 {
			return matches[len(matches)-1]
		}
	}
	if os.Getenv("MQHK_NO_SKIP") != "" {
		tb.Fatalf("%s is not installed, and MQHK_NO_SKIP is set", name)
	}
	tb.Skipf("%s is not installed; see CONTRIBUTING.md", name)
	return ""
}
