package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
)

// system is one simulated computer of an estate. It holds what all platforms have in
// common, a name and a clock, and leaves the rest to its backend.
type system struct {
	name  string
	clock *clock
	backend
}

// backend is the platform-specific part of a system: it simulates the system's queue
// managers and their storage. It is an [ibmiBackend], a [multiBackend] or a [zosBackend].
type backend interface {
	// managers returns the queue managers in order of creation.
	managers() []manager
	// readErrors maps the name of each queue manager whose files cannot be read to the
	// error. Such queue managers are not among those that managers returns.
	readErrors() map[string]error
	// tick runs the background work that is due by the system's clock.
	tick(context.Context) error
	// suspend saves the in-memory state of the running queue managers and unloads them,
	// so that the next [Open] can resume them as if they had never stopped.
	suspend(context.Context) error
	// query runs a query with a user's authority; an empty user has full authority.
	query(ctx context.Context, user string, q mq.Query) (mq.Response, error)
}

// manager is a queue manager of any platform.
type manager interface {
	Name() string
	// Suspended reports whether the queue manager was running when the estate was closed
	// and has not been resumed yet.
	Suspended() bool
	Resume(context.Context) error
	Crash(context.Context) error
	// Engine returns the engine of a running queue manager on IBM i or Multiplatforms, or nil.
	Engine() *engine.Engine
	// countNonPersistent returns the number of messages that a crash would lose.
	countNonPersistent() int
	// state returns the platform's name for the current state, and whether the queue
	// manager is running. A suspended queue manager counts as running.
	state() (name string, running bool)
	// target returns the unit that housekeeping acts on: the queue manager itself or, if
	// it is a member of a queue-sharing group, that group.
	target() mq.Target
	// connect returns the interface that applications use. now is the system's clock.
	connect(now func() time.Time) workload.QueueManager
	// fillStatus sets the platform-specific fields of the status.
	fillStatus(*ManagerStatus)
}

// platformDriver describes how to simulate a platform.
type platformDriver struct {
	// open opens an existing system without writing anything. saved is the system's entry
	// in estate.json.
	open func(e *Estate, saved systemState) (*system, error)
	// faults lists the failures that can be injected, such as a crash.
	faults []FaultKind
}

func platformDrivers() map[mq.Platform]platformDriver {
	return map[mq.Platform]platformDriver{
		mq.IBMi:           {open: openIBMi, faults: append(ibmiFaults(), diagnosticFaults()...)},
		mq.Multiplatforms: {open: openMulti, faults: append(multiFaults(), diagnosticFaults()...)},
		mq.ZOS:            {open: openZOS, faults: zosFaults()},
	}
}

// Platforms returns the platforms that can be simulated.
func Platforms() []mq.Platform { return slices.Sorted(maps.Keys(platformDrivers())) }

// Spec describes a queue manager to add to an estate: [IBMi], [Multi] or [ZOS].
type Spec interface {
	managerName() string
	// systemName returns the name of the system to use, or "" for a new system.
	systemName() string
	platform() mq.Platform
	// createSystem creates the named system in an empty directory.
	createSystem(e *Estate, name string) (*system, error)
	// create creates the queue manager on s and returns a function that starts it. noSync
	// is the estate's [Settings.NoSync].
	create(ctx context.Context, s *system, noSync bool) (start func(context.Context) error, err error)
}

func (e *Estate) openSystem(saved systemState) (*system, error) {
	driver, ok := platformDrivers()[saved.Platform]
	if !ok {
		return nil, fmt.Errorf("platform %q cannot be simulated", saved.Platform)
	}
	return driver.open(e, saved)
}

// platformOf returns the platform recorded for s, or "" if s is not recorded yet.
func (e *Estate) platformOf(s *system) mq.Platform {
	for _, saved := range e.state.Systems {
		if saved.Name == s.name {
			return saved.Platform
		}
	}
	return ""
}

// manager returns the named queue manager, or nil.
func (s *system) manager(name string) manager {
	for _, m := range s.managers() {
		if m.Name() == name {
			return m
		}
	}
	return nil
}
