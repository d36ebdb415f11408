package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// searchedScriptRuns limits the search for an earlier run of a script. After so many failures in a
// row, the next run is a first run again.
const searchedScriptRuns = 100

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

// isNewScript reports whether the job's task has not yet run this version of its script on the
// target. A version that comes back after another one is new again.
func (r *runner) isNewScript(ctx context.Context, j job) (bool, error) {
	key := taskOnTarget{j.target.Name, j.policy.Name, j.task.Name}
	seqs, err := r.Ledger.LatestTaskRuns(ctx, key.target, key.policy, key.task, searchedScriptRuns)
	if err != nil {
		return false, err
	}
	for _, seq := range seqs {
		summaries, err := r.earlierRuns.read(ctx, r.Ledger, seq)
		if err != nil {
			return false, err
		}
		switch earlier := summaries[key]; {
		case earlier.scriptSHA256 == "": // the script was refused, and so did not run
		case earlier.scriptSHA256 != j.request.Program.SHA256:
			return true, nil
		case j.task.AllowsCommands() && earlier.directorySHA256 != "" && earlier.directorySHA256 != j.request.Program.DirectorySHA256:
			return true, nil
		case earlier.hasPlan:
			return false, nil
		}
	}
	return true, nil
}

// newScriptFinding says why an apply of a script is a dry run. It is a warning if the last applies were
// too, because a file that changes every day would otherwise keep the commands from running for ever.
func (r *runner) newScriptFinding(ctx context.Context, j job) finding.Finding {
	name, _ := j.task.Script()
	f := finding.ForTarget(j.target.Name, finding.FirstRun,
		"script %s is new in task %s, or it or another file in the plugins directory has changed, so this first run is a dry run", name, j.name())
	firstRuns := 1
	for earlier, err := range r.earlierRuns.latest(ctx, r.Ledger, r.newTargetRecord(j), appliesBeforeWarning-1) {
		if err == nil && earlier.isFirstRun {
			firstRuns++
		}
	}
	if firstRuns < appliesBeforeWarning || !j.task.AllowsCommands() {
		return f
	}
	return f.WithSeverity(finding.Warning).WithRemedy("The last %d applies have all been first runs, so none has run a command. "+
		"If a file in the plugins directory changes every day, move it to another directory.", firstRuns)
}

// hasPlan reports whether the record of a script's task shows its commands, or that it has none.
func hasPlan(t record.Target) bool {
	mayHideCommands := func(f finding.Finding) bool {
		return f.Code.Has(finding.IsGap) || f.Code == finding.Standby || f.Code == finding.TaskFailed || f.Code == finding.ActionRefused
	}
	isComplete := t.Error == "" && !slices.ContainsFunc(t.Findings, mayHideCommands)
	return t.Observed != "" && (len(t.Actions) > 0 || isComplete)
}

// scriptRecord returns the zero value unless the job has a script that may run.
func (j job) scriptRecord() record.Plugin {
	name, _ := j.task.Script()
	if j.request.Program.SHA256 == "" {
		return record.Plugin{}
	}
	return record.Plugin{Name: name, SHA256: j.request.Program.SHA256, IsScript: true}
}
