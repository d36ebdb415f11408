package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/internal/wal"
)

// UnitInfo describes a unit of work.
type UnitInfo struct {
	ID          uint64
	Application string
	Started     time.Time
	// First and Last are its oldest and newest log records, or zero if it has logged nothing.
	First Point
	Last  wal.LSN
	// Changes is the number of its persistent puts and gets, and Queues names the queues
	// that it has used.
	Changes int
	Queues  []string
	// Prepared means in doubt. XID is then the transaction manager's name for the unit.
	Prepared bool
	XID      string
}

// Unit is a unit of work. Callers must not modify it.
type Unit struct {
	UnitInfo
	engine  *Engine
	changes []change
}

// change is an uncommitted put or get.
type change struct {
	queue   *queue
	message *message
}

// Begin starts a unit of work. It is logged with its first persistent change.
func (e *Engine) Begin(application string) *Unit {
	u := e.unit(e.status.LastUnit + 1)
	u.Application = application
	u.Started = e.opts.Platform.Now().UTC()
	return u
}

// unit returns the unit of work with an ID, adding it if necessary.
func (e *Engine) unit(id uint64) *Unit {
	u := e.units[id]
	if u == nil {
		u = &Unit{ID: id, engine: e}
		e.units[id] = u
		e.status.LastUnit = max(e.status.LastUnit, id)
	}
	return u
}

// Unit returns a unit of work that is open or in doubt, or [ErrUnitEnded].
func (e *Engine) Unit(id uint64) (*Unit, error) {
	if u := e.units[id]; u != nil {
		return u, nil
	}
	return nil, fmt.Errorf("unit of work %d: %w", id, ErrUnitEnded)
}

// Units returns the units of work that are open or in doubt, by ID.
func (e *Engine) Units() []*Unit {
	return slices.SortedFunc(maps.Values(e.units), func(a, b *Unit) int { return cmp.Compare(a.ID, b.ID) })
}

// use notes that the unit has changed a queue. u may be nil.
func (u *Unit) use(queue string) {
	if u != nil && !slices.Contains(u.Queues, queue) {
		u.Queues = append(u.Queues, queue)
	}
}

func (u *Unit) logBegin() error {
	if u.First.LSN != 0 {
		return nil
	}
	return u.engine.write(&Record{Kind: Begin, Unit: u.ID, Body: []byte(u.Application)})
}

// Prepare leaves the unit in doubt, also across restarts, until it is committed or backed
// out.
func (u *Unit) Prepare(xid string) error {
	if u.engine.units[u.ID] != u || u.Prepared {
		return fmt.Errorf("unit of work %d: %w", u.ID, ErrUnitEnded)
	}
	if err := u.logBegin(); err != nil {
		return err
	}
	return u.engine.writeForced(&Record{Kind: Prepare, Unit: u.ID, Body: []byte(xid)})
}

// Commit makes the changes final. They are durable after the next [Engine.Force].
func (u *Unit) Commit() error { return u.finish(&Record{Kind: Commit, Unit: u.ID}) }

// Backout undoes the changes. That is durable after the next [Engine.Force].
func (u *Unit) Backout() error {
	return u.finish(&Record{Kind: Backout, Unit: u.ID, Sequence: uint64(u.Changes)})
}

func (u *Unit) finish(r *Record) error {
	if _, err := u.engine.Unit(u.ID); err != nil {
		return err
	}
	if u.First.LSN == 0 {
		u.end(r.Kind == Commit)
		return nil
	}
	return u.engine.write(r)
}

// end commits or undoes the changes in memory.
func (u *Unit) end(commit bool) {
	for _, c := range u.changes {
		m := c.message
		c.queue.changed = c.queue.changed || m.Persistent
		if commit && m.gotBy == u.ID || !commit && m.putBy == u.ID {
			c.queue.messages.Remove(m.element)
		}
		if m.putBy == u.ID {
			m.putBy = 0
		}
		if m.gotBy == u.ID {
			m.gotBy = 0
		}
	}
	delete(u.engine.units, u.ID)
}

func (e *Engine) backoutOpenUnits() error {
	for _, u := range e.Units() {
		if !u.Prepared {
			if err := u.Backout(); err != nil {
				return err
			}
		}
	}
	return nil
}
