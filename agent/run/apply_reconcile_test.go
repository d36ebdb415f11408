package run

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/logtest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// After a crash, a delete can have an intent in the ledger but no result. Its outcome
// then comes from the current list of segments, provided that the list is complete. A
// receiver also counts as deleted if its name now belongs to a receiver with another
// fingerprint, such as "attached 2 detached 3", which tells receivers of the same name
// apart.
func TestOutcomeOfOpenDelete(t *testing.T) {
	log := logtest.Journal{From: 3, To: 9, Restart: 8, Media: 7} // receivers 3 to 9 exist
	incomplete := log.Inventory()
	incomplete.Findings = []finding.Finding{finding.New(finding.RunStopped, "the list is incomplete")}
	withWarning := log.Inventory()
	withWarning.Findings = []finding.Finding{{Severity: finding.Warning, Message: "a clock went back"}}
	existing := log.Inventory().Segments[1]
	tests := []struct {
		name        string
		snapshot    snapshot.Snapshot
		id          recovery.SegmentID
		fingerprint string
		want        sdk.State
	}{
		{"receiver is gone", snapshotOf(log.Inventory()), logtest.ReceiverID(2), "attached 2 detached 3", sdk.Done},
		{"receiver still exists", snapshotOf(log.Inventory()), existing.ID, existing.Fingerprint, sdk.Failed},
		{"name belongs to another receiver", snapshotOf(log.Inventory()), existing.ID, "attached 1 detached 2", sdk.Done},
		{"receiver is not in an incomplete list", snapshotOf(incomplete), logtest.ReceiverID(2), "attached 2 detached 3", sdk.Unknown},
		{"name is reused in an incomplete list", snapshotOf(incomplete), existing.ID, "attached 1 detached 2", sdk.Unknown},
		{"receiver is in an incomplete list", snapshotOf(incomplete), existing.ID, existing.Fingerprint, sdk.Unknown},
		{"receiver is gone, and the list has only a warning", snapshotOf(withWarning), logtest.ReceiverID(2), "attached 2 detached 3", sdk.Done},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			action := sdk.Action{Kind: sdk.KindDelete, Segment: test.id, Fingerprint: test.fingerprint}
			if got := perform.RemovalOutcome(action, test.snapshot); got.State != test.want || got.Evidence == "" {
				t.Errorf("outcome %s, want %s; evidence: %s", got.State, test.want, got.Evidence)
			}
		})
	}
}

// deleteAction returns the deletion of a receiver, with a fingerprint that no receiver
// has.
func (s *journalFixture) deleteAction(receiver string) sdk.Action {
	segment := recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: receiver}
	return sdk.Action{ID: "delete-" + receiver, Kind: sdk.KindDelete, QueueManager: "ORDERS", Object: segment.String(), Segment: segment, Fingerprint: "of another"}
}

// An intent without a result is not reconciled while the process that recorded it still
// holds its lease. Such an intent does not block other tasks.
func TestLiveIntentIsNotReconciled(t *testing.T) {
	fixture := newDeletableFixture(t)
	receivers := fixture.receivers()
	lease, err := fixture.ledger.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: "another", Policy: "another", Run: "alive", Holder: "another", TTL: time.Hour})
	fixture.must(err)
	fixture.must(fixture.ledger.RecordIntent(t.Context(), lease, []sdk.Action{fixture.deleteAction(receivers[0])}))
	rec := fixture.run(connect.Apply, "unsaved")
	if rec.Run.Outcome != record.Done || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("outcome %s, findings %v error %s", rec.Run.Outcome, rec.Targets[0].Findings, rec.Targets[0].Error)
	}
	open, err := fixture.ledger.OpenIntents(t.Context(), "ORDERS")
	if err != nil || len(open) != 1 || open[0].Run != "alive" || open[0].State != "" {
		t.Errorf("open intents %+v, error %v", open, err)
	}
	fixture.must(fixture.ledger.RecordOutcomes(t.Context(), lease, []sdk.Result{{Action: open[0].Action.ID, State: sdk.Skipped, Evidence: "it thought better of it"}}))
}

// The outcome of a crashed run's delete stays unknown until a later run can list the
// segments.
func TestIntentStaysOpenWithoutSegmentList(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.leaveCrashedRun(fixture.deleteAction(fixture.receivers()[0]))
	fixture.now = func() time.Time { return time.Now().Add(time.Hour) }
	listFails := true
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.beforeQuery = func(_ int, q mq.Query) error {
			if listFails && q.Language == mq.SQL && strings.Contains(q.Text, "RECEIVER") {
				return &mq.TimeoutError{Query: q, After: time.Minute}
			}
			return nil
		}
		return faulty
	}
	before := fixture.receivers()
	rec := fixture.run(connect.Apply, "unsaved")
	open, err := fixture.ledger.OpenIntents(t.Context(), "ORDERS")
	if err != nil || len(open) != 1 || open[0].State != sdk.Unknown || !hasFinding(rec.Targets[0], finding.OutcomeUnknown) || !slices.Equal(fixture.receivers(), before) {
		t.Errorf("open intents %+v, error %v, findings %v", open, err, rec.Targets[0].Findings)
	}
	listFails = false
	if rec := fixture.run(connect.Apply, "unsaved"); rec.Run.Outcome != record.Done || fixture.countOpenIntents() != 0 {
		t.Errorf("with the list available: outcome %s and %d open intents, want applied and none", rec.Run.Outcome, fixture.countOpenIntents())
	}
}

// alwaysPendingPlugin is the journal plugin, except that it reports every command as
// pending.
type alwaysPendingPlugin struct{ journalAdapter }

func (alwaysPendingPlugin) Confirm(_ context.Context, action sdk.Action, _ mq.Querier, _ func(string)) (sdk.Result, error) {
	return sdk.Result{Action: action.ID, State: sdk.Pending, Evidence: "nothing is to be seen"}, nil
}

// A crashed run's command is not sent again while it may be running. After its timeout,
// here one hour, the command counts as failed; otherwise it could never be sent again.
func TestPendingCommandOfCrashedRun(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.plugin = alwaysPendingPlugin{journalAdapter{}}
	fixture.run(connect.Plan, "unsaved")
	fixture.leaveCrashedRun(sdk.Action{ID: "images", Kind: sdk.KindCommand, QueueManager: "ORDERS", Timeout: time.Hour, Object: "ORDERS",
		Command: sdk.Command{Language: mq.CL, QueueManager: "ORDERS", Text: recordImages}})
	for _, test := range []struct {
		elapsed   time.Duration
		wantState string // the state of the open intent; empty if the intent is closed
	}{
		{10 * time.Minute, string(sdk.Unknown)},
		{59 * time.Minute, string(sdk.Unknown)},
		{61 * time.Minute, ""},
	} {
		fixture.now = shiftedClock(test.elapsed)
		_, err := Run(t.Context(), fixture.options(connect.Apply, "unsaved"))
		fixture.must(err)
		open, err := fixture.ledger.OpenIntents(t.Context(), "ORDERS")
		fixture.must(err)
		var states []string
		for _, o := range open {
			states = append(states, string(o.State))
		}
		if got := strings.Join(states, " "); got != test.wantState {
			t.Errorf("after %s: the states of the open intents are %q, want %q", test.elapsed, got, test.wantState)
		}
	}
}

// leaveOpenIntents records intents as if a process had announced the actions and then
// crashed. It advances the clock past the end of that process's lease.
func (s *extentFixture) leaveOpenIntents(actions ...sdk.Action) {
	s.t.Helper()
	lease, err := s.ledger.Claim(s.t.Context(), ledger.ScheduledRun{Target: "QM1", Task: operation.ApplyTask, Policy: "saved", Run: "died", Holder: "a test", TTL: time.Minute})
	s.must(err)
	for _, batch := range groupIntoIntents(actions) {
		s.must(s.ledger.RecordIntent(s.t.Context(), lease, batch))
	}
	s.clockOffset.Add(int64(time.Hour))
}

// groupIntoIntents groups consecutive deletes and puts every other action on its own.
func groupIntoIntents(actions []sdk.Action) [][]sdk.Action {
	var all [][]sdk.Action
	for _, a := range actions {
		if n := len(all); n > 0 && a.Kind == sdk.KindDelete && all[n-1][0].Kind == sdk.KindDelete {
			all[n-1] = append(all[n-1], a)
			continue
		}
		all = append(all, []sdk.Action{a})
	}
	return all
}

// actionOnExtent returns an action on an extent, with the extent's current fingerprint.
func (s *extentFixture) actionOnExtent(kind sdk.Kind, number int) sdk.Action {
	s.t.Helper()
	id := recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(number)}
	segment, ok := s.takeSnapshot().Segment(id)
	if !ok {
		s.t.Fatalf("extent %d does not exist", number)
	}
	a := sdk.Action{ID: string(kind) + id.Name, Kind: kind, QueueManager: "QM1", Object: s.extentPath(number), Segment: id, Fingerprint: segment.Fingerprint}
	if kind == sdk.KindArchive {
		a.Store = "vault"
	}
	return a
}

// openIntentStates returns the states of the open intents by action ID.
func (s *extentFixture) openIntentStates() map[string]string {
	s.t.Helper()
	open, err := s.ledger.OpenIntents(s.t.Context(), "QM1")
	s.must(err)
	found := map[string]string{}
	for _, o := range open {
		found[o.Action.ID] = string(o.State)
	}
	return found
}

// A crashed run deleted extents without recording the result, and they were restored
// afterwards. They exist again, so the deletes must not be recorded as done.
func TestCrashThenRestoreOfDeletedExtents(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.run(connect.Plan, "fast-startup")
	var deletes []sdk.Action
	for n := 100; n < 115; n++ {
		deletes = append(deletes, fixture.actionOnExtent(sdk.KindDelete, n))
	}
	fixture.checkActions(fixture.run(connect.Apply, "fast-startup").Targets[0], forExtents(100, 114, "archive N done", "delete N done"))
	fixture.leaveOpenIntents(deletes[8:]...) // as if their results were never recorded
	results, err := fixture.restoreFor(connect.Apply, recovery.Media)
	// Media recovery needs the 7 deleted extents from 108 to 114.
	if err != nil || len(results) != 7 {
		t.Fatalf("results %v, error %v", results, err)
	}
	snap := fixture.takeSnapshot()
	for _, action := range deletes[8:] {
		if got := perform.RemovalOutcome(action, snap); got.State != sdk.Failed || !strings.Contains(got.Evidence, "it exists") {
			t.Errorf("%s: state %s, evidence %s", action.Object, got.State, got.Evidence)
		}
	}
	fixture.checkActions(fixture.run(connect.Apply, "fast-startup").Targets[0], "") // the restore placed a hold on the extents
	fixture.checkExtents(108, 120)
}

// After a crash between copying an extent and marking it as archived (SET LOG ARCHIVED),
// the next run copies nothing twice and marks the remaining extents.
func TestCrashDuringMarkArchived(t *testing.T) {
	fixture := newExtentFixture(t, fakemq.Manager{Name: "QM1", Management: "Archive", First: 100, Current: 106, Restart: 100, Media: 100})
	runID := fixture.run(connect.Plan, "saved").Run.ID
	snap := fixture.takeSnapshot()
	archiveExtent := func(n int) {
		body, err := os.ReadFile(fixture.extentPath(n))
		fixture.must(err)
		fixture.storeCopy(snap, runID, n, body)
	}
	archiveExtent(100)
	archiveExtent(101)
	fixture.leaveOpenIntents(fixture.actionOnExtent(sdk.KindArchive, 100), fixture.actionOnExtent(sdk.KindMarkArchived, 100), // copied and marked
		fixture.actionOnExtent(sdk.KindArchive, 101), fixture.actionOnExtent(sdk.KindMarkArchived, 101), // copied, not marked
		fixture.actionOnExtent(sdk.KindArchive, 102)) // neither
	// Mark only extent 100 as archived.
	fixture.changeManager(func(m *fakemq.Manager) { m.Reported = []int{100} })
	want := "mark-archived 101 done, " + forExtents(102, 105, "archive N done", "mark-archived N done")
	fixture.checkActions(fixture.run(connect.Apply, "saved").Targets[0], want)
	if open := fixture.openIntentStates(); len(open) != 0 {
		t.Errorf("open intents: %v", open)
	}
	if m := fixture.manager(); len(m.Reported) != 6 || len(fixture.copyChecksums()) != 6 {
		t.Errorf("marked extents %v, %d copies", m.Reported, len(fixture.copyChecksums()))
	}
	fixture.checkExtents(100, 106)
}

// If the ledger fails while the results of deletes are recorded, the run ends with an
// error. The next run reconciles the open intents.
func TestLedgerFailsWhileRecordingDeletes(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderRestartPoint())
	fixture.run(connect.Plan, "conservative")
	fixture.hook.after = func(op string, _ recovery.SegmentID, _ bool) {
		// Close the ledger once the deletes are synced, before their results are
		// recorded.
		if op == opSync {
			fixture.must(fixture.ledger.Close())
		}
	}
	if rec, err := Run(t.Context(), fixture.options(connect.Apply, "conservative")); err == nil {
		t.Errorf("Run returned no error (outcome %s), want the ledger's error", rec.Run.Outcome)
	}
	fixture.checkExtents(112, 130)
	fixture.hook.after = nil
	fixture.openLedger()
	fixture.clockOffset.Add(int64(time.Hour))
	fixture.checkActions(fixture.run(connect.Apply, "conservative").Targets[0], "")
	if open := fixture.openIntentStates(); len(open) != 0 {
		t.Errorf("open intents: %v", open)
	}
}

// On z/OS, the outcome of an open intent to delete or migrate an archive log comes from
// the system's catalog of data sets. To migrate a log (KindArchive, the command HMIGRATE)
// is to have the system move it off disk; it stays in the catalog. The arguments of
// archiveLog are the queue manager, the log copy (1 or 2) and the log's number.
func TestOpenIntentsOnArchiveLogs(t *testing.T) {
	fixture := newGroupFixture(t, 0)
	deleted, migrated, untouched := fixture.archiveLog("QM01", 1, 1), fixture.archiveLog("QM01", 1, 2), fixture.archiveLog("QM01", 2, 1)
	r := newRunner(fixture.options(connect.Apply, "delete"))
	before, err := r.Snapshot(t.Context(), r.Targets[0], r.jobs()[0].retention())
	fixture.must(err)
	fixture.removeDataSet(deleted)
	fixture.withOpenEstate(func(e *sim.Estate) {
		_, err := e.Submit(t.Context(), mq.Query{Language: mq.TSO, QueueManager: "QM01", Text: "HMIGRATE '" + migrated + "' WAIT"})
		fixture.must(err)
	})
	after, err := r.Snapshot(t.Context(), r.Targets[0], r.jobs()[0].retention())
	fixture.must(err)
	for _, test := range []struct {
		kind sdk.Kind
		name string
		want sdk.State
	}{
		{sdk.KindDelete, deleted, sdk.Done},
		{sdk.KindDelete, untouched, sdk.Failed},
		{sdk.KindDelete, migrated, sdk.Failed}, // its fingerprint has changed, but it exists
		{sdk.KindArchive, migrated, sdk.Done},
		{sdk.KindArchive, untouched, sdk.Failed},
	} {
		segment, _ := before.Segment(recovery.SegmentID{QueueManager: "QM01", Name: test.name})
		action := sdk.Action{Kind: test.kind, Segment: segment.ID, Fingerprint: segment.Fingerprint}
		if got := perform.RemovalOutcome(action, after); got.State != test.want {
			t.Errorf("%s %s: %s (%s), want %s", test.kind, test.name, got.State, got.Evidence, test.want)
		}
	}
}

// Without its control file (amqhlctl.lfh) the log directory cannot be identified, so the
// outcome of the interrupted deletes stays unknown. Once the file is back, the next run
// reconciles them and continues. Extents 100 to 130 exist, and 100 to 111 are eligible
// for deletion. The file is removed just before the delete of 102.
func TestOpenDeletesReconciledWhenLogIsIdentified(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderRestartPoint())
	fixture.run(connect.Plan, "conservative")
	control := filepath.Join(fixture.manager().Log, "amqhlctl.lfh")
	fixture.hook.before = func(op string, id recovery.SegmentID) {
		if op == opRemove && id.Name == mq.ExtentName(102) {
			fixture.must(os.Remove(control))
			fixture.clockOffset.Store(int64(perform.MaxSnapshotAge)) // makes the agent observe the log again
		}
	}
	fixture.run(connect.Apply, "conservative")
	fixture.hook.before = nil
	if target := fixture.run(connect.Apply, "conservative").Targets[0]; !hasCriticalFinding(target) || fixture.countOpenIntents() == 0 {
		t.Errorf("%d open intents, want some and a critical finding: %s", fixture.countOpenIntents(), allMessages(target))
	}
	fixture.checkExtents(103, 130)
	fixture.must(os.WriteFile(control, []byte("LFH"), 0o660))
	fixture.checkActions(fixture.run(connect.Apply, "conservative").Targets[0], forExtents(103, 111, "delete N done"))
	if fixture.countOpenIntents() != 0 {
		t.Errorf("%d open intents", fixture.countOpenIntents())
	}
}
