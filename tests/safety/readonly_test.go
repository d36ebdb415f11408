package safety

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// Commands that only read, and commands that are refused (the last two), do not change
// the configuration, the state directory (including SQLite's auxiliary files), the store
// or the estate (the simulated systems).
func TestReadOnlyCommandsChangeNothing(t *testing.T) {
	testrun.Integration(t)
	globalFlags, dirs := harness.NewSiteWithHistory(t)
	snapshotAll := func() map[string]string {
		all := map[string]string{}
		for _, dir := range dirs {
			maps.Copy(all, harness.SnapshotDir(t, dir))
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
		harness.Execute(append(globalFlags, command...), &stdout, &stderr) // the exit status does not matter
		if diff := cmp.Diff(before, snapshotAll()); diff != "" {
			t.Fatalf("mqhk %s changed:\n%s", strings.Join(command, " "), diff)
		}
	}
	// A verification records its result in the ledger, and changes nothing else.
	harness.Run(t, append(globalFlags, "archive", "verify")...)
	after := snapshotAll()
	database := filepath.Join(dirs["state"], "ledger", "ledger.db")
	after[database] = before[database]
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("mqhk archive verify changed:\n%s", diff)
	}
	missingDir := filepath.Join(t.TempDir(), "none")
	harness.Run(t, "--config", dirs["config"], "--state", missingDir, "plan", "--fail-on", "never")
	if _, err := os.Stat(missingDir); !errors.Is(err, os.ErrNotExist) {
		t.Error("a plan created the state directory")
	}
}

// A plan does not change the content or modification time of any file in the estate.
func TestPlanDoesNotChangeEstate(t *testing.T) {
	estate := filepath.Join(t.TempDir(), "estate")
	harness.Run(t, "sim", "--estate", estate, "init", "ORDERS", "--threshold", "512KiB", "--no-sync")
	harness.Run(t, "sim", "--estate", estate, "init", "QM1", "--platform", "multiplatforms", "--pages", "64")
	harness.Run(t, "sim", "--estate", estate, "workload", "ORDERS", "office")
	harness.Run(t, "sim", "--estate", estate, "advance", "20h")
	before := harness.SnapshotDir(t, estate)
	harness.PlanJSON(t, "--estate", estate)
	harness.Run(t, "sim", "--estate", estate, "status")
	harness.Run(t, "sim", "--estate", estate, "mqsc", "QM1", "DISPLAY QMSTATUS ALL", "DISPLAY QLOCAL(*)")
	if diff := cmp.Diff(before, harness.SnapshotDir(t, estate)); diff != "" {
		t.Errorf("changed:\n%s", diff)
	}
}
