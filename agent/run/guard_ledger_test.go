package run

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

// A ledger that was restored from an older backup may lack a hold, so deletion is blocked
// until an operator accepts the ledger.
func TestRevertedLedgerBlocksDeletion(t *testing.T) {
	fixture := newDeletableFixture(t)
	dir := filepath.Join(t.TempDir(), "state")
	reopen := func() {
		var err error
		fixture.ledger, err = ledger.Open(t.Context(), dir, ledger.Options{})
		fixture.must(err)
	}
	fixture.must(fixture.ledger.Close())
	reopen()
	fixture.run(connect.Plan, "unsaved")
	fixture.must(fixture.ledger.Close())
	ledgerBackup, err := os.ReadFile(filepath.Join(dir, ledger.FileName))
	fixture.must(err)
	reopen()
	_, err = fixture.ledger.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Reason: "a case", By: "ann"})
	fixture.must(err)
	fixture.must(fixture.ledger.Close())
	fixture.must(os.WriteFile(filepath.Join(dir, ledger.FileName), ledgerBackup, 0o600))
	reopen()
	before := len(fixture.receivers())
	for range 2 {
		rec := fixture.run(connect.Apply, "unsaved")
		if !hasFinding(rec.Targets[0], finding.LedgerBroken) || len(fixture.receivers()) != before || rec.Run.Outcome != record.Partial {
			t.Errorf("outcome %s, findings %v; want partial with LedgerBroken and no deletes", rec.Run.Outcome, rec.Targets[0].Findings)
		}
	}
	fixture.must(fixture.ledger.Accept(t.Context(), "ann", "the hold is over"))
	if rec := fixture.run(connect.Apply, "unsaved"); rec.Run.Outcome != record.Done || len(fixture.receivers()) == before {
		t.Errorf("after the ledger was accepted: outcome %s, findings %v; want applied with deletes", rec.Run.Outcome, rec.Targets[0].Findings)
	}
	fixture.must(fixture.ledger.Close())
}
