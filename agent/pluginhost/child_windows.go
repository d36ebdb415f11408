package pluginhost

import (
	"os"
	"syscall"
)

// prepare shields the process from Ctrl-C in the host's console and passes the lifeline
// as standard input, because Windows cannot pass extra descriptors.
func (c *child) prepare(lifeline *os.File) error {
	c.cmd.Stdin = lifeline
	c.cmd.Env = append(c.cmd.Env, lifelineEnv("stdin"))
	c.cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
	return c.binary.verifyPath()
}

func executablePath(path string) string { return path }

// waitWithoutReaping returns false, because Windows has no equivalent.
func waitWithoutReaping(int) bool { return false }

// killGroup kills only the process itself, because Windows cannot kill a group.
func killGroup(leader *os.Process) { _ = leader.Kill() }
