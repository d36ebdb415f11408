package registry

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
	"github.com/mqhk/mqhk/policies"
)

const noDirectory = `no plugin directory is configured; add plugins { directory = "..." }`

// Entry describes a plugin or script, and its state.
type Entry struct {
	Name    string `json:"name"`           // may be an invalid plugin name
	Version string `json:"version"`        // empty unless the plugin may be started
	Path    string `json:"path,omitempty"` // empty for a built-in plugin
	SHA256  string `json:"sha256"`         // current hash of the file; empty if it is unusable
	State   State  `json:"state"`
	Reason  string `json:"reason,omitempty"` // why the plugin will not be started
	Fix     string `json:"fix,omitempty"`    // the command that would allow it to start

	IsScript bool `json:"is_script,omitempty"` // Name is that of its file

	Sandbox *sandbox.Status `json:"sandbox,omitempty"` // see [Registry.WithSandbox]
}

func (e Entry) refusal() error { return &RefusedError{e.State, e.Reason, e.Fix} }

// List returns the third-party plugins sorted by name: the files in the plugin directory,
// and locked plugins whose file is missing. It starts nothing. The list is valid even
// with an error, which comes from [ReadLock] or from reading the directory.
func (r *Registry) List() ([]Entry, error) {
	lock, lockErr := r.readLock()
	names, err := r.installedNames()
	names = append(names, lock.Names()...)
	slices.Sort(names)
	var list []Entry
	for _, name := range slices.Compact(names) {
		e := r.inspect(name, lock, pluginhost.Hash)
		if lockErr != nil && e.State == NotLocked {
			e.State = Broken
			e.Reason = policies.LockName + " has errors, so no third-party plugin is allowed"
			e.Fix = ""
		}
		list = append(list, e)
	}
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

// inspect determines the state of a third-party plugin without starting it.
func (r *Registry) inspect(name string, lock policies.Lock, hash func(path string) (string, error)) Entry {
	e := Entry{Name: name, Path: filepath.Join(r.Settings.Directory, FileName(name))}
	switch problem := sdk.CheckName(name); {
	case r.isBuiltin(name):
		e.State = ShadowsBuiltIn
		e.Reason = "the name is reserved for a built-in plugin"
	case problem != "":
		e.State = Broken
		e.Reason = problem
	case r.Settings.Directory == "":
		e.State = Missing
		e.Reason = noDirectory
	default:
		e.State, e.Reason = checkFile(e.Path)
	}
	if e.State != "" {
		return e
	}
	var err error
	e.SHA256, err = hash(e.Path)
	locked, _ := lock.Find(name)
	switch want := locked.SHA256[Platform()]; {
	case err != nil:
		e.State = Broken
		e.Reason = err.Error()
	case r.Config == "":
		e.State = NotLocked
		e.Reason = "there is no configuration directory and therefore no " + policies.LockName
	case want == "":
		e.State = NotLocked
		e.Fix = r.commandLine("plugin", "lock", name)
		e.Reason = fmt.Sprintf("the plugin is not in %s for %s", lock.File, Platform())
	case want != e.SHA256:
		e.State = Mismatch
		e.Fix = r.commandLine("plugin", "lock", "--replace", name)
		e.Reason = (&pluginhost.HashError{Path: e.Path, Got: e.SHA256, Want: want}).Error()
	case locked.Protocol != wire.Version:
		e.State = Broken
		e.Reason = fmt.Sprintf("the plugin uses protocol %d, but mqhk uses protocol %d", locked.Protocol, wire.Version)
	default:
		e.State = Locked
		e.Version = locked.Version
	}
	return e
}

// checkFile checks whether the plugin file at path may be run, apart from its hash. If
// not, it returns the plugin's [State] and the reason; otherwise both results are empty.
// It follows symbolic links, as hashing and execution do.
func checkFile(path string) (State, string) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Lstat(path); err == nil {
			return Broken, path + " is a dangling symbolic link"
		}
		return Missing, path + " does not exist"
	case err != nil:
		return Broken, err.Error()
	case !info.Mode().IsRegular():
		return Broken, path + " is not a regular file"
	}
	if state, reason := checkTrusted(path); state != "" {
		return state, reason
	}
	if !isExecutable(path) {
		return NotExecutable, path + " is not executable by this user; run chmod +x"
	}
	return "", ""
}

// checkTrusted returns a state and a reason if another user could create or replace the file
// at path, and empty strings otherwise.
func checkTrusted(path string) (State, string) {
	err := acl.CheckWriters(filepath.Dir(path))
	if err == nil {
		err = acl.CheckWriters(path)
	}
	if resolved, linkErr := filepath.EvalSymlinks(path); err == nil && linkErr == nil {
		err = acl.CheckWriters(filepath.Dir(resolved)) // a script may import the files beside it
	}
	access, isAccessErr := errors.AsType[*acl.AccessError](err)
	switch {
	case err == nil:
		return "", ""
	case !isAccessErr:
		return Broken, err.Error()
	case access.IsForeign:
		return ForeignOwner, err.Error()
	}
	return WorldWritable, err.Error()
}
