package service

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
)

// ErrorKind classifies an [Error].
type ErrorKind int

// The kinds of error.
const (
	Failed       ErrorKind = iota + 1 // the operation failed
	Invalid                           // the request or the configuration is invalid
	PluginFailed                      // a plugin failed
	Critical                          // the ledger or the recovery data cannot be trusted
)

// Error is an error with its kind.
type Error struct {
	Kind ErrorKind
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// KindOf returns the kind of the first [Error] in err's chain, or 0 if there is none.
func KindOf(err error) ErrorKind {
	var classified *Error
	if errors.As(err, &classified) {
		return classified.Kind
	}
	return 0
}

// failedError returns err as an [Error] of kind Failed.
func failedError(err error) error { return &Error{Failed, err} }

// InvalidError returns err as an [Error] of kind Invalid.
func InvalidError(err error) error { return &Error{Invalid, err} }

// InvalidErrorf is like InvalidError with a formatted message.
func InvalidErrorf(format string, args ...any) error {
	return InvalidError(fmt.Errorf(format, args...))
}

// classifyRunError wraps an error from package run in an [Error] of the matching kind. It
// returns nil if err is nil.
func classifyRunError(err error) error {
	var configErr *run.ConfigError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &configErr):
		return InvalidError(configErr.Diagnostics)
	case errors.Is(err, run.ErrNoTarget):
		return InvalidError(err)
	case errors.As(err, new(*run.PluginError)):
		return &Error{PluginFailed, err}
	default:
		return failedError(err)
	}
}

// ClassifyLedgerError wraps an error from the ledger in an [Error], unless it is nil or
// already has a kind. The kind is Critical if the ledger was modified outside mqhk,
// because its record of earlier runs cannot be trusted then.
func ClassifyLedgerError(err error) error {
	switch {
	case err == nil || KindOf(err) != 0:
		return err
	case errors.As(err, new(*ledger.IntegrityError)):
		return &Error{Critical, err}
	default:
		return failedError(err)
	}
}

// classifyEntryError classifies an error from recording an operator's hold or note. The
// kind is Invalid, which blames the operator's input, unless the ledger itself is at
// fault or the operation was canceled.
func classifyEntryError(err error) error {
	for _, cause := range []error{ledger.ErrBusy, ledger.ErrFull, ledger.ErrReadOnly, ledger.ErrNotLedger, ledger.ErrCorrupt, ledger.ErrUnavailable, context.Canceled, context.DeadlineExceeded} {
		if errors.Is(err, cause) {
			return ClassifyLedgerError(err)
		}
	}
	if err == nil || errors.As(err, new(*ledger.IntegrityError)) {
		return ClassifyLedgerError(err)
	}
	return InvalidError(err)
}
