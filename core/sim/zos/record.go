package zos

import (
	"encoding/binary"
	"errors"
)

type recordKind byte

const (
	putRecord recordKind = iota + 1
	getRecord
	prepareRecord
	commitRecord
	backoutRecord
	checkpointRecord
	backupRecord       // start or end of a structure backup
	imageRecord        // one message of a backup
	imagePrepareRecord // a unit of work that was in doubt during a backup
)

// record is a log record. Each kind uses only some of the fields.
type record struct {
	kind recordKind
	lrsn uint64
	rba  uint64 // set by the reader; not encoded

	unit      uint64 // in an image record: 0 if the put is committed
	unitRBA   uint64 // prepare: the unit's first record
	message   uint64 // get, image: the message ID
	offload   offload
	structure string // empty for a private queue
	queue     string
	member    string // put, image: the SMDS owner; prepare: the unit's member
	changes   []change
	body      []byte
}

// change is a put or get by a unit of work.
type change struct {
	Message uint64
	Get     bool
}

var errRecord = errors.New("malformed log record")

func (r *record) encode(b []byte) []byte {
	b = append(b, byte(r.kind), byte(r.offload))
	for _, n := range [...]uint64{r.lrsn, r.unit, r.unitRBA, r.message, uint64(len(r.changes))} {
		b = binary.AppendUvarint(b, n)
	}
	for _, c := range r.changes {
		n := c.Message << 1
		if c.Get {
			n |= 1
		}
		b = binary.AppendUvarint(b, n)
	}
	for _, name := range [...]string{r.structure, r.queue, r.member} {
		b = append(append(b, byte(len(name))), name...)
	}
	return append(b, r.body...)
}

// decode overwrites r. Its body aliases b, and its changes reuse their storage.
func (r *record) decode(b []byte) error {
	if len(b) < 2 {
		return errRecord
	}
	r.kind, r.offload, b = recordKind(b[0]), offload(b[1]), b[2:]
	ok := true
	readNumber := func() uint64 {
		n, size := binary.Uvarint(b)
		ok = ok && size > 0
		b = b[max(size, 0):]
		return n
	}
	r.lrsn, r.unit, r.unitRBA, r.message = readNumber(), readNumber(), readNumber(), readNumber()
	r.changes = r.changes[:0]
	for count := readNumber(); ok && count > 0; count-- {
		n := readNumber()
		r.changes = append(r.changes, change{Message: n >> 1, Get: n&1 == 1})
	}
	for _, name := range [...]*string{&r.structure, &r.queue, &r.member} {
		if !ok || len(b) == 0 || len(b) <= int(b[0]) {
			return errRecord
		}
		end := 1 + int(b[0])
		if *name != string(b[1:end]) { // names repeat, so this avoids most allocations
			*name = string(b[1:end])
		}
		b = b[end:]
	}
	r.body = b
	return nil
}
