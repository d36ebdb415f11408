//go:build unix && !linux

package pluginhost

import (
	"os"
	"syscall"
)

// prepare gives the process its own session and process group, and the lifeline as
// descriptor 3. It rechecks the path, by which the process is executed.
func (c *child) prepare(lifeline *os.File) error {
	c.cmd.ExtraFiles = []*os.File{lifeline}
	c.cmd.Env = append(c.cmd.Env, lifelineEnv("3"))
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return c.binary.verifyPath()
}

func executablePath(path string) string { return path }

// waitWithoutReaping returns false, because there is no portable way to do it.
func waitWithoutReaping(int) bool { return false }
