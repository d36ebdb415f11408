package engine

import (
	"bytes"
	"context"
	"fmt"

	"github.com/mqhk/mqhk/core/wal"
)

// Unit is a unit of work: puts and gets that are committed or backed out together. It is
// valid only for the engine that returned it.
//
// Its methods make their changes through Engine.update or Engine.updateDurably, which
// take two functions. The first returns the log record to write, or nil. The second then
// changes the state in memory.
type Unit struct {
	engine *Engine
	id     uint64
	first  LogPoint // first log record; zero if nothing was logged
	last   LogPoint // last log record
	ops    []op     // its puts and gets, without message bodies
	xid    []byte   // ID of its global (two-phase commit) transaction, if any
	state  unitState
}

type unitState int

const (
	unitOpen     unitState = iota
	unitPrepared           // the first phase of a two-phase commit is complete
	unitEnded
	unitBackedOut // backed out by the queue manager; the application has not ended it yet
)

// Begin begins a unit of work.
func (e *Engine) Begin() (*Unit, error) {
	return e.beginWith(nil)
}

func (e *Engine) beginWith(xid []byte) (*Unit, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return nil, err
	}
	u := &Unit{engine: e, id: e.nextUnitID, xid: xid}
	e.nextUnitID++
	e.units[u.id] = u
	return u, nil
}

// BeginGlobal begins a unit of work that is a branch of the global transaction xid.
func (e *Engine) BeginGlobal(xid []byte) (*Unit, error) { return e.beginWith(bytes.Clone(xid)) }

// UnitInfo describes an open or prepared unit of work.
type UnitInfo struct {
	ID       uint64   // unique in the log
	First    LogPoint // first log record; zero if nothing was logged
	Last     LogPoint // last log record
	Prepared bool
	XID      []byte // as passed to Prepare or BeginGlobal
	Changes  int    // number of puts and gets
}

// Units returns the open and prepared units of work, oldest first.
func (e *Engine) Units() []UnitInfo {
	e.mu.Lock()
	defer e.mu.Unlock()
	var all []UnitInfo
	for _, u := range e.orderedUnits() {
		all = append(all, u.info())
	}
	return all
}

// Unit returns a unit of work by ID, for example to commit or back out a prepared one
// after a restart. It also finds a unit of work that the queue manager backed out, until
// the application ends it.
func (e *Engine) Unit(id uint64) (*Unit, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, units := range []map[uint64]*Unit{e.units, e.backedOut} {
		if u := units[id]; u != nil {
			return u, nil
		}
	}
	return nil, fmt.Errorf("unit of work %d: %w", id, ErrUnitEnded)
}

// ID returns the ID of the unit of work.
func (u *Unit) ID() uint64 { return u.id }

func (u *Unit) info() UnitInfo {
	return UnitInfo{ID: u.id, First: u.first, Last: u.last, Prepared: u.state == unitPrepared, XID: u.xid, Changes: len(u.ops)}
}

// checkState returns an error unless u is in one of the given states.
func (u *Unit) checkState(states ...unitState) error {
	for _, s := range states {
		if u.state == s {
			return nil
		}
	}
	if u.state == unitBackedOut {
		return fmt.Errorf("unit of work %d: %w", u.id, ErrBackedOut)
	}
	return fmt.Errorf("unit of work %d: %w", u.id, ErrUnitEnded)
}

// trackRecord updates the first and last log record of u.
func (u *Unit) trackRecord(at LogPoint) {
	if u.first.LSN == 0 {
		u.first = at
	}
	u.last = at
}

// Prepare performs the first phase of a two-phase commit. The unit of work becomes
// durable, accepts no further puts or gets, and is "in doubt" until it is committed or
// backed out. Changes to non-persistent messages do not survive a crash.
func (u *Unit) Prepare(ctx context.Context, xid []byte) error {
	return u.engine.updateDurably(ctx, func() (*record, error) {
		if err := u.checkState(unitOpen); err != nil {
			return nil, fmt.Errorf("preparing: %w", err)
		}
		return &record{kind: recPrepare, unit: u.id, xid: xid}, nil
	}, func(LogPoint) {
		u.state, u.xid = unitPrepared, bytes.Clone(xid)
	})
}

// Commit commits the unit of work and waits until its persistent changes are durable.
func (u *Unit) Commit(ctx context.Context) error {
	return u.engine.updateDurably(ctx, u.commitRecord, func(LogPoint) { u.finish(true /* commit */) })
}

// commitRecord checks that u can be committed and returns the record to log, if any.
func (u *Unit) commitRecord() (*record, error) {
	if err := u.checkState(unitOpen, unitPrepared); err != nil {
		u.acknowledgeBackout()
		return nil, fmt.Errorf("committing: %w", err)
	}
	return u.endRecord(recCommit), nil
}

// CommitAsync commits without waiting for the disk. It returns the LSN (log position) of
// the commit, or zero if nothing was logged. The commit is durable once [Engine.Force]
// has returned for that LSN. Until then it survives a crash completely or not at all.
func (u *Unit) CommitAsync(ctx context.Context) (wal.LSN, error) {
	return u.engine.update(ctx, u.commitRecord, func(LogPoint) { u.finish(true /* commit */) })
}

// Backout rolls back the unit of work: it removes the messages that u put and restores
// those that u got. It waits for the disk only if u was prepared, because a restart backs
// out open units of work anyway.
func (u *Unit) Backout(ctx context.Context) error {
	at, force, err := u.logBackout(ctx)
	if err != nil || !force {
		return err
	}
	return u.engine.force(ctx, at)
}

// logBackout backs out u without waiting for the disk. It returns the LSN of the backout
// record and whether the caller must force (sync) the log up to that LSN.
func (u *Unit) logBackout(ctx context.Context) (wal.LSN, bool, error) {
	force := false
	at, err := u.engine.update(ctx, func() (*record, error) {
		if u.acknowledgeBackout() {
			return nil, nil
		}
		if err := u.checkState(unitOpen, unitPrepared); err != nil {
			return nil, fmt.Errorf("backing out: %w", err)
		}
		force = u.state == unitPrepared
		return u.endRecord(recBackout), nil
	}, func(LogPoint) { u.finish(false /* commit */) })
	return at, force, err
}

// endRecord returns the commit or backout record, or nil if u has logged nothing.
func (u *Unit) endRecord(kind recordKind) *record {
	if u.first.LSN == 0 {
		return nil
	}
	r := &record{kind: kind, unit: u.id}
	// Count the persistent changes, which determine the size of a backout record.
	for i := range u.ops {
		if !u.ops[i].nonPersistent {
			r.undone++
		}
	}
	return r
}

// finish commits or backs out u in memory. It skips damaged queues, which media recovery
// updates from the log.
func (u *Unit) finish(commit bool) {
	for i := range u.ops {
		if o := u.engine.objectsByID[u.ops[i].object]; o != nil && !o.damaged {
			o.resolveOp(u, &u.ops[i], commit)
		}
	}
	u.state, u.ops = unitEnded, nil
	delete(u.engine.units, u.id)
}

// resolveOp commits or backs out one put or get of u. A unit of work may both put and get
// the same message.
func (o *object) resolveOp(u *Unit, change *op, commit bool) {
	m := o.find(change.message.Sequence)
	if m == nil {
		return
	}
	switch {
	case change.isGet && m.gotBy == u && commit, !change.isGet && m.putBy == u && !commit: // a committed get or a backed-out put
		o.remove(m)
	case change.isGet && m.gotBy == u: // a backed-out get
		o.unhide(m)
	case !change.isGet && m.putBy == u: // a committed put
		o.commitPut(m)
	}
	o.dirty = true
}

// backoutOpenUnits backs out all open units of work. It requires e.mu.
func (e *Engine) backoutOpenUnits(ctx context.Context) error {
	for _, u := range e.orderedUnits() {
		if u.state != unitOpen {
			continue
		}
		if r := u.endRecord(recBackout); r != nil {
			if _, err := e.write(ctx, r); err != nil {
				return fmt.Errorf("backing out unit of work %d: %w", u.id, err)
			}
		}
		u.finish(false /* commit */)
	}
	return nil
}

// BackoutByManager backs out an open unit of work on the queue manager's initiative, as
// MQ does when the log is full. Further puts and gets in the unit of work, and its
// commit, return [ErrBackedOut]; the application ends it with a commit or backout. A
// prepared unit of work is left unchanged, and the error is [ErrUnitEnded].
func (e *Engine) BackoutByManager(ctx context.Context, unit uint64) error {
	var u *Unit
	_, err := e.update(ctx, func() (*record, error) {
		if u = e.units[unit]; u == nil || u.state != unitOpen {
			return nil, fmt.Errorf("backing out unit of work %d: %w", unit, ErrUnitEnded)
		}
		return u.endRecord(recBackout), nil
	}, func(LogPoint) {
		u.finish(false /* commit */)
		u.state = unitBackedOut
		e.backedOut[unit] = u
	})
	return err
}

// acknowledgeBackout ends the unit of work if the queue manager has backed it out, and
// reports whether it did.
func (u *Unit) acknowledgeBackout() bool {
	if u.state != unitBackedOut {
		return false
	}
	u.state = unitEnded
	delete(u.engine.backedOut, u.id)
	return true
}

// QueueUsers counts the active units of work that have put to or got from a queue.
type QueueUsers struct{ Putting, Getting int }

// QueueUsers returns the counts of active units of work by queue name, omitting unused
// queues.
func (e *Engine) QueueUsers() map[string]QueueUsers {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := map[string]QueueUsers{}
	for _, u := range e.units {
		putting, getting := map[uint64]bool{}, map[uint64]bool{}
		for i := range u.ops {
			if change := &u.ops[i]; change.isGet {
				getting[change.object] = true
			} else {
				putting[change.object] = true
			}
		}
		for id := range putting {
			e.addUsers(all, id, QueueUsers{Putting: 1})
		}
		for id := range getting {
			e.addUsers(all, id, QueueUsers{Getting: 1})
		}
	}
	return all
}

// addUsers adds delta to the counts in all for the queue with the given object ID.
func (e *Engine) addUsers(all map[string]QueueUsers, id uint64, delta QueueUsers) {
	if o := e.objectsByID[id]; o != nil {
		prev := all[o.ref.Name]
		all[o.ref.Name] = QueueUsers{Putting: prev.Putting + delta.Putting, Getting: prev.Getting + delta.Getting}
	}
}
