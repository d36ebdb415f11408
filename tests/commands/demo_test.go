package commands

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// SIGINT ends a demo with exit status 130 and leaves the simulated systems usable. No
// other demo can use the directory until then.
func TestDemoInterrupted(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no SIGINT")
	}
	dir := filepath.Join(t.TempDir(), "d")
	cmd, lines := startDemo(t, dir)
	waitForLine(t, lines, "cfbackup")
	var output bytes.Buffer
	if harness.Execute([]string{"demo", "--dir", dir}, &output, &output) == 0 || !strings.Contains(output.String(), "another demo is running") {
		t.Errorf("a second demo was not refused: %s", &output)
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	for range lines { // drain
	}
	if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != harness.ExitInterrupted {
		t.Fatalf("exited with %v, want exit status 130", cmd.ProcessState)
	}
	estate := filepath.Join(dir, "estate")
	if out := harness.Run(t, "sim", "--estate", estate, "status"); !strings.Contains(out, "ORDERS") {
		t.Errorf("sim status does not list ORDERS:\n%s", out)
	}
	harness.Run(t, "sim", "--estate", estate, "advance", "10m")
}

// startDemo starts a demo in a child process and returns its output lines.
func startDemo(t *testing.T, dir string) (*exec.Cmd, <-chan string) {
	t.Helper()
	cmd := exec.Command(os.Args[0], "demo", "--dir", dir)
	cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	testrun.Start(t, cmd)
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
