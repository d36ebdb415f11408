package cli

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// A demo replaces the directory of one that was killed at any point. The same seed gives
// the same reports, apart from the run section, regardless of what was there before.
func TestDemoAfterKills(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "d")
	for i, step := range []string{"$ mqhk sim", "$ mqhk run --policy conservative", "$ mqhk archive restore"} {
		cmd, lines := startDemo(t, dir, "--verbose")
		waitForLine(t, lines, step)
		timer := time.NewTimer(time.Duration(testrun.Rand(i).IntN(400)) * time.Millisecond)
		<-timer.C // kill at a random point of the step
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		for range lines { // drain
		}
		_ = cmd.Wait() // it was killed
	}
	if out := runDemo(t, 0, "--verbose", "--dir", dir, "--seed", "5"); !strings.Contains(out, "was killed") || !strings.Contains(out, "All recoveries were verified.") {
		t.Fatal(out)
	}
	first := readDemoReports(t, dir)
	if out := runDemo(t, 0, "--verbose", "--dir", dir, "--seed", "5"); !strings.Contains(out, "is replaced: an earlier demo made it (seed 5, 2 nights)") {
		t.Fatal(out)
	}
	if diff := cmp.Diff(first, readDemoReports(t, dir)); diff != "" {
		t.Errorf("reports differ for the same seed:\n%s", diff)
	}
}

// SIGINT ends a demo with exit status 130 and leaves a usable estate.
func TestDemoInterrupted(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no SIGINT")
	}
	dir := filepath.Join(t.TempDir(), "d")
	cmd, lines := startDemo(t, dir)
	waitForLine(t, lines, "cfbackup")
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	for range lines { // drain
	}
	if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != cliutil.ExitInterrupted {
		t.Fatalf("exited with %v", cmd.ProcessState)
	}
	estate := filepath.Join(dir, "estate")
	if out := mqhk(t, "sim", "--estate", estate, "status"); !strings.Contains(out, "ORDERS") {
		t.Error(out)
	}
	mqhk(t, "sim", "--estate", estate, "advance", "10m")
	content, err := os.ReadFile(filepath.Join(dir, "demo.json"))
	if err != nil || !strings.Contains(string(content), "stopped") {
		t.Errorf("%s, %v", content, err)
	}
}

// startDemo starts a demo in a child process and returns its output lines.
func startDemo(t *testing.T, dir string, flags ...string) (*exec.Cmd, <-chan string) {
	t.Helper()
	cmd := exec.Command(os.Args[0], append([]string{"demo", "--nights", "2", "--no-sync", "--dir", dir}, flags...)...)
	cmd.Env = append(os.Environ(), envRunAsMqhk+"=1")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	hang := time.AfterFunc(3*time.Minute, func() { _ = cmd.Process.Kill() })
	t.Cleanup(func() { hang.Stop(); _ = cmd.Process.Kill() })
	lines := make(chan string)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(out); s.Scan(); {
			lines <- s.Text()
		}
	}()
	return cmd, lines
}

// waitForLine reads lines until one contains substr.
func waitForLine(t *testing.T, lines <-chan string, substr string) {
	t.Helper()
	for line := range lines {
		if strings.Contains(line, substr) {
			return
		}
	}
	t.Fatalf("the demo exited without printing %q", substr)
}
