package registry

import (
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// A plugin file that is executable but not readable cannot be hashed, so it is listed as
// broken and cannot be added to the lock file.
func TestUnreadablePlugin(t *testing.T) {
	if testrun.RepeatWithoutPrivileges(t) {
		return
	}
	fx := newFixture(t)
	fx.must(writeScriptWithMode(fx.path("fdc"), 0o111))
	if e := fx.listEntry("fdc"); e.State != Broken || e.SHA256 != "" {
		t.Errorf("listed as %+v, want state Broken and no hash", e)
	}
	fx.assertRefused(fx.lockError("fdc"), Broken)
}
