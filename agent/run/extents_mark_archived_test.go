package run

import (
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
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// newArchiveModeFixture returns a fixture with LogManagement=Archive. The log has extents
// 100 to 110, one old extent (98) that is kept for reuse, and two preformatted extents
// (111 and 112), which the queue manager has not written yet.
func newArchiveModeFixture(t *testing.T) *extentFixture {
	t.Helper()
	fixture := newExtentFixture(t, fakemq.Manager{Name: "QM1", Management: "Archive", First: 100, Current: 110, Restart: 106, Media: 104, Reuse: []int{98}})
	for _, number := range []int{111, 112} {
		fixture.must(os.WriteFile(fixture.extentPath(number), make([]byte, 8192), 0o600))
	}
	return fixture
}

// markedExtents returns the extents that were marked as archived, in order.
func (s *extentFixture) markedExtents() []int {
	s.t.Helper()
	return s.manager().Reported
}

// With LogManagement=Archive, each extent that is waiting to be archived is copied and
// then marked as archived, exactly once. The queue manager deletes the extents, not mqhk.
func TestMarkArchived(t *testing.T) {
	fixture := newArchiveModeFixture(t)
	fixture.hook.before = func(op string, id recovery.SegmentID) {
		_, number, _ := mq.ParseExtent(id.Name)
		switch content := fixture.extentChecksums(number, number)[number]; {
		case op == opRemove:
			t.Errorf("mqhk deleted %s itself", id)
		case op == opMark && (content == "" || fixture.copyChecksums()[id.Name] != content):
			t.Errorf("%s is marked before its copy is complete", id)
		}
	}
	fixture.checkActions(fixture.apply("conservative"), "") // this policy has no store
	fixture.checkActions(fixture.apply("saved"), forExtents(100, 109, "archive N done", "mark-archived N done"))
	if want := []int{100, 101, 102, 103, 104, 105, 106, 107, 108, 109}; !slices.Equal(fixture.markedExtents(), want) {
		t.Errorf("marked extents %v, want 100 to 109", fixture.markedExtents())
	}
	// The queue manager has removed the marked extents that are older than its media
	// recovery point, 104.
	if got, want := fixture.extentNumbers(), []int{104, 105, 106, 107, 108, 109, 110, 111, 112}; !slices.Equal(got, want) {
		t.Errorf("the log directory contains %v, want 104 to 112", got)
	}
	fixture.checkActions(fixture.apply("saved"), "")
	for _, number := range []int{111, 112} { // make room for the real extents 111 and 112, which Advance writes
		fixture.must(os.Remove(fixture.extentPath(number)))
	}
	fixture.must(fixture.host.Advance("QM1", 2))
	fixture.checkActions(fixture.apply("fast-startup"), forExtents(110, 111, "archive N done", "mark-archived N done"))
}

// Extents can be marked in any order, so one failure does not stop the others.
func TestMarkArchivedContinuesAfterFailure(t *testing.T) {
	fixture := newArchiveModeFixture(t)
	fixture.hook.before = func(op string, id recovery.SegmentID) {
		if op == opMark && id.Name == mq.ExtentName(103) {
			fixture.changeManager(func(m *fakemq.Manager) { m.Management = "Manual" }) // makes only this SET LOG command fail; qm.ini still says Archive
		}
	}
	fixture.hook.after = func(op string, id recovery.SegmentID, _ bool) {
		if op == opMark {
			fixture.changeManager(func(m *fakemq.Manager) { m.Management = "Archive" })
		}
	}
	target := fixture.apply("saved")
	want := strings.Replace(forExtents(100, 109, "archive N done", "mark-archived N done"), "mark-archived 103 done", "mark-archived 103 failed", 1)
	if got := extentOutcomes(target); got != want {
		t.Errorf("actions\n%s\nwant\n%s", got, want)
	}
	for _, a := range target.Actions {
		if a.Outcome == "failed" && !strings.Contains(a.Evidence, "refused") {
			t.Errorf("evidence %q does not mention the refusal", a.Evidence)
		}
	}
	if applyOutcome(target) != record.Partial || slices.Contains(fixture.markedExtents(), 103) || len(fixture.markedExtents()) != 9 {
		t.Errorf("%s, marked extents %v", applyOutcome(target), fixture.markedExtents())
	}
	fixture.hook.before, fixture.hook.after = nil, nil
	// The queue manager's status (ARCHLOG) names only the oldest extent that is waiting
	// to be archived, so the newer ones are marked again. Their existing copies are
	// compared with them, not made again.
	fixture.checkActions(fixture.apply("saved"), forExtents(103, 109, "mark-archived N done"))
	if _, err := os.Stat(fixture.extentPath(103)); err == nil {
		t.Error("the queue manager did not remove the marked extent")
	}
}

// Without the authority to mark extents, the run still copies them, and the next run
// marks them.
func TestMarkArchivedNotAuthorised(t *testing.T) {
	fixture := newArchiveModeFixture(t)
	fixture.hook.before = func(op string, _ recovery.SegmentID) {
		if op == opMark {
			fixture.must(fixture.host.SetBehaviour("runmqsc", fakemq.Refusing))
		}
	}
	fixture.hook.after = func(op string, _ recovery.SegmentID, _ bool) {
		if op == opMark {
			fixture.must(fixture.host.SetBehaviour("runmqsc", ""))
		}
	}
	target := fixture.apply("saved")
	if got, want := extentOutcomes(target), forExtents(100, 109, "archive N done", "mark-archived N failed"); got != want {
		t.Errorf("actions\n%s\nwant\n%s", got, want)
	}
	if applyOutcome(target) != record.Partial || !strings.Contains(allMessages(target), "AMQ8135E") || len(fixture.markedExtents()) != 0 {
		t.Errorf("messages %s; want a partial run with AMQ8135E and no marked extents", allMessages(target))
	}
	fixture.hook.before, fixture.hook.after = nil, nil
	fixture.checkActions(fixture.apply("saved"), forExtents(100, 109, "mark-archived N done"))
}

// An extent that cannot be copied is not marked.
func TestMarkArchivedRequiresCopy(t *testing.T) {
	fixture := newArchiveModeFixture(t)
	fixture.hook.before = func(op string, id recovery.SegmentID) {
		if op == opSave && id.Name == mq.ExtentName(102) {
			fixture.must(os.Truncate(fixture.extentPath(102), 4096)) // it no longer matches the plan
		}
	}
	target := fixture.apply("saved")
	for _, a := range target.Actions {
		// The extent number: "102" for the path .../S0000102.LOG.
		n := strings.TrimLeft(a.Object[len(a.Object)-len("0000102.LOG"):len(a.Object)-len(".LOG")], "0")
		switch {
		// Extent 102 must not be marked, and all actions on older extents must succeed.
		case a.Kind == "mark-archived" && n == "102" && a.Outcome == "done", n != "102" && n < "102" && a.Outcome != "done":
			t.Errorf("%s %s is %s: %s", a.Kind, n, a.Outcome, a.Evidence)
		}
	}
	if slices.Contains(fixture.markedExtents(), 102) {
		t.Error("extent 102 was marked")
	}
}

// If the store cannot be written, no extent is copied or marked, and all 13 extents
// remain.
func TestMarkArchivedWithUnusableStore(t *testing.T) {
	fixture := newArchiveModeFixture(t)
	fixture.must(os.WriteFile(fixture.storeDir, []byte("not a directory"), 0o600))
	target := fixture.apply("saved")
	for _, a := range target.Actions {
		if a.Outcome == "done" {
			t.Errorf("%s %s is done", a.Kind, a.Object)
		}
	}
	if len(fixture.markedExtents()) != 0 || len(fixture.extentNumbers()) != 13 || applyOutcome(target) == record.Done {
		t.Errorf("marked extents %v, existing extents %v, findings %v", fixture.markedExtents(), fixture.extentNumbers(), target.Findings)
	}
}

// A crashed run marked extents 111 to 113 as archived, but not 110. The queue manager
// reports only the oldest waiting extent, so the next run plans to mark them all. As soon
// as 110 is marked, the queue manager removes the others; marking them afterwards is not
// an error.
func TestMarkArchivedAfterExtentIsRemoved(t *testing.T) {
	fixture := newArchiveModeFixture(t)
	fixture.apply("saved")
	fixture.must(os.Remove(fixture.extentPath(111)))
	fixture.must(os.Remove(fixture.extentPath(112)))
	fixture.must(fixture.host.Advance("QM1", 5))
	// Hold both recovery points at extent 110 while the copies are made.
	fixture.changeManager(func(m *fakemq.Manager) { m.Restart, m.Media = 110, 110 })
	fixture.must(fixture.storeCopies(110, 114))
	// Mark 111 to 113 as the crashed run did, and move both recovery points to the
	// current extent.
	fixture.changeManager(func(m *fakemq.Manager) {
		m.Reported = append(m.Reported, 111, 112, 113)
		m.Restart, m.Media = 115, 115
	})
	fixture.checkActions(fixture.apply("saved"), forExtents(110, 114, "mark-archived N done"))
	if got := fixture.extentNumbers(); !slices.Equal(got, []int{115}) {
		t.Errorf("the log directory contains %v", got)
	}
}

// storeCopies stores copies of a range of extents without marking them.
func (s *extentFixture) storeCopies(from, to int) error {
	s.t.Helper()
	runs, err := s.ledger.Runs(s.t.Context(), ledger.Filter{Limit: 1})
	if err != nil {
		return err
	}
	snap := s.takeSnapshot()
	for n := from; n <= to; n++ {
		body, err := os.ReadFile(s.extentPath(n))
		if err != nil {
			return err
		}
		s.storeCopy(snap, runs[0].ID, n, body)
	}
	return nil
}

// A queue manager that removes its own extents does not know about the data backups that
// an operator has recorded with "mqhk note". The extents needed to roll such a backup
// forward are therefore copied while they exist, even if they were already marked as
// archived.
func TestExtentsForDataBackupAreArchived(t *testing.T) {
	for _, test := range []struct {
		management                  string
		lastMarked                  int // the newest extent that is already marked; -1 for none
		wantFirstRun, wantSecondRun string
	}{
		{"Automatic", -1, forExtents(105, 119, "archive N done"), ""},
		{"Archive", 110, forExtents(105, 110, "archive N done") + ", " + forExtents(111, 119, "archive N done", "mark-archived N done"), ""},
	} {
		t.Run(test.management, func(t *testing.T) {
			m := managerWithOlderMediaPoint()
			m.Management = test.management
			for n := m.First; n <= test.lastMarked; n++ {
				m.Reported = append(m.Reported, n)
			}
			fixture := newExtentFixture(t, m)
			_, err := fixture.ledger.AddNote(t.Context(), ledger.Note{Target: "QM1", Kind: ledger.DataBackup, Segment: mq.ExtentName(105), By: "ann"})
			fixture.must(err)
			fixture.checkActions(fixture.apply("fast-startup"), test.wantFirstRun)
			fixture.checkActions(fixture.apply("fast-startup"), test.wantSecondRun)
			for n := 105; n <= 107; n++ { // the queue manager needs none of these
				fixture.must(os.RemoveAll(fixture.extentPath(n))) // marked extents may be gone already
			}
			fixture.checkActions(fixture.apply("conservative"), "")
			fixture.must(os.RemoveAll(fixture.storeDir))
			fixture.must(os.MkdirAll(filepath.Join(fixture.storeDir, "QM1.qm"), 0o700)) // an empty directory: the copies are lost, rather than the store unmounted
			lost := fixture.run(connect.Plan, "fast-startup").Targets[0]
			if !slices.ContainsFunc(lost.Findings, func(f finding.Finding) bool { return f.Code == finding.SegmentMissing }) {
				t.Errorf("no finding about the lost extents: %v", lost.Findings)
			}
		})
	}
}

// A slow apply observes the log again, and does not mark an extent that has changed since it was copied.
func TestMarkArchivedChecksAgain(t *testing.T) {
	fixture := newArchiveModeFixture(t)
	fixture.hook.after = func(op string, id recovery.SegmentID, _ bool) {
		if op == opMark && id.Name == mq.ExtentName(100) {
			fixture.must(os.Chtimes(fixture.extentPath(101), time.Time{}, time.Unix(1e9, 0)))
			fixture.clockOffset.Store(int64(perform.MaxSnapshotAge))
		}
	}
	target := fixture.apply("saved")
	if got := fixture.markedExtents(); !slices.Equal(got, []int{100}) || !hasFinding(target, finding.GuardRefused) {
		t.Errorf("marked %v: %s", got, allMessages(target))
	}
}
