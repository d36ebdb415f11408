package cli

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// Both ways of marking inherited file descriptors set FD_CLOEXEC, so that child processes
// do not receive them.
func TestCloseInheritedOnExec(t *testing.T) {
	for name, mark := range map[string]func(){"close_range": closeInheritedOnExec, "one by one": closeEachOnExec} {
		t.Run(name, func(t *testing.T) {
			file, err := os.Open(os.DevNull)
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			if _, err := unix.FcntlInt(file.Fd(), unix.F_SETFD, 0); err != nil { // clear close-on-exec, as if inherited
				t.Fatal(err)
			}
			mark()
			if flags, err := unix.FcntlInt(file.Fd(), unix.F_GETFD, 0); err != nil || flags&unix.FD_CLOEXEC == 0 {
				t.Errorf("FD_CLOEXEC is not set: flags %d, %v", flags, err)
			}
		})
	}
}
