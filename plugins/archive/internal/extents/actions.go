package extents

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// actions returns the archive, mark-archived and delete actions. If mqhk is responsible
// for removing extents (recovery.ByHousekeeper), the actions delete them. If the queue
// manager removes them itself, the actions only archive them, which requires a store.
func (p planner) actions() []sdk.Action {
	builder := recoverypoint.ActionBuilder{
		Store:  p.request.Store,
		Object: func(id recovery.SegmentID) string { return mq.JoinPath(p.facts.Log.Directory, id.Name) },
	}
	switch {
	case p.manager.Inventory.Remover == recovery.ByHousekeeper:
		return builder.DeleteActions(p.manager)
	case p.request.Store != "":
		return p.archiveActions(builder)
	}
	return nil
}

// archiveActions plans the archiving of extents that the queue manager removes itself,
// oldest first.
//
// With LogManagement=Archive, the queue manager keeps an extent until it is marked as
// archived with the SET LOG command. Such an extent is archived and then marked, or only
// marked if it already has a verified copy. An extent that the queue manager is not
// waiting for, but that a backup, a hold or the retention rule needs, is only archived.
// SET LOG accepts extents in any order, so one failed copy does not block the others.
func (p planner) archiveActions(builder recoverypoint.ActionBuilder) []sdk.Action {
	storeOfCopy := p.verifiedCopies()
	for i, verdict := range p.manager.Verdicts {
		if verdict.Kind != recovery.Archive {
			continue
		}
		segment := p.manager.Inventory.Segments[i]
		const reason = "the queue manager keeps the extent until it is marked as archived"
		switch store, isCopied := storeOfCopy[segment.ID]; {
		// the queue manager is not waiting for this extent to be marked
		case !p.manager.ShouldNotify(i):
			builder.Add(sdk.KindArchive, segment, verdict.Explanation)
		case isCopied:
			builder.Add(sdk.KindMarkArchived, segment, fmt.Sprintf("already in store %s; %s", store, reason))
		default:
			archiveID := builder.Add(sdk.KindArchive, segment, verdict.Explanation)
			builder.Add(sdk.KindMarkArchived, segment, reason, archiveID)
		}
	}
	return builder.Actions
}

// verifiedCopies maps each extent that has a verified copy to the store of that copy.
// Only copies from the current incarnation of the log count: a queue manager that is
// deleted and created again starts a new incarnation and reuses the extent names. A copy
// of unknown incarnation is ignored, because archiving again is harmless.
func (p planner) verifiedCopies() map[recovery.SegmentID]string {
	found := make(map[recovery.SegmentID]string)
	for _, c := range p.manager.Inventory.Copies {
		if c.Verified && multi.SameLog(p.manager.Inventory.Incarnation, c.Incarnation, c.Segment.Name) == recovery.Same {
			found[c.Segment] = c.Store
		}
	}
	return found
}

// removerFindings returns a finding if the queue manager, not mqhk, removes extents. In
// that case it also returns those of missingStoreFindings and restoredFindings.
func (p planner) removerFindings() []finding.Finding {
	name := p.request.Target.Name
	log := p.facts.Log
	if p.manager.Inventory.Remover == recovery.ByHousekeeper || log.Type != multi.Linear && log.Type != multi.Replicated ||
		log.Type == multi.Linear && log.Management == "" {
		// mqhk removes the extents, the log is neither linear nor replicated, or the
		// LogManagement setting of a linear log is unknown.
		return nil
	}
	setting := "LogManagement=" + string(log.Management)
	condition := ""
	switch {
	case log.Type == multi.Replicated:
		setting = "the log is REPLICATED"
	case p.manager.Inventory.Remover == recovery.ByManagerOnceArchived:
		condition = " once they are superfluous and marked as archived"
	}
	found := []finding.Finding{finding.New(finding.DeletionSkipped,
		"%s: %s: the queue manager removes and reuses extents itself%s, regardless of the %s strategy", name, setting, condition, p.request.Retention.Strategy)}
	return slices.Concat(found, p.missingStoreFindings(name), p.restoredFindings(name))
}

// restoredFindings reports restored extents that are no longer needed. A queue manager that has
// removed an extent once may never look at it again, and mqhk deletes nothing from such a log.
// The finding names only extents that the queue manager itself is free to remove at any time.
func (p planner) restoredFindings(name string) []finding.Finding {
	log := p.facts.Log
	storeOfCopy := p.verifiedCopies()
	var restored []string // without a gap, so that an operator can delete them as a range
	var bytes int64
	for i, segment := range p.manager.Inventory.Segments {
		extent := segment.ID.Name
		isSuperfluous := mq.ExtentPrecedes(extent, log.Restart) && mq.ExtentPrecedes(extent, log.Media)
		isReleased := p.manager.Verdicts[i].Reason == recovery.ReasonManagerRemoves // no hold or setting keeps it
		if isSuperfluous && isReleased && storeOfCopy[segment.ID] != "" && p.facts.SeemsRestored(extent) {
			restored = append(restored, extent)
			bytes += segment.Bytes
		} else if len(restored) > 0 {
			break
		}
	}
	if len(restored) == 0 {
		return nil
	}
	names := restored[0]
	if len(restored) > 1 {
		names += " to " + restored[len(restored)-1]
	}
	// The step is in the message, because a short report shows only the remedy for the full disk.
	f := finding.ForTarget(name, finding.DeletionSkipped,
		"the queue manager no longer needs %s (%s), but may never remove such extents itself; as an exception, delete %s from %s by hand",
		humanize.Count(len(restored), "restored extent"), humanize.Bytes(bytes), names, log.Directory)
	return []finding.Finding{f.About(log.Directory).WithSeverity(finding.Warning).
		WithRemedy("Delete only those files; a store still has their copies. See docs/guides/backups.md#free-the-disk-after-the-recovery.")}
}

// missingStoreFindings reports extents that should be archived before the queue manager
// removes them, if the task has no store.
func (p planner) missingStoreFindings(name string) []finding.Finding {
	if p.request.Store != "" {
		return nil
	}
	// extents that the queue manager keeps until they are marked as archived
	waitingCount := 0
	var unprotected []recovery.SegmentID // needed by a backup or hold that the queue manager does not know of
	reason := ""
	for i, verdict := range p.manager.Verdicts {
		switch {
		case p.manager.ShouldNotify(i):
			waitingCount++
		case verdict.Kind == recovery.Archive:
			unprotected = append(unprotected, p.manager.Inventory.Segments[i].ID)
			reason = verdict.Explanation
		}
	}
	var found []finding.Finding
	if len(unprotected) > 0 {
		extents := humanize.Count(len(unprotected), terms.Segment) + ", " + unprotected[0].Name
		if len(unprotected) > 1 {
			extents += " to " + unprotected[len(unprotected)-1].Name
		}
		found = append(found, finding.New(finding.SegmentAtRisk, "%s: %s: %s; no copy is made because the task has no store", name, extents, reason).
			WithRemedy("Give the task a store with the edit below. With LogManagement=Automatic or Native HA, also follow docs/reference/recovery-window.md#notes-with-automatic-log-management. "+
				"If you do not need this log, lift its hold (mqhk hold lift) or end its note (mqhk note end).").WithEdit(finding.AnyStore).WithSeverity(finding.Critical))
	}
	if waitingCount > 0 {
		f := finding.New(finding.StoreUnusable,
			"%s: the queue manager is waiting for %d of its extents to be archived, but the task "+
				"has no store; mqhk will not archive them until one is configured", name, waitingCount).WithEdit(finding.AnyStore)
		if p.isArchivedBySite() {
			f = f.WithSeverity(finding.Info).WithRemedy("No action needed, if your own job archives the extents.")
		}
		found = append(found, f)
	}
	return found
}

// maxArchiveWait allows for a nightly job that starts late.
const maxArchiveWait = 26 * time.Hour

// isArchivedBySite reports whether something else archives the extents: the first of the log no
// longer waits, and none has waited for long.
func (p planner) isArchivedBySite() bool {
	oldest := p.facts.Log.OldestUnarchived
	return oldest != mq.ExtentName(0) && p.wasWrittenWithin(oldest, maxArchiveWait)
}
