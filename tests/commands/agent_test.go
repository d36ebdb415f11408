package commands

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// A scheduled run on a transcript target respects the holds and notes in the local
// ledger, including those added after the agent has started.
func TestScheduledRunOnTranscriptUsesHoldsAndNotes(t *testing.T) {
	t.Parallel()
	transcript, err := filepath.Abs("../../examples/qm1.mqt")
	if err != nil {
		t.Fatal(err)
	}
	site := fmt.Sprintf(`queue_manager "QM1" {
  platform = "multiplatforms"
  connection "transcript" {
    path = %q
  }
}
policy "nightly" {
  extends = "conservative"
}
`, transcript)
	config, state := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(config, "site.hcl"), []byte(site), 0o600); err != nil {
		t.Fatal(err)
	}
	a := mqhktest.NewApp()
	a.ConfigPath, a.StateDir = config, state
	err = daemon.With(t.Context(), a.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		extents := d.Tasks()[slices.IndexFunc(d.Tasks(), func(task daemon.Task) bool { return len(task.Targets) > 0 })]
		for _, step := range []struct {
			name                      string
			command                   []string
			wantDeletes, wantArchives int
		}{
			{"empty ledger", []string{"hold", "list"}, 5, 0},
			// The backup needs three of the five extents, and there is no store for them.
			{"note", []string{"note", "data-backup", "QM1", "--segment", "S9999994.LOG"}, 2, 0},
			{"hold", []string{"hold", "QM1", "--reason", "case 4711"}, 0, 0},
		} {
			harness.Run(t, append(step.command, "--config", config, "--state", state)...)
			rec, err := d.Run(t.Context(), daemon.ScheduledRun{Task: &extents, Target: extents.Targets[0], Key: step.name})
			if err != nil {
				return err
			}
			if plan := rec.Targets[0]; plan.Error != "" || plan.Totals.Delete != step.wantDeletes || plan.Totals.Archive != step.wantArchives {
				t.Errorf("%s: %d extents to delete and %d to archive, want %d and %d; error: %q",
					step.name, plan.Totals.Delete, plan.Totals.Archive, step.wantDeletes, step.wantArchives, plan.Error)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
