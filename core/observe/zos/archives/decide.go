package archives

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
)

// GenerationsSetting is the task setting that supplies Rules.Generations.
const GenerationsSetting = "page_set_generations"

// RulesFor returns the rules of a task. Without a recovery window, every strategy except
// aggressive also retains the log for one spare page set backup (see [Rules]).
func RulesFor(rule recovery.RetentionRule, generations int) Rules {
	hasWindow := rule.RecoveryWindow > 0
	return Rules{Generations: generations, Spare: rule.Strategy != recovery.Aggressive && !hasWindow, HasWindow: hasWindow}
}

// Operation is a way to remove an archive log from primary storage.
type Operation uint8

// Operations.
const (
	Delete  Operation = iota // delete the data set with the IDCAMS utility
	Migrate                  // move it to secondary storage with HMIGRATE of DFSMShsm, the z/OS storage manager
)

// OperationFor returns the operation that a strategy applies to unneeded archive
// logs.
func OperationFor(strategy recovery.Strategy) Operation {
	if strategy == recovery.FastStartup {
		return Migrate
	}
	return Delete
}

// Verdict reasons for data sets that no recovery needs but that must be kept.
const (
	ReasonNotCatalogued    recovery.Reason = "not-catalogued"
	ReasonTape             recovery.Reason = "on-tape"
	ReasonMigrated         recovery.Reason = "migrated"
	ReasonVolumesUnknown   recovery.Reason = "volumes-unknown"
	ReasonRetained         recovery.Reason = "retained"
	ReasonRetentionUnknown recovery.Reason = "retention-unknown"
)

// Decide assigns the verdict [recovery.Delete] to every data set that op may be applied
// to, even if op is Migrate. The archive plugin and the agent's deletion guard both use
// it.
//
// Every strategy retains the same data sets as the strategy "conservative", because the
// others rely on a store and mqhk has none for z/OS logs. A finding about one member's needs
// blocks only that member. The others' logs serve it only in the recovery of a structure, and
// a doubt about that is in [Facts.Blocking].
//
// MQ can write each archive log in two copies. [Facts.LimitToOneRun] restricts a run to one of
// the copies and applies rule.MaxDeletes.
func (f Facts) Decide(g *zos.Group, rule recovery.RetentionRule, op Operation) recovery.Decision {
	effective := rule
	effective.HasStore = false
	if effective.Strategy != recovery.NoStrategy {
		effective.Strategy = recovery.Conservative
	}
	// In the rule, Margin and KeepNewest count archive logs. recovery.Decide counts data
	// sets, and an archive log has one data set per copy.
	effective.Margin *= bsds.Copies
	effective.KeepNewest *= bsds.Copies
	// Applied later, by the caller and by checkMaxPercent.
	effective.MaxDeletes = 0
	effective.MaxPercent = 0

	decision := recovery.Decide(f.inventories(), effective)
	for logIndex, manager := range decision.Managers {
		for i, verdict := range manager.Verdicts {
			switch {
			case !verdict.Kind.Deletes():
			case f.Logs[logIndex].unconfigured:
				manager.Verdicts[i] = recovery.Verdict{Kind: recovery.Defer, Reason: recovery.Reason(finding.MemberMismatch),
					Explanation: `not needed for recovery; its member is missing from "members"`}
			case isSpare(manager.Verdicts, f.Logs[logIndex].DataSets[i].OtherCopy):
				// An odd number of active logs can make the count end between the copies of an archive log.
				// Both stay, or each new log could change which copy a run deletes; see [Facts.chooseCopy].
				manager.Verdicts[i] = manager.Verdicts[f.Logs[logIndex].DataSets[i].OtherCopy]
			default:
				manager.Verdicts[i] = f.Logs[logIndex].DataSets[i].restrict(verdict, op, g.Now.Time)
			}
		}
		if exceeded := checkMaxPercent(manager.Inventory, manager.Verdicts, rule); len(exceeded) > 0 {
			decision.Findings = append(exceeded, decision.Findings...)
			manager.Inventory.Findings = slices.Concat(manager.Inventory.Findings, exceeded)
			decision.Managers[logIndex] = recovery.Decide([]recovery.Inventory{manager.Inventory}, effective).Managers[0]
		}
		if len(f.Logs[logIndex].Extras) > 0 {
			f.Logs[logIndex].decideExtras(decision.Managers[logIndex], rule, op, g.Now.Time)
		}
	}
	decision.Rule = rule
	return decision
}

// isSpare reports whether the rule's Margin or KeepNewest keeps data set i, which may be -1.
func isSpare(verdicts []recovery.Verdict, i int) bool {
	return i >= 0 && (verdicts[i].Reason == recovery.ReasonMargin || verdicts[i].Reason == recovery.ReasonKeepNewest)
}

// checkMaxPercent returns a finding if more than rule.MaxPercent of the data sets are eligible
// for deletion. It must run after [DataSet.restrict]. Otherwise it would count data sets
// that are already migrated or have not expired; these remain run after run, so the limit
// would stay exceeded.
func checkMaxPercent(inv recovery.Inventory, verdicts []recovery.Verdict, rule recovery.RetentionRule) []finding.Finding {
	eligible := 0
	present := 0
	for i, verdict := range verdicts {
		if state := inv.Segments[i].State; state != recovery.Absent && !state.IsExtra() {
			present++
		}
		if verdict.Kind.Deletes() {
			eligible++
		}
	}
	if !rule.ExceedsMaxPercent(eligible, present) {
		return nil
	}
	return []finding.Finding{finding.New(finding.PercentLimitExceeded,
		"%s: %d of %d log data sets are eligible, more than max_percent = %d", inv.QueueManager, eligible, present, rule.MaxPercent).
		About(inv.QueueManager).WithMeasurement(float64(eligible), finding.Count)}
}

// blockingFindings returns the findings that block deletion.
func blockingFindings(lists ...[]finding.Finding) []finding.Finding {
	return slices.DeleteFunc(slices.Concat(lists...), func(f finding.Finding) bool { return !f.BlocksDeletion })
}

func (f Facts) inventories() []recovery.Inventory {
	list := make([]recovery.Inventory, len(f.Logs))
	for i := range f.Logs {
		list[i] = f.Logs[i].Inventory
	}
	return list
}

// restrict changes a verdict that would delete the data set into Keep if op must not be
// applied to it. now is the group's local time, or zero if that is unknown.
func (d *DataSet) restrict(verdict recovery.Verdict, op Operation, now time.Time) recovery.Verdict {
	// The other verdict that deletes requires a copy in a store first.
	if verdict.Kind != recovery.Delete {
		return recovery.Verdict{
			Kind:        recovery.Keep,
			Reason:      verdict.Reason,
			Explanation: "it must be saved first, and z/OS has no store for archive logs: " + verdict.Explanation,
		}
	}
	reason, detail := d.storageRestriction(op)
	if reason == "" && op == Delete {
		reason, detail = expirationRestriction(d.Expires, now)
	}
	if reason == "" {
		return verdict
	}
	return recovery.Verdict{Kind: recovery.Keep, Reason: reason, Explanation: "not needed for recovery; " + detail}
}

// storageRestriction explains why the data set's location rules out op. The
// results are empty if it does not.
func (d *DataSet) storageRestriction(op Operation) (reason recovery.Reason, detail string) {
	switch {
	case d.Entry == nil || d.Copy < 1: // Copy is 0 for the active logs and for a gap
		return ReasonNotCatalogued, "it has no catalog entry"
	case d.Migrated && op == Migrate:
		return ReasonMigrated, "DFSMShsm has already migrated it"
	case d.Migrated: // a migrated data set can be deleted, whatever its volumes are
	case d.Tape == idcams.Yes:
		return ReasonTape, "it is on tape, which the tape management system frees when it expires; a delete would only uncatalog it"
	case d.Tape != idcams.No:
		return ReasonVolumesUnknown, "its volumes are not known to be disks"
	}
	return "", ""
}

// expirationRestriction explains why the expiration date of a data set rules out its
// deletion; mqhk never overrides that date. The results are empty if deletion is allowed.
// A data set can be deleted on the day it expires.
func expirationRestriction(e idcams.Expiration, now time.Time) (reason recovery.Reason, detail string) {
	year, month, day := now.Date()
	switch {
	case !e.Known:
		return ReasonRetentionUnknown, "its expiration date is not known"
	case e.Never:
		return ReasonRetained, "it never expires (9999.999); delete it manually"
	case e.Day.IsZero(): // the data set has no expiration date
	case now.IsZero():
		return ReasonRetentionUnknown, "the system date is unknown, and it expires on " + e.Day.Format(time.DateOnly)
	case e.Day.After(time.Date(year, month, day, 0, 0, 0, 0, time.UTC)):
		return ReasonRetained, "it is retained until " + e.Day.Format(time.DateOnly)
	}
	return "", ""
}
