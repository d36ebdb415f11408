package procgroup

import (
	"os/exec"
	"syscall"
)

// There are no groups here that end as one, nor is there a way to ask: the
// context kills the command itself.
const (
	killing = iota
	asking
)

// own keeps Ctrl-C of our console from the command.
func own(cmd *exec.Cmd, _ int) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

func kill(*exec.Cmd) {}
