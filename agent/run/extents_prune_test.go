package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// prune deletes from the store the copies that are no longer needed, as "mqhk archive
// prune" does. The fixture's store has no grace period.
func (s *extentFixture) prune(mode connect.Mode) ([]prune.Decision, error) {
	s.t.Helper()
	return prune.Run(s.t.Context(), prune.Options{Env: s.options(mode, "saved").Env, Target: s.target})
}

// formatDecisions formats prune decisions as "100 deleted, 101 kept", where the numbers
// are extent numbers. A copy that a dry run would delete is shown as "eligible".
func formatDecisions(decisions []prune.Decision) string {
	var parts []string
	for _, decision := range decisions {
		status := " kept"
		switch {
		case decision.Step == prune.Delete && decision.Done:
			status = " deleted"
		case decision.Step == prune.Delete:
			status = " eligible"
		}
		number := decision.Copy.Segment.Name[1:8] // "0000100" of "S0000100.LOG"
		parts = append(parts, strings.TrimLeft(number, "0")+status)
	}
	return strings.Join(parts, ", ")
}

// addNote records an operator's note about an extent, such as a data backup taken in it,
// and returns the note's ID.
func (s *extentFixture) addNote(kind ledger.NoteKind, number int) int64 {
	s.t.Helper()
	n, err := s.ledger.AddNote(s.t.Context(), ledger.Note{Target: "QM1", Kind: kind, Segment: mq.ExtentName(number), By: "ann"})
	s.must(err)
	return n.ID
}

// Pruning deletes only the copies that are older than everything a recovery, hold or
// operator's note requires. Each step removes one such requirement. How long a copy has
// been stored does not matter.
func TestPruneKeepsRequiredRanges(t *testing.T) {
	fixture := newArchivedExtentFixture(t) // 100 to 114 are in the store; the media recovery point is 108
	fixture.checkActions(fixture.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	// The notes say that a data backup was taken in extent 102, and that a backup queue
	// manager has replayed the log up to and including extent 103.
	backup, replayed := fixture.addNote(ledger.DataBackup, 102), fixture.addNote(ledger.Replayed, 103)
	hold, err := fixture.ledger.AddHold(t.Context(), ledger.Hold{Target: "QM1", Reason: "a support case", By: "ann"})
	fixture.must(err)
	steps := []struct {
		name    string
		prepare func()
		want    string
	}{
		{"a hold keeps all copies", func() {}, forExtents(100, 114, "N kept")},
		{"a data backup keeps its range", func() { fixture.must(fixture.ledger.LiftHold(t.Context(), hold.ID, "ann")) }, forExtents(100, 101, "N deleted") + ", " + forExtents(102, 114, "N kept")},
		{"a backup queue manager keeps what it has not replayed", func() {
			fixture.must(fixture.ledger.EndNote(t.Context(), "QM1", backup, "ann", "it is not kept any more"))
		}, forExtents(102, 103, "N deleted") + ", " + forExtents(104, 114, "N kept")},
		{"the media recovery point keeps its range", func() { fixture.must(fixture.ledger.EndNote(t.Context(), "QM1", replayed, "ann", "")) }, forExtents(104, 107, "N deleted") + ", " + forExtents(108, 114, "N kept")},
		{"nothing left to prune", func() {}, forExtents(108, 114, "N kept")},
	}
	for _, step := range steps {
		step.prepare()
		before := hashTree(t, fixture.storeDir)
		dryRun, err := fixture.prune(connect.Plan)
		fixture.must(err)
		if hashTree(t, fixture.storeDir) != before {
			t.Errorf("%s: a dry run has changed the store", step.name)
		}
		decisions, err := fixture.prune(connect.Apply)
		if err != nil || formatDecisions(decisions) != step.want {
			t.Errorf("%s: %s, %v\nwant %s", step.name, formatDecisions(decisions), err, step.want)
		}
		if got := formatDecisions(dryRun); got != strings.ReplaceAll(step.want, "deleted", "eligible") {
			t.Errorf("%s: dry run decisions %s, want eligible where the apply deletes", step.name, got)
		}
	}
	// The 7 remaining copies, 108 to 114, can be restored.
	if results, err := fixture.restoreFor(connect.Apply, anyRecovery); err != nil || len(results) != 7 {
		t.Errorf("restoring the required extents: %v, %v", results, err)
	}
	runs, err := fixture.ledger.Runs(t.Context(), ledger.Filter{Task: prune.Task})
	// The ledger records only the three steps that deleted copies.
	if err != nil || len(runs) != 3 || runs[0].Outcome != record.Done {
		t.Errorf("prune runs in the ledger: %+v, error %v; want 3", runs, err)
	}
}

// A prune that is interrupted while it queries the queue manager deletes nothing, and the
// next one succeeds.
func TestPruneInterrupted(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	fixture.checkActions(fixture.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	ctx, cancel := context.WithCancel(t.Context())
	opts := prune.Options{Env: fixture.options(connect.Apply, "saved").Env, Target: fixture.target}
	queries := 0
	dialer := newFaultyDialer(fixture.hook.Dialer)
	dialer.beforeQuery = func(n int, _ mq.Query) error {
		if queries = n; n == 5 {
			cancel()
		}
		return nil
	}
	fixture.hook.Dialer = dialer
	// All 15 copies, 100 to 114, must remain.
	if decisions, err := prune.Run(ctx, opts); !errors.Is(err, context.Canceled) || len(fixture.copyChecksums()) != 15 {
		t.Errorf("decisions %s, error %v after %d queries; want context.Canceled and all copies kept", formatDecisions(decisions), err, queries)
	}
	// Let any lease of the interrupted prune expire.
	fixture.clockOffset.Add(int64(operation.DefaultLeaseDuration))
	decisions, err := fixture.prune(connect.Apply)
	if err != nil || formatDecisions(decisions) != forExtents(100, 107, "N deleted")+", "+forExtents(108, 114, "N kept") {
		t.Errorf("decisions %s, error %v", formatDecisions(decisions), err)
	}
}

// A prune fails and deletes nothing if the queue manager's recovery points cannot be read
// or cannot be trusted.
func TestPruneRefusedWithoutRecoveryPoints(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	before := hashTree(t, fixture.storeDir)
	for name, injectFault := range map[string]func(){
		"queue manager has ended":        func() { fixture.changeManager(func(m *fakemq.Manager) { m.Ended = true }) },
		"runmqsc output is truncated":    func() { fixture.must(fixture.host.SetBehaviour("runmqsc", fakemq.Truncated)) },
		"another queue manager responds": func() { fixture.must(fixture.host.SetBehaviour("runmqsc", fakemq.WrongManager)) },
		"restart point moved back":       func() { fixture.changeManager(func(m *fakemq.Manager) { m.Restart = 101 }) },
		"queue manager is a standby":     func() { fixture.changeManager(func(m *fakemq.Manager) { m.Status = "Running as standby" }) },
		"LogType is unknown":             func() { fixture.editQMIni("LogType=LINEAR", "LogType=UNHEARD") },
	} {
		injectFault()
		if decisions, err := fixture.prune(connect.Apply); err == nil {
			t.Errorf("%s: prune succeeded with decisions %s, want an error", name, formatDecisions(decisions))
		}
		// Undo the fault for the next case.
		fixture.must(fixture.host.SetBehaviour("runmqsc", ""))
		fixture.changeManager(func(m *fakemq.Manager) { m.Ended, m.Status, m.Restart = false, "", 115 })
	}
	if hashTree(t, fixture.storeDir) != before {
		t.Error("the store has changed")
	}
}

// reportPointsOnlyInErrorLog makes the queue manager's error log (AMQERR01.LOG) the only
// source of the recovery points. The arguments are extent names.
func (s *extentFixture) reportPointsOnlyInErrorLog(restart, media string) {
	s.t.Helper()
	var b strings.Builder
	for _, text := range []string{
		"AMQ7467I: The oldest log file required to start queue manager QM1 is\n" + restart + ".",
		"AMQ7468I: The oldest log file required to perform media recovery of queue\nmanager QM1 is " + media + ".",
	} {
		now := s.now().UTC()
		fmt.Fprintf(&b, "%s - Process(1.1) User(mqm) Program(amqzmuc0)\n                    Host(h) Installation(Installation1)\n                    VRMF(9.1.0.0) QMgr(QM1)\n                    Time(%s)\n\n%s\n\nEXPLANATION:\nx\nACTION:\nNone.\n----- amqzmuc0.c : 1 ----------------------------------------------------------\n",
			now.Format("01/02/2006 03:04:05 PM"), now.Format("2006-01-02T15:04:05.000Z"), text)
	}
	for name, text := range map[string]string{"AMQERR01.LOG": b.String(), "AMQERR02.LOG": "", "AMQERR03.LOG": ""} {
		s.must(os.WriteFile(filepath.Join(s.manager().Data, "errors", name), []byte(text), 0o600))
	}
	s.changeManager(func(m *fakemq.Manager) { m.OmitsExtents = true })
}

// Recovery points from the error log are used only if a policy explicitly permits it. A
// prune runs without a policy, so it must refuse them.
func TestPruneDoesNotTrustErrorLog(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	fixture.checkActions(fixture.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	fixture.reportPointsOnlyInErrorLog("S0000119.LOG", "S0000118.LOG")
	snap := fixture.takeSnapshot()
	if why := snap.IncompleteReason(); why != "" {
		t.Fatalf("the snapshot is incomplete: %s", why)
	}
	fromErrorLog := false
	for _, f := range snap.Inventories[0].Findings {
		fromErrorLog = fromErrorLog || f.Code == finding.RecoveryPointUncertain
	}
	if !fromErrorLog {
		t.Fatal("the recovery points did not come from the error log")
	}
	before := hashTree(t, fixture.storeDir)
	for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
		decisions, err := fixture.prune(mode)
		if !errors.Is(err, prune.ErrRangesUnknown) || !strings.Contains(err.Error(), "known only from the error log") || len(decisions) > 0 {
			t.Errorf("mode %d: decisions %s, error %v; want ErrRangesUnknown because of the error log", mode, formatDecisions(decisions), err)
		}
	}
	if hashTree(t, fixture.storeDir) != before {
		t.Error("the store has changed")
	}
}

// After an upgrade, MQ may begin to report the log's start time. The log is still the
// same, so earlier copies are pruned as before.
func TestPruneAfterMQUpgrade(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	fixture.checkActions(fixture.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	fixture.changeManager(func(m *fakemq.Manager) { m.LogStart = "LOGSTRDA(2026-05-01) LOGSTRTI(08.00.00)" })
	dryRun, err := fixture.prune(connect.Plan)
	if want := forExtents(100, 107, "N eligible") + ", " + forExtents(108, 114, "N kept"); err != nil || formatDecisions(dryRun) != want {
		t.Errorf("dry run: decisions %s, error %v\nwant %s", formatDecisions(dryRun), err, want)
	}
	// New copies record the start time; the older ones do not.
	fixture.must(fixture.host.Advance("QM1", 6))
	fixture.changeManager(func(m *fakemq.Manager) { m.Restart, m.Media = 119, 110 })
	fixture.clockOffset.Add(int64(time.Hour))
	fixture.checkActions(fixture.apply("fast-startup"), forExtents(115, 118, "archive N done", "delete N done"))
	decisions, err := fixture.prune(connect.Apply)
	if want := forExtents(100, 109, "N deleted") + ", " + forExtents(110, 118, "N kept"); err != nil || formatDecisions(decisions) != want {
		t.Errorf("decisions %s, error %v\nwant %s", formatDecisions(decisions), err, want)
	}
	results, err := fixture.restoreFor(connect.Apply, anyRecovery)
	// The 9 remaining copies, 110 to 118, can be restored.
	if err != nil || len(results) != 9 || !strings.Contains(formatRestored(results), "110 done") || strings.Contains(formatRestored(results), "failed") {
		t.Errorf("restored %s, error %v", formatRestored(results), err)
	}

}

func TestHoldStopsPrune(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	opts := prune.Options{Env: fixture.options(connect.Apply, "saved").Env, Target: fixture.target}
	pruner, _ := fixture.store.Pruner()
	opts.Backends = map[string]store.Store{"vault": interruptedStore{fixture.store, interruptedPruner{pruner, func(ctx context.Context) {
		_, err := fixture.ledger.AddHold(t.Context(), ledger.Hold{Target: "QM1", Reason: "audit"})
		fixture.must(err)
		testrun.Receive(t, ctx.Done())
	}}}}
	if _, err := prune.Run(t.Context(), opts); err != nil || len(fixture.copyChecksums()) != 15 {
		t.Errorf("got %v, and %d of 15 copies are left", err, len(fixture.copyChecksums()))
	}
}

type interruptedStore struct {
	store.Store
	pruner store.Pruner
}

func (s interruptedStore) Pruner() (store.Pruner, bool) { return s.pruner, true }

// interruptedPruner calls interrupt after a prune has observed the log, and before it deletes.
type interruptedPruner struct {
	store.Pruner
	interrupt func(context.Context)
}

func (p interruptedPruner) Versioning(ctx context.Context) store.Versioning {
	p.interrupt(ctx)
	return store.Unversioned
}
