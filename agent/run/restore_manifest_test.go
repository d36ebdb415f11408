package run

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins"
)

// An unreadable manifest blocks deletion but not a restore.
func TestUnreadableManifest(t *testing.T) {
	s, _, vault := newEmptiedSite(t)
	s.must(os.WriteFile(filepath.Join(vault, "ORDERS.qm", "QMORDERS.AMQA000777.20200101000000.F2AD45EC8F977025.json"), []byte("{"), 0o600))
	list, err := s.restore(connect.Apply, true)
	if err != nil || len(list) == 0 {
		t.Fatalf("%d restored, %v", len(list), err)
	}
	for _, result := range list {
		if result.State != plugins.Done {
			t.Errorf("%s: %s, %s", result.Segment, result.State, result.Evidence)
		}
	}
	before := len(s.receivers())
	if rec := s.run(connect.Apply, "aggressive"); !hasFinding(rec.Targets[0], finding.StoreUnreadable) || len(s.receivers()) != before {
		t.Errorf("%v", rec.Targets[0].Findings)
	}
}
