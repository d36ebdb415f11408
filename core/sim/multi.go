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
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
)

// This file adds IBM MQ for Multiplatforms to an estate (a directory of simulated
// systems). A simulated Multiplatforms system has three layers. From the inside out:
//
//   - [multi.Host] has the disk and the queue managers, and runs control commands such as
//     strmqm.
//   - [multiBackend] adapts it to [backend], the interface of all platforms.
//   - [system] adds the name and the clock that a system has on any platform.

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
	b, ok := s.backend.(multiBackend)
	if !ok {
		return nil, fmt.Errorf("%w: system %s is not a Multiplatforms system", ErrUsage, s.name)
	}
	created, err := b.Create(ctx, m.Spec)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) error { _, err := created.Start(ctx); return err }, nil
}

// multiBackend implements [backend] for IBM MQ for Multiplatforms.
type multiBackend struct {
	*multi.Host
	disk fsys.FS
}

var _ commandRunner = multiBackend{}

func (b multiBackend) run(ctx context.Context, argv []string, stdin []byte) CommandResult {
	result := b.Run(ctx, argv, stdin)
	return CommandResult{Stdout: result.Out, Stderr: result.Err, ExitCode: result.Code}
}

func (b multiBackend) dataRoot() string                            { return b.DataRoot() }
func (b multiBackend) diskSpace() (size, free int64, limited bool) { return b.DiskSpace() }

// multiOptions returns the options and clock of a system. The root directory is made
// absolute because MQ's configuration files contain paths on the real machine.
func (e *Estate) multiOptions(saved systemState) (multi.Options, *clock) {
	c := e.newClock(saved)
	root := e.systemDir(saved.Name)
	if absolute, err := filepath.Abs(root); err == nil {
		root = absolute
	}
	disk := fsys.DirWithModes(root, multi.Modes)
	if e.readOnly {
		disk = fsys.ReadOnly(disk)
	}
	if e.state.NoSync { // not every lower layer has a NoSync option
		disk = fsys.NoSync(disk)
	}
	return multi.Options{Disk: disk, Root: filepath.ToSlash(root), Now: c.Now, NoSync: e.state.NoSync}, c
}

func openMulti(e *Estate, saved systemState) (*system, error) {
	opts, c := e.multiOptions(saved)
	host, err := multi.Open(opts)
	if err != nil {
		return nil, err
	}
	return e.newMultiSystem(saved.Name, c, host, opts.Disk), nil
}

func (e *Estate) newMultiSystem(name string, c *clock, host *multi.Host, disk fsys.FS) *system {
	host.NameInUse = e.usedOnOtherSystem(name)
	return &system{name: name, clock: c, backend: multiBackend{host, disk}}
}

func (b multiBackend) managers() []manager {
	var all []manager
	for _, m := range b.Managers() {
		all = append(all, multiManager{m, b})
	}
	return all
}

// readErrors maps the name of each queue manager whose files cannot be read to the error.
func (b multiBackend) readErrors() map[string]error { return b.Unreadable() }

func (b multiBackend) tick(ctx context.Context) error    { return b.Tick(ctx) }
func (b multiBackend) suspend(ctx context.Context) error { return b.Suspend(ctx) }

// syncDeferred has nothing to do: only IBM i commands can postpone their sync to disk.
func (b multiBackend) syncDeferred() error { return nil }

// query always fails with [mq.NoResponseError]. A Multiplatforms system is observed by
// running display commands such as dspmq, and by reading its files.
func (b multiBackend) query(_ context.Context, _ string, q mq.Query) (mq.Response, error) {
	return mq.Response{}, &mq.NoResponseError{Query: q}
}

// multiManager implements [manager] for Multiplatforms.
type multiManager struct {
	*qmgr.Manager
	backend multiBackend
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

func (m multiManager) state() (name string, running bool) {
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
	log.Extents, log.Reusable, st.Bytes = m.backend.countExtents(m.LogDir())
	if _, free, limited := m.backend.DiskSpace(); limited {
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

// countExtents returns the numbers of extents (log files) in a log directory that are in
// use (S*.LOG) and that await reuse (R*.LOG), and their total size.
func (b multiBackend) countExtents(logDir string) (used, reusable int, bytes int64) {
	dir := path.Join(logDir, extents.ActiveName)
	names, err := b.disk.List(dir)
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
		if size, err := fileSize(b.disk, path.Join(dir, name)); err == nil {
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
