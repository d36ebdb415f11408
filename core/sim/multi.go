package sim

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Multi describes an IBM MQ for Multiplatforms queue manager to add to an estate.
type Multi struct {
	qmgr.Spec
	// System names an existing or new system. If empty, a new system with a generated
	// name is created.
	System string
	// Settings configure a new system. Settings.Name and Settings.Zone are ignored: the
	// name comes from System, and the time zone from the estate.
	Settings multi.Settings
}

var _ Spec = Multi{}

func (m Multi) managerName() string   { return m.Name }
func (m Multi) systemName() string    { return m.System }
func (m Multi) platform() mq.Platform { return mq.Multiplatforms }

func (m Multi) createSystem(e *Estate, name string) (*system, error) {
	opts, c := e.multiOptions(systemState{Name: name})
	settings := m.Settings
	settings.Name, settings.Zone = strings.ToLower(name), e.state.Zone
	host, err := multi.Create(opts, settings)
	if err != nil {
		return nil, err
	}
	return e.newMultiSystem(name, c, host, opts.Disk), nil
}

// create creates the queue manager on s and returns a function that starts it.
func (m Multi) create(ctx context.Context, s *system, _ bool) (func(context.Context) error, error) {
	sys, ok := s.platform.(multiSystem)
	if !ok {
		return nil, fmt.Errorf("%w: system %s is not a Multiplatforms system", ErrUsage, s.name)
	}
	created, err := sys.Create(ctx, m.Spec)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error { _, err := created.Start(ctx); return err }, nil
}

// multiSystem implements [platform] for a host with IBM MQ for Multiplatforms.
type multiSystem struct {
	*multi.Host
	disk fsys.FS
}

var _ commandRunner = multiSystem{}

func (s multiSystem) run(ctx context.Context, argv []string, stdin []byte) CommandResult {
	result := s.Run(ctx, argv, stdin)
	return CommandResult{result.Out, result.Err, result.Code}
}

func (s multiSystem) dataRoot() string                            { return s.DataRoot() }
func (s multiSystem) diskSpace() (size, free int64, limited bool) { return s.DiskSpace() }

// multiOptions returns the options and clock of a system. The root directory is made
// absolute because MQ's configuration files contain paths on the real machine.
func (e *Estate) multiOptions(s systemState) (multi.Options, *clock) {
	c := e.newClock(s)
	root := e.systemDir(s.Name)
	if absolute, err := filepath.Abs(root); err == nil {
		root = absolute
	}
	d := fsys.DirWithModes(root, multi.Modes)
	if e.readOnly {
		d = fsys.ReadOnly(d)
	}
	if e.state.NoSync { // not every lower layer has a NoSync option
		d = fsys.NoSync(d)
	}
	return multi.Options{Disk: d, Root: filepath.ToSlash(root), Now: c.Now, NoSync: e.state.NoSync}, c
}

func openMulti(e *Estate, saved systemState) (*system, error) {
	opts, c := e.multiOptions(saved)
	host, err := multi.Open(opts)
	if err != nil {
		return nil, err
	}
	return e.newMultiSystem(saved.Name, c, host, opts.Disk), nil
}

func (e *Estate) newMultiSystem(name string, c *clock, host *multi.Host, d fsys.FS) *system {
	host.NameInUse = e.usedOnOtherSystem(name)
	return &system{name: name, clock: c, platform: multiSystem{host, d}}
}

func (s multiSystem) managers() []manager {
	var all []manager
	for _, m := range s.Managers() {
		all = append(all, multiManager{m, s})
	}
	return all
}

func (s multiSystem) unreadable() map[string]error { return s.Unreadable() }

func (s multiSystem) tick(ctx context.Context) error    { return s.Tick(ctx) }
func (s multiSystem) suspend(ctx context.Context) error { return s.Suspend(ctx) }
func (s multiSystem) force() error                      { return nil } // only IBM i defers changes

// query always fails with [mq.NoResponseError]. A Multiplatforms system is observed by
// running commands ([Host.Display]) and reading files instead.
func (s multiSystem) query(_ context.Context, _ string, q mq.Query) (mq.Response, error) {
	return mq.Response{}, &mq.NoResponseError{Query: q}
}

// multiManager implements [manager] for Multiplatforms.
type multiManager struct {
	*qmgr.Manager
	host multiSystem
}

func (m multiManager) Crash(context.Context) error { return m.Manager.Crash() }

func (m multiManager) countNonPersistent() int {
	n := 0
	for _, q := range m.QueueStatus() {
		_ = m.Browse(q.Name, func(msg engine.Message) bool { // skip damaged queues
			if !msg.Persistent {
				n++
			}
			return true
		})
	}
	return n
}

func (m multiManager) state() (string, bool) {
	state := m.State()
	return string(state), state == qmgr.Running
}

func (m multiManager) target() mq.Target {
	return mq.Target{Name: m.Name(), Platform: mq.Multiplatforms}
}

func (m multiManager) connect(now func() time.Time) workload.QueueManager {
	return workloadAdapter[*qmgr.Unit]{m.Manager, now, m.Define}
}

func (m multiManager) fillStatus(st *ManagerStatus) {
	status := m.Status()
	settings := m.LogSettings()
	log := &LogStatus{
		Path: m.LogPath(), Type: string(settings.Kind), Management: string(settings.Management),
		Current: status.CurrLog, Restart: status.RecLog, Media: status.MediaLog,
	}
	st.Log = log
	log.Extents, log.Reusable, st.Bytes = m.host.countExtents(m.LogDir())
	if _, free, limited := m.host.DiskSpace(); limited {
		st.Free = &free
	}
	if _, running := m.state(); running {
		st.Work = m.workStatus()
	}
}

// workStatus counts queues and units of work, excluding SYSTEM.* queues.
func (m multiManager) workStatus() *WorkStatus {
	w := &WorkStatus{}
	for _, q := range m.QueueStatus() {
		if strings.HasPrefix(q.Name, "SYSTEM.") {
			continue
		}
		w.addQueue(q.Depth, q.Damaged)
	}
	for _, t := range m.Transactions() {
		w.addUnit(t.Started)
	}
	return w
}

// countExtents returns the numbers of used and reusable extents in a log directory, and
// their total size.
func (s multiSystem) countExtents(logDir string) (used, reusable int, bytes int64) {
	dir := path.Join(logDir, extents.ActiveName)
	names, err := s.disk.List(dir)
	if err != nil {
		return 0, 0, 0 // the log directory is missing
	}
	for _, name := range names {
		kind, _, err := mq.ParseExtent(name)
		if err != nil {
			continue
		}
		if kind == mq.ReuseExtent {
			reusable++
		} else {
			used++
		}
		if size, err := fileSize(s.disk, path.Join(dir, name)); err == nil {
			bytes += size
		}
	}
	return used, reusable, bytes
}

func fileSize(d fsys.FS, name string) (int64, error) {
	f, err := d.Open(name)
	if err != nil {
		return 0, err
	}
	size, err := f.Size()
	return size, errors.Join(err, f.Close())
}

// MultiManager returns the named Multiplatforms queue manager, or nil.
func (e *Estate) MultiManager(name string) *qmgr.Manager {
	if _, m, err := e.find(name); err == nil {
		if m, ok := m.(multiManager); ok {
			return m.Manager
		}
	}
	return nil
}
