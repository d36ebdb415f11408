package engine

import (
	"errors"
	"fmt"

	next "github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/wal"
)

// Errors returned by engine operations. Platforms map them to MQ reason codes (MQRC).
var (
	// ErrNoObject means that no object has this kind and name (MQRC 2085).
	ErrNoObject = next.ErrNoObject
	// ErrExists means that an object of this kind and name already exists.
	ErrExists = next.ErrExists
	// ErrInvalidName means that the object name or kind is invalid.
	ErrInvalidName = errors.New("not a valid object name")
	// ErrDamaged means that the object is damaged (MQRC 2101); see
	// [Engine.RecoverObject].
	ErrDamaged = next.ErrDamaged
	// ErrInUse means that the queue has uncommitted changes and cannot be cleared or
	// deleted (MQRC 2042).
	ErrInUse = errors.New("the queue has uncommitted changes")
	// ErrNotEmpty means that [Engine.Delete] was called without purge for a queue that
	// has messages (MQRC 2055).
	ErrNotEmpty = errors.New("the queue is not empty")
	// ErrNotQueue means that the object is not a local queue.
	ErrNotQueue = errors.New("the object is not a local queue")
	// ErrNoMessage corresponds to MQRC 2033.
	ErrNoMessage = next.ErrNoMessage
	// ErrPutInhibited corresponds to MQRC 2051.
	ErrPutInhibited = errors.New("puts are inhibited for the queue")
	// ErrGetInhibited corresponds to MQRC 2016.
	ErrGetInhibited = errors.New("gets are inhibited for the queue")
	// ErrQueueFull means that the queue is at its maximum depth (MQRC 2053).
	ErrQueueFull = errors.New("the queue is full")
	// ErrTooLong corresponds to MQRC 2030.
	ErrTooLong = errors.New("the message is too long for the queue")
	// ErrTooLongForManager corresponds to MQRC 2031.
	ErrTooLongForManager = errors.New("the message is too long for the queue manager")
	// ErrTooManyUncommitted means that the unit of work has reached its message limit
	// (MQRC 2024).
	ErrTooManyUncommitted = errors.New("too many uncommitted messages")
	// ErrInvalidPriority means that the priority is out of range (MQRC 2050).
	ErrInvalidPriority = errors.New("not a valid priority")
	// ErrUnitEnded means that the unit of work was committed, backed out or prepared.
	ErrUnitEnded = next.ErrUnitEnded
	// ErrBackedOut corresponds to MQRC 2003; see [Engine.BackoutByManager].
	ErrBackedOut = errors.New("the queue manager has backed out the unit of work")
	// ErrNotRecoverable means that media recovery is disabled for the object; see
	// [Options.Recoverable].
	ErrNotRecoverable = errors.New("the object can't be recovered from the log")
	// ErrStopped means that the queue manager ended, crashed or had a log failure.
	ErrStopped = next.ErrStopped
	// ErrNotSuspended means that [Resume] found no complete and current state saved by
	// [Engine.Suspend]. Use [Start] instead.
	ErrNotSuspended = next.ErrNotSuspended
	// ErrFormat means that a log record or file is malformed.
	ErrFormat = errors.New("malformed")
)

// Purpose is the operation that was reading the log when a [LogError] occurred.
type Purpose string

// Values of [Purpose].
const (
	ForRestart       Purpose = "restart"
	ForMediaRecovery Purpose = "media recovery"
)

// LogError reports that a restart, media recovery or resume failed because the log is
// missing, truncated or damaged. Nothing was changed; the call can be retried once the
// log is restored.
type LogError struct {
	Purpose Purpose
	// Object is the object whose media recovery failed, or the zero Ref if a restart or
	// resume could not read the log. If a restart fails to recover an object that it
	// requires, Object is set and Purpose is [ForMediaRecovery].
	Object Ref
	// From is where reading started: the restart point or the object's media recovery
	// point. A resume reports [ForRestart] and the restart point.
	From LogPoint
	// Segment and Offset locate the failure. If the log no longer reaches back to From,
	// Segment is the oldest segment that the platform still has.
	Segment string
	Offset  int64
	// At is the LSN of the unreadable record, or 0 if unknown.
	At  wal.LSN
	Err error // a *wal.DamageError or the platform's error
}

func (e *LogError) Error() string {
	operation := string(e.Purpose)
	if e.Object != (Ref{}) {
		operation += " of " + e.Object.String()
	}
	return fmt.Sprintf("%s from log position %s: segment %s, byte %d: %v", operation, e.From.LSN, e.Segment, e.Offset, e.Err)
}

// Unwrap returns the cause, which wraps fs.ErrNotExist if a segment is missing.
func (e *LogError) Unwrap() error { return e.Err }

func newLogError(purpose Purpose, object Ref, from LogPoint, err error) *LogError {
	e := &LogError{Purpose: purpose, Object: object, From: from, Err: err}
	var damage *wal.DamageError
	if errors.As(err, &damage) {
		e.Segment, e.Offset, e.At = damage.Segment, damage.Offset, damage.LSN
	}
	return e
}

// FileError reports that a start or resume failed because a file other than a log segment
// is missing (fs.ErrNotExist) or damaged.
type FileError struct {
	Name string
	Err  error
}

func (e *FileError) Error() string { return fmt.Sprintf("file %s: %v", e.Name, e.Err) }

// Unwrap returns the cause.
func (e *FileError) Unwrap() error { return e.Err }
