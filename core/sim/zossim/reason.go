package zossim

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// ReasonError is the reason code with which an application's call fails.
type ReasonError struct {
	Code int
	Name string // such as MQRC_CF_STRUC_FAILED
}

func (r *ReasonError) Error() string { return fmt.Sprintf("reason %d (%s)", r.Code, r.Name) }

// Reason returns the reason code for an error of a [Connection], or nil if it has none.
func Reason(err error) *ReasonError {
	var reason *ReasonError
	switch {
	case errors.As(err, &reason):
	case errors.Is(err, engine.ErrStopped):
		return ErrMemberInactive
	case errors.Is(err, engine.ErrNoMessage):
		return &ReasonError{2033, "MQRC_NO_MSG_AVAILABLE"}
	case errors.Is(err, engine.ErrNoObject):
		return &ReasonError{2085, "MQRC_UNKNOWN_OBJECT_NAME"}
	}
	return reason
}
