package engine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/wal"
)

// logUnit is a unit of work reconstructed from the log.
type logUnit struct {
	id       uint64
	first    LogPoint
	last     LogPoint
	ops      []op // including message bodies
	prepared bool
	xid      []byte
	records  uint64
}

// unitTracker follows units of work through the log and applies their changes when it
// reads their commit.
type unitTracker struct {
	units      map[uint64]*logUnit
	nextUnitID uint64 // greater than every unit of work ID seen
	// wanted reports whether to track changes to an object.
	wanted func(object uint64) bool
	// redo applies a change committed at an LSN.
	redo func(at wal.LSN, p *op) error
	// pendingPut is a split put whose remaining parts have not been read. An incomplete
	// put is discarded.
	pendingPut *longPut
}

// longPut is the first record of a split put, with the body read so far.
type longPut struct {
	record

	at LogPoint
}

// process handles a record of a unit of work, or a put or get outside one.
func (t *unitTracker) process(at LogPoint, r *record) error {
	err := t.dispatch(at, r)
	if u := t.units[r.unit]; u != nil {
		u.records++
	}
	return err
}

func (t *unitTracker) dispatch(at LogPoint, r *record) error {
	t.nextUnitID = max(t.nextUnitID, r.unit+1)
	switch r.kind {
	case recPut, recGet:
		return t.putOrGet(at, r)
	case recPutLong:
		if t.pendingPut = nil; t.wanted(r.object) {
			t.pendingPut = &longPut{*r, at}
		}
		if r.unit != 0 {
			t.trackUnit(r.unit, at)
		}
	case recPutPart:
		if r.unit != 0 {
			t.trackUnit(r.unit, at)
		}
		return t.appendPart(r)
	case recBegin:
		t.trackUnit(r.unit, at).xid = r.xid
	case recPrepare:
		u := t.trackUnit(r.unit, at)
		u.prepared, u.xid = true, r.xid
	case recCommit:
		return t.commit(at.LSN, r.unit)
	case recBackout:
		delete(t.units, r.unit)
	}
	return nil
}

func (t *unitTracker) putOrGet(at LogPoint, r *record) error {
	p := op{unit: r.unit, object: r.object, get: r.kind == recGet, message: r.message}
	if r.unit == 0 {
		return t.redo(at.LSN, &p)
	}
	u := t.trackUnit(r.unit, at)
	if t.wanted(r.object) {
		u.ops = append(u.ops, p)
	}
	return nil
}

// appendPart adds a part to the pending put and processes the put once it is complete.
func (t *unitTracker) appendPart(r *record) error {
	p := t.pendingPut
	if p == nil {
		return nil // the object is not tracked
	}
	if p.unit != r.unit || p.object != r.object || p.message.Sequence != r.message.Sequence {
		return fmt.Errorf("%w: message part belongs to a different message", ErrFormat)
	}
	p.message.Body = append(p.message.Body, r.message.Body...)
	switch have := len(p.message.Body); {
	case have < p.total:
		return nil
	case have > p.total:
		return fmt.Errorf("%w: message is longer than its declared length", ErrFormat)
	}
	t.pendingPut = nil
	return t.putOrGet(p.at, &p.record)
}

// trackUnit returns the unit of work with an ID, adding it if it is new, and records at
// as its latest log record.
func (t *unitTracker) trackUnit(id uint64, at LogPoint) *logUnit {
	u := t.units[id]
	if u == nil {
		u = &logUnit{id: id, first: at}
		t.units[id] = u
	}
	u.last = LogPoint{LSN: max(u.last.LSN, at.LSN), Time: at.Time}
	return u
}

func (t *unitTracker) commit(at wal.LSN, id uint64) error {
	u := t.units[id]
	if u == nil {
		return nil // its changes precede the range being read
	}
	delete(t.units, id)
	for i := range u.ops {
		if err := t.redo(at, &u.ops[i]); err != nil {
			return err
		}
	}
	return nil
}

// active returns the unfinished units of work sorted by ID.
func (t *unitTracker) active() []*logUnit {
	all := make([]*logUnit, 0, len(t.units))
	for _, u := range t.units {
		all = append(all, u)
	}
	slices.SortFunc(all, func(a, b *logUnit) int { return cmp.Compare(a.id, b.id) })
	return all
}

// redo applies a committed change unless the object's file already includes it. An error
// means that the log and the file are inconsistent.
func (o *object) redo(at wal.LSN, p *op) error {
	if o.damaged || at < o.file.hardened {
		return nil
	}
	m := o.find(p.message.Sequence)
	switch {
	case p.get && m == nil:
		return fmt.Errorf("%w: %s: get of nonexistent message %d", ErrFormat, o.ref, p.message.Sequence)
	case p.get:
		o.remove(m)
	case m != nil:
		return fmt.Errorf("%w: %s: message %d was put twice", ErrFormat, o.ref, p.message.Sequence)
	default:
		o.add(&message{Message: p.message})
	}
	o.dirty = true
	return nil
}

// restoreUncommitted applies a change of an active unit of work. The message stays hidden
// until the unit of work ends.
func (o *object) restoreUncommitted(u *Unit, p *op) error {
	m := o.find(p.message.Sequence)
	switch {
	case p.get && (m == nil || m.gotBy != nil):
		return fmt.Errorf("%w: %s: get of nonexistent message %d", ErrFormat, o.ref, p.message.Sequence)
	case p.get:
		o.hide(m, u)
	case m != nil:
		return fmt.Errorf("%w: %s: message %d was put twice", ErrFormat, o.ref, p.message.Sequence)
	default:
		o.add(&message{Message: p.message, putBy: u})
	}
	return nil
}
