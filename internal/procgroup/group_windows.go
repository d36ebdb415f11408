package procgroup

import (
	"os/exec"
	"syscall"
)

// Windows has no signals for process groups, so the context kills only the command
// itself.
const (
	killSignal = iota
	termSignal
)

// configure shields the command from Ctrl-C in the agent's console.
func configure(cmd *exec.Cmd, _ int) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

func kill(*exec.Cmd) {}
