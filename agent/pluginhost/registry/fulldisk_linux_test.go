package registry

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/policies"
)

// If the disk is full or read-only, adding a plugin to the lock file fails. The lock file
// is unchanged, no temporary file remains, and the plugins already in it still start.
// "fdc" is the plugin that is already in the lock file, and "dlq" is the plugin to add.
// The fixture is defined in fixture_test.go.
func TestLockOnFullAndOnReadOnlyDisk(t *testing.T) {
	fx := newFixture(t)
	err := syscall.Mount("tmpfs", fx.Config, "tmpfs", 0, "size=64k,mode=0755")
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EACCES) {
		t.Skip("cannot mount a tmpfs: ", err)
	}
	fx.must(err)
	t.Cleanup(func() {
		if err := syscall.Unmount(fx.Config, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	fx.installScript("fdc", "1.0")
	fx.installScript("dlq", "1.0")
	fx.mustLock("fdc")
	before := fx.lockText()

	filler := filepath.Join(fx.Config, "filler")
	if err := os.WriteFile(filler, make([]byte, 128<<10), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	fx.assertLockFails(before, syscall.ENOSPC)
	fx.must(os.Remove(filler))

	fx.must(syscall.Mount("", fx.Config, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	fx.assertLockFails(before, syscall.EROFS)
	fx.must(syscall.Mount("", fx.Config, "", syscall.MS_REMOUNT, ""))
	fx.mustLock("dlq")
	fx.must(fx.startAndStop("dlq"))
}

// assertLockFails checks that adding the plugin "dlq" fails with wantErr, that the lock
// file still has the text before, and that the plugin "fdc" still starts.
func (fx *fixture) assertLockFails(before string, wantErr error) {
	fx.Helper()
	err := fx.lockError("dlq")
	if !errors.Is(err, wantErr) || !strings.Contains(err.Error(), policies.LockName) {
		fx.Errorf("got %v, want %v", err, wantErr)
	}
	if fx.lockText() != before {
		fx.Errorf("the lock file changed to\n%s", fx.lockText())
	}
	fx.assertNoTempFiles()
	fx.must(fx.startAndStop("fdc"))
}
