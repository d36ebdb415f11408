package qmgr

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Manager is a simulated queue manager. It adds the behaviour of IBM MQ on Multiplatforms
// to an [engine.Engine], which holds the objects and messages. Only one process may use a
// queue manager at a time.
type Manager struct {
	// site describes the simulated system and MQ installation.
	site Site
	// the MQ release
	level mqversion.Level
	// overhead and costs give the log space that operations use at this release.
	overhead logsize.Overhead
	costs    engine.Costs
	name     string
	dataDir  string
	// config is qm.ini as of the last Open or Start.
	config atomic.Pointer[config]

	// lifecycleMu is held exclusively to start or end the queue manager, and shared by
	// operations that need it running.
	lifecycleMu       sync.RWMutex
	engine            *engine.Engine // nil if ended or suspended; see Suspend
	logOwner          *logOwner      // manages the log for the engine; nil whenever engine is nil
	suspendedSnapshot *snapshot      // status data for queries; set only while suspended

	checkpointMu   sync.Mutex // serializes checkpoints and attempts to free log space
	channelTableMu sync.Mutex // guards the client channel definition table
	logSpace       logSpace
	// operations counts persistent puts and gets since the last checkpoint.
	operations atomic.Int64
	// mustEnd is set when the queue manager object is damaged; see endIfDamaged.
	mustEnd atomic.Bool
	// attributes caches the attributes of the queue manager object. The map is never
	// modified.
	attributes atomic.Pointer[map[string]string]
	alterMu    sync.Mutex // serializes AlterObject
	errlog     errorLog
	// applications names the application of each open unit of work. The saved state holds
	// a copy as of the last save.
	applications *engine.ApplicationTable

	mu             sync.Mutex
	state          savedState
	damageReported map[engine.Ref]bool        // objects for which AMQ7472 was written
	resources      map[string]ResourceManager // participants in global units of work, such as databases
	globals        map[uint64]*globalUnit     // XA units of work that the queue manager coordinates, by number
	stepHook       func(string) error         // for tests; see runStepHook
}

func newManager(site Site, name, dataDir string) (*Manager, error) {
	site = site.withDefaults()
	level, err := site.level()
	if err != nil {
		return nil, err
	}
	m := &Manager{
		site: site, level: level, name: name, dataDir: dataDir,
		applications: engine.NewApplicationTable(nil), damageReported: map[engine.Ref]bool{}, resources: map[string]ResourceManager{}, globals: map[uint64]*globalUnit{},
	}
	m.overhead = logsize.OverheadOf(level.String())
	m.costs = costsOf(m.overhead)
	m.errlog.manager = m
	m.config.Store(&config{})
	return m, nil
}

// Name returns the name of the queue manager.
func (m *Manager) Name() string { return m.name }

// DataDir returns the data directory, relative to [Site.Disk].
func (m *Manager) DataDir() string { return m.dataDir }

// LogDir returns the log directory, relative to [Site.Disk]. It holds the control file
// and the subdirectory "active".
func (m *Manager) LogDir() string { return m.currentConfig().logDir }

// LogSettings returns the log settings in qm.ini as of the last start.
func (m *Manager) LogSettings() extents.Settings { return m.currentConfig().log }

// DataPath returns the absolute path of the data directory.
func (m *Manager) DataPath() string { return m.site.Path(m.dataDir) }

// LogPath returns the absolute path of the extent directory, as in LOGPATH of DISPLAY
// QMSTATUS.
func (m *Manager) LogPath() string { return m.site.Path(m.currentConfig().logDir) + "/active/" }

// Now returns the current time in the system's time zone.
func (m *Manager) Now() time.Time { return m.site.Now() }

// path returns the name, relative to [Site.Disk], of a file in the data directory.
func (m *Manager) path(name string) string { return path.Join(m.dataDir, name) }

func (m *Manager) currentConfig() *config { return m.config.Load() }

func (m *Manager) disk() fsys.FS { return m.site.Disk }

// localTime converts t to the system's time zone.
func (m *Manager) localTime(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return t.In(m.site.Now().Location())
}

// Engine returns the running engine, or nil. It is meant for tests: operations made
// directly on the engine trigger no checkpoints.
func (m *Manager) Engine() *engine.Engine {
	m.lifecycleMu.RLock()
	defer m.lifecycleMu.RUnlock()
	return m.engine
}

// withEngine calls fn with the running engine. op describes the operation, for the error
// that is returned if the queue manager is not running.
func (m *Manager) withEngine(op string, fn func(*engine.Engine) error) error {
	m.lifecycleMu.RLock()
	defer m.lifecycleMu.RUnlock()
	if m.engine == nil {
		return fmt.Errorf("%s on queue manager %s: %w", op, m.name, ErrNotRunning)
	}
	return fn(m.engine)
}

// withLogSpace reserves size bytes of log space, calls fn, and then takes any checkpoint
// and writes any event that has become due. A failed checkpoint does not fail the
// operation; the next operation retries it.
func (m *Manager) withLogSpace(ctx context.Context, op string, size int64, fn func(*engine.Engine) error) error {
	err := m.withEngine(op, func(e *engine.Engine) error {
		if err := m.reserveSpace(ctx, e, size); err != nil {
			return fmt.Errorf("%s: %w", op, err)
		}
		err := fn(e)
		m.releaseSpace(size)
		if err := m.translateError(e, err); err != nil {
			return err
		}
		if m.checkpointMu.TryLock() {
			defer m.checkpointMu.Unlock()
			_ = m.translateError(e, m.checkpointIfDue(ctx, e))
		}
		m.putPendingEvent(ctx, e)
		return nil
	})
	m.endIfDamaged(ctx)
	return err
}

// translateError converts an engine or log error to the error that MQ would return. It
// also reports damaged objects and a full log in the error log.
func (m *Manager) translateError(e *engine.Engine, err error) error {
	var mqErr *Error
	switch {
	case err == nil, errors.As(err, &mqErr):
		return err
	case errors.Is(err, engine.ErrBackedOut):
		return &Error{Reason: BackedOut, Err: err}
	case errors.Is(err, engine.ErrDamaged):
		m.reportNewDamage(e)
		return &Error{Reason: ObjectDamaged, Err: err}
	case isLogFull(err):
		return m.logFullError(err)
	}
	return err
}

// managerPID returns the simulated process ID of the queue manager.
func (m *Manager) managerPID() int { return m.pid(0) }

// pid returns the simulated process ID of the application with this unit of work number.
// It is derived from the queue manager name so that runs are reproducible.
func (m *Manager) pid(number uint64) int {
	base := uint64(crc32.ChecksumIEEE([]byte(m.name))) % 20_000
	return int(2_000 + (base+number)%30_000)
}

// Open opens the queue manager in dataDir and reads its qm.ini. It starts nothing and
// writes nothing. A suspended queue manager (see [Manager.Suspend]) waits for
// [Manager.Resume]. A queue manager that was running and not suspended is treated as
// crashed.
func Open(site Site, name, dataDir string) (*Manager, error) {
	m, err := newManager(site, name, dataDir)
	if err != nil {
		return nil, err
	}
	if err := m.reloadConfig(); err != nil {
		return nil, fmt.Errorf("opening queue manager %s: %w", name, err)
	}
	state, err := readState(m.disk(), m.path(stateFile))
	if err != nil {
		return nil, fmt.Errorf("opening queue manager %s: %w", name, err)
	}
	if state.State == Running && !state.Suspended {
		state.State = EndedUnexpectedly
	}
	if state.Root != m.site.Root || !state.Owner.Known {
		state.Owner, state.Root = m.dataDirOwner(), m.site.Root // the simulator's directory was moved
	}
	m.state = state
	m.applications = engine.NewApplicationTable(state.Applications)
	for number, g := range state.Globals {
		m.globals[number] = g
	}
	if state.Suspended {
		m.suspendedSnapshot, err = m.readSnapshot()
	}
	return m, err
}
