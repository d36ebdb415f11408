package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The exit codes in docs/reference/cli.md.
const (
	ExitFailed      = 1
	ExitActions     = 2
	ExitCritical    = 3
	ExitUsage       = 4
	ExitPlugin      = 5
	ExitInterrupted = 130
)

// Execute runs a command line in the test's process, and returns its exit code. It joins the
// wrapped lines of mqhk status, because where they break depends on the length of paths and host
// names. In a script, "exec mqhk status" shows them as they are.
func Execute(args []string, stdout, stderr io.Writer) int {
	if !isStatus(args) {
		return mqhktest.Execute(args, nil, stdout, stderr)
	}
	var wrapped strings.Builder
	status := mqhktest.Execute(args, nil, &wrapped, stderr)
	fmt.Fprint(stdout, unwrapStatus(wrapped.String()))
	return status
}

func isStatus(args []string) bool {
	return slices.Contains(args, "status") && !slices.Contains(args, "sim")
}

// continuedLine matches the indent and the first word or command of a line that may continue another.
var continuedLine = lazyregexp.New("^( {2}| {6})((?:`[^`]*`|\\S)+)")

// unwrapStatus joins the lines that mqhk status has broken because the next word did not fit.
func unwrapStatus(text string) string {
	if strings.HasPrefix(text, "{") {
		return text
	}
	const width = 120
	var out strings.Builder
	previous := ""
	for i, line := range strings.Split(text, "\n") {
		match := continuedLine.FindStringSubmatch(line)
		isInRemedy := strings.HasPrefix(previous, "  ") && !strings.HasPrefix(previous, "   ")
		switch {
		case match != nil && isInRemedy == (match[1] == "  ") && len(previous)+1+len(match[2]) > width:
			out.WriteString(" " + strings.TrimSpace(line))
		case i > 0:
			out.WriteString("\n" + line)
		default:
			out.WriteString(line)
		}
		previous = line
	}
	return out.String()
}

// Run runs a command line and returns its output. It fails the test if the command
// fails.
func Run(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if status := Execute(args, &stdout, &stderr); status != 0 {
		t.Fatalf("mqhk %s: exit %d: %s", strings.Join(args, " "), status, stderr.String())
	}
	return stdout.String()
}

// IsEarlyNote reports whether a command has failed only because it has recorded a hold or note before
// the first run on its target.
func IsEarlyNote(stderr string) bool {
	return strings.Contains(stderr, "is recorded, but may protect nothing")
}

// RunNote is like [Run] for a hold or note that may come before the first run.
func RunNote(t *testing.T, args ...string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if status := Execute(args, &stdout, &stderr); status != 0 && !IsEarlyNote(stderr.String()) {
		t.Fatalf("mqhk %s: exit %d: %s", strings.Join(args, " "), status, stderr.String())
	}
}

// PlanJSON runs "mqhk plan" and returns its JSON report without the "run" section, which
// holds IDs and times that differ between runs.
func PlanJSON(t *testing.T, args ...string) map[string]any {
	t.Helper()
	return RunJSONReport(t, append([]string{"plan", "--format", "json", "--fail-on", "never"}, args...))
}

// RunJSONReport runs a command line that prints a JSON report, and returns the report
// without its "run" section.
func RunJSONReport(t *testing.T, args []string) map[string]any {
	t.Helper()
	out := Run(t, args...)
	var record map[string]any
	if err := json.Unmarshal([]byte(out), &record); err != nil {
		t.Fatal(err)
	}
	delete(record, "run")
	return record
}

// SnapshotDir returns the modification time and content of every file under dir, except
// the lock file.
func SnapshotDir(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == "lock" {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		info, err := entry.Info()
		all[path] = fmt.Sprint(info.ModTime(), len(content), crc32.ChecksumIEEE(content))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// PlanJSONWith is like PlanJSON with global flags before the command.
func PlanJSONWith(t *testing.T, globalFlags []string, args ...string) map[string]any {
	t.Helper()
	return RunJSONReport(t, append(globalFlags, append([]string{"plan", "--format", "json", "--fail-on", "never"}, args...)...))
}

// NewSiteWithHistory creates a configuration, a state directory, a store ("vault") and
// an estate (simulated systems), all of which have been in use: an apply has saved and
// deleted journal receivers, time has passed, a receiver was restored, and an operator
// has added a hold and a note. It returns the global flags that select these directories,
// and the directories by name.
func NewSiteWithHistory(t *testing.T) (globalFlags []string, dirs map[string]string) {
	t.Helper()
	dir := t.TempDir()
	dirs = map[string]string{}
	for _, name := range []string{"config", "state", "vault", "estate"} {
		dirs[name] = filepath.Join(dir, name)
	}
	config := `queue_manager "ORDERS" {
  platform = "ibmi"
  connection "sim" {
    estate = "../estate"
  }
}

store "vault" {
  kind            = "directory"
  path            = "../vault"
  library         = "QGPL"
  compress        = true
  same_filesystem = true
}
`
	if err := os.Mkdir(dirs["config"], 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dirs["config"], "site.hcl"), []byte(config+ZeroWindow), 0o600); err != nil {
		t.Fatal(err)
	}
	globalFlags = []string{"--config", dirs["config"], "--state", dirs["state"]}
	run := func(command ...string) { Run(t, append(globalFlags, command...)...) }
	sim := func(command ...string) {
		Run(t, append([]string{"sim", "--estate", dirs["estate"]}, command...)...)
	}
	testrun.Fixture(t, "fixture with history", dir, func() {
		sim("init", "ORDERS", "--zone", "Europe/Berlin", "--threshold", "512KiB", "--no-sync")
		sim("workload", "ORDERS", "office", "--seed", "5")
		sim("advance", "10h")
		run("run", "--policy", "fast-startup")
		run("run", "--policy", "fast-startup", "--apply")
		sim("advance", "10h")
		run("note", "saved", "ORDERS", "--segment", "QMORDERS/AMQA000000", "BRMS")
		run("archive", "restore", "ORDERS", "AMQA000002")
		run("hold", "ORDERS", "--segment", "QMORDERS/AMQA000020", "--until", "3d", "--reason", "case 4711")
	})
	return globalFlags, dirs
}

func WriteFile(tb testing.TB, path, content string) {
	tb.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		tb.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		tb.Fatal(err)
	}
}

// Timed returns how long f takes.
func Timed(f func()) time.Duration {
	start := time.Now()
	f()
	return time.Since(start)
}

// NoImages turns media images off in a policy that extends a bundled one, for tests that
// need an old media recovery point.
const NoImages = `
  task "journal" "receivers" {
    config { record_images = false }
  }
  task "archive" "extents" {
    config { record_images = false }
  }
`

// WithoutImages returns a policy in mode apply that replaces a bundled one and records no media images.
func WithoutImages(bundled string) string {
	return fmt.Sprintf("policy %[1]q {\n  extends = %[1]q\n  mode = \"apply\"\n  recovery_window = \"0s\"%s}\n", bundled, NoImages)
}

// ZeroWindow is a policy that states the recovery window "0s" for all targets outside z/OS, so that a
// bundled policy may delete their log. It is in mode plan and has no schedule, and so does nothing else.
const ZeroWindow = `
policy "zero-window" {
  recovery_window = "0s"

  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
  }
}
`

// RecordScheduledRun records that an agent has completed a run.
func RecordScheduledRun(ctx context.Context, l *ledger.Ledger, r ledger.ScheduledRun) error {
	r.Holder = "test"
	r.TTL = time.Minute
	lease, err := l.Claim(ctx, r)
	if err != nil {
		return err
	}
	return lease.Release(ctx, record.Planned)
}

// IsObservedTime reports whether p is the observation time of a target.
func IsObservedTime(p cmp.Path) bool {
	key, ok := p.Last().(cmp.MapIndex)
	return ok && key.Key().String() == "observed"
}

// WithoutFileTasks makes a comparison of JSON reports ignore the tasks that do not run on a transcript.
var WithoutFileTasks = cmpopts.IgnoreSliceElements(func(element any) bool {
	task, _ := element.(map[string]any)
	return task["plugin"] == "diagnostics" || task["plugin"] == "configbackup"
})
