package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/sim/zos"
	"github.com/mqhk/mqhk/internal/fsys"
)

// ZOS is a queue-sharing group or stand-alone z/OS queue manager to add to an
// estate. Each has a system of its own.
type ZOS struct {
	zos.Spec
	// System names the new system. If empty, a name is chosen.
	System string
}

var _ Spec = ZOS{}

func (z ZOS) managerName() string   { return z.Name }
func (z ZOS) systemName() string    { return z.System }
func (z ZOS) platform() mq.Platform { return mq.ZOS }

func (z ZOS) createSystem(e *Estate, name string) (*system, error) {
	for _, member := range z.Members {
		if err := e.checkUnused(member); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(z.Validate(), e.checkUnused(z.BackupMember)); err != nil {
		return nil, err
	}
	opts, c := e.zosOptions(systemState{Name: name})
	return &system{name: name, clock: c, platform: &zosSystem{opts: opts}}, nil
}

func (z ZOS) create(_ context.Context, s *system, _ bool) (start func(context.Context) error, err error) {
	sys, ok := s.platform.(*zosSystem)
	if !ok || sys.group != nil {
		return nil, fmt.Errorf("%w: system %s is in use; a z/OS group or queue manager needs its own", ErrUsage, s.name)
	}
	sys.group, err = zos.Create(sys.opts, z.Spec)
	return func(context.Context) error { return nil }, err
}

func (e *Estate) zosOptions(s systemState) (zos.Options, *clock) {
	c := e.newClock(s)
	d := fsys.Sub(e.disk, systemsDir+"/"+s.Name)
	if e.state.NoSync {
		d = fsys.NoSync(d)
	}
	return zos.Options{Disk: d, Now: c.Now}, c
}

func openZOS(e *Estate, saved systemState) (*system, error) {
	opts, c := e.zosOptions(saved)
	group, err := zos.Open(opts)
	if err != nil {
		return nil, err
	}
	return &system{name: saved.Name, clock: c, platform: &zosSystem{opts, group}}, nil
}

// zosSystem implements [platform] for z/OS. It is a sysplex (a cluster of z/OS systems)
// with one queue-sharing group or stand-alone queue manager. [zos.Group] represents both.
type zosSystem struct {
	opts  zos.Options
	group *zos.Group
}

// managers returns the group and then its members. Both accept commands, faults
// and workloads; only the group is a target.
func (s *zosSystem) managers() []manager {
	all := []manager{zosManager{s.group, s.group.Spec.Name}}
	for _, name := range s.group.Target().Members {
		all = append(all, zosManager{s.group, name})
	}
	return all
}

func (s *zosSystem) unreadable() map[string]error  { return nil }
func (s *zosSystem) tick(context.Context) error    { return s.group.Tick() }
func (s *zosSystem) suspend(context.Context) error { return s.group.Suspend() }
func (s *zosSystem) force() error                  { return nil } // only IBM i defers changes

func (s *zosSystem) query(ctx context.Context, _ string, q mq.Query) (mq.Response, error) {
	return s.group.Query(ctx, q)
}

// zosManager implements [manager] for a group or one of its members.
type zosManager struct {
	group *zos.Group
	name  string
}

func (m zosManager) Name() string                 { return m.name }
func (m zosManager) Suspended() bool              { return m.name == m.group.Spec.Name && m.group.Suspended() }
func (m zosManager) Resume(context.Context) error { return m.group.Resume() }
func (m zosManager) Crash(context.Context) error  { return m.group.Crash(m.name) }
func (m zosManager) Engine() *engine.Engine       { return nil }
func (m zosManager) target() mq.Target            { return m.group.Target() }

func (m zosManager) connect(func() time.Time) workload.QueueManager { return m.group.Connect(m.name) }

func (m zosManager) countNonPersistent() int {
	n := 0
	for _, member := range m.group.Status().Members {
		if m.name == member.Name || m.name == m.group.Spec.Name {
			n += member.NonPersistent
		}
	}
	return n
}

func (m zosManager) state() (string, bool) {
	if m.group.Active(m.name) {
		return "active", true
	}
	return "not active", false
}

func (m zosManager) fillStatus(st *ManagerStatus) {
	status := m.group.Status()
	st.ZOS = &status
}

// Group returns the z/OS group or stand-alone queue manager with the given name, or the
// group that has a member with that name. It returns nil if there is none.
func (e *Estate) Group(name string) *zos.Group {
	if s, _, err := e.find(name); err == nil {
		if z, ok := s.platform.(*zosSystem); ok {
			return z.group
		}
	}
	return nil
}

// Submit sends the command q to the group that q names; see [zos.Group.Submit]. It takes
// two seconds of simulated time.
func (e *Estate) Submit(ctx context.Context, q mq.Query) (mq.Response, error) {
	group := e.Group(q.QueueManager)
	if group == nil {
		return mq.Response{}, fmt.Errorf("%w on z/OS: %q", ErrNoManager, q.QueueManager)
	}
	resp, err := group.Submit(q)
	if err != nil {
		return resp, err
	}
	return resp, e.finishCommand(ctx)
}

// The exit codes of [Estate.Console] match those of runmqsc.
const (
	exitCommandFailed = 10
	exitNotActive     = 20
)

// Console issues a script of MQSC commands at the z/OS console of a member or
// group. Each command other than DISPLAY takes two seconds of simulated time.
// The exit code is 10 if a command failed and 20 if the member is not active.
func (e *Estate) Console(ctx context.Context, name string, script []byte) (CommandResult, error) {
	group := e.Group(name)
	if group == nil {
		return CommandResult{}, fmt.Errorf("%w on z/OS: %q", ErrNoManager, name)
	}
	var output CommandResult
	for statement, err := range mqsc.Script(script) {
		if err != nil {
			output.Stdout = fmt.Appendf(output.Stdout, "CSQ9004E +%s Command is not specified correctly: %v\n", name, err)
			output.ExitCode = exitCommandFailed
			continue
		}
		text := statement.String()
		result, err := group.Console(name, text)
		if errors.Is(err, engine.ErrStopped) {
			output.Stderr = fmt.Appendf(nil, "CSQY004I +%s QUEUE MANAGER IS NOT ACTIVE; issue START QMGR on a member first\n", name)
			output.ExitCode = exitNotActive
			return output, nil
		}
		if err == nil && !IsDisplayCommand([]string{"runmqsc"}, []byte(text)) {
			err = e.finishCommand(ctx)
		}
		if err != nil {
			return output, err
		}
		output.Stdout = append(output.Stdout, strings.Join(result.Lines, "\n")+"\n"...)
		if !result.OK {
			output.ExitCode = exitCommandFailed
		}
	}
	return output, nil
}
