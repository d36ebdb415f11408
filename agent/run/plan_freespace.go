package run

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// reportFreeSpace answers "mqhk plan --need SIZE" with steps that each relax the policy
// further. It adds no actions.
func (r *runner) reportFreeSpace(j job, planned *jobPlan) {
	rec := &planned.record
	managesLog := len(rec.Segments) > 0 || j.task.Allow.Has(policies.Capability{Kind: policies.AllowDelete})
	if r.BytesToFree <= 0 || !managesLog {
		return
	}
	var space recovery.SpacePlan
	// Raising an exceeded limit is one of the steps. Relaxing this task frees nothing that another keeps.
	isObstacle := func(f finding.Finding) bool {
		return f.BlocksDeletion && f.Code != finding.PercentLimitExceeded || f.Code == finding.OtherPolicyKeeps
	}
	switch i := slices.IndexFunc(rec.Findings, isObstacle); {
	case i >= 0 || planned.blocked:
		space.Blocked = rec.Findings[max(i, 0)].Message
	case j.onZOS():
		space.Blocked = "on z/OS the log alone does not show what can be deleted"
	default:
		space = recovery.PlanSpace(planned.snapshot.Inventories, j.request.Retention, r.BytesToFree)
	}
	rec.Reclaim = &record.Reclaim{Bytes: r.BytesToFree, Blocked: space.Blocked, Met: space.Met}
	var total int64
	for _, step := range space.Steps {
		rec.Reclaim.Steps, total = append(rec.Reclaim.Steps, r.freeSpaceStep(j, planned.snapshot, step)), step.Total
	}
	for _, retained := range space.Retained {
		rec.Reclaim.Retained = append(rec.Reclaim.Retained, record.RetainedGroup{
			Reason: retained.Verdict.Reason, Explanation: retained.Verdict.Explanation, First: retained.First.String(), Last: retained.Last.String(),
			Segments: retained.Segments, Bytes: retained.Bytes,
		})
	}
	if !space.Met {
		rec.Findings = append(rec.Findings, finding.ForTarget(rec.Name, finding.SpaceGoalNotMet, "%s was requested, but at most %s can be freed",
			humanize.Bytes(r.BytesToFree), humanize.Bytes(total)).WithMeasurement(float64(total), finding.Bytes))
	}
}

func (r *runner) freeSpaceStep(j job, snap snapshot.Snapshot, step recovery.Step) record.ReclaimStep {
	entry := record.ReclaimStep{
		Cost: step.Cost.String(), Explanation: costExplanations[step.Cost], Settings: changedSettings(j.request.Retention, step.Rule),
		First: step.Segments[0].String(), Last: step.Segments[len(step.Segments)-1].String(),
		Segments: len(step.Segments), SegmentsToArchive: step.ToArchive, SegmentsToDelete: step.SegmentsToReachGoal,
		Bytes: step.Bytes, TotalBytes: step.Total, Readiness: worstReadiness(step.Recoverability),
	}
	if step.ToArchive > 0 {
		entry.Store = j.task.Store
		for _, f := range r.storeFindings(j, r.Gate.LocalLogPath(j.target, snap.Directory)) {
			entry.Prerequisites = append(entry.Prerequisites, f.Message)
		}
		if r.Stores[entry.Store].Kind == externalStore {
			entry.Prerequisites = append(entry.Prerequisites, "store "+entry.Store+" is external: the site must save them first")
		}
	}
	for _, c := range r.constraintsFor(j)[1:] { // the first is the job's own
		guard := recovery.GuardFor(snap.Decide(c.retention()))
		if slices.ContainsFunc(step.Segments, func(id recovery.SegmentID) bool {
			segment, _ := snap.Segment(id)
			return guard.AllowOnceArchived(id, segment.Fingerprint) != nil
		}) {
			entry.Prerequisites = append(entry.Prerequisites, "policy "+c.Policy+", which also applies to this target, retains some of them")
		}
	}
	return entry
}

var costExplanations = map[recovery.Cost]string{
	recovery.CostNothing:    "eligible for deletion under the current policy",
	recovery.CostLimits:     "retained only by the policy's limits, which protect against wrong recovery points; check those first",
	recovery.CostMinAge:     "not required by the recovery guarantee; retained only by min_age",
	recovery.CostKeepNewest: "not required by the recovery guarantee; retained only by keep_newest",
	recovery.CostMargin:     "not required by the recovery guarantee; retained only by margin",
	recovery.CostUnsaved: "not required for recovery, but they or older segments were never saved, so archive them first. " +
		"Without a copy, a data backup that was not noted can no longer be rolled forward",
	recovery.CostMediaRecovery: "required for media recovery but not for a restart: archive them first, and restore them before a media recovery",
	recovery.CostRestart:       "required for a restart: archive them first, and restore them before starting the queue manager again",
}

// changedSettings lists, in policy syntax, the settings that differ between two rules.
func changedSettings(from, to recovery.RetentionRule) []string {
	var changes []string
	add := func(differs bool, format string, args ...any) {
		if differs {
			changes = append(changes, fmt.Sprintf(format, args...))
		}
	}
	add(from.Strategy != to.Strategy, "strategy = %q", to.Strategy)
	add(from.MaxDeletes != to.MaxDeletes, "no max_deletes limit")
	add(from.MaxPercent != to.MaxPercent, "no max_percent limit")
	add(from.MinAge != to.MinAge, "min_age = \"0s\"")
	add(from.KeepNewest != to.KeepNewest, "keep_newest = %d", to.KeepNewest)
	add(from.Margin != to.Margin, "margin = %d", to.Margin)
	add(from.Unsaved != to.Unsaved, "unsaved = %q", to.Unsaved)
	return changes
}
