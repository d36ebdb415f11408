package multi

import (
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/plugins"
)

// The writer can delete exactly the extents that an observation over the same connection
// finds eligible.
func TestObserveThenRemove(t *testing.T) {
	forEachFSUnlessShort(t, defaultManager(), func(t *testing.T, s *fixture) {
		target := mq.Target{Name: s.name, Platform: mq.Multiplatforms}
		reader, err := s.dialer.Reader(t.Context())
		s.must(err)
		facts, err := multi.ReadExtents(t.Context(), reader, target)
		s.must(err)
		for _, f := range facts.Inventory.Open {
			if f.Severity == finding.Critical {
				t.Errorf("%s: %s", f.Code, f.Text)
			}
		}
		if facts.Log.Directory != s.log || facts.Log.Type != multi.Linear || facts.Log.Management != multi.Manual || facts.Log.Size == 0 {
			t.Errorf("%+v", facts.Log)
		}
		rule := recovery.Promise{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}
		decision := recovery.Decide([]recovery.Inventory{facts.Inventory}, rule)
		w := s.gatedWriter()
		deleted := 0
		for _, manager := range decision.Managers {
			for i, segment := range manager.Inventory.Segments {
				if !manager.Verdicts[i].Kind.Goes() {
					continue
				}
				if _, state, err := w.Remove(t.Context(), connect.Removal{Segment: segment.ID, Fingerprint: segment.Fingerprint}); state != plugins.Done {
					t.Errorf("%s: %v", segment.ID, err)
				}
				deleted++
			}
		}
		if names := s.names(); deleted != 12 || len(names) != 19 || names[0] != "S0000112.LOG" {
			t.Errorf("%d deleted, remaining: %q", deleted, names)
		}
	})
}

// No extent is eligible if the queue manager manages its log or is not running here.
func TestObserveFindsNothingEligible(t *testing.T) {
	for name, m := range map[string]fakemq.Manager{
		"automatic": {Management: "Automatic"}, "archive": {Management: "Archive"}, "circular": {LogType: "CIRCULAR"},
		"ended": {Ended: true}, "standby": {Status: "Running as standby", Ended: true},
	} {
		if testing.Short() && name != "automatic" && name != "standby" {
			continue
		}
		m.Name, m.First, m.Current, m.Restart, m.Media = "QM1", 100, 130, 112, 120
		s := newFixture(t, m)
		reader, err := s.dialer.Reader(t.Context())
		s.must(err)
		facts, err := multi.ReadExtents(t.Context(), reader, mq.Target{Name: s.name, Platform: mq.Multiplatforms})
		s.must(err)
		rule := recovery.Promise{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}
		for _, manager := range recovery.Decide([]recovery.Inventory{facts.Inventory}, rule).Managers {
			for i, v := range manager.Verdicts {
				if v.Kind.Goes() {
					t.Errorf("%s: %s is eligible", name, manager.Inventory.Segments[i].ID)
				}
			}
		}
	}
}
