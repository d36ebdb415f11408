package run

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/plugins"
)

// leaveOpenIntents records the intents of a process that then crashed, and advances the
// clock past its lease.
func (s *extentSite) leaveOpenIntents(actions ...plugins.Action) {
	s.t.Helper()
	lease, err := s.ledger.Claim(s.t.Context(), ledger.Firing{Target: "QM1", Task: ApplyTask, Policy: "saved", Run: "died", By: "a test", For: time.Minute})
	s.must(err)
	for _, batch := range groupIntoIntents(actions) {
		s.must(s.ledger.Intend(s.t.Context(), lease, batch))
	}
	s.shift.Add(int64(time.Hour))
}

// groupIntoIntents groups consecutive deletes and puts every other action on its own.
func groupIntoIntents(actions []plugins.Action) [][]plugins.Action {
	var all [][]plugins.Action
	for _, a := range actions {
		if n := len(all); n > 0 && a.Kind == plugins.KindDelete && all[n-1][0].Kind == plugins.KindDelete {
			all[n-1] = append(all[n-1], a)
			continue
		}
		all = append(all, []plugins.Action{a})
	}
	return all
}

// action returns an action on an extent with its current fingerprint.
func (s *extentSite) action(kind plugins.Kind, number int) plugins.Action {
	s.t.Helper()
	id := recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(number)}
	segment, ok := s.takeSnapshot().Segment(id)
	if !ok {
		s.t.Fatalf("%d is not there", number)
	}
	a := plugins.Action{ID: string(kind) + id.Name, Kind: kind, QueueManager: "QM1", Object: s.path(number), Segment: id, Fingerprint: segment.Fingerprint}
	if kind == plugins.KindArchive {
		a.Store = "vault"
	}
	return a
}

// openIntentStates returns the states of the open intents by action ID.
func (s *extentSite) openIntentStates() map[string]string {
	s.t.Helper()
	open, err := s.ledger.OpenIntents(s.t.Context(), "QM1")
	s.must(err)
	found := map[string]string{}
	for _, o := range open {
		found[o.Action.ID] = string(o.State)
	}
	return found
}

// After a crash during deletes, the next run finds out which extents are gone and deletes
// only the others.
func TestCrashDuringExtentDeletes(t *testing.T) {
	s := newExtentSite(t, restartOldest())
	s.run(connect.Plan, "conservative")
	var intended []plugins.Action
	for n := 100; n < 112; n++ {
		intended = append(intended, s.action(plugins.KindDelete, n))
	}
	s.leaveOpenIntents(intended...)
	for n := 100; n < 105; n++ { // deleted before the crash
		s.must(os.Remove(s.path(n)))
	}
	s.checkActions(s.run(connect.Apply, "conservative").Targets[0], forExtents(105, 111, "delete N done"))
	s.checkExtents(112, 130)
	if open := s.openIntentStates(); len(open) != 0 {
		t.Errorf("open: %v", open)
	}
	if _, err := s.ledger.Verify(t.Context()); err != nil {
		t.Error(err)
	}
}

// An open delete of an extent that has since been restored is not reconciled as done.
func TestCrashThenRestoreOfDeletedExtents(t *testing.T) {
	skipProcessesIfShort(t)
	s := newExtentSite(t, mediaOldest())
	s.run(connect.Plan, "fast-startup")
	var deletes []plugins.Action
	for n := 100; n < 115; n++ {
		deletes = append(deletes, s.action(plugins.KindDelete, n))
	}
	s.checkActions(s.run(connect.Apply, "fast-startup").Targets[0], forExtents(100, 114, "archive N done", "delete N done"))
	s.leaveOpenIntents(deletes[8:]...) // as if their results were never recorded
	list, err := s.restoreFor(connect.Apply, recovery.Media)
	if err != nil || len(list) != 7 {
		t.Fatalf("%v, %v", list, err)
	}
	a := s.newApplier("fast-startup")
	seen, err := a.takeSnapshot(t.Context())
	s.must(err)
	for _, action := range deletes[8:] {
		if state, evidence := a.intentOutcome(t.Context(), ledger.OpenIntent{Action: action}, seen); state != plugins.Failed || !strings.Contains(evidence, "it exists") {
			t.Errorf("%s: %s, %s", action.Object, state, evidence)
		}
	}
	s.checkActions(s.run(connect.Apply, "fast-startup").Targets[0], "") // it is held
	s.checkExtents(108, 120)
}

func (s *extentSite) newApplier(policy string) *applier {
	s.t.Helper()
	return newRunner(s.options(connect.Apply, policy)).newApplier(job{target: s.target})
}

// After a crash between archiving and marking, the next run copies nothing twice and
// marks the remaining extents.
func TestCrashDuringMarkArchived(t *testing.T) {
	skipProcessesIfShort(t)
	s := newExtentSite(t, fakemq.Manager{Name: "QM1", Management: "Archive", First: 100, Current: 106, Restart: 100, Media: 100})
	by := s.run(connect.Plan, "saved").Run.ID
	seen := s.takeSnapshot()
	copyOf := func(n int) {
		body, err := os.ReadFile(s.path(n))
		s.must(err)
		s.storeCopy(seen, by, n, body)
	}
	copyOf(100)
	copyOf(101)
	s.leaveOpenIntents(s.action(plugins.KindArchive, 100), s.action(plugins.KindMarkArchived, 100), // copied and marked
		s.action(plugins.KindArchive, 101), s.action(plugins.KindMarkArchived, 101), // copied, not marked
		s.action(plugins.KindArchive, 102)) // neither
	s.change(func(m *fakemq.Manager) { m.Reported = []int{100} })
	want := "mark-archived 101 done, " + forExtents(102, 105, "archive N done", "mark-archived N done")
	s.checkActions(s.run(connect.Apply, "saved").Targets[0], want)
	if open := s.openIntentStates(); len(open) != 0 {
		t.Errorf("open: %v", open)
	}
	if m := s.manager(); len(m.Reported) != 6 || len(s.copyChecksums()) != 6 {
		t.Errorf("reported %v, %d copies", m.Reported, len(s.copyChecksums()))
	}
	s.checkExtents(100, 106)
}

// If the ledger fails while results are recorded, the run ends and the next one
// reconciles them.
func TestLedgerFailsWhileRecordingDeletes(t *testing.T) {
	s := newExtentSite(t, restartOldest())
	s.run(connect.Plan, "conservative")
	s.hook.after = func(op string, _ recovery.SegmentID, _ bool) {
		if op == opForce {
			s.must(s.ledger.Close())
		}
	}
	if rec, err := Run(t.Context(), s.options(connect.Apply, "conservative")); err == nil {
		t.Errorf("%s", rec.Run.Outcome)
	}
	s.checkExtents(112, 130)
	s.hook.after = nil
	s.openLedger()
	s.shift.Add(int64(time.Hour))
	s.checkActions(s.run(connect.Apply, "conservative").Targets[0], "")
	if open := s.openIntentStates(); len(open) != 0 {
		t.Errorf("open: %v", open)
	}
}
