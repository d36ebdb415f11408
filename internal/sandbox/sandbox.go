// Package sandbox runs an untrusted program, such as a site's script or a third-party plugin,
// so that it can do nothing but talk to the process that started it.
package sandbox

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/procgroup"
)

// Policy is what a program may do beyond what every sandbox allows.
type Policy struct {
	Read    []string `json:"read,omitzero"`    // further files and directories that it may read and run
	Network bool     `json:"network,omitzero"` // it may connect to TCP and UDP ports
}

// Hint is for the error message of a program that has failed in a sandbox.
const Hint = "it runs in a sandbox, which may have denied it something; see docs/plugins.md#the-sandbox"

// Box is the sandbox of one run of one program.
type Box struct {
	policy *Policy
	dir    string
	cmd    *exec.Cmd
}

// New creates the directories of a sandbox. With a nil policy, the program gets these directories
// and its own process group, but is not confined. The caller must close the box.
func New(policy *Policy) (*Box, error) {
	dir, err := MakeTempDir()
	if err != nil {
		return nil, fmt.Errorf("creating a temporary directory: %w", err)
	}
	b := &Box{policy: policy, dir: dir}
	if err := errors.Join(os.Mkdir(b.TempDir(), 0o700), os.Mkdir(b.BinDir(), 0o700)); err != nil {
		b.Close()
		return nil, fmt.Errorf("creating a temporary directory: %w", err)
	}
	return b, nil
}

// TempDir returns the only directory in which the program may write.
func (b *Box) TempDir() string { return filepath.Join(b.dir, "tmp") }

// BinDir returns a directory that the program may read but not change. It may hold symbolic links
// to the running executable, which the program may run.
func (b *Box) BinDir() string { return filepath.Join(b.dir, "bin") }

// Channel returns the path of the only Unix socket that the program can reach, with [Dial]. The
// caller may listen on it.
func (b *Box) Channel() string { return filepath.Join(b.dir, "channel") }

// Start starts cmd, which must come from [exec.CommandContext] and have an Env. The program may
// read and run its own file. Its working directory, HOME and TMPDIR are [Box.TempDir]. It is killed,
// with its descendants, when the context ends.
func (b *Box) Start(cmd *exec.Cmd) error {
	b.cmd = cmd
	cmd.Dir = b.TempDir()
	cmd.Env = append(cmd.Env, "HOME="+b.TempDir(), "TMPDIR="+b.TempDir())
	cmd.WaitDelay = time.Second / 2 // a descendant may hold the output open
	procgroup.KillOnCancel(cmd)
	return cmd.Start()
}

// Wait waits for the program, and kills its descendants. The error is an [*ExitError] if the program
// ran and did not exit with status 0. Any other error says why it could not run, or which limit it
// has exceeded.
func (b *Box) Wait() error {
	err := b.cmd.Wait()
	procgroup.Kill(b.cmd)
	switch state := b.cmd.ProcessState; {
	case state == nil:
		return err
	case !state.Success():
		return &ExitError{Code: state.ExitCode(), Text: state.String()}
	}
	return nil
}

// ExitError reports how a program has ended.
type ExitError struct {
	Code int    // the exit status, or -1 after a signal
	Text string // such as "exit status 2" or "signal: killed"
}

func (e *ExitError) Error() string { return e.Text }

// Close removes the directories.
func (b *Box) Close() { _ = os.RemoveAll(b.dir) }

// Dial connects a program to the [Box.Channel] at path, whether or not it is confined.
func Dial(path string) (io.ReadWriteCloser, error) { return net.Dial("unix", path) }

// MakeTempDir creates a private directory whose path leaves room for a socket's name.
func MakeTempDir() (string, error) {
	const maxBase = len(syscall.RawSockaddrUnix{}.Path) - len("/mqhk-sandbox-0123456789/tmp/plugin0123456789\x00")
	base, err := filepath.Abs(os.TempDir())
	if err != nil {
		return "", err
	}
	if len(base) > maxBase && runtime.GOOS != "windows" {
		base = "/tmp"
	}
	return os.MkdirTemp(base, "mqhk-sandbox-")
}

var _ = lazyregexp.New
