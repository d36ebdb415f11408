package qmgr

import (
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// Spec holds the parameters of CRTMQM, the command that creates a queue manager.
// Upper-case words in the comments are the keywords of that command.
type Spec struct {
	// Name is the queue manager name (MQMNAME): 1 to 48 letters, digits and . / _ %.
	Name string
	// Library is the library for the journal (MQMLIB). If it is empty, a name is
	// generated: QM and the upper-case queue manager name, truncated to 10 characters and
	// made unique.
	Library string
	// Letter is the x in the journal name AMQxJRN, A to Z; 0 means A. Each instance of a
	// multi-instance queue manager has its own letter.
	Letter byte
	// Threshold is the size in KB at which the system attaches a new receiver; 0 means
	// 100000. A real system allows 100000 to 1000000000; the simulator allows as little
	// as 64.
	Threshold int64
	// FirstReceiver is the name of the first receiver; empty means AMQx000000.
	FirstReceiver string
	// OldMessages makes the recovery point messages AMQ7460 and AMQ7462 contain only the
	// time and no receiver name, as in MQ V5.1 and V5.2.
	OldMessages bool
	// SizeOption is the journal's receiver size option (RCVSIZOPT) without the asterisk:
	// MAXOPT1, MAXOPT2, MAXOPT3 or empty.
	SizeOption string
	// Default makes this the system's default queue manager (DFTQMGR); see [Default].
	Default bool `json:",omitempty"`
	// NoSync skips disk syncs, for speed.
	NoSync bool
}

// Manager is a simulated queue manager. Only one process may use it at a time. Between
// processes, a running queue manager is suspended: its state is saved to disk, and the
// next process resumes it without a restart.
type Manager struct {
	sys       *os400.System
	spec      Spec   // with the defaults filled in
	directory string // name of its directory under qmgrs

	// runMu is held exclusively to start or stop the queue manager, and shared by
	// operations that need it running.
	runMu  sync.RWMutex
	engine *engine.Engine // nil while stopped or suspended
	writer *journalWriter // set while engine is set

	checkpointMu        sync.Mutex  // held while taking a checkpoint that is due
	journalFullReported atomic.Bool // the "journal full" message CPA7090 has been sent to the operator

	// applications holds the application name of each open unit of work. updateState
	// copies the names to the state file sim.json.
	applications *engine.ApplicationTable

	mu    sync.Mutex // guards saved
	saved savedState
}

// Name returns the name of the queue manager.
func (m *Manager) Name() string { return m.spec.Name }

// Library returns the name of the library that holds the queue manager's journal.
func (m *Manager) Library() string { return m.spec.Library }

// Journal returns the ID of the queue manager's journal, AMQxJRN.
func (m *Manager) Journal() os400.ID {
	return os400.ID{Library: m.spec.Library, Name: "AMQ" + string(m.spec.Letter) + "JRN"}
}

// MessageQueue returns the ID of QMQMMSG, the IBM i message queue on which the queue
// manager logs its messages.
func (m *Manager) MessageQueue() os400.ID {
	return os400.ID{Library: m.spec.Library, Name: "QMQMMSG"}
}

// Space returns the ID of AMQJRNINF, the user space (an object that holds raw bytes) in
// which the queue manager publishes its oldest recovery point. It is created at the first
// start.
func (m *Manager) Space() os400.ID { return os400.ID{Library: m.spec.Library, Name: "AMQJRNINF"} }

// QMID returns the identifier that MQ derives from the name and the time of creation.
func (m *Manager) QMID() string { return m.spec.Name + m.saved.Created.Format("_2006-01-02_15.04.05") }

// Engine returns the running engine, or nil. It is for tests: operations that bypass the
// Manager do not trigger checkpoints.
func (m *Manager) Engine() *engine.Engine {
	m.runMu.RLock()
	defer m.runMu.RUnlock()
	return m.engine
}

// withEngine calls fn with the running engine, or returns ErrNotRunning. The text op
// describes the operation in that error.
func (m *Manager) withEngine(op string, fn func(*engine.Engine) error) error {
	m.runMu.RLock()
	defer m.runMu.RUnlock()
	if m.engine == nil {
		return fmt.Errorf("%s on queue manager %s: %w", op, m.Name(), ErrNotRunning)
	}
	return fn(m.engine)
}

// qualifiedJobName returns a job name in the form NUMBER/USER/NAME. unitNumber is the
// unit of work number for an application's job, and 0 for the queue manager's own jobs.
// The job number is derived from unitNumber and the queue manager name, so that runs are
// reproducible.
func (m *Manager) qualifiedJobName(name string, unitNumber uint64) string {
	jobUser := mqUser
	if unitNumber != 0 {
		jobUser = "QUSER"
	}
	// Job numbers have six digits, from 100000 to 999999.
	base := uint64(crc32.ChecksumIEEE([]byte(m.Name()))) % 400_000
	return fmt.Sprintf("%06d/%s/%s", 100_000+(base+unitNumber)%900_000, jobUser, sanitizeJobName(name))
}

// sanitizeJobName converts an application name to a valid job name.
func sanitizeJobName(application string) string {
	name := strings.Map(func(c rune) rune {
		switch {
		case c >= 'A' && c <= 'Z', c >= '0' && c <= '9', strings.ContainsRune("$#@_.", c):
			return c
		}
		return '_'
	}, strings.ToUpper(application))
	name = strings.TrimLeft(name, "0123456789_.")
	if name == "" {
		return "QMQJOB"
	}
	return name[:min(len(name), maxObjectNameLength)]
}

// Open opens the named queue manager without starting it. It returns [ErrUnknown] for an
// unknown name; if mqs.ini or sim.json is missing (fs.ErrNotExist) or unreadable, the
// error names the file. A suspended queue manager needs [Manager.Resume]. If the saved
// state is running but not suspended, the previous process died, and the queue manager
// counts as crashed.
func Open(sys *os400.System, name string) (*Manager, error) {
	entry, err := findEntry(sys, name)
	if err != nil {
		return nil, err
	}
	saved, err := readState(sys, entry.directory)
	if err != nil {
		return nil, fmt.Errorf("opening queue manager %s: %w", name, err)
	}
	if saved.Name != name || saved.Library != entry.library || saved.Directory != entry.directory {
		return nil, fmt.Errorf("opening queue manager %s: %s belongs to queue manager %s in library %s, but %s specifies library %s",
			name, statePath(entry.directory), saved.Name, saved.Library, registryIni, entry.library)
	}
	if saved.State == Running && !saved.Suspended {
		saved.State = Crashed
	}
	m := &Manager{sys: sys, spec: saved.Spec, directory: saved.Directory, saved: saved, applications: engine.NewApplicationTable(saved.Applications)}
	return m, nil
}

// Status holds the attributes of DISPLAY QMSTATUS.
type Status struct {
	Name  string
	State string // a [State]
	// CurrLog is the attached receiver. RecLog and MediaLog are the receivers of the
	// startup and media recovery points that the queue manager last reported, or empty if
	// it has reported none.
	CurrLog, RecLog, MediaLog string
	// LogPath is blank on IBM i.
	LogPath string
	// Started is the time of the last start, or zero if there was none.
	Started time.Time
}

// Status returns the status of the queue manager, running or not.
func (m *Manager) Status() Status {
	saved, points := m.state(), m.Points()
	s := Status{
		Name: saved.Name, State: string(saved.State),
		RecLog: points.Startup.Receiver, MediaLog: points.Media.Receiver,
	}
	if !saved.Started.IsZero() {
		s.Started = m.localTime(saved.Started)
	}
	if j, err := m.sys.Journal(m.Journal()); err == nil {
		s.CurrLog = j.Attached.Name
	}
	return s
}

// Suspended reports whether the queue manager is waiting for [Manager.Resume].
func (m *Manager) Suspended() bool { return m.state().Suspended }

// Errors about queue manager names and states.
var (
	// ErrName means the queue manager name is invalid.
	ErrName = errors.New("not a valid queue manager name")
	// ErrExists means the name is already in use (AMQ8110).
	ErrExists = errors.New("the queue manager already exists")
	// ErrUnknown means mqs.ini does not list the queue manager (AMQ8118).
	ErrUnknown = errors.New("the queue manager does not exist")
	// ErrRunning means the queue manager is already running.
	ErrRunning = errors.New("the queue manager is running")
	// ErrNotRunning means the queue manager is not running (AMQ8146). It wraps
	// engine.ErrStopped.
	ErrNotRunning = fmt.Errorf("it was not started: %w", engine.ErrStopped)
	// ErrNotSuspended means there is nothing to resume.
	ErrNotSuspended = errors.New("the queue manager is not suspended")
)

// maxNameLength is the maximum length of a queue manager name (MQ_Q_MGR_NAME_LENGTH).
const maxNameLength = 48

// maxObjectNameLength is the maximum length of an IBM i library, job or other object
// name.
const maxObjectNameLength = 10

// checkName validates a queue manager name: 1 to 48 letters, digits and . / _ %.
func checkName(name string) error {
	if name == "" || len(name) > maxNameLength {
		return fmt.Errorf("%w: %q", ErrName, name)
	}
	for _, c := range []byte(name) {
		isLetter := c|0x20 >= 'a' && c|0x20 <= 'z' // setting bit 0x20 makes a letter lower case
		if !isLetter && !strings.ContainsRune("0123456789./_%", rune(c)) {
			return fmt.Errorf("%w: %q", ErrName, name)
		}
	}
	return nil
}

// libraryFor generates the library name for a queue manager: QM and the upper-case name,
// truncated to 10 characters (for example QMTEST, QMSATURN.Q). If that name is taken, it
// is made to end in a number; how MQ makes the name unique is not documented.
func libraryFor(name string, isTaken func(string) bool) string {
	base := "QM" + strings.Map(func(c rune) rune {
		if c == '/' || c == '%' {
			return '_' // not valid in an object name
		}
		return c
	}, strings.ToUpper(name))
	base = base[:min(len(base), maxObjectNameLength)]
	for library, n := base, 1; ; n++ {
		if !isTaken(library) {
			return library
		}
		suffix := strconv.Itoa(n)
		library = base[:min(len(base), maxObjectNameLength-len(suffix))] + suffix
	}
}

// directoryFor returns the name of the queue manager's directory. Dots become exclamation
// marks and slashes become ampersands. The integrated file system ignores case, so names
// can collide; a number is then appended.
func directoryFor(name string, isTaken func(string) bool) string {
	base := strings.NewReplacer(".", "!", "/", "&").Replace(name)
	for directory, n := base, 0; ; n++ {
		if !isTaken(directory) {
			return directory
		}
		directory = fmt.Sprintf("%s.%03d", base, n)
	}
}
