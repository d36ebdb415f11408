package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

// searchedScriptRuns limits the search for an earlier run of a script. After so many failures in a
// row, the next run is a first run again.
const searchedScriptRuns = 100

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
		case earlier.scriptSHA256 != j.request.Program.Digest:
			return true, nil
		case earlier.hasPlan:
			return false, nil
		}
	}
	return true, nil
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
