// Package procgroup runs each command in its own process group, so that it can be stopped
// together with its descendants.
package procgroup

import "os/exec"

// KillOnCancel configures cmd, before it is started, to run in a new process group that
// is killed when its context ends.
func KillOnCancel(cmd *exec.Cmd) {
	configure(cmd, killSignal)
}

// TerminateOnCancel is like [KillOnCancel], but sends SIGTERM. Use [Kill] for processes
// that ignore SIGTERM.
func TerminateOnCancel(cmd *exec.Cmd) {
	configure(cmd, termSignal)
}

// Kill kills the remaining processes of a command's group. It can be called after the
// command has exited, because the system does not reuse a group's ID while any process of
// the group exists.
func Kill(cmd *exec.Cmd) {
	if cmd.Process != nil {
		kill(cmd)
	}
}

// HasEnded reports whether the group of a command that has exited is known to have no process left.
func HasEnded(cmd *exec.Cmd) bool {
	return cmd.Process != nil && hasEnded(cmd)
}
