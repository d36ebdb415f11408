package finding

import "strings"

// Trait is a property of a finding code; see [Entry]. Traits are combined with "|". A code that is
// not in the catalog, such as that of a site's own plugin, has none.
type Trait uint

const (
	// PreventsRecovery means that a critical finding makes RECOVERABLE "no".
	PreventsRecovery Trait = 1 << iota
	// MayPreventRecovery means that a critical finding makes RECOVERABLE "unknown". So does any
	// warning or critical finding that blocks deletion, unless its code has BlocksAsPrecaution.
	MayPreventRecovery
	// BlocksAsPrecaution means that the data about the log is sound, although deletion is blocked.
	BlocksAsPrecaution

	// IsFact means that the finding describes the target, whatever the settings of the task. Any
	// task with the same plugin can end it, and it counts even from a policy that is only tried out.
	IsFact
	// IsEvent means that it is about something that has happened, and that later runs accept. The
	// agent's rechecks leave it open, so that a person sees it.
	IsEvent
	// SurvivesFailover means that it is about the log, its copies or the queue manager's data, and not
	// about one host. It moves to the instance that takes over. PreventsRecovery implies this trait.
	SurvivesFailover
	// OnlyInApply means that a dry run cannot find it, and so cannot end it.
	OnlyInApply
	// IsAboutAttempt means that a run has not done all its work. If the run was abandoned, that is no
	// alarm, because an agent repeats it.
	IsAboutAttempt

	// IsGap means that data was missing, so the run does not end the alarms that it may have missed.
	IsGap
	// HidesSegments means that, if the finding blocks deletion, a segment that seems lost may exist.
	HidesSegments
	// IsAboutRequest means that a query or task itself has failed. Whoever repeats it sees whether
	// it still fails, so no gap keeps the finding open.
	IsAboutRequest
	// DependsOnCopies means that the finding stays open while a store cannot be read.
	DependsOnCopies
	// DependsOnMembers means that it is shown under a finding about [GroupMembers], if there is one.
	DependsOnMembers

	// LeavesWork means that an apply has left out work, so the agent may start a make-up run. That
	// is always so if a finding is critical or blocks deletion.
	LeavesWork
	// LeavesWorkUnlessInfo is like LeavesWork, but only for a warning.
	LeavesWorkUnlessInfo

	// ShownInSummary means that a short report shows the finding even as info. It says why mqhk
	// deletes less than it could, what it does not check or cannot recover, or what else uses the disk.
	ShownInSummary
	// IsRoutine means that, as info, the finding says the same every night, and that the catalog's
	// remedy asks for no action. See [Finding.IsRoutine].
	IsRoutine
	// WarnsIfLasting means that the finding is info at first, and a warning once three applies of
	// the task have reported it about the same object.
	WarnsIfLasting
)

// Has reports whether the catalog gives the code a trait.
func (c Code) Has(trait Trait) bool { return byCode()[c].Traits&trait != 0 }

// Promise is something that mqhk asserts about a target whose state is ok.
type Promise string

// The promises.
const (
	PromiseWatched     Promise = "watched"     // it is in the configuration, and was observed recently
	PromiseRunning     Promise = "running"     // it is active here, or is a healthy standby
	PromiseRoom        Promise = "room"        // each disk has room, and the log until the next run
	PromiseRecoverable Promise = "recoverable" // each needed segment is on the system or readable in a store
	PromiseBackedUp    Promise = "backed-up"   // the backups that the site takes or notes are recent
)

// Breaks reports whether an open finding with this code breaks a promise.
func (c Code) Breaks(promise Promise) bool { return byCode()[c].Breaks == promise }

// PreventsRecovery reports whether f says that a recovery on which the site relies would fail.
func (f Finding) PreventsRecovery() bool {
	return f.Severity == Critical && f.Code.Has(PreventsRecovery) && f.Object != UnneededLog
}

// SurvivesFailover reports whether f stays true if another instance takes over the same log. So does a
// finding of a site's own plugin, because only that plugin can say that it has ended.
func (f Finding) SurvivesFailover() bool {
	_, isInCatalog := Lookup(f.Code)
	return !isInCatalog || f.Code.Has(SurvivesFailover|PreventsRecovery)
}

// MayPreventRecovery reports whether f leaves it open if a recovery would work. Deletion is usually
// blocked because data is missing or contradictory. For example, the loss of a stopped queue
// manager's newest extent cannot be seen.
func (f Finding) MayPreventRecovery() bool {
	switch {
	case f.BlocksDeletion && f.Severity > Info:
		return !f.Code.Has(BlocksAsPrecaution)
	case f.isFailedRead():
		return true
	case f.Code == TaskFailed: // that of a task counts through the task's answer
		return f.Object == Watch
	case f.Object == Rollback: // the log has room again
		return false
	case f.Code == LogError && f.Object == CheckpointFile: // only a warning, because MQ may write it again
		return true
	case f.Code == DiskFilling: // a recovery also writes to the log
		isUnwritable := f.Measurement.Value >= 100 || f.Measurement.Unit == "" // full, or read-only or without inodes
		return f.Severity == Critical && isUnwritable && !strings.HasSuffix(f.Object, OtherDiskSuffix)
	}
	return f.Severity == Critical && f.Code.Has(MayPreventRecovery)
}

// LeavesRecoveryUnverified reports whether f says that the connection or the site keeps mqhk from
// looking at something that a recovery needs. No check has failed, so that is no alarm.
func (f Finding) LeavesRecoveryUnverified() bool {
	return f.Code == CheckSkipped && f.Object == Recovery
}

// IsRoutine reports whether a short report may leave f out. A finding with a remedy
// of its own is not routine, because that remedy may ask for an action.
func (f Finding) IsRoutine() bool {
	return f.Severity == Info && f.Code.Has(IsRoutine) && f.Remedy == byCode()[f.Code].Remedy
}

// HidesSegments reports whether f may be why a segment seems to be lost.
func (f Finding) HidesSegments() bool { return f.BlocksDeletion && f.Code.Has(HidesSegments) }

// LeavesWork reports whether f may have kept an apply from some of its work.
func (f Finding) LeavesWork() bool {
	switch {
	case f.Code == Standby: // it has no work
		return false
	case f.Severity == Critical, f.BlocksDeletion, f.Code.Has(LeavesWork), f.WaitsForCommand():
		return true
	}
	return f.Severity == Warning && f.Code.Has(LeavesWorkUnlessInfo)
}
