package qmgr

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// ErrNotInDoubt means that a unit of work cannot be resolved because it is not prepared.
var ErrNotInDoubt = errors.New("the unit of work is not in doubt")

// The states of a Transaction.
const (
	stateActive   = "ACTIVE"
	statePrepared = "PREPARED"
)

// Transaction is the status of an open unit of work, as the command WRKMQMTRN shows it.
// Applications work with a [Unit] instead.
type Transaction struct {
	Number      uint64
	State       string // ACTIVE or PREPARED
	Application string
	Job         string    // NUMBER/USER/NAME
	Started     time.Time // time of its first journal entry; zero if it has none
	Receiver    string    // the receiver that holds the first entry, or [MissingReceiver]
	Changes     int       // puts and gets
	XID         []byte    // the transaction manager's identifier; set if prepared
}

// Transactions returns the open units of work, oldest first. A suspended queue manager
// (see [Manager.Suspend]) returns those that were open at the time of the suspension.
func (m *Manager) Transactions() []Transaction {
	m.runMu.RLock()
	defer m.runMu.RUnlock()
	if m.engine == nil {
		return m.state().Transactions
	}
	return m.currentTransactions()
}

// currentTransactions reads the units of work from the engine. The caller must hold
// runMu.
func (m *Manager) currentTransactions() []Transaction {
	units := m.engine.Units()
	names := m.applications.Names()
	var all []Transaction
	for _, u := range units {
		t := Transaction{
			Number: u.ID, State: stateActive, Application: names[u.ID], Job: m.qualifiedJobName(names[u.ID], u.ID),
			Changes: u.Changes, XID: u.XID,
		}
		if u.Prepared {
			t.State = statePrepared
		}
		if u.First != (engine.LogPoint{}) {
			first := m.pointAt(u.First)
			t.Started, t.Receiver = first.Time, first.Receiver
		}
		all = append(all, t)
	}
	return all
}

// Resolve commits or backs out an in-doubt unit of work as RSVMQMTRN does. It returns
// [ErrNotInDoubt] if the unit is not prepared.
func (m *Manager) Resolve(ctx context.Context, number uint64, commit bool) error {
	for _, t := range m.Transactions() {
		if t.Number == number && t.State != statePrepared {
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

// Unit is an application's unit of work. It becomes invalid when the queue manager stops
// or is suspended; after Resume, get it again with [Manager.Unit].
type Unit struct {
	manager *Manager
	unit    *engine.Unit
}

// Begin begins a unit of work. The application name is also used as its job name.
func (m *Manager) Begin(application string) (*Unit, error) {
	var u *engine.Unit
	err := m.withEngine("beginning a unit of work", func(e *engine.Engine) (err error) {
		u, err = e.Begin()
		return err
	})
	if err != nil {
		return nil, err
	}
	m.applications.Add(u.ID(), application)
	return &Unit{m, u}, nil
}

// Unit returns the open unit of work with the given number, or engine.ErrUnitEnded.
func (m *Manager) Unit(number uint64) (*Unit, error) {
	var u *engine.Unit
	err := m.withEngine("finding a unit of work", func(e *engine.Engine) (err error) {
		u, err = e.Unit(number)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &Unit{m, u}, nil
}

// Number returns the unit's number, which is unique within the queue manager.
func (u *Unit) Number() uint64 { return u.unit.ID() }

// Put puts a message on a queue. Other applications see it after the commit.
func (u *Unit) Put(ctx context.Context, queue string, msg engine.Message) (uint64, error) {
	var sequence uint64
	err := u.manager.write(ctx, "putting", func(*engine.Engine) (err error) {
		sequence, err = u.unit.Put(ctx, queue, msg)
		return err
	})
	return sequence, err
}

// Get removes and returns the first available message on a queue.
func (u *Unit) Get(ctx context.Context, queue string) (engine.Message, error) {
	var msg engine.Message
	err := u.manager.write(ctx, "getting", func(*engine.Engine) (err error) {
		msg, err = u.unit.Get(ctx, queue)
		return err
	})
	return msg, err
}

// Prepare makes the unit of work and its application name durable. The unit stays in
// doubt across crashes until it is resolved.
func (u *Unit) Prepare(ctx context.Context, xid []byte) error {
	return u.manager.write(ctx, "preparing", func(*engine.Engine) error {
		if err := u.unit.Prepare(ctx, xid); err != nil {
			return err
		}
		// The application names are saved in the state file (sim.json) whenever it is
		// written, so an empty update is enough.
		return u.manager.updateState(func(*savedState) {})
	})
}

// Commit makes the changes final; they are durable when it returns.
func (u *Unit) Commit(ctx context.Context) error {
	return u.end(ctx, "committing", func() error { return u.unit.Commit(ctx) })
}

// CommitAsync commits without waiting for the disk. The changes are durable after the
// next [Manager.Force]; after a crash before that, either all of them or none are
// present.
func (u *Unit) CommitAsync(ctx context.Context) error {
	return u.end(ctx, "committing", func() error {
		_, err := u.unit.CommitAsync(ctx)
		return err
	})
}

// Backout undoes the changes.
func (u *Unit) Backout(ctx context.Context) error {
	return u.end(ctx, "backing out", func() error { return u.unit.Backout(ctx) })
}

// end runs fn, a commit or backout, and then forgets the unit's application name.
func (u *Unit) end(ctx context.Context, op string, fn func() error) error {
	return u.manager.write(ctx, op, func(*engine.Engine) error {
		if err := fn(); err != nil {
			return err
		}
		u.manager.applications.Remove(u.unit.ID())
		return nil
	})
}

// Force makes earlier calls of [Unit.CommitAsync] durable.
func (m *Manager) Force(ctx context.Context) error {
	return m.withEngine("forcing the journal", func(e *engine.Engine) error { return m.toEscape(e.Force(ctx, 0)) }) // 0: up to the latest record
}
