//go:build unix

package pluginhost

import (
	"os"
	"syscall"
)

// killGroup kills the process group that leader leads, including suspended processes.
func killGroup(leader *os.Process) { _ = syscall.Kill(-leader.Pid, syscall.SIGKILL) }
