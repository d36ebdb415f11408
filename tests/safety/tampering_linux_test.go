package safety

import (
	"database/sql"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// These tests move or edit a store, the ledger or the configuration without mqhk's
// knowledge, and check that mqhk notices. They use harness.Site.
// NewSite(t, "least", 1) simulates one hour of work and selects the policy "least",
// which copies journal receivers to the store "vault" and then deletes them. f.expect
// runs mqhk and checks its exit code and a part of its output.

// If the directory of a store is missing, a plan says so instead of reporting the
// receivers archived there as lost.
func TestMissingStoreIsNotLostReceivers(t *testing.T) {
	t.Parallel()
	f := harness.NewSite(t, "least", 1)
	f.Run(f.ApplyArgs()...)
	f.Must(os.Rename(f.Path("vault"), f.Path("vault.x")))
	out := f.Expect(harness.ExitCritical, `store "vault" is missing`, "plan", "--policy", f.Policy)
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
			f := harness.NewSite(t, "least", 1)
			f.Run("hold", "ORDERS", "--reason", "case 4711")
			f.Run("run", "--policy", f.Policy)
			db, err := sql.Open("sqlite", f.Path("state", service.LedgerDirName, ledger.FileName))
			f.Must(err)
			_, err = db.Exec(statement)
			f.Must(errors.Join(err, db.Close()))
			before := len(f.Receivers())

			const advice = "move it aside"
			if name == "hold deleted" {
				f.Expect(harness.ExitCritical, advice, "plan", "--policy", f.Policy)
				f.Expect(harness.ExitCritical, advice, "status", "--fail-on", "critical")
			}
			f.Expect(harness.ExitCritical, advice, "history", "accept", "--reason", "try")
			f.Expect(harness.ExitCritical, advice, f.ApplyArgs()...)
			f.Expect(harness.ExitCritical, advice, "archive", "prune", "ORDERS", "--apply")
			f.Expect(harness.ExitCritical, "ledger-broken", "status", "--fail-on", "critical")
			if after := len(f.Receivers()); after != before {
				t.Fatalf("receivers were deleted despite the tampered ledger: %d of %d left", after, before)
			}

			f.Must(os.Rename(f.Path("state", service.LedgerDirName), f.Path("state", "damaged")))
			f.Expect(0, "first-run", f.ApplyArgs()...)
			f.Expect(0, "case 4711", f.ApplyArgs()...)
			f.Run("hold", "lift", regexp.MustCompile(`(?m)^[0-9]+`).FindString(f.Run("hold", "list")))
			f.Run(f.ApplyArgs()...)
			if len(f.Receivers()) >= before {
				t.Error("nothing was deleted with the new ledger")
			}
		})
	}
}
