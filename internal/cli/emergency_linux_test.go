package cli

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

// expect runs mqhk and checks its exit status and that its output contains text.
func (f *fixture) expect(status int, text string, args ...string) string {
	f.t.Helper()
	got, out := f.try(args...)
	out = strings.Join(strings.Fields(out), " ") // reports wrap lines
	if got != status || !strings.Contains(out, text) {
		f.t.Fatalf("mqhk %v: exit status %d, want %d and %q in:\n%s", args, got, status, text, out)
	}
	return out
}

// newFixtureWithTmpfs returns a fixture whose subdirectory dir is a small file system of
// its own, which the test can fill up.
func newFixtureWithTmpfs(t *testing.T, dir string) *crashTest {
	t.Helper()
	ct := &crashTest{fixture: &fixture{t: t, home: t.TempDir(), policy: "least"}}
	ct.mountTmpfs(dir)
	ct.populate(1)
	return ct
}

// When the file system of the state directory is full, the commands needed in an
// emergency (plan and archive restore) still work, while apply and status report the
// problem.
func TestEmergencyCommandsOnFullStateDisk(t *testing.T) {
	skipIfShort(t)
	for _, afterCrash := range []bool{false, true} {
		t.Run(fmt.Sprint("afterCrash=", afterCrash), func(t *testing.T) {
			t.Parallel()
			ct := newFixtureWithTmpfs(t, "state")
			ct.mqhk(ct.applyArgs()...)
			dir := ct.path("state", service.LedgerDirName)
			l, err := ledger.Open(t.Context(), dir, ledger.Options{})
			ct.must(err)
			_, err = l.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Reason: "case 4711"})
			ct.must(err)
			files := map[string][]byte{}
			if afterCrash { // a crash leaves the hold only in SQLite's write-ahead log (WAL); save the files in that state
				for _, name := range []string{ledger.FileName, ledger.FileName + "-wal"} {
					files[name], err = os.ReadFile(filepath.Join(dir, name))
					ct.must(err)
				}
			}
			ct.must(l.Close())
			for name, content := range files {
				ct.must(os.WriteFile(filepath.Join(dir, name), content, 0o600))
			}
			ct.fillDisk("state", 0)

			ct.expect(0, "case 4711", "plan", "--policy", ct.policy, "--need", "1MiB")
			ct.expect(cliutil.ExitFailed, "file system is full", ct.applyArgs()...)
			ct.expect(cliutil.ExitCritical, "file system is full", "status", "--fail-on", "critical")
			// One of the commands above may have removed SQLite's write-ahead log and
			// freed its space, so fill the disk again.
			ct.must(os.Remove(ct.path("state", "filler")))
			ct.fillDisk("state", 0)
			ct.expect(0, "not recorded", "archive", "restore", "ORDERS", "AMQA000000")
			if !slices.Contains(ct.receivers(), "AMQA000000") {
				t.Errorf("AMQA000000 was not restored: %v", ct.receivers())
			}
		})
	}
}

// With 36 KiB free, the ledger can be opened but not written.
func TestStatusReportsNearlyFullStateDisk(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	ct := newFixtureWithTmpfs(t, "state")
	statusArgs := []string{"status", "--fail-on", "critical"}
	ct.mqhk(ct.applyArgs()...)
	ct.fillDisk("state", 36<<10)
	ct.expect(cliutil.ExitFailed, "file system is full", ct.applyArgs()...)
	ct.expect(cliutil.ExitCritical, "free at least 8 MiB", statusArgs...)
	ct.must(os.Remove(ct.path("state", "filler")))
	ct.expect(0, "", statusArgs...)
}

func TestStatusReportsFullStore(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	ct := newFixtureWithTmpfs(t, "vault")
	statusArgs := []string{"status", "--max-age", "26h", "--fail-on", "critical"}
	ct.fillDisk("vault", 0)
	ct.try(ct.applyArgs()...)
	ct.mqhk("run", "--policy", ct.policy) // a dry run does not clear the failure
	ct.expect(cliutil.ExitCritical, "no space left on device", statusArgs...)
	ct.must(os.Remove(ct.path("vault", "filler")))
	ct.mqhk(ct.applyArgs()...)
	ct.expect(0, "", statusArgs...)
}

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

func TestTamperedLedgerBlocksDeletion(t *testing.T) {
	skipIfShort(t)
	for name, statement := range map[string]string{
		"hold deleted":  "DELETE FROM trail WHERE kind = 'hold'",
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
				t.Fatalf("%d of %d receivers left", after, before)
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
	f.must(a.Service().WithAgent(t.Context(), service.Selection{Policies: []string{file}}, func(daemon *agent.Agent) error {
		before := len(f.receivers())
		runTask := func(key string, wantBlocked bool) {
			t.Helper()
			record, err := daemon.Run(t.Context(), agent.ScheduledRun{Task: daemon.Tasks[0], Key: key})
			f.must(err)
			findings := record.Targets[0].Findings
			blocked := slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Code == finding.ConfigChanged })
			if after := len(f.receivers()); blocked != wantBlocked || (after == before) != wantBlocked {
				t.Fatalf("%s: %d of %d receivers left; findings: %v", key, after, before, findings)
			}
		}

		f.must(os.WriteFile(file, []byte(strings.Replace(policy, `"apply"`, `"plan"`, 1)), 0o600))
		runTask("mode changed", true)
		f.must(os.WriteFile(file, []byte(policy), 0o600))
		f.must(os.WriteFile(added, []byte("typo {"), 0o600))
		runTask("invalid file added", true)
		f.must(os.Remove(added))
		runTask("changes reverted", false)
		return nil
	}))
}
