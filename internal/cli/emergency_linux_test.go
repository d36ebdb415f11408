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
func (s *site) expect(status int, text string, args ...string) string {
	s.t.Helper()
	got, out := s.try(args...)
	out = strings.Join(strings.Fields(out), " ") // reports wrap lines
	if got != status || !strings.Contains(out, text) {
		s.t.Fatalf("mqhk %v: exit status %d, want %d and %q in:\n%s", args, got, status, text, out)
	}
	return out
}

// siteWithMount returns a site that has dir on a small file system of its own.
func siteWithMount(t *testing.T, dir string) *crashTest {
	t.Helper()
	fixture := &crashTest{site: &site{t: t, home: t.TempDir(), policy: "least"}}
	fixture.mountTmpfs(dir)
	fixture.populate(1)
	return fixture
}

func TestEmergencyCommandsOnFullStateDisk(t *testing.T) {
	skipIfShort(t)
	for _, afterCrash := range []bool{false, true} {
		t.Run(fmt.Sprint("afterCrash=", afterCrash), func(t *testing.T) {
			t.Parallel()
			fixture := siteWithMount(t, "state")
			fixture.mqhk(fixture.applyArgs()...)
			dir := fixture.path("state", service.LedgerDirName)
			l, err := ledger.Open(t.Context(), dir, ledger.Options{})
			fixture.must(err)
			_, err = l.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Reason: "case 4711"})
			fixture.must(err)
			files := map[string][]byte{}
			if afterCrash { // the hold is only in the WAL
				for _, name := range []string{ledger.FileName, ledger.FileName + "-wal"} {
					files[name], err = os.ReadFile(filepath.Join(dir, name))
					fixture.must(err)
				}
			}
			fixture.must(l.Close())
			for name, content := range files {
				fixture.must(os.WriteFile(filepath.Join(dir, name), content, 0o600))
			}
			fixture.fillDisk("state", 0)

			fixture.expect(0, "case 4711", "plan", "--policy", fixture.policy, "--need", "1MiB")
			fixture.expect(cliutil.ExitFailed, "file system is full", fixture.applyArgs()...)
			fixture.expect(cliutil.ExitCritical, "file system is full", "status", "--fail-on", "critical")
			// A command that checkpoints the WAL frees the space of that file.
			fixture.must(os.Remove(fixture.path("state", "filler")))
			fixture.fillDisk("state", 0)
			fixture.expect(0, "not recorded", "archive", "restore", "ORDERS", "AMQA000000")
			if !slices.Contains(fixture.receivers(), "AMQA000000") {
				t.Errorf("AMQA000000 was not restored: %v", fixture.receivers())
			}
		})
	}
}

// With 36 KiB free, the ledger can be opened but not written.
func TestStatusReportsNearlyFullStateDisk(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	fixture := siteWithMount(t, "state")
	statusArgs := []string{"status", "--fail-on", "critical"}
	fixture.mqhk(fixture.applyArgs()...)
	fixture.fillDisk("state", 36<<10)
	fixture.expect(cliutil.ExitFailed, "file system is full", fixture.applyArgs()...)
	fixture.expect(cliutil.ExitCritical, "free at least 8 MiB", statusArgs...)
	fixture.must(os.Remove(fixture.path("state", "filler")))
	fixture.expect(0, "", statusArgs...)
}

func TestStatusReportsFullStore(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	fixture := siteWithMount(t, "vault")
	statusArgs := []string{"status", "--max-age", "26h", "--fail-on", "critical"}
	fixture.fillDisk("vault", 0)
	fixture.try(fixture.applyArgs()...)
	fixture.mqhk("run", "--policy", fixture.policy) // a dry run does not clear the failure
	fixture.expect(cliutil.ExitCritical, "no space left on device", statusArgs...)
	fixture.must(os.Remove(fixture.path("vault", "filler")))
	fixture.mqhk(fixture.applyArgs()...)
	fixture.expect(0, "", statusArgs...)
}

func TestMissingStoreIsNotLostReceivers(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	s := newSite(t, "least", 1)
	s.mqhk(s.applyArgs()...)
	s.must(os.Rename(s.path("vault"), s.path("vault.x")))
	out := s.expect(cliutil.ExitCritical, `store "vault" is missing`, "plan", "--policy", s.policy)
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
			s := newSite(t, "least", 1)
			s.mqhk("hold", "ORDERS", "--reason", "case 4711")
			s.mqhk("run", "--policy", s.policy)
			db, err := sql.Open("sqlite", s.path("state", service.LedgerDirName, ledger.FileName))
			s.must(err)
			_, err = db.Exec(statement)
			s.must(errors.Join(err, db.Close()))
			before := len(s.receivers())

			const advice = "move it aside"
			if name == "hold deleted" {
				s.expect(cliutil.ExitCritical, advice, "plan", "--policy", s.policy)
				s.expect(cliutil.ExitCritical, advice, "status", "--fail-on", "critical")
			}
			s.expect(cliutil.ExitCritical, advice, "history", "accept", "--reason", "try")
			s.expect(cliutil.ExitCritical, advice, s.applyArgs()...)
			s.expect(cliutil.ExitCritical, advice, "archive", "prune", "ORDERS", "--apply")
			s.expect(cliutil.ExitCritical, "ledger-broken", "status", "--fail-on", "critical")
			if after := len(s.receivers()); after != before {
				t.Fatalf("%d of %d receivers left", after, before)
			}

			s.must(os.Rename(s.path("state", service.LedgerDirName), s.path("state", "damaged")))
			s.expect(cliutil.ExitCritical, "first-run", s.applyArgs()...)
			s.mqhk(s.applyArgs()...)
			if len(s.receivers()) >= before {
				t.Error("nothing was deleted with the new ledger")
			}
		})
	}
}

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
	s := newSite(t, "least", 1)
	file, added := s.path("policy.hcl"), s.path("mqhk.d", "added.hcl")
	s.must(os.WriteFile(file, []byte(policy), 0o600))
	a := newTestApp()
	a.ConfigPath, a.StateDir = s.path("mqhk.d"), s.path("state")
	s.must(a.Service().WithAgent(t.Context(), service.Selection{Policies: []string{file}}, func(daemon *agent.Agent) error {
		before := len(s.receivers())
		runTask := func(key string, wantBlocked bool) {
			t.Helper()
			record, err := daemon.Run(t.Context(), agent.ScheduledRun{Task: daemon.Tasks[0], Key: key})
			s.must(err)
			findings := record.Targets[0].Findings
			blocked := slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Code == finding.ConfigChanged })
			if after := len(s.receivers()); blocked != wantBlocked || (after == before) != wantBlocked {
				t.Fatalf("%s: %d of %d receivers left; findings: %v", key, after, before, findings)
			}
		}

		s.must(os.WriteFile(file, []byte(strings.Replace(policy, `"apply"`, `"plan"`, 1)), 0o600))
		runTask("mode changed", true)
		s.must(os.WriteFile(file, []byte(policy), 0o600))
		s.must(os.WriteFile(added, []byte("typo {"), 0o600))
		runTask("invalid file added", true)
		s.must(os.Remove(added))
		runTask("changes reverted", false)
		return nil
	}))
}
