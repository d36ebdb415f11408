package sim

import (
	"context"
	"path/filepath"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Multi describes an IBM MQ for Multiplatforms queue manager to add to an estate.
type Multi struct {
	multisim.Spec
	// System names an existing or new system. If empty, a new system with a generated
	// name is created.
	System string
	// Settings configure a new system. Its host name comes from System.
	Settings multisim.Settings
}

func (m Multi) managerName() string   { return m.Name }
func (m Multi) systemName() string    { return m.System }
func (m Multi) platform() mq.Platform { return mq.Multiplatforms }

func (m Multi) createSystem(e *Estate, name string) (*system, error) {
	m.Settings.Name = strings.ToLower(name)
	return e.multiSystem(systemState{Name: name}, func(opts multisim.Options) (*multisim.Host, error) { return multisim.Create(opts, m.Settings) })
}

func (m Multi) create(_ context.Context, s *system, _ bool) (func(context.Context) error, error) {
	b, _ := s.backend.(multiBackend) // Add has checked the platform
	created, err := b.Create(m.Spec)
	return func(context.Context) error { return created.Start() }, err
}

func openMulti(e *Estate, saved systemState) (*system, error) {
	return e.multiSystem(saved, multisim.Open)
}

func (e *Estate) multiSystem(saved systemState, open func(multisim.Options) (*multisim.Host, error)) (*system, error) {
	root, err := filepath.Abs(e.systemDir(saved.Name)) // MQ's configuration files hold absolute paths
	if err != nil {
		return nil, err
	}
	disk := fsys.DirWithModes(root, multisim.Modes)
	c := e.newClock(saved)
	if e.readOnly {
		disk = fsys.ReadOnly(disk)
	}
	if e.state.NoSync {
		disk = fsys.NoSync(disk)
	}
	host, err := open(multisim.Options{
		Disk:      disk,
		Root:      filepath.ToSlash(root),
		Now:       c.Now,
		NameInUse: e.usedOnOtherSystem(saved.Name),
		Variants:  e.state.Variants,
		Pass: func(d time.Duration) error {
			_, err := e.Advance(context.Background(), d, nil) // a command is not interrupted
			return err
		},
	})
	return &system{name: saved.Name, clock: c, backend: multiBackend{host, disk}}, err
}

// multiBackend implements [backend] for Multiplatforms.
type multiBackend struct {
	*multisim.Host
	disk fsys.FS
}

func (b multiBackend) managers() (all []manager) {
	for _, m := range b.Managers() {
		all = append(all, multiManager{m, b})
	}
	return all
}

func (b multiBackend) readErrors() map[string]error  { return b.Unreadable() }
func (b multiBackend) tick(context.Context) error    { return b.Tick() }
func (b multiBackend) suspend(context.Context) error { return b.Suspend() }

// query always fails. A Multiplatforms system is observed through its control commands and
// its files.
func (b multiBackend) query(_ context.Context, _ string, q mq.Query) (mq.Response, error) {
	return mq.Response{}, &mq.NoResponseError{Query: q}
}

// multiManager implements [manager] for Multiplatforms.
type multiManager struct {
	*multisim.Manager
	host multiBackend
}

func (m multiManager) Resume(context.Context) error { return m.Manager.Resume() }
func (m multiManager) Crash(context.Context) error  { return m.Manager.Crash() }
func (m multiManager) state() (string, bool)        { return m.State(), m.Running() }

func (m multiManager) target() mq.Target {
	return mq.Target{Name: m.Name(), Platform: mq.Multiplatforms}
}

func (m multiManager) countNonPersistent() (n int) {
	if m.Running() {
		for _, o := range m.Engine().Objects() {
			n += o.Count().NonPersistent
		}
	}
	return n
}

func (m multiManager) connect(now func() time.Time) workload.QueueManager {
	return connection{m.Engine(), now, func(queue string) error {
		return m.Engine().Define(engine.Ref{Kind: engine.Queue, Name: queue}, mqscsim.Unlimited())
	}}
}

func (m multiManager) fillStatus(st *ManagerStatus) {
	log := m.LogStatus()
	st.Log = &log
	st.Bytes = log.Bytes
	if _, free, limited := m.host.DiskSpace(); limited {
		st.Free = &free
	}
	if !m.Running() {
		return
	}
	st.Work = &WorkStatus{}
	for _, o := range m.Engine().Objects() {
		if o.Kind == engine.Queue && !strings.HasPrefix(o.Name, "SYSTEM.") {
			st.Work.addQueue(o.Count().Depth, o.Damaged)
		}
	}
	for _, u := range m.Engine().Units() {
		if u.First.LSN != 0 {
			st.Work.addUnit(u.First.Time.In(st.Clock.Location()))
		}
	}
}

// MultiManager returns the named Multiplatforms queue manager, or nil.
func (e *Estate) MultiManager(name string) *multisim.Manager {
	_, found, _ := e.find(name)
	m, _ := found.(multiManager)
	return m.Manager
}
