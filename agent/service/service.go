// Package service implements the operations of mqhk, independently of any user
// interface: planning and running tasks, holds and notes, status and history, and
// the maintenance of stores. Its methods return data and never print.
//
// Each operation reads the configuration again and closes everything it opened
// before it returns. Every plan, run, prune and restore gets its options from
// session.runOptions, which adds the retention constraints of all scheduled tasks,
// so a caller cannot omit them.
//
// Failures are returned as an [*Error], whose kind says how to report them.
package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/user"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
)

// Service performs operations on one configuration and one state directory.
type Service struct {
	// ConfigPath is the configuration directory or file. If it is empty,
	// ./mqhk.d or the user's configuration directory is used, if either exists.
	ConfigPath string

	// StateDir is the directory that contains the ledger. If it is empty, the
	// user's state directory is used.
	StateDir string

	Builtins Builtins
	Log      *slog.Logger // must not be nil
	Hooks    Hooks
}

// Hooks notify the caller of events during an operation. Any of them may be nil.
type Hooks struct {
	// InvalidConfig is called with the errors in the configuration when an
	// operation continues in spite of them.
	InvalidConfig func(error)

	// TranscriptLoaded is called after a transcript has been read into memory.
	TranscriptLoaded func()

	// BeforeApply is called before a run or restore that may change a target. If
	// such an operation is canceled, it first finishes its current action.
	BeforeApply func()
}

func callHook(hook func()) {
	if hook != nil {
		hook()
	}
}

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

func failed(err error) error  { return &Error{Failed, err} }
func invalid(err error) error { return &Error{Invalid, err} }

func invalidf(format string, args ...any) error { return invalid(fmt.Errorf(format, args...)) }

// classifyRunError classifies an error from package run. err may be nil.
func classifyRunError(err error) error {
	var configErr *run.ConfigError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &configErr):
		return invalid(configErr.Diagnostics)
	case errors.Is(err, run.ErrNoTarget):
		return invalid(err)
	case errors.As(err, new(*run.PluginError)):
		return &Error{PluginFailed, err}
	default:
		return failed(err)
	}
}

// classifyLedgerError classifies an error from the ledger, unless it is nil or
// already classified. A ledger that was modified outside mqhk is critical, because
// its record of earlier runs cannot be trusted.
func classifyLedgerError(err error) error {
	switch {
	case err == nil || KindOf(err) != 0:
		return err
	case errors.As(err, new(*ledger.IntegrityError)):
		return &Error{Critical, err}
	default:
		return failed(err)
	}
}

// classifyEntryError classifies an error from recording an operator's entry, such
// as a hold. Unless the ledger itself is at fault, the entry was invalid.
func classifyEntryError(err error) error {
	for _, cause := range []error{ledger.ErrBusy, ledger.ErrFull, ledger.ErrReadOnly, ledger.ErrNotLedger, ledger.ErrCorrupt, context.Canceled, context.DeadlineExceeded} {
		if errors.Is(err, cause) {
			return classifyLedgerError(err)
		}
	}
	if err == nil || errors.As(err, new(*ledger.IntegrityError)) {
		return classifyLedgerError(err)
	}
	return invalid(err)
}

// currentUser returns user@host for the ledger, as far as both are known.
func currentUser() string {
	name := "unknown"
	if u, err := user.Current(); err == nil && u.Username != "" {
		name = u.Username
	} else if env := os.Getenv("USER"); env != "" {
		name = env
	}
	host, err := os.Hostname()
	if err != nil || host == "" {
		return name
	}
	return name + "@" + host
}
