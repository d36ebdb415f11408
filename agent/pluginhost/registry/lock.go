package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// This file implements "mqhk plugin lock". To lock a plugin is to approve it by recording
// its version and hash in the lock file. An entry has one hash per platform (GOOS/GOARCH).

// LockOptions are the arguments of [Registry.Lock].
type LockOptions struct {
	// Plugin is the name of a plugin in the plugin directory or, if it contains a path
	// separator, the path of a file.
	Plugin string
	// Replace allows overwriting a conflicting entry.
	Replace bool
	// Platform, as GOOS/GOARCH, adds the hash of a file for another system to an existing
	// entry, without starting the file. Empty means this system.
	Platform string
	// Log receives the plugin's standard error. It may be nil.
	Log slog.Handler
}

// Change describes the lock file entry that [Registry.Lock] wrote or found up to date.
type Change struct {
	Name             string   `json:"name"`
	Version          string   `json:"version"`
	Protocol         int      `json:"protocol"`
	Platform         string   `json:"platform"`
	SHA256           string   `json:"sha256"`
	File             string   `json:"file"` // the plugin file
	LockFile         string   `json:"lock_file"`
	Changed          bool     `json:"changed"`             // false if the entry was already up to date
	Dropped          []string `json:"dropped,omitempty"`   // platforms whose hashes were removed, because they belonged to another version
	OutsidePluginDir bool     `json:"elsewhere,omitempty"` // File is not the file that the plugin directory has for this plugin, so mqhk would not run it
}

// ConflictError reports that the lock file has a different entry for the plugin and
// LockOptions.Replace is not set.
type ConflictError struct {
	Platform       string
	Old, New       policies.LockedPlugin
	LockFile       string
	ReplaceCommand string // the command that would replace the entry; may be empty
}

func (e *ConflictError) Error() string {
	text := fmt.Sprintf("%s has a different entry for %s:\n    locked  %s\n    found   %s", e.LockFile, e.Old.Name, e.formatEntry(e.Old), e.formatEntry(e.New))
	if e.ReplaceCommand != "" {
		text += "\n  to trust the new file instead, run: " + e.ReplaceCommand
	}
	return text
}

func (e *ConflictError) formatEntry(p policies.LockedPlugin) string {
	hash := p.SHA256[e.Platform]
	if hash == "" {
		hash = "not locked"
	}
	return fmt.Sprintf("version %s, protocol %d, %s %s", p.Version, p.Protocol, e.Platform, hash)
}

// ErrNoConfiguration is returned by [Registry.Lock] without a configuration directory.
var ErrNoConfiguration = errors.New("no configuration directory for the lock file; specify one with --config")

// Lock records a plugin in the lock file. It starts the hashed file once to read its
// version, so the caller thereby agrees to run the plugin. If the lock file has a
// different entry for the plugin, Lock returns a [*ConflictError] unless opts.Replace is
// set.
func (r *Registry) Lock(ctx context.Context, opts LockOptions) (Change, error) {
	if r.Config == "" {
		return Change{}, ErrNoConfiguration
	}
	name, path, err := r.resolveFile(opts)
	if err != nil {
		return Change{}, err
	}
	if _, err := r.readLock(); err != nil { // fail before starting anything
		return Change{}, err
	}
	// Refuse to edit a lock file that other users could replace, because mqhk would not
	// trust it anyway. An empty state means that there is no problem.
	if state, reason := checkTrusted(filepath.Join(r.Config, policies.LockName)); state != "" {
		return Change{}, &RefusedError{Plugin: name, State: state, Reason: reason}
	}
	hash, err := pluginhost.Hash(path)
	if err != nil {
		return Change{}, &RefusedError{Plugin: name, State: Broken, Reason: err.Error()}
	}
	change := Change{Name: name, Platform: opts.Platform, SHA256: hash, File: path, OutsidePluginDir: opts.Platform == "" && r.isOutsidePluginDir(path, name)}
	if opts.Platform == "" {
		change.Platform = Platform()
		if err := r.readVersion(ctx, &change, opts.Log); err != nil {
			return Change{}, err
		}
	}
	err = r.editLockFile(ctx, func(lock policies.Lock) (policies.LockedPlugin, bool, error) {
		return r.mergeEntry(lock, &change, opts)
	})
	if err != nil {
		return Change{}, err
	}
	return change, nil
}

// resolveFile returns the name and file of the plugin to lock, or a [*RefusedError] if
// the options or the file are not acceptable.
func (r *Registry) resolveFile(opts LockOptions) (name, path string, err error) {
	refuse := func(state State, format string, args ...any) (string, string, error) {
		return "", "", &RefusedError{Plugin: name, State: state, Reason: fmt.Sprintf(format, args...)}
	}
	name, path = opts.Plugin, opts.Plugin
	if opts.Platform != "" {
		problem := policies.CheckPlatform(opts.Platform)
		if opts.Platform == Platform() {
			problem = opts.Platform + " is this system; omit --platform so that the plugin is started and its version read"
		}
		if problem != "" {
			return refuse(Broken, "%s", problem)
		}
	}
	switch isPath := strings.ContainsAny(opts.Plugin, `/`+string(os.PathSeparator)); {
	case isPath:
		if name, err = pluginNameFromPath(path); err != nil {
			return refuse(Broken, "%v", err)
		}
	case opts.Platform != "":
		return refuse(Broken, "with --platform, give the path of the file: the plugin directory holds files for this system")
	// a valid name, but there is no directory in which to look for it
	case sdk.CheckName(name) == "" && r.Settings.Directory == "":
		return refuse(Missing, "%s, or give the path of a file", reasonNoDirectory)
	default:
		path = filepath.Join(r.Settings.Directory, FileName(name))
	}
	switch problem := sdk.CheckName(name); {
	case r.isBuiltin(name):
		return refuse(ShadowsBuiltIn, "%s", reasonReservedName)
	case problem != "":
		return refuse(Broken, "%s", problem)
	}
	state, reason := checkFile(path)
	// A file for another platform is only hashed, so it need not be executable.
	if state == NotExecutable && opts.Platform != "" {
		state = ""
	}
	if state != "" {
		return refuse(state, "%s", reason)
	}
	if opts.Platform != "" {
		if problem := executableFormatProblem(path, opts.Platform); problem != "" {
			return refuse(Broken, "%s", problem)
		}
	}
	return name, path, nil
}

// pluginNameFromPath returns the name of the plugin in a file, for example "tidy" for
// dir/mqhk-plugin-tidy or dir/mqhk-plugin-tidy.exe.
func pluginNameFromPath(path string) (string, error) {
	base := filepath.Base(path)
	name, ok := strings.CutPrefix(base, filePrefix)
	if !ok {
		return base, fmt.Errorf("a plugin file must be named %sNAME, not %q", filePrefix, base)
	}
	return strings.TrimSuffix(name, ".exe"), nil
}

// isOutsidePluginDir reports whether path differs from the file that Start would run for
// name.
func (r *Registry) isOutsidePluginDir(path, name string) bool {
	installed, err := os.Stat(filepath.Join(r.Settings.Directory, FileName(name)))
	if err != nil || r.Settings.Directory == "" {
		return true
	}
	info, err := os.Stat(path)
	return err != nil || !os.SameFile(installed, info)
}

// readVersion starts the plugin, stores its version and protocol in change, and stops it.
func (r *Registry) readVersion(ctx context.Context, change *Change, log slog.Handler) error {
	source := pluginhost.Source{Name: change.Name, Path: change.File, SHA256: change.SHA256}
	process, err := pluginhost.Start(ctx, source, r.HostSettings(log))
	if hashErr := (*pluginhost.HashError)(nil); errors.As(err, &hashErr) {
		return &RefusedError{Plugin: change.Name, State: Mismatch, Reason: fmt.Sprintf("%s was changed while it was being locked", change.File)}
	}
	if err != nil {
		return err
	}
	change.Version, change.Protocol = process.Describe().Version, process.Protocol()
	if err := process.Stop(); err != nil { //nolint:contextcheck // must stop even if ctx is done
		return err
	}
	if problem := sdk.CheckVersion(change.Version); problem != "" {
		return &RefusedError{Plugin: change.Name, State: Broken, Reason: "the plugin reports an invalid version: " + problem}
	}
	return nil
}

// mergeEntry returns the plugin's new lock file entry and whether it differs from the
// existing entry. It sets change.LockFile, change.Changed and change.Dropped. For a file
// for another platform, which was not started, it also copies the version and protocol
// from the existing entry to change.
func (r *Registry) mergeEntry(lock policies.Lock, change *Change, opts LockOptions) (policies.LockedPlugin, bool, error) {
	old, found := lock.Find(change.Name)
	change.LockFile = lock.File
	if opts.Platform != "" {
		if !found {
			return old, false, &RefusedError{Plugin: change.Name, State: NotLocked, Fix: r.commandLine("plugin", "lock", change.Name),
				Reason: fmt.Sprintf("the plugin is not in %s; first lock it on a system where it runs, to record its version", lock.File)}
		}
		change.Version, change.Protocol = old.Version, old.Protocol
	}
	entry := policies.LockedPlugin{Name: change.Name, Version: change.Version, Protocol: change.Protocol, SHA256: map[string]string{change.Platform: change.SHA256}}
	if !found {
		change.Changed = true
		return entry, true, nil
	}
	sameVersion := old.Version == entry.Version && old.Protocol == entry.Protocol
	oldHash := old.SHA256[change.Platform]
	hashDiffers := oldHash != "" && oldHash != change.SHA256
	if (!sameVersion || hashDiffers) && !opts.Replace {
		return old, false, &ConflictError{Platform: change.Platform, Old: old, New: entry, LockFile: lock.File, ReplaceCommand: r.replaceCommand(opts)}
	}
	for platform, hash := range old.SHA256 {
		switch {
		case platform == change.Platform: // replaced by the new hash
		case sameVersion:
			entry.SHA256[platform] = hash
		default:
			change.Dropped = append(change.Dropped, platform)
		}
	}
	slices.Sort(change.Dropped)
	change.Changed = !sameVersion || !maps.Equal(old.SHA256, entry.SHA256)
	return entry, change.Changed, nil
}

// replaceCommand returns the command line that repeats opts with --replace.
func (r *Registry) replaceCommand(opts LockOptions) string {
	args := []string{"plugin", "lock", "--replace"}
	if opts.Platform != "" {
		args = append(args, "--platform", opts.Platform)
	}
	return r.commandLine(append(args, opts.Plugin)...)
}
