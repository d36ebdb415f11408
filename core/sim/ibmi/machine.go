package ibmi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// Machine is an IBM i system with its queue managers. It is safe for concurrent use.
type Machine struct {
	sys *os400.System

	mu       sync.Mutex
	managers []*qmgr.Manager // in the order of mqs.ini
	// NameInUse, if not nil, reports whether a queue manager on another system has the
	// name. Set it before using the Machine.
	NameInUse func(name string) bool
}

// Open opens the queue managers listed in the system's mqs.ini file. It writes nothing;
// suspended queue managers (see [Machine.Suspend]) stay suspended until [Machine.Resume].
func Open(sys *os400.System) (*Machine, error) {
	m := &Machine{sys: sys}
	names, err := qmgr.List(sys)
	if err != nil {
		return nil, fmt.Errorf("listing the queue managers of system %s: %w", sys.Settings().Name, err)
	}
	for _, name := range names {
		manager, err := qmgr.Open(sys, name)
		if err != nil {
			return nil, fmt.Errorf("opening queue manager %s: %w", name, err)
		}
		m.managers = append(m.managers, manager)
	}
	return m, nil
}

// System returns the operating system.
func (m *Machine) System() *os400.System { return m.sys }

// Managers returns the queue managers in order of creation.
func (m *Machine) Managers() []*qmgr.Manager {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.managers)
}

// Manager returns the named queue manager. If it does not exist, the error is the escape
// message (IBM i's form of an exception) AMQ8118.
func (m *Machine) Manager(name string) (*qmgr.Manager, error) {
	for _, manager := range m.Managers() {
		if manager.Name() == name {
			return manager, nil
		}
	}
	return nil, newCommandError("AMQ8118", os400.ID{Name: name}, name, "")
}

// Reopen reads the files of a stopped queue manager again, after they were restored.
func (m *Machine) Reopen(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	reopened, err := qmgr.Open(m.sys, name)
	if err != nil {
		return err
	}
	m.managers[slices.IndexFunc(m.managers, func(other *qmgr.Manager) bool { return other.Name() == name })] = reopened
	return nil
}

// Default returns the queue manager created with DFTQMGR(*YES). If there is none it fails
// with AMQ8118, even if the system has only one queue manager.
func (m *Machine) Default() (*qmgr.Manager, error) {
	name, err := qmgr.Default(m.sys)
	if err != nil {
		return nil, fmt.Errorf("finding the default queue manager: %w", err)
	}
	if name == "" {
		return nil, newCommandError("AMQ8118", os400.ID{Name: "*DFT"}, "*DFT", ": none was created with DFTQMGR(*YES). Specify MQMNAME")
	}
	return m.Manager(name)
}

// Create creates a queue manager (CRTMQM) without starting it.
func (m *Machine) Create(ctx context.Context, spec qmgr.Spec) (*qmgr.Manager, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.ContainsFunc(m.managers, func(other *qmgr.Manager) bool { return other.Name() == spec.Name }) || m.NameInUse != nil && m.NameInUse(spec.Name) {
		return nil, newCommandError("AMQ8110", os400.ID{Name: spec.Name}, spec.Name) // the queue manager already exists
	}
	manager, err := qmgr.Create(ctx, m.sys, spec)
	if err != nil {
		return nil, toCommandError(err, spec.Name, spec.Name)
	}
	m.managers = append(m.managers, manager)
	return manager, nil
}

// Resume resumes all suspended queue managers.
func (m *Machine) Resume(ctx context.Context) error {
	return m.forEach("resuming", (*qmgr.Manager).Suspended, func(manager *qmgr.Manager) error { return manager.Resume(ctx) })
}

// Suspend saves the state of the running queue managers to disk, so that a later
// simulator process can resume them as if they had never stopped. Until Resume, the
// Machine serves only queries.
func (m *Machine) Suspend(ctx context.Context) error {
	return m.forEach("suspending", isInMemory, func(manager *qmgr.Manager) error { return manager.Suspend(ctx) })
}

// Tick runs the periodic work that is due on the system and its running queue managers.
// Conditions such as a full disk (ASP) are reported on message queues, not as errors.
func (m *Machine) Tick(ctx context.Context) error {
	if err := m.sys.Tick(ctx); err != nil {
		return fmt.Errorf("running periodic work on system %s: %w", m.sys.Settings().Name, err)
	}
	return m.forEach("running periodic work of", isInMemory, func(manager *qmgr.Manager) error {
		err := manager.Tick(ctx)
		if errors.As(err, new(*os400.Error)) || errors.Is(err, engine.ErrStopped) {
			return nil
		}
		return err
	})
}

// forEach calls fn for every queue manager for which match is true, and joins the errors.
// The text op describes the operation in error messages.
func (m *Machine) forEach(op string, match func(*qmgr.Manager) bool, fn func(*qmgr.Manager) error) error {
	var errs error
	for _, manager := range m.Managers() {
		if !match(manager) {
			continue
		}
		if err := fn(manager); err != nil {
			errs = errors.Join(errs, fmt.Errorf("%s queue manager %s: %w", op, manager.Name(), err))
		}
	}
	return errs
}

// isRunning reports whether the status of a queue manager is RUNNING. A suspended queue
// manager has that status too.
func isRunning(manager *qmgr.Manager) bool { return manager.Status().State == string(qmgr.Running) }

// isInMemory reports whether a queue manager is running and not suspended.
func isInMemory(manager *qmgr.Manager) bool { return isRunning(manager) && !manager.Suspended() }
