// Package service implements the operations of mqhk, independently of any user
// interface: planning and running tasks, holds and notes, status and history, and
// the maintenance of stores. Its methods return data and never print.
//
// Each operation reads the configuration again and closes everything it opened
// before it returns. Every plan, run, prune and restore gets its options from
// session.RunOptions, which adds the retention constraints of all scheduled tasks,
// so a caller cannot omit them.
//
// Failures are returned as an [*Error], whose kind says how to report them.
package service

import (
	"log/slog"
	"os"
	"os/user"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/sim"
	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/policies"
)

// Service performs operations on one configuration and one state directory.
type Service struct {
	// ConfigPath is the configuration directory or file. If it is empty,
	// ./mqhk.d or the user's configuration directory is used, if either exists.
	ConfigPath string

	// StateDir is the directory that contains the ledger. If it is empty, the
	// user's state directory is used; but see [SimulatorStateDirName].
	StateDir string

	// DefaultConfig and DefaultStateDir, if set, replace the default directories. They come
	// from the environment, so unlike StateDir they do not override a simulator's ledger.
	DefaultConfig, DefaultStateDir string

	Version  string // of mqhk
	Builtins Builtins
	Log      *slog.Logger // must not be nil
	Hooks    Hooks

	// Estates lets the connections to simulated targets share the estates that the caller
	// holds open. It may be nil.
	Estates *sim.Estates

	// Override, if set, replaces the policies and plugins of the configuration.
	Override *Override

	// Now and After replace [time.Now] and [time.After] in runs, and WrapDialer wraps the
	// dialer of each target. Tests set them to cut connections without waiting.
	Now        func() time.Time
	After      func(time.Duration) <-chan time.Time
	WrapDialer func(connect.Dialer) connect.Dialer

	ignoreSimulatorState bool // see forSource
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

	// Progress receives a meter when segments start to be archived, verified or restored.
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
