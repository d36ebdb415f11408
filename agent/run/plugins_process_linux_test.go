package run

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// dieLeavingChild runs in the plugin process (see plugins_process_test.go). It starts a
// child, writes the child's process ID to the file named by
// envPIDFile, and kills the plugin process.
func dieLeavingChild() {
	child := exec.Command("sleep", "600")
	err := child.Start() // no deadline: nothing waits for it
	if err == nil {
		err = os.WriteFile(os.Getenv(envPIDFile), []byte(strconv.Itoa(child.Process.Pid)), 0o600)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

// A plugin that is killed while planning is restarted, and the child process that it left
// behind is gone after the run.
func TestKilledPluginIsRestartedAndItsChildIsKilled(t *testing.T) {
	pidFile := filepath.Join(t.TempDir(), "child")
	opts := transcriptOptions(t, onePolicy, newFakeStarter())
	starter := newProcessStarter("dies once", envPIDFile+"="+pidFile)
	opts.Plugins = starter
	rec, err := Plan(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	if target := rec.Targets[0]; target.Error != "" || starter.starts.Load() != 2 {
		t.Errorf("%d plugin starts, error %q; want 2 and no error", starter.starts.Load(), target.Error)
	}
	text, err := os.ReadFile(pidFile)
	if err != nil {
		t.Fatal(err)
	}
	child, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	running := func() bool { // a zombie has no command line
		cmdline, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", child))
		return len(cmdline) > 0
	}
	defer func() {
		if running() {
			_ = syscall.Kill(child, syscall.SIGKILL)
		}
	}()
	testrun.Until(t, "the child of the killed plugin ends", func() bool { return !running() })
}
