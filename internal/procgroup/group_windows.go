package procgroup

import (
	"os/exec"
	"syscall"
)

// Windows has no signals for process groups, so these values are placeholders. When the
// context ends, only the command itself is killed, not its descendants.
const (
	killSignal = iota
	termSignal
)

// configure makes cmd start in a new process group, so that Ctrl-C in the agent's console
// does not reach it.
func configure(cmd *exec.Cmd, _ int) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// kill does nothing. On Unix it kills the command's whole process group.
func kill(*exec.Cmd) {}

// hasEnded returns false, because the descendants of a command are unknown.
func hasEnded(*exec.Cmd) bool { return false }
