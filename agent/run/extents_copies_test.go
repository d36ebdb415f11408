package run

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

func TestExtentsWithCopiesAreNotArchivedAgain(t *testing.T) {
	s := newArchivedExtentFixture(t)
	s.checkActions(s.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	s.checkExtents(115, 120)
}

// A queue manager that was reverted to an older state reuses extent names. The copies of
// the old extents must not count as copies of the new ones, which therefore must not be
// deleted or marked as archived.
func TestCopiesOfRevertedLogAreRejected(t *testing.T) {
	skipProcessesIfShort(t)
	for _, management := range []string{"Manual", "Archive"} {
		t.Run(management, func(t *testing.T) {
			s := newArchivedExtentFixture(t)
			s.editQMIni("LogManagement=Manual", "LogManagement="+management)
			s.changeManager(func(m *fakemq.Manager) { m.Management = management })
			newContent := bytes.Repeat([]byte("put back "), 1000)[:8192]
			s.must(os.WriteFile(s.extentPath(105), newContent, 0o660))
			target := s.apply("fast-startup")
			from := 100
			if management == "Archive" { // the older ones were marked, and the queue manager removed them
				from = 105
			}
			s.checkRetained(target, from, "their contents differ")
			if !hasFinding(target, finding.CopyDamaged) {
				t.Errorf("findings %v", target.Findings)
			}
			if management == "Archive" && slices.Contains(s.manager().Reported, 105) {
				t.Errorf("marked extents %v", s.manager().Reported)
			}
		})
	}
}

// A copy of a different size is not accepted, and the store does not overwrite it.
func TestExtentDiffersFromItsCopy(t *testing.T) {
	skipProcessesIfShort(t)
	s := newExtentFixture(t, managerWithOlderMediaPoint())
	runID := s.run(connect.Plan, "fast-startup").Run.ID
	s.storeCopy(s.takeSnapshot(), runID, 105, []byte("of another life"))
	target := s.apply("fast-startup")
	s.checkRetained(target, 105, "same segment with different content")
	if got := s.extentNumbers(); got[0] != 105 {
		t.Errorf("the log directory contains %v", got)
	}
}

// A re-created queue manager has a new QMID. Copies made under the old QMID are ignored,
// and the new extents are archived alongside them.
func TestExtentsOfRecreatedQueueManagerAreArchivedAgain(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedExtentFixture(t)
	before := len(s.manifestsOf(105))
	s.changeManager(func(m *fakemq.Manager) { m.ID = "QM1_2026-11-11_11.11.11" })
	target := s.apply("fast-startup") // the target is known and its recovery points have not moved back
	if applyOutcome(target) == Applied && len(s.manifestsOf(105)) != before+1 {
		t.Errorf("%d copies: %s", len(s.manifestsOf(105)), allMessages(target))
	}
	s.checkActions(target, forExtents(100, 114, "archive N done", "delete N done"))
}

// A run that depends on a corrupt copy stops before deleting anything and marks the copy
// as damaged. The next run archives the extent again.
func TestCorruptCopyStopsDeletes(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedExtentFixture(t)
	s.corruptCopy(105)
	s.checkRetained(s.apply("fast-startup"), 100, "S0000105.LOG requires an intact copy")
	target := s.apply("fast-startup")
	if !strings.Contains(extentOutcomes(target), "archive 105 done, delete 105 done") {
		t.Errorf("actions %s: messages %s", extentOutcomes(target), allMessages(target))
	}
	s.checkExtents(115, 120)
}

// If two stored files are swapped, a run that depends on them stops, and verification
// reports both.
func TestSwappedCopiesStopDeletes(t *testing.T) {
	s := newArchivedExtentFixture(t)
	a, b := s.copyFile(103), s.copyFile(110)
	s.must(os.Rename(a, a+".x"))
	s.must(os.Rename(b, a))
	s.must(os.Rename(a+".x", b))
	s.checkRetained(s.apply("fast-startup"), 100, "S0000103.LOG requires an intact copy")
	var damaged []string
	for c, err := range s.store.List(t.Context(), "QM1") {
		s.must(err)
		if err := s.store.Verify(t.Context(), c); err != nil {
			damaged = append(damaged, c.Segment.Name)
		}
	}
	if got := strings.Join(damaged, " "); got != "S0000103.LOG S0000110.LOG" {
		t.Errorf("damaged copies: %s", got)
	}
}

// A queue manager that was reverted to an older state reuses extent names. If such a new
// extent is lost, the copy of the old one must not be restored in its place, even if only
// dry runs saw the revert.
func TestRestoreIgnoresCopyOfRevertedLog(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedExtentFixture(t) // 100 to 114 have copies from before the revert
	s.changeManager(func(m *fakemq.Manager) { m.Media, m.Restart = 104, 105 })
	s.run(connect.Plan, "fast-startup") // the ledger sees both points go back
	s.changeManager(func(m *fakemq.Manager) { m.Media, m.Restart = 108, 115 })
	s.must(os.WriteFile(s.extentPath(110), bytes.Repeat([]byte("second life "), 800)[:8192], 0o660))
	s.run(connect.Plan, "fast-startup")
	s.must(os.Remove(s.extentPath(110)))
	opts := restore.Options{Env: s.options(connect.Apply, "fast-startup").Env(), Target: s.target, Needed: true, For: recovery.Media}
	results, err := restore.Run(t.Context(), opts)
	if body, readErr := os.ReadFile(s.extentPath(110)); readErr == nil {
		t.Errorf("%s from before the revert was restored: %q (%+v, %v)", mq.ExtentName(110), body[:12], results, err)
	}
}

// After the log is reverted to an older state, every dry run reports it, and the first
// apply stops without any action. The next apply proceeds, and stores its copies
// alongside the old ones with the same names.
func TestRevertedLogStopsOneApply(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedExtentFixture(t)
	s.changeManager(func(m *fakemq.Manager) { m.Media, m.Restart = 104, 105 })
	checkReverted := func(mode connect.Mode) {
		t.Helper()
		target := s.run(mode, "fast-startup").Targets[0]
		if !strings.Contains(allMessages(target), "point was in") && !strings.Contains(allMessages(target), "had moved back") || len(target.Actions) > 0 {
			t.Errorf("messages %s: actions %s", allMessages(target), extentOutcomes(target))
		}
	}
	checkReverted(connect.Plan)
	s.changeManager(func(m *fakemq.Manager) { m.Media, m.Restart = 108, 115 }) // both have caught up
	checkReverted(connect.Plan)
	s.must(os.WriteFile(s.extentPath(103), bytes.Repeat([]byte("second life "), 800)[:8192], 0o660))
	checkReverted(connect.Apply)
	s.checkExtents(100, 120)
	s.checkActions(s.run(connect.Apply, "saved").Targets[0], forExtents(100, 107, "archive N done", "delete N done"))
	s.checkExtents(108, 120)
	// Count the copies of extent 103. The incarnation of a copy made after a revert has a
	// "life" field.
	copiesByRevert := map[bool]int{}
	for c, err := range s.store.List(t.Context(), s.target.Name) {
		s.must(err)
		if c.Segment.Name == mq.ExtentName(103) {
			copiesByRevert[strings.Contains(c.Incarnation, "; life=")]++
		}
	}
	if copiesByRevert[false] != 1 || copiesByRevert[true] != 1 {
		t.Errorf("copies of %s from before (false) and after (true) the revert: %v", mq.ExtentName(103), copiesByRevert)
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
	s := newArchivedExtentFixture(t)
	s.setNewLogStart()
	body, err := os.ReadFile(s.extentPath(110))
	s.must(err)
	s.storeCopy(s.takeSnapshot(), "earlier", 110, body)
	s.must(os.Remove(s.extentPath(110)))
	results, err := s.restoreFor(connect.Apply, anyRecovery, "S0000109.LOG..S0000110.LOG")
	if got := formatRestored(results); err != nil || got != "110 done, 109 skipped" {
		t.Errorf("got %s, error %v", got, err)
	}
}

// A copy that was made under another QMID is restored only if the operator selects it by
// checksum, as NAME@CHECKSUM.
func TestRestoreFromOtherLogNeedsChecksum(t *testing.T) {
	s := newArchivedExtentFixture(t)
	checksum := s.extentChecksums(110, 110)[110]
	s.changeManager(func(m *fakemq.Manager) { m.ID = "QM1_2026-05-11_11.11.11" })
	s.must(os.Remove(s.extentPath(110)))
	for _, argument := range []string{"S0000110.LOG", "S0000109.LOG..S0000111.LOG"} {
		if _, err := s.restoreFor(connect.Apply, anyRecovery, argument); !errors.Is(err, restore.ErrOtherLog) {
			t.Errorf("%s: error %v", argument, err)
		}
	}
	results, err := s.restoreFor(connect.Apply, anyRecovery, "S0000110.LOG@"+checksum[:12])
	if got := formatRestored(results); err != nil || got != "110 done" {
		t.Errorf("got %s, error %v", got, err)
	}
	s.must(errors.Join(os.Remove(s.extentPath(110)), os.Remove(s.extentPath(111))))
	results, err = s.restoreFor(connect.Apply, anyRecovery, "S0000110.LOG@"+checksum+"..S0000111.LOG")
	if got := formatRestored(results); err != nil || got != "111 done, 110 done" {
		t.Errorf("range: %s, %v", got, err)
	}
}

func TestDamagedCopyIsReplacedAfterRestart(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedExtentFixture(t)
	s.corruptCopy(105)
	s.apply("fast-startup") // marks the copy as damaged
	s.setNewLogStart()
	s.apply("fast-startup")
	if results := s.manifestsOf(105); len(results) != 1 || results[0].Damage != nil {
		t.Errorf("manifests: %+v", results)
	}
}

// Extents that differ from their copies could mean that the log was reset, but a reset
// requires a restart. Without one, the extents are taken to be damaged and the copies
// remain valid.
func TestDamagedExtentsAreNotALogReset(t *testing.T) {
	s := newExtentFixture(t, managerWithOlderMediaPoint())
	s.setNewLogStart() // so that it reports a log start
	runID, snap := s.run(connect.Plan, "fast-startup").Run.ID, s.takeSnapshot()
	for _, n := range []int{110, 111} {
		body, err := os.ReadFile(s.extentPath(n))
		s.must(err)
		s.storeCopy(snap, runID, n, body)
		s.must(os.WriteFile(s.extentPath(n), make([]byte, len(body)), 0o600))
	}
	s.checkRetained(s.apply("fast-startup"), 100, "has not restarted")
	s.must(errors.Join(os.Remove(s.extentPath(110)), os.Remove(s.extentPath(111))))
	results, err := s.restoreFor(connect.Apply, anyRecovery, "S0000110.LOG..S0000111.LOG")
	if got := formatRestored(results); err != nil || got != "111 done, 110 done" {
		t.Errorf("got %s, error %v", got, err)
	}
}
