package run

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
)

func TestHoldBlocksDeletion(t *testing.T) {
	s := newDeletableFixture(t)
	hold, err := s.ledger.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Reason: "case 4711", By: "ann"})
	s.must(err)
	before := len(s.receivers())
	rec := s.run(connect.Apply, "unsaved")
	if len(rec.Targets[0].Actions) > 0 || !hasFinding(rec.Targets[0], finding.OnHold) || len(s.receivers()) != before {
		t.Errorf("findings %v", rec.Targets[0].Findings)
	}
	s.must(s.ledger.LiftHold(t.Context(), hold.ID, "ann"))
	if rec := s.run(connect.Apply, "unsaved"); rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("lifted: %s", rec.Run.Outcome)
	}
}

// Deletion is blocked while a store has copies from runs that the ledger does not know.
func TestUnknownRunsBlockDeletion(t *testing.T) {
	s := newDeletableFixture(t)
	s.run(connect.Plan, "conservative")
	s.run(connect.Apply, "conservative")
	s.advanceHours(12)
	s.runCommands(changeReceiver, recordImages)
	empty, err := ledger.Open(t.Context(), t.TempDir()+"/new", ledger.Options{})
	s.must(err)
	t.Cleanup(func() { _ = empty.Close() })
	s.ledger = empty
	before := len(s.receivers())
	for i, mode := range []connect.Mode{connect.Plan, connect.Apply, connect.Apply} { // blocked every time, until an operator accepts the ledger
		rec, err := Run(t.Context(), s.options(mode, "conservative"))
		s.must(err)
		if !hasFinding(rec.Targets[0], finding.LedgerEmpty) || rec.Totals.Delete != 0 || len(s.receivers()) != before {
			t.Errorf("run %d: %v, %+v", i, rec.Targets[0].Findings, rec.Totals)
		}
	}
	if dryRun, err := Plan(t.Context(), s.options(connect.Plan, "conservative")); err != nil || !hasFinding(dryRun.Targets[0], finding.LedgerEmpty) {
		t.Errorf("a dry run does not report it: %v", err)
	}
	s.must(empty.Accept(t.Context(), "ann", "the disk of the ledger is gone, holds are given anew"))
	if rec := s.run(connect.Apply, "conservative"); rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("accepted: %s, %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

// A ledger that was restored from an older copy may lack a hold, so deletion is blocked
// until an operator accepts it.
func TestRevertedLedgerBlocksDeletion(t *testing.T) {
	s := newDeletableFixture(t)
	dir := filepath.Join(t.TempDir(), "state")
	reopen := func() {
		var err error
		s.ledger, err = ledger.Open(t.Context(), dir, ledger.Options{})
		s.must(err)
	}
	reopen()
	s.run(connect.Plan, "unsaved")
	s.must(s.ledger.Close())
	old, err := os.ReadFile(filepath.Join(dir, ledger.FileName))
	s.must(err)
	reopen()
	_, err = s.ledger.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Reason: "a case", By: "ann"})
	s.must(err)
	s.must(s.ledger.Close())
	s.must(os.WriteFile(filepath.Join(dir, ledger.FileName), old, 0o600))
	reopen()
	before := len(s.receivers())
	for range 2 {
		rec := s.run(connect.Apply, "unsaved")
		if !hasFinding(rec.Targets[0], finding.LedgerBroken) || len(s.receivers()) != before || rec.Run.Outcome != Partial {
			t.Errorf("outcome %s, findings %v", rec.Run.Outcome, rec.Targets[0].Findings)
		}
	}
	s.must(s.ledger.Accept(t.Context(), "ann", "the hold is over"))
	if rec := s.run(connect.Apply, "unsaved"); rec.Run.Outcome != Applied || len(s.receivers()) == before {
		t.Errorf("accepted: %s, %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
	s.must(s.ledger.Close())
}

// A configuration change after planning stops the run before it deletes.
func TestConfigChangedDuringRun(t *testing.T) {
	s := newDeletableFixture(t)
	before := len(s.receivers())
	opts := s.options(connect.Apply, "unsaved")
	checks := 0
	opts.ConfigChanged = func() bool {
		checks++
		return checks > 1
	}
	rec, err := Run(t.Context(), opts)
	s.must(err)
	if after := len(s.receivers()); !hasFinding(rec.Targets[0], finding.ConfigChanged) || after != before {
		t.Errorf("%d of %d receivers left; findings: %v", after, before, rec.Targets[0].Findings)
	}
}
