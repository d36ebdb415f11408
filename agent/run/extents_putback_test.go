package run

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// A reverted queue manager reuses extent names. If such an extent is lost, the old copy
// must not be restored, even if only dry runs saw the revert.
func TestRestoreIgnoresCopyOfRevertedLog(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedSite(t) // 100 to 114 have copies from before the revert
	s.change(func(m *fakemq.Manager) { m.Media, m.Restart = 104, 105 })
	s.run(connect.Plan, "fast-startup") // the ledger sees both points go back
	s.change(func(m *fakemq.Manager) { m.Media, m.Restart = 108, 115 })
	s.must(os.WriteFile(s.path(110), bytes.Repeat([]byte("second life "), 800)[:8192], 0o660))
	s.run(connect.Plan, "fast-startup")
	s.must(os.Remove(s.path(110)))
	o := RestoreOrder{Order: s.options(connect.Apply, "fast-startup"), Target: s.target, Needed: true, For: recovery.Media}
	list, err := Restore(t.Context(), o)
	if body, readErr := os.ReadFile(s.path(110)); readErr == nil {
		t.Errorf("%s from before the revert was restored: %q (%+v, %v)", mq.ExtentName(110), body[:12], list, err)
	}
}

// Every dry run reports a reverted log until one apply has stopped for it. The next apply
// continues, and stores its copies alongside the old ones with the same names.
func TestRevertedLogStopsOneApply(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedSite(t)
	s.change(func(m *fakemq.Manager) { m.Media, m.Restart = 104, 105 })
	checkReverted := func(mode connect.Mode) {
		t.Helper()
		target := s.run(mode, "fast-startup").Targets[0]
		if !strings.Contains(allMessages(target), "point was in") && !strings.Contains(allMessages(target), "had gone back") || len(target.Actions) > 0 {
			t.Errorf("%s: %s", allMessages(target), extentOutcomes(target))
		}
	}
	checkReverted(connect.Plan)
	s.change(func(m *fakemq.Manager) { m.Media, m.Restart = 108, 115 }) // both have caught up
	checkReverted(connect.Plan)
	s.must(os.WriteFile(s.path(103), bytes.Repeat([]byte("second life "), 800)[:8192], 0o660))
	checkReverted(connect.Apply)
	s.checkExtents(100, 120)
	s.checkActions(s.run(connect.Apply, "saved").Targets[0], forExtents(100, 107, "archive N done", "delete N done"))
	s.checkExtents(108, 120)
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
