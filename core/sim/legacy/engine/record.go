package engine

import (
	"bytes"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// This file defines the log records and their encoding. A record starts with one byte
// that holds its kind and flags, followed by the time and the fields of its kind. An LSN
// is a position in the log. A long message, a checkpoint and a media image are each split
// over several records, called parts.

// recordKind is the type of a log record.
type recordKind byte

// Record kinds. The values are stored in the log. See "Implementation" in doc.go.
const (
	recPut recordKind = iota + 1
	recGet
	recCommit
	recBackout
	recPrepare
	recDefine
	recAlter
	recDelete
	recClear
	recDamage
	recCheckpoint // begins a checkpoint
	recCheckpointPart
	recCheckpointEnd
	recImage // begins a media image
	recImagePart
	recImageEnd
	recPutLong    // first record of a put whose message is split
	recPutPart    // a following part of that message
	recUnitBegin  // begins a unit of work; only with Options.Detail
	recBackoutEnd // ends a backout; only with Options.Detail
	recNote       // see Engine.LogNote
	recSetValue
	recDeleteValue
	numKinds
)

// The first byte of a record holds its kind and these flags.
const (
	withDetail   = 0x80 // see record.detail
	withPriority = 0x40 // the message has a non-zero priority
	withPadding  = 0x20 // the record is padded with zeros
	kindBits     = 0x1F
)

// isUnitRecord reports whether records of this kind can belong to a unit of work.
func (k recordKind) isUnitRecord() bool {
	return k <= recPrepare || k >= recPutLong && k <= recBackoutEnd
}

// record is a log record of any kind; each uses the fields it needs.
type record struct {
	kind recordKind
	time time.Time

	padded bool // followed by zeros, to make it as large as [Costs] says that such a record is
	// detail means that the record has the extra fields for log dumps (see
	// Options.Detail): prev, ref and, in a checkpoint table, more data about each unit of
	// work.
	detail bool
	prev   wal.LSN // previous record of the same unit of work

	unit   uint64 // ID of the unit of work, or 0 outside one
	object uint64 // ID of the object
	// message is complete in a put. A get has only its sequence number and priority, and
	// a put part only its sequence number and a part of the body.
	message     Message
	totalLength int    // full body length, in the first record of a split put
	xid         []byte // ID of a global transaction
	ref         Ref    // kind and name of the object
	attrs       map[string]string
	next        uint64          // in an image, the next message sequence number; in a checkpoint, the next unit of work ID
	begin       wal.LSN         // in an end record, the LSN of the begin record
	table       checkpointTable // in a checkpoint part
	ops         []op            // in an image part; an op with unit 0 is a committed message
	key         string          // key and value are the content of recNote and recSetValue; recDeleteValue has only a key
	value       []byte

	// The following fields are not encoded; they only determine the size to which the
	// record is padded (see [Costs]).
	undone   int // number of puts and gets that a backout undoes
	auxBytes int // part of the operation's cost that its auxiliary records use
}

func (r *record) firstByte() byte {
	b := byte(r.kind)
	if r.detail {
		b |= withDetail
	}
	if r.message.Priority != 0 {
		b |= withPriority
	}
	if r.padded {
		b |= withPadding
	}
	return b
}

// encode appends the record to b, without padding.
func (r *record) encode(b []byte) []byte {
	b = appendTime(append(b, r.firstByte()), r.time)
	if r.message.Priority != 0 {
		b = append(b, byte(r.message.Priority))
	}
	if r.detail {
		b = appendRef(appendNumbers(b, uint64(r.prev)), r.ref)
	}
	if r.kind.isUnitRecord() {
		return r.encodeUnitFields(appendNumbers(b, r.unit))
	}
	return r.encodeNonUnitFields(b)
}

func (r *record) encodeUnitFields(b []byte) []byte {
	switch r.kind {
	case recPut:
		return appendMessage(appendNumbers(b, r.object), &r.message)
	case recPutLong:
		return appendMessage(appendNumbers(b, r.object, uint64(r.totalLength)), &r.message)
	case recPutPart:
		return appendText(appendNumbers(b, r.object, r.message.Sequence), r.message.Body)
	case recGet:
		return appendNumbers(b, r.object, r.message.Sequence)
	case recPrepare, recUnitBegin:
		return appendText(b, r.xid)
	}
	return b
}

func (r *record) encodeNonUnitFields(b []byte) []byte {
	switch r.kind {
	case recDefine:
		return appendAttributes(appendRef(b, r.ref), r.attrs)
	case recAlter:
		return appendAttributes(appendNumbers(b, r.object), r.attrs)
	case recDelete, recClear, recDamage:
		return appendNumbers(b, r.object)
	case recCheckpoint:
		return appendNumbers(b, r.next)
	case recCheckpointPart:
		return r.table.encode(b, r.detail)
	case recCheckpointEnd, recImageEnd:
		return appendNumbers(b, uint64(r.begin))
	case recImage:
		b = appendAttributes(appendRef(appendNumbers(b, r.object), r.ref), r.attrs)
		return appendNumbers(b, r.next)
	case recImagePart:
		return encodeOps(appendNumbers(b, r.object), r.ops)
	case recNote, recSetValue:
		return appendText(appendText(b, r.key), r.value)
	case recDeleteValue:
		return appendText(b, r.key)
	}
	return b
}

// decodeRecord decodes a record. The result does not alias b.
func decodeRecord(b []byte) (record, error) {
	d := decoder{rest: b}
	return d.record()
}

// record decodes the remaining input as one record.
func (d *decoder) record() (record, error) {
	first := d.byte()
	r := record{kind: recordKind(first & kindBits), detail: first&withDetail != 0, padded: first&withPadding != 0}
	r.time = d.time()
	if r.kind == 0 || r.kind >= numKinds {
		return r, fmt.Errorf("%w: unknown log record kind %d", ErrFormat, r.kind)
	}
	priority := 0
	if first&withPriority != 0 {
		priority = d.priority()
	}
	if r.detail {
		r.prev, r.ref = wal.LSN(d.number()), d.ref()
	}
	if r.kind.isUnitRecord() {
		d.unitFields(&r)
	} else {
		d.nonUnitFields(&r)
	}
	r.message.Priority = priority
	if r.padded {
		d.skipPadding()
	}
	if err := d.finish(); err != nil {
		return r, fmt.Errorf("log record of kind %d: %w", r.kind, err)
	}
	return r, nil
}

func (d *decoder) unitFields(r *record) {
	r.unit = d.number()
	switch r.kind {
	case recPut:
		r.object = d.number()
		r.message = d.message()
	case recPutLong:
		r.object, r.totalLength = d.number(), int(d.number())
		if r.message = d.message(); d.err == nil && r.totalLength <= len(r.message.Body) {
			d.fail("first part is not shorter than the message")
		}
	case recPutPart:
		r.object, r.message.Sequence = d.number(), d.number()
		r.message.Body = d.ownedBytes()
	case recGet:
		r.object, r.message.Sequence = d.number(), d.number()
	case recPrepare, recUnitBegin:
		r.xid = append([]byte(nil), d.bytes()...)
	}
}

func (d *decoder) nonUnitFields(r *record) {
	switch r.kind {
	case recDefine:
		r.ref, r.attrs = d.ref(), d.attributes()
	case recAlter:
		r.object, r.attrs = d.number(), d.attributes()
	case recDelete, recClear, recDamage:
		r.object = d.number()
	case recCheckpoint:
		r.next = d.number()
	case recCheckpointPart:
		r.table = d.checkpointTable(r.detail)
	case recCheckpointEnd, recImageEnd:
		r.begin = wal.LSN(d.number())
	case recImage:
		r.object, r.ref, r.attrs, r.next = d.number(), d.ref(), d.attributes(), d.number()
	case recImagePart:
		if r.object = d.number(); d.skipImages {
			d.rest = nil
			return
		}
		r.ops = d.ops()
	case recNote, recSetValue:
		r.key, r.value = d.text(), d.ownedBytes()
	case recDeleteValue:
		r.key = d.text()
	}
}

func (d *decoder) skipPadding() {
	if d.err != nil {
		return
	}
	for len(d.rest) > 0 {
		n := min(len(d.rest), len(zeroBlock))
		if !bytes.Equal(d.rest[:n], zeroBlock[:n]) {
			d.fail("non-zero padding")
			return
		}
		d.rest = d.rest[n:]
	}
}

// zeroBlock is compared with padding to check that it is all zeros. Do not modify it.
var zeroBlock = make([]byte, 4096)

// op is one put or get, as stored in a unit of work or a media image.
type op struct {
	unit   uint64 // ID of the unit of work, or 0
	object uint64 // ID of the queue
	isGet  bool
	// nonPersistent means that the op is not logged.
	nonPersistent bool
	// message is complete for a put in a log record; otherwise only its sequence number
	// is set.
	message Message
	// For a message that is split across image records, the first op has the full body
	// length in totalLength, and the following ops have continuation set.
	totalLength  int
	continuation bool
}

// Op codes in an image record, stored in the low nibble of the op's first byte. The high
// nibble is the priority.
const (
	opPut     byte = 1
	opGet     byte = 2
	opPutLong byte = 3 // first part of a split put
	opPutPart byte = 4 // a following part
)

func encodeOps(b []byte, ops []op) []byte {
	b = appendNumbers(b, uint64(len(ops)))
	for i := range ops {
		b = ops[i].encode(b)
	}
	return b
}

func (o *op) encode(b []byte) []byte {
	priority := byte(o.message.Priority) << 4
	switch {
	case o.continuation:
		return appendText(append(b, opPutPart), o.message.Body)
	case o.isGet:
		return appendNumbers(append(b, opGet), o.unit, o.message.Sequence)
	case o.totalLength > 0:
		return appendMessage(appendNumbers(append(b, opPutLong|priority), o.unit, uint64(o.totalLength)), &o.message)
	}
	return appendMessage(appendNumbers(append(b, opPut|priority), o.unit), &o.message)
}

// ops decodes the ops of an image record. It does not set their object.
func (d *decoder) ops() []op {
	var ops []op
	for range d.count() {
		o := d.op()
		if d.err != nil {
			return nil
		}
		ops = append(ops, o)
	}
	return ops
}

func (d *decoder) op() op {
	first := d.byte()
	code, priority := first&0x0F, int(first>>4)
	if code == opPutPart && priority == 0 {
		return op{continuation: true, message: Message{Body: d.ownedBytes()}}
	}
	o := op{unit: d.number(), isGet: code == opGet}
	switch {
	case code == opPut && priority <= MaxPriority:
		o.message = d.message()
	case code == opPutLong && priority <= MaxPriority:
		o.totalLength = int(d.number())
		if o.message = d.message(); d.err == nil && o.totalLength <= len(o.message.Body) {
			d.fail("first part is not shorter than the message")
		}
	case code == opGet && priority == 0:
		o.message.Sequence = d.number()
	default:
		d.fail("invalid op code")
	}
	o.message.Priority = priority
	return o
}
