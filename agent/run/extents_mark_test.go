package run

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// newArchiveModeFixture returns a fixture with LogManagement=Archive. In this mode the
// queue manager removes an extent only after it has been marked as archived with SET LOG
// ARCHIVED. The log has extents 100 to 110, one old extent kept for reuse and two
// preformatted ones.
func newArchiveModeFixture(t *testing.T) *extentFixture {
	t.Helper()
	s := newExtentFixture(t, fakemq.Manager{Name: "QM1", Management: "Archive", First: 100, Current: 110, Restart: 106, Media: 104, Reuse: []int{98}})
	for _, number := range []int{111, 112} {
		s.must(os.WriteFile(s.extentPath(number), make([]byte, 8192), 0o600))
	}
	return s
}

// markedExtents returns the extents that were marked as archived, in order.
func (s *extentFixture) markedExtents() []int {
	s.t.Helper()
	return s.manager().Reported
}

// With LogManagement=Archive, each extent that is waiting to be archived is copied and
// then marked as archived, exactly once. The queue manager deletes the extents, not mqhk.
func TestMarkArchived(t *testing.T) {
	s := newArchiveModeFixture(t)
	s.hook.before = func(op string, id recovery.SegmentID) {
		_, number, _ := mq.ParseExtent(id.Name)
		switch content := s.extentChecksums(number, number)[number]; {
		case op == opRemove:
			t.Errorf("%s is unlinked", id)
		case op == opMark && (content == "" || s.copyChecksums()[id.Name] != content):
			t.Errorf("%s is marked before its copy is complete", id)
		}
	}
	s.checkActions(s.apply("conservative"), "") // this policy has no store
	s.checkActions(s.apply("saved"), forExtents(100, 109, "archive N done", "mark-archived N done"))
	if want := []int{100, 101, 102, 103, 104, 105, 106, 107, 108, 109}; !slices.Equal(s.markedExtents(), want) {
		t.Errorf("marked extents %v", s.markedExtents())
	}
	if got, want := s.extentNumbers(), []int{104, 105, 106, 107, 108, 109, 110, 111, 112}; !slices.Equal(got, want) {
		t.Errorf("the log directory contains %v", got)
	}
	s.checkActions(s.apply("saved"), "")
	for _, number := range []int{111, 112} { // the queue manager begins to write them
		s.must(os.Remove(s.extentPath(number)))
	}
	s.must(s.host.Advance("QM1", 2))
	s.checkActions(s.apply("fast-startup"), forExtents(110, 111, "archive N done", "mark-archived N done"))
}

// Extents can be marked in any order, so one failure does not stop the others.
func TestMarkArchivedContinuesAfterFailure(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchiveModeFixture(t)
	s.hook.before = func(op string, id recovery.SegmentID) {
		if op == opMark && id.Name == mq.ExtentName(103) {
			s.changeManager(func(m *fakemq.Manager) { m.Management = "Manual" }) // fails this command only; qm.ini still says Archive
		}
	}
	s.hook.after = func(op string, id recovery.SegmentID, _ bool) {
		if op == opMark {
			s.changeManager(func(m *fakemq.Manager) { m.Management = "Archive" })
		}
	}
	target := s.apply("saved")
	want := strings.Replace(forExtents(100, 109, "archive N done", "mark-archived N done"), "mark-archived 103 done", "mark-archived 103 failed", 1)
	if got := extentOutcomes(target); got != want {
		t.Errorf("actions\n%s\nwant\n%s", got, want)
	}
	for _, a := range target.Actions {
		if a.Outcome == "failed" && !strings.Contains(a.Evidence, "refused") {
			t.Errorf("evidence %q", a.Evidence)
		}
	}
	if applyOutcome(target) != Partial || slices.Contains(s.markedExtents(), 103) || len(s.markedExtents()) != 9 {
		t.Errorf("%s, marked extents %v", applyOutcome(target), s.markedExtents())
	}
	s.hook.before, s.hook.after = nil, nil
	// The queue manager's status (ARCHLOG) names only the oldest extent that is waiting
	// to be archived, so the newer ones are marked again. Their existing copies are
	// compared with them, not made again.
	s.checkActions(s.apply("saved"), forExtents(103, 109, "mark-archived N done"))
	if _, err := os.Stat(s.extentPath(103)); err == nil {
		t.Error("the queue manager did not remove the marked extent")
	}
}

// Without the authority to mark extents, the run still copies them, and the next run
// marks them.
func TestMarkArchivedNotAuthorised(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchiveModeFixture(t)
	s.hook.before = func(op string, _ recovery.SegmentID) {
		if op == opMark {
			s.must(s.host.SetBehaviour("runmqsc", fakemq.Refusing))
		}
	}
	s.hook.after = func(op string, _ recovery.SegmentID, _ bool) {
		if op == opMark {
			s.must(s.host.SetBehaviour("runmqsc", ""))
		}
	}
	target := s.apply("saved")
	if got, want := extentOutcomes(target), forExtents(100, 109, "archive N done", "mark-archived N failed"); got != want {
		t.Errorf("actions\n%s\nwant\n%s", got, want)
	}
	if applyOutcome(target) != Partial || !strings.Contains(allMessages(target), "AMQ8135E") || len(s.markedExtents()) != 0 {
		t.Errorf("messages %s", allMessages(target))
	}
	s.hook.before, s.hook.after = nil, nil
	s.checkActions(s.apply("saved"), forExtents(100, 109, "mark-archived N done"))
}

// An extent that cannot be copied is not marked.
func TestMarkArchivedRequiresCopy(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchiveModeFixture(t)
	s.hook.before = func(op string, id recovery.SegmentID) {
		if op == opSave && id.Name == mq.ExtentName(102) {
			s.must(os.Truncate(s.extentPath(102), 4096)) // it no longer matches the plan
		}
	}
	target := s.apply("saved")
	for _, a := range target.Actions {
		// The extent number, taken from the path .../Snnnnnnn.LOG.
		n := strings.TrimLeft(a.Object[len(a.Object)-11:len(a.Object)-4], "0")
		switch {
		case a.Kind == "mark-archived" && n == "102" && a.Outcome == "done", n != "102" && n < "102" && a.Outcome != "done":
			t.Errorf("%s %s is %s: %s", a.Kind, n, a.Outcome, a.Evidence)
		}
	}
	if slices.Contains(s.markedExtents(), 102) {
		t.Error("extent 102 was marked")
	}
}

func TestMarkArchivedWithUnusableStore(t *testing.T) {
	s := newArchiveModeFixture(t)
	s.must(os.WriteFile(s.storeDir, []byte("not a directory"), 0o600))
	target := s.apply("saved")
	for _, a := range target.Actions {
		if a.Outcome == "done" {
			t.Errorf("%s %s is done", a.Kind, a.Object)
		}
	}
	if len(s.markedExtents()) != 0 || len(s.extentNumbers()) != 13 || applyOutcome(target) == Applied {
		t.Errorf("marked extents %v, existing extents %v, findings %v", s.markedExtents(), s.extentNumbers(), target.Findings)
	}
}

// Marking lets the queue manager delete an extent, so the extents that another policy
// retains must not be marked.
func TestMarkArchivedRespectsOtherPolicies(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchiveModeFixture(t)
	rule := recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.HoldUnsaved}
	s.constraints = func(mq.Target) []Constraint { return []Constraint{{Policy: "nightly", Rule: rule}} }
	rule.KeepNewest = 3
	target := s.apply("fast-startup")
	if !hasFinding(target, finding.GuardRefused) || !strings.Contains(allMessages(target), "policy nightly") || len(s.markedExtents()) != 0 || len(s.copyChecksums()) != 0 {
		t.Errorf("%s, marked extents %v", allMessages(target), s.markedExtents())
	}
	rule.KeepNewest = 0 // its unsaved setting does not prevent marking
	s.checkActions(s.apply("fast-startup"), forExtents(100, 109, "archive N done", "mark-archived N done"))
}

// A crashed run marked extents 111 to 113 as archived, but not 110. The queue manager
// reports only the oldest waiting extent, so the next run plans to mark them all. As soon
// as 110 is marked, the queue manager removes the others; marking them afterwards is not
// an error.
func TestMarkArchivedAfterExtentIsRemoved(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchiveModeFixture(t)
	s.apply("saved")
	s.must(os.Remove(s.extentPath(111)))
	s.must(os.Remove(s.extentPath(112)))
	s.must(s.host.Advance("QM1", 5))
	s.changeManager(func(m *fakemq.Manager) { m.Restart, m.Media = 110, 110 })
	s.must(s.storeCopies(110, 114))
	s.changeManager(func(m *fakemq.Manager) {
		m.Reported = append(m.Reported, 111, 112, 113)
		m.Restart, m.Media = 115, 115
	})
	s.checkActions(s.apply("saved"), forExtents(110, 114, "mark-archived N done"))
	if got := s.extentNumbers(); !slices.Equal(got, []int{115}) {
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
		lastMarked                  int // the newest extent that is already marked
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
			s := newExtentFixture(t, m)
			_, err := s.ledger.AddNote(t.Context(), ledger.Note{Target: "QM1", Kind: ledger.DataBackup, Segment: mq.ExtentName(105), By: "ann"})
			s.must(err)
			s.checkActions(s.apply("fast-startup"), test.wantFirstRun)
			s.checkActions(s.apply("fast-startup"), test.wantSecondRun)
			for n := 105; n <= 107; n++ { // the queue manager needs none of these
				s.must(os.RemoveAll(s.extentPath(n))) // marked extents may be gone already
			}
			s.checkActions(s.apply("conservative"), "")
			s.must(os.RemoveAll(s.storeDir))
			s.must(os.MkdirAll(filepath.Join(s.storeDir, "QM1.qm"), 0o700)) // an empty directory: the copies are lost, rather than the store unmounted
			lost := s.run(connect.Plan, "fast-startup").Targets[0]
			if !slices.ContainsFunc(lost.Findings, func(f finding.Finding) bool { return f.Code == finding.ExtentMissing }) {
				t.Errorf("no finding about the lost extents: %v", lost.Findings)
			}
		})
	}
}
