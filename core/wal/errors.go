package wal

import (
	"errors"
	"fmt"
)

// Errors returned by a [Writer].
var (
	// ErrFull means that the record does not fit in the current segment. Rotate and
	// append it again.
	ErrFull = errors.New("the segment is full")
	// ErrTooLong means that the record exceeds [MaxPayload] or would not fit even in an
	// empty segment.
	ErrTooLong = errors.New("the record is too long")
	// ErrFailed means that a write or sync failed and the state of the disk is unknown.
	// The writer is unusable; read the log and call [Resume].
	ErrFailed = errors.New("the log has stopped after an I/O error")
	// ErrClosed means that the writer was closed or abandoned.
	ErrClosed = errors.New("the log is closed")
)

// DamageError reports that a part of the log that was synced to disk is unreadable: a
// record is corrupt, or a segment (log file) is missing, truncated, from another log or
// out of order. The field LSN (log sequence number) is the position of the damage in the
// log. The reader has returned no record at or after that position.
type DamageError struct {
	Segment string
	Offset  int64 // in the segment's file, in bytes
	LSN     LSN   // position of the expected record; 0 if unknown
	Reason  string
	Err     error // underlying error, if any; fs.ErrNotExist for a missing segment
}

func (d *DamageError) Error() string {
	text := fmt.Sprintf("log segment %s is damaged at byte %d (LSN %s): %s", d.Segment, d.Offset, d.LSN, d.Reason)
	if d.Err != nil {
		text += ": " + d.Err.Error()
	}
	return text
}

// Unwrap returns the underlying error.
func (d *DamageError) Unwrap() error { return d.Err }
