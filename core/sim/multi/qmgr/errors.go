package qmgr

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// Errors for invalid names and for requests made in the wrong state.
var (
	// ErrInvalidName reports an invalid queue manager name.
	ErrInvalidName = errors.New("not a valid queue manager name")
	// ErrExists reports that the queue manager already exists (AMQ8110).
	ErrExists = errors.New("the queue manager already exists")
	// ErrRunning reports that the queue manager is already running (AMQ5625).
	ErrRunning = errors.New("the queue manager is running")
	// ErrNotRunning reports that the queue manager is not running (AMQ8146). It wraps
	// [engine.ErrStopped].
	ErrNotRunning = fmt.Errorf("not started: %w", engine.ErrStopped)
	// ErrNotSuspended reports that there is nothing to resume.
	ErrNotSuspended = errors.New("the queue manager is not suspended")
	// ErrOpenUnits reports that open units of work prevent a controlled end (endmqm -c or
	// -w).
	ErrOpenUnits = errors.New("units of work are open")
	// ErrNotInDoubt reports an attempt to resolve a unit of work that is not in doubt,
	// that is, not prepared by a two-phase commit.
	ErrNotInDoubt = errors.New("the unit of work is not in doubt")
	// ErrLogType reports that a command does not apply to this log type or log management
	// mode (MQRCCF_LOG_TYPE_ERROR).
	ErrLogType = errors.New("the command does not apply to this log type")
	// ErrNoImage reports that the media image of an object cannot be read (rcrmqobj exit
	// code 66).
	ErrNoImage = errors.New("the media image of the object is not available")
)

// Reason codes (MQRC) returned to applications.
const (
	BackedOut        = 2003 // MQRC_BACKED_OUT
	GetInhibited     = 2016 // MQRC_GET_INHIBITED
	SyncpointLimit   = 2024 // MQRC_SYNCPOINT_LIMIT_REACHED
	TooBigForQueue   = 2030 // MQRC_MSG_TOO_BIG_FOR_Q
	TooBigForManager = 2031 // MQRC_MSG_TOO_BIG_FOR_Q_MGR
	NoMessage        = 2033 // MQRC_NO_MSG_AVAILABLE
	ObjectInUse      = 2042 // MQRC_OBJECT_IN_USE
	PriorityError    = 2050 // MQRC_PRIORITY_ERROR
	PutInhibited     = 2051 // MQRC_PUT_INHIBITED
	QueueFull        = 2053 // MQRC_Q_FULL
	NotEmpty         = 2055 // MQRC_Q_NOT_EMPTY
	UnknownObject    = 2085 // MQRC_UNKNOWN_OBJECT_NAME
	ObjectDamaged    = 2101 // MQRC_OBJECT_DAMAGED
	ResourceProblem  = 2102 // MQRC_RESOURCE_PROBLEM
	Stopping         = 2162 // MQRC_Q_MGR_STOPPING
)

// Error is a failure that has an MQ message ID, a reason code, or both.
type Error struct {
	// ID is the message ID, such as "AMQ7017", or empty.
	ID string
	// Reason is the MQRC returned to the application, or 0.
	Reason int
	// Inserts holds the variable parts of the message text.
	Inserts Inserts
	// Err is the cause.
	Err error
}

func (e *Error) Error() string {
	switch {
	case e.ID != "" && e.Reason != 0:
		return fmt.Sprintf("%s, reason %d: %v", e.ID, e.Reason, e.Err)
	case e.ID != "":
		return fmt.Sprintf("%s: %v", e.ID, e.Err)
	}
	return fmt.Sprintf("reason %d: %v", e.Reason, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// reasons maps engine errors to reason codes.
var reasons = []struct {
	err    error
	reason int
}{
	{engine.ErrDamaged, ObjectDamaged},
	{engine.ErrInUse, ObjectInUse},
	{engine.ErrNotEmpty, NotEmpty},
	{engine.ErrNoMessage, NoMessage},
	{engine.ErrNoObject, UnknownObject},
	{engine.ErrPutInhibited, PutInhibited},
	{engine.ErrGetInhibited, GetInhibited},
	{engine.ErrQueueFull, QueueFull},
	{engine.ErrTooLong, TooBigForQueue},
	{engine.ErrTooLongForManager, TooBigForManager},
	{engine.ErrTooManyUncommitted, SyncpointLimit},
	{engine.ErrInvalidPriority, PriorityError},
}

// Reason returns the reason code for an error from this package, or 0 if it has none.
func Reason(err error) int {
	var e *Error
	if errors.As(err, &e) && e.Reason != 0 {
		return e.Reason
	}
	for _, r := range reasons {
		if errors.Is(err, r.err) {
			return r.reason
		}
	}
	if errors.Is(err, engine.ErrStopped) {
		return Stopping
	}
	return 0
}
