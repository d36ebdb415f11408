//go:build !linux

package pluginhost

import (
	"os"
	"strconv"
	"time"
)

// processTree is a stub whose methods do nothing, except that launch starts the plugin.
// On Linux it tracks the plugin's process (the "leader") and all its descendants, in
// order to measure and kill them; see proctree_linux.go for the methods. Other platforms
// cannot track processes that leave the plugin's process group (see docs/limits.md).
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

// hostID identifies this mqhk process, which is the host of its plugins.
func hostID() string { return strconv.Itoa(os.Getpid()) }

// killOrphans does nothing, because this platform cannot find the plugins of mqhk
// processes that have died.
func killOrphans(func(marker) bool) {}

// hostAlive reports whether the mqhk process with the given hostID is running. This
// platform cannot tell, so it assumes that the process is running.
func hostAlive(string) bool { return true }
