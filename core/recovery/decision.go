package recovery

import "github.com/mqhk/mqhk/core/finding"

// VerdictKind is the action decided for a segment.
type VerdictKind uint8

// Verdicts. The zero value is Keep. A store is a location to which mqhk archives copies
// of segments.
const (
	Keep          VerdictKind = iota // a recovery or the retention rule keeps it on the system
	Archive                          // copy it to the store and keep it
	Delete                           // eligible for deletion
	ArchiveDelete                    // eligible for deletion once it is in the store
	Defer                            // no recovery needs it on the system, but something else prevents deletion
	Archived                         // needed and not on the system, but a store has a verified copy
	Lost                             // needed, and neither on the system nor in a store
)

var verdictNames = [...]string{"keep", "archive", "delete", "archive+delete", "defer", "archived", "lost"}

// String returns the name used in reports.
func (k VerdictKind) String() string {
	if int(k) < len(verdictNames) {
		return verdictNames[k]
	}
	return verdictNames[Keep]
}

// ParseVerdictKind is the inverse of [VerdictKind.String]. It returns Keep for an unknown
// name.
func ParseVerdictKind(name string) VerdictKind {
	for i, candidate := range verdictNames {
		if candidate == name {
			return VerdictKind(i)
		}
	}
	return Keep
}

// Deletes reports whether the verdict removes the segment from the system.
func (k VerdictKind) Deletes() bool { return k == Delete || k == ArchiveDelete }

// Verdict is the decision for one segment.
type Verdict struct {
	Kind        VerdictKind `json:"kind"`
	Reason      Reason      `json:"reason"`
	Explanation string      `json:"explanation"` // the reason as text for the report
}

// Reason is a stable identifier for the cause of a verdict, such as needed-restart. If a finding is
// the cause, it is the code of that finding. A platform may have reasons of its own.
type Reason string

// The reasons of the segments that [RetentionRule.Margin] and [RetentionRule.KeepNewest] keep.
const (
	ReasonMargin     Reason = "margin"
	ReasonKeepNewest Reason = "keep-newest"
)

// ReasonBehind is the reason of a segment that waits only because an older one is not deleted.
const ReasonBehind Reason = "behind"

// Reason returns the reason of a segment that a range of this kind needs.
func (k RangeKind) Reason() Reason { return Reason("needed-" + k.String()) }

// ReasonKeptWithLog is the reason why a [BSDSCopy] is kept if its archive log is. Reports leave
// these segments out, because they would double the length of a list and say nothing new.
const ReasonKeptWithLog Reason = "kept-with-log"

// KeptWithLog is the verdict with that reason.
var KeptWithLog = Verdict{Keep, ReasonKeptWithLog, "the BSDS copy of a log that is kept"}

// WaitsForCopy reports whether the segment may be deleted once a store has a copy of it.
func (v Verdict) WaitsForCopy() bool {
	return v.Kind == ArchiveDelete || v.Kind == Defer && v.Reason == Reason(finding.NotSaved)
}

// Decision is the result of [Decide] for all queue managers of a target.
type Decision struct {
	Rule     RetentionRule     `json:"rule,omitzero"`
	Managers []ManagerDecision `json:"managers,omitzero"`
	Findings []finding.Finding `json:"findings,omitzero"`
}

// ManagerDecision is the result of [Decide] for one queue manager.
type ManagerDecision struct {
	Inventory      Inventory      `json:"inventory,omitzero"`      // the input; shared with the caller, not copied
	Verdicts       []Verdict      `json:"verdicts,omitzero"`       // Verdicts[i] belongs to Inventory.Segments[i]
	FirstKept      int            `json:"first_kept,omitzero"`     // index in Inventory.Segments of the oldest segment that the strategy keeps; 0 if deletion is blocked
	Recoverability Recoverability `json:"recoverability,omitzero"` // which recoveries are possible after the deletions
	// RetainedFrom is where the log begins that the rule keeps on the system, or would keep if it
	// were there. It is 0 if deletion is blocked.
	RetainedFrom Position `json:"-"`
}

// Recoverability describes, for each kind of recovery, whether it could start after the verdicts
// of a decision have been carried out.
type Recoverability struct {
	Restart       Recovery `json:"restart,omitzero"`        // restart of the queue manager after a failure
	Media         Recovery `json:"media,omitzero"`          // media recovery of any damaged object
	StartupDamage Recovery `json:"startup_damage,omitzero"` // restart when an object that startup needs is damaged
}

// Readiness says whether a recovery can start.
type Readiness uint8

// Readiness values. The zero value means that the recovery point is unknown.
const (
	ReadinessUnknown Readiness = iota
	Immediate                  // all segments are on the system
	RestoreFirst               // some must be restored from a store first
	Impossible                 // some are missing, or there is no room to restore them
)

var readinessNames = [...]string{"unknown", "immediate", "restore-first", "impossible"}

// String returns the name used in reports.
func (r Readiness) String() string {
	if int(r) < len(readinessNames) {
		return readinessNames[r]
	}
	return readinessNames[ReadinessUnknown]
}

// ParseReadiness is the inverse of [Readiness.String]. It returns ReadinessUnknown for an
// unknown name.
func ParseReadiness(name string) Readiness {
	for i, candidate := range readinessNames {
		if candidate == name {
			return Readiness(i)
		}
	}
	return ReadinessUnknown
}

// Recovery describes one kind of recovery: whether it can start, and where the segments
// that it reads are.
type Recovery struct {
	Readiness Readiness `json:"readiness"`
	Total     int       `json:"total,omitzero"`     // segments that it reads
	OnSystem  int       `json:"on_system,omitzero"` // readable on the system
	InStore   int       `json:"in_store,omitzero"`  // must be restored first
	Missing   int       `json:"missing,omitzero"`   // neither on the system nor in a store
	First     string    `json:"first,omitzero"`     // oldest segment to restore, if InStore > 0
	Last      string    `json:"last,omitzero"`      // newest segment to restore
}
