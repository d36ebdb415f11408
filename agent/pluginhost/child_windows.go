package pluginhost

import (
	"os"
	"syscall"
)

// prepare sets up the plugin's command before it is started, and verifies that the path
// still names the executable that was checked. The plugin gets its own process group, so
// that Ctrl-C in the agent's console does not reach it.
//
// The lifeline is the read end of a pipe that the agent holds open. When the pipe closes,
// for example because the agent died, the plugin exits. It is passed as standard input,
// because Windows cannot pass extra descriptors.
func (c *child) prepare(lifeline *os.File) error {
	c.cmd.Stdin = lifeline
	c.cmd.Env = append(c.cmd.Env, lifelineEnv("stdin"))
	c.cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
	return c.binary.verifyPath()
}

// executablePath returns path unchanged. Only Linux has a more stable path to the running
// executable.
func executablePath(path string) string { return path }

// waitWithoutReaping returns false. Linux can wait for a process to exit while keeping
// its PID reserved, but Windows has no equivalent call.
func waitWithoutReaping(int) bool { return false }

// killGroup kills only the process itself, because Windows cannot kill a group.
func killGroup(leader *os.Process) { _ = leader.Kill() }
