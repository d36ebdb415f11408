package monitor

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// The kinds of [Check].
const (
	// The object is a task's name, the digest of its settings, or its plugin. A run has all three.
	checkPlan  = "plan"
	checkApply = "apply"

	// The object is a store, or allObjects.
	checkListing = "listing"
	checkContent = "content" // of the copies
	checkPrune   = "prune"

	checkPruneTask    = "prune-task"    // the object is the name of the task whose work was done
	checkRetiredPrune = "retired-prune" // the object is a retired target

	checkLog     = "log"     // whether each needed segment is on the system or in a store; it has no object
	checkRestore = "restore" // the object is a segment, or allObjects
)

const (
	allObjects = "*"
	someObject = "" // for a failure that is about no particular store or segment
)

// isFact reports whether every task with the plugin of t would have found f.
func isFact(f finding.Finding, t record.Target) bool {
	switch f.Code {
	case finding.TaskFailed:
		return t.Failure.IsUnreachable()
	case finding.StoreUnreadable: // other tasks read only their own store
		return !t.NoLog
	case finding.SegmentMissing: // a recovery window or a member's older backups may be all that needs it
		return f.Object == "" || ScenarioRecoverability(t.Recovery.Readiness.Restart) == NotRecoverable
	case finding.BackupLate: // after a day, no interval excuses it
		return f.Severity == finding.Critical
	case finding.GuaranteeViolated: // no strategy allows such a loss
		return len(finding.Select(t.Findings, []finding.Subject{{Code: finding.SegmentMissing}, {Code: finding.SegmentUnreadable}})) > 0
	}
	return f.Code.Has(finding.IsFact)
}

// TaskObservation returns what t, which is one of the tasks of rec, has checked and found. The
// caller sets its time.
func TaskObservation(rec record.Record, t record.Target) *Observation {
	coverage := rec.Coverage(t)
	o := &Observation{Task: t.Policy + "/" + t.Task, Run: rec.Run.ID, Triggered: rec.Run.Trigger != "", Gaps: coverage.Gaps}
	if coverage.Planned {
		o.Checked = append(checksOf(checkPlan, o.Task, t.SettingsDigest, t.Checker()), objectChecks(t, coverage)...)
	}
	if coverage.Applied || finding.Has(t.Findings, finding.Standby) { // another host now applies
		o.Checked = append(o.Checked, checksOf(checkApply, o.Task, t.SettingsDigest, t.Checker())...)
	}

	isVerification := rec.Run.Mode == string(policies.VerifyStore)
	isPrune := rec.Run.Mode == string(policies.PruneStore)
	for _, f := range OfTasks(rec.DryRun, t).Findings {
		if f.Severity == finding.Info || t.Abandoned && f.Code.Has(finding.IsAboutAttempt) {
			continue
		}
		f, instructions := t.WithInstructions(f)
		found := Found{Finding: f, Instructions: instructions, NeedsApply: !rec.IsDryRun(t) && !isVerification && needsApply(f, t)}
		found.IsOfOtherTask = !t.ManagesLog()
		if cause, ok := visibleCause(f, t); ok {
			found.NeedsApply = false
			found.cause = cause
		}
		isPastDoubt := found.NeedsApply && !f.PreventsRecovery()
		found.IgnoredForRecovery = (!t.ReportsOnRecovery() || isPastDoubt) && !IsStoreFailure(f)
		found.CheckedBy = checksOf(found.kind(), o.Task, t.SettingsDigest)
		if isFact(f, t) {
			found = found.ForAnyTask(t.Checker())
		}
		switch {
		case isVerification: // it has raised an alarm for each store with a problem
			found.CheckedBy = append(found.CheckedBy, Check{checkContent, someObject})
		case isPrune && isAboutRetiredTarget(f, t):
			found.CheckedBy = append(found.CheckedBy, RetiredPruned(f.Object))
		case isPrune:
			found.CheckedBy = append(found.CheckedBy, PrunedFor(o.Task))
		case f.Object != "" && (f.Code == finding.CopyDamaged || f.Code == finding.StoreUnreadable):
			found.CheckedBy = append(found.CheckedBy, Check{checkContent, f.Object})
		}
		o.Findings = append(o.Findings, found)
	}
	return o
}

// isAboutRetiredTarget reports whether f, a finding of the prune t, is about the copies of a retired
// target. The failures of the prune's own deletions are in its actions, and not in its findings.
func isAboutRetiredTarget(f finding.Finding, t record.Target) bool {
	return f.Code == finding.ActionFailed && len(finding.Select(t.Findings, []finding.Subject{f.Subject()})) > 0
}

// needsApply reports whether a dry run would miss f, a finding of the apply t.
func needsApply(f finding.Finding, t record.Target) bool {
	if f.Code == finding.TaskFailed {
		return len(t.Actions) > 0 || t.Failure == record.FailedOther || t.CutShortBy == record.ByTimeout
	}
	return f.NeedsApply()
}

// visibleCause returns the outage that explains f, if that is a failed action. The failure then
// ends with the outage. If it had another cause too, the next apply reports it again.
func visibleCause(f finding.Finding, t record.Target) (finding.Subject, bool) {
	if f.Code != finding.ActionFailed && f.Code != finding.RunStopped {
		return finding.Subject{}, false
	}
	outages := finding.Select(t.Findings, []finding.Subject{
		{Code: finding.QueueManagerNotRunning}, {Code: finding.StoreUnreadable}, {Code: finding.StructureFailed, Object: f.Object},
	})
	if len(outages) == 0 {
		return finding.Subject{}, false
	}
	return outages[0].Subject(), true
}

func (f Found) kind() string {
	if f.NeedsApply {
		return checkApply
	}
	return checkPlan
}

// ForAnyTask returns f as a finding that every task with the plugin can end.
func (f Found) ForAnyTask(plugin string) Found {
	f.CheckedBy = slices.Concat(f.CheckedBy, checksOf(f.kind(), plugin))
	return f
}

// IsCheckedBy reports whether a run of the named task or plugin can end f.
func (f Found) IsCheckedBy(name string) bool {
	return slices.Contains(f.CheckedBy, Check{f.kind(), name})
}

// checksOf leaves out empty objects: a store task has no digest and no plugin.
func checksOf(kind string, objects ...string) []Check {
	var checks []Check
	for _, object := range objects {
		if object != "" {
			checks = append(checks, Check{kind, object})
		}
	}
	return checks
}

// objectChecks returns what a task has seen that ends the findings of other plugins and of commands.
func objectChecks(t record.Target, coverage record.Coverage) []Check {
	var checks []Check
	for _, o := range t.Objects {
		failed := finding.Subject{Code: finding.StructureFailed, Object: o.Name}
		if sdk.Object(o).IsSoundStructure() && len(finding.Select(t.Findings, []finding.Subject{failed})) == 0 {
			checks = append(checks, checkOf(failed))
		}
	}
	if !finding.Has(coverage.Gaps, finding.StoreUnreadable) && !finding.Has(coverage.Gaps, finding.BackupIncomplete) {
		for _, s := range t.Stores {
			checks = append(checks, Listed(s.Name))
		}
		if t.Totals.Segments > 0 {
			checks = append(checks, Check{Kind: checkLog})
		}
	}
	if t.Totals.Segments > 0 && !t.NeedsRestore() && !t.IsBlocked() && RecoverabilityOf(t) <= RecoverabilityUnverified {
		checks = append(checks, Check{checkRestore, allObjects})
	}
	return checks
}

// WatchObservation returns what the last watch that succeeded has checked and found.
func (e Evidence) WatchObservation() *Observation {
	w := e.Watch
	o := &Observation{At: w.At}
	subjects := w.Subjects()
	for _, f := range e.watchFindings() {
		isPreliminary := !w.HasChecked(f.Subject())
		o.Findings = append(o.Findings, Found{Finding: f, isPreliminary: isPreliminary})
		if !isPreliminary {
			subjects = append(subjects, f.Subject())
		}
	}
	for _, s := range subjects {
		o.Checked = append(o.Checked, checkOf(s))
	}
	return o
}

// PastWatchObservations returns the checks of earlier watches that the last one could not repeat.
func (e Evidence) PastWatchObservations() []*Observation {
	var observations []*Observation
	for _, past := range e.Watch.PastChecks {
		observations = append(observations, &Observation{At: past.At, Checked: []Check{checkOf(past.Subject)}})
	}
	return observations
}

// Listed returns the check of a task that could read the list of copies in a store.
func Listed(store string) Check { return Check{checkListing, store} }

// Verified returns the checks of a verification of the named store, or of all if it is empty.
func Verified(store string) []Check {
	store = cmp.Or(store, allObjects)
	return []Check{{checkListing, store}, {checkContent, store}, {checkContent, someObject}}
}

// Pruned is like [Verified] for a prune.
func Pruned(store string) []Check { return []Check{{checkPrune, cmp.Or(store, allObjects)}} }

// PrunedFor returns the check of a command that has done the work of a scheduled prune (POLICY/TASK).
func PrunedFor(task string) Check { return Check{checkPruneTask, task} }

// RetiredPruned returns the check of a command that has pruned the copies of a retired target.
func RetiredPruned(target string) Check { return Check{checkRetiredPrune, target} }

// PruneRemedy returns the remedy for a failed prune of the named store, or of all if it is empty.
func PruneRemedy(target, storeName string) string {
	return "Correct the cause, and run `" + store.PruneCommand(target, storeName) + "`."
}

// InterruptedPruneRemedy is like [PruneRemedy] for a prune that a signal has cut short.
func InterruptedPruneRemedy(storeName string) string {
	return "The next apply finishes the prune. To finish it now, run `" + store.PruneCommand("{target}", storeName) + "`."
}

// Restored returns the checks of a restore of some segments. With isAll, they are all that a media recovery needs.
func Restored(segments []string, isAll bool) []Check {
	checks := append(checksOf(checkRestore, segments...), Check{checkRestore, someObject})
	if isAll {
		checks = append(checks, Check{checkRestore, allObjects})
	}
	return checks
}

// AlarmFinding returns the finding that an operation outside a run has left in the ledger.
func AlarmFinding(a ledger.Alarm) OpenFinding {
	f := Found{Code: a.Code, Object: a.Object, Severity: finding.Critical}
	f.Message = fmt.Sprintf("%s failed at %s: %s", a.Command, FormatTime(a.At), a.Error)
	ending := "this operation succeeds"
	switch a.Command {
	case ledger.VerifyCommand:
		f.CheckedBy = checksOf(checkContent, a.Store, allObjects)
		ending = "`mqhk archive verify` succeeds"
	case ledger.PruneCommand:
		f.CheckedBy = checksOf(checkPrune, a.Store, allObjects)
	case ledger.RestoreCommand:
		f.CheckedBy = []Check{{checkRestore, a.Segment}, {checkRestore, allObjects}}
		ending = "a restore succeeds, or a run finds that none is needed"
	}
	if a.Code == finding.StoreUnreadable || a.Code == finding.CopyOffline { // a run reports both itself
		f.CheckedBy = append(f.CheckedBy, Check{checkListing, a.Store}, Check{checkListing, allObjects})
		ending = "a run or this command can read the store"
	}
	advice := "Correct the cause."
	switch a.Code {
	case finding.CopyDamaged:
		advice = "Put back the copies from a backup of the store. If there is no such backup, give up the copies once no recovery needs them."
	case finding.ActionFailed: // a prune has left the copies of a retired target
		f.Severity = finding.Warning
	case finding.RunStopped: // by a signal
		f.Message = fmt.Sprintf("a signal interrupted the %s at %s", a.Command, FormatTime(a.At))
		f.Severity = finding.Warning
	case finding.SegmentMissing:
		f.Object = "" // as in a run, whose finding is the same problem
		f.CheckedBy = append(f.CheckedBy, Check{Kind: checkLog})
		advice = "Do not stop the queue manager. Put back the copies from a backup of the store. If there is none, record media images and take a new backup."
		ending += ", or a run finds that no recovery needs the segments"
	}
	f.Remedy = advice + " The finding ends when " + ending + "."
	switch {
	case a.Command == ledger.ListenCommand:
		f.Severity = finding.Warning
		f.Remedy = "Housekeeping goes on, and the agent opens the port as soon as it can. Stop the program that has the port, or restart the agent with another --listen."
	case a.Command != ledger.PruneCommand:
	case a.Code == finding.RunStopped:
		f.Remedy = InterruptedPruneRemedy(a.Store)
	case a.Code == finding.ActionFailed:
		f.Remedy = PruneRemedy("{object}", a.Store)
	default:
		f.Remedy = PruneRemedy("{target}", a.Store)
	}
	return OpenFinding{f, &Observation{At: a.At, Findings: []Found{f}}}
}
