package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// mqhk runs a command line and returns its output. It fails the test if the command
// fails.
func mqhk(t *testing.T, args ...string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if status := execute(args, &stdout, &stderr); status != 0 {
		t.Fatalf("mqhk %s: exit %d: %s", strings.Join(args, " "), status, stderr.String())
	}
	return stdout.String()
}

// planJSON runs "mqhk plan" and returns its JSON report without the "run" section, which
// holds IDs and times that differ between runs.
func planJSON(t *testing.T, args ...string) map[string]any {
	t.Helper()
	return runJSONReport(t, append([]string{"plan", "--format", "json", "--fail-on", "never"}, args...))
}

// runJSONReport runs a command line that prints a JSON report, and returns the report
// without its "run" section.
func runJSONReport(t *testing.T, args []string) map[string]any {
	t.Helper()
	out := mqhk(t, args...)
	var record map[string]any
	if err := json.Unmarshal([]byte(out), &record); err != nil {
		t.Fatal(err)
	}
	delete(record, "run")
	return record
}

// snapshotDir returns the modification time and content of every file under dir, except
// the lock file.
func snapshotDir(t *testing.T, dir string) map[string]string {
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

// planJSONWith is like planJSON with global flags before the command.
func planJSONWith(t *testing.T, globalFlags []string, args ...string) map[string]any {
	t.Helper()
	return runJSONReport(t, append(globalFlags, append([]string{"plan", "--format", "json", "--fail-on", "never"}, args...)...))
}

// newFixtureWithHistory creates a configuration, a state directory, a store ("vault") and
// an estate (simulated systems), all of which have been in use: an apply has saved and
// deleted journal receivers, time has passed, a receiver was restored, and an operator
// has added a hold and a note. It returns the global flags that select these directories,
// and the directories by name.
func newFixtureWithHistory(t *testing.T) (globalFlags []string, dirs map[string]string) {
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
	err := os.Mkdir(dirs["config"], 0o700)
	if err = errors.Join(err, os.WriteFile(filepath.Join(dirs["config"], "site.hcl"), []byte(config), 0o600)); err != nil {
		t.Fatal(err)
	}
	globalFlags = []string{"--config", dirs["config"], "--state", dirs["state"]}
	run := func(command ...string) { mqhk(t, append(globalFlags, command...)...) }
	sim := func(command ...string) {
		mqhk(t, append([]string{"sim", "--estate", dirs["estate"]}, command...)...)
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

func writeFile(tb testing.TB, path, content string) {
	tb.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		tb.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		tb.Fatal(err)
	}
}

// timed returns how long f takes.
func timed(f func()) time.Duration {
	start := time.Now()
	f()
	return time.Since(start)
}

// noImages turns media images off in a policy that extends a bundled one, for tests that
// need an old media recovery point.
const noImages = `
  task "journal" "receivers" {
    config { record_images = false }
  }
  task "archive" "extents" {
    config { record_images = false }
  }
`

// withoutImages returns a policy in mode apply that replaces a bundled one and records no media images.
func withoutImages(bundled string) string {
	return fmt.Sprintf("policy %[1]q {\n  extends = %[1]q\n  mode = \"apply\"%s}\n", bundled, noImages)
}
