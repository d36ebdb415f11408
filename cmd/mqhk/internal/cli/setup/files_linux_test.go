package setup

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// "sudo -u mqm mqhk init" runs in a directory that mqm may be unable to write, or even to read.
func TestDeniedAccessHasAdvice(t *testing.T) {
	dir := t.TempDir()
	if err := os.Chmod(dir, 0); err != nil {
		t.Fatal(err)
	}
	defer os.Chmod(dir, 0o700)
	if os.Geteuid() == 0 { // permissions do not stop root, so this thread acts as another user
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		const nobody = 65534
		syscall.Setfsuid(nobody)
		defer syscall.Setfsuid(0)
	}
	var created createdPaths
	path := filepath.Join(dir, "mqhk.d")
	for i, err := range []error{checkConfigDir(path, false), created.mkdirAll(path), created.mkdirTree(path), created.writeFile(path, "")} {
		if err == nil || !strings.Contains(err.Error(), "permission denied") || !strings.Contains(err.Error(), "Change to such a directory") {
			t.Errorf("step %d: got %v, want advice", i, err)
		}
	}
}
