package qmgr

import (
	"context"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// Unit is an application's unit of work (a transaction). It is valid only while the queue
// manager is in memory; after [Manager.Resume], get it again with [Manager.Unit].
type Unit struct {
	manager *Manager
	unit    *engine.Unit
	global  *globalUnit // set if the unit includes other resource managers; see xa.go
}

// Begin starts a unit of work. DISPLAY CONN shows the application name as APPLTAG.
func (m *Manager) Begin(application string) (*Unit, error) {
	return m.begin(application, nil, (*engine.Engine).Begin)
}

// begin starts a unit of work by calling start. global is nil unless the unit includes
// other resource managers, such as a database, whose commit the queue manager
// coordinates.
func (m *Manager) begin(application string, global *globalUnit, start func(*engine.Engine) (*engine.Unit, error)) (*Unit, error) {
	var u *engine.Unit
	err := m.withEngine("beginning a unit of work", func(e *engine.Engine) (err error) {
		u, err = start(e)
		return err
	})
	if err != nil {
		return nil, err
	}
	m.applications.Add(u.ID(), application)
	if global != nil {
		m.mu.Lock()
		m.globals[u.ID()] = global
		m.mu.Unlock()
	}
	return &Unit{manager: m, unit: u, global: global}, nil
}

// Unit returns the open unit of work with the given number, or [engine.ErrUnitEnded].
func (m *Manager) Unit(number uint64) (*Unit, error) {
	var u *engine.Unit
	err := m.withEngine("finding a unit of work", func(e *engine.Engine) (err error) {
		u, err = e.Unit(number)
		return err
	})
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return &Unit{manager: m, unit: u, global: m.globals[number]}, nil
}

// Number returns the number of the unit of work, which is unique within the queue
// manager.
func (u *Unit) Number() uint64 { return u.unit.ID() }

// Put puts a message, which other applications see after the commit. The reason code
// [BackedOut] means that the unit of work was rolled back because the log was full. The
// application must then call Backout, or Commit, which fails with the same reason.
func (u *Unit) Put(ctx context.Context, queue string, msg engine.Message) (uint64, error) {
	var sequence uint64
	err := u.manager.withLogSpace(ctx, "putting", u.manager.putCost(msg), func(e *engine.Engine) (err error) {
		persistent := e.IsPersistent(queue, msg)
		sequence, err = u.unit.Put(ctx, queue, msg)
		u.manager.countOperation(err, persistent)
		return err
	})
	return sequence, err
}

// Get removes and returns the first available message of a queue.
func (u *Unit) Get(ctx context.Context, queue string) (engine.Message, error) {
	var msg engine.Message
	err := u.manager.withLogSpace(ctx, "getting", int64(u.manager.costs.Get), func(*engine.Engine) (err error) {
		msg, err = u.unit.Get(ctx, queue)
		u.manager.countOperation(err, msg.Persistent)
		return err
	})
	return msg, err
}

// countOperation counts a put or get if it succeeded and its message is persistent. The
// number of such operations determines when the next checkpoint is taken.
func (m *Manager) countOperation(err error, persistent bool) {
	if err == nil && persistent {
		m.operations.Add(1)
	}
}

// Prepare performs the first phase of a two-phase commit for an external transaction
// coordinator, whose ID for the transaction is xid. It makes the unit of work and its
// application name durable. The unit stays in doubt (prepared, with its outcome
// undecided), even across crashes, until the coordinator commits it or backs it out.
func (u *Unit) Prepare(ctx context.Context, xid []byte) error {
	return u.manager.withLogSpace(ctx, "preparing", int64(u.manager.costs.Commit), func(*engine.Engine) error {
		if err := u.unit.Prepare(ctx, xid); err != nil {
			return err
		}
		// The update changes nothing, but it saves the state, which includes the
		// application name.
		return u.manager.updateState(func(*savedState) {})
	})
}

// Commit commits the changes. They are durable when it returns.
func (u *Unit) Commit(ctx context.Context) error {
	if u.global != nil {
		return u.manager.commitGlobal(ctx, u)
	}
	return u.end(ctx, "committing", func() error { return u.unit.Commit(ctx) })
}

// CommitAsync commits the changes without waiting for the log to be written to disk. They
// are durable after the next [Manager.Force]; an earlier crash keeps all of them or none.
func (u *Unit) CommitAsync(ctx context.Context) error {
	if u.global != nil {
		return u.manager.commitGlobal(ctx, u)
	}
	return u.end(ctx, "committing", func() error {
		_, err := u.unit.CommitAsync(ctx)
		return err
	})
}

// Backout undoes the changes.
func (u *Unit) Backout(ctx context.Context) error {
	if u.global != nil {
		return u.manager.backOutGlobal(ctx, u)
	}
	return u.end(ctx, "backing out", func() error { return u.unit.Backout(ctx) })
}

// end calls fn, which commits or backs out the unit of work, and forgets the application
// name if the unit no longer exists. That can be so even if fn fails: committing a unit
// that was already rolled back ends it with an error.
//
// end reserves no log space, because minFreeSpace keeps enough free.
func (u *Unit) end(ctx context.Context, op string, fn func() error) error {
	return u.manager.withLogSpace(ctx, op, 0, func(e *engine.Engine) error {
		err := fn()
		if _, lookupErr := e.Unit(u.unit.ID()); lookupErr != nil {
			u.manager.applications.Remove(u.unit.ID())
		}
		return err
	})
}

// Force writes the log to disk, which makes the changes committed by [Unit.CommitAsync]
// durable.
func (m *Manager) Force(ctx context.Context) error {
	const latestRecord = 0 // the log position that Engine.Force takes to mean "everything"
	return m.withEngine("forcing the log", func(e *engine.Engine) error { return m.translateError(e, e.Force(ctx, latestRecord)) })
}

// Resolve commits or backs out an in-doubt unit of work as the command rsvmqtrn does. It
// returns [ErrNotInDoubt] if the unit is not prepared.
func (m *Manager) Resolve(ctx context.Context, number uint64, commit bool) error {
	for _, t := range m.Transactions() {
		if t.Number == number && !t.Prepared {
			return fmt.Errorf("resolving unit of work %d: %w", number, ErrNotInDoubt)
		}
	}
	u, err := m.Unit(number)
	if err != nil {
		return err
	}
	if commit {
		return u.Commit(ctx)
	}
	return u.Backout(ctx)
}

// resetUnits is called after the queue manager has started. Only the in-doubt units of
// work survive a restart, so it forgets the application names of all others. It also
// empties m.globals.
func (m *Manager) resetUnits(inDoubt []engine.UnitInfo) {
	m.applications.Retain(inDoubt)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.globals = map[uint64]*globalUnit{}
}
