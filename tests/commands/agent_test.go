package commands

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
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

  recovery_window = "0s"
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

// Files that are valid for other commands may still give an agent nothing that it can run.
func TestAgentCannotRunConfiguration(t *testing.T) {
	t.Parallel()
	const target = "queue_manager \"ORDERS\" {\nplatform = \"ibmi\"\nconnection \"transcript\" { path = \"orders.mqt\" }\n}\n"
	const schedule = "schedule {\ncron = \"0 4 * * *\"\ntimezone = \"UTC\"\n}\n"
	policy := func(settings string) string {
		return "policy \"nightly\" {\nrecovery_window = \"0s\"\n" + settings + "task \"journal\" \"receivers\" {\ntargets = [\"ibmi/*\"]\nstrategy = \"conservative\"\n}\n}\n"
	}
	for want, test := range map[string]struct{ site, policyFile string }{
		"no task has a schedule":               {site: target + policy("")},
		"there are no targets":                 {site: policy(schedule)},
		"ibmi/ORDERS is a recorded transcript": {site: target + policy(schedule+"mode = \"apply\"\n")},
		"duplicate task nightly/receivers":     {site: target + policy(schedule), policyFile: policy(schedule)},
		`no argument "keep_for"`:               {site: target + policy(schedule), policyFile: policy("keep_for = 1\n")},
	} {
		home := t.TempDir()
		a := mqhktest.NewApp()
		a.ConfigPath, a.StateDir = filepath.Join(home, "mqhk.d"), filepath.Join(home, "state")
		a.Log = slog.New(slog.DiscardHandler)
		harness.WriteFile(t, filepath.Join(a.ConfigPath, "orders.mqt"), ">>> QMGR ORDERS ibmi\n")
		harness.WriteFile(t, filepath.Join(a.ConfigPath, "site.hcl"), test.site)
		var selection service.Selection
		if test.policyFile != "" {
			selection.Policies = []string{"nightly", filepath.Join(home, "other.hcl")}
			harness.WriteFile(t, selection.Policies[1], test.policyFile)
		}
		err := daemon.With(t.Context(), a.Service(), selection, func(d *daemon.Daemon) error {
			if findings := d.Status(t.Context()).Findings; len(findings) != 1 || !strings.Contains(findings[0].Message, want) || len(d.Tasks()) > 0 {
				t.Errorf("the findings are %v and the tasks %v, want only %q", findings, d.Tasks(), want)
			}
			return nil
		})
		if err != nil {
			t.Errorf("%s: the agent does not start: %v", want, err)
		}
	}
}

// While the files stay invalid, an agent gains the channels and targets that are corrected, and
// loses none through a further mistake.
func TestPartialConfigurationOnlyGrows(t *testing.T) {
	t.Parallel()
	const channel = "notify \"chat\" {\nkind = \"webhook\"\nurl = \"http://localhost:1/\"\n}\n"
	const target = "queue_manager \"QM1\" {\nplatform = \"multiplatforms\"\nconnection \"local\" {}\n}\n"
	a := mqhktest.NewApp()
	a.ConfigPath, a.StateDir = t.TempDir(), filepath.Join(t.TempDir(), "state")
	a.Log = slog.New(slog.DiscardHandler)
	harness.WriteFile(t, filepath.Join(a.ConfigPath, "policy.hcl"), "policy {")
	err := daemon.With(t.Context(), a.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		if d.Ledger() != nil {
			t.Error("the agent has created a ledger, although the file that names the site's may be missing")
		}
		for _, site := range []string{channel + target, channel + target + "}", channel} {
			harness.WriteFile(t, filepath.Join(a.ConfigPath, "site.hcl"), site)
			d.Reload(t.Context())
			if channels, targets := d.Config().Channels, d.Status(t.Context()).Targets; len(channels) != 1 || len(targets) != 1 {
				t.Errorf("the agent has %d channels and %d targets with:\n%s", len(channels), len(targets), site)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
