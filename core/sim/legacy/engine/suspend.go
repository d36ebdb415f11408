package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Suspend saves the running state and stops the engine so that [Resume] can continue in
// another process. Each simulator command is a separate process, and suspending between
// them makes the queue manager appear to keep running. Suspend syncs the log to disk but
// writes no record and takes no checkpoint.
//
// The saved state is called a suspension. Each queue's messages are normally stored in
// its queue file; changes that are not in that file yet are saved next to it in a
// [memoryFile]. Everything else is saved in the file "suspended".
//
// After an error that wraps [ErrStopped] the engine has stopped as in a crash, and Resume
// may or may not work. After any other error, such as syscall.ENOSPC, it keeps running.
func (e *Engine) Suspend(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	err := e.checkRunning()
	if err == nil {
		err = e.force(ctx, e.lastLSN)
	}
	if err == nil {
		err = e.saveState()
	}
	if err != nil {
		return fmt.Errorf("suspending the queue manager: %w", err)
	}
	// The file "suspended" now exists, so the engine must not change the state that it
	// describes.
	e.stopped = ErrStopped
	if err := errors.Join(e.store.syncDirs(), e.log.Close()); err != nil {
		return fmt.Errorf("suspending the queue manager: %w: %w", ErrStopped, err)
	}
	return nil
}

// saveState writes the files of a suspension. The memory files are made durable before
// the file "suspended", so that Resume never finds that file together with the memory
// files of an earlier suspension. The caller must sync the directory afterwards. On error
// the files are removed.
func (e *Engine) saveState() error {
	s := e.newSuspension()
	err := e.saveObjects(s)
	if err == nil {
		err = e.store.syncDirs()
	}
	if err == nil {
		err = e.store.writeFile(suspensionFileName, s.encode())
	}
	if err != nil {
		e.store.removeMemoryFiles(s)
	}
	return err
}

// newSuspension returns the engine's state, without the objects.
func (e *Engine) newSuspension() *suspension {
	segment, _ := e.log.Current()
	return &suspension{
		control: e.control, values: e.values, deleted: e.deleted, records: e.recordsBeforeResume + e.log.Counts().Records - e.recordsAtCheckpoint,
		end: e.log.End(), lastLSN: e.lastLSN, segment: segment,
		nextUnitID: e.nextUnitID, units: append(e.orderedUnits(), sortedByID(e.backedOut)...),
	}
}

// saveObjects adds the objects to s and writes their memory files.
func (e *Engine) saveObjects(s *suspension) error {
	for _, o := range e.orderedObjects() {
		if o.damaged {
			// A damaged object loses its attributes on Resume, so record now whether they
			// allow media recovery.
			o.noImage = !e.isRecoverable(o)
		}
		diff := o.diffFromFile(s.end)
		s.objects = append(s.objects, savedObject{object: o, hasMemoryFile: diff != nil})
		if diff == nil {
			continue
		}
		if err := e.store.writeFile(e.store.memoryFileName(o.ref), diff.encode()); err != nil {
			return fmt.Errorf("saving messages of %s: %w", o.ref, err)
		}
	}
	return nil
}

// removeMemoryFiles removes the memory and temporary files of a suspension. It ignores
// errors, because the next checkpoint removes stale files.
func (s *store) removeMemoryFiles(state *suspension) {
	for _, o := range state.objects {
		if o.hasMemoryFile {
			_ = s.remove(s.memoryFileName(o.ref))
			_ = s.remove(s.memoryFileName(o.ref) + fsys.TempSuffix)
		}
	}
	_ = s.remove(suspensionFileName + fsys.TempSuffix)
}

// suspension is the content of the file "suspended": the engine's state without the
// messages, which are in the queue files and memory files.
type suspension struct {
	control    control           // log positions of the last checkpoint
	records    uint64            // log records written since that checkpoint
	end        wal.LSN           // end of the log; all of it is durable
	lastLSN    wal.LSN           // position (log sequence number) of the last record
	segment    wal.Segment       // the current segment
	nextUnitID uint64            // next unit of work ID
	values     map[string][]byte // see Engine.SetValue
	deleted    []Ref             // deleted objects whose files may still exist
	objects    []savedObject
	units      []*Unit // units of work that are active, or that the queue manager has backed out
}

// savedObject is a suspended object without its messages.
type savedObject struct {
	*object

	hasMemoryFile bool
}

const (
	suspensionFileName = "suspended"
	suspensionMagic    = "mqhksus\x03" // the first bytes of the file
)

func (s *suspension) encode() []byte {
	b := s.control.appendPositions([]byte(suspensionMagic))
	b = appendNumbers(b, s.records, uint64(s.end), uint64(s.lastLSN), s.nextUnitID)
	b = appendNumbers(appendText(b, s.segment.Name), uint64(s.segment.Start))
	b = appendNumbers(appendRefs(appendValues(b, s.values), s.deleted), uint64(len(s.objects)))
	for _, o := range s.objects {
		b = o.encode(b)
	}
	b = appendNumbers(b, uint64(len(s.units)))
	for _, u := range s.units {
		b = u.encode(b)
	}
	return appendChecksum(b)
}

func (o *savedObject) encode(b []byte) []byte {
	b = appendAttributes(appendRef(appendNumbers(b, o.id), o.ref), o.attrs)
	b = appendNumbers(appendLogPoint(b, o.mediaPoint), o.nextSequence, uint64(o.file.hardened), uint64(o.file.size), uint64(o.file.checksum), uint64(o.file.lastOffset))
	return append(b, boolByte(o.noImage), boolByte(o.hasEarlyImage), boolByte(o.damaged), boolByte(o.dirty), boolByte(o.attrsDirty), boolByte(o.needsRewrite), boolByte(o.hasMemoryFile))
}

func (u *Unit) encode(b []byte) []byte {
	b = append(appendLogPoint(appendLogPoint(appendNumbers(b, u.id), u.first), u.last), byte(u.state))
	b = appendNumbers(appendText(b, u.xid), uint64(len(u.ops)))
	for i := range u.ops {
		change := &u.ops[i]
		// In the flags byte, bit 0 marks a get and bit 1 a non-persistent message.
		b = appendNumbers(append(b, boolByte(change.isGet)|boolByte(change.nonPersistent)<<1), change.object, change.message.Sequence)
	}
	return b
}

func decodeSuspension(b []byte) (*suspension, error) {
	d := newFileDecoder(b, suspensionMagic)
	s := &suspension{control: d.controlPositions(), records: d.number(), end: wal.LSN(d.number()), lastLSN: wal.LSN(d.number()), nextUnitID: d.number()}
	s.segment = wal.Segment{Name: d.text(), Start: wal.LSN(d.number())}
	s.values, s.deleted = d.values(), d.refs()
	for range d.count() {
		o := d.savedObject()
		if d.err != nil {
			break
		}
		s.objects = append(s.objects, o)
	}
	for range d.count() {
		u := d.unit()
		if d.err != nil {
			break
		}
		s.units = append(s.units, u)
	}
	return s, d.finish()
}

func (d *decoder) savedObject() savedObject {
	o := newObject(d.number(), d.ref(), d.attributes(), d.logPoint())
	o.nextSequence = d.number()
	o.file = fileState{hardened: wal.LSN(d.number()), size: int64(d.number()), checksum: uint32(d.number()), lastOffset: int64(d.number())}
	o.noImage, o.hasEarlyImage = d.flag(), d.flag()
	o.damaged, o.dirty, o.attrsDirty, o.needsRewrite = d.flag(), d.flag(), d.flag(), d.flag()
	if o.damaged {
		o.attrs = nil
	}
	return savedObject{object: o, hasMemoryFile: d.flag()}
}

// unit decodes a unit of work. The caller sets its engine.
func (d *decoder) unit() *Unit {
	u := &Unit{id: d.number(), first: d.logPoint(), last: d.logPoint()}
	if u.first.LSN == 0 {
		u.first, u.last = LogPoint{}, LogPoint{} // the zero time does not round-trip through UnixNano
	}
	if u.state = unitState(d.byte()); u.state > unitBackedOut {
		d.fail("invalid unit of work state")
	}
	u.xid = append([]byte(nil), d.bytes()...)
	for range d.count() {
		// Bit 0 marks a get and bit 1 a non-persistent message.
		flags := d.byte()
		if flags > 3 {
			d.fail("invalid op flags")
		}
		change := op{unit: u.id, isGet: flags&1 != 0, nonPersistent: flags&2 != 0, object: d.number()}
		change.message.Sequence = d.number()
		if d.err != nil {
			break
		}
		u.ops = append(u.ops, change)
	}
	return u
}

func (s *store) loadSuspension() (*suspension, error) {
	b, err := fsys.ReadAll(s.disk, s.path(suspensionFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNotSuspended
	}
	var state *suspension
	if err == nil {
		state, err = decodeSuspension(b)
	}
	switch {
	case errors.Is(err, ErrFormat):
		return nil, fmt.Errorf("%w: %w", ErrNotSuspended, &FileError{Name: s.path(suspensionFileName), Err: err})
	case err != nil:
		return nil, &FileError{Name: s.path(suspensionFileName), Err: err}
	}
	return state, nil
}

// removeSuspension durably removes the suspension file. It syncs even if the file is
// absent, because an earlier removal may not be durable.
func (s *store) removeSuspension() error {
	if err := s.remove(suspensionFileName); err != nil {
		return err
	}
	return s.syncDirs()
}

// memoryFile holds the part of a queue's state that exists only in memory: the
// differences between the queue and its queue file. Suspend writes it next to the queue
// file. Because it holds only differences, a deep queue does not make Suspend write more.
type memoryFile struct {
	end      wal.LSN         // end of the log, as in the file "suspended"
	object   uint64          // ID of the queue
	removed  []uint64        // sequence numbers of messages in the queue file that are no longer on the queue
	hidden   []hiddenMessage // messages in the queue file with an uncommitted get
	messages []memoryMessage // messages that are not in the queue file
}

// hiddenMessage is the sequence number of a message with an uncommitted get, and the ID
// of the unit of work that got it.
type hiddenMessage struct{ sequence, gotBy uint64 }

// memoryMessage is a message with the IDs of the units of work that have an uncommitted
// put or get of it. An ID is 0 if there is no such unit of work.
type memoryMessage struct {
	Message

	putBy, gotBy uint64
}

const (
	memoryMagic  = "mqhkmem\x03"
	memorySuffix = ".mem"
)

// diffFromFile returns the differences between o and its file, or nil if there are none.
func (o *object) diffFromFile(logEnd wal.LSN) *memoryFile {
	m := &memoryFile{end: logEnd, object: o.id, removed: o.removedFromFile}
	for msg := range o.all {
		switch {
		case !msg.inFile:
			m.messages = append(m.messages, memoryMessage{Message: msg.Message, putBy: msg.putBy.idOrZero(), gotBy: msg.gotBy.idOrZero()})
		case msg.gotBy != nil:
			m.hidden = append(m.hidden, hiddenMessage{msg.Sequence, msg.gotBy.id})
		}
	}
	if len(m.removed)+len(m.hidden)+len(m.messages) == 0 {
		return nil
	}
	return m
}

func (m *memoryFile) encode() []byte {
	b := appendNumbers([]byte(memoryMagic), uint64(m.end), m.object, uint64(len(m.removed)))
	b = appendNumbers(b, m.removed...)
	b = appendNumbers(b, uint64(len(m.hidden)))
	for _, h := range m.hidden {
		b = appendNumbers(b, h.sequence, h.gotBy)
	}
	b = appendNumbers(b, uint64(len(m.messages)))
	for i := range m.messages {
		msg := &m.messages[i]
		b = appendNumbers(append(appendFileMessage(b, &msg.Message), boolByte(msg.Persistent)), msg.putBy, msg.gotBy)
	}
	return appendChecksum(b)
}

func decodeMemoryFile(b []byte) (*memoryFile, error) {
	d := newFileDecoder(b, memoryMagic)
	m := &memoryFile{end: wal.LSN(d.number()), object: d.number()}
	for range d.count() {
		m.removed = append(m.removed, d.number())
	}
	for range d.count() {
		m.hidden = append(m.hidden, hiddenMessage{sequence: d.number(), gotBy: d.number()})
	}
	for range d.count() {
		msg := memoryMessage{Message: d.fileMessage()}
		msg.Persistent, msg.putBy, msg.gotBy = d.flag(), d.number(), d.number()
		if d.err != nil {
			break
		}
		m.messages = append(m.messages, msg)
	}
	return m, d.finish()
}

// loadMemoryFile reads the memory file of an object. logEnd is the end of the log
// according to the file "suspended". A memory file that records a different end is left
// over from another suspension and is rejected.
func (s *store) loadMemoryFile(o *object, logEnd wal.LSN) (*memoryFile, error) {
	b, err := fsys.ReadAll(s.disk, s.path(s.memoryFileName(o.ref)))
	if err != nil {
		return nil, err
	}
	m, err := decodeMemoryFile(b)
	if err != nil {
		return nil, fmt.Errorf("messages of %s: %w", o.ref, err)
	}
	if m.object != o.id || m.end != logEnd {
		return nil, fmt.Errorf("%w: file belongs to a different suspension", ErrFormat)
	}
	return m, nil
}
