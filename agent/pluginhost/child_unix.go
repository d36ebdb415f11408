//go:build unix && !linux

package pluginhost

import (
	"os"
	"syscall"
)

// prepare sets up the plugin's command before it is started. The process gets its own
// session and process group. Descriptor 3 is the lifeline, the read end of a pipe that
// the host holds open; when the pipe closes, the plugin exits.
//
// The process is executed by its path, so prepare verifies that the path still names the
// file that was hashed.
func (c *child) prepare(lifeline *os.File) error {
	c.cmd.ExtraFiles = []*os.File{lifeline}
	c.cmd.Env = append(c.cmd.Env, lifelineEnv("3"))
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return c.binary.verifyPath()
}

// executablePath returns path unchanged. Only Linux has a more stable path to the running
// executable.
func executablePath(path string) string { return path }

// waitWithoutReaping returns false, because there is no portable way to wait for a
// process to exit while leaving it a zombie.
func waitWithoutReaping(int) bool { return false }
