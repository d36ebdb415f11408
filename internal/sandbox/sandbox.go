// Package sandbox runs an untrusted program, such as a site's script or a third-party plugin,
// so that it can do nothing but talk to the process that started it. It needs Linux 5.13 with
// Landlock, but neither root, namespaces nor control groups.
//
// Three processes take part:
//
//	the starter --> the supervisor --> the program and its descendants
//
// The starter calls [Box.Start]. The supervisor is another instance of the starter's executable. It
// measures what the program uses, answers the system calls that a filter cannot judge, and kills
// all descendants when the program or the starter ends. The program is confined in two ways:
// Landlock limits the files that it can open, and a seccomp filter lists the system calls that it
// can make.
//
// docs/development/decisions/0021-sandbox.md has the reasons for this design.
package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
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

var denial = lazyregexp.New(`(?i)permission denied|not permitted|not found|no such file|not implemented|unreachable|` +
	`cannot allocate|out of memory|file too large|size limit`)

// SuggestsDenial reports whether a program's error message may be the result of a denial.
func SuggestsDenial(text string) bool { return denial.MatchString(text) }

// UnavailableError says why this system cannot confine a program.
type UnavailableError struct{ Reason string }

func (e *UnavailableError) Error() string { return e.Reason }

// Box is the sandbox of one run of one program.
type Box struct {
	// Listens lets the program listen on one Unix socket in TempDir. Set it before Start.
	Listens bool

	policy  *Policy
	dir     string
	cmd     *exec.Cmd
	control *os.File // the connection to the supervisor; nil without one
}

// New creates the directories of a sandbox. With a nil policy, the program gets these directories
// and its own process group, but is not confined. The caller must close the box.
func New(policy *Policy) (*Box, error) {
	dir, err := MakeTempDir("mqhk-sandbox-", 7*24*time.Hour)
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
func (b *Box) Channel() string { return ChannelBeside(b.BinDir()) }

// ChannelBeside returns the [Box.Channel] of the box with that [Box.BinDir].
func ChannelBeside(binDir string) string { return filepath.Join(filepath.Dir(binDir), "channel") }

// Start starts cmd, which must come from [exec.CommandContext] and have an Env. The program may
// read and run its own file. Its working directory, HOME and TMPDIR are [Box.TempDir]. It is killed,
// with its descendants, when the context ends.
func (b *Box) Start(cmd *exec.Cmd) error {
	b.cmd = cmd
	cmd.Dir = b.TempDir()
	cmd.Env = append(cmd.Env, "HOME="+b.TempDir(), "TMPDIR="+b.TempDir())
	procgroup.KillOnCancel(cmd)
	if b.policy != nil {
		return b.startSupervisor()
	}
	cmd.WaitDelay = time.Second / 2 // a descendant may hold the output open
	return cmd.Start()
}

// Wait waits for the program, and kills its descendants. The error is an [*ExitError] if the program
// ran and did not exit with status 0. Any other error says why it could not run, or which limit it
// has exceeded.
func (b *Box) Wait() error {
	if b.policy != nil {
		return b.waitForSupervisor()
	}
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
func (b *Box) Close() { removeDir(b.dir) }

// removeDir removes a directory, even if a program has taken its own permissions away in it.
func removeDir(dir string) {
	if os.RemoveAll(dir) == nil {
		return
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()
	_ = fs.WalkDir(root.FS(), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			_ = root.Chmod(path, 0o700)
		}
		return nil
	})
	_ = os.RemoveAll(dir) // MakeTempDir tries again later
}

// MakeTempDir creates a private directory whose name begins with prefix, and whose path leaves room
// for a socket's name. It removes those older than maxAge, which killed processes have left.
func MakeTempDir(prefix string, maxAge time.Duration) (string, error) {
	const maxPath = len(syscall.RawSockaddrUnix{}.Path) - len("/0123456789/tmp/plugin0123456789\x00")
	base, err := filepath.Abs(os.TempDir())
	if err != nil {
		return "", err
	}
	if len(base)+len(prefix) > maxPath && runtime.GOOS != "windows" {
		base = "/tmp"
	}
	removeOldDirs(base, prefix, maxAge)
	dir, err := os.MkdirTemp(base, prefix)
	if runtime.GOOS == "linux" && errors.Is(err, syscall.ENOSPC) {
		return os.MkdirTemp("/dev/shm", prefix) // mqhk must be able to free space on a full disk
	}
	return dir, err
}

func removeOldDirs(base, prefix string, maxAge time.Duration) {
	entries, _ := os.ReadDir(base) // a leftover directory is harmless
	for _, entry := range entries {
		number, hasPrefix := strings.CutPrefix(entry.Name(), prefix)
		if !entry.IsDir() || !hasPrefix || number == "" || strings.Trim(number, "0123456789") != "" {
			continue
		}
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > maxAge {
			_ = os.RemoveAll(filepath.Join(base, entry.Name())) // does not follow symbolic links
		}
	}
}
