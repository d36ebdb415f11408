package registry

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
	"github.com/mqhk/mqhk/policies"
)

// ErrNoConfiguration is returned by [Registry.Lock] without a configuration directory.
var ErrNoConfiguration = errors.New("no configuration directory for the lock file; specify one with --config")

// Lock records a plugin in the lock file. It starts the hashed file once to read its
// version, so the caller thereby agrees to run the plugin. A file that differs from its
// entry is refused unless replace is set. The hashes for other platforms are kept if the
// version is the same.
func (r *Registry) Lock(ctx context.Context, name string, replace bool, log slog.Handler) (Entry, error) {
	if r.Config == "" {
		return Entry{}, ErrNoConfiguration
	}
	lock, err := r.readLock()
	if err != nil {
		return Entry{}, err
	}
	if state, reason := checkTrusted(filepath.Join(r.Config, policies.LockName)); state != "" {
		return Entry{}, &RefusedError{State: state, Reason: reason}
	}
	entry := r.inspect(name, lock, pluginhost.Hash)
	if entry.State != Locked && entry.State != NotLocked && (entry.State != Mismatch || !replace) {
		return Entry{}, entry.refusal()
	}
	process, err := r.start(ctx, entry, log)
	if err != nil {
		return Entry{}, err
	}
	if err := process.Stop(); err != nil {
		return Entry{}, err
	}
	version := process.Describe().Version
	if problem := sdk.CheckVersion(version); problem != "" {
		return Entry{}, &RefusedError{State: Broken, Reason: "the plugin reports an invalid version: " + problem}
	}
	err = r.editLockFile(ctx, func(lock policies.Lock) (policies.LockedPlugin, bool, error) {
		locked := policies.LockedPlugin{Name: name, Version: version, Protocol: wire.Version, SHA256: map[string]string{}}
		locked.BacksUp = process.Describe().BacksUp
		locked.ReportsRecovery = process.Describe().ReportsRecovery
		old, found := lock.Find(name)
		if old.Version == version && old.Protocol == wire.Version {
			maps.Copy(locked.SHA256, old.SHA256)
		} else if found && !replace {
			return old, false, r.versionError(name, version, old.Version)
		}
		locked.SHA256[Platform()] = entry.SHA256
		return locked, !locked.Equal(old), nil
	})
	return Entry{Name: name, Version: version, Path: entry.Path, SHA256: entry.SHA256, State: Locked}, err
}
