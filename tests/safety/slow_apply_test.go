package safety

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// slowStore takes about a minute for each extent of 256 KiB.
const slowStore = `store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
  compress        = false
  rate            = "4KiB"
}
`

// An apply can archive for hours before it deletes. A copy that it verified at the start, and
// that was damaged since, must not cost the original.
func TestSlowApplyReadsCopyAgain(t *testing.T) {
	if os.Getenv(envIsolated) == "" {
		testrun.Integration(t)
		runIsolated(t)
		return
	}
	t.Chdir(t.TempDir())
	harness.WriteFile(t, "mqhk.d/site.hcl", slowStore+harness.WithoutImages("fast-startup"))
	harness.Run(t, "sim", "init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "10", "--no-sync", "--configure")
	for range 14 {
		harness.Run(t, "sim", "mqsc", "QM1", "RESET QMGR TYPE(ADVANCELOG)")
	}
	harness.Run(t, "sim", "control", "--", "endmqm", "-i", "QM1") // moves the restart point
	harness.Run(t, "sim", "control", "--", "strmqm", "QM1")

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC))) // later than the estate's clock
		harness.Run(t, "run", "--state", "state")
		time.AfterFunc(5*time.Minute, func() { damageCopy(t, "vault/QM1.qm/*S0000000*.segment") })
		var out strings.Builder
		status := harness.Execute([]string{"run", "--apply", "--state", "state"}, &out, &out)
		if status != 3 || !strings.Contains(out.String(), "copy-damaged") {
			t.Errorf("exit status %d, want 3 and copy-damaged:\n%s", status, &out)
		}
		if _, err := os.Stat("estate/systems/SYS1/var/mqm/log/QM1/active/S0000000.LOG"); err != nil {
			t.Errorf("the extent with the damaged copy is lost: %v", err)
		}
	})
}

const envIsolated = "MQHK_TEST_ISOLATED"

// runIsolated runs the test in its own process, because no other test could use a global that
// mqhk initializes under synctest. Even at night, plugins are served in memory: the clock of
// synctest stands still while a goroutine waits for a process.
func runIsolated(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, "-test.run=^"+t.Name()+"$", "-test.timeout=5m", "-test.v")
	cmd.Env = append(os.Environ(), envIsolated+"=1", "MQHK_NIGHTLY=")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Errorf("%v\n%s", err, out)
	}
}

// damageCopy flips a bit in the file that matches pattern.
func damageCopy(t *testing.T, pattern string) {
	paths, _ := filepath.Glob(pattern)
	if len(paths) != 1 {
		t.Errorf("%s matches %q, want one file", pattern, paths)
		return
	}
	content, err := os.ReadFile(paths[0])
	if err != nil {
		t.Error(err)
		return
	}
	content[len(content)/2] ^= 1
	if err := os.WriteFile(paths[0], content, 0o600); err != nil {
		t.Error(err)
	}
}
