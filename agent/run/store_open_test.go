package run

import (
	"os"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
)

// A store that other users can access is reported as a problem of the store, with the
// remedy, and not as missing data from the target.
func TestStoreWithOpenPermissions(t *testing.T) {
	s := newExtentSite(t, mediaOldest())
	s.apply("fast-startup")
	s.must(os.Chmod(s.storeDir, 0o755))
	target := s.run(connect.Plan, "fast-startup").Targets[0]
	message := ""
	for _, f := range target.Findings {
		switch f.Code {
		case finding.StoreUnreadable:
			message = f.Text
		case finding.FactsUnreadable:
			t.Errorf("reported as a problem of the target: %s", f.Text)
		}
	}
	if !strings.Contains(message, "vault") || !strings.Contains(message, "make it 0700") || len(target.Actions) != 0 {
		t.Errorf("%q, actions %s", message, extentOutcomes(target))
	}
	s.must(os.Chmod(s.storeDir, 0o700))
	if target := s.run(connect.Plan, "fast-startup").Targets[0]; hasCriticalFinding(target) {
		t.Errorf("findings %v", target.Findings)
	}
}
