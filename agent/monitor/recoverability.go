package monitor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Recoverability says whether a target can be recovered. A greater value is worse.
type Recoverability uint8

// The values of Recoverability.
const (
	NotAssessed Recoverability = iota // no task checks recovery
	Recoverable
	RecoverableAfterRestore
	RecoverabilityUnverified // nothing is known to be broken, but mqhk has no means to check everything
	RecoverabilityUnknown    // a check has failed
	NotRecoverable
)

func (r Recoverability) String() string {
	return [...]string{"not-assessed", "yes", "after-restore", "unverified", "unknown", "no"}[r]
}

// MarshalText implements encoding.TextMarshaler.
func (r Recoverability) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Recoverability) UnmarshalText(text []byte) error {
	for value := NotAssessed; value <= NotRecoverable; value++ {
		if value.String() == string(text) {
			*r = value
			return nil
		}
	}
	return fmt.Errorf("unknown recoverability %q", text)
}

// ScenarioRecoverability returns the recoverability for one kind of recovery.
func ScenarioRecoverability(s record.Scenario) Recoverability {
	switch recovery.ParseReadiness(s.State) {
	case recovery.Immediate:
		return Recoverable
	case recovery.RestoreFirst:
		return RecoverableAfterRestore
	case recovery.Impossible:
		return NotRecoverable
	default:
		return RecoverabilityUnknown
	}
}

// decideRecoverability is the one rule behind RECOVERABLE. answers are those of the tasks that
// report on recovery, and findings are what these tasks and the watch have found.
//
// The result is "no" exactly while a finding says that a recovery would fail. So "no" always comes
// with a critical finding, and lasts as long as that finding, even if later runs fail. It is
// "unverified" if all checks that are possible have passed, and a finding names one that is not.
func decideRecoverability(answers []Recoverability, findings []finding.Finding) Recoverability {
	worst := NotAssessed
	for _, answer := range answers {
		worst = max(worst, answer)
	}
	switch {
	case slices.ContainsFunc(findings, finding.Finding.PreventsRecovery):
		return NotRecoverable
	case worst == NotAssessed:
		return NotAssessed
	case slices.ContainsFunc(findings, finding.Finding.MayPreventRecovery):
		return RecoverabilityUnknown
	case worst == RecoverableAfterRestore && slices.ContainsFunc(findings, IsStoreFailure):
		return RecoverabilityUnknown
	case slices.ContainsFunc(findings, finding.Finding.LeavesRecoveryUnverified):
		worst = max(worst, RecoverabilityUnverified)
	}
	return min(worst, RecoverabilityUnknown)
}

// RecoverabilityOf returns the answer for a target according to the results of its tasks in one run.
func RecoverabilityOf(tasks ...record.Target) Recoverability {
	var answers []Recoverability
	var findings []finding.Finding
	for _, t := range tasks {
		if t.ReportsOnRecovery() {
			answers = append(answers, taskAnswer(t))
			findings = slices.Concat(findings, t.Findings, unexplainedFailure(t))
		}
	}
	return decideRecoverability(answers, findings)
}

// SkippedChecks returns the findings that name what a task had no means to check about recovery.
func SkippedChecks(t record.Target) []finding.Finding {
	if !t.ReportsOnRecovery() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.Findings), func(f finding.Finding) bool { return !f.LeavesRecoveryUnverified() })
}

// CheckedRecoverability returns a task's answer as far as it could check. Together with the result
// of [SkippedChecks], it is the task's [TaskEvidence].
func CheckedRecoverability(t record.Target) Recoverability {
	t.Findings = slices.DeleteFunc(slices.Clone(t.Findings), finding.Finding.LeavesRecoveryUnverified)
	return RecoverabilityOf(t)
}

// WithoutOutages returns a task's result as it counts until the next run. It leaves out the findings
// that make the answer unknown only while they are open, such as a full log, which a watch can end.
func WithoutOutages(t record.Target) record.Target {
	t.Findings = slices.DeleteFunc(slices.Clone(t.Findings), func(f finding.Finding) bool { return f.MayPreventRecovery() && !f.BlocksDeletion })
	return t
}

// Recoverability returns the present answer for a target. It is that of the last runs, unless
// their evidence no longer counts or something has been found since.
func (e Evidence) Recoverability() Recoverability {
	var answers []Recoverability
	for _, t := range e.Tasks {
		answers = append(answers, t.Recoverability)
	}
	isOutOfSight := e.Watch.Failures > 1 || e.IsStoppedAsPlanned() // as a run would be
	if p := e.recoverable(); p.gap != "" || isOutOfSight && p.state() == Kept {
		answers = append(answers, RecoverabilityUnknown)
	}
	if e.Configured && e.Watch.Standby { // the host of the active instance answers
		answers = nil
	}
	return decideRecoverability(answers, slices.Concat(e.RecoveryFindings, e.skippedChecks()))
}

func (e Evidence) skippedChecks() []finding.Finding {
	var findings []finding.Finding
	for _, t := range e.Tasks {
		findings = append(findings, t.SkippedChecks...)
	}
	return findings
}

// whyUnverified returns the distinct reasons that the tasks have given.
func (e Evidence) whyUnverified() string {
	var reasons []string
	for _, f := range e.skippedChecks() {
		if reason := f.Text(e.Watch.Target); !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	return strings.Join(reasons, "; ")
}

// promiseState returns the state of the promise "recoverable".
func (r Recoverability) promiseState() PromiseState {
	switch r {
	case NotAssessed:
		return NotApplicable
	case RecoverabilityUnverified:
		return Unverified
	case RecoverabilityUnknown:
		return Unproved
	case NotRecoverable:
		return Broken
	}
	return Kept
}

// taskAnswer returns the worse of what the task's plugin declares and what its log allows.
func taskAnswer(t record.Target) Recoverability {
	switch {
	case t.Error != "" && t.ReadBack == nil, t.IsInPlannedStop():
		return RecoverabilityUnknown
	case t.HasNoLog():
		return declaredRecoverability(t)
	}
	return max(declaredRecoverability(t), logRecoverability(t))
}

// unexplainedFailure returns a finding if the task's answer is "no", and none of its own says why.
func unexplainedFailure(t record.Target) []finding.Finding {
	if taskAnswer(t) != NotRecoverable || slices.ContainsFunc(t.Findings, finding.Finding.PreventsRecovery) {
		return nil
	}
	f := finding.New(finding.RecoverWouldFail, "task %s/%s reports that a recovery would fail", t.Policy, t.Task)
	return []finding.Finding{f.WithRemedy("Run `mqhk run --target {target} --verbose`, which changes nothing. Its report shows what is missing.")}
}

func declaredRecoverability(plan record.Target) Recoverability {
	worst := NotAssessed
	for _, answer := range plan.DeclaredRecoverability() {
		switch answer {
		case sdk.Recoverable:
			worst = max(worst, Recoverable)
		case sdk.RecoverabilityUnverified:
			worst = max(worst, RecoverabilityUnverified)
		case sdk.NotRecoverable:
			worst = max(worst, NotRecoverable)
		default:
			worst = max(worst, RecoverabilityUnknown)
		}
	}
	return worst
}

// logRecoverability returns the worst readiness of all kinds of recovery: as observed
// after an apply, or else as expected after the plan.
func logRecoverability(plan record.Target) Recoverability {
	if plan.IsCircular() || finding.Has(plan.Findings, finding.Standby) {
		return NotAssessed // a circular log has no media recovery, and the log of a standby is not read
	}
	r := plan.Recovery.Readiness
	if plan.ReadBack != nil {
		r = plan.ReadBack.Readiness
	}
	worst := max(ScenarioRecoverability(r.Restart), ScenarioRecoverability(r.MediaRecovery), ScenarioRecoverability(r.StartupDamage))
	// The plan assumes that a store is available. Without one, the segments stay on the system.
	if worst == RecoverableAfterRestore && plan.ReadBack == nil && finding.Has(plan.Findings, finding.StoreUnusable) && plan.Totals.Archived == 0 {
		worst = Recoverable
	}
	return worst
}
