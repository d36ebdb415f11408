package monitor

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
)

// causeRule says that a finding explains others on the same target.
type causeRule struct {
	cause   finding.Code
	effects []finding.Code
	applies func(cause, effect finding.Finding) bool
}

type codes = []finding.Code

// missingData are the findings of a z/OS target that does not say who its members are.
var missingData = codes{finding.NoResponse, finding.ResponseInvalid, finding.NotChecked, finding.RecoveryPointMissing, finding.BackupUnusable, finding.TaskFailed}

// causeRules lists an effect only if the cause's remedy is the next step for it too. An outage,
// such as a stopped queue manager or a full log, is never the effect of another code, because
// it must raise its own alarm. A cause comes before the rules of its effects.
var causeRules = []causeRule{
	{finding.NoResponse, missingData, membersUnknown},
	{finding.ResponseInvalid, missingData, membersUnknown},
	{finding.QueueManagerNotRunning, codes{finding.NotChecked, finding.ResponseInvalid, finding.BackupIncomplete}, warningOfSameManager},
	{finding.QueueManagerNotRunning, codes{finding.NoBackupMember}, sameMember},
	{finding.RecoveryPointMissing, codes{finding.NotChecked, finding.ResponseInvalid, finding.BackupIncomplete}, warningWithoutAuthority},
	{finding.RecoveryPointUncertain, codes{finding.NotChecked, finding.ResponseInvalid, finding.BackupIncomplete}, warningWithoutAuthority},

	{finding.StructureFailed, codes{finding.StructureFailed}, sameOrPart},
	{finding.StructureFailed, codes{finding.StructureError, finding.BackupUnusable, finding.BackupBlocked, finding.BackupFailed, finding.BackupLate, finding.ActionFailed}, sameObject},
	{finding.DataSetFull, codes{finding.ExpansionFailed}, sameStep},
	{finding.DataSetFull, codes{finding.StructureError, finding.DataSetExpanded}, warningOfSameObject},
	{finding.ExpansionFailed, codes{finding.StructureError, finding.DataSetCapacityLow}, warningOfSameObject},
	{finding.StructureError, codes{finding.StructureError}, messageOfSameStructure},
	{finding.BackupStuck, codes{finding.ActionFailed, finding.BackupUnusable, finding.BackupLate}, sameObject},
	{finding.NoBackupMember, codes{finding.BackupBlocked, finding.BackupLate}, aboutStructure},
	{finding.ActionFailed, codes{finding.BackupUnusable}, warningOfSameObject},
	{finding.ActionFailed, codes{finding.ActionFailed}, lessSevere}, // the actions that were skipped

	{finding.StoreUnreadable, codes{finding.StoreUnreadable}, sameStep},
	{finding.StoreUnusable, codes{finding.StoreUnusable}, warningOfSameObject}, // that of a later dry run
	{finding.StoreUnusable, codes{finding.DiskFilling}, diskOfStore},
	{finding.SegmentMissing, codes{finding.GuaranteeViolated}, always},
	{finding.SegmentMissing, codes{finding.LogGap}, sameOrPart},
	{finding.SegmentMissing, codes{finding.SegmentAtRisk}, sameMember},
	{finding.SegmentUnreadable, codes{finding.GuaranteeViolated}, always},
	{finding.RestoreRequired, codes{finding.GuaranteeViolated}, always},
	{finding.ObjectDamaged, codes{finding.BackupIncomplete}, always},
	{finding.RecoveryPointInvalid, codes{finding.RecoveryPointInvalid}, sameStep},
	{finding.RecoveryPointWentBack, codes{finding.RecoveryPointWentBack}, sameStep},
	{finding.LogFull, codes{finding.RestartPointNotMoving, finding.LogFilling, finding.MediaPointNotMoving, finding.RecoveryPointPinned}, activeLogFull},
	{finding.RestartPointNotMoving, codes{finding.LogFilling, finding.MediaPointNotMoving, finding.RecoveryPointPinned}, sameObject},
	{finding.DiskFilling, codes{finding.ImagesNotRecorded}, keptLogTakesRoom},
	{finding.ImagesNotRecorded, codes{finding.MediaPointNotMoving, finding.RecoveryPointPinned}, sameStep},
	{finding.MediaPointNotMoving, codes{finding.RecoveryPointPinned}, sameObject},
	{finding.LogFilling, codes{finding.LogFilling}, sameStep},
}

func always(_, _ finding.Finding) bool { return true }

func activeLogFull(cause, _ finding.Finding) bool { return cause.Object == finding.ActiveLog }

func keptLogTakesRoom(cause, effect finding.Finding) bool {
	return cause.Object == finding.HoldsAndNotes && !effect.WaitsForUnit()
}

func warningWithoutAuthority(cause, effect finding.Finding) bool {
	return cause.Object == finding.Authority && effect.Severity < finding.Critical
}

func diskOfStore(cause, effect finding.Finding) bool {
	return effect.Subject() == disk.Disk{}.As(disk.Store(cause.Object)).Subject()
}

func aboutStructure(_, effect finding.Finding) bool { return effect.Object != finding.PageSets }

func lessSevere(cause, effect finding.Finding) bool { return effect.Severity < cause.Severity }

func sameObject(cause, effect finding.Finding) bool { return cause.Object == effect.Object }

func sameMember(cause, effect finding.Finding) bool {
	return cause.Object != "" && sameObject(cause, effect)
}

// sameOrPart also accepts a part of the cause's object, such as a data set of a structure.
func sameOrPart(cause, effect finding.Finding) bool {
	return cause.Object == "" || strings.HasPrefix(effect.Object+"/", cause.Object+"/")
}

func sameStep(cause, effect finding.Finding) bool {
	return sameObject(cause, effect) && cause.Remedy == effect.Remedy
}

func warningOfSameObject(cause, effect finding.Finding) bool {
	return effect.Severity < finding.Critical && sameObject(cause, effect)
}

// warningOfSameManager also accepts the data sets of a member, whose object is STRUCTURE/OWNER.
func warningOfSameManager(cause, effect finding.Finding) bool {
	isOwner := cause.Object != "" && strings.HasSuffix(effect.Object, "/"+cause.Object)
	return effect.Severity < finding.Critical && (isOwner || sameObject(cause, effect))
}

// messageOfSameStructure accepts the console messages about a structure, which each member
// repeats. A structure that is filling has a measurement, and is a problem of its own.
func messageOfSameStructure(cause, effect finding.Finding) bool {
	if effect.Measurement.Unit != "" {
		return false
	}
	isAboutConnection := strings.HasPrefix(cause.Object, effect.Object+"/")
	return sameStep(cause, effect) || isAboutConnection && lessSevere(cause, effect)
}

func membersUnknown(cause, effect finding.Finding) bool {
	if cause.Object != finding.GroupMembers {
		return false
	}
	switch effect.Code {
	case finding.TaskFailed:
		return effect.Object == watchObject
	case finding.BackupUnusable: // that of a member or structure has another reason
		return effect.Object == ""
	}
	return true
}

func explains(cause, effect finding.Finding) bool {
	return slices.ContainsFunc(causeRules, func(r causeRule) bool {
		return r.cause == cause.Code && slices.Contains(r.effects, effect.Code) && r.applies(cause, effect)
	})
}

// causeOrder is lower for a cause than for its effects, and len(causeRules) if f explains nothing.
func causeOrder(f finding.Finding) int {
	if f.Object == finding.GroupMembers {
		return -1
	}
	for i, r := range causeRules {
		if r.cause == f.Code {
			return i
		}
	}
	return len(causeRules)
}

// GroupByCause divides the findings of one target into problems, worst first. A problem begins
// with its cause, followed by the copies that other tasks have reported, and by its effects
// and theirs. Every item is in exactly one problem, and none is more severe than its cause.
func GroupByCause[T any](items []T, findingOf func(T) finding.Finding) [][]T {
	type candidate struct {
		finding.Finding
		index, order int
	}
	candidates := make([]candidate, len(items))
	for i, item := range items {
		f := findingOf(item)
		candidates[i] = candidate{f, i, causeOrder(f)}
	}
	// Of two findings that explain each other, the one with the more detailed remedy leads.
	slices.SortStableFunc(candidates, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(a.order, b.order), cmp.Compare(len(b.Remedy), len(a.Remedy)))
	})

	type problem struct {
		cause candidate
		items []T
	}
	var problems []*problem
	var causes []finding.Finding
	byCopy := map[finding.Finding]*problem{}
	for _, c := range candidates {
		key := copyKey(c.Finding)
		p, isCopy := byCopy[key]
		for i := 0; p == nil && i < len(causes); i++ {
			if explains(causes[i], c.Finding) {
				p = byCopy[copyKey(causes[i])]
			}
		}
		if p == nil {
			p = &problem{cause: c}
			problems = append(problems, p)
		}
		if !isCopy && c.order < len(causeRules) {
			causes = append(causes, c.Finding)
		}
		p.items = append(p.items, items[c.index])
		byCopy[key] = p
	}

	slices.SortFunc(problems, func(a, b *problem) int {
		return cmp.Or(CompareFindings(a.cause.Finding, b.cause.Finding), cmp.Compare(a.cause.index, b.cause.index))
	})
	groups := make([][]T, len(problems))
	for i, p := range problems {
		groups[i] = p.items
	}
	return groups
}

// copyKey is equal for the copies of a finding that several tasks report.
func copyKey(f finding.Finding) finding.Finding {
	key := finding.Finding{Code: f.Code, Object: f.Object, Message: f.Message}
	if f.Code == finding.TaskFailed { // its object is the task
		key.Object = ""
	}
	return key
}
