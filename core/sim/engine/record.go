package engine

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// recordKind is the type of a log record.
type recordKind byte

// Record kinds. The values are stored in the log. See doc.go for their purpose.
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
	recCheckpoint
	recCheckpointPart
	recCheckpointEnd
	recImage
	recImagePart
	recImageEnd
	recPutLong
	recPutPart
	recBegin
	recEndUnit
	recNote
	recSetValue
	recDeleteValue
	numKinds
)

// The first byte of a record holds its kind and these flags.
const (
	withDetail   = 0x80
	withPriority = 0x40
	withPadding  = 0x20 // the record is padded with zeros
	kindBits     = 0x1F
)

// isUnitRecord reports whether records of this kind can belong to a unit of work.
func (k recordKind) isUnitRecord() bool { return k <= recPrepare || k >= recPutLong && k <= recEndUnit }

// record is a log record of any kind; each uses the fields it needs.
type record struct {
	kind recordKind
	time time.Time

	padded bool // padded to the size given by [Costs]
	// detail means that prev and ref are encoded, and that a checkpoint table has extra
	// fields for units of work.
	detail bool
	prev   wal.LSN // previous record of the same unit of work

	unit    uint64 // 0: outside a unit of work
	object  uint64
	message Message // complete in a put; only the sequence in a get; sequence and body in a put part
	total   int     // full body length, in the first record of a split put
	xid     []byte
	ref     Ref
	attrs   map[string]string
	next    uint64          // next message sequence in an image; next unit of work ID in a checkpoint
	begin   wal.LSN         // in an end record, the LSN of the begin record
	table   checkpointTable // in a checkpoint part
	ops     []op            // in an image part; unit 0 marks a committed message
	key     string
	value   []byte

	// The following fields are not encoded; they only determine the record's cost. undone
	// is the number of puts and gets that a backout undoes. otherBytes is the part of the
	// operation's cost that its other records use.
	undone, otherBytes int
}

func (r *record) flags() byte {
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
	b = appendTime(append(b, r.flags()), r.time)
	if r.message.Priority != 0 {
		b = append(b, byte(r.message.Priority))
	}
	if r.detail {
		b = appendRef(appendNumbers(b, uint64(r.prev)), r.ref)
	}
	if r.kind.isUnitRecord() {
		return r.encodeUnit(appendNumbers(b, r.unit))
	}
	return r.encodeOther(b)
}

func (r *record) encodeUnit(b []byte) []byte {
	switch r.kind {
	case recPut:
		return appendMessage(appendNumbers(b, r.object), &r.message)
	case recPutLong:
		return appendMessage(appendNumbers(b, r.object, uint64(r.total)), &r.message)
	case recPutPart:
		return appendText(appendNumbers(b, r.object, r.message.Sequence), r.message.Body)
	case recGet:
		return appendNumbers(b, r.object, r.message.Sequence)
	case recPrepare, recBegin:
		return appendText(b, r.xid)
	}
	return b
}

func (r *record) encodeOther(b []byte) []byte {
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

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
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
		d.unitRecord(&r)
	} else {
		d.otherRecord(&r)
	}
	r.message.Priority = priority
	if r.padded {
		d.skipPadding()
	}
	if err := d.end(); err != nil {
		return r, fmt.Errorf("log record of kind %d: %w", r.kind, err)
	}
	return r, nil
}

func (d *decoder) unitRecord(r *record) {
	r.unit = d.number()
	switch r.kind {
	case recPut:
		r.object = d.number()
		r.message = d.message()
	case recPutLong:
		r.object, r.total = d.number(), int(d.number())
		if r.message = d.message(); d.err == nil && r.total <= len(r.message.Body) {
			d.fail("first part is not shorter than the message")
		}
	case recPutPart:
		r.object, r.message.Sequence = d.number(), d.number()
		r.message.Body = d.ownedBytes()
	case recGet:
		r.object, r.message.Sequence = d.number(), d.number()
	case recPrepare, recBegin:
		r.xid = append([]byte(nil), d.bytes()...)
	}
}

func (d *decoder) otherRecord(r *record) {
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
		r.table = d.table(r.detail)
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

// zeroBlock is read-only.
var zeroBlock = make([]byte, 4096)

// op is a put or get in a unit of work.
type op struct {
	unit   uint64
	object uint64
	get    bool
	// nonPersistent means that the op is not logged.
	nonPersistent bool
	// message is complete for a put read from the log; otherwise only its sequence is
	// set.
	message Message
	// For a message split across image records, total is the full body length in the
	// first part, and continuation marks the other parts.
	total        int
	continuation bool
}

// Op codes in an image record, stored in the low nibble of the op's first byte. The high
// nibble is the priority.
const (
	opPut  byte = 1
	opGet  byte = 2
	opLong byte = 3 // first part of a split put
	opMore byte = 4 // a following part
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
		return appendText(append(b, opMore), o.message.Body)
	case o.get:
		return appendNumbers(append(b, opGet), o.unit, o.message.Sequence)
	case o.total > 0:
		return appendMessage(appendNumbers(append(b, opLong|priority), o.unit, uint64(o.total)), &o.message)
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
	if code == opMore && priority == 0 {
		return op{continuation: true, message: Message{Body: d.ownedBytes()}}
	}
	o := op{unit: d.number(), get: code == opGet}
	switch {
	case code == opPut && priority <= MaxPriority:
		o.message = d.message()
	case code == opLong && priority <= MaxPriority:
		o.total = int(d.number())
		if o.message = d.message(); d.err == nil && o.total <= len(o.message.Body) {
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
