package testrun

import (
	"os"
	"path/filepath"
	"runtime"
)

// mqhk reports real paths, which tests compare with those of t.TempDir. On macOS that is
// behind a symbolic link, and on Windows it may have a short name such as RUNNER~1.
func init() {
	dir, err := filepath.EvalSymlinks(os.TempDir())
	if err != nil || dir == os.TempDir() {
		return
	}
	variable := "TMPDIR"
	if runtime.GOOS == "windows" {
		variable = "TMP"
	}
	_ = os.Setenv(variable, dir)
}
