// Package service wires the operations of mqhk together, independently of any user interface. It
// reads the configuration, opens the connections, the stores and the ledger that an operation needs,
// and passes them to the package that decides. Its methods return data and never print.
//
// A method of [Service] reads the configuration again and closes what it opened, unless it returns
// something that the caller must close. Every plan, run, prune and restore gets its options from
// [Session.RunOptions], which adds the retention constraints of all tasks in mode apply, scheduled
// or not, and the recovery windows in mode plan that bind, so a caller cannot omit them.
//
// Failures are returned as an [*Error], whose kind says how to report them.
package service

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/policies"
)

// Service performs operations on one configuration and one state directory.
type Service struct {
	// ConfigPath is the configuration directory or file. If it is empty, the first
	// that exists of ./mqhk.d, the user's configuration directory and the package's is used.
	ConfigPath string

	// StateDir is the directory that contains the ledger. If it is empty, the
	// user's state directory is used; but see [SimulatorStateDirName] and [Package].
	StateDir string

	// DefaultConfig and DefaultStateDir, if set, replace the default directories. They come
	// from the environment, so unlike StateDir they do not override a simulator's ledger.
	DefaultConfig, DefaultStateDir string

	Package Package

	Version  string // of mqhk
	Builtins Builtins
	Log      *slog.Logger // must not be nil
	Hooks    Hooks

	// Estates lets the connections to simulated targets share the estates that the caller
	// holds open. It may be nil.
	Estates *simconn.Estates

	// Host, if set, replaces the transport of every connection "local".
	Host connect.HostTransport

	// Override, if set, replaces the policies and plugins of the configuration.
	Override *Override

	// Now and After replace [time.Now] and [time.After] in runs, and WrapDialer wraps the
	// dialer of each target. Tests set them to cut connections without waiting.
	Now        func() time.Time
	After      func(time.Duration) <-chan time.Time
	WrapDialer func(connect.Dialer) connect.Dialer

	// ignoreSimulatorState is set for a transcript. That normally comes from a real system,
	// whose holds and notes are not in the simulator's ledger.
	ignoreSimulatorState bool
	// hasEstate is set if the targets are those of a named estate, and not those of the configuration.
	hasEstate bool
}

// Override is a policy from another configuration, with that configuration's plugins.
// Targets, stores, the ledger and notification channels cannot be overridden.
type Override struct {
	Policy  policies.Policy
	Plugins *registry.Registry
}

// Hooks notify the caller of events during an operation. Any of them may be nil.
type Hooks struct {
	// InvalidConfig is called with the errors in the configuration when an
	// operation continues in spite of them.
	InvalidConfig func(error)

	// TranscriptLoaded is called after a transcript that may be large has been read into memory.
	TranscriptLoaded func()

	// BeforeApply is called before a run or restore that may change a target. If
	// such an operation is canceled, it first finishes its current action.
	BeforeApply func()

	// Progress receives a meter when segments start to be archived, verified or restored, and when
	// a run waits for a target.
	Progress progress.Func
}

func callHook(hook func()) {
	if hook != nil {
		hook()
	}
}

// CurrentUser returns user@host, which the ledger records as the author of an entry. It
// omits the host if that is unknown.
func CurrentUser() string {
	host, _ := os.Hostname()
	return strings.TrimSuffix(userName()+"@"+host, "@")
}

func userName() string {
	if u, err := user.Current(); err == nil && u.Username != "" {
		return u.Username
	}
	return cmp.Or(os.Getenv("USER"), "unknown")
}

// ErrorKind classifies an [Error].
type ErrorKind int

// The command line maps each kind to an exit code.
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

// withKind gives err a kind, unless it is nil or has one.
func withKind(kind ErrorKind, err error) error {
	if err == nil || errors.As(err, new(*Error)) {
		return err
	}
	return &Error{kind, err}
}

func failedError(err error) error { return withKind(Failed, err) }

// InvalidError gives err the kind Invalid, unless it is nil or has a kind.
func InvalidError(err error) error { return withKind(Invalid, err) }

// InvalidErrorf is like InvalidError with a formatted message.
func InvalidErrorf(format string, args ...any) error {
	return InvalidError(fmt.Errorf(format, args...))
}

func classifyRunError(err error) error {
	switch configErr, isConfigErr := errors.AsType[*run.ConfigError](err); {
	case isConfigErr:
		return InvalidError(configErr.Diagnostics)
	case errors.Is(err, run.ErrNoTarget), errors.Is(err, run.ErrNothingToApply), errors.Is(err, run.ErrAlternatives):
		return InvalidError(err)
	case errors.As(err, new(*run.PluginError)):
		return &Error{PluginFailed, err}
	}
	return failedError(err)
}

// ClassifyLedgerError gives err the kind Critical if the ledger was modified outside mqhk,
// and otherwise Failed.
func ClassifyLedgerError(err error) error {
	switch {
	case errors.As(err, new(*ledger.IntegrityError)):
		return withKind(Critical, err)
	case errors.As(err, new(ledger.InputError)):
		return InvalidError(err)
	}
	return failedError(err)
}

func classifyStoredError(err error) error {
	if errors.As(err, new(storeadmin.RequestError)) {
		return InvalidError(err)
	}
	return failedError(err)
}

// classifyEstateError gives an error from the simulator its [ErrorKind].
func classifyEstateError(err error) error {
	if simconn.IsUsageError(err) {
		return InvalidError(err)
	}
	return failedError(err)
}
