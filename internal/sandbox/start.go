//go:build linux && (amd64 || arm64 || ppc64le || s390x)

package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// ownExecutable stays valid even if an upgrade replaces the file.
const ownExecutable = "/proc/self/exe"

// A process that has one of these names is a part of a sandbox.
const (
	supervisorName = "mqhk-sandbox"
	launcherName   = "mqhk-sandbox-launcher" // confines itself, and then becomes the program
	probeName      = "mqhk-sandbox-probe"    // confines itself, and then exits
)

// init gives every executable that can start a sandbox the parts that it needs, without the delay
// of the other packages' initialization. It runs on the main thread, which the launcher relies on.
func init() { //nolint:gochecknoinits // see above
	if len(os.Args) != 2 || !slices.Contains([]string{supervisorName, launcherName, probeName}, os.Args[0]) {
		return
	}
	var s spec
	err := json.Unmarshal([]byte(os.Args[1]), &s)
	switch {
	case err != nil:
	case os.Args[0] == supervisorName:
		err = runSupervisor(s)
	case os.Args[0] == launcherName:
		err = runLauncher(s)
	default:
		_, err = confine(s)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		unix.Exit(1)
	}
	unix.Exit(0)
}

// spec is the argument of the supervisor and of the launcher.
type spec struct {
	Path      string
	Args      []string
	ControlFD int // a socket that leads to the parent; the program gets the descriptors before it

	Dir      string // of the box, without symbolic links
	Readable []string
	Network  bool
	Listens  bool
	MaxABI   int
	MaxDisk  uint64 // in bytes; set by the supervisor
}

func (s spec) box() *Box { return &Box{dir: s.Dir} }

func (s spec) String() string {
	text, _ := json.Marshal(s) // cannot fail for these types
	return string(text)
}

// result is what the supervisor tells the starter: first the session, and at the end the rest.
type result struct {
	Session int `json:",omitzero"`
	Exit    ExitError
	Error   string
}

// MaxLandlockABI is the newest version of Landlock's interface that is used. Tests lower it, to
// see what happens on an older kernel.
var MaxLandlockABI = 6

var probed struct {
	sync.Mutex
	isKnown bool
	err     error
}

// Check returns nil if this system can confine a program, and an [*UnavailableError] if it cannot.
// Any other error means that the test itself has failed, as when the system is short of memory.
func Check() error {
	probed.Lock()
	defer probed.Unlock()
	if !probed.isKnown {
		probed.err = probe()
		probed.isKnown = probed.err == nil || errors.As(probed.err, new(*UnavailableError))
	}
	return probed.err
}

// probe confines another process, because a filter around mqhk may kill a process for trying.
func probe() error {
	if _, err := os.Stat(ownExecutable); errors.Is(err, os.ErrNotExist) {
		return &UnavailableError{"/proc is not mounted"}
	}
	cmd := &exec.Cmd{Path: ownExecutable, Args: []string{probeName, spec{MaxABI: MaxLandlockABI}.String()}, Env: []string{}}
	output, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}
	if _, reason, ok := strings.Cut(string(output), unavailablePrefix); ok {
		return &UnavailableError{strings.TrimSpace(reason)}
	}
	if cmd.ProcessState != nil && strings.Contains(cmd.ProcessState.String(), unix.SIGSYS.String()) {
		return &UnavailableError{filteredReason}
	}
	return fmt.Errorf("testing the sandbox: %w: %.200s", err, output)
}

// startSupervisor starts the supervisor in place of the program.
func (b *Box) startSupervisor() error {
	cmd := b.cmd
	self, err := os.Executable()
	if err != nil {
		return err
	}
	s := spec{
		Path: cmd.Path, Args: cmd.Args, ControlFD: 3 + len(cmd.ExtraFiles),
		Dir: Resolve(b.dir), Readable: append(b.policy.Readable(), Resolve(b.BinDir()), self, cmd.Path),
		Network: b.policy.Network, Listens: b.Listens, MaxABI: MaxLandlockABI,
	}
	ours, theirs, err := socketPair()
	if err != nil {
		return err
	}
	defer theirs.Close()
	cmd.Path = ownExecutable
	cmd.Args = []string{supervisorName, s.String()}
	cmd.Env = append(cmd.Env, "PATH="+readablePath(cmd.Environ(), s.Readable))
	cmd.ExtraFiles = append(cmd.ExtraFiles, theirs)
	cmd.Cancel = func() error { return cmd.Process.Signal(unix.SIGTERM) } // SIGKILL would leave the descendants
	cmd.WaitDelay = time.Minute
	if err := cmd.Start(); err != nil {
		_ = ours.Close()
		return err
	}
	b.control = ours
	return nil
}

// readablePath returns the PATH of env without the directories that the sandbox denies. A shell
// would otherwise find /home/mqm/bin/python3, and fail instead of running /usr/bin/python3.
func readablePath(env, readable []string) string {
	var dirs []string
	for _, variable := range env {
		if value, ok := strings.CutPrefix(variable, "PATH="); ok {
			dirs = filepath.SplitList(value)
		}
	}
	var kept []string
	for _, dir := range append(dirs, "/usr/local/bin", "/usr/bin", "/bin", "/usr/sbin", "/sbin") {
		resolved := Resolve(dir)
		isReadable := func(parent string) bool { return Contains(parent, resolved) }
		if slices.ContainsFunc(readable, isReadable) && !slices.Contains(kept, dir) {
			kept = append(kept, dir)
		}
	}
	return strings.Join(kept, ":")
}

// waitForSupervisor returns the program's outcome.
func (b *Box) waitForSupervisor() error {
	defer b.control.Close()
	var r result
	decoder := json.NewDecoder(b.control)
	err := decoder.Decode(&r)
	if err == nil && r.Session != 0 {
		err = decoder.Decode(&r)
	}
	if err != nil && r.Session != 0 {
		killOrphans(r.Session) // they hold the output open
	}
	waitErr := b.cmd.Wait()
	switch {
	case err != nil && waitErr != nil:
		return fmt.Errorf("the supervisor of the sandbox has failed: %w", waitErr)
	case err != nil:
		return fmt.Errorf("reading the result of the sandbox: %w", err)
	case r.Error != "":
		return errors.New(r.Error)
	case r.Exit.Code != 0:
		return &r.Exit
	}
	return nil
}

// killOrphans kills what a failed supervisor has left. It gives up after a second, because the system
// need not reap the processes at once.
func killOrphans(id int) {
	orphans := session{id: id}
	for deadline := time.Now().Add(time.Second); len(orphans.processes()) > 0 && time.Now().Before(deadline); {
		orphans.kill()
		time.Sleep(10 * time.Millisecond)
	}
}

func socketPair() (ours, theirs *os.File, _ error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	return os.NewFile(uintptr(fds[0]), "control"), os.NewFile(uintptr(fds[1]), "control"), nil
}

// Dial connects a program to the [Box.Channel] at path, whether or not it is confined.
func Dial(path string) (io.ReadWriteCloser, error) {
	// A confined program cannot connect. The supervisor answers this invalid call with a connection.
	fd, _, errno := unix.Syscall(unix.SYS_CONNECT, channelFD, 0, 0)
	switch errno {
	case 0:
		return os.NewFile(fd, path), nil
	case unix.EBADF:
		return net.DialUnix("unix", nil, &net.UnixAddr{Name: path})
	}
	return nil, os.NewSyscallError("connect", errno)
}

// channelFD is -1 as a 32-bit argument.
const channelFD = 0xffffffff
