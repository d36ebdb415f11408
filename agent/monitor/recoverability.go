package monitor

import (
	"fmt"
	"slices"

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
	RecoverabilityUnknown
	NotRecoverable
)

func (r Recoverability) String() string {
	return [...]string{"not-assessed", "yes", "after-restore", "unknown", "no"}[r]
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

// TaskRecoverability returns the worse of what the task's plugin declares and what its log allows.
func TaskRecoverability(plan record.Target) Recoverability {
	declared := declaredRecoverability(plan)
	hasFailed := plan.Error != "" && plan.ReadBack == nil
	switch {
	case hasFailed && (!plan.NoLog || declared != NotAssessed):
		return RecoverabilityUnknown
	case plan.HasNoLog():
		return declared
	}
	return max(declared, logRecoverability(plan))
}

func declaredRecoverability(plan record.Target) Recoverability {
	worst := NotAssessed
	for _, answer := range plan.DeclaredRecoverability() {
		switch answer {
		case sdk.Recoverable:
			worst = max(worst, Recoverable)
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
	switch {
	case finding.Has(plan.Findings, finding.CircularLog), finding.Has(plan.Findings, finding.Standby):
		return NotAssessed // a circular log has no media recovery, and the log of a standby is not read
	case slices.ContainsFunc(plan.Findings, preventsRecovery):
		return NotRecoverable // also if only a noted backup is affected, which has no scenario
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
	// Deletion is usually blocked because data is missing or contradictory. For example, the
	// loss of a stopped queue manager's newest extent cannot be seen. A failed structure blocks
	// deletion only as a precaution, and so does a finding that needs no action.
	raisesDoubt := func(f finding.Finding) bool {
		return f.BlocksDeletion && f.Severity > finding.Info && f.Code != finding.StructureFailed
	}
	if worst == Recoverable && slices.ContainsFunc(plan.Findings, raisesDoubt) {
		return RecoverabilityUnknown
	}
	return worst
}

// preventsRecovery reports whether f says that some recovery cannot get its log.
func preventsRecovery(f finding.Finding) bool {
	if f.Code == finding.NoRoomToRestore || f.Code == finding.SegmentMissing {
		return f.Severity == finding.Critical
	}
	return f.Code == finding.SegmentDamaged
}
