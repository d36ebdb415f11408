//go:build linux || darwin

package registry

import (
	"syscall"
	"testing"
)

// A FIFO in place of a plugin's file is listed as broken, and can be neither added to the
// lock file nor started. Opening a FIFO that has no writer would block. The plugin name
// "fdc" is arbitrary; the fixture is defined in fixture_test.go.
func TestFIFOIsRefused(t *testing.T) {
	fx := newFixture(t)
	fx.must(syscall.Mkfifo(fx.path("fdc"), 0o755))
	if e := fx.listEntry("fdc"); e.State != Broken || e.SHA256 != "" {
		t.Errorf("listed as %+v, want state Broken and no hash", e)
	}
	fx.assertRefused(fx.lockError("fdc"), Broken)
	// A FIFO is also refused if it replaces a plugin that is already in the lock file.
	fx.must(syscall.Unlink(fx.path("fdc")))
	fx.installScript("fdc", "1.0")
	fx.mustLock("fdc")
	fx.must(syscall.Unlink(fx.path("fdc")))
	fx.must(syscall.Mkfifo(fx.path("fdc"), 0o755))
	fx.assertRefused(fx.startAndStop("fdc"), Broken)
}
