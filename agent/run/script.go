package run

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// checkScript checks the task's script. If its commands may run, no other user may be able to
// change a file that it could use.
func (r *runner) checkScript(name string, task policies.Task) (sdk.Program, error) {
	program, err := r.Program(name)
	if err != nil || !task.AllowsCommands() {
		return program, err
	}
	if err := r.CheckDirectory(); err != nil {
		return sdk.Program{}, err
	}
	return program, nil
}

// mayRunProposals reports whether the job has a script, and allows commands that it could propose.
func (j job) mayRunProposals() bool {
	_, isScript := j.task.Script()
	return isScript && j.task.AllowsCommands()
}

// scriptRecord returns the zero value unless the job has a script that may run.
func (j job) scriptRecord() record.Plugin {
	name, _ := j.task.Script()
	if j.request.Program.SHA256 == "" {
		return record.Plugin{}
	}
	return record.Plugin{Name: name, SHA256: j.request.Program.SHA256, IsScript: true}
}

// searchedAttempts limits the search for an earlier attempt. Only manual runs and dry runs lie in between.
const searchedAttempts = 100

// checkScriptMayRun returns [ledger.ErrAlreadyRun] if an earlier attempt of a script's scheduled run has
// sent a command; see [record.Target.MayBeRepeated]. Such a run can be claimed again only because that attempt
// was killed or has lost the ledger. With any error, checkScriptMayRun releases the job's lease.
func (r *runner) checkScriptMayRun(ctx context.Context, j job) error {
	if _, isScript := j.task.Script(); !isScript || r.Key == "" || !r.isApply() {
		return nil
	}
	attempt, err := r.attemptWithCommand(ctx, j)
	if err == nil && attempt == nil {
		return nil
	}
	if err == nil && attempt.Run.Outcome == record.Unfinished {
		err = r.failAttempt(ctx, attempt)
	}
	if err != nil {
		r.AbandonLease(ctx, j.lease)
		return err
	}
	r.ReleaseLease(ctx, j.lease, attempt.Run.Outcome)
	return ledger.ErrAlreadyRun
}

// attemptWithCommand returns the record of the earlier attempt that may not be repeated, or nil.
func (r *runner) attemptWithCommand(ctx context.Context, j job) (*record.Record, error) {
	ids, err := r.Ledger.TaskRunIDs(ctx, j.target.Name, j.policy.Name, j.task.Name, searchedAttempts)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		rec, err := r.Ledger.RunSoFar(ctx, id)
		if err != nil {
			return nil, err
		}
		// Each attempt of a make-up run has a key of its own.
		isAttempt := rec.Run.Key == r.Key || r.Trigger != "" && rec.Run.Outcome == record.Unfinished
		switch {
		case rec.Run.Key == "", rec.DryRun: // such as a manual run or a recheck
		case !isAttempt:
			return nil, nil //nolint:nilnil // there is none
		case !rec.Targets[0].MayBeRepeated():
			return &rec, nil
		}
	}
	return nil, nil //nolint:nilnil // there is none
}

// failAttempt records the end of an attempt that could not do so itself, so that it raises an alarm.
func (r *runner) failAttempt(ctx context.Context, rec *record.Record) error {
	rec.Targets[0].End(record.Ending{
		CutShortBy: record.ByLedger,
		Error:      "the run was killed or could not write to the ledger; the agent does not repeat it, because the script has sent a command",
		Failure:    record.FailedOther,
	})
	rec.Conclude()
	rec.Run.Finished = r.Now().Format(time.RFC3339)
	rec.Run.SimulatedTimes = r.simulatedTimes(ctx)
	return FinishRun(ctx, r.Env, rec)
}
