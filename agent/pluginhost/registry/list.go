package registry

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Entry describes a plugin in a listing. The lock file lists the approved plugins, each
// with its version and hash. A plugin is "locked" if it is listed there.
type Entry struct {
	Name    string `json:"name"`    // the file name without "mqhk-plugin-"; may be an invalid plugin name
	Version string `json:"version"` // the version in the lock file; empty if unknown
	Origin  string `json:"origin"`  // "built-in" or the path of the file
	SHA256  string `json:"sha256"`  // current hash of the file; empty if unreadable
	State   State  `json:"state"`
	Reason  string `json:"why,omitempty"` // why the plugin will not be started
	Fix     string `json:"fix,omitempty"` // the command that would allow the plugin to start
}

// List returns the third-party plugins sorted by name: the files in the plugin directory,
// and locked plugins whose file is missing. It starts nothing. The list is valid even
// with an error, which comes from [ReadLock] or from reading the directory.
func (r *Registry) List() ([]Entry, error) {
	lock, lockErr := r.readLock()
	names, err := r.installedNames()
	var list []Entry
	for _, name := range names {
		list = append(list, r.installedEntry(name, lock, lockErr))
	}
	for _, p := range lock.Plugins {
		if !slices.Contains(names, p.Name) {
			list = append(list, r.missingEntry(p))
		}
	}
	slices.SortStableFunc(list, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return list, errors.Join(lockErr, err)
}

// Names returns the names of all built-in, locked and installed plugins, whether or not
// they can be started.
func (r *Registry) Names() []string {
	names := slices.Clone(r.Builtins)
	list, _ := r.List() // on error, use the partial list
	for _, e := range list {
		if sdk.CheckName(e.Name) == "" {
			names = append(names, e.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// installedNames returns the names of the plugins in the plugin directory, which need not
// exist.
func (r *Registry) installedNames() ([]string, error) {
	if r.Settings.Directory == "" {
		return nil, nil
	}
	found, err := os.ReadDir(r.Settings.Directory)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, file := range found {
		if name, ok := pluginName(file.Name()); ok {
			names = append(names, name)
		}
	}
	if err != nil {
		err = fmt.Errorf("listing plugins: %w", err)
	}
	return names, err
}

// pluginName returns the plugin name for a file name and reports whether the file is a
// plugin.
func pluginName(file string) (string, bool) {
	name, ok := strings.CutPrefix(file, filePrefix)
	name, hasSuffix := strings.CutSuffix(name, executableSuffix)
	return name, ok && hasSuffix
}

// installedEntry returns the entry for a file in the plugin directory.
func (r *Registry) installedEntry(name string, lock policies.Lock, lockErr error) Entry {
	entry := Entry{Name: name, Origin: filepath.Join(r.Settings.Directory, FileName(name))}
	nameProblem := sdk.CheckName(name)
	// both empty if the file may be run
	fileState, fileReason := checkFile(entry.Origin)
	var hashErr error
	entry.SHA256, hashErr = pluginhost.Hash(entry.Origin)
	switch {
	case r.isBuiltin(name):
		entry.State, entry.Reason = ShadowsBuiltIn, reasonReservedName
	case nameProblem != "":
		entry.State, entry.Reason = Broken, nameProblem
	case fileState != "":
		entry.State, entry.Reason = fileState, fileReason
	case hashErr != nil:
		entry.State, entry.Reason = Broken, hashErr.Error()
	case lockErr != nil:
		entry.State, entry.Reason = Broken, policies.LockName+" has errors, so no third-party plugin is allowed"
	default:
		r.compareWithLock(&entry, lock)
	}
	return entry
}

// compareWithLock sets the state of e by comparing its hash with the lock file. The
// plugin's name and file have passed all other checks.
func (r *Registry) compareWithLock(e *Entry, lock policies.Lock) {
	locked, refused := r.findEntry(e.Name, lock)
	want := locked.SHA256[Platform()]
	switch {
	case refused != nil:
		e.State, e.Reason, e.Fix = refused.State, refused.Reason, refused.Fix
	case want != e.SHA256:
		e.State, e.Fix = Mismatch, r.commandLine("plugin", "lock", "--replace", e.Name)
		e.Reason = fmt.Sprintf("%s expects version %s, SHA-256 %s", lock.File, locked.Version, want)
	default:
		e.State, e.Version = Locked, locked.Version
	}
}

// missingEntry returns the entry for a locked plugin that has no file.
func (r *Registry) missingEntry(locked policies.LockedPlugin) Entry {
	entry := Entry{Name: locked.Name, Version: locked.Version, Origin: filepath.Join(r.Settings.Directory, FileName(locked.Name)), State: Missing}
	switch {
	case r.isBuiltin(locked.Name):
		entry.State, entry.Reason = ShadowsBuiltIn, reasonReservedName
	case r.Settings.Directory == "":
		entry.Origin, entry.Reason = "", reasonNoDirectory
	default:
		entry.Reason = entry.Origin + " does not exist"
	}
	return entry
}
