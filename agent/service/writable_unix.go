//go:build unix

package service

import (
	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/agent/platform"
)

// checkWritable tests whether this user may create files in dir, without creating one.
func checkWritable(dir string) platform.Verdict {
	if unix.Access(dir, unix.W_OK|unix.X_OK) == nil {
		return platform.Yes
	}
	return platform.No
}
