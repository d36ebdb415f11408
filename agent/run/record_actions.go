package run

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// roundActions are the actions of a round, which are recorded when the task has ended. Until then,
// consecutive deletes stay ranges.
type roundActions struct {
	actions  []sdk.Action
	unsaved  map[recovery.SegmentID]bool // of the deletes that are no ranges; see [perform.IsUnsaved]
	refusals []finding.Finding           // see [guard.Result]
	missing  policies.Capabilities       // likewise
	outcomes perform.Outcomes            // of the actions that were performed

	omitsSkipped bool // the next round has planned them again
}

func newRoundActions(checked guard.Result) roundActions {
	plan := checked.Plan
	round := roundActions{actions: plan.Actions, unsaved: map[recovery.SegmentID]bool{}, refusals: checked.Refusals, missing: checked.Missing}
	index := plan.Decision.Index()
	for _, a := range plan.Actions {
		if found := index.Find(a.Segment); a.Kind == sdk.KindDelete && len(found) > 0 {
			round.unsaved[a.Segment] = perform.IsUnsaved(index.At(found[0]).State)
		}
	}
	return round
}

// withActions returns rec with a record of each single action.
func (r *runner) withActions(j job, rec record.Target, rounds []roundActions) record.Target {
	count := 0
	for _, round := range rounds {
		count += sdk.CountSingles(round.actions)
	}
	rec.Actions = slices.Grow(rec.Actions, count)
	for _, round := range rounds {
		rec = r.withRoundActions(j, rec, round)
	}
	return rec
}

func (r *runner) withRoundActions(j job, rec record.Target, round roundActions) record.Target {
	for _, a := range round.actions {
		optIn, hasOptIn := j.guarded().OptIn(a.Kind)
		isWithheld := hasOptIn && round.missing.Has(optIn)
		for offset := range a.Count() {
			isUnsaved := round.unsaved[a.Segment]
			if len(a.Range) > 0 {
				isUnsaved = perform.IsUnsaved(a.Range[offset].State)
			}
			action := r.actionRecord(j, a.At(offset), isUnsaved)
			result, wasPerformed := round.outcomes[a.ID].At(offset)
			switch {
			case round.omitsSkipped && result.State == sdk.Skipped:
				continue
			case wasPerformed:
				action = withResult(action, result)
				rec.Findings = append(rec.Findings, actionWarnings(rec.Name, action, result)...)
			case len(round.refusals) > 0:
				action.Outcome = sdk.Skipped
				action.Evidence = round.refusals[0].Message
			case isWithheld && r.isApply():
				action.Evidence = fmt.Sprintf("not run: the task does not allow %q", optIn.Kind)
			}
			rec.Actions = append(rec.Actions, action)
		}
	}
	return rec
}

// actionRecord returns the record of a planned action, with its commands.
func (r *runner) actionRecord(j job, a sdk.Action, isUnsaved bool) record.Action {
	action := record.Action{
		ID: a.ID, Kind: a.Kind, Object: a.Object, QueueManager: a.QueueManager,
		DependsOn: a.DependsOn, Reason: a.Reason, Outcome: sdk.Planned,
		Directory: a.Directory, Files: record.Files(a),
	}
	if action.DependsOn == nil {
		action.DependsOn = []string{}
	}
	var commands []sdk.Command // all but the last prepare for the action
	var err error
	if a.Kind == sdk.KindCommand {
		commands = []sdk.Command{a.Command}
	} else if guard.IsSegmentAction(a.Kind) {
		commands, err = j.driver().Commands(a, isUnsaved, r.Stores[a.Store])
	}
	if err != nil {
		action.Evidence = err.Error() // the guard also reports it
	}
	for i, c := range commands {
		action.Language = string(c.Language)
		if i < len(commands)-1 {
			action.Prepare = append(action.Prepare, c.Text)
			continue
		}
		action.Command = c.Text
	}
	return action
}

func withResult(action record.Action, result perform.Result) record.Action {
	action.Outcome = result.State
	action.Evidence = result.Evidence
	action.ExitCode = result.ExitCode
	action.Unconfirmed = result.Unconfirmed
	action.Rollback = result.Rollback
	for i, file := range action.Files {
		if err := result.SkippedFiles[file.Name]; err != nil {
			action.Files[i].Skipped = err.Error()
		}
	}
	return action
}

func actionWarnings(target string, action record.Action, result perform.Result) []finding.Finding {
	var findings []finding.Finding
	if result.Rollback != "" {
		f := finding.ForTarget(target, finding.LogFull, "MQ rolled back a unit of work while mqhk ran %s: %s", action.Command, result.Rollback)
		findings = append(findings, f.About(finding.Rollback).WithSeverity(finding.Warning).
			WithRemedy("Tell the owner of the application, which has received MQRC_BACKED_OUT. Move the schedule to a quiet time, "+
				"or raise LogSecondaryFiles in qm.ini and restart the queue manager. See docs/platforms/multiplatforms.md#open-units-of-work."))
	}
	for _, err := range result.Warnings {
		f := finding.ForTarget(target, finding.ActionFailed, "%s %s: %v", action.Kind, action.Object, err)
		findings = append(findings, f.About(action.Object).WithSeverity(finding.Warning))
	}
	return findings
}

// ObjectName returns the short name of an action's object: the segment if it has one.
func ObjectName(action sdk.Action) string {
	if action.Segment.Name != "" {
		return action.Segment.String()
	}
	return action.Object
}
