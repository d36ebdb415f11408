package registry

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/mqhk/mqhk/internal/scriptfiles"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// InspectScript determines the state of a script without starting it. A script is a file in the
// plugin directory that a task names in [sdk.SettingCommand]. It needs no lock.
func (r *Registry) InspectScript(name string) Entry {
	entry, _ := r.inspectScript(name, nil)
	return entry
}

func (r *Registry) inspectScript(name string, args []string) (Entry, sdk.Program) {
	e := Entry{Name: name, IsScript: true}
	switch {
	case !filepath.IsLocal(name) || name == "." || strings.ContainsAny(name, `/\`):
		e.State = Broken
		e.Reason = fmt.Sprintf(`%q is not the name of a file; put the script in the plugins directory, and name it without a "/"`, name)
		return e, sdk.Program{}
	case r.Settings.Directory == "":
		e.State = Missing
		e.Reason = noDirectory
		return e, sdk.Program{}
	}
	e.Path = filepath.Join(r.Settings.Directory, name)
	e.State, e.Reason = checkFile(e.Path)
	if e.State == Missing {
		e.Reason += `; put the script there, or correct "command" in the task`
	}
	if e.State != "" {
		return e, sdk.Program{}
	}
	script, err := readScript(e.Path, args)
	if err != nil {
		e.State = Broken
		e.Reason = err.Error()
		return e, sdk.Program{}
	}
	for _, file := range script.Programs[1:] {
		if state, reason := checkTrusted(file.Path); state != "" {
			e.State = state
			e.Reason = fmt.Sprintf("%s names %s: %s", name, filepath.Base(file.Path), reason)
			return e, sdk.Program{}
		}
	}
	e.State = Ready
	e.SHA256 = script.Programs[0].SHA256
	return e, sdk.Program{Path: script.Programs[0].Path, SHA256: e.SHA256, Digest: script.Digest()}
}

func readScript(path string, args []string) (*scriptfiles.Script, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	return scriptfiles.Read(path, args)
}

// Program checks a script and the programs that it names, and describes it for the plugin that runs it.
func (r *Registry) Program(name string, args ...string) (sdk.Program, error) {
	program, err := r.UnconfinedProgram(name, args...)
	if err != nil {
		return sdk.Program{}, err
	}
	policy, err := r.SandboxFor(name)
	program.Sandbox = (*sdk.Sandbox)(policy)
	return program, err
}

// UnconfinedProgram is like [Registry.Program], but leaves the sandbox to the caller.
func (r *Registry) UnconfinedProgram(name string, args ...string) (sdk.Program, error) {
	entry, program := r.inspectScript(name, args)
	if entry.State != Ready {
		return sdk.Program{}, errors.New(entry.Reason)
	}
	return program, nil
}
