//go:build linux || darwin

package registry

import (
	"syscall"
	"testing"
)

// A FIFO without a writer is refused without blocking.
func TestFIFOIsRefused(t *testing.T) {
	fx := newFixture(t)
	fx.must(syscall.Mkfifo(fx.path("fdc"), 0o755))
	if e := fx.listEntry("fdc"); e.State != Broken || e.SHA256 != "" {
		t.Errorf("listed as %+v", e)
	}
	fx.assertRefused(fx.lockError(LockOptions{Plugin: "fdc"}), Broken)
	fx.assertRefused(fx.lockError(LockOptions{Plugin: fx.path("fdc"), Platform: "aix/ppc64"}), Broken)
	// A FIFO is also refused if it replaces a plugin that is already in the lock file.
	fx.must(syscall.Unlink(fx.path("fdc")))
	fx.installScript("fdc", "1.0")
	fx.mustLock(LockOptions{Plugin: "fdc"})
	fx.must(syscall.Unlink(fx.path("fdc")))
	fx.must(syscall.Mkfifo(fx.path("fdc"), 0o755))
	fx.assertRefused(fx.startAndStop("fdc"), Broken)
}
