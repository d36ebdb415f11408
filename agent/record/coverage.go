package record

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Coverage says how much a task has checked in one run. It is derived from the record, so old
// records and plugins have it too.
type Coverage struct {
	Planned bool // the task has observed the target
	Applied bool // nothing kept it from trying its actions, if it had any
	Gaps    Gaps
}

// Coverage returns what t, which is one of the tasks of r, has checked.
func (r Record) Coverage(t Target) Coverage {
	if t.Error != "" && t.Observed == "" || t.IsInPlannedStop() {
		return Coverage{}
	}
	wasTried := func(a Action) bool {
		return a.Kind != sdk.KindAlert && a.Outcome != sdk.Planned && a.Outcome != sdk.Skipped
	}
	isHindered := t.Error != "" || t.IsBlocked() || t.IsFirstRun()
	isCutShort := finding.Has(t.Findings, finding.StoppedOnRequest) || t.CutShortBy != ""
	return Coverage{
		Planned: !isCutShort || t.Observed != "",
		Applied: !r.IsDryRun(t) && !isCutShort && (!isHindered || slices.ContainsFunc(t.Actions, wasTried)),
		Gaps:    t.Gaps(),
	}
}

// IsInPlannedStop reports whether the task did nothing because its target was stopped on purpose.
func (t Target) IsInPlannedStop() bool {
	return slices.ContainsFunc(t.Findings, func(f finding.Finding) bool {
		return f.Code == finding.QueueManagerNotRunning && f.Severity == finding.Info && f.Object == ""
	})
}

// Gaps are the findings that say that data was missing or a hold was in the way, each
// with only its code, object and severity.
type Gaps []finding.Finding

// Gaps returns the data that the task lacked. A standby has nothing to check, so it lacks nothing.
func (t Target) Gaps() Gaps {
	if finding.Has(t.Findings, finding.Standby) {
		return nil
	}
	var gaps Gaps
	for _, f := range t.Findings {
		isStopped := f.Code == finding.QueueManagerNotRunning // only info in a planned stop
		if f.IsBlockingFault() {
			f.Severity = finding.Critical // the severity of a gap says how much it hides
		}
		if f.Code == finding.TaskFailed && t.Script != "" { // for one member
			f.Code = finding.ScriptUnknown
		}
		if isStopped || f.Code == finding.OnHold || f.Severity > finding.Info && f.Code.Has(finding.IsGap) {
			gaps = append(gaps, finding.Finding{Code: f.Code, Object: f.Object, Severity: f.Severity})
		}
	}
	for _, query := range t.Unanswered {
		gaps = append(gaps, finding.Finding{Code: finding.NotChecked, Object: query, Severity: finding.Warning})
	}
	return gaps
}

// Hide reports whether an observation with the gaps g may have missed f. A gap that was already
// there when f was found does not hide it. Otherwise no alarm would ever end at a site that
// always lacks some data. But only a script's own answer ends its alarm, and only a queue manager that
// runs shows that its log works again: the message in its error log may simply have been removed.
func (g Gaps) Hide(f finding.Finding, whenFound Gaps) bool {
	if f.Code == finding.ScriptAlarm {
		whenFound = slices.DeleteFunc(slices.Clone(whenFound), func(gap finding.Finding) bool { return gap.Code == finding.ScriptUnknown })
	}
	if isLogFailure(f) {
		whenFound = slices.DeleteFunc(slices.Clone(whenFound), isManagerStopped)
	}
	return slices.ContainsFunc(g, func(gap finding.Finding) bool { return hides(gap, f) && !slices.Contains(whenFound, gap) })
}

// isLogFailure reports whether f says that MQ cannot write or read its log.
func isLogFailure(f finding.Finding) bool {
	return (f.Code == finding.LogFull || f.Code == finding.LogError) && f.Severity == finding.Critical
}

// isManagerStopped is false for a member of a group.
func isManagerStopped(f finding.Finding) bool {
	return f.Code == finding.QueueManagerNotRunning && f.Object == ""
}

func hides(gap, f finding.Finding) bool {
	switch {
	case f.Code.Has(finding.IsAboutRequest):
		return false
	case gap.Object == finding.ConsoleGap: // it is in the past, and the present was seen
		return false
	case gap.Code == finding.OnHold: // the held segments were not tried
		return f.Code == finding.ActionFailed || f.Code == finding.DeletionRefused
	case gap.Code == finding.ScriptUnknown: // the runs for other members have their own results
		return gap.Object == f.Object
	case gap.Code == finding.StoreUnreadable:
		return f.Code.Has(finding.DependsOnCopies) && (gap.Object == "" || gap.Object == f.Object)
	case gap.Code == finding.QueueManagerNotRunning && gap.Object != "": // a member, or its part of a structure
		return strings.HasSuffix("/"+f.Object, "/"+gap.Object)
	case gap.Severity < finding.Critical: // the data that deletion relies on is complete
		return !f.BlocksDeletion
	}
	return true
}

// MaxPartialKinds limits the kinds with [PartialKind] of which a task's last run is kept.
const MaxPartialKinds = 16

// PartialKind is part of the [Record.Kind] of a result with gaps.
const PartialKind = " gaps="

// LossKind is part of the [Record.Kind] of a result that says that a recovery would fail.
const LossKind = " loss"

// Kind classifies the result t, which is one of the tasks of r. A run has checked all that an
// earlier one of its kind has, so the health depends only on the last run of each kind.
func (r Record) Kind(t Target) string {
	dryRun := r.IsDryRun(t)
	c := r.Coverage(t)
	kind := fmt.Sprintf("%s %s dry_run=%t succeeded=%t observed=%t", r.Run.Mode, r.Run.Outcome, dryRun, r.IsSuccess(t), t.Observed != "" && t.Error == "")
	if t.PolicyFile != "" { // it may only share its name with a policy of the configuration
		kind += " external"
	}
	if len(t.UnknownStores) > 0 {
		kind += " unknown-stores"
	}
	if t.Abandoned {
		kind += " abandoned"
	}
	if t.IsInModePlan() && r.IsSuccess(t) { // the last of these shows when the task went live
		kind += " mode-plan"
	}
	switch {
	case !c.Planned:
		return kind + " unplanned " + string(t.Failure)
	case !dryRun && !c.Applied:
		kind += " unapplied"
	}
	if finding.Has(t.Findings, finding.Standby) { // it has not looked at the log
		kind += " standby"
	}
	if r.Run.Trigger != "" {
		kind += " triggered"
	}
	if t.NeedsRestore() {
		kind += " restore-first"
	}
	if slices.ContainsFunc(t.Findings, finding.Finding.PreventsRecovery) || slices.Contains(t.DeclaredRecoverability(), sdk.NotRecoverable) {
		kind += LossKind
	}
	if slices.ContainsFunc(t.Findings, isLogFailure) && slices.ContainsFunc(c.Gaps, isManagerStopped) { // see [Gaps.Hide]
		kind += " log-failure"
	}
	if len(c.Gaps) > 0 {
		kind += fmt.Sprintf("%s%.8x", PartialKind, sha256.Sum256(fmt.Append(nil, c.Gaps)))
	}
	return kind
}

// NeedsRestore reports whether the task found that a segment which some recovery needs is not on the system.
func (t Target) NeedsRestore() bool {
	return t.Totals.Archived+t.Totals.Lost > 0 || slices.ContainsFunc(t.Segments, func(s Segment) bool { return s.CopyIsNeeded })
}

// ManagesLog reports whether the task is one that deletes log. A finding of any other task, such as
// a script or a backup, blocks only that task.
func (t Target) ManagesLog() bool { return t.Script == "" && t.Strategy != "" }
