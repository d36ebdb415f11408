//go:build unix

package platform

import (
	"golang.org/x/sys/unix"
)

// checkWritable tests whether this user may change a file, or create files in a directory.
func checkWritable(path string) Verdict {
	if unix.Access(path, unix.R_OK|unix.W_OK) == nil && (!isDir(path) || unix.Access(path, unix.X_OK) == nil) {
		return Yes
	}
	return No
}
