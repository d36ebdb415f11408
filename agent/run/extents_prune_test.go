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
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

func (s *extentFixture) prune(mode connect.Mode) ([]store.PruneDecision, error) {
	s.t.Helper()
	return prune.Run(s.t.Context(), prune.Options{Env: s.options(mode, "saved").Env(), Target: s.target})
}

// formatDecisions formats prune decisions as "100 deleted, 101 kept".
func formatDecisions(decisions []store.PruneDecision) string {
	var parts []string
	for _, decision := range decisions {
		status := " kept"
		switch {
		case decision.Removed:
			status = " deleted"
		case decision.Eligible:
			status = " eligible"
		}
		parts = append(parts, strings.TrimLeft(decision.Entry.Manifest.Segment[1:8], "0")+status)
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
	skipProcessesIfShort(t)
	s := newArchivedExtentFixture(t) // 100 to 114 are in the store, MEDIALOG is 108
	s.checkActions(s.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	backup, replayed := s.addNote(ledger.DataBackup, 102), s.addNote(ledger.Replayed, 103)
	hold, err := s.ledger.AddHold(t.Context(), ledger.Hold{Target: "QM1", Reason: "a support case", By: "ann"})
	s.must(err)
	steps := []struct {
		name    string
		prepare func()
		want    string
	}{
		{"a hold keeps all copies", func() {}, forExtents(100, 114, "N kept")},
		{"a data backup keeps its range", func() { s.must(s.ledger.LiftHold(t.Context(), hold.ID, "ann")) }, forExtents(100, 101, "N deleted") + ", " + forExtents(102, 114, "N kept")},
		{"a backup queue manager keeps what it has not replayed", func() { s.must(s.ledger.EndNote(t.Context(), "QM1", backup, "ann", "it is not kept any more")) }, forExtents(102, 103, "N deleted") + ", " + forExtents(104, 114, "N kept")},
		{"the media recovery point keeps its range", func() { s.must(s.ledger.EndNote(t.Context(), "QM1", replayed, "ann", "")) }, forExtents(104, 107, "N deleted") + ", " + forExtents(108, 114, "N kept")},
		{"nothing left to prune", func() {}, forExtents(108, 114, "N kept")},
	}
	for _, step := range steps {
		step.prepare()
		before := hashTree(t, s.storeDir)
		dryRun, err := s.prune(connect.Plan)
		s.must(err)
		if hashTree(t, s.storeDir) != before {
			t.Errorf("%s: a dry run has changed the store", step.name)
		}
		decisions, err := s.prune(connect.Apply)
		if err != nil || formatDecisions(decisions) != step.want {
			t.Errorf("%s: %s, %v\nwant %s", step.name, formatDecisions(decisions), err, step.want)
		}
		if got := formatDecisions(dryRun); got != strings.ReplaceAll(step.want, "deleted", "eligible") {
			t.Errorf("%s: planned %s", step.name, got)
		}
	}
	if results, err := s.restoreFor(connect.Apply, anyRecovery); err != nil || len(results) != 7 {
		t.Errorf("restoring the required extents: %v, %v", results, err)
	}
	runs, err := s.ledger.Runs(t.Context(), ledger.Filter{Task: prune.Task})
	if err != nil || len(runs) != 3 || runs[0].Outcome != Applied {
		t.Errorf("recorded: %+v, %v", runs, err)
	}
}

// A prune that is interrupted while it queries the queue manager deletes nothing, and the
// next one succeeds.
func TestPruneInterrupted(t *testing.T) {
	s := newArchivedExtentFixture(t)
	s.checkActions(s.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	ctx, cancel := context.WithCancel(t.Context())
	opts := prune.Options{Env: s.options(connect.Apply, "saved").Env(), Target: s.target}
	queries := 0
	dialer := newFaultyDialer(s.hook.Dialer)
	dialer.beforeQuery = func(n int, _ mq.Query) error {
		if queries = n; n == 5 {
			cancel()
		}
		return nil
	}
	s.hook.Dialer = dialer
	if decisions, err := prune.Run(ctx, opts); !errors.Is(err, context.Canceled) || len(s.copyChecksums()) != 15 {
		t.Errorf("%s, %v, after %d queries", formatDecisions(decisions), err, queries)
	}
	s.clockOffset.Add(int64(operation.DefaultLeaseDuration))
	decisions, err := s.prune(connect.Apply)
	if err != nil || formatDecisions(decisions) != forExtents(100, 107, "N deleted")+", "+forExtents(108, 114, "N kept") {
		t.Errorf("decisions %s, error %v", formatDecisions(decisions), err)
	}
}

func TestPruneRefusedWithoutRecoveryPoints(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedExtentFixture(t)
	before := hashTree(t, s.storeDir)
	for name, trigger := range map[string]func(){
		"queue manager ended": func() { s.changeManager(func(m *fakemq.Manager) { m.Ended = true }) },
		"truncated response":  func() { s.must(s.host.SetBehaviour("runmqsc", fakemq.Truncated)) },
		"wrong queue manager": func() { s.must(s.host.SetBehaviour("runmqsc", fakemq.WrongManager)) },
		"RECLOG went back":    func() { s.changeManager(func(m *fakemq.Manager) { m.Restart = 101 }) },
		"standby":             func() { s.changeManager(func(m *fakemq.Manager) { m.Status = "Running as standby" }) },
		"unknown LogType":     func() { s.editQMIni("LogType=LINEAR", "LogType=UNHEARD") },
	} {
		trigger()
		if decisions, err := s.prune(connect.Apply); err == nil {
			t.Errorf("%s: decisions %s", name, formatDecisions(decisions))
		}
		s.must(s.host.SetBehaviour("runmqsc", ""))
		s.changeManager(func(m *fakemq.Manager) { m.Ended, m.Status, m.Restart = false, "", 115 })
	}
	if hashTree(t, s.storeDir) != before {
		t.Error("the store has changed")
	}
}

// Pruning is refused if the ledger has no record of the runs that made the copies,
// because it may then also lack holds and notes that protect them.
func TestPruneRefusedWithForeignLedger(t *testing.T) {
	s := newArchivedExtentFixture(t)
	s.checkActions(s.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	s.addNote(ledger.DataBackup, 100)
	other, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "state"), ledger.Options{})
	s.must(err)
	defer func() { s.must(other.Close()) }()
	s.ledger = other
	before := hashTree(t, s.storeDir)
	for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
		if decisions, err := s.prune(mode); !errors.Is(err, prune.ErrUnbounded) || len(decisions) > 0 {
			t.Errorf("mode %d: %s, %v", mode, formatDecisions(decisions), err)
		}
	}
	if hashTree(t, s.storeDir) != before {
		t.Error("the store has changed")
	}
}

// reportPointsOnlyInErrorLog makes the error log the only source of the recovery points.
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
	s := newArchivedExtentFixture(t)
	s.checkActions(s.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	s.reportPointsOnlyInErrorLog("S0000119.LOG", "S0000118.LOG")
	snap := s.takeSnapshot()
	if why := snap.IncompleteReason(); why != "" {
		t.Fatalf("the points are not known: %s", why)
	}
	fromErrorLog := false
	for _, f := range snap.Inventories[0].Findings {
		fromErrorLog = fromErrorLog || f.Code == finding.PointsFromErrorLog
	}
	if !fromErrorLog {
		t.Fatal("the points are not those of the error log")
	}
	before := hashTree(t, s.storeDir)
	for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
		decisions, err := s.prune(mode)
		if !errors.Is(err, prune.ErrUnbounded) || !strings.Contains(err.Error(), "known only from the error log") || len(decisions) > 0 {
			t.Errorf("mode %d: %s, %v", mode, formatDecisions(decisions), err)
		}
	}
	if hashTree(t, s.storeDir) != before {
		t.Error("the store has changed")
	}
}

// After an upgrade MQ may start to report the log's start time. It is still the same log,
// so earlier copies are pruned as before.
func TestPruneAfterMQUpgrade(t *testing.T) {
	s := newArchivedExtentFixture(t)
	s.checkActions(s.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	s.changeManager(func(m *fakemq.Manager) { m.LogStart = "LOGSTRDA(2026-05-01) LOGSTRTI(08.00.00)" })
	dryRun, err := s.prune(connect.Plan)
	if want := forExtents(100, 107, "N eligible") + ", " + forExtents(108, 114, "N kept"); err != nil || formatDecisions(dryRun) != want {
		t.Errorf("%s, %v\nwant %s", formatDecisions(dryRun), err, want)
	}
	// New copies record the start time; the older ones do not.
	s.must(s.host.Advance("QM1", 6))
	s.changeManager(func(m *fakemq.Manager) { m.Restart, m.Media = 119, 110 })
	s.clockOffset.Add(int64(time.Hour))
	s.checkActions(s.apply("fast-startup"), forExtents(115, 118, "archive N done", "delete N done"))
	decisions, err := s.prune(connect.Apply)
	if want := forExtents(100, 109, "N deleted") + ", " + forExtents(110, 118, "N kept"); err != nil || formatDecisions(decisions) != want {
		t.Errorf("%s, %v\nwant %s", formatDecisions(decisions), err, want)
	}
	results, err := s.restoreFor(connect.Apply, anyRecovery)
	if err != nil || len(results) != 9 || !strings.Contains(formatRestored(results), "110 done") || strings.Contains(formatRestored(results), "failed") {
		t.Errorf("restored %s, error %v", formatRestored(results), err)
	}

}
