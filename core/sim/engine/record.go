package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/mqhk/mqhk/core/internal/wal"
)

// RecordKind is the type of a log record.
type RecordKind byte

// The kinds of records. The comments name the fields of [Record] that each one uses.
const (
	Put        RecordKind = iota + 1 // Ref, Sequence, Unit or 0; Body is the message
	Get                              // Ref, Sequence, Unit or 0
	Begin                            // Unit; Body is the application's name
	Prepare                          // Unit; Body is the XID
	Commit                           // Unit
	Backout                          // Unit; Sequence is the number of changes undone
	Define                           // Ref; Body is the attributes in JSON
	Alter                            // Ref; Body is all attributes in JSON
	Delete                           // Ref
	Clear                            // Ref
	Image                            // Ref; Body is the encoded object
	Checkpoint                       // Sequence is the number of active units of work; Body is their []UnitInfo in JSON
	Note                             // Ref.Name and Body are the arguments of [Engine.Note]
)

// Record is a decoded log record. Its Kind determines which fields are set.
type Record struct {
	Point
	End      wal.LSN // the position after the record; set only by [Records]
	Kind     RecordKind
	Ref      Ref
	Unit     uint64
	Sequence uint64
	Body     []byte
}

func (r *Record) encode(b []byte) []byte {
	b = appendNumbers(b, uint64(r.Kind), uint64(r.Time.UnixNano()), r.Unit, r.Sequence)
	return appendBytes(appendBytes(appendBytes(b, r.Ref.Kind), r.Ref.Name), r.Body)
}

// Records iterates over the forced records from a position to the end of the log. A record
// is valid until the next one is read. A *[wal.SegmentError] ends the iteration.
func Records(opts Options, id wal.ID, from wal.Position) iter.Seq2[*Record, error] {
	return func(yield func(*Record, error) bool) {
		var r Record
		for stored, err := range wal.Records(opts.Disk, opts.Platform, id, from) {
			if err == nil {
				d := decoder{rest: stored.Data}
				r = Record{Kind: RecordKind(d.number()), Point: Point{stored.Position, d.time()}, End: stored.End}
				r.Unit = d.number()
				r.Sequence = d.number()
				r.Ref = Ref{Kind(d.bytes()), string(d.bytes())}
				r.Body = d.bytes()
				err = d.err
			}
			if !yield(&r, err) || err != nil {
				return
			}
		}
	}
}

// apply makes the change that a record describes. It is the only code that changes objects
// and units of work, in normal operation as in recovery.
func (e *Engine) apply(r *Record) error {
	u := e.track(r)
	o := e.objects[r.Ref]
	switch {
	case r.Kind == Define:
		o = &Object{Ref: r.Ref, Image: r.Point, queue: &queue{}}
		e.objects[r.Ref] = o
		return o.apply(r, u)
	case o == nil:
	case r.Kind == Delete:
		delete(e.objects, r.Ref)
		e.deleted = append(e.deleted, r.Ref)
	case r.Kind == Image:
		o.Image = r.Point
	case !o.Damaged && r.LSN >= o.Saved: // otherwise the object's file already had the change
		return o.apply(r, u)
	}
	return nil
}

// track applies a record to the counters and units of work, and returns its unit, if any.
func (e *Engine) track(r *Record) *Unit {
	if r.Kind == Put || r.Kind == Get {
		e.status.Operations++
		e.status.LastSequence = max(e.status.LastSequence, r.Sequence)
	}
	if r.Unit == 0 {
		return nil
	}
	u := e.unit(r.Unit)
	u.Last = r.LSN
	switch r.Kind {
	case Begin:
		u.First = r.Point
		u.Started = r.Time
		u.Application = string(r.Body)
	case Prepare:
		u.Prepared = true
		u.XID = string(r.Body)
	case Commit, Backout:
		u.end(r.Kind == Commit)
	default:
		u.Changes++
		u.use(r.Ref.Name)
	}
	return u
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendBytes[T ~string | ~[]byte](b []byte, data T) []byte {
	return append(appendNumbers(b, uint64(len(data))), data...)
}

// decoder reads what appendNumbers and appendBytes wrote. After an error it returns zeros.
type decoder struct {
	rest []byte
	err  error
}

var errMalformed = errors.New("malformed data")

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.rest = nil
		d.err = errMalformed
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) time() time.Time { return time.Unix(0, int64(d.number())).UTC() }

// bytes returns a part of the input.
func (d *decoder) bytes() []byte {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.err = fmt.Errorf("%w: %d bytes are missing", errMalformed, n-uint64(len(d.rest)))
		d.rest = nil
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}
