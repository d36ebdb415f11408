//go:build unix

package registry

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/policies"
)

// otherUID is a user ID that does not exist.
const otherUID = 1234567

// The plugin file, the lock file, their parents and any links on the way must belong to
// root or the current user.
func TestForeignOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("chown needs root; package acl tests the rule")
	}
	fx := newFixture(t)
	target := filepath.Join(t.TempDir(), "fdc-1.0")
	fx.writeScript(target, "fdc", "1.0")
	fx.must(os.Symlink(target, fx.path("fdc")))
	fx.mustLock("fdc")
	fx.must(fx.startAndStop("fdc"))
	lockFile := filepath.Join(fx.Config, policies.LockName)
	for path, affectsLockFile := range map[string]bool{
		target: false, fx.path("fdc"): false, filepath.Dir(target): false, fx.Settings.Directory: false, filepath.Dir(fx.Settings.Directory): false,
		lockFile: true, fx.Config: true, filepath.Dir(fx.Config): true,
	} {
		fx.must(os.Lchown(path, otherUID, -1))
		if affectsLockFile {
			fx.assertLockFileRejected(path + " belongs to user #1234567")
		} else {
			refused := fx.assertRefused(fx.startAndStop("fdc"), ForeignOwner)
			if !strings.HasPrefix(refused.Reason, path+" belongs to user #1234567") || refused.Fix != "" {
				t.Errorf("with foreign %s: got %v, want a reason that names the path and its owner, and no fix", path, refused)
			}
			if e := fx.listEntry("fdc"); e.State != ForeignOwner || e.Reason != refused.Reason {
				t.Errorf("listed as %+v, want state ForeignOwner with the same reason as the error", e)
			}
			fx.assertRefused(fx.lockError("fdc"), ForeignOwner)
		}
		fx.must(os.Lchown(path, 0, -1))
	}
	fx.must(fx.startAndStop("fdc"))
}

// If the configuration directory belongs to another user, Lock refuses before it starts
// the plugin to read its version.
func TestLockInForeignDirectory(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("chown needs root")
	}
	fx := newFixture(t)
	ran := filepath.Join(t.TempDir(), "ran")
	fx.installScript("fdc", "1.0", "touch "+ran)
	fx.must(os.Chown(fx.Config, otherUID, -1))
	fx.assertRefused(fx.lockError("fdc"), ForeignOwner)
	if _, err := os.Stat(ran); err == nil || fx.lockText() != "" {
		t.Error("the plugin was executed or locked")
	}
}
