package cli

import (
	"database/sql"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// These tests move or edit a store, the ledger or the configuration without mqhk's
// knowledge, and check that mqhk notices. They use the fixture in fixture_linux_test.go.
// newFixture(t, "least", 1) simulates one hour of work and selects the policy "least",
// which copies journal receivers to the store "vault" and then deletes them. f.expect
// runs mqhk and checks its exit code and a part of its output.

// If the directory of a store is missing, a plan says so instead of reporting the
// receivers archived there as lost.
func TestMissingStoreIsNotLostReceivers(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "least", 1)
	f.mqhk(f.applyArgs()...)
	f.must(os.Rename(f.path("vault"), f.path("vault.x")))
	out := f.expect(cliutil.ExitCritical, `store "vault" is missing`, "plan", "--policy", f.policy)
	if strings.Contains(out, "segment-missing") {
		t.Errorf("receivers are reported lost:\n%s", out)
	}
}

// After the ledger's database has been edited directly, nothing is deleted and the
// commands advise moving the ledger aside. A new ledger finds the hold beside the log,
// and deletion resumes when it is lifted.
func TestTamperedLedgerBlocksDeletion(t *testing.T) {
	for name, statement := range map[string]string{
		"hold deleted":  "DELETE FROM audit_log WHERE kind = 'hold'",
		"index changed": "INSERT INTO open_intent VALUES (1, 'OTHER', 'apply', 1, 'a', '')",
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
			f.expect(0, "first-run", f.applyArgs()...)
			f.expect(0, "case 4711", f.applyArgs()...)
			f.mqhk("hold", "lift", regexp.MustCompile(`(?m)^[0-9]+`).FindString(f.mqhk("hold", "list")))
			f.mqhk(f.applyArgs()...)
			if len(f.receivers()) >= before {
				t.Error("nothing was deleted with the new ledger")
			}
		})
	}
}
