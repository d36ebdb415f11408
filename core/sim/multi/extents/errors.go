package extents

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/wal"
)

// Errors returned by a Log.
var (
	// ErrFull means that the records needed for restart fill all primary and secondary
	// files (AMQ7463, AMQ6709).
	ErrFull = errors.New("the log is full")
	// ErrLogType means that the command does not apply to this log type or management
	// (MQRCCF_LOG_TYPE_ERROR).
	ErrLogType = errors.New("wrong log type for this operation")
	// ErrCurrent means that the extent is being written (MQRCCF_CURRENT_LOG_EXTENT).
	ErrCurrent = errors.New("the extent is the current one")
	// ErrNotFound means that the extent is not in the log (MQRCCF_LOG_EXTENT_NOT_FOUND).
	ErrNotFound = errors.New("the log has no such extent")
	// ErrReuse means that the extent is waiting to be reused (MQRCCF_LOG_EXTENT_ERROR).
	ErrReuse = errors.New("the extent is waiting for reuse")
	// ErrName means that the extent name is malformed (MQRCCF_LOG_EXTENT_ERROR).
	ErrName = errors.New("invalid extent name")
	// ErrNotReduced means that fewer extents were removed than requested
	// (MQRCCF_LOG_NOT_REDUCED).
	ErrNotReduced = errors.New("the log was not reduced as requested")
	// ErrSettings means that the log settings in qm.ini are invalid.
	ErrSettings = errors.New("invalid log settings")
	// ErrTorn means that the control file exists but holds no valid state, for example
	// after a torn (incomplete) write.
	ErrTorn = errors.New("file is corrupt")
	// ErrOccupied means that a foreign file, which this log did not create, has the name
	// of the next extent. Logging continues once the file is removed.
	ErrOccupied = wal.ErrOccupied
	// ErrGap means that the disk has extents that are newer than those in the log control
	// file (which lists the log's extents), but that an extent between the two sets is
	// missing.
	ErrGap = errors.New("an extent of the log is missing")
	// ErrForeign means that the control file and the extents belong to different logs.
	ErrForeign = errors.New("file belongs to another log")
)

// ControlError means that a log cannot be opened because of its control file. Err is or
// wraps fs.ErrNotExist, [ErrTorn], [ErrForeign] or [ErrGap]. The queue manager then fails
// to start with AMQ7017.
type ControlError struct {
	Name string // name of the control file on the disk
	Err  error
}

func (e *ControlError) Error() string { return fmt.Sprintf("log control file %s: %v", e.Name, e.Err) }

// Unwrap returns the cause.
func (e *ControlError) Unwrap() error { return e.Err }

// OccupiedError means that the log cannot continue because a foreign file has the name of
// the next extent. It wraps [ErrOccupied].
type OccupiedError struct {
	Name string // name of the file on the disk
	Err  error
}

func (e *OccupiedError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *OccupiedError) Unwrap() error { return e.Err }
