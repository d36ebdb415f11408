// Package monitor decides whether a target is healthy. Everything that is wrong with a
// target is a finding, and its state is the highest severity among them. Exit codes,
// reports, mqhk status, the dashboard, metrics and notifications only show that result.
//
// The absence of complaints is not enough for the state ok. mqhk makes five promises about a
// target, and [Assess] adds a warning for each one that lacks fresh evidence.
package monitor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// State says how urgently a target needs a person.
type State string

// The values of State.
const (
	Critical State = "critical"
	Warning  State = "warning"
	Unknown  State = "unknown" // nothing is known to be wrong, but nothing has run
	OK       State = "ok"
)

// States lists the values of State, worst first.
var States = []State{Critical, Warning, Unknown, OK}

// Compare is negative if s is worse than other, and positive if it is better.
func (s State) Compare(other State) int { return slices.Index(States, s) - slices.Index(States, other) }

// Health is the state of a target and the reasons for it.
type Health struct {
	State    State             `json:"state"`    // ok, warning, critical or unknown
	Findings []finding.Finding `json:"findings"` // worst first
}

// OfTasks returns the health of a target according to the results of its tasks in one run.
func OfTasks(dryRun bool, tasks ...record.Target) Health {
	var findings []finding.Finding
	for _, t := range tasks {
		for _, f := range taskFindings(t, dryRun || t.IsInModePlan()) {
			findings = append(findings, f.CompleteRemedy(mq.Target{Name: t.Name, Platform: mq.Platform(t.Platform)}))
		}
	}
	itself := func(f finding.Finding) finding.Finding { return f }
	problems := GroupByCause(repeat.Distinct(findings, itself), itself)
	findings = append([]finding.Finding{}, slices.Concat(problems...)...) // a cause before its effects
	slices.SortStableFunc(findings, CompareFindings)
	worst, _ := finding.MaxSeverity(findings)
	return Health{StateOf(worst, len(tasks) > 0), findings}
}

// StateOf returns the state for the highest severity among the findings.
func StateOf(worst finding.Severity, hasRun bool) State {
	switch {
	case worst == finding.Critical:
		return Critical
	case worst == finding.Warning:
		return Warning
	case !hasRun:
		return Unknown
	}
	return OK
}

// IsFailure reports whether f is the failure of a task or action, not something that a task found.
func IsFailure(f finding.Finding) bool {
	return f.Severity == finding.Critical && (f.Code == finding.TaskFailed || f.Code == finding.ActionFailed)
}

// CompareFindings orders findings worst first. Within one severity, the one about the
// fullest resource comes first, because it is the closest to an outage. A failed action comes
// last, because another finding is often its cause.
func CompareFindings(a, b finding.Finding) int {
	urgency := func(f finding.Finding) float64 {
		if f.Code == finding.ActionFailed {
			return -1
		}
		if f.Measurement.Unit != finding.Percent {
			return 0
		}
		return f.Measurement.Value
	}
	return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(urgency(b), urgency(a)))
}

// taskFindings returns the findings in the record of a task, and one for each problem that
// the record shows in another way.
func taskFindings(t record.Target, dryRun bool) []finding.Finding {
	var findings []finding.Finding
	switch {
	case t.CutShortBy == record.BySignal:
		findings = append(findings, Interruption().WithRemedy("%s", finishingRemedy(t, dryRun)))
	case t.CutShortBy == record.ByTimeout:
		findings = append(findings, timeoutFinding(t, dryRun))
	case t.CutShortBy == record.ByLedger && t.Error != "":
		findings = append(findings, failureFinding(t).WithRemedy("Check that the ledger works and has room. %s", finishingRemedy(t, dryRun)))
	case t.Error != "":
		findings = append(findings, failureFinding(t))
	}
	if !dryRun {
		findings = append(findings, actionFindings(t)...)
	}
	findings = slices.Concat(findings, t.Findings, unexplainedFailure(t))
	if t.Error == "" && t.ReadBack == nil { // an apply reports the violations that it observes
		findings = append(findings, unmetGuarantee(t.Recovery)...)
	}
	if t.Totals.Waiting > 0 && !finding.Has(t.Findings, finding.StoreUnusable) {
		findings = append(findings, finding.New(finding.StoreUnusable, "only %d of %s can be deleted until a store is available",
			t.Totals.Eligible()-t.Totals.Waiting, humanize.Count(t.Totals.Eligible(), "segment")))
	}
	for i, f := range findings {
		if f.Code == finding.StoreUnusable && t.Totals.Waiting > 0 && !dryRun && !t.IsFirstRun() {
			findings[i].Severity = finding.Critical // housekeeping cannot proceed
		}
	}
	if n := len(t.Unanswered); n > 0 && !slices.ContainsFunc(t.Findings, reportsMissingData) && !finding.Has(t.Findings, finding.Standby) {
		findings = append(findings, finding.New(finding.NotChecked, "no response to %s, first %s", humanize.Count(n, "query"), t.Unanswered[0]).
			WithMeasurement(float64(n), finding.Count))
	}
	return findings
}

func reportsMissingData(f finding.Finding) bool {
	return f.Severity > finding.Info && (f.Code == finding.NoResponse || f.Code == finding.NotChecked)
}

// Interruption returns the finding for work that a signal has cut short, without a remedy.
func Interruption() finding.Finding {
	f := finding.New(finding.RunStopped, "a signal interrupted the run before its work was done").WithSeverity(finding.Warning)
	f.BlocksDeletion = false
	return f
}

func timeoutFinding(t record.Target, dryRun bool) finding.Finding {
	message := cmp.Or(t.Error, "the run exceeded the schedule's timeout before the task had done its work")
	return finding.New(finding.TaskFailed, "%s", message).About(t.Policy+"/"+t.Task).
		WithRemedy("%s To find out why it took so long, see docs/guides/scheduling.md#if-a-run-takes-too-long.", finishingRemedy(t, dryRun))
}

// finishingRemedy says how to finish the work of a task that was cut short.
func finishingRemedy(t record.Target, dryRun bool) string {
	switch {
	case dryRun:
		return "Repeat the dry run."
	case !t.MayBeRepeated():
		return "Wait for the next scheduled apply. An apply before then could repeat the commands that the script has already sent."
	case t.Mode == "" || t.PolicyFile != "": // an operator has named the policy or the saved plan
		return "To finish the work, repeat the command. If it has applied a saved plan, make a new plan first."
	}
	return "The next apply finishes the work. To finish it now, run `mqhk run --target {target} --policy " + t.Policy + " --apply`. " +
		"If the policy has a script, that command runs the script again too."
}

func failureFinding(t record.Target) finding.Finding {
	task := t.Policy + "/" + t.Task
	if t.Failure == record.FailedPlanRejected { // its error says so
		return finding.New(finding.TaskFailed, "%s", t.Error).About(task).WithRemedy("Make a new plan with `mqhk plan --target {target} -o FILE`, and review it.")
	}
	return finding.New(finding.TaskFailed, "%s: %s", failureLabel(t), t.Error).About(task)
}

func failureLabel(t record.Target) string {
	labels := map[record.Failure]string{
		record.FailedPlugin:         "plugin " + t.Plugin + " failed",
		record.FailedConnection:     "connection failed",
		record.FailedAuthentication: "authentication failed",
		record.FailedLocked:         "locked by another agent",
	}
	failure := cmp.Or(t.Failure, record.FailedPlugin)
	return cmp.Or(labels[failure], "aborted")
}

// unmetGuarantee returns a finding for the first kind of recovery that the plan leaves less
// ready than the policy guarantees. The later kinds depend on it.
func unmetGuarantee(r record.Recovery) []finding.Finding {
	for _, kind := range []struct{ name, guaranteed, expected string }{
		{"restart", r.Guarantee.Restart, r.Readiness.Restart.State},
		{"media recovery", r.Guarantee.MediaRecovery, r.Readiness.MediaRecovery.State},
		{"restart with a damaged startup object", r.Guarantee.StartupDamage, r.Readiness.StartupDamage.State},
	} {
		guaranteed := recovery.ParseReadiness(kind.guaranteed)
		expected := recovery.ParseReadiness(kind.expected)
		switch {
		case guaranteed == recovery.ReadinessUnknown || expected == recovery.ReadinessUnknown || expected <= guaranteed:
		case expected == recovery.RestoreFirst:
			return []finding.Finding{finding.New(finding.GuaranteeViolated, "%s would need a restore from the store, which the policy does not allow", kind.name)}
		default:
			return []finding.Finding{finding.New(finding.GuaranteeViolated, "%s would fail", kind.name)}
		}
	}
	return nil
}

// actionFindings returns one finding for each set of like actions of an apply that did not
// succeed.
func actionFindings(t record.Target) []finding.Finding {
	notStarted := func(a record.Action) bool {
		return slices.Contains([]sdk.State{"", sdk.Planned, sdk.Skipped}, a.Outcome)
	}
	isExplained := t.Error != "" || t.CutShortBy != "" || t.IsFirstRun() || t.IsBlocked() ||
		t.Totals.Waiting > 0 // for a store
	var unsuccessful []record.Action
	for _, a := range t.Actions {
		isRunning := func(f finding.Finding) bool { return f.WaitsForCommand() && f.Object == a.Object }
		if a.Outcome == sdk.Done || t.Withheld(a) || notStarted(a) && (isExplained || slices.ContainsFunc(t.Findings, isRunning)) {
			continue
		}
		unsuccessful = append(unsuccessful, a)
	}
	var findings []finding.Finding
	type likeness struct {
		kind                              sdk.Kind
		outcome                           sdk.State
		manager, store, directory, object string
	}
	for _, actions := range repeat.Group(unsuccessful, func(a record.Action) likeness {
		key := likeness{kind: a.Kind, outcome: a.Outcome}
		switch {
		case notStarted(a): // they only follow from the preceding action
		case a.Kind == sdk.KindCommand: // each structure is a problem of its own
			key.object = a.Object
		default:
			key.manager = a.QueueManager
			key.store = a.Store
			key.directory = a.Directory
		}
		return key
	}) {
		first := actions[0]
		severity := finding.Critical
		result := "with unknown outcome"
		switch {
		case notStarted(first):
			severity = finding.Warning
			result = "skipped"
		case first.Outcome == sdk.Failed:
			result = "failed"
		case t.CutShortBy == record.BySignal: // mqhk has stopped waiting for it
			severity = finding.Warning
		}
		separator := ":"
		if len(actions) > 1 {
			separator = ", starting with"
		}
		count := humanize.Count(len(actions), string(first.Kind)+" action")
		message := fmt.Sprintf("%s %s%s %s: %s", count, result, separator, cmp.Or(first.Object, first.Command), first.Evidence)
		f := finding.New(finding.ActionFailed, "%s", strings.TrimSuffix(message, ": ")).About(first.Object).WithSeverity(severity)
		if first.Kind == sdk.KindCommand && first.Outcome == sdk.Unknown {
			f.Remedy = "Do not repeat the command, which may still be running. `mqhk plan --target {target}` shows the present state, and what to do if it hangs."
		}
		findings = append(findings, f)
	}
	return findings
}
