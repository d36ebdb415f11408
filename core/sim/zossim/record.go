package zossim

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
	imageRecord        // one message that a structure backup copied to the log
	imagePrepareRecord // a unit of work that was in doubt (prepared) during a backup
)

// record is a record in the log of a simulated z/OS queue manager (a member of the
// group). Each kind uses only some of the fields. A field comment that starts with "get,
// image:" means that getRecord and imageRecord use the field.
type record struct {
	kind recordKind
	lrsn uint64 // log record sequence number, which orders the records of all members
	rba  uint64 // byte position in the member's log; not encoded, but set on append and on read

	unit      uint64  // ID of the unit of work; in an image record, 0 if the put is committed
	unitRBA   uint64  // prepare: the position of the unit's first record
	message   uint64  // get, image: the message ID
	offload   offload // put, image: where the message body is stored
	structure string  // empty for a private queue
	queue     string
	member    string   // put, image: the owner of the data set with the body; prepare: the unit's member
	changes   []change // prepare, commit, backout: the unit's puts and gets
	body      []byte
}

// change is a put or get by a unit of work.
type change struct {
	Message uint64 // the message ID
	Get     bool   // false for a put
}

var errMalformedRecord = errors.New("malformed log record")

// encode appends the record to b. The format is: the kind and offload bytes; four numbers
// and the number of changes, as varints; one varint per change, which is the message ID
// followed by a low bit that is set for a get; three names, each after a length byte; and
// the body.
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

// decode overwrites r with the record encoded in b. Afterwards r.body points into b, and
// r.changes reuses its previous storage.
func (r *record) decode(b []byte) error {
	if len(b) < 2 {
		return errMalformedRecord
	}
	r.kind = recordKind(b[0])
	r.offload = offload(b[1])
	b = b[2:]
	ok := true
	readNumber := func() uint64 {
		n, size := binary.Uvarint(b)
		ok = ok && size > 0
		b = b[max(size, 0):]
		return n
	}
	r.lrsn = readNumber()
	r.unit = readNumber()
	r.unitRBA = readNumber()
	r.message = readNumber()
	r.changes = r.changes[:0]
	for count := readNumber(); ok && count > 0; count-- {
		n := readNumber()
		r.changes = append(r.changes, change{Message: n >> 1, Get: n&1 == 1})
	}
	for _, name := range [...]*string{&r.structure, &r.queue, &r.member} {
		if !ok || len(b) == 0 || len(b) <= int(b[0]) {
			return errMalformedRecord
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
