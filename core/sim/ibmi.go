package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
)

// IBMi describes an IBM i queue manager to add to an estate.
type IBMi struct {
	ibmisim.Spec
	// System names an existing or new system. If empty, a new system with a generated
	// name is created.
	System string
	// Capacity is the size of a new system's ASP in bytes, or 0 for no limit.
	Capacity int64
}

func (i IBMi) managerName() string   { return i.Name }
func (i IBMi) systemName() string    { return i.System }
func (i IBMi) platform() mq.Platform { return mq.IBMi }

func (i IBMi) createSystem(e *Estate, name string) (*system, error) {
	opts, c := e.ibmiOptions(systemState{Name: name})
	created, err := ibmisim.Create(opts, i.Capacity)
	return &system{name: name, clock: c, backend: ibmiBackend{created}}, err
}

func (i IBMi) create(_ context.Context, s *system, _ bool) (start func(context.Context) error, err error) {
	b, ok := s.backend.(ibmiBackend)
	if !ok {
		return nil, fmt.Errorf("%w: system %s is not an IBM i system", ErrUsage, s.name)
	}
	m, err := b.CreateManager(i.Spec)
	return func(context.Context) error { _, err := m.Start(); return err }, err
}

func (e *Estate) ibmiOptions(saved systemState) (ibmisim.Options, *clock) {
	c := e.newClock(saved)
	disk := fsys.Sub(e.disk, path.Join(systemsDir, saved.Name))
	if e.state.NoSync {
		disk = fsys.NoSync(disk)
	}
	return ibmisim.Options{Name: saved.Name, Dir: e.systemDir(saved.Name), Disk: disk, Now: c.Now, Variants: e.state.Variants}, c
}

func openIBMi(e *Estate, saved systemState) (*system, error) {
	opts, c := e.ibmiOptions(saved)
	opened, err := ibmisim.Open(opts)
	return &system{name: saved.Name, clock: c, backend: ibmiBackend{opened}}, err
}

// IBMiSystem returns the named IBM i system or, if name is empty, the only one. It returns
// nil if there is no such system.
func (e *Estate) IBMiSystem(name string) *ibmisim.System {
	var found []*ibmisim.System
	for _, s := range e.systems {
		if b, ok := s.backend.(ibmiBackend); ok && (name == "" || s.name == name) {
			found = append(found, b.System)
		}
	}
	if len(found) != 1 {
		return nil
	}
	return found[0]
}

// IBMiManager returns the named IBM i queue manager.
func (e *Estate) IBMiManager(name string) (*ibmisim.Manager, error) {
	_, found, err := e.find(name)
	m, ok := found.(ibmiManager)
	if err == nil && !ok {
		err = fmt.Errorf("%w: %s is not on IBM i; only IBM i has CL commands and save files", ErrUsage, name)
	}
	return m.Manager, err
}

// ibmiBackend implements [backend] for IBM i.
type ibmiBackend struct{ *ibmisim.System }

func (b ibmiBackend) managers() []manager {
	var all []manager
	for _, m := range b.Managers {
		all = append(all, ibmiManager{m})
	}
	return all
}

// readErrors returns nil: all queue managers are in the system's one state file.
func (b ibmiBackend) readErrors() map[string]error  { return nil }
func (b ibmiBackend) tick(context.Context) error    { return b.Tick() }
func (b ibmiBackend) suspend(context.Context) error { return b.Suspend() }

func (b ibmiBackend) query(ctx context.Context, user string, q mq.Query) (mq.Response, error) {
	if err := ctx.Err(); err != nil {
		return mq.Response{}, fmt.Errorf("running query %s: %w", q, err)
	}
	return b.Query(cmp.Or(user, ibmisim.DefaultUser), q)
}

// ibmiManager implements [manager] for IBM i.
type ibmiManager struct{ *ibmisim.Manager }

func (m ibmiManager) Name() string                       { return m.Spec.Name }
func (m ibmiManager) Resume(context.Context) error       { return m.Manager.Resume() }
func (m ibmiManager) Crash(context.Context) error        { return m.Manager.Crash() }
func (m ibmiManager) state() (name string, running bool) { return m.State, m.State == ibmisim.Running }

func (m ibmiManager) countNonPersistent() (n int) {
	for _, q := range m.Queues() {
		n += q.Count().NonPersistent
	}
	return n
}

func (m ibmiManager) target() mq.Target {
	return mq.Target{Name: m.Name(), Platform: mq.IBMi, Library: m.Library}
}

func (m ibmiManager) connect(now func() time.Time) workload.QueueManager {
	return connection{m.Engine(), now, func(queue string) error {
		return m.Engine().Define(engine.Ref{Kind: engine.Queue, Name: queue}, nil)
	}}
}

func (m ibmiManager) fillStatus(st *ManagerStatus) {
	local := func(t time.Time) time.Time { return t.In(m.Now().Location()).Truncate(time.Millisecond) }
	st.JournalStatus = &JournalStatus{
		Journal: m.Library + "/" + ibmisim.Journal, Attached: m.Attached().Name, Receivers: len(m.Receivers),
		Startup: RecoveryPoint{m.Startup.Receiver, local(m.Startup.Time)},
		Media:   RecoveryPoint{m.Media.Receiver, local(m.Media.Time)},
	}
	for _, r := range m.Receivers {
		st.Bytes += r.Size
		if r.Status == ibmisim.Online {
			st.Unsaved++
		}
	}
	if m.System().Capacity > 0 {
		st.Free = new(m.System().Free())
	}
	for _, w := range m.System().Waiting {
		st.Waiting = append(st.Waiting, fmt.Sprintf("%s: message %d about %s/%s", w.Job.Name, w.Key, w.Library, w.Receiver))
	}
	if m.Engine() == nil {
		return
	}
	st.Work = &WorkStatus{}
	for _, q := range m.Queues() {
		st.Work.addQueue(q.Count().Depth, q.Damaged)
	}
	for _, u := range m.Engine().Units() {
		st.Work.addUnit(local(u.First.Time))
	}
}

// NewJob starts a batch job for the user QMQM. Settings made with CHGJOB apply to later
// commands in the same job.
func (e *Estate) NewJob() *ibmisim.Job { return e.NewJobAs("") }

// NewJobAs starts a batch job for a user profile, or for QMQM if user is empty. If the
// profile does not exist, every command fails with CPF2204.
func (e *Estate) NewJobAs(user string) *ibmisim.Job {
	e.state.Jobs++
	user = cmp.Or(user, ibmisim.DefaultUser)
	return &ibmisim.Job{Name: fmt.Sprintf("%06d/%s/MQHKSIM", e.state.Jobs%1_000_000, user), User: user}
}

// CL runs a command on the system of a queue manager; see [ibmisim.System.Run]. A command takes
// two seconds of simulated time. DLTJRNRCV takes none, so that thousands of receivers can be
// deleted without saving the clock each time.
func (e *Estate) CL(ctx context.Context, queueManager string, job *ibmisim.Job, text string) (string, error) {
	m, err := e.IBMiManager(queueManager)
	if err != nil {
		return "", err
	}
	if err := ctx.Err(); err != nil {
		return "", err
	}
	if e.readOnly {
		return "", fsys.ErrReadOnly
	}
	output, err := m.System().Run(job, text)
	if command, _ := cl.Parse(text); command.Name == "DLTJRNRCV" {
		return output, err
	}
	return output, errors.Join(err, e.finishCommand(ctx))
}

// RunMQSC is like [Estate.CL] for MQSC commands that may change a queue manager on IBM i.
func (e *Estate) RunMQSC(ctx context.Context, queueManager, user, text string) (string, error) {
	m, err := e.IBMiManager(queueManager)
	if err != nil {
		return "", err
	}
	if e.readOnly {
		return "", fsys.ErrReadOnly
	}
	output, err := m.RunMQSC(user, text)
	return output, errors.Join(err, e.finishCommand(ctx))
}
