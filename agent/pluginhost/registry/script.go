package registry

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/internal/plugindir"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// InspectScript determines the state of a script without starting it. A script is a file in the
// plugin directory that a task names in [sdk.SettingCommand]. It needs no lock.
func (r *Registry) InspectScript(name string) Entry {
	e := Entry{Name: name, IsScript: true}
	switch {
	case !filepath.IsLocal(name) || name == "." || strings.ContainsAny(name, `/\`):
		e.State = Broken
		e.Reason = fmt.Sprintf(`%q is not the name of a file; put the script in the plugins directory, and name it without a "/"`, name)
		return e
	case r.Settings.Directory == "":
		e.State = Missing
		e.Reason = noDirectory
		return e
	}
	e.Path = filepath.Join(r.Settings.Directory, name)
	e.State, e.Reason = checkFile(e.Path)
	if e.State == Missing {
		e.Reason += `; put the script there, or correct "command" in the task`
	}
	if e.State != "" {
		return e
	}
	hash, err := pluginhost.Hash(e.Path)
	if err != nil {
		e.State = Broken
		e.Reason = err.Error()
		return e
	}
	e.State = Ready
	e.SHA256 = hash
	return e
}

// Program checks a script, and describes it for the plugin that runs it.
func (r *Registry) Program(name string) (sdk.Program, error) {
	entry := r.InspectScript(name)
	if entry.State != Ready {
		return sdk.Program{}, errors.New(entry.Reason)
	}
	path, err := filepath.Abs(entry.Path)
	if err != nil {
		return sdk.Program{}, err
	}
	policy, err := r.SandboxFor(name)
	if err != nil {
		return sdk.Program{}, err
	}
	return sdk.Program{Path: path, SHA256: entry.SHA256, Sandbox: (*sdk.Sandbox)(policy)}, nil
}

// HashDirectory returns the hash of the plugins directory; see [plugindir.Hash]. It is an error if
// another user can change a file there.
func (r *Registry) HashDirectory() (string, error) {
	hash, paths, err := plugindir.Hash(r.Settings.Directory)
	if err != nil {
		return "", err
	}
	for _, path := range paths {
		if state, reason := checkTrusted(path); state != "" {
			return "", errors.New("a script that may propose commands can use any file in the plugins directory, but " + reason)
		}
	}
	return hash, nil
}
