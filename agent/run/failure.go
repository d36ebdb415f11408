package run

import (
	"errors"

	"github.com/mqhk/mqhk/agent/ledger"
)

// ConnectionError reports that a target could not be reached.
type ConnectionError struct{ Err error }

func (e *ConnectionError) Error() string { return e.Err.Error() }
func (e *ConnectionError) Unwrap() error { return e.Err }

// The values of record.Target.Failure.
const (
	FailedPlugin     = "plugin"
	FailedConnection = "connection"
	FailedLocked     = "claimed"      // the target is locked by another agent
	FailedSavedPlan  = "plan-refused" // the saved plan is out of date
	FailedOther      = "other"
)

func failureKind(err error) string {
	switch {
	case errors.As(err, new(*PluginError)):
		return FailedPlugin
	case errors.As(err, new(*ConnectionError)):
		return FailedConnection
	case errors.As(err, new(*ledger.Held)):
		return FailedLocked
	case errors.As(err, new(*PlanRefused)):
		return FailedSavedPlan
	default:
		return FailedOther
	}
}
