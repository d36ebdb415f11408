package run

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// A queue manager that removes its own extents ignores noted data backups. The extents
// needed to roll such a backup forward are therefore copied while they exist, even if
// they were already marked as archived.
func TestExtentsForDataBackupAreArchived(t *testing.T) {
	for _, c := range []struct {
		management      string
		reported        int // the newest extent that is already marked
		actions, second string
	}{
		{"Automatic", -1, forExtents(105, 119, "archive N done"), ""},
		{"Archive", 110, forExtents(105, 110, "archive N done") + ", " + forExtents(111, 119, "archive N done", "mark-archived N done"), ""},
	} {
		t.Run(c.management, func(t *testing.T) {
			m := mediaOldest()
			m.Management = c.management
			for n := m.First; n <= c.reported; n++ {
				m.Reported = append(m.Reported, n)
			}
			s := newExtentSite(t, m)
			_, err := s.ledger.AddNote(t.Context(), ledger.Note{Target: "QM1", Kind: ledger.DataBackup, Segment: mq.ExtentName(105), By: "ann"})
			s.must(err)
			s.checkActions(s.apply("fast-startup"), c.actions)
			s.checkActions(s.apply("fast-startup"), c.second)
			for n := 105; n <= 107; n++ { // the queue manager needs none of these
				s.must(os.RemoveAll(s.path(n))) // those that were reported may have gone already
			}
			s.checkActions(s.apply("conservative"), "")
			s.must(os.RemoveAll(s.storeDir))
			s.must(os.MkdirAll(filepath.Join(s.storeDir, "QM1.qm"), 0o700)) // lost, not just unmounted
			lost := s.run(connect.Plan, "fast-startup").Targets[0]
			if !slices.ContainsFunc(lost.Findings, func(f finding.Finding) bool { return f.Code == finding.ReceiverLost }) {
				t.Errorf("no finding about the lost extents: %v", lost.Findings)
			}
		})
	}
}
