package wal

import (
	"fmt"

	"github.com/mqhk/mqhk/internal/fsys"
)

// segment is the log file that a [Writer] is currently writing.
type segment struct {
	name     string
	file     fsys.File
	head     header
	capacity int64 // allocated bytes for records
}

// startSegment turns a file made by [Prepare] into a segment by writing its header. id
// identifies the log, and start is the log sequence number (LSN) of the segment's first
// record: its byte position counted across all segments. prev is the header of the
// previous segment, or nil for the first segment.
func startSegment(f fsys.File, l Layout, id ID, start LSN, prev *header) (*segment, error) {
	s := &segment{name: l.Name, file: f, capacity: l.Size, head: header{ID: id, Start: start, Size: l.Size, Grow: l.Grow}}
	if prev != nil {
		s.head.Sequence = prev.Sequence + 1
		s.head.PrevSum = prev.Sum
	}
	if err := writeHeader(f, &s.head); err != nil {
		return nil, fmt.Errorf("starting segment %s: %w", l.Name, err)
	}
	return s, nil
}

// reserve ensures that a record with n payload bytes fits at position lsn, and returns
// the record's size. The file is extended before the record is written, so a full disk
// only rejects this record.
func (s *segment) reserve(lsn LSN, n int) (int64, error) {
	if n > MaxPayload {
		return 0, fmt.Errorf("%w: %d bytes", ErrTooLong, n)
	}
	off := s.head.offset(lsn)
	size := recordSize(off, n)
	// missing is the number of bytes by which the record exceeds the allocated space.
	// Records begin at recordsOffset, after the header area of the file.
	missing := off - recordsOffset + size - s.capacity
	switch {
	case missing <= 0:
		return size, nil
	case s.head.Grow > 0:
		// Round up to a multiple of the growth increment.
		growth := (missing + s.head.Grow - 1) / s.head.Grow * s.head.Grow
		if err := writeZeros(s.file, recordsOffset+s.capacity, recordsOffset+s.capacity+growth); err != nil {
			return 0, fmt.Errorf("extending segment %s: %w", s.name, err)
		}
		s.capacity += growth
		return size, nil
	// The record would not even fit in an empty segment.
	case recordSize(recordsOffset, n) > s.head.Size:
		return 0, fmt.Errorf("%w: %d bytes in a segment for %d", ErrTooLong, n, s.head.Size)
	default:
		return 0, fmt.Errorf("%w: %s has %d bytes left, the record needs %d", ErrFull, s.name, size-missing, size)
	}
}

// batch is a sequence of records that are written together. The records are still
// incomplete: write "seals" each one by filling in its checksums and the other fields
// that let a reader detect damage (see [seal] and the record format in doc.go).
type batch struct {
	seg     *segment
	start   LSN
	records []byte
	durable LSN  // how far the log was durable when the batch was made; 0 if unknown
	force   bool // sync the file after the write
}

func (b *batch) end() LSN { return b.start + LSN(len(b.records)) }

// write seals the records, writes them with one call and syncs if b.force is set.
func (b *batch) write() error {
	fileOffset := b.seg.head.offset(b.start)
	seed := b.seg.head.ID.seed()
	for sealedBytes := 0; sealedBytes < len(b.records); {
		rest := b.records[sealedBytes:]
		lsn := b.start + LSN(sealedBytes)
		size := int(recordSize(fileOffset+int64(sealedBytes), payloadLen(rest)))
		seal(rest[:size], fileOffset+int64(sealedBytes), durableLag(lsn, b.durable), seed.at(lsn))
		sealedBytes += size
	}
	if len(b.records) > 0 {
		if _, err := b.seg.file.WriteAt(b.records, fileOffset); err != nil {
			return fmt.Errorf("writing records to segment %s at byte %d: %w", b.seg.name, fileOffset, err)
		}
	}
	if b.force {
		if err := b.seg.file.Sync(); err != nil {
			return fmt.Errorf("forcing segment %s to disk: %w", b.seg.name, err)
		}
	}
	return nil
}
