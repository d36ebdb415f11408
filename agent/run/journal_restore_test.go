package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Restoring a corrupt copy fails and flags the copy as damaged. Older receivers are then
// skipped, because a gap would separate them from the receiver chain. If another store
// has an intact copy, that copy is used.
func TestCorruptReceiverCopyIsNotRestored(t *testing.T) {
	fixture, deleted, storeDir := newStoreOnlyFixture(t)
	n := len(deleted)
	other, err := dirstore.New(dirstore.Config{Name: "attic", Path: filepath.Join(t.TempDir(), "attic"), SameFilesystem: true, Form: store.SaveFile})
	fixture.must(err)
	copyBetweenStores(t, fixture.store.(store.Catalog), other, deleted[n-2])
	corruptCopies(t, filepath.Join(storeDir, "ORDERS.qm"), deleted[n-1], deleted[n-2])

	results, err := fixture.restoreNamed(connect.Apply, deleted[n-2]+".."+deleted[n-1])
	if err != nil || len(results) != 2 || results[0].State != sdk.Failed || !strings.Contains(results[0].Evidence, "damaged") || results[1].State != sdk.Skipped {
		t.Fatalf("results %+v, error %v", results, err)
	}
	if len(fixture.receivers()) != 1 || len(fixture.holds()) != 0 {
		t.Error("something was restored or held")
	}
	for e, err := range fixture.store.(store.Catalog).Entries(t.Context(), "ORDERS") {
		if fixture.must(err); e.Manifest.Segment == deleted[n-1] && e.Problem == nil {
			t.Error("the damage is not recorded in the manifest")
		}
	}

	opts := restore.Options{Env: fixture.options(connect.Apply, "aggressive").Env, Target: fixture.target, Segments: []string{deleted[n-2]}}
	opts.Backends = map[string]store.Store{"vault": fixture.store, "attic": other}
	opts.Stores["attic"] = opts.Stores["vault"]
	results, err = restore.Run(t.Context(), opts)
	if err != nil || len(results) != 1 || results[0].State != sdk.Done || results[0].Copy.Store != "attic" {
		t.Errorf("results %+v, error %v", results, err)
	}
}

// copyBetweenStores copies the named segment from one store into another.
func copyBetweenStores(t *testing.T, from store.Catalog, to store.Store, name string) {
	t.Helper()
	for e, err := range from.Entries(t.Context(), "ORDERS") {
		if err != nil || e.Manifest.Segment != name {
			continue
		}
		content, err := from.Open(t.Context(), e.Copy)
		if err != nil {
			t.Fatal(err)
		}
		m := e.Manifest
		_, err = to.Put(t.Context(), recovery.Segment{ID: m.ID(), State: recovery.Online},
			store.Metadata{Opened: m.Opened, Closed: m.Closed, First: m.First, Last: m.Last, Form: m.Form, Incarnation: m.Incarnation}, content)
		if err = errors.Join(err, content.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

// corruptCopies changes a byte in the copies of the named segments.
func corruptCopies(t *testing.T, dir string, names ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		for _, name := range names {
			if strings.Contains(e.Name(), name) && !strings.HasSuffix(e.Name(), ".json") {
				file := filepath.Join(dir, e.Name())
				content, err := os.ReadFile(file)
				if err != nil {
					t.Fatal(err)
				}
				content[len(content)/3] ^= 0x40
				if err := os.WriteFile(file, content, 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}

// Two restores exclude each other, unless one is a dry run.
func TestRestoreRequiresLease(t *testing.T) {
	fixture, deleted, _ := newStoreOnlyFixture(t)
	lease, err := fixture.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.RestoreTask, Holder: "another restore", TTL: time.Minute})
	fixture.must(err)
	var held *ledger.LeaseHeldError
	if _, err := fixture.restoreRequired(connect.Apply); !errors.As(err, &held) || held.By != "another restore" {
		t.Errorf("error %v, want *ledger.LeaseHeldError", err)
	}
	if results, err := fixture.restoreNamed(connect.Plan, deleted[0]); err != nil || results[0].State != sdk.Planned {
		t.Errorf("dry run without the lease: results %v, error %v; want planned", results, err)
	}
	fixture.must(lease.Release(t.Context(), "done"))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	opts := restore.Options{Env: fixture.options(connect.Apply, "aggressive").Env, Target: fixture.target, Needed: true}
	if _, err := restore.Run(ctx, opts); !errors.Is(err, context.Canceled) {
		t.Errorf("with a canceled context: error %v, want context.Canceled", err)
	}
	if len(fixture.receivers()) != 1 {
		t.Error("something was restored")
	}
}

// leaveUnfinishedRestore records the latest restore again, as if its process had crashed
// before the first segment. It returns the ID of the new record.
func (s *journalFixture) leaveUnfinishedRestore() string {
	s.t.Helper()
	runs, err := s.ledger.Runs(s.t.Context(), ledger.Filter{Task: restore.Task, Limit: 1})
	s.must(err)
	rec, err := s.ledger.Run(s.t.Context(), runs[0].ID)
	s.must(err)
	rec.Run.ID, rec.Run.Outcome, rec.Run.Finished = "crashed", record.Unfinished, ""
	for i := range rec.Targets[0].Actions {
		action := &rec.Targets[0].Actions[i]
		action.Outcome, action.Evidence = sdk.Planned, ""
	}
	s.must(s.ledger.BeginRun(s.t.Context(), rec))
	return rec.Run.ID
}

// A restore finishes the ledger record of an earlier restore that crashed, and deletes
// the temporary save file that it left. An operator's own save file that is named after
// the receiver is kept.
func TestRestoreCleansUpAfterCrash(t *testing.T) {
	fixture, deleted, _ := newStoreOnlyFixture(t)
	newest := deleted[len(deleted)-1]
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		return &hookDialer{Dialer: d, wrapRestored: func(r io.Reader) io.Reader { return &truncatedReader{Reader: r} }}
	}
	failed, err := fixture.restoreNamed(connect.Apply, newest)
	if err != nil || len(failed) != 1 || failed[0].State != sdk.Failed {
		t.Fatalf("results %+v, error %v", failed, err)
	}
	fixture.wrapDialer = nil
	crashedID := fixture.leaveUnfinishedRestore()
	// Create the temporary save file of the crashed restore, and the operator's own save
	// file.
	fixture.runCommands(failed[0].Statements[0], "CRTSAVF FILE(MQVAULT/"+newest+")")

	results, err := fixture.restoreNamed(connect.Apply, newest)
	if err != nil || len(results) != 1 || results[0].State != sdk.Done {
		t.Fatalf("results %+v, error %v", results, err)
	}
	rec, err := fixture.ledger.Run(t.Context(), crashedID)
	if err != nil || rec.Run.Outcome != record.Interrupted || rec.Targets[0].Actions[0].Outcome != sdk.Unknown {
		t.Errorf("run %+v, error %v", rec.Run, err)
	}
	files, err := filepath.Glob(filepath.Join(fixture.dir, "systems", "*", "QSYS.LIB", "MQVAULT.LIB", "*.SAVF"))
	if err != nil || len(files) != 1 || filepath.Base(files[0]) != newest+".SAVF" {
		t.Errorf("save files %v, error %v; want only the operator's", files, err)
	}
}

// An unreadable manifest blocks deletion but not a restore.
func TestUnreadableManifestBlocksOnlyDeletion(t *testing.T) {
	fixture, _, storeDir := newStoreOnlyFixture(t)
	fixture.must(os.WriteFile(filepath.Join(storeDir, "ORDERS.qm", "QMORDERS.AMQA000777.20200101000000.F2AD45EC8F977025.json"), []byte("{"), 0o600))
	results, err := fixture.restoreRequired(connect.Apply)
	if err != nil || len(results) == 0 {
		t.Fatalf("%d restored, %v", len(results), err)
	}
	for _, result := range results {
		if result.State != sdk.Done {
			t.Errorf("%s: state %s, evidence %s", result.Segment, result.State, result.Evidence)
		}
	}
	before := len(fixture.receivers())
	if rec := fixture.run(connect.Apply, "aggressive"); !hasFinding(rec.Targets[0], finding.StoreUnreadable) || len(fixture.receivers()) != before {
		t.Errorf("findings %v, want StoreUnreadable and no deletes", rec.Targets[0].Findings)
	}
}

// countVerdicts counts the segments of t that have the given verdict and reason.
func countVerdicts(t record.Target, verdict, reason string) int {
	n := 0
	for _, s := range t.Segments {
		if s.Verdict == verdict && s.Reason == reason {
			n++
		}
	}
	return n
}

// Restored receivers are held, together with all newer ones, until the queue manager next
// starts. After that they are deleted again and can be restored again.
func TestRestoredReceiversAreHeldUntilStart(t *testing.T) {
	testrun.Integration(t)
	fixture, _, _ := newStoreOnlyFixture(t)
	fixture.crashAndRestore()
	// Leave a unit of work in doubt, so that recovery keeps requiring old receivers.
	fixture.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(t.Context(), "ORDERS", "open-unit", "INVOICES", "prepared")
		fixture.must(err)
	})
	// crashAndRestore has started the queue manager, so the next run lifts the hold of
	// that restore. A later restore, while the queue manager is running, places a new
	// hold.
	fixture.runCommands(changeReceiver)
	first := fixture.run(connect.Apply, "aggressive")
	if len(fixture.holds()) != 0 || len(fixture.receivers()) != 1 || first.Run.Outcome != record.Done {
		t.Fatalf("run after the start: outcome %s, receivers %v, holds %v; want one receiver and no holds", first.Run.Outcome, fixture.receivers(), fixture.holds())
	}
	results, err := fixture.restoreRequired(connect.Apply)
	fixture.must(err)
	fixture.advanceHours(12)
	fixture.runCommands(changeReceiver)
	before := fixture.receivers()
	run := fixture.run(connect.Apply, "aggressive")
	target := run.Targets[0]
	if run.Run.Outcome != record.Done || len(target.Actions) != 0 || !slices.Equal(fixture.receivers(), before) {
		t.Fatalf("outcome %s, findings %v\n%s", run.Run.Outcome, target.Findings, formatActions(target))
	}
	wantHeld := len(before) - 1 // all but the attached receiver
	if len(results) == 0 || wantHeld <= len(results) || countVerdicts(target, "defer", string(finding.OnHold)) != wantHeld {
		t.Errorf("%d restored, %d on the system, %d held", len(results), len(before), countVerdicts(target, "defer", string(finding.OnHold)))
	}
	if want := fmt.Sprintf("%d segments from QMORDERS/%s to ", wantHeld, before[0]); !strings.Contains(fmt.Sprint(target.Findings), want) {
		t.Errorf("findings do not contain %q: %v", want, target.Findings)
	}
	fixture.runCommands("ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", "STRMQM MQMNAME(ORDERS)", changeReceiver)
	next := fixture.run(connect.Apply, "aggressive")
	if next.Run.Outcome != record.Done || len(fixture.receivers()) != 1 || len(fixture.holds()) != 0 {
		t.Errorf("run after the second start: outcome %s, receivers %v, holds %v; want one receiver and no holds", next.Run.Outcome, fixture.receivers(), fixture.holds())
	}
	fixture.crashAndRestore()
}

// crashAndRestore crashes the queue manager. It checks that a restart fails for lack of
// receivers, and succeeds after they are restored.
func (s *journalFixture) crashAndRestore() {
	s.t.Helper()
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(s.t.Context(), "ORDERS", "crash")
		s.must(err)
		if _, err := e.CL(s.t.Context(), "ORDERS", e.NewJob(), "STRMQM MQMNAME(ORDERS)"); err == nil || !strings.Contains(err.Error(), "AMQ7432") {
			s.t.Fatalf("starting without the required receivers: error %v, want AMQ7432", err)
		}
	})
	_, err := s.restoreRequired(connect.Apply)
	s.must(err)
	s.runCommands("STRMQM MQMNAME(ORDERS)")
}

// If a required copy is missing or corrupt, the finding is critical and nothing is
// deleted until the copy is repaired.
func TestLostCopyBlocksDeletion(t *testing.T) {
	testrun.Integration(t)
	for _, loss := range []string{"the file is gone", "a byte is changed"} {
		t.Run(loss, func(t *testing.T) {
			fixture, deleted, storeDir := newStoreOnlyFixture(t)
			fixture.advanceHours(8)
			fixture.runCommands(changeReceiver)
			file := findCopyFile(t, storeDir, deleted[len(deleted)-1])
			content, err := os.ReadFile(file)
			fixture.must(err)
			if loss == "the file is gone" {
				fixture.must(os.Remove(file))
			} else {
				corruptCopies(t, filepath.Join(storeDir, "ORDERS.qm"), deleted[len(deleted)-1])
				if fixture.countDamagedCopies() == 0 {
					t.Fatal("verification did not find the damage")
				}
			}
			before := fixture.receivers()
			for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
				run := fixture.run(mode, "aggressive")
				target := run.Targets[0]
				worst, _ := finding.MaxSeverity(target.Findings)
				if !hasFinding(target, finding.SegmentMissing) || worst != finding.Critical || len(target.Actions) != 0 {
					t.Errorf("findings %v, want a critical ReceiverLost and no actions:\n%s", target.Findings, formatActions(target))
				}
				if mode == connect.Apply && run.Run.Outcome != record.Partial {
					t.Errorf("outcome %s, want partial", run.Run.Outcome)
				}
				if target.Recovery.Readiness.Restart.State != "impossible" || target.Recovery.Readiness.Restart.Missing == 0 {
					t.Errorf("restart outlook %+v, want impossible with missing receivers", target.Recovery.Readiness.Restart)
				}
			}
			if !slices.Equal(fixture.receivers(), before) {
				t.Errorf("on the system %v, before %v", fixture.receivers(), before)
			}
			fixture.must(os.WriteFile(file, content, 0o600)) // as if restored from an operator's backup
			if n := fixture.countDamagedCopies(); n != 0 {
				t.Errorf("%d copies are still damaged", n)
			}
			if run := fixture.run(connect.Apply, "aggressive"); run.Run.Outcome != record.Done || len(fixture.receivers()) != 1 {
				t.Errorf("run after the repair: outcome %s, findings %v; want applied with deletes", run.Run.Outcome, run.Targets[0].Findings)
			}
			fixture.crashAndRestore()
		})
	}
}

// countDamagedCopies verifies all copies and returns how many fail.
func (s *journalFixture) countDamagedCopies() (damaged int) {
	s.t.Helper()
	for c, err := range s.store.List(s.t.Context(), "ORDERS") {
		s.must(err)
		if s.store.Verify(s.t.Context(), c) != nil {
			damaged++
		}
	}
	return damaged
}

// findCopyFile returns the path of a receiver's copy.
func findCopyFile(t *testing.T, storeDir, name string) string {
	t.Helper()
	found := ""
	err := filepath.WalkDir(storeDir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && strings.Contains(d.Name(), name) && !strings.HasSuffix(d.Name(), ".json") {
			found = path
		}
		return err
	})
	if err != nil || found == "" {
		t.Fatalf("the store has no copy of %s (error %v)", name, err)
	}
	return found
}

// A store that fails after planning is reported as the cause, and not as a faulty plan.
func TestStoreFailsDuringApply(t *testing.T) {
	fixture, _, storeDir := newStoreOnlyFixture(t)
	fixture.runCommands(changeReceiver)
	fixture.spyOnWriter().opened = func() {
		fixture.must(os.WriteFile(filepath.Join(storeDir, "ORDERS.qm", "QMORDERS.AMQA000777.20200101000000.F2AD45EC8F977025.json"), []byte("{"), 0o600))
	}
	target := fixture.run(connect.Apply, "aggressive").Targets[0]
	if !hasFinding(target, finding.StoreUnreadable) || hasFinding(target, finding.GuardRefused) {
		t.Errorf("findings %v, want StoreUnreadable instead of GuardRefused", target.Findings)
	}
}
