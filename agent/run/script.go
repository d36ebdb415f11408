package run

import (
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// checkScript checks the task's script. If its commands may run, all files that it may use count too.
func (r *runner) checkScript(name string, task policies.Task) (sdk.Program, error) {
	program, err := r.Program(name)
	if err != nil || !task.AllowsCommands() {
		return program, err
	}
	program.DirectorySHA256, err = r.HashDirectory()
	if err != nil {
		return sdk.Program{}, err
	}
	return program, nil
}

// scriptRecord returns the zero value unless the job has a script that may run.
func (j job) scriptRecord() record.Plugin {
	name, _ := j.task.Script()
	if j.request.Program.SHA256 == "" {
		return record.Plugin{}
	}
	return record.Plugin{Name: name, SHA256: j.request.Program.SHA256, IsScript: true}
}
