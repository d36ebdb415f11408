package testrun

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// RepeatWithoutPrivileges runs the test again in a process to which file permissions apply, and
// returns true, unless they apply to this one.
func RepeatWithoutPrivileges(t *testing.T) bool {
	t.Helper()
	const isRepeated = "MQHK_TEST_UNPRIVILEGED"
	if os.Getuid() != 0 || os.Getenv(isRepeated) != "" {
		probe := filepath.Join(t.TempDir(), "probe")
		if err := os.WriteFile(probe, nil, 0); err != nil {
			t.Fatal(err)
		}
		if _, err := os.ReadFile(probe); !errors.Is(err, fs.ErrPermission) {
			t.Fatal("file permissions do not apply to this process")
		}
		return false
	}
	runtime.LockOSThread() // capabilities belong to the thread, which ends with the test
	for _, capability := range []uintptr{unix.CAP_DAC_OVERRIDE, unix.CAP_DAC_READ_SEARCH} {
		if err := unix.Prctl(unix.PR_CAPBSET_DROP, capability, 0, 0, 0); err != nil {
			t.Skipf("needs an ordinary user, or a root that can drop capabilities: %v", err)
		}
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.timeout=10m", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), isRepeated+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return true
}
