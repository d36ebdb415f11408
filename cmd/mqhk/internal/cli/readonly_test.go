package cli

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Commands that only read, and commands that are refused (the last two), do not change
// the configuration, the state directory (including SQLite's auxiliary files), the store
// or the estate (the simulated systems). See helpers_test.go for the fixture.
func TestReadOnlyCommandsChangeNothing(t *testing.T) {
	globalFlags, dirs := newFixtureWithHistory(t)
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
		{"eligible", "ORDERS", "AMQA000003", "--policy", "conservative"}, {"target", "record"},
		{"hold", "list"}, {"note", "list"}, {"history"}, {"history", "verify"}, {"status"},
		{"archive", "list"}, {"archive", "restore", "ORDERS", "--needed", "--dry-run"},
		{"history", "deletions"}, {"configuration", "list", "ORDERS"}, {"target", "retire", "ORDERS"}, {"archive", "prune", "ORDERS"},
		{"run", "--apply", "--transcript", "nonesuch.mqt"}, {"run", "--plan", "nonesuch.plan", "--apply"},
	} {
		var stdout, stderr bytes.Buffer
		execute(append(globalFlags, command...), &stdout, &stderr) // the exit status does not matter
		if diff := cmp.Diff(before, snapshotAll()); diff != "" {
			t.Fatalf("mqhk %s changed:\n%s", strings.Join(command, " "), diff)
		}
	}
	// A verification records its result in the ledger, and changes nothing else.
	mqhk(t, append(globalFlags, "archive", "verify")...)
	after := snapshotAll()
	database := filepath.Join(dirs["state"], "ledger", "ledger.db")
	after[database] = before[database]
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("mqhk archive verify changed:\n%s", diff)
	}
	missingDir := filepath.Join(t.TempDir(), "none")
	mqhk(t, "--config", dirs["config"], "--state", missingDir, "plan", "--fail-on", "never")
	if _, err := os.Stat(missingDir); !errors.Is(err, os.ErrNotExist) {
		t.Error("a plan created the state directory")
	}
}

// A plan does not change the content or modification time of any file in the estate.
func TestPlanDoesNotChangeEstate(t *testing.T) {
	estate := filepath.Join(t.TempDir(), "estate")
	mqhk(t, "sim", "--estate", estate, "init", "ORDERS", "--threshold", "512KiB", "--no-sync")
	mqhk(t, "sim", "--estate", estate, "init", "QM1", "--platform", "multiplatforms", "--pages", "64")
	mqhk(t, "sim", "--estate", estate, "workload", "ORDERS", "office")
	mqhk(t, "sim", "--estate", estate, "advance", "20h")
	before := snapshotDir(t, estate)
	planJSON(t, "--estate", estate)
	mqhk(t, "sim", "--estate", estate, "status")
	mqhk(t, "sim", "--estate", estate, "mqsc", "QM1", "DISPLAY QMSTATUS ALL", "DISPLAY QLOCAL(*)")
	if diff := cmp.Diff(before, snapshotDir(t, estate)); diff != "" {
		t.Errorf("changed:\n%s", diff)
	}
}
