package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/policies"
)

// filePrefix precedes the plugin name in the name of a plugin file.
const filePrefix = "mqhk-plugin-"

// FileName returns the file name of a plugin on this system.
func FileName(name string) string { return filePrefix + name + executableSuffix }

// Platform returns this system's GOOS/GOARCH, as used in lock files.
func Platform() string { return runtime.GOOS + "/" + runtime.GOARCH }

// Registry finds and starts plugins. A third-party plugin must be locked, that is,
// approved by an entry with its version and hash in the lock file.
//
// A Registry caches nothing: each call rereads the lock file and rechecks the plugin
// file, so removing an entry takes effect at the next start. It is safe for concurrent
// use.
type Registry struct {
	Builtins []string                // names reserved for built-in plugins
	Config   string                  // the configuration directory; may be empty
	Settings policies.PluginSettings // from the configuration
	Command  []string                // command prefix for suggested fixes; default "mqhk"
	Private  func() []PrivatePath    // what no sandbox may read; optional
}

// ReadLock reads the lock file of a configuration directory. It returns
// [policies.Diagnostics] if the file is invalid or other users could modify it.
func ReadLock(config string) (policies.Lock, error) {
	return policies.ReadLock(filepath.Join(config, policies.LockName))
}

func (r *Registry) readLock() (policies.Lock, error) {
	if r.Config == "" {
		return policies.Lock{}, nil
	}
	return ReadLock(r.Config)
}

// isBuiltin reports whether name is reserved. It ignores case, as some file systems do.
func (r *Registry) isBuiltin(name string) bool {
	return slices.ContainsFunc(r.Builtins, func(b string) bool { return strings.EqualFold(b, name) })
}

// Start starts a built-in plugin, or a third-party plugin that matches its lock entry.
// The error is a [*RefusedError] or comes from [ReadLock] or [pluginhost.Start].
func (r *Registry) Start(ctx context.Context, name string, log slog.Handler) (*pluginhost.Process, error) {
	if slices.Contains(r.Builtins, name) {
		return pluginhost.Start(ctx, pluginhost.SelfExec(name), r.HostSettings(log))
	}
	lock, err := r.readLock()
	if err != nil {
		return nil, err
	}
	// Hashing is slow, so assume the locked hash here. r.start verifies it.
	locked, _ := lock.Find(name)
	entry := r.inspect(name, lock, func(string) (string, error) { return locked.SHA256[Platform()], nil })
	if entry.State != Locked {
		return nil, entry.refusal()
	}
	process, err := r.start(ctx, entry, log)
	// The hash of a script does not cover the programs that it calls.
	if err == nil && process.Describe().Version != entry.Version {
		return nil, errors.Join(r.versionError(name, process.Describe().Version, entry.Version), process.Stop())
	}
	return process, err
}

// start starts the entry's file if it has the entry's hash.
func (r *Registry) start(ctx context.Context, entry Entry, log slog.Handler) (*pluginhost.Process, error) {
	policy, err := r.SandboxFor(entry.Name)
	if err != nil {
		return nil, err
	}
	source := pluginhost.Source{Name: entry.Name, Path: entry.Path, SHA256: entry.SHA256, Sandbox: policy}
	process, err := pluginhost.Start(ctx, source, r.HostSettings(log))
	if mismatch, ok := errors.AsType[*pluginhost.HashError](err); ok {
		return nil, &RefusedError{State: Mismatch, Reason: mismatch.Error(), Fix: r.commandLine("plugin", "lock", "--replace", entry.Name)}
	}
	return process, err
}

func (r *Registry) versionError(name, reported, locked string) error {
	reason := fmt.Sprintf("the plugin reports version %.100q, but %s has %q", reported, policies.LockName, locked)
	return &RefusedError{State: Mismatch, Reason: reason, Fix: r.commandLine("plugin", "lock", "--replace", name)}
}

// HostSettings returns the configured plugin limits. log receives the plugin's standard
// error.
func (r *Registry) HostSettings(log slog.Handler) pluginhost.Settings {
	return pluginhost.Settings{CallTimeout: r.Settings.Timeout, Log: log}
}

// commandLine returns a quoted mqhk command line, or "" if an argument cannot be
// displayed safely.
func (r *Registry) commandLine(args ...string) string {
	program := r.Command
	if len(program) == 0 {
		program = []string{"mqhk"}
	}
	line, _ := shell.Line(slices.Concat(program, args)...)
	return line
}

// State is the status of a plugin with respect to the lock file.
type State string

// Plugin states. Only BuiltIn and Locked plugins and Ready scripts are started.
const (
	BuiltIn        State = "built-in"
	Locked         State = "locked"           // matches its lock entry
	Ready          State = "ready"            // a script, which needs no lock
	NotLocked      State = "not-locked"       // installed but not in the lock file
	Mismatch       State = "mismatch"         // does not match its lock entry
	Missing        State = "missing"          // locked but not installed
	ShadowsBuiltIn State = "shadows-built-in" // has the name of a built-in plugin
	NotExecutable  State = "not-executable"
	WorldWritable  State = "world-writable" // other users can write the file or a parent directory
	ForeignOwner   State = "foreign-owner"  // the file or a parent directory belongs to neither root nor this user
	Broken         State = "broken"         // any other problem
)

// RefusedError reports why a plugin may not be started or locked.
type RefusedError struct {
	State  State
	Reason string
	Fix    string // the command that would allow it, if any
}

func (e *RefusedError) Error() string {
	text := fmt.Sprintf("%s: %s", e.State, e.Reason)
	if e.Fix != "" {
		text += "; to trust it, run: " + e.Fix
	}
	return text
}
