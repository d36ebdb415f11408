package engine

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/wal"
)

// trackedUnit is a unit of work reconstructed from the log during a restart or media
// recovery.
type trackedUnit struct {
	id       uint64
	first    LogPoint // first log record
	last     LogPoint // last log record
	ops      []op     // its puts, including the message bodies, and its gets
	prepared bool
	xid      []byte // ID of its global transaction, if any
	records  uint64 // number of its log records
}

// unitTracker follows units of work through the log and applies their changes when it
// reads their commit.
type unitTracker struct {
	units      map[uint64]*trackedUnit
	nextUnitID uint64 // greater than every unit of work ID seen
	// tracksObject reports whether to track changes to the object with this ID.
	tracksObject func(object uint64) bool
	// redo applies a change committed at an LSN.
	redo func(at wal.LSN, change *op) error
	// pendingPut is the put of a long message, split over several records, whose
	// remaining parts have not been read. It is discarded if the parts never follow.
	pendingPut *longPut
}

// longPut is the first record of a split put, with the body read so far.
type longPut struct {
	record

	at LogPoint
}

// process handles a log record that belongs to a unit of work, or that is a put or get
// outside any unit of work. In the second case r.unit is 0.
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
		return t.processPutOrGet(at, r)
	case recPutLong: // the first record of a split put
		if t.pendingPut = nil; t.tracksObject(r.object) {
			t.pendingPut = &longPut{*r, at}
		}
		if r.unit != 0 {
			t.trackUnit(r.unit, at)
		}
	case recPutPart: // a further record of a split put
		if r.unit != 0 {
			t.trackUnit(r.unit, at)
		}
		return t.appendPart(r)
	case recUnitBegin:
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

// processPutOrGet applies a put or get outside a unit of work at once, and adds any other
// to its unit of work.
func (t *unitTracker) processPutOrGet(at LogPoint, r *record) error {
	change := op{unit: r.unit, object: r.object, isGet: r.kind == recGet, message: r.message}
	if r.unit == 0 {
		return t.redo(at.LSN, &change)
	}
	u := t.trackUnit(r.unit, at)
	if t.tracksObject(r.object) {
		u.ops = append(u.ops, change)
	}
	return nil
}

// appendPart adds a part to the pending put and processes the put once it is complete.
func (t *unitTracker) appendPart(r *record) error {
	put := t.pendingPut
	if put == nil {
		return nil // the object is not tracked
	}
	if put.unit != r.unit || put.object != r.object || put.message.Sequence != r.message.Sequence {
		return fmt.Errorf("%w: message part belongs to a different message", ErrFormat)
	}
	put.message.Body = append(put.message.Body, r.message.Body...)
	switch have := len(put.message.Body); {
	case have < put.totalLength:
		return nil
	case have > put.totalLength:
		return fmt.Errorf("%w: message is longer than its declared length", ErrFormat)
	}
	t.pendingPut = nil
	return t.processPutOrGet(put.at, &put.record)
}

// trackUnit returns the unit of work with an ID, adding it if it is new. It sets the
// unit's last log record to the position at.
func (t *unitTracker) trackUnit(id uint64, at LogPoint) *trackedUnit {
	u := t.units[id]
	if u == nil {
		u = &trackedUnit{id: id, first: at}
		t.units[id] = u
	}
	u.last = LogPoint{LSN: max(u.last.LSN, at.LSN), Time: at.Time}
	return u
}

func (t *unitTracker) commit(at wal.LSN, id uint64) error {
	u := t.units[id]
	if u == nil {
		return nil // the unit's changes precede the part of the log being read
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
func (t *unitTracker) active() []*trackedUnit {
	all := make([]*trackedUnit, 0, len(t.units))
	for _, u := range t.units {
		all = append(all, u)
	}
	slices.SortFunc(all, func(a, b *trackedUnit) int { return cmp.Compare(a.id, b.id) })
	return all
}

// redo applies a change that was committed at the log position at, unless the object is
// damaged or its file already includes the change. The file includes all changes
// committed before o.file.hardened. An error means that the log and the file are
// inconsistent.
func (o *object) redo(at wal.LSN, change *op) error {
	if o.damaged || at < o.file.hardened {
		return nil
	}
	m := o.find(change.message.Sequence)
	switch {
	case change.isGet && m == nil:
		return fmt.Errorf("%w: %s: get of nonexistent message %d", ErrFormat, o.ref, change.message.Sequence)
	case change.isGet:
		o.remove(m)
	case m != nil:
		return fmt.Errorf("%w: %s: message %d was put twice", ErrFormat, o.ref, change.message.Sequence)
	default:
		o.add(&message{Message: change.message})
	}
	o.dirty = true
	return nil
}

// restoreUncommitted repeats a put or get of the unfinished unit of work u. The message
// stays hidden from applications until the unit of work ends.
func (o *object) restoreUncommitted(u *Unit, change *op) error {
	m := o.find(change.message.Sequence)
	switch {
	case change.isGet && (m == nil || m.gotBy != nil):
		return fmt.Errorf("%w: %s: get of nonexistent message %d", ErrFormat, o.ref, change.message.Sequence)
	case change.isGet:
		o.hide(m, u)
	case m != nil:
		return fmt.Errorf("%w: %s: message %d was put twice", ErrFormat, o.ref, change.message.Sequence)
	default:
		o.add(&message{Message: change.message, putBy: u})
	}
	return nil
}
