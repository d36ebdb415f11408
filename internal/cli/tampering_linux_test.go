package cli

import (
	"database/sql"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

// These tests move or edit a store, the ledger or the configuration without mqhk's
// knowledge, and check that mqhk notices. They use the fixture in fixture_linux_test.go.
// newFixture(t, "least", 1) simulates one hour of work and selects the policy "least",
// which copies journal receivers to the store "vault" and then deletes them. f.expect
// runs mqhk and checks its exit code and a part of its output.

// If the directory of a store is missing, a plan says so instead of reporting the
// receivers archived there as lost.
func TestMissingStoreIsNotLostReceivers(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	f := newFixture(t, "least", 1)
	f.mqhk(f.applyArgs()...)
	f.must(os.Rename(f.path("vault"), f.path("vault.x")))
	out := f.expect(cliutil.ExitCritical, `store "vault" is missing`, "plan", "--policy", f.policy)
	if strings.Contains(out, "receiver-lost") {
		t.Errorf("receivers are reported lost:\n%s", out)
	}
}

// After the ledger's database has been edited directly, nothing is deleted and the
// commands advise moving the ledger aside. With a new ledger, deletion resumes after the
// first run, which is a dry run.
func TestTamperedLedgerBlocksDeletion(t *testing.T) {
	skipIfShort(t)
	for name, statement := range map[string]string{
		"hold deleted":  "DELETE FROM trail WHERE kind = 'hold'", // "trail" is the table of the audit log
		"index changed": "UPDATE run SET host = 'other'",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, "least", 1)
			f.mqhk("hold", "ORDERS", "--reason", "case 4711")
			f.mqhk("run", "--policy", f.policy)
			db, err := sql.Open("sqlite", f.path("state", service.LedgerDirName, ledger.FileName))
			f.must(err)
			_, err = db.Exec(statement)
			f.must(errors.Join(err, db.Close()))
			before := len(f.receivers())

			const advice = "move it aside"
			if name == "hold deleted" {
				f.expect(cliutil.ExitCritical, advice, "plan", "--policy", f.policy)
				f.expect(cliutil.ExitCritical, advice, "status", "--fail-on", "critical")
			}
			f.expect(cliutil.ExitCritical, advice, "history", "accept", "--reason", "try")
			f.expect(cliutil.ExitCritical, advice, f.applyArgs()...)
			f.expect(cliutil.ExitCritical, advice, "archive", "prune", "ORDERS", "--apply")
			f.expect(cliutil.ExitCritical, "ledger-broken", "status", "--fail-on", "critical")
			if after := len(f.receivers()); after != before {
				t.Fatalf("receivers were deleted despite the tampered ledger: %d of %d left", after, before)
			}

			f.must(os.Rename(f.path("state", service.LedgerDirName), f.path("state", "damaged")))
			f.expect(cliutil.ExitCritical, "first-run", f.applyArgs()...)
			f.mqhk(f.applyArgs()...)
			if len(f.receivers()) >= before {
				t.Error("nothing was deleted with the new ledger")
			}
		})
	}
}

// If the configuration files change after the agent has loaded them, its scheduled runs
// delete nothing until the change is reverted.
func TestAgentDoesNotApplyChangedConfiguration(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const policy = `policy "scheduled" {
  schedule {
    cron     = "0 2 * * *"
    timezone = "UTC"
    mode     = "apply"
  }
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "aggressive"
    store    = "vault"
  }
}
`
	f := newFixture(t, "least", 1)
	file, added := f.path("policy.hcl"), f.path("mqhk.d", "added.hcl")
	f.must(os.WriteFile(file, []byte(policy), 0o600))
	a := newTestApp()
	a.ConfigPath, a.StateDir = f.path("mqhk.d"), f.path("state")
	f.must(a.Service().WithAgent(t.Context(), service.Selection{Policies: []string{file}}, func(daemon *service.Daemon) error {
		before, task := len(f.receivers()), daemon.Tasks()[0] // as the scheduler has it
		runTask := func(scenario string, wantDeletes, wantSuspended bool) {
			t.Helper()
			record, err := daemon.Agent.Run(t.Context(), agent.ScheduledRun{Task: task, Key: scenario})
			f.must(err)
			findings := record.Targets[0].Findings
			suspended := slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Code == finding.ConfigChanged })
			if after := len(f.receivers()); suspended != wantSuspended || (after < before) != wantDeletes {
				t.Fatalf("%s: %d of %d receivers left; findings: %v", scenario, after, before, findings)
			}
		}

		f.must(os.WriteFile(added, []byte("typo {"), 0o600))
		runTask("invalid file added", false, true)
		f.must(os.Remove(added))
		f.must(os.WriteFile(file, []byte(strings.Replace(policy, `"apply"`, `"plan"`, 1)), 0o600))
		runTask("mode changed", false, false)
		f.must(os.WriteFile(file, []byte(policy), 0o600))
		daemon.Reload(t.Context())
		runTask("changes reverted", true, false)
		return nil
	}))
}
