//go:build !linux

package pluginhost

import (
	"os"
	"strconv"
	"time"
)

// processTree is a stub: this platform cannot track processes that leave the plugin's
// process group (see docs/limits.md).
type processTree struct{}

func newProcessTree(marker) *processTree { return &processTree{} }

func (*processTree) release() {}

func (*processTree) launch(_ []*os.File, start func() (int, error)) error {
	_, err := start()
	return err
}

func (*processTree) leaderExited() {}

func (*processTree) residentBytes() int64 { return 0 }

func (*processTree) scan() []struct{} { return nil }

func (*processTree) killDescendants(time.Duration) error { return nil }

// hostID identifies this host process.
func hostID() string { return strconv.Itoa(os.Getpid()) }

func killOrphans(func(marker) bool) {}

// hostAlive cannot tell on this platform and assumes that the host is running.
func hostAlive(string) bool { return true }
