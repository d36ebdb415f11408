package run

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// This file builds the report for "mqhk plan --need SIZE", which is stored as a
// record.Reclaim. The report is a list of steps. Each step relaxes the policy further,
// names the segments that could then be deleted, and states its cost: the protection that
// is given up. For example, one step deletes what the policy already allows, and a later
// one sets min_age to zero.

// reportFreeSpace records how the requested space could be freed, in steps that give up
// as little recoverability as possible. It produces no actions, and lists no steps if a
// critical finding blocks the plan.
func (r *runner) reportFreeSpace(j job, planned *jobPlan) {
	if r.BytesToFree <= 0 {
		return
	}
	if len(planned.record.Segments) == 0 && !j.task.Allow.Has(policies.Capability{Kind: policies.AllowDelete}) {
		return // the task does not manage the log, so it can neither free space nor block that
	}
	reclaim := &record.Reclaim{Bytes: r.BytesToFree, Steps: []record.ReclaimStep{}, Retained: []record.RetainedGroup{}, Hints: recoveryPointHints(planned.record.Findings)}
	planned.record.Reclaim = reclaim
	if reclaim.Blocked = blockingReason(j, planned); reclaim.Blocked == "" {
		r.addFreeSpaceSteps(j, planned, reclaim)
	}
	if !reclaim.Met {
		r.warnSpaceGoalNotMet(j, planned, reclaim)
	}
}

// blockingReason returns why nothing can be deleted under any policy, or "". An exceeded
// delete limit is not such a reason, because raising the limit is one of the steps.
func blockingReason(j job, planned *jobPlan) string {
	for _, f := range planned.record.Findings {
		if f.BlocksDeletion && f.Code != finding.PercentLimitExceeded {
			return f.Message
		}
	}
	switch {
	case planned.blocked:
		return planned.record.Findings[0].Message
	case j.onZOS(): // z/OS, where the system's storage manager archives the logs
		return fmt.Sprintf("on %s the log alone does not show what can be deleted", j.target.Platform.DisplayName())
	}
	return ""
}

// addFreeSpaceSteps adds to reclaim the steps that free space, and the segments that no
// step frees.
func (r *runner) addFreeSpaceSteps(j job, planned *jobPlan, reclaim *record.Reclaim) {
	spacePlan := recovery.PlanSpace(planned.snapshot.Inventories, j.request.Retention, r.BytesToFree)
	reclaim.Blocked, reclaim.Met = spacePlan.Blocked, spacePlan.Met
	others := r.otherPolicies(j, planned)
	for _, step := range spacePlan.Steps {
		entry := r.freeSpaceStep(j, step, others)
		if step.ToArchive > 0 {
			entry.Store = j.task.Store
			entry.Missing = append(r.storeProblems(j, planned.snapshot), entry.Missing...)
		}
		reclaim.Steps = append(reclaim.Steps, entry)
	}
	if spacePlan.Blocked == "" {
		reclaim.Retained = reusableExtents(planned.snapshot)
	}
	for _, retained := range spacePlan.Retained {
		reclaim.Retained = append(reclaim.Retained, record.RetainedGroup{
			Reason: retained.Verdict.Reason, Explanation: retained.Verdict.Why, First: retained.First.String(), Last: retained.Last.String(),
			Segments: retained.Segments, Bytes: retained.Bytes, Hint: retainedHint(j.target.Platform, retained),
		})
	}
}

// reusableExtents describes the empty extents that the queue manager keeps for reuse.
// Only the queue manager may delete them (see the IBM topic "RESET QMGR").
func reusableExtents(snap snapshot.Snapshot) []record.RetainedGroup {
	if len(snap.Reusable) == 0 {
		return []record.RetainedGroup{}
	}
	group := record.RetainedGroup{
		Reason: recovery.Reuse.String(), Explanation: "holds no log data; the queue manager keeps it for reuse",
		First: snap.Reusable[0].Name, Last: snap.Reusable[len(snap.Reusable)-1].Name, Segments: len(snap.Reusable),
	}
	for _, e := range snap.Reusable {
		group.Bytes += e.Bytes
	}
	// The hint applies only if the queue manager, not mqhk, removes extents.
	if snap.Inventories[0].Remover != recovery.ByHousekeeper {
		group.Hint = "run RESET QMGR TYPE(REDUCELOG) to have the queue manager delete them; mqhk never sends this command"
	}
	return []record.RetainedGroup{group}
}

// freeSpaceStep returns the record of one step. If other policies retain some of the
// step's segments, it says so in the record's Missing field, which lists unmet
// preconditions.
func (r *runner) freeSpaceStep(j job, step recovery.Step, others []otherPolicy) record.ReclaimStep {
	entry := record.ReclaimStep{
		Cost: step.Cost.String(), Explanation: describeCost(step.Cost),
		First: step.Segments[0].String(), Last: step.Segments[len(step.Segments)-1].String(),
		Segments: len(step.Segments), Save: step.ToArchive, Bytes: step.Bytes, TotalBytes: step.Total, SegmentsToDelete: step.SegmentsToReachGoal,
		Instructions: stepInstructions(j, step.Rule), Readiness: outlookRecord(worstOutlook(step.Outlook)),
	}
	for _, other := range others {
		if count := other.countRetained(step.Segments); count > 0 {
			entry.Missing = append(entry.Missing, fmt.Sprintf("policy %s, which also applies to this target, retains %d of them", other.name, count))
		}
	}
	return entry
}

// storeProblems returns why segments cannot be archived first, or why that would free no
// space.
func (r *runner) storeProblems(j job, snap snapshot.Snapshot) []string {
	var problems []string
	for _, f := range r.storeFindings(j, r.Gate.LocalLogPath(j.target, snap.Directory)) {
		problems = append(problems, f.Message)
	}
	if r.Stores[j.task.Store].Kind == externalStore {
		problems = append(problems, fmt.Sprintf("store %s is external: the site must save them first", j.task.Store))
	}
	return problems
}

// otherPolicy holds the verdicts of another policy that constrains the target.
type otherPolicy struct {
	name      string
	deletable map[recovery.SegmentID]bool
}

// otherPolicies returns the verdicts of the other tasks that delete on the job's target.
func (r *runner) otherPolicies(j job, planned *jobPlan) []otherPolicy {
	var list []otherPolicy
	for _, c := range r.constraintsFor(j)[1:] { // the first constraint is the job's own
		other := otherPolicy{c.Policy, make(map[recovery.SegmentID]bool)}
		for _, manager := range recovery.Decide(planned.snapshot.Inventories, c.Rule).Managers {
			for i, v := range manager.Verdicts {
				other.deletable[manager.Inventory.Segments[i].ID] = v.Kind.Deletes()
			}
		}
		list = append(list, other)
	}
	return list
}

// countRetained returns how many of the segments the policy does not allow to be deleted.
func (o otherPolicy) countRetained(segments []recovery.SegmentID) int {
	count := 0
	for _, id := range segments {
		if !o.deletable[id] {
			count++
		}
	}
	return count
}

// warnSpaceGoalNotMet adds a warning, keeping the findings sorted by severity.
func (r *runner) warnSpaceGoalNotMet(j job, planned *jobPlan, reclaim *record.Reclaim) {
	text := fmt.Sprintf("%s: %s was requested, but at most %s can be freed", j.target.Name, humanize.Bytes(reclaim.Bytes), humanize.Bytes(totalBytes(reclaim.Steps)))
	if reclaim.Blocked != "" {
		text = fmt.Sprintf("%s: %s was requested, but nothing can be freed: %s", j.target.Name, humanize.Bytes(reclaim.Bytes), reclaim.Blocked)
	}
	findings := append(slices.Clone(planned.record.Findings), finding.New(finding.SpaceGoalNotMet, "%s", text))
	slices.SortStableFunc(findings, func(a, b finding.Finding) int { return int(b.Severity) - int(a.Severity) })
	planned.record.Findings = findings
}

// recoveryPointHints returns the texts of the findings that explain why a recovery point
// does not advance.
func recoveryPointHints(findings []finding.Finding) []string {
	hints := []string{}
	for _, f := range findings {
		if slices.Contains([]finding.Code{finding.RecoveryPointPinned, finding.ObjectDamaged}, f.Code) {
			hints = append(hints, f.Message)
		}
	}
	return hints
}

// totalBytes returns the space that all steps together free.
func totalBytes(steps []record.ReclaimStep) int64 {
	if len(steps) == 0 {
		return 0
	}
	return steps[len(steps)-1].TotalBytes
}

// describeCost explains what a step gives up.
func describeCost(cost recovery.Cost) string {
	switch cost {
	case recovery.CostNothing:
		return "eligible for deletion under the current policy"
	case recovery.CostStrategy:
		return "the policy's strategy is report-only on this platform; conservative can be applied"
	case recovery.CostLimits:
		return "retained only by the policy's limits; first check that the recovery " +
			"points are correct, because the limits protect against wrong ones"
	case recovery.CostMinAge:
		return "not required by the recovery guarantee; retained only by min_age"
	case recovery.CostKeepNewest:
		return "not required by the recovery guarantee; retained only by keep_newest"
	case recovery.CostMargin:
		return "not required by the recovery guarantee; retained only by margin"
	case recovery.CostUnsaved:
		return "not required for recovery, but they or older segments were never saved, so " +
			"archive them first. Without a copy (unsaved = \"delete\") their contents are " +
			"lost, and a data backup that was not noted can no longer be rolled forward"
	case recovery.CostMediaRecovery:
		return "required for media recovery but not for a restart: archive " +
			"them first, and restore them before a media recovery"
	case recovery.CostRestart:
		return "required for a restart: archive them first, and restore them before starting the queue manager again"
	default:
		return ""
	}
}

// stepInstructions returns the policy change and the command that perform a step.
func stepInstructions(j job, rule recovery.RetentionRule) string {
	changes := strings.Join(changedSettings(j.request.Retention, rule), ", ")
	switch {
	case changes == "":
		return fmt.Sprintf("mqhk run --policy %s --target %s --apply", j.policy.Name, j.target)
	case j.policy.Bundled:
		return fmt.Sprintf("set %s in task %q of a copy of the bundled policy (mqhk policy show "+
			"--source %s); then mqhk run --policy ./COPY.hcl --target %s --apply",
			changes, j.task.Name, j.policy.Name, j.target)
	case j.policy.Extends != "":
		return fmt.Sprintf("replace policy %s with a copy of the policy it extends (mqhk policy show --source %s) "+
			"and set %s in task %q; then mqhk run --policy %s --target %s --apply",
			j.policy.Name, j.policy.Extends, changes, j.task.Name, j.policy.Name, j.target)
	default:
		return fmt.Sprintf("set %s in task %q of policy %s; then mqhk run --policy %s --target %s --apply",
			changes, j.task.Name, j.policy.Name, j.policy.Name, j.target)
	}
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

// retainedHint suggests what an operator can do about segments that no step frees, or
// returns "".
func retainedHint(p mq.Platform, retained recovery.Retained) string {
	switch reason := retained.Verdict.Reason; {
	case reason == string(finding.OnHold):
		return "see mqhk hold list, and lift the hold with mqhk hold lift ID"
	case reason == "not-archived" && retained.Needed:
		return "archive them and mark them as archived (mqhk run --apply with a " +
			"store); they are required for recovery, so they stay for now"
	case reason == "not-archived":
		return "archive them and mark them as archived (SET LOG ARCHIVED; mqhk run --apply " +
			"with a store does both); the queue manager then deletes or reuses them"
	case reason == "needed-restart", reason == "needed-unit-of-work":
		return restartPointHints[p]
	case reason == "needed-media", reason == "needed-published":
		return mediaPointHints[p]
	case reason == "needed-replay":
		return "replay them on the backup queue manager, then run mqhk note replayed"
	case reason == string(finding.RemoteJournalBehind):
		return "bring the remote journal up to date"
	default:
		return ""
	}
}

// How an operator advances the restart point and the media recovery point.
var (
	restartPointHints = map[mq.Platform]string{
		mq.IBMi: "find the unit of work that pins the restart point (WRKMQMTRN) and end it",
		mq.Multiplatforms: "find the unit of work that pins the restart point " +
			"(DISPLAY CONN(*) TYPE(CONN) UOWLOG UOWLOGDA UOWLOGTI, dspmqtrn -a) and end it",
	}
	mediaPointHints = map[mq.Platform]string{
		mq.IBMi: "record media images (RCDMQMIMG) to advance the media recovery point; this first needs free space for the journal",
		mq.Multiplatforms: "find the object that pins the media recovery point (DISPLAY QSTATUS(*) MEDIALOG) " +
			"and record its media image (rcdmqimg); this first needs free space in the log",
	}
)
