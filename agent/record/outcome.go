package record

import (
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Outcome says how a run, or one of its tasks, has ended. The exit status, the reports, the history, the
// status, the metrics, the leases and the agent all take it from [Target.Outcome].
type Outcome string

// The values of Outcome.
const (
	Planned     Outcome = "planned"     // a dry run has made its plan, also if it was the first run of an apply
	Done        Outcome = "done"        // an apply or a verification has done all its work
	Partial     Outcome = "partial"     // an action has not succeeded, or a finding is critical
	Failed      Outcome = "failed"      // an error or a timeout has ended the task
	Interrupted Outcome = "interrupted" // a signal has ended the task, or an agent repeats it

	// These are only for a whole run. The name Skipped is taken by the type of [Run.Skipped].
	NotRun     Outcome = "skipped"    // other runs had locked or performed all its tasks
	Unfinished Outcome = "unfinished" // it is in progress, or its process has died
)

// Cause says what has cut a task short: it has ended the task from outside, while work was left. A hold,
// a note or a restore is no such cause, because the operator wants that work to be left.
type Cause string

// The values of Cause.
const (
	BySignal  Cause = "signal"
	ByTimeout Cause = "timeout" // that of the schedule
	ByLedger  Cause = "ledger"  // it was unavailable or full, or a lease has expired
)

// Failure is the kind of a task's error.
type Failure string

// The values of Failure.
const (
	FailedPlugin         Failure = "plugin"
	FailedConnection     Failure = "connection"
	FailedAuthentication Failure = "authentication" // credentials, a host key or a certificate were rejected
	FailedLocked         Failure = "locked"         // the target is locked by another agent
	FailedPlanRejected   Failure = "plan-rejected"  // the saved plan is out of date
	FailedInterrupted    Failure = "interrupted"    // a signal came before the task had a plan
	FailedLedger         Failure = "ledger"         // the ledger was unavailable or full
	FailedData           Failure = "data"           // a prune lacked the data to decide, so a dry run fails too
	FailedOther          Failure = "other"
)

// IsUnreachable reports whether mqhk could not connect or log in to the target.
func (f Failure) IsUnreachable() bool { return f == FailedConnection || f == FailedAuthentication }

// Ending has the fields of [Target] that say why a task has stopped. It is zero if the task has run to its end.
type Ending struct {
	CutShortBy Cause
	Error      string
	Failure    Failure
}

// End stores how the task has ended.
func (t *Target) End(e Ending) {
	t.CutShortBy = e.CutShortBy
	t.Error = e.Error
	t.Failure = e.Failure
}

// Outcome returns the outcome of a task that has ended. For isDryRun, see [Record.IsDryRun].
func (t Target) Outcome(isDryRun bool) Outcome {
	switch {
	case t.CutShortBy == BySignal, t.Abandoned:
		return Interrupted
	case t.CutShortBy != "", t.Error != "":
		return Failed
	case isDryRun, t.IsFirstRun():
		return Planned
	case t.isFaultless(isDryRun):
		return Done
	}
	return Partial
}

// OutcomeOf returns the outcome of t, which is one of the tasks of r.
func (r Record) OutcomeOf(t Target) Outcome {
	isVerification := r.Run.Mode == "verify" // it changes nothing, but leaves no work for an apply either
	return t.Outcome(r.IsDryRun(t) && !isVerification)
}

// IsFirstRun reports whether the task of an apply was only a dry run, because the ledger did not know it.
func (t Target) IsFirstRun() bool { return finding.Has(t.Findings, finding.FirstRun) }

// IsFirstRun reports whether an apply has changed nothing, because it was the first run on each of its targets.
func (r Record) IsFirstRun() bool {
	couldApply := func(t Target) bool { return !t.IsInModePlan() && !t.IsFirstRun() }
	return slices.ContainsFunc(r.Targets, Target.IsFirstRun) && !slices.ContainsFunc(r.Targets, couldApply)
}

// IsSuccess reports whether the outcome of t, which is one of the tasks of r, is Done, or is Planned and
// an apply of that plan would be Done. The first run of an apply is a success only if it has left no work.
func (r Record) IsSuccess(t Target) bool {
	outcome := r.OutcomeOf(t)
	return outcome == Done || outcome == Planned && t.isFaultless(r.IsDryRun(t))
}

func (t Target) isFaultless(isDryRun bool) bool {
	isCritical := func(f finding.Finding) bool { return f.Severity == finding.Critical }
	return t.ActionsComplete(isDryRun) && !slices.ContainsFunc(t.Findings, isCritical)
}

// Conclude derives from the facts in r which tasks are abandoned, and the outcome of the run, which is
// the worst of its tasks. Call it again after a change of those facts.
func (r *Record) Conclude() {
	bestFirst := []Outcome{NotRun, Planned, Done, Partial, Failed, Interrupted}
	r.Run.Outcome = NotRun
	for i := range r.Targets {
		t := &r.Targets[i]
		isTemporary := t.CutShortBy == BySignal || t.CutShortBy == ByLedger
		t.Abandoned = r.Run.Key != "" && isTemporary && t.MayBeRepeated()
		if outcome := r.OutcomeOf(*t); slices.Index(bestFirst, outcome) > slices.Index(bestFirst, r.Run.Outcome) {
			r.Run.Outcome = outcome
		}
	}
}

// IsInterrupted reports whether a signal has cut short a task of the run, or a prune that followed it.
func (r Record) IsInterrupted() bool {
	return slices.ContainsFunc(r.Targets, func(t Target) bool { return t.CutShortBy == BySignal }) ||
		slices.ContainsFunc(r.Prunes, func(p Prune) bool { return p.CutShortBy == BySignal })
}

// MayBeRepeated reports whether an agent may run the task again before its next scheduled time. That is
// not so once a script has sent a command, because the script would propose the command again. A second
// CLEAR QLOCAL, for example, would delete the messages that have arrived since the first.
func (t Target) MayBeRepeated() bool {
	mayHaveEffect := func(a Action) bool { return a.Outcome == sdk.Done || a.Outcome == sdk.Unknown }
	return t.Script == "" || !slices.ContainsFunc(t.Actions, mayHaveEffect)
}

// IsUnstarted reports whether the task was cut short before it had a plan. It has then done nothing.
func (t Target) IsUnstarted() bool {
	return t.CutShortBy != "" && t.Observed == "" && len(t.Actions) == 0
}

// ActionsComplete reports whether every action was done, was withheld or, in a dry run, was
// planned. A backup that could not even be planned counts as an action that was not done.
func (t Target) ActionsComplete(dryRun bool) bool {
	if t.MissedBackup {
		return false
	}
	for _, a := range t.Actions {
		if a.Outcome != sdk.Done && !t.Withheld(a) && (!dryRun || a.Outcome != sdk.Planned) {
			return false
		}
	}
	return true
}

// Withheld reports whether an action was left out on purpose, which does not fail the run. That is so if:
//   - the task's allow list does not include it;
//   - the run has stopped for a hold, a note or a restore;
//   - the system still uses a segment, or has a unit of work open.
func (t Target) Withheld(a Action) bool {
	has := func(code finding.Code) bool { return finding.Has(t.Findings, code) }
	switch a.Outcome {
	case sdk.Planned:
		return has(finding.StoppedOnRequest) || has(finding.OptInRequired)
	case sdk.Skipped:
		return has(finding.StoppedOnRequest) || has(finding.DeletionRefused)
	case sdk.Retry:
		return a.Kind == sdk.KindDelete || a.Kind == sdk.KindCommand
	}
	return false
}
