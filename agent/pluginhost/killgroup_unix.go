//go:build unix

package pluginhost

import (
	"os"
	"syscall"
)

// killGroup kills the leader's process group, including stopped processes.
func killGroup(leader *os.Process) { _ = syscall.Kill(-leader.Pid, syscall.SIGKILL) }
