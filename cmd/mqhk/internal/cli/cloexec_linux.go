package cli

import (
	"math"

	"golang.org/x/sys/unix"
)

// closeInheritedOnExec marks the file descriptors that this process inherited, such as
// the log or lock file of a wrapper script, as close-on-exec. Plugins are untrusted, and
// the IBM MQ commands do not need them. Files that Go opens are close-on-exec already.
func closeInheritedOnExec() {
	if unix.CloseRange(firstInheritedFD, math.MaxUint32, unix.CLOSE_RANGE_CLOEXEC) != nil { // close_range fails before Linux 5.11
		closeEachOnExec()
	}
}
