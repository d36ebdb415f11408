package archivelogs

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// decide gives every data set its verdict. It applies the retention rules that the
// agent's deletion guard also applies, then selects the log copy to prune and applies the
// max_deletes limit.
func (p *planner) decide() {
	p.decision = p.facts.Decide(p.group, p.request.Retention, archives.OperationFor(p.request.Retention.Strategy))
	p.logCopy = p.facts.LimitToOneRun(&p.decision, int(p.request.Config.Int(deleteCopySetting)), p.request.Retention.MaxDeletes)
	for i := range p.decision.Managers {
		p.finishVerdicts(i)
	}
}

// forEachEligible calls fn for each data set of a log that is still eligible for deletion
// or migration. logIndex selects one member's log in both facts.Logs and decision.Managers.
func (p *planner) forEachEligible(logIndex int, fn func(i int, verdict *recovery.Verdict)) {
	verdicts := p.decision.Managers[logIndex].Verdicts
	for i := range verdicts {
		if verdicts[i].Kind.Deletes() {
			fn(i, &verdicts[i])
		}
	}
}

// finishVerdicts sets the final verdict and explanation of the remaining eligible data
// sets.
func (p *planner) finishVerdicts(logIndex int) {
	log := &p.facts.Logs[logIndex]
	p.forEachEligible(logIndex, func(i int, verdict *recovery.Verdict) {
		switch log.Inventory.Segments[i].State {
		case recovery.BSDSCopy:
			verdict.Explanation = "BSDS copy of an unneeded log"
		case recovery.Unlisted:
			verdict.Explanation = "older than every log in the BSDS"
		default:
			verdict.Explanation = "not needed for recovery"
		}
		switch {
		case p.migrates():
			verdict.Kind = recovery.Archive
			verdict.Reason = reasonMigrate
			verdict.Explanation += "; fast-startup migrates it instead of deleting it"
		case log.DataSet(i).Migrated:
			verdict.Explanation += "; DFSMShsm deletes it without recalling it"
		}
	})
}

// actions returns the delete or migrate actions. All of them concern the same log copy.
//
// The logs in the BSDS come first, by member and oldest first, each followed by its BSDS copy. Then
// come the unlisted logs and the copies without a log. There can be thousands of those, and meanwhile
// each offload drops the oldest entry of a full BSDS, which would change what was planned for it.
func (p *planner) actions() []sdk.Action {
	var actions []sdk.Action
	for logIndex, log := range p.facts.Logs {
		actions = p.appendActions(actions, logIndex, 0, len(log.DataSets))
	}
	for logIndex, log := range p.facts.Logs {
		actions = p.appendActions(actions, logIndex, len(log.DataSets), len(log.Inventory.Segments))
	}
	return actions
}

// appendActions adds the actions on the segments of one member, from index from up to index end.
//
// If a log and its BSDS copy are both removed, the action on the copy comes directly after the action
// on the log, so that the same job does both. The copies are at the end of the segments, so the index
// of such a copy may be outside the range. It gets no second action when its own range is added.
func (p *planner) appendActions(actions []sdk.Action, logIndex, from, end int) []sdk.Action {
	log := &p.facts.Logs[logIndex]
	verdicts := p.decision.Managers[logIndex].Verdicts
	isRemoved := func(i int) bool { return verdicts[i].Kind == recovery.Delete || verdicts[i].Reason == reasonMigrate }
	copyOf := map[int]int{}
	followsLog := map[int]bool{}
	for k, extra := range log.Extras {
		i := len(log.DataSets) + k
		if _, hasCopy := copyOf[extra.Parent]; extra.Parent >= 0 && !hasCopy && isRemoved(extra.Parent) && isRemoved(i) {
			copyOf[extra.Parent] = i
			followsLog[i] = true
		}
	}
	for i := from; i < end; i++ {
		if !isRemoved(i) || followsLog[i] {
			continue
		}
		action := p.newAction(logIndex, i, len(actions)+1)
		actions = append(actions, action)
		if k, ok := copyOf[i]; ok {
			bsdsCopy := p.newAction(logIndex, k, len(actions)+1)
			if action.Kind == sdk.KindDelete { // a migrated copy can still be read
				bsdsCopy.DependsOn = []string{action.ID}
			}
			actions = append(actions, bsdsCopy)
		}
	}
	return actions
}

// newAction returns the action on segment i, which has the given number in the plan.
func (p *planner) newAction(logIndex, i, number int) sdk.Action {
	log := &p.facts.Logs[logIndex]
	segment := log.Inventory.Segments[i]
	action := sdk.Action{
		Kind: sdk.KindDelete, QueueManager: log.Member, Object: segment.ID.Name,
		Segment: segment.ID, Fingerprint: segment.Fingerprint, Reason: p.decision.Managers[logIndex].Verdicts[i].Explanation,
	}
	if p.migrates() {
		action.Kind = sdk.KindArchive
		action.Store = p.request.Store
	}
	if log.DataSet(i).Migrated {
		action.Items = []string{sdk.ItemMigrated}
	}
	action.ID = fmt.Sprintf("%s-%d", action.Kind, number)
	return action
}

// reasonMigrate is the verdict reason that the plugin adds to those of package archives.
const reasonMigrate recovery.Reason = "moved-not-deleted"

// keepReasons describes why unneeded data sets are kept, in report order.
var keepReasons = []struct {
	reason recovery.Reason
	text   string
}{
	{archives.ReasonTape, "are on tape and left to the tape management system"},
	{archives.ReasonRetained, "are still under retention (RETPD, EXPDT)"},
	{archives.ReasonRetentionUnknown, "may be under retention (their expiration dates could not be checked)"},
	{archives.ReasonVolumesUnknown, "are on volumes that are not known to be disks"},
	{archives.ReasonNotCatalogued, "are not in the catalog"},
	{archives.ReasonMigrated, "are already migrated"},
	{archives.ReasonOtherCopy, "belong to the other log copy and are left for a later run"},
}

// keptFindings counts, by reason, the data sets that are kept although recovery does not
// need them.
func (p *planner) keptFindings() []finding.Finding {
	count := map[recovery.Reason]int{}
	bytes := map[recovery.Reason]int64{}
	for logIndex := range p.decision.Managers {
		m := &p.decision.Managers[logIndex]
		for i, verdict := range m.Verdicts {
			if verdict.Kind == recovery.Keep {
				count[verdict.Reason]++
				bytes[verdict.Reason] += m.Inventory.Segments[i].Bytes
			}
		}
	}
	var parts []string
	for _, keep := range keepReasons {
		if n := count[keep.reason]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d (%s) %s", n, humanize.Bytes(bytes[keep.reason]), keep.text))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return []finding.Finding{p.newFinding(finding.DeletionSkipped, "of the data sets not needed for recovery, %s", strings.Join(parts, ", "))}
}

// permission returns what the task does with unneeded archive logs, and whether it is allowed to.
func (p *planner) permission() (verb string, isAllowed bool) {
	if p.migrates() {
		return "migrate", slices.Contains(p.request.OptedIn, sdk.KindArchive)
	}
	return "delete", slices.Contains(p.request.OptedIn, sdk.KindDelete)
}

// neverPrunedFindings warns if the task is allowed to prune archive logs, but a member's archive
// parameters never let it. The members share one finding, because they usually share those.
func (p *planner) neverPrunedFindings() []finding.Finding {
	verb, isAllowed := p.permission()
	if !isAllowed {
		return nil
	}
	members := map[string][]string{} // by obstacle
	for i := range p.facts.Logs {
		log := &p.facts.Logs[i]
		if reason := p.whyNeverPruned(log); reason != "" {
			settings := log.Map.Member.Archive
			obstacle := fmt.Sprintf("with UNIT(%s) CATALOG(%s) ARCRETN(%s), they %s", settings["UNIT"], settings["CATALOG"], settings["ARCRETN"], reason)
			if p.group.Unrecognised.Has(zos.Archives) {
				obstacle = "they " + reason
			}
			members[obstacle] = append(members[obstacle], log.Member)
		}
	}
	var parts []string
	for _, obstacle := range slices.Sorted(maps.Keys(members)) {
		parts = append(parts, strings.Join(members[obstacle], ", ")+": "+obstacle)
	}
	if len(parts) == 0 {
		return nil
	}
	return []finding.Finding{p.newFinding(finding.DeletionSkipped, "the task can never %s the new archive logs of %s", verb, strings.Join(parts, "; and of ")).
		About("archive parameters").WithSeverity(finding.Warning).
		WithRemedy("Archive to disk with CATALOG(YES), and set ARCRETN to a few days more than your oldest page set backup needs (SET ARCHIVE, CSQ6ARVP). " +
			"If your storage management removes the archive logs, mqhk need not; see docs/reference/zos.md#delete-archive-logs.")}
}

// whyNeverPruned returns why no archive log that a member writes now will ever be pruned, or "".
// One copy on tape is usual, and no obstacle for the other.
func (p *planner) whyNeverPruned(log *archives.Log) string {
	if log.Map == nil || log.Map.Member.Status.Down() {
		return ""
	}
	obstacles := p.obstacles(log)
	if len(obstacles) == 0 || slices.Contains(obstacles, "") {
		return ""
	}
	return obstacles[len(obstacles)-1]
}

// obstacles returns, for each copy of a log, why its newest archive log will never be pruned, or "".
func (p *planner) obstacles(log *archives.Log) []string {
	var newest [bsds.Copies + 1]*archives.DataSet // by copy number
	for i := range log.DataSets {
		newest[log.DataSets[i].Copy] = &log.DataSets[i]
	}
	var reasons []string
	for _, dataSet := range newest[1:] {
		switch {
		case dataSet == nil:
		case log.Map.IsUncheckable(dataSet.Log):
			reasons = append(reasons, "are not catalogued")
		case dataSet.Tape == idcams.Yes && !dataSet.Migrated:
			reasons = append(reasons, "are on tape")
		case !p.migrates() && isRetainedForEver(dataSet):
			reasons = append(reasons, "are retained for ever")
		case !p.migrates() && !p.deletesUnlisted(log, dataSet) && p.outlastsBSDS(log, dataSet):
			reasons = append(reasons, "expire only after the BSDS has dropped them")
		default:
			reasons = append(reasons, "")
		}
	}
	return reasons
}

// maxRetention is the highest ARCRETN and IBM's default. Sites use it to mean "for ever".
const maxRetention = 9999 * day

func isRetainedForEver(dataSet *archives.DataSet) bool {
	return dataSet.Expires.Never || retentionOf(dataSet) >= maxRetention
}

// retentionOf returns the time from the creation of a data set to its expiration, or 0 if the
// catalog lacks one of the dates.
func retentionOf(dataSet *archives.DataSet) time.Duration {
	date, expires := logmap.Expires(dataSet.Entry)
	if !expires || dataSet.Entry.Creation.IsZero() {
		return 0
	}
	return date.Sub(dataSet.Entry.Creation)
}

// deletesUnlisted reports whether the task can still delete an archive log after the BSDS has dropped it.
func (p *planner) deletesUnlisted(log *archives.Log, dataSet *archives.DataSet) bool {
	return p.request.Retention.DeletesUnlisted && !archives.SharesPrefix(p.group, log.Member, dataSet.Log.DataSet)
}

// outlastsBSDS reports whether an archive log is retained for longer than the BSDS lists it.
func (p *planner) outlastsBSDS(log *archives.Log, dataSet *archives.DataSet) bool {
	retention := retentionOf(dataSet)
	inventory := log.Map.BSDS.Inventory(dataSet.Copy)
	capacity := log.Map.Member.ArchiveCapacity()
	isFull := capacity.Known && int64(inventory.Entries) >= capacity.Value
	if isFull && !inventory.Oldest.EndTime.IsZero() && retention >= inventory.Newest.EndTime.Sub(inventory.Oldest.EndTime)+day {
		return true
	}
	// The first logs of a new member give a poor forecast. With a retention of less than a year,
	// the warning can wait until the BSDS is full.
	const ratePeriod = 90 * day // long enough for a quiet member, and short enough to show a change
	lifetime, isLimited := logmap.ArchiveRateOf(log.Map.Member, p.group.Observed, ratePeriod).Lifetime()
	return isLimited && retention >= max(lifetime, 365*day)
}
