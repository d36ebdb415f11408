package pluginhost

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// deathSignal is the signal that Linux sends to a plugin when its parent, the host
// process (mqhk), dies. Tests of the lifeline (see [child.prepare]) disable it.
var deathSignal = syscall.SIGKILL

// prepare sets up the plugin's command before it is started. The process gets its own
// session and process group, and two extra descriptors:
//
//   - Descriptor 3 is the lifeline, the read end of a pipe that the host holds open. When
//     the pipe closes, the plugin exits.
//   - Descriptor 4 is the verified executable. The process is executed through this
//     descriptor, because the path may refer to another file by now. The descriptor stays
//     open in the child so that a script's interpreter can reopen it.
//
// Executing a descriptor needs /proc. Without /proc, only the host's own executable can
// be started, by its path.
func (c *child) prepare(lifeline *os.File) error {
	c.cmd.ExtraFiles = []*os.File{lifeline}
	c.cmd.Env = append(c.cmd.Env, lifelineEnv("3"))
	// Linux sends the signal as soon as the thread that started the process ends, so
	// [child.run] keeps that thread alive. The lifeline is a second, independent way for
	// a plugin to notice that the host has died.
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: deathSignal}
	if _, err := os.Stat("/proc/self/fd"); err != nil {
		if !c.binary.shared { // only the host's own executable is shared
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
