package run

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// dieLeavingChild starts a child in its own session, writes its PID to the marker file
// and kills this process.
func dieLeavingChild() {
	child := exec.Command("sleep", "600")
	child.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err := child.Start()
	if err == nil {
		err = os.WriteFile(os.Getenv(envMarker), []byte(strconv.Itoa(child.Process.Pid)), 0o600)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

// A plugin that is killed while planning is restarted, and the child process that it left
// behind is gone after the run.
func TestPluginIsKilled(t *testing.T) {
	marker := filepath.Join(t.TempDir(), "child")
	opts := transcriptOptions(t, onePolicy, newFakeStarter())
	starter := newProcessStarter("dies once", envMarker+"="+marker)
	opts.Plugins = starter
	rec, err := Plan(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	if target := rec.Targets[0]; target.Error != "" || starter.starts.Load() != 2 {
		t.Errorf("%d starts: %s", starter.starts.Load(), target.Error)
	}
	text, err := os.ReadFile(marker)
	if err != nil {
		t.Fatal(err)
	}
	child, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(time.Minute); syscall.Kill(child, 0) == nil; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			_ = syscall.Kill(child, syscall.SIGKILL)
			t.Fatal("the child of the plugin that was killed is still there")
		}
	}
	if err := syscall.Kill(child, 0); !errors.Is(err, syscall.ESRCH) {
		t.Error(err)
	}
}
