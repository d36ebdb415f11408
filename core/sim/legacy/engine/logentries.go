package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// EntryKind is the type of an [Entry].
type EntryKind string

// Entry kinds. The comment after each kind names the fields of [Entry] that it sets.
// "With Detail" means only if the log was written with [Options.Detail]. Entries of a
// unit of work also set Unit and, with Detail, Prev and Ref.
const (
	EntryPut             EntryKind = "put"              // Object, Sequence, Priority, Body
	EntryPutPart         EntryKind = "put part"         // Object, Sequence, Body
	EntryGet             EntryKind = "get"              // Object, Sequence, Priority
	EntryBegin           EntryKind = "begin"            // start of a unit of work; XID if it is part of a global transaction
	EntryPrepare         EntryKind = "prepare"          // XID
	EntryCommit          EntryKind = "commit"           // no further fields
	EntryBackout         EntryKind = "backout"          // start of a backout
	EntryBackoutEnd      EntryKind = "end"              // end of a backout
	EntryDefine          EntryKind = "define"           // Object, Ref, Attributes
	EntryAlter           EntryKind = "alter"            // Object, Ref (with Detail), Attributes
	EntryDelete          EntryKind = "delete"           // Object, Ref (with Detail)
	EntryClear           EntryKind = "clear"            // Object, Ref (with Detail)
	EntryDamage          EntryKind = "damage"           // Object, Ref (with Detail)
	EntryCheckpoint      EntryKind = "checkpoint"       // no further fields
	EntryCheckpointTable EntryKind = "checkpoint table" // Units
	EntryCheckpointEnd   EntryKind = "checkpoint end"   // Begin
	EntryImage           EntryKind = "image"            // Object, Ref, Attributes
	EntryImagePart       EntryKind = "image part"       // Object
	EntryImageEnd        EntryKind = "image end"        // Begin
	EntryNote            EntryKind = "note"             // Key and Value, the arguments of Engine.LogNote
	EntrySetValue        EntryKind = "keep"             // Key, Value
	EntryDeleteValue     EntryKind = "drop"             // Key
)

// Entry is a decoded log record. Its slices are valid only during one iteration of
// [Entries].
type Entry struct {
	LSN wal.LSN // log sequence number: the position of the record in the log
	// Prev is the previous record of the same unit of work, or 0 if there is none or it
	// was not logged.
	Prev wal.LSN
	// Bytes is the distance to the next record, so the sum over a range of entries equals
	// the difference of its LSNs, even across segments.
	Bytes      int64
	Kind       EntryKind
	Time       time.Time
	Unit       uint64 // ID of the unit of work, or 0 outside one
	XID        []byte // ID of the global transaction, if this record logs it
	Object     uint64 // ID of the object, which is the LSN of its definition
	Ref        Ref    // kind and name of the object
	Sequence   uint64 // sequence number of the message on its queue
	Priority   int
	Body       []byte
	Attributes map[string]string
	Begin      wal.LSN // in an end record, the LSN of the begin record
	Units      []EntryUnit
	Key        string
	Value      []byte
}

// EntryUnit is a unit of work in a checkpoint.
type EntryUnit struct {
	ID          uint64
	XID         []byte
	First, Last wal.LSN
	Prepared    bool
}

var entryKinds = [numKinds]EntryKind{
	recPut: EntryPut, recPutLong: EntryPut, recPutPart: EntryPutPart, recGet: EntryGet,
	recUnitBegin: EntryBegin, recPrepare: EntryPrepare, recCommit: EntryCommit, recBackout: EntryBackout, recBackoutEnd: EntryBackoutEnd,
	recDefine: EntryDefine, recAlter: EntryAlter, recDelete: EntryDelete, recClear: EntryClear, recDamage: EntryDamage,
	recCheckpoint: EntryCheckpoint, recCheckpointPart: EntryCheckpointTable, recCheckpointEnd: EntryCheckpointEnd,
	recImage: EntryImage, recImagePart: EntryImagePart, recImageEnd: EntryImageEnd,
	recNote: EntryNote, recSetValue: EntrySetValue, recDeleteValue: EntryDeleteValue,
}

// Entries iterates over the log records, for printing a log dump. It starts at the
// position "from", which must be the LSN of a record, or zero for the start of the first
// segment. It stops before the position "to", or at the end of the log if that is zero.
// Entries reads from disk, so for a running engine the range must not extend past
// [Status.Durable].
func Entries(ctx context.Context, open wal.Opener, segments []wal.Segment, from, to wal.LSN) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		r, err := wal.NewReader(open, segments, wal.ReadOptions{Until: to})
		if err == nil && from != 0 {
			err = r.Seek(from)
		}
		if err != nil {
			yield(Entry{}, err)
			return
		}
		defer func() { _ = r.Close() }() // read-only
		converter := entryDecoder{decoder: decoder{aliasInput: true, skipImages: true, internedStrings: map[string]string{}}}
		for i := 1; ; i++ {
			rec, err := r.Next()
			if errors.Is(err, io.EOF) {
				return
			}
			// Check for cancellation every 1024 records.
			if err == nil && i%1024 == 0 {
				err = context.Cause(ctx)
			}
			if err == nil {
				err = converter.decode(&rec)
			}
			if err != nil {
				yield(Entry{}, err)
				return
			}
			if !yield(converter.entry, nil) {
				return
			}
		}
	}
}

// entryDecoder converts records to entries, reusing its buffers.
type entryDecoder struct {
	decoder decoder
	entry   Entry
	units   []EntryUnit
}

func (d *entryDecoder) decode(rec *wal.Record) error {
	d.decoder.rest, d.decoder.err = rec.Payload, nil
	r, err := d.decoder.record()
	if err != nil {
		return fmt.Errorf("log record at %s: %w", rec.LSN, err)
	}
	d.entry = Entry{
		LSN: rec.LSN, Prev: r.prev, Bytes: int64(rec.Next - rec.LSN), Kind: entryKinds[r.kind], Time: r.time,
		Unit: r.unit, XID: r.xid, Object: r.object, Ref: r.ref, Sequence: r.message.Sequence, Priority: r.message.Priority,
		Body: r.message.Body, Attributes: r.attrs, Begin: r.begin, Key: r.key, Value: r.value,
	}
	switch r.kind {
	case recDefine:
		d.entry.Object = uint64(rec.LSN)
	case recCheckpointPart:
		d.units = d.units[:0]
		for _, u := range r.table.units {
			d.units = append(d.units, EntryUnit{ID: u.id, XID: u.xid, First: u.first.LSN, Last: u.last, Prepared: u.prepared})
		}
		d.entry.Units = d.units
	}
	return nil
}
