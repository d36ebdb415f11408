package cli

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// newFixtureWithHistory creates a configuration, state directory, store and estate with
// some history: an apply has saved and deleted receivers, time has passed, a receiver was
// restored, and there is a hold and a note. It returns the global flags and the
// directories by name.
func newFixtureWithHistory(t *testing.T) (args []string, dirs map[string]string) {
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
	args = []string{"--config", dirs["config"], "--state", dirs["state"]}
	run := func(command ...string) { mqhk(t, append(args, command...)...) }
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
	return args, dirs
}

// Read-only and refused commands do not change the configuration, the state directory
// (including SQLite's auxiliary files), the store or the estate.
func TestReadOnlyCommandsChangeNothing(t *testing.T) {
	skipIfShort(t)
	args, dirs := newFixtureWithHistory(t)
	snapshotAll := func() map[string]string {
		all := map[string]string{}
		for _, dir := range dirs {
			maps.Copy(all, snapshotDir(t, dir))
		}
		return all
	}
	before := snapshotAll()
	for _, command := range [][]string{
		{"plan", "--policy", "aggressive"}, {"plan", "--policy", "conservative", "--policy", "fast-startup"},
		{"eligible", "ORDERS", "AMQA000003"}, {"target", "record"}, {"target", "list"}, {"policy", "list"},
		{"hold", "list"}, {"note", "list"}, {"history"}, {"history", "verify"}, {"status"},
		{"archive", "list"}, {"archive", "verify"}, {"archive", "restore", "ORDERS", "--needed", "--dry-run"},
		{"run", "--apply", "--transcript", "nonesuch.mqt"}, {"run", "--plan", "nonesuch.plan", "--apply"},
	} {
		var stdout, stderr bytes.Buffer
		execute(append(args, command...), &stdout, &stderr) // the exit status does not matter
		if diff := cmp.Diff(before, snapshotAll()); diff != "" {
			t.Fatalf("mqhk %s changed:\n%s", strings.Join(command, " "), diff)
		}
	}
	missingDir := filepath.Join(t.TempDir(), "none")
	mqhk(t, "--config", dirs["config"], "--state", missingDir, "plan", "--fail-on", "never")
	if _, err := os.Stat(missingDir); !errors.Is(err, os.ErrNotExist) {
		t.Error("a plan created the state directory")
	}
}

// A transcript includes the agent's holds, notes, manifests and history, so a plan on it
// equals a direct plan.
func TestTranscriptIncludesAgentState(t *testing.T) {
	skipIfShort(t)
	args, dirs := newFixtureWithHistory(t)
	file := filepath.Join(t.TempDir(), "recorded.mqt")
	mqhk(t, append(args, "target", "record", "-o", file)...)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		">>> STORE ORDERS: manifests", "vault,ORDERS,QMORDERS,AMQA000001,", ">>> HOLD ORDERS: holds", "case 4711",
		">>> NOTE ORDERS: notes", "BRMS", ">>> HISTORY ORDERS: segments", "restored",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the transcript does not contain %q", want)
		}
	}
	planArgs := []string{"--policy", "conservative", "--policy", "fast-startup", "--policy", "aggressive"}
	direct := planJSONWith(t, args, planArgs...)
	noLedger := []string{"--config", dirs["config"], "--state", filepath.Join(t.TempDir(), "none")}
	planArgs = append(planArgs, "--transcript", file)
	// The store has copies but this ledger is empty, so the state directory is probably
	// the wrong one and holds may be missing. The plan must warn about that.
	if !strings.Contains(fmt.Sprint(planJSONWith(t, noLedger, planArgs...)), "ledger-empty") {
		t.Error("no ledger-empty finding with the wrong state directory")
	}
	// Remove the store too, as on another machine that has only the transcript.
	if err := os.RemoveAll(filepath.Join(dirs["config"], "..", "vault")); err != nil {
		t.Fatal(err)
	}
	replayed := planJSONWith(t, noLedger, planArgs...)
	if diff := cmp.Diff(direct, replayed); diff != "" {
		t.Errorf("on the simulator (-), on the transcript (+):\n%s", diff)
	}
}

// planJSONWith is like planJSON with global flags before the command.
func planJSONWith(t *testing.T, globalFlags []string, args ...string) map[string]any {
	t.Helper()
	return runJSONReport(t, append(globalFlags, append([]string{"plan", "--format", "json", "--fail-on", "never"}, args...)...))
}
