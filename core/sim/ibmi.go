package sim

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/ibmi"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
)

// This file adds IBM i to an estate (a directory of simulated systems). A simulated IBM i
// system has four layers. From the inside out:
//
//   - [os400.System] is the operating system: journals, receivers, save files and jobs.
//   - [ibmi.Machine] adds the queue managers, and runs commands and queries.
//   - [ibmiBackend] adapts those two to [backend], the interface of all platforms.
//   - [system] adds the name and the clock that a system has on any platform.

// IBMi describes an IBM i queue manager to add to an estate.
type IBMi struct {
	qmgr.Spec
	// System names an existing or new system. If empty, a new system with a generated
	// name is created.
	System string
	// Settings configure a new system. Settings.Name is ignored; see System.
	Settings os400.Settings
}

var _ Spec = IBMi{}

func (i IBMi) managerName() string   { return i.Name }
func (i IBMi) systemName() string    { return i.System }
func (i IBMi) platform() mq.Platform { return mq.IBMi }

func (i IBMi) createSystem(e *Estate, name string) (*system, error) {
	opts, c := e.ibmiOptions(systemState{Name: name})
	settings := i.Settings
	settings.Name = name
	operatingSystem, err := os400.Create(opts, settings)
	if err != nil {
		return nil, err
	}
	return e.newIBMiSystem(name, c, operatingSystem)
}

// create creates the queue manager on s and returns a function that starts it. The first
// queue manager on a system becomes its default queue manager.
func (i IBMi) create(ctx context.Context, s *system, noSync bool) (start func(context.Context) error, err error) {
	b, ok := s.backend.(*ibmiBackend)
	if !ok {
		return nil, fmt.Errorf("%w: system %s is not an IBM i system", ErrUsage, s.name)
	}
	spec := i.Spec
	spec.NoSync = noSync
	spec.Default = spec.Default || len(b.machine.Managers()) == 0
	m, err := b.machine.Create(ctx, spec)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error { _, err := m.Start(ctx); return err }, nil
}

// ibmiBackend implements [backend] for IBM i.
type ibmiBackend struct {
	// operatingSystem is used directly for work that involves no queue manager, such as
	// reading a save file or syncing the disk.
	operatingSystem *os400.System
	// machine wraps that same operatingSystem. It is used for work that may involve the
	// queue managers.
	machine *ibmi.Machine
}

// ibmiOptions returns the options for creating or opening a system, and the system's
// clock.
func (e *Estate) ibmiOptions(saved systemState) (os400.Options, *clock) {
	c := e.newClock(saved)
	return os400.Options{
		Disk: fsys.Sub(e.disk, path.Join(systemsDir, saved.Name)), Now: c.Now,
		NoSync: e.state.NoSync, Exits: ibmi.ExitPrograms(),
	}, c
}

func openIBMi(e *Estate, saved systemState) (*system, error) {
	opts, c := e.ibmiOptions(saved)
	operatingSystem, err := os400.Open(opts)
	if err != nil {
		return nil, err
	}
	return e.newIBMiSystem(saved.Name, c, operatingSystem)
}

func (e *Estate) newIBMiSystem(name string, c *clock, operatingSystem *os400.System) (*system, error) {
	machine, err := ibmi.Open(operatingSystem)
	if err != nil {
		return nil, err
	}
	machine.NameInUse = e.usedOnOtherSystem(name)
	return &system{name: name, clock: c, backend: &ibmiBackend{operatingSystem, machine}}, nil
}

// findIBMiBackend returns the backend of the system that a queue manager is on.
func (e *Estate) findIBMiBackend(queueManager string) (*ibmiBackend, error) {
	s, _, err := e.find(queueManager)
	if err != nil {
		return nil, err
	}
	b, ok := s.backend.(*ibmiBackend)
	if !ok {
		return nil, fmt.Errorf("%w: %s is not on IBM i; only IBM i has CL commands and save files", ErrUsage, queueManager)
	}
	return b, nil
}

// IBMiMachine returns the named IBM i system or, if name is empty, the only one. It returns
// nil if there is no such system.
func (e *Estate) IBMiMachine(name string) *ibmi.Machine {
	var found []*ibmi.Machine
	for _, s := range e.systems {
		if b, ok := s.backend.(*ibmiBackend); ok && (name == "" || s.name == name) {
			found = append(found, b.machine)
		}
	}
	if len(found) != 1 {
		return nil
	}
	return found[0]
}

// IBMiManager returns the named IBM i queue manager, or nil.
func (e *Estate) IBMiManager(name string) *qmgr.Manager {
	if b, err := e.findIBMiBackend(name); err == nil {
		m, _ := b.machine.Manager(name) // findIBMiBackend has just found it
		return m
	}
	return nil
}

func (b *ibmiBackend) managers() []manager {
	var all []manager
	for _, m := range b.machine.Managers() {
		all = append(all, ibmiManager{m, b})
	}
	return all
}

// readErrors would map each queue manager whose files cannot be read to the error. On
// IBM i it is always nil, because a system with such a queue manager fails to open.
func (b *ibmiBackend) readErrors() map[string]error { return nil }

// tick runs the background work that is due, first that of the operating system and then
// that of the queue managers.
func (b *ibmiBackend) tick(ctx context.Context) error { return b.machine.Tick(ctx) }

func (b *ibmiBackend) suspend(ctx context.Context) error { return b.machine.Suspend(ctx) }

// syncDeferred makes the receiver deletions of [Estate.CLDeferred] durable. Receivers
// belong to the operating system, so the queue managers have nothing to sync.
func (b *ibmiBackend) syncDeferred() error { return b.operatingSystem.Sync() }

func (b *ibmiBackend) query(ctx context.Context, user string, q mq.Query) (mq.Response, error) {
	return b.machine.QueryAs(ctx, cmp.Or(user, defaultUser), q)
}

// ibmiManager implements [manager] for IBM i.
type ibmiManager struct {
	*qmgr.Manager
	backend *ibmiBackend
}

func (m ibmiManager) countNonPersistent() int { return m.CountNonPersistent() }

func (m ibmiManager) state() (name string, running bool) {
	state := m.Status().State
	return state, state == string(qmgr.Running)
}

func (m ibmiManager) target() mq.Target {
	return mq.Target{Name: m.Name(), Platform: mq.IBMi, Library: m.Library()}
}

func (m ibmiManager) connect(now func() time.Time) workload.QueueManager {
	define := func(ctx context.Context, queue string) error { return m.DefineQueue(ctx, queue, nil) }
	return workloadAdapter[*qmgr.Unit]{m.Manager, now, define}
}

func (m ibmiManager) fillStatus(st *ManagerStatus) {
	// The recovery points are the oldest journal entries that a restart (Startup) and media
	// recovery (Media) need, as the queue manager last reported them.
	recoveryPoints := m.Points()
	startup, media := recoveryPoints.Startup, recoveryPoints.Media
	operatingSystem := m.backend.operatingSystem
	journal := &JournalStatus{
		Journal: m.Journal().String(),
		Startup: RecoveryPoint{startup.Receiver, startup.Time},
		Media:   RecoveryPoint{media.Receiver, media.Time},
	}
	st.JournalStatus = journal
	for _, r := range operatingSystem.Receivers(m.Journal()) {
		journal.Receivers++
		st.Bytes += r.Size
		switch r.Status {
		case os400.Attached:
			journal.Attached = r.Name
		case os400.Online: // detached, but not saved yet
			journal.Unsaved++
		}
	}
	if storage := operatingSystem.Storage(); storage.Total > 0 { // 0 means unlimited
		st.Free = &storage.Free
	}
	if _, running := m.state(); running {
		st.Work = ibmiWorkStatus(m.Manager)
	}
	for _, w := range operatingSystem.WaitingJobs() {
		st.Waiting = append(st.Waiting, fmt.Sprintf("%s: message %d about %s", w.Job.Name, w.Key, w.Receiver))
	}
}

func ibmiWorkStatus(m *qmgr.Manager) *WorkStatus {
	w := &WorkStatus{}
	for _, q := range m.Queues() {
		w.addQueue(q.Depth, q.Damaged)
	}
	for _, t := range m.Transactions() {
		w.addUnit(t.Started)
	}
	return w
}

// defaultUser is the user profile for commands and queries that name none.
const defaultUser = "QMQM"

// NewJob starts a batch job for the user QMQM. Settings made with CHGJOB apply to later
// commands in the same job.
func (e *Estate) NewJob() *os400.Job { return e.NewJobAs("") }

// NewJobAs starts a batch job for a user profile, or for QMQM if user is empty. If the
// profile does not exist, every command fails with CPF2204.
func (e *Estate) NewJobAs(user string) *os400.Job {
	e.state.Jobs++
	user = cmp.Or(user, defaultUser)
	// An IBM i job name is a six-digit number, the user and a name: 000042/QMQM/MQHKSIM.
	return &os400.Job{Name: fmt.Sprintf("%06d/%s/MQHKSIM", e.state.Jobs%1_000_000, user), User: user}
}

// CL runs a command of the IBM i control language (CL) in a job on the queue manager's
// system. It takes two seconds of simulated time. If the system rejects the command, the
// error is an *os400.Error. If the job waits for an operator's reply, the error is an
// *os400.WaitError.
func (e *Estate) CL(ctx context.Context, queueManager string, job *os400.Job, text string) (ibmi.Result, error) {
	b, err := e.findIBMiBackend(queueManager)
	if err != nil {
		return ibmi.Result{}, err
	}
	result, err := b.machine.Run(ctx, job, text)
	if tickErr := e.finishCommand(ctx); tickErr != nil && err == nil {
		err = tickErr
	}
	return result, err
}

// CLDeferred is like [Estate.CL] but does not sync to disk, so that thousands of
// receivers can be deleted quickly. A deletion becomes durable, and its storage is freed,
// when [Estate.Force] returns nil, a later command succeeds or the simulated clock is
// advanced. Call Force before reporting a deletion: until then, a crash restores the
// receivers intact.
func (e *Estate) CLDeferred(ctx context.Context, queueManager string, job *os400.Job, text string) (ibmi.Result, error) {
	b, err := e.findIBMiBackend(queueManager)
	if err != nil {
		return ibmi.Result{}, err
	}
	result, err := b.machine.RunUnsynced(ctx, job, text)
	if tickErr := e.finishDeferredCommand(ctx, commandDuration); tickErr != nil && err == nil {
		err = tickErr
	}
	return result, err
}

// Force makes the changes of [Estate.CLDeferred] durable. After an error it is unknown
// which of them are durable; Force may be retried.
func (e *Estate) Force() error {
	for _, s := range e.systems {
		if err := s.syncDeferred(); err != nil {
			return err
		}
	}
	return nil
}

// ReadSaveFile opens a save file (an IBM i archive) on the system of a queue manager and
// returns its raw content and size. The estate may be used while the content is read.
// Errors from the simulated system are *os400.Error.
func (e *Estate) ReadSaveFile(queueManager, library, name string) (io.ReadCloser, int64, error) {
	b, err := e.findIBMiBackend(queueManager)
	if err != nil {
		return nil, 0, err
	}
	return b.operatingSystem.FetchSaveFile(os400.ID{Library: library, Name: name})
}

// WriteSaveFile replaces the content of an existing save file (see CRTSAVF) on the system
// of a queue manager. Invalid content is rejected only when it is restored. It takes two
// seconds of simulated time. Errors from the simulated system are *os400.Error.
func (e *Estate) WriteSaveFile(ctx context.Context, queueManager, library, name string, content io.Reader) error {
	b, err := e.findIBMiBackend(queueManager)
	if err != nil {
		return err
	}
	if err := b.operatingSystem.SendSaveFile(os400.ID{Library: library, Name: name}, contextReader{ctx, content}); err != nil {
		return err
	}
	return e.finishCommand(ctx)
}

// ReadStreamFile returns a file in the integrated file system of a queue manager's system.
func (e *Estate) ReadStreamFile(queueManager, path string) ([]byte, error) {
	b, err := e.findIBMiBackend(queueManager)
	if err != nil {
		return nil, err
	}
	return b.operatingSystem.ReadFile(path)
}

// WriteStreamFile replaces such a file.
func (e *Estate) WriteStreamFile(queueManager, path string, content []byte) error {
	b, err := e.findIBMiBackend(queueManager)
	if err != nil {
		return err
	}
	return b.operatingSystem.WriteFile(path, content)
}

// contextReader is a reader that fails once its context is canceled.
type contextReader struct {
	ctx context.Context
	src io.Reader
}

func (r contextReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.src.Read(b)
}
