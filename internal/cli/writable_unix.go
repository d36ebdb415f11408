//go:build unix

package cli

import (
	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/agent/platform"
)

// writable tells whether this user may make files in a folder, without making
// one.
func writable(dir string) platform.Verdict {
	if unix.Access(dir, unix.W_OK|unix.X_OK) == nil {
		return platform.Yes
	}
	return platform.No
}
