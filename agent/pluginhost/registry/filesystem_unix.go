//go:build unix

package registry

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// executableSuffix is the file name extension of executables.
const executableSuffix = ""

func isExecutable(path string) bool { return unix.Access(path, unix.X_OK) == nil }

// copyOwner gives file the owner and group of old, the file that it replaces. It does so
// only when running as root, because root may edit a lock file that another user must
// still be able to read.
func copyOwner(file *os.File, old fs.FileInfo) error {
	stat, ok := old.Sys().(*syscall.Stat_t)
	if !ok || os.Geteuid() != 0 {
		return nil
	}
	return file.Chown(int(stat.Uid), int(stat.Gid))
}
