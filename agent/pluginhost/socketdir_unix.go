//go:build unix

package pluginhost

import (
	"io/fs"
	"os"
	"syscall"
)

// safeOpenFlags are extra flags for opening the lock file in a socket directory, which
// another user could have replaced. They keep open from following a symbolic link or
// blocking on a FIFO.
const safeOpenFlags = syscall.O_NOFOLLOW | syscall.O_NONBLOCK

// ownedWithMode reports whether a file belongs to the current user and has exactly the
// given permissions.
func ownedWithMode(info fs.FileInfo, mode fs.FileMode) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid() && info.Mode().Perm() == mode
}
