package zossim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
)

// Connection is an application's connection to one member (a queue manager) or to the
// whole group. On a group connection, the active members take turns to run the units of
// work. The backup member, which is dedicated to backing up structures, serves only if no
// other member is active.
type Connection struct {
	group *Group
	name  string
}

var _ workload.QueueManager = Connection{}

// Connect returns a connection to the named member or group.
func (g *Group) Connect(name string) Connection { return Connection{g, name} }

// withMember calls fn with the member that serves the connection.
func (c Connection) withMember(fn func(*member) error) error {
	g := c.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.resumed {
		return ErrSuspended
	}
	if m := g.member(c.name); m != nil && m.active() {
		return fn(m)
	}
	if c.name == g.Spec.Name { // a group connection: find the next active member
		for range g.Spec.Members {
			g.Turn = (g.Turn + 1) % len(g.Spec.Members)
			if m := g.Members[g.Turn]; m.active() {
				return fn(m)
			}
		}
		if m := g.anyMember(); m != nil {
			return fn(m)
		}
	}
	return fmt.Errorf("%s: %w", c.name, engine.ErrStopped)
}

// Member returns the name of the member that would serve a new application.
func (c Connection) Member() (name string, err error) {
	err = c.withMember(func(m *member) error {
		name = m.Name
		return nil
	})
	return name, err
}

// Now returns the simulated time.
func (c Connection) Now() time.Time { return c.group.now() }

// Define creates a queue unless it exists: a shared queue in [DefaultStructure]
// on a group connection, otherwise a private queue.
func (c Connection) Define(_ context.Context, name string) error {
	return c.withMember(func(m *member) error {
		if _, err := c.group.findQueue(m, name); !errors.Is(err, engine.ErrNoObject) {
			return nil
		}
		if m.Name == c.name {
			m.Queues[name] = &queue{Name: name}
		} else {
			c.group.Structures[DefaultStructure].defineQueue(name)
		}
		return c.group.save()
	})
}

// Depth returns the number of messages whose put is committed.
func (c Connection) Depth(name string) (depth int, err error) {
	err = c.withMember(func(m *member) error {
		q, err := c.group.findQueue(m, name)
		if err == nil {
			depth = q.depth()
		}
		return err
	})
	return depth, err
}

// Browse returns the messages that are available to a get, in put order.
func (c Connection) Browse(name string) (found []engine.Message, err error) {
	err = c.withMember(func(m *member) error {
		q, err := c.group.findQueue(m, name)
		for i := 0; err == nil && i < len(q.Messages); i++ {
			if msg := q.Messages[i]; msg.available() {
				var out engine.Message
				out, err = msg.toEngineMessage(m)
				found = append(found, out)
			}
		}
		return err
	})
	return found, err
}

// Put puts a message outside a unit of work.
func (c Connection) Put(_ context.Context, queue string, msg engine.Message) error {
	return c.autoCommit(func(m *member, u *unit) error { return m.put(u, queue, msg) })
}

// Get gets a message outside a unit of work.
func (c Connection) Get(_ context.Context, queue string) (msg engine.Message, err error) {
	err = c.autoCommit(func(m *member, u *unit) (err error) {
		msg, err = m.get(u, queue)
		return err
	})
	return msg, err
}

// autoCommit runs fn in a unit of work of its own, which it commits, or backs out after
// an error.
func (c Connection) autoCommit(fn func(*member, *unit) error) error {
	return c.withMember(func(m *member) error {
		u := m.begin()
		err := fn(m, u)
		if err == nil {
			err = m.commit(u)
		}
		switch {
		case err != nil:
			return errors.Join(err, m.backOut(u))
		case u.Logged: // the unit wrote log records, which must reach the disk
			return m.force()
		}
		return nil
	})
}

// Begin starts a unit of work.
func (c Connection) Begin(string) (u workload.Unit, err error) {
	err = c.withMember(func(m *member) error {
		u = unitHandle{c.group, m.begin().ID}
		return nil
	})
	return u, err
}

// Unit returns a unit of work of any member by its number.
func (c Connection) Unit(number uint64) (workload.Unit, error) {
	c.group.mu.Lock()
	defer c.group.mu.Unlock()
	switch {
	case c.group.Units[number] != nil:
		return unitHandle{c.group, number}, nil
	case !c.group.adminComplete():
		return nil, ErrMemberInactive // the unit may be in doubt on a member that has not restarted yet
	}
	return nil, engine.ErrUnitEnded
}

// Force writes the logs of all members to disk. This makes the commits that were deferred
// with CommitAsync visible to applications.
func (c Connection) Force(context.Context) error {
	c.group.mu.Lock()
	defer c.group.mu.Unlock()
	if !c.group.resumed {
		return ErrSuspended
	}
	return c.group.forceAll()
}

// unitHandle implements [workload.Unit].
type unitHandle struct {
	group *Group
	id    uint64
}

// A unitAccess says whether an operation is allowed on a unit of work that is in doubt,
// that is, prepared for a two-phase commit. Only commit and backout are allowed.
type unitAccess bool

const (
	rejectInDoubt unitAccess = false
	allowInDoubt  unitAccess = true
)

// withUnit calls fn with the unit of work and its member, unless the unit has ended.
func (h unitHandle) withUnit(access unitAccess, fn func(*member, *unit) error) error {
	g := h.group
	g.mu.Lock()
	defer g.mu.Unlock()
	switch u := g.Units[h.id]; {
	case !g.resumed:
		return ErrSuspended
	case u == nil || u.commitEnd != 0 || u.InDoubt && access == rejectInDoubt: // commitEnd is set while a commit waits to be forced
		return engine.ErrUnitEnded
	case !g.member(u.Member).active():
		return ErrMemberInactive
	default:
		return fn(g.member(u.Member), u)
	}
}

func (h unitHandle) Number() uint64 { return h.id }

func (h unitHandle) Put(_ context.Context, queue string, msg engine.Message) error {
	return h.withUnit(rejectInDoubt, func(m *member, u *unit) error { return m.put(u, queue, msg) })
}

func (h unitHandle) Get(_ context.Context, queue string) (msg engine.Message, err error) {
	err = h.withUnit(rejectInDoubt, func(m *member, u *unit) (err error) {
		msg, err = m.get(u, queue)
		return err
	})
	return msg, err
}

func (h unitHandle) Prepare(context.Context, []byte) error {
	return h.withUnit(rejectInDoubt, (*member).prepare)
}

func (h unitHandle) CommitAsync(context.Context) error {
	return h.withUnit(allowInDoubt, (*member).commit)
}

func (h unitHandle) Backout(context.Context) error {
	return h.withUnit(allowInDoubt, (*member).backOut)
}

func (h unitHandle) Commit(context.Context) error {
	return h.withUnit(allowInDoubt, func(m *member, u *unit) error {
		if err := m.commit(u); err != nil {
			return err
		}
		return m.force()
	})
}
