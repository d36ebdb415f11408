package account

import (
	"fmt"
	"iter"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// step is a single action, and what became of it.
type step struct {
	action    sdk.Action // never a range
	result    perform.Result
	isUnsaved bool
	isLast    bool // it belongs to the last round
}

// steps yields the single actions of all rounds. next is the value of [Round.Copying] for a further round.
//
// If a copy fails, the round skips the rest of its work, and the next round plans that work again
// without copies. Such skipped actions are left out, because the later ones replace them.
func (t Task) steps(next perform.Copying) iter.Seq[step] {
	return func(yield func(step) bool) {
		for i, round := range t.Rounds {
			isLast := i == len(t.Rounds)-1
			following := next
			if !isLast {
				following = t.Rounds[i+1].Copying
			}
			for s := range round.steps(t.IsApply) {
				s.isLast = isLast
				isReplaced := following > round.Copying && s.result.State == sdk.Skipped
				if !isReplaced && !yield(s) {
					return
				}
			}
		}
	}
}

func (r Round) steps(isApply bool) iter.Seq[step] {
	return func(yield func(step) bool) {
		for _, a := range r.actions {
			for offset := range a.Count() {
				s := step{action: a.At(offset), result: r.resultOf(a, offset, isApply), isUnsaved: r.unsaved[a.Segment]}
				if len(a.Range) > 0 {
					s.isUnsaved = perform.IsUnsaved(a.Range[offset].State)
				}
				if !yield(s) {
					return
				}
			}
		}
	}
}

// resultOf returns the result of a single action in the range a, also if it was not performed.
func (r Round) resultOf(a sdk.Action, offset int, isApply bool) perform.Result {
	result, wasPerformed := r.Outcomes[a.ID].At(offset)
	switch optIn := r.withheld[a.Kind]; {
	case wasPerformed:
	case r.refusal != nil:
		result.State = sdk.Skipped
		result.Evidence = r.refusal.Message
	case optIn != "" && isApply:
		result.State = sdk.Planned
		result.Evidence = fmt.Sprintf("not run: the task does not allow %q", optIn)
	default:
		result.State = sdk.Planned
	}
	return result
}

// findStep returns the first single action that matches.
func (t Task) findStep(matches func(step) bool) (step, bool) {
	if len(t.Rounds) == 0 {
		return step{}, false
	}
	for s := range t.steps(t.lastRound().Copying) {
		if matches(s) {
			return s, true
		}
	}
	return step{}, false
}

func (t Task) hasStep(matches func(step) bool) bool {
	_, ok := t.findStep(matches)
	return ok
}

// HasSentCommand reports whether a command has succeeded.
func (t Task) HasSentCommand() bool {
	return t.hasStep(func(s step) bool { return s.action.Kind == sdk.KindCommand && s.result.State == sdk.Done })
}

// EndsWithCommand reports whether the last round has tried a command, with or without success.
func (t Task) EndsWithCommand() bool {
	return t.hasStep(func(s step) bool {
		return s.isLast && s.action.Kind == sdk.KindCommand && s.result.State != sdk.Planned && s.result.State != sdk.Skipped
	})
}

// HasUndoneAction reports whether an action was skipped or has failed.
func (t Task) HasUndoneAction() bool {
	return t.hasStep(func(s step) bool {
		return s.result.State != sdk.Done && s.result.State != sdk.Planned && s.result.State != sdk.Retry
	})
}

// RefusedDelete returns the object of the first delete that the system has refused because the
// segment is still in use, and the system's reason.
func (t Task) RefusedDelete() (object, evidence string, ok bool) {
	s, ok := t.findStep(func(s step) bool { return s.action.Kind == sdk.KindDelete && s.result.State == sdk.Retry })
	return s.action.Object, s.result.Evidence, ok
}

// WouldRepeatAction reports whether another round would repeat an action on a segment that the last
// round has not completed. If copying has become worse, the next round leaves out the copies, and is
// meant to plan the skipped work again.
func (t Task) WouldRepeatAction(copying perform.Copying) bool {
	last := t.lastRound()
	endsCopies := copying > last.Copying
	for s := range last.steps(t.IsApply) {
		isReplaced := endsCopies && (s.action.Kind == sdk.KindArchive || s.result.State == sdk.Skipped)
		if guard.IsSegmentAction(s.action.Kind) && s.result.State != sdk.Done && !isReplaced {
			return true
		}
	}
	return false
}

// Results returns the results of all rounds, for the plugin's next plan. copying is the value of
// [Round.Copying] for that plan.
func (t Task) Results(copying perform.Copying) []sdk.Result {
	results := make([]sdk.Result, 0, t.countActions())
	for s := range t.steps(copying) {
		r := s.result
		results = append(results, sdk.Result{
			Action: s.action.ID, State: r.State, Evidence: r.Evidence, ExitCode: r.ExitCode, Unconfirmed: r.Unconfirmed, Rollback: r.Rollback,
		})
	}
	return results
}

func (t Task) countActions() (count int) {
	for _, round := range t.Rounds {
		count += sdk.CountSingles(round.actions)
	}
	return count
}

// actions returns a record of each single action, whether or not it was performed.
func (t Task) actions() []record.Action {
	actions := make([]record.Action, 0, t.countActions())
	for s := range t.steps(t.lastRound().Copying) {
		actions = append(actions, t.actionRecord(s))
	}
	return actions
}

func (t Task) actionRecord(s step) record.Action {
	a := s.action
	action := record.Action{
		ID: a.ID, Kind: a.Kind, Object: a.Object, QueueManager: a.QueueManager,
		DependsOn: a.DependsOn, Reason: a.Reason, Directory: a.Directory, Files: record.Files(a),
		Outcome: s.result.State, Evidence: s.result.Evidence, Unconfirmed: s.result.Unconfirmed, Rollback: s.result.Rollback,
	}
	if action.DependsOn == nil {
		action.DependsOn = []string{}
	}
	for i, file := range action.Files {
		if err := s.result.SkippedFiles[file.Name]; err != nil {
			action.Files[i].Skipped = err.Error()
		}
	}

	var commands []sdk.Command // all but the last prepare for the action
	var err error
	if a.Kind == sdk.KindCommand {
		commands = []sdk.Command{a.Command}
	} else if guard.IsSegmentAction(a.Kind) {
		commands, err = t.Commands(a, s.isUnsaved)
	}
	if err != nil && action.Evidence == "" {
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
	// The command of a delete contains the path of its extent. For 100,000 extents, a second copy takes 9 MB.
	if i := strings.Index(action.Command, a.Object); i >= 0 {
		action.Object = action.Command[i : i+len(a.Object)]
	}
	return action
}
