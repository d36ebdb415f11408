//go:build unix

package store

import (
	"os"

	"golang.org/x/sys/unix"
)

// stateIn returns the state of a regular file in an open directory. It includes the time of the
// last change, which no program can set back.
func stateIn(dir *os.File, name string) fileState {
	var info unix.Stat_t
	if err := unix.Fstatat(int(dir.Fd()), name, &info, unix.AT_SYMLINK_NOFOLLOW); err != nil || info.Mode&unix.S_IFMT != unix.S_IFREG {
		return fileState{}
	}
	return fileState{size: info.Size, modified: info.Ctim.Nano()}
}
