package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// runDemo runs a short demo, checks its exit status and returns its output.
func runDemo(t *testing.T, wantStatus int, args ...string) string {
	t.Helper()
	var out, stderr bytes.Buffer
	args = append([]string{"demo", "--nights", "2", "--no-sync"}, args...)
	if status := execute(args, &out, &stderr); status != wantStatus {
		t.Fatalf("mqhk %s: exit %d, want %d: %s%s", strings.Join(args, " "), status, wantStatus, out.String(), stderr.String())
	}
	return out.String()
}

// digestPattern matches the digests of saved receivers. They differ between demos,
// because each new queue manager writes a unique ID to its log, as a real one does.
var digestPattern = lazyregexp.New(`SHA-256 [0-9a-f]{64}`)

// readDemoReports returns the JSON reports of a demo by name, without the parts that
// differ between runs: the digests and the "run" section.
func readDemoReports(t *testing.T, dir string) map[string]any {
	t.Helper()
	all := map[string]any{}
	for _, name := range []string{"three-policies", "first-run", "conservative", "aggressive", "linux-first-run", "linux-fast-startup"} {
		content, err := os.ReadFile(filepath.Join(dir, "reports", name+".json"))
		if err != nil {
			t.Fatal(err)
		}
		var record map[string]any
		if err := json.Unmarshal(digestPattern.ReplaceAll(content, []byte("SHA-256")), &record); err != nil {
			t.Fatal(err)
		}
		delete(record, "run")
		for _, target := range record["targets"].([]any) {
			delete(target.(map[string]any), "log_space") // the free space of the real disk
		}
		all[name] = record
	}
	return all
}

// The default demo shows every plugin at work and a verified recovery on every platform,
// in at most 80 lines of output.
func TestDemoOverview(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "d")
	out := mqhk(t, "demo", "--dir", dir)
	if lines := strings.Count(out, "\n"); lines > 80 {
		t.Errorf("%d lines, want at most 80", lines)
	}
	for _, pattern := range []string{
		`02:00 +ORDERS +journal +saved and deleted \d+ receivers`,
		`02:00 +PAYMENTS +archive +saved and deleted \d+ extents`,
		`02:00 +QSG1 +archive +deleted \d+ archive logs`,
		`13:00 +QSG1 +cfbackup +backed up structures APP1 and CSQSYSAPPL on QMBK`,
		`QSG1 +smdsexpand +SMDS of QM0. is \d+% full; set DSEXPAND\(YES\)`,
		`RCRMQMOBJ .*\n +Verified: all [1-9]`,
		`rcrmqobj re-creates .*\n +Verified: all [1-9]`,
		`RECOVER CFSTRUCT .*\n +Verified: all [1-9]`,
	} {
		if !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("no match for %s", pattern)
		}
	}
	if t.Failed() {
		t.Log(out)
	}
	mqhk(t, "history", "verify", "--state", filepath.Join(dir, "state"))
}

// A demo can reuse the directory of an earlier demo that was killed at any point. The
// same seed gives the same reports, apart from the "run" section (IDs and times),
// regardless of what the directory held before.
func TestDemoAfterKills(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "d")
	// Kill one demo shortly after it has printed each of these command lines.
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
		t.Fatalf("the demo did not replace the killed demo and succeed:\n%s", out)
	}
	first := readDemoReports(t, dir)
	if out := runDemo(t, 0, "--verbose", "--dir", dir, "--seed", "5"); !strings.Contains(out, "created by an earlier demo (seed 5, 2 nights)") {
		t.Fatalf("the demo did not report that it replaced the finished demo:\n%s", out)
	}
	if diff := cmp.Diff(first, readDemoReports(t, dir)); diff != "" {
		t.Errorf("reports differ for the same seed:\n%s", diff)
	}
}

// SIGINT ends a demo with exit status 130 and leaves the simulated systems usable. The
// demo's marker file, demo.json, records that it was stopped.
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
		t.Fatalf("exited with %v, want exit status 130", cmd.ProcessState)
	}
	estate := filepath.Join(dir, "estate")
	if out := mqhk(t, "sim", "--estate", estate, "status"); !strings.Contains(out, "ORDERS") {
		t.Errorf("sim status does not list ORDERS:\n%s", out)
	}
	mqhk(t, "sim", "--estate", estate, "advance", "10m")
	content, err := os.ReadFile(filepath.Join(dir, "demo.json"))
	if err != nil || !strings.Contains(string(content), "stopped") {
		t.Errorf("the marker file does not say stopped: %s, %v", content, err)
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
	watchdog := time.AfterFunc(3*time.Minute, func() { _ = cmd.Process.Kill() })
	t.Cleanup(func() { watchdog.Stop(); _ = cmd.Process.Kill() })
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
