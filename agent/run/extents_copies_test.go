package run

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// A queue manager that was reverted to an older state reuses extent names. Here extent
// 105 has new content, so the existing copy must not count as its copy. With
// LogManagement=Manual, mqhk must not delete the extent. With LogManagement=Archive, it
// must not mark the extent as archived, which would let the queue manager remove it.
func TestCopiesOfRevertedLogAreRejected(t *testing.T) {
	for _, management := range []string{"Manual", "Archive"} {
		t.Run(management, func(t *testing.T) {
			fixture := newArchivedExtentFixture(t)
			fixture.editQMIni("LogManagement=Manual", "LogManagement="+management)
			fixture.changeManager(func(m *fakemq.Manager) { m.Management = management })
			newContent := bytes.Repeat([]byte("reverted "), 1000)[:8192]
			fixture.must(os.WriteFile(fixture.extentPath(105), newContent, 0o660))
			target := fixture.apply("fast-startup")
			fixture.checkRetained(target, 105, "differs from the archived copy")
			fixture.checkExtents(105, 120) // the older ones match their copies
			if !hasFinding(target, finding.SegmentDamaged) {
				t.Errorf("findings %v, want ExtentDamaged", target.Findings)
			}
			if management == "Archive" && slices.Contains(fixture.manager().Reported, 105) { // Reported lists the marked extents
				t.Errorf("marked extents %v include 105", fixture.manager().Reported)
			}
		})
	}
}

// If the store already has a copy of an extent with a different size, that copy is not
// accepted, and the store does not overwrite it. The extent is retained.
func TestExtentDiffersFromItsCopy(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	runID := fixture.run(connect.Plan, "fast-startup").Run.ID
	fixture.storeCopy(fixture.takeSnapshot(), runID, 105, []byte("of another log"))
	target := fixture.apply("fast-startup")
	fixture.checkRetained(target, 105, "same segment with different content")
	if got := fixture.extentNumbers(); got[0] != 105 {
		t.Errorf("the log directory contains %v, want 105 as the oldest extent", got)
	}
}

// A re-created queue manager has a new identifier (QMID). Copies made under the old QMID
// are ignored, and the new extents are archived alongside them.
func TestExtentsOfRecreatedQueueManagerAreArchivedAgain(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	before := len(fixture.manifestsOf(105))
	fixture.changeManager(func(m *fakemq.Manager) { m.ID = "QM1_2026-11-11_11.11.11" })
	target := fixture.apply("fast-startup") // this is not a revert: the recovery points have not moved back
	if applyOutcome(target) == record.Done && len(fixture.manifestsOf(105)) != before+1 {
		t.Errorf("extent 105 has %d copies, want one more than before: %s", len(fixture.manifestsOf(105)), allMessages(target))
	}
	fixture.checkActions(target, forExtents(100, 114, "archive N done", "delete N done"))
}

// If the files of two copies are swapped, a run that depends on them stops, and
// verification reports both copies as damaged.
func TestSwappedCopiesStopDeletes(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	a, b := fixture.copyPath(103), fixture.copyPath(110)
	fixture.must(os.Rename(a, a+".x"))
	fixture.must(os.Rename(b, a))
	fixture.must(os.Rename(a+".x", b))
	fixture.checkRetained(fixture.apply("fast-startup"), 100, "S0000103.LOG requires an intact copy")
	var damaged []string
	for c, err := range fixture.store.List(t.Context(), "QM1") {
		fixture.must(err)
		if err := fixture.store.Verify(t.Context(), c); err != nil {
			damaged = append(damaged, c.Segment.Name)
		}
	}
	if got := strings.Join(damaged, " "); got != "S0000103.LOG S0000110.LOG" {
		t.Errorf("damaged copies: %s, want those of extents 103 and 110", got)
	}
}

// setNewLogStart makes the queue manager report a new log start time and position, as it
// does after a restart.
func (s *extentFixture) setNewLogStart() {
	s.changeManager(func(m *fakemq.Manager) { m.LogStart = "LOGSTRDA(2026-05-02) LOGSTRTI(08:00:00) LOGSTRL(<0:0:9:0>)" })
}

// Earlier versions of mqhk archived an extent again after each restart, so a store may
// have two copies of the same extent. A restore treats them as one.
func TestRestoreMergesCopiesOfOneLog(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	fixture.setNewLogStart()
	body, err := os.ReadFile(fixture.extentPath(110))
	fixture.must(err)
	fixture.storeCopy(fixture.takeSnapshot(), "earlier", 110, body)
	fixture.must(os.Remove(fixture.extentPath(110)))
	results, err := fixture.restoreFor(connect.Apply, anyRecovery, "S0000109.LOG..S0000111.LOG")
	if got := formatRestored(results); err != nil || got != "111 skipped, 110 done, 109 skipped" {
		t.Errorf("restored %s, error %v; want only 110 done", got, err)
	}
}

// A copy that was made under another QMID is restored only if the operator selects it by
// checksum, as NAME@CHECKSUM.
func TestRestoreFromOtherLogNeedsChecksum(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	checksum := fixture.extentChecksums(110, 110)[110]
	fixture.changeManager(func(m *fakemq.Manager) { m.ID = "QM1_2026-05-11_11.11.11" })
	fixture.must(os.Remove(fixture.extentPath(110)))
	for _, argument := range []string{"S0000110.LOG", "S0000109.LOG..S0000111.LOG"} {
		if _, err := fixture.restoreFor(connect.Apply, anyRecovery, argument); !errors.Is(err, restore.ErrOtherLog) {
			t.Errorf("restoring %s: error %v, want ErrOtherLog", argument, err)
		}
	}
	results, err := fixture.restoreFor(connect.Apply, anyRecovery, "S0000110.LOG@"+checksum[:12])
	if got := formatRestored(results); err != nil || got != "110 done" {
		t.Errorf("restored %s, error %v; want 110 done", got, err)
	}
	fixture.must(errors.Join(os.Remove(fixture.extentPath(110)), os.Remove(fixture.extentPath(111))))
	results, err = fixture.restoreFor(connect.Apply, anyRecovery, "S0000110.LOG@"+checksum+"..S0000111.LOG")
	if got := formatRestored(results); err != nil || got != "111 done, 110 done" {
		t.Errorf("restoring a range: %s, error %v; want 111 done, 110 done", got, err)
	}
}

// A damaged copy is replaced, not duplicated, even if the queue manager has restarted
// since the copy was made.
func TestDamagedCopyIsReplacedAfterRestart(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	fixture.corruptExtentCopy(105)
	fixture.apply("fast-startup") // flags the copy as damaged
	fixture.setNewLogStart()
	fixture.apply("fast-startup")
	if results := fixture.manifestsOf(105); len(results) != 1 || results[0].Damage != nil {
		t.Errorf("manifests of extent 105: %+v, want one without damage", results)
	}
}

// If several extents differ from their copies, the log may have been reset, that is,
// replaced by a new log with the same extent names. But a reset requires a restart of the
// queue manager. Without a restart, the extents are taken to be damaged and the copies
// remain valid.
func TestDamagedExtentsAreNotALogReset(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.setNewLogStart() // the agent needs a log start time to tell that there was no restart
	runID, snap := fixture.run(connect.Plan, "fast-startup").Run.ID, fixture.takeSnapshot()
	for _, n := range []int{110, 111} {
		body, err := os.ReadFile(fixture.extentPath(n))
		fixture.must(err)
		fixture.storeCopy(snap, runID, n, body)
		body[0]++
		fixture.must(os.WriteFile(fixture.extentPath(n), body, 0o600))
	}
	fixture.checkRetained(fixture.apply("fast-startup"), 100, "it is damaged")
	fixture.must(errors.Join(os.Remove(fixture.extentPath(110)), os.Remove(fixture.extentPath(111))))
	results, err := fixture.restoreFor(connect.Apply, anyRecovery, "S0000110.LOG..S0000111.LOG")
	if got := formatRestored(results); err != nil || got != "111 done, 110 done" {
		t.Errorf("restored %s, error %v; want 111 done, 110 done", got, err)
	}
}

// Needed copies are found on both sides of the wrap of the extent numbers.
func TestCopiesAcrossWrap(t *testing.T) {
	m := managerWithOlderMediaPoint()
	m.First, m.Media, m.Restart, m.Current = 9999998, 9999998, 2, 3
	fixture := newExtentFixture(t, m)
	fixture.apply("fast-startup")
	if totals := fixture.run(connect.Plan, "fast-startup").Totals; totals.Archived != 4 || totals.Lost != 0 {
		t.Errorf("got %+v, want 4 archived extents", totals)
	}
}

// A disk fault can zero an extent without changing its size or time.
func TestExtentZeroedAfterPlanningIsNotArchived(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	path := fixture.extentPath(100)
	info, err := os.Stat(path)
	fixture.must(err)
	fixture.hook.before = func(op string, id recovery.SegmentID) {
		if op == opSave && id.Name == info.Name() {
			fixture.must(os.WriteFile(path, make([]byte, info.Size()), 0o600))
			fixture.must(os.Chtimes(path, time.Time{}, info.ModTime()))
		}
	}
	fixture.checkRetained(fixture.apply("fast-startup"), 100, "so it is not archived")
}
