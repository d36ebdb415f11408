package run

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

func (s *extentSite) takeSnapshot() Snapshot {
	s.t.Helper()
	r := newRunner(s.options(connect.Plan, "saved"))
	var seen Snapshot
	s.must(r.Observe(s.t.Context(), s.target, func(o *QueryCache) {
		var err error
		seen, err = Take(s.t.Context(), o.View(), s.target, platform.Retention{})
		s.must(err)
	}))
	return seen
}

// storeCopy stores content as the copy of an extent, made by the given run.
func (s *extentSite) storeCopy(seen Snapshot, runID string, number int, content []byte) {
	s.t.Helper()
	segment, ok := seen.Segment(recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(number)})
	if !ok {
		s.t.Fatalf("%d is not there", number)
	}
	facts := seen.Segments[segment.ID].Facts
	facts.Bytes, facts.Run = int64(len(content)), runID
	_, err := s.store.Put(s.t.Context(), segment, facts, bytes.NewReader(content))
	s.must(err)
}

// newArchivedSite returns a site whose extents before the restart point already have
// copies.
func newArchivedSite(t *testing.T) *extentSite {
	t.Helper()
	s := newExtentSite(t, mediaOldest())
	by := s.run(connect.Plan, "fast-startup").Run.ID
	seen := s.takeSnapshot()
	for n := 100; n < 115; n++ {
		body, err := os.ReadFile(s.path(n))
		s.must(err)
		s.storeCopy(seen, by, n, body)
	}
	return s
}

// checkRetained checks that a run deleted nothing from an extent onwards, and that its
// messages contain want.
func (s *extentSite) checkRetained(target record.Target, from int, want string) {
	s.t.Helper()
	if !strings.Contains(allMessages(target), want) || taskOutcome(target, false) == Applied {
		s.t.Errorf("messages do not contain %q: %s", want, allMessages(target))
	}
	if got := s.extentChecksums(from, 120); len(got) != 120-from+1 {
		s.t.Errorf("%d extents remain from %d onwards", len(got), from)
	}
}

func TestExtentsWithCopiesAreNotArchivedAgain(t *testing.T) {
	s := newArchivedSite(t)
	s.checkActions(s.apply("fast-startup"), forExtents(100, 114, "delete N done"))
	s.checkExtents(115, 120)
}

// A reverted queue manager reuses extent names. Copies of the old extents must not let
// the new ones be deleted or marked as archived.
func TestCopiesOfRevertedLogAreRejected(t *testing.T) {
	skipProcessesIfShort(t)
	for _, management := range []string{"Manual", "Archive"} {
		t.Run(management, func(t *testing.T) {
			s := newArchivedSite(t)
			s.editQMIni("LogManagement=Manual", "LogManagement="+management)
			s.change(func(m *fakemq.Manager) { m.Management = management })
			other := bytes.Repeat([]byte("put back "), 1000)[:8192]
			s.must(os.WriteFile(s.path(105), other, 0o660))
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
				t.Errorf("reported %v", s.manager().Reported)
			}
		})
	}
}

// A copy of a different size is not accepted, and the store does not overwrite it.
func TestExtentDiffersFromItsCopy(t *testing.T) {
	skipProcessesIfShort(t)
	s := newExtentSite(t, mediaOldest())
	by := s.run(connect.Plan, "fast-startup").Run.ID
	s.storeCopy(s.takeSnapshot(), by, 105, []byte("of another life"))
	target := s.apply("fast-startup")
	s.checkRetained(target, 105, "another content of the same segment")
	if got := s.extentNumbers(); got[0] != 105 {
		t.Errorf("%v are there", got)
	}
}

// A copy from another incarnation is ignored, and the extent is archived alongside it.
func TestExtentOfAnotherIncarnation(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedSite(t)
	before := len(s.manifestsOf(105))
	s.change(func(m *fakemq.Manager) { m.ID = "QM1_2026-11-11_11.11.11" })
	target := s.apply("fast-startup") // the target is known and its recovery points have not moved back
	if taskOutcome(target, false) == Applied && len(s.manifestsOf(105)) != before+1 {
		t.Errorf("%d copies: %s", len(s.manifestsOf(105)), allMessages(target))
	}
	s.checkActions(target, forExtents(100, 114, "archive N done", "delete N done"))
}

// A run that depends on a corrupt copy stops before deleting anything and marks the copy.
// The next run archives the extent again.
func TestCorruptCopyStopsDeletes(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedSite(t)
	s.corruptCopy(105)
	s.checkRetained(s.apply("fast-startup"), 100, "S0000105.LOG requires an intact copy")
	target := s.apply("fast-startup")
	if !strings.Contains(extentOutcomes(target), "archive 105 done, delete 105 done") {
		t.Errorf("%s: %s", extentOutcomes(target), allMessages(target))
	}
	s.checkExtents(115, 120)
}

// If two stored files are swapped, a run that depends on them stops, and verification
// reports both.
func TestSwappedCopiesStopDeletes(t *testing.T) {
	s := newArchivedSite(t)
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
