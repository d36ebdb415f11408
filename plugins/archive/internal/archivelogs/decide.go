package archivelogs

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// decide gives every data set its verdict. It applies the retention rules that the
// agent's deletion guard also applies, then selects the log copy to prune and applies the
// max_deletes limit.
func (p *planner) decide() {
	p.decision = p.facts.Decide(p.group, p.request.Retention, archives.OperationFor(p.request.Retention.Strategy), p.findings)
	p.logCopy = p.chooseCopy()
	for i := range p.decision.Managers {
		p.keepOtherCopy(i)
		p.applyLimit(i)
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

// chooseCopy returns the log copy to prune: the copy named by delete_copy, or else the
// copy with more eligible data sets, so that successive runs alternate. Copy 2 wins a
// tie. If no copy is configured and nothing is eligible, it returns 0.
func (p *planner) chooseCopy() int {
	// indexed by copy number
	var eligible [bsds.Copies + 1]int
	for logIndex := range p.decision.Managers {
		p.forEachEligible(logIndex, func(i int, _ *recovery.Verdict) { eligible[p.facts.Logs[logIndex].DataSets[i].Copy]++ })
	}
	switch configured := int(p.request.Config.Int(deleteCopySetting)); {
	case configured != 0:
		return configured
	case eligible[1] == 0 && eligible[2] == 0:
		return 0
	case eligible[1] > eligible[2]:
		return 1
	}
	return 2
}

// keepOtherCopy keeps the data sets of the copy that is not pruned in this run, so that a
// run never deletes both copies of an archive log.
func (p *planner) keepOtherCopy(logIndex int) {
	sets := p.facts.Logs[logIndex].DataSets
	p.forEachEligible(logIndex, func(i int, verdict *recovery.Verdict) {
		if sets[i].Copy != p.logCopy {
			*verdict = recovery.Verdict{Kind: recovery.Keep, Reason: reasonOtherCopy,
				Explanation: fmt.Sprintf("not needed for recovery; this run prunes only copy %d, so it is left for a later run", p.logCopy)}
		}
	})
}

// applyLimit holds back all but the oldest MaxDeletes eligible data sets of a member.
func (p *planner) applyLimit(logIndex int) {
	limit := p.request.Retention.MaxDeletes
	count := 0
	p.forEachEligible(logIndex, func(_ int, verdict *recovery.Verdict) {
		count++
		if limit > 0 && count > limit {
			*verdict = recovery.Verdict{Kind: recovery.Defer, Reason: string(finding.LimitReached), Explanation: fmt.Sprintf("not among the oldest %d", limit)}
		}
	})
	if limit > 0 && count > limit {
		p.decision.Findings = append(p.decision.Findings, finding.New(finding.LimitReached,
			"%s: %d data sets are eligible; this run is limited to the oldest %d", p.facts.Logs[logIndex].Member, count, limit).
			About(p.facts.Logs[logIndex].Member).WithMeasurement(float64(count), finding.Count))
	}
}

// finishVerdicts sets the final verdict and explanation of the remaining eligible data
// sets.
func (p *planner) finishVerdicts(logIndex int) {
	p.forEachEligible(logIndex, func(i int, verdict *recovery.Verdict) {
		switch {
		case p.migrates():
			*verdict = recovery.Verdict{Kind: recovery.Archive, Reason: reasonMigrate, Explanation: "not needed for recovery; fast-startup migrates it instead of deleting it"}
		case p.facts.Logs[logIndex].DataSets[i].Migrated:
			verdict.Explanation = "not needed for recovery; DFSMShsm deletes it without recalling it"
		default:
			verdict.Explanation = "not needed for recovery"
		}
	})
}

// actions returns the delete or migrate actions, member by member and oldest first. All
// of them concern the same log copy.
func (p *planner) actions() []sdk.Action {
	var actions []sdk.Action
	for logIndex, m := range p.decision.Managers {
		for i, verdict := range m.Verdicts {
			kind := sdk.KindDelete
			switch {
			case verdict.Kind == recovery.Archive && verdict.Reason == reasonMigrate:
				kind = sdk.KindArchive
			case verdict.Kind != recovery.Delete:
				continue
			}
			segment := m.Inventory.Segments[i]
			action := sdk.Action{
				ID: fmt.Sprintf("%s-%d", kind, len(actions)+1), QueueManager: segment.ID.QueueManager, Kind: kind,
				Object: segment.ID.Name, Segment: segment.ID, Fingerprint: segment.Fingerprint, Reason: verdict.Explanation,
			}
			if kind == sdk.KindArchive {
				action.Store = p.request.Store
			}
			if p.facts.Logs[logIndex].DataSets[i].Migrated {
				action.Items = []string{sdk.ItemMigrated}
			}
			actions = append(actions, action)
		}
	}
	return actions
}

// Verdict reasons that the plugin adds to those of package archives.
const (
	reasonOtherCopy = "other-copy"
	reasonMigrate   = "moved-not-deleted"
)

// keepReasons describes why unneeded data sets are kept, in report order.
var keepReasons = []struct{ reason, text string }{
	{archives.ReasonTape, "are on tape and left to the tape management system"},
	{archives.ReasonRetained, "are still under retention (RETPD, EXPDT)"},
	{archives.ReasonRetentionUnknown, "may be under retention (their expiration dates could not be checked)"},
	{archives.ReasonVolumesUnknown, "are on volumes that are not known to be disks"},
	{archives.ReasonNotCatalogued, "are not in the catalog"},
	{archives.ReasonMigrated, "are already migrated"},
	{reasonOtherCopy, "belong to the other log copy and are left for a later run"},
}

// keptFindings counts, by reason, the data sets that are kept although recovery does not
// need them.
func (p *planner) keptFindings() []finding.Finding {
	count := map[string]int{}
	bytes := map[string]int64{}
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
