//go:build linux || darwin

package registry

import (
	"syscall"
	"testing"
)

// A FIFO without a writer is refused without blocking.
func TestFIFOIsRefused(t *testing.T) {
	s := newSite(t)
	s.must(syscall.Mkfifo(s.path("fdc"), 0o755))
	if e := s.listEntry("fdc"); e.State != Broken || e.SHA256 != "" {
		t.Errorf("listed as %+v", e)
	}
	s.assertRefused(s.lockError(LockOptions{Plugin: "fdc"}), Broken)
	s.assertRefused(s.lockError(LockOptions{Plugin: s.path("fdc"), Platform: "aix/ppc64"}), Broken)
	// Replace a locked plugin with a FIFO.
	s.must(syscall.Unlink(s.path("fdc")))
	s.installScript("fdc", "1.0")
	s.mustLock(LockOptions{Plugin: "fdc"})
	s.must(syscall.Unlink(s.path("fdc")))
	s.must(syscall.Mkfifo(s.path("fdc"), 0o755))
	s.assertRefused(s.startAndStop("fdc"), Broken)
}
