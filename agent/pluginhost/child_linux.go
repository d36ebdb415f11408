package pluginhost

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// deathSignal is sent to a plugin when the host dies. Tests of the lifeline disable it.
var deathSignal = syscall.SIGKILL

// prepare gives the process its own session and process group, the lifeline as descriptor
// 3 and its executable as descriptor 4. The process is executed through that descriptor,
// because the path may have changed. The descriptor stays open in the child so that a
// script's interpreter can reopen it. This needs /proc; without it, only the agent's own
// executable is run by path.
func (c *child) prepare(lifeline *os.File) error {
	c.cmd.ExtraFiles = []*os.File{lifeline}
	c.cmd.Env = append(c.cmd.Env, lifelineEnv("3"))
	// The signal is tied to the starting thread, which run keeps alive. The lifeline is
	// an independent mechanism for plugins that watch it.
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: deathSignal}
	if _, err := os.Stat("/proc/self/fd"); err != nil {
		if !c.binary.shared {
			return fmt.Errorf("running a verified plugin requires /proc: %w", err)
		}
		return c.binary.verifyPath()
	}
	c.cmd.ExtraFiles = append(c.cmd.ExtraFiles, c.binary.file)
	c.cmd.Path = descriptorPath(4)
	return nil
}

// executablePath returns a path to the running executable that stays valid if the file is
// replaced.
func executablePath(path string) string {
	const running = "/proc/self/exe"
	if _, err := os.Stat(running); err != nil {
		return path
	}
	return running
}

// waitWithoutReaping waits for a process to exit but leaves it a zombie, so that its PID
// and group ID are not reused. It reports whether it succeeded.
func waitWithoutReaping(pid int) bool {
	for {
		err := unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			return err == nil
		}
	}
}
