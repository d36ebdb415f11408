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
	"github.com/mqhk/mqhk/plugins/sdk"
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
}

// ReadLock reads the lock file of a configuration directory. It returns
// [policies.Diagnostics] if the file is invalid or other users could modify it.
func ReadLock(config string) (policies.Lock, error) {
	file := filepath.Join(config, policies.LockName)
	lock, err := policies.ReadLock(file)
	if err != nil || len(lock.Plugins) == 0 {
		return lock, err
	}
	if _, reason := checkTrusted(file); reason != "" {
		return policies.Lock{File: file}, policies.Diagnostics{{File: file, Summary: "the lock file is not trusted, so no third-party plugin is allowed", Detail: reason}}
	}
	return lock, nil
}

func (r *Registry) readLock() (policies.Lock, error) {
	if r.Config == "" {
		return policies.Lock{}, nil
	}
	return ReadLock(r.Config)
}

// Reasons for refusing a plugin.
const (
	reasonReservedName = "the name is reserved for a built-in plugin"
	reasonNoDirectory  = `no plugin directory is configured; add plugins { directory = "..." }`
)

// isBuiltin reports whether name is reserved. It ignores case, as some file systems do.
func (r *Registry) isBuiltin(name string) bool {
	return slices.ContainsFunc(r.Builtins, func(b string) bool { return strings.EqualFold(b, name) })
}

// Source returns the program to run for a built-in or locked plugin. The error is a
// [*RefusedError] or comes from [ReadLock].
func (r *Registry) Source(name string) (pluginhost.Source, error) {
	if slices.Contains(r.Builtins, name) {
		return pluginhost.SelfExec(name), nil
	}
	_, source, err := r.lockedSource(name)
	return source, err
}

// lockedSource returns the lock entry and source of a third-party plugin.
func (r *Registry) lockedSource(name string) (policies.LockedPlugin, pluginhost.Source, error) {
	refuse := func(state State, reason string) (policies.LockedPlugin, pluginhost.Source, error) {
		return policies.LockedPlugin{}, pluginhost.Source{}, &RefusedError{Plugin: name, State: state, Reason: reason}
	}
	if r.isBuiltin(name) {
		return refuse(ShadowsBuiltIn, reasonReservedName)
	}
	if problem := sdk.CheckName(name); problem != "" {
		return refuse(Broken, problem)
	}
	lock, err := r.readLock()
	if err != nil {
		return policies.LockedPlugin{}, pluginhost.Source{}, err
	}
	entry, refused := r.findEntry(name, lock)
	if refused != nil {
		return policies.LockedPlugin{}, pluginhost.Source{}, refused
	}
	if r.Settings.Directory == "" {
		return refuse(Missing, reasonNoDirectory)
	}
	path := filepath.Join(r.Settings.Directory, FileName(name))
	if state, reason := checkFile(path); state != "" {
		return refuse(state, reason)
	}
	return entry, pluginhost.Source{Name: name, Path: path, SHA256: entry.SHA256[Platform()]}, nil
}

// findEntry returns the lock entry that allows a plugin on this platform. It does not
// look at the plugin file.
func (r *Registry) findEntry(name string, lock policies.Lock) (policies.LockedPlugin, *RefusedError) {
	entry, found := lock.Find(name)
	refused := &RefusedError{Plugin: name, State: NotLocked}
	switch _, hasHash := entry.SHA256[Platform()]; {
	case r.Config == "":
		refused.Reason = "there is no configuration directory and therefore no " + policies.LockName
	case !found:
		refused.Reason, refused.Fix = "the plugin is not in "+lock.File, r.commandLine("plugin", "lock", name)
	case !hasHash:
		refused.Reason = fmt.Sprintf("%s locks the plugin only for %s, not for %s", lock.File, strings.Join(entry.Platforms(), ", "), Platform())
		refused.Fix = r.commandLine("plugin", "lock", name)
	case entry.Protocol != pluginhost.Protocol:
		refused.State = Broken
		refused.Reason = fmt.Sprintf("the plugin uses protocol %d, but mqhk uses protocol %d", entry.Protocol, pluginhost.Protocol)
	default:
		return entry, nil
	}
	return policies.LockedPlugin{}, refused
}

// Start starts a built-in plugin, or a third-party plugin that matches its lock entry.
// The error is a [*RefusedError] or comes from [ReadLock] or [pluginhost.Start].
func (r *Registry) Start(ctx context.Context, name string, log slog.Handler) (*pluginhost.Process, error) {
	if slices.Contains(r.Builtins, name) {
		return pluginhost.Start(ctx, pluginhost.SelfExec(name), r.HostSettings(log))
	}
	entry, source, err := r.lockedSource(name)
	if err != nil {
		return nil, err
	}
	process, err := pluginhost.Start(ctx, source, r.HostSettings(log))
	var hashErr *pluginhost.HashError
	switch {
	case errors.As(err, &hashErr):
		return nil, r.mismatchError(name, "%s", hashErr.Error())
	case err != nil:
		return nil, err
	}
	// Check the version too, because the hash of a script does not cover the programs
	// that it calls.
	if version := process.Describe().Version; version != entry.Version {
		err := r.mismatchError(name, "the plugin reports version %q, but %s has %q", version, policies.LockName, entry.Version)
		return nil, errors.Join(err, process.Stop()) //nolint:contextcheck // must stop even if ctx is done
	}
	return process, nil
}

func (r *Registry) mismatchError(name, format string, args ...any) error {
	return &RefusedError{Plugin: name, State: Mismatch, Reason: fmt.Sprintf(format, args...), Fix: r.commandLine("plugin", "lock", "--replace", name)}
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

// Plugin states. Only BuiltIn and Locked plugins are started.
const (
	BuiltIn        State = "built-in"
	Locked         State = "locked"           // matches its lock entry
	NotLocked      State = "not-locked"       // installed but not in the lock file
	Mismatch       State = "differs"          // does not match its lock entry
	Missing        State = "missing"          // locked but not installed
	ShadowsBuiltIn State = "shadows-built-in" // has the name of a built-in plugin
	NotExecutable  State = "not-executable"
	WorldWritable  State = "writable-by-others" // the file or a parent directory is world-writable
	ForeignOwner   State = "foreign-owner"      // the file or a parent directory belongs to neither root nor this user
	Broken         State = "broken"             // any other problem
)

// RefusedError reports why a plugin may not be started or locked.
type RefusedError struct {
	Plugin string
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
