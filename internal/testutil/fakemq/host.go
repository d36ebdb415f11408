// Package fakemq provides fake MQ commands, such as runmqsc and dspmq, for tests.
// They operate on state files and a directory tree, and are symbolic links to a small
// program or to the test binary. A package that uses them calls [Main] first in its
// TestMain, then [Prepare].
//
// The fake is not a simulator: it stores no messages, and tests set its recovery points.
// It responds to mqhk's queries, follows MQ's rules for SET LOG ARCHIVED and
// LogManagement, and can inject faults.
package fakemq

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
)

// Manager is the state of a fake queue manager.
type Manager struct {
	Name         string
	ID           string // QMID; derived from Name by default
	Ended        bool
	Status       string // status that dspmq prints; "Running" or "Ended normally" by default
	Installation string // INSTPATH; the parent of Host.Bin by default
	LogType      string // LINEAR by default
	Management   string // LogManagement in qm.ini; Manual by default
	IsOldVersion bool   // before 9.0.2: no ARCHLOG, LOGTYPE or message severities
	OmitsExtents bool   // DISPLAY QMSTATUS omits CURRLOG, RECLOG and MEDIALOG
	LogStart     string // optional LOGSTRDA(...) LOGSTRTI(...), reported since 9.3.2
	Bytes        int64  // size of an extent; 65536 by default

	// These are extent numbers. First is the oldest extent that Create writes, and
	// Current is the extent being written. Restart and Media are the oldest extents that
	// restart and media recovery need.
	First, Current, Restart, Media int
	Reuse                          []int // extents kept for reuse (Rnnnnnnn.LOG)
	Reported                       []int // extents marked as archived by SET LOG ARCHIVED
	SetLogs                        []int // the extent of each SET LOG ARCHIVED, including repeated and refused ones

	// Objects overrides the lines that DISPLAY CONN, QSTATUS or QLOCAL prints below its
	// header. By default each prints one object.
	Objects map[string]string
	// Authorities are those that dspmqaut prints for every user, such as "chg".
	Authorities []string
	// ImageCode is the exit code of rcdmqimg. Unless it is 0, the recovery points do not
	// move.
	ImageCode int
	// Accepted and Refused override the responses to SET LOG. The real message IDs are
	// unknown, so the defaults use AMQ0000.
	Accepted, Refused string

	Data, Log string // set by Create: the directory of qm.ini, and the parent of "active"
}

// Behaviour is a fault that a command exhibits. The zero value is no fault.
type Behaviour string

// These are the faults that [Host.SetBehaviour] can give a command.
const (
	Truncated       Behaviour = "half"     // prints half the response and exits normally
	Garbage         Behaviour = "garbage"  // prints binary garbage
	WrongManager    Behaviour = "another"  // responds as another queue manager
	Refusing        Behaviour = "refusing" // exit code 10, AMQ8135
	Failing         Behaviour = "failing"  // exit code 20, AMQ8146
	Hanging         Behaviour = "hanging"  // never exits
	IgnoringSignals Behaviour = "stubborn" // never exits, even on SIGTERM
	Trickling       Behaviour = "dripping" // prints single bytes forever
	Flooding        Behaviour = "flooding" // prints large blocks forever
	Forking         Behaviour = "forking"  // responds, but leaves a child that holds its output open
	Killed          Behaviour = "killed"   // is killed after half the response
)

// Host is a directory tree that imitates a machine with an MQ installation.
type Host struct {
	Root string // replaces /var/mqm
	Bin  string // contains the commands
}

// New creates a host without queue managers in root. Its paths contain spaces, to test
// quoting.
func New(root string) (*Host, error) {
	h := &Host{Root: filepath.Join(root, "var mqm"), Bin: filepath.Join(root, "opt mqm", "bin")}
	program, err := programPath()
	if err != nil {
		return nil, err
	}
	for _, dir := range []string{h.Root, filepath.Join(h.Bin, managersDir)} {
		if err := os.MkdirAll(dir, 0o750); err != nil {
			return nil, err
		}
	}
	for name := range commands {
		if err := install(program, filepath.Join(h.Bin, name)); err != nil {
			return nil, err
		}
	}
	err = updateState(h.Bin, func(s *state) error {
		s.Root = h.Root
		s.Behaviours = map[string]Behaviour{}
		return s.writeMQSIni()
	})
	return h, err
}

// install creates a command that runs program.
func install(program, command string) error {
	if runtime.GOOS == "windows" { // a symbolic link needs a privilege
		return os.WriteFile(command+".cmd", []byte(`@"`+program+`" `+commandFlag+` "%~dpn0" %*`+"\r\n"), 0o700)
	}
	return os.Symlink(program, command)
}

// SetBehaviour sets the behaviour of later calls of a command.
func (h *Host) SetBehaviour(command string, b Behaviour) error {
	return updateState(h.Bin, func(s *state) error {
		s.Behaviours[command] = b
		return nil
	})
}

// Calls returns the command lines that were run, in order.
func (h *Host) Calls() ([]string, error) {
	text, err := os.ReadFile(filepath.Join(h.Bin, "calls"))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return strings.Split(strings.TrimSuffix(string(text), "\n"), "\n"), err
}

// Change modifies a queue manager's state, but not its files.
func (h *Host) Change(name string, change func(*Manager)) error {
	return updateState(h.Bin, func(s *state) error {
		m, err := s.manager(name)
		if err == nil {
			change(m)
		}
		return err
	})
}

// Manager returns a queue manager's current state.
func (h *Host) Manager(name string) (Manager, error) {
	var found Manager
	err := h.Change(name, func(m *Manager) { found = *m })
	return found, err
}

// helper holds the state of the small program (package prog) that runs the commands; see
// [Prepare].
var helper struct {
	once      sync.Once
	isEnabled bool
	dir       string // temporary directory
	file      string // empty if the build failed
}

// Prepare makes the commands use a small separate program, and returns a function that
// deletes that program. Otherwise they use the test binary, which is slow to start under
// the race detector. The program is built by the first call of [New], so fuzz workers
// that need no host do not build it.
func Prepare() (remove func()) {
	helper.isEnabled = true
	return func() {
		if helper.dir != "" {
			_ = os.RemoveAll(helper.dir) // best effort
		}
	}
}

// buildHelper builds the program. If the build fails, helper.file stays empty and the
// commands use the test binary.
func buildHelper() {
	dir, err := os.MkdirTemp("", "mqhk-fakemq-")
	if err != nil {
		return
	}
	helper.dir = dir
	file := filepath.Join(dir, "mq.exe") // Windows needs the extension
	command := exec.CommandContext(context.Background(), "go", "build", "-ldflags=-w", "-o", file, "github.com/mqhk/mqhk/internal/testutil/fakemq/prog")
	if command.Run() == nil {
		helper.file = file
	}
}

// programPath returns the file that the commands link to.
func programPath() (string, error) {
	if helper.isEnabled {
		helper.once.Do(buildHelper)
	}
	if helper.file != "" {
		return helper.file, nil
	}
	return os.Executable()
}
