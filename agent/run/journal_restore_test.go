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
	"github.com/mqhk/mqhk/plugins"
)

// A restart fails because required receivers were deleted. They are restored newest first
// and placed on hold, and the restart then succeeds.
func TestRestoreNeeded(t *testing.T) {
	s, gone, _ := newStoreOnlyFixture(t)
	start := "STRMQM MQMNAME(ORDERS)"
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(t.Context(), "ORDERS", "crash")
		s.must(err)
		if _, err := e.CL(t.Context(), "ORDERS", e.NewJob(), start); err == nil || !strings.Contains(err.Error(), "AMQ7432") {
			t.Fatalf("a start without its receivers: %v", err)
		}
	})

	dryRun, err := s.restoreRequired(connect.Plan)
	s.must(err)
	if len(s.receivers()) != 1 || len(s.holds()) != 0 {
		t.Fatal("a dry run changed something")
	}
	results, err := s.restoreRequired(connect.Apply)
	s.must(err)
	if len(results) != len(dryRun) || len(results) == 0 {
		t.Fatalf("%d restored, %d planned", len(results), len(dryRun))
	}
	for i, result := range results {
		if result.State != plugins.Done || result.Segment != dryRun[i].Segment || dryRun[i].State != plugins.Planned || len(dryRun[i].Statements) != 3 {
			t.Errorf("result %+v\n%+v", result, dryRun[i])
		}
		if want := gone[len(gone)-1-i]; result.Segment.Name != want {
			t.Errorf("number %d is %s, want %s: the newest first", i, result.Segment.Name, want)
		}
	}
	holds := s.holds()
	oldest := results[len(results)-1].Segment
	if len(holds) != 1 || holds[0].Segment != oldest.Name || holds[0].Library != oldest.Library || holds[0].Reason != "restored" ||
		!holds[0].UntilStart || holds[0].Until.Sub(holds[0].Since) != restore.DefaultHoldDuration {
		t.Errorf("holds: %+v", holds)
	}
	s.runCommands(start)
	secondRestore, err := s.restoreRequired(connect.Apply)
	if err != nil || len(secondRestore) != 0 {
		t.Errorf("nothing is missing any more: %v, %v", secondRestore, err)
	}
	runs, err := s.ledger.Runs(t.Context(), ledger.Filter{Task: restore.Task})
	if err != nil || len(runs) != 1 || runs[0].Outcome != Applied || runs[0].DryRun {
		t.Errorf("recorded: %+v, %v", runs, err)
	}
	rec, err := s.ledger.Run(t.Context(), runs[0].ID)
	if err != nil || len(rec.Targets[0].Actions) != len(results) || rec.Targets[0].Actions[0].Outcome != "done" {
		t.Errorf("record: %+v, %v", rec, err)
	}
	if _, err := s.ledger.Verify(t.Context()); err != nil {
		t.Error(err)
	}
}

// Segments are selected by name and by range, and existing ones are skipped.
func TestRestoreNamed(t *testing.T) {
	s, gone, _ := newStoreOnlyFixture(t)
	n := len(gone)
	newest := gone[n-1]
	if results, err := s.restoreNamed(connect.Apply, newest); err != nil || len(results) != 1 || results[0].State != plugins.Done {
		t.Fatalf("results %+v, error %v", results, err)
	}
	results, err := s.restoreNamed(connect.Apply, gone[n-3]+"..QMORDERS/"+newest, newest)
	if err != nil || len(results) != 3 || results[0].State != plugins.Skipped || results[1].State != plugins.Done || results[2].State != plugins.Done {
		t.Fatalf("results %+v, error %v", results, err)
	}
	if got := s.receivers(); len(got) != 4 || got[0] != gone[n-3] {
		t.Errorf("on the system: %v", got)
	}
	tests := map[string]error{
		"AMQA099999": restore.ErrNoCopy, "OTHER/" + newest: restore.ErrNoCopy, "../" + newest: restore.ErrNoCopy, "": restore.ErrNoCopy,
		newest + ".." + gone[0]: restore.ErrNoRange, gone[0] + "..": restore.ErrNoCopy,
	}
	for segment, want := range tests {
		if results, err := s.restoreNamed(connect.Apply, segment); !errors.Is(err, want) || len(results) != 0 {
			t.Errorf("%q: %v, %v; want %v", segment, results, err, want)
		}
	}
}

// Restoring a corrupt copy fails and marks it as damaged. Older receivers are then
// skipped, because they would be separated from the receiver chain by a gap. If another
// store has an intact copy, that one is used.
func TestRestoreDamaged(t *testing.T) {
	skipSequentialIfShort(t)
	s, gone, storeDir := newStoreOnlyFixture(t)
	n := len(gone)
	other, err := dirstore.New(dirstore.Config{Name: "attic", Path: filepath.Join(t.TempDir(), "attic"), SameFilesystem: true, Form: store.SaveFile})
	s.must(err)
	copyTo(t, s.store.(store.Catalog), other, gone[n-2])
	corruptCopies(t, filepath.Join(storeDir, "ORDERS.qm"), gone[n-1], gone[n-2])

	results, err := s.restoreNamed(connect.Apply, gone[n-2]+".."+gone[n-1])
	if err != nil || len(results) != 2 || results[0].State != plugins.Failed || !strings.Contains(results[0].Evidence, "damaged") || results[1].State != plugins.Skipped {
		t.Fatalf("results %+v, error %v", results, err)
	}
	if len(s.receivers()) != 1 || len(s.holds()) != 0 {
		t.Error("something was restored or held")
	}
	for e, err := range s.store.(store.Catalog).Entries(t.Context(), "ORDERS") {
		if s.must(err); e.Manifest.Segment == gone[n-1] && e.Problem == nil {
			t.Error("the damage is not recorded in the manifest")
		}
	}

	opts := restore.Options{Env: s.options(connect.Apply, "aggressive").Env(), Target: s.target, Segments: []string{gone[n-2]}}
	opts.Backends = map[string]store.Store{"vault": s.store, "attic": other}
	opts.Stores["attic"] = opts.Stores["vault"]
	results, err = restore.Run(t.Context(), opts)
	if err != nil || len(results) != 1 || results[0].State != plugins.Done || results[0].Copy.Store != "attic" {
		t.Errorf("results %+v, error %v", results, err)
	}
}

// copyTo puts a copy of a segment into a second store.
func copyTo(t *testing.T, from store.Catalog, to store.Store, name string) {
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
			store.Metadata{Opened: m.Opened, Closed: m.Closed, First: m.First, Last: m.Last, Form: m.Form}, content)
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

// A restore needs the target's lease, unless it is a dry run.
func TestRestoreRequiresLease(t *testing.T) {
	s, gone, _ := newStoreOnlyFixture(t)
	lease, err := s.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.ApplyTask, Holder: "an apply", TTL: time.Minute})
	s.must(err)
	var held *ledger.LeaseHeldError
	if _, err := s.restoreRequired(connect.Apply); !errors.As(err, &held) || held.By != "an apply" {
		t.Errorf("error %v, want *ledger.LeaseHeldError", err)
	}
	if results, err := s.restoreNamed(connect.Plan, gone[0]); err != nil || results[0].State != plugins.Planned {
		t.Errorf("a dry run needs no lease: %v, %v", results, err)
	}
	s.must(lease.Release(t.Context(), "done"))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	opts := restore.Options{Env: s.options(connect.Apply, "aggressive").Env(), Target: s.target, Needed: true}
	if _, err := restore.Run(ctx, opts); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
	if len(s.receivers()) != 1 {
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
	rec.Run.ID, rec.Run.Outcome, rec.Run.Finished = "crashed", ledger.Unfinished, ""
	for i := range rec.Targets[0].Actions {
		action := &rec.Targets[0].Actions[i]
		action.Outcome, action.Evidence = string(plugins.Planned), ""
	}
	s.must(s.ledger.BeginRun(s.t.Context(), rec))
	return rec.Run.ID
}

// A restore finishes the ledger record of an earlier restore that crashed, and deletes
// the temporary save file that it left. An operator's own save file that is named after
// the receiver is kept.
func TestRestoreCleansUpAfterCrash(t *testing.T) {
	s, gone, _ := newStoreOnlyFixture(t)
	newest := gone[len(gone)-1]
	s.wrapDialer = func(d connect.Dialer) connect.Dialer {
		return &hookDialer{Dialer: d, read: func(r io.Reader) io.Reader { return &truncatedReader{Reader: r} }}
	}
	failed, err := s.restoreNamed(connect.Apply, newest)
	if err != nil || len(failed) != 1 || failed[0].State != plugins.Failed {
		t.Fatalf("results %+v, error %v", failed, err)
	}
	s.wrapDialer = nil
	crashedID := s.leaveUnfinishedRestore()
	s.runCommands(failed[0].Statements[0], "CRTSAVF FILE(MQVAULT/"+newest+")")

	results, err := s.restoreNamed(connect.Apply, newest)
	if err != nil || len(results) != 1 || results[0].State != plugins.Done {
		t.Fatalf("results %+v, error %v", results, err)
	}
	rec, err := s.ledger.Run(t.Context(), crashedID)
	if err != nil || rec.Run.Outcome != Interrupted || rec.Targets[0].Actions[0].Outcome != string(plugins.Unknown) {
		t.Errorf("run %+v, error %v", rec.Run, err)
	}
	files, err := filepath.Glob(filepath.Join(s.dir, "systems", "*", "QSYS.LIB", "MQVAULT.LIB", "*.SAVF"))
	if err != nil || len(files) != 1 || filepath.Base(files[0]) != newest+".SAVF" {
		t.Errorf("save files %v, %v", files, err)
	}
}

// An unreadable manifest blocks deletion but not a restore.
func TestUnreadableManifest(t *testing.T) {
	s, _, storeDir := newStoreOnlyFixture(t)
	s.must(os.WriteFile(filepath.Join(storeDir, "ORDERS.qm", "QMORDERS.AMQA000777.20200101000000.F2AD45EC8F977025.json"), []byte("{"), 0o600))
	results, err := s.restoreRequired(connect.Apply)
	if err != nil || len(results) == 0 {
		t.Fatalf("%d restored, %v", len(results), err)
	}
	for _, result := range results {
		if result.State != plugins.Done {
			t.Errorf("%s: state %s, evidence %s", result.Segment, result.State, result.Evidence)
		}
	}
	before := len(s.receivers())
	if rec := s.run(connect.Apply, "aggressive"); !hasFinding(rec.Targets[0], finding.StoreUnreadable) || len(s.receivers()) != before {
		t.Errorf("findings %v", rec.Targets[0].Findings)
	}
}

// countVerdicts counts the segments with a verdict and a reason.
func countVerdicts(t record.Target, verdict, reason string) int {
	n := 0
	for _, s := range t.Segments {
		if s.Verdict == verdict && s.Reason == reason {
			n++
		}
	}
	return n
}

// Restored receivers are held, together with all newer ones, until the next start. Then
// they are deleted again and can be restored again.
func TestRestoredReceiversAreHeldUntilStart(t *testing.T) {
	s, _, _ := newStoreOnlyFixture(t)
	s.crashAndRestore()
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(t.Context(), "ORDERS", "open-unit", "INVOICES", "prepared")
		s.must(err)
	})
	// The start ends the hold of the earlier restore. A restore while the queue manager
	// is running places a new hold.
	s.runCommands(changeReceiver)
	first := s.run(connect.Apply, "aggressive")
	if len(s.holds()) != 0 || len(s.receivers()) != 1 || first.Run.Outcome != Applied {
		t.Fatalf("the night after the start: %s, on the system %v, held %v", first.Run.Outcome, s.receivers(), s.holds())
	}
	results, err := s.restoreRequired(connect.Apply)
	s.must(err)
	s.advanceHours(12)
	s.runCommands(changeReceiver)
	before := s.receivers()
	run := s.run(connect.Apply, "aggressive")
	target := run.Targets[0]
	if run.Run.Outcome != Applied || len(target.Actions) != 0 || !slices.Equal(s.receivers(), before) {
		t.Fatalf("outcome %s, findings %v\n%s", run.Run.Outcome, target.Findings, formatActions(target))
	}
	wantHeld := len(before) - 1 // all but the attached receiver
	if len(results) == 0 || wantHeld <= len(results) || countVerdicts(target, "hold", string(finding.OnHold)) != wantHeld {
		t.Errorf("%d restored, %d on the system, %d held", len(results), len(before), countVerdicts(target, "hold", string(finding.OnHold)))
	}
	if want := fmt.Sprintf("%d segments from QMORDERS/%s to ", wantHeld, before[0]); !strings.Contains(fmt.Sprint(target.Findings), want) {
		t.Errorf("findings do not contain %q: %v", want, target.Findings)
	}
	s.runCommands("ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", "STRMQM MQMNAME(ORDERS)", changeReceiver)
	next := s.run(connect.Apply, "aggressive")
	if next.Run.Outcome != Applied || len(s.receivers()) != 1 || len(s.holds()) != 0 {
		t.Errorf("%s: on the system %v, held %v", next.Run.Outcome, s.receivers(), s.holds())
	}
	s.crashAndRestore()
}

// crashAndRestore checks that a restart fails for lack of receivers, and succeeds after
// they are restored.
func (s *journalFixture) crashAndRestore() {
	s.t.Helper()
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(s.t.Context(), "ORDERS", "crash")
		s.must(err)
		if _, err := e.CL(s.t.Context(), "ORDERS", e.NewJob(), "STRMQM MQMNAME(ORDERS)"); !isMissingEntry(err) {
			s.t.Fatalf("a start without its receivers: %v", err)
		}
	})
	_, err := s.restoreRequired(connect.Apply)
	s.must(err)
	s.runCommands("STRMQM MQMNAME(ORDERS)")
}

// If a required copy is missing or corrupt, the finding is critical and nothing is
// deleted until the copy is repaired.
func TestLostCopyBlocksDeletion(t *testing.T) {
	for _, loss := range []string{"the file is gone", "a byte is changed"} {
		t.Run(loss, func(t *testing.T) {
			s, gone, storeDir := newStoreOnlyFixture(t)
			s.advanceHours(8)
			s.runCommands(changeReceiver)
			file := findCopyFile(t, storeDir, gone[len(gone)-1])
			content, err := os.ReadFile(file)
			s.must(err)
			if loss == "the file is gone" {
				s.must(os.Remove(file))
			} else {
				corruptCopies(t, filepath.Join(storeDir, "ORDERS.qm"), gone[len(gone)-1])
				if s.countDamagedCopies() == 0 {
					t.Fatal("verification did not find the damage")
				}
			}
			before := s.receivers()
			for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
				run := s.run(mode, "aggressive")
				target := run.Targets[0]
				worst, _ := finding.MaxSeverity(target.Findings)
				if !hasFinding(target, finding.ReceiverLost) || worst != finding.Critical || len(target.Actions) != 0 {
					t.Errorf("findings %v\n%s", target.Findings, formatActions(target))
				}
				if mode == connect.Apply && run.Run.Outcome != Partial {
					t.Errorf("outcome %s", run.Run.Outcome)
				}
				if target.Recovery.Outlook.Restart.Ready != "impossible" || target.Recovery.Outlook.Restart.Missing == 0 {
					t.Errorf("outlook %+v", target.Recovery.Outlook.Restart)
				}
			}
			if !slices.Equal(s.receivers(), before) {
				t.Errorf("on the system %v, before %v", s.receivers(), before)
			}
			s.must(os.WriteFile(file, content, 0o600)) // as if restored from an operator's backup
			if n := s.countDamagedCopies(); n != 0 {
				t.Errorf("%d copies are still damaged", n)
			}
			if run := s.run(connect.Apply, "aggressive"); run.Run.Outcome != Applied || len(s.receivers()) != 1 {
				t.Errorf("the next night: %s, %v", run.Run.Outcome, run.Targets[0].Findings)
			}
			s.crashAndRestore()
		})
	}
}

// countDamagedCopies verifies all copies.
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
		t.Fatalf("no content of %s: %v", name, err)
	}
	return found
}
