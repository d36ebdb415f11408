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

// On a full or read-only disk, the lock file is unchanged, no temporary file remains, and
// locked plugins still start.
func TestLockOnFullAndOnReadOnlyDisk(t *testing.T) {
	s := newSite(t)
	err := syscall.Mount("tmpfs", s.Config, "tmpfs", 0, "size=64k,mode=0755")
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EACCES) {
		t.Skip("cannot mount a tmpfs: ", err)
	}
	s.must(err)
	t.Cleanup(func() {
		if err := syscall.Unmount(s.Config, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	s.installScript("fdc", "1.0")
	s.installScript("dlq", "1.0")
	s.mustLock(LockOptions{Plugin: "fdc"})
	before := s.lockText()

	filler := filepath.Join(s.Config, "filler")
	if err := os.WriteFile(filler, make([]byte, 128<<10), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
	s.assertLockFails(before, syscall.ENOSPC)
	s.must(os.Remove(filler))

	s.must(syscall.Mount("", s.Config, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	s.assertLockFails(before, syscall.EROFS)
	s.must(syscall.Mount("", s.Config, "", syscall.MS_REMOUNT, ""))
	s.mustLock(LockOptions{Plugin: "dlq"})
	s.must(s.startAndStop("dlq"))
}

// assertLockFails checks that locking fails with wantErr and leaves the lock file
// unchanged.
func (s *site) assertLockFails(before string, wantErr error) {
	s.Helper()
	err := s.lockError(LockOptions{Plugin: "dlq"})
	if !errors.Is(err, wantErr) || !strings.Contains(err.Error(), policies.LockName) {
		s.Errorf("got %v, want %v", err, wantErr)
	}
	if s.lockText() != before {
		s.Errorf("the lock file is\n%s", s.lockText())
	}
	s.assertNoTempFiles()
	s.must(s.startAndStop("fdc"))
}
