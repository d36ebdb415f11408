package run

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// reportFreeSpace records how the requested space could be freed, in steps that give up
// as little recoverability as possible. It produces no actions, and lists no steps if a
// critical finding blocks the plan.
func (r *runner) reportFreeSpace(j job, p *jobPlan) {
	if r.BytesToFree <= 0 {
		return
	}
	need := &record.Reclaim{Bytes: r.BytesToFree, Steps: []record.ReclaimStep{}, Retained: []record.RetainedGroup{}, Hints: pinHints(p.record.Findings)}
	p.record.Reclaim = need
	if need.Blocked = blockingReason(j, p); need.Blocked == "" {
		r.addFreeSpaceSteps(j, p, need)
	}
	if !need.Met {
		r.warnNeedNotMet(j, p, need)
	}
}

// blockingReason returns why nothing can be deleted under any policy, or "". An exceeded
// delete limit does not count: raising it is one of the steps.
func blockingReason(j job, p *jobPlan) string {
	for _, f := range p.record.Findings {
		if f.Severity == finding.Critical && f.Code != finding.PercentLimitExceeded {
			return f.Text
		}
	}
	switch {
	case p.blocked:
		return p.record.Findings[0].Text
	case j.info().Migrates:
		return fmt.Sprintf("on %s the log alone does not show what can be deleted", j.target.Platform)
	}
	return ""
}

func (r *runner) addFreeSpaceSteps(j job, p *jobPlan, need *record.Reclaim) {
	options := recovery.PlanSpace(p.snapshot.Inventories, j.request.Retention, r.BytesToFree)
	need.Blocked, need.Met = options.Blocked, options.Met
	others := r.otherPolicies(j, p)
	for _, step := range options.Steps {
		entry := r.freeSpaceStep(j, step, others)
		if step.Save > 0 {
			entry.Store = j.task.Store
			entry.Missing = append(r.storeProblems(j, p.snapshot), entry.Missing...)
		}
		need.Steps = append(need.Steps, entry)
	}
	if options.Blocked == "" {
		need.Retained = reusableExtents(p.snapshot)
	}
	for _, rest := range options.Retained {
		need.Retained = append(need.Retained, record.RetainedGroup{
			Reason: rest.Verdict.Reason, Explanation: rest.Verdict.Why, First: rest.First.String(), Last: rest.Last.String(),
			Segments: rest.Segments, Bytes: rest.Bytes, Hint: retainedHint(j.info(), rest),
		})
	}
}

// reusableExtents describes the empty extents that the queue manager keeps for reuse.
// Only the queue manager may delete them (see the IBM topic "RESET QMGR").
func reusableExtents(snap snapshot.Snapshot) []record.RetainedGroup {
	if len(snap.Reusable) == 0 {
		return []record.RetainedGroup{}
	}
	rest := record.RetainedGroup{
		Reason: recovery.Reuse.String(), Explanation: "holds no log data; the queue manager keeps it for reuse",
		First: snap.Reusable[0].Name, Last: snap.Reusable[len(snap.Reusable)-1].Name, Segments: len(snap.Reusable),
	}
	for _, e := range snap.Reusable {
		rest.Bytes += e.Bytes
	}
	if snap.Inventories[0].Remover != recovery.ByHousekeeper {
		rest.Hint = "run RESET QMGR TYPE(REDUCELOG) to have the queue manager delete them; mqhk never sends this command"
	}
	return []record.RetainedGroup{rest}
}

func (r *runner) freeSpaceStep(j job, step recovery.Step, others []otherPolicy) record.ReclaimStep {
	entry := record.ReclaimStep{
		Cost: step.Cost.String(), Explanation: describeCost(step.Cost),
		First: step.Segments[0].String(), Last: step.Segments[len(step.Segments)-1].String(),
		Segments: len(step.Segments), Save: step.Save, Bytes: step.Bytes, TotalBytes: step.Total, Enough: step.Enough,
		Instructions: stepInstructions(j, step.Rule), Outlook: outlookRecord(worstOutlook(step.Outlook)),
	}
	for _, other := range others {
		if count := other.countRetained(step.Segments); count > 0 {
			entry.Missing = append(entry.Missing, fmt.Sprintf("policy %s, which also applies to this target, retains %d of them", other.name, count))
		}
	}
	return entry
}

// worstOutlook returns the worst outlook of several queue managers, separately for each
// kind of recovery.
func worstOutlook(all []recovery.Outlook) recovery.Outlook {
	pick := func(get func(recovery.Outlook) recovery.Recovery) recovery.Recovery {
		found := get(all[0])
		for _, o := range all[1:] {
			if other := get(o); other.Readiness == recovery.ReadinessUnknown || found.Readiness != recovery.ReadinessUnknown && other.Readiness > found.Readiness {
				found = other
			}
		}
		return found
	}
	return recovery.Outlook{
		Restart:       pick(func(o recovery.Outlook) recovery.Recovery { return o.Restart }),
		Media:         pick(func(o recovery.Outlook) recovery.Recovery { return o.Media }),
		StartupDamage: pick(func(o recovery.Outlook) recovery.Recovery { return o.StartupDamage }),
	}
}

// storeProblems returns why segments cannot be archived first, or why that would free no
// space.
func (r *runner) storeProblems(j job, snap snapshot.Snapshot) []string {
	var missing []string
	for _, f := range r.storeFindings(j, r.Gate.LocalLogPath(j.target, snap.Directory)) {
		missing = append(missing, f.Text)
	}
	if r.Stores[j.task.Store].Kind == externalStore {
		missing = append(missing, fmt.Sprintf("store %s is external: the site must save them first", j.task.Store))
	}
	return missing
}

// otherPolicy holds the verdicts of another policy that constrains the target.
type otherPolicy struct {
	name      string
	deletable map[recovery.SegmentID]bool
}

func (r *runner) otherPolicies(j job, p *jobPlan) []otherPolicy {
	var list []otherPolicy
	for _, c := range r.constraintsFor(j)[1:] {
		other := otherPolicy{c.Policy, make(map[recovery.SegmentID]bool)}
		for _, manager := range recovery.Decide(p.snapshot.Inventories, c.Promise).Managers {
			for i, v := range manager.Verdicts {
				other.deletable[manager.Inventory.Segments[i].ID] = v.Kind.Deletes()
			}
		}
		list = append(list, other)
	}
	return list
}

func (o otherPolicy) countRetained(segments []recovery.SegmentID) int {
	count := 0
	for _, id := range segments {
		if !o.deletable[id] {
			count++
		}
	}
	return count
}

// warnNeedNotMet adds a warning, keeping the findings sorted by severity.
func (r *runner) warnNeedNotMet(j job, p *jobPlan, need *record.Reclaim) {
	text := fmt.Sprintf("%s: %d bytes were requested, but at most %d can be freed", j.target.Name, need.Bytes, totalBytes(need.Steps))
	if need.Blocked != "" {
		text = fmt.Sprintf("%s: %d bytes were requested, but nothing can be freed: %s", j.target.Name, need.Bytes, need.Blocked)
	}
	found := append(slices.Clone(p.record.Findings), finding.New(finding.SpaceGoalNotMet, "%s", text))
	slices.SortStableFunc(found, func(a, c finding.Finding) int { return int(c.Severity) - int(a.Severity) })
	p.record.Findings = found
}

// pinHints returns the findings that explain why a recovery point does not advance.
func pinHints(found []finding.Finding) []string {
	hints := []string{}
	for _, f := range found {
		if slices.Contains([]finding.Code{finding.PinnedByUnitOfWork, finding.PinnedByQueue, finding.NeverImaged, finding.ObjectDamaged}, f.Code) {
			hints = append(hints, f.Text)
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
func retainedHint(info platform.Info, rest recovery.Retained) string {
	switch reason := rest.Verdict.Reason; {
	case reason == string(finding.OnHold):
		return "see mqhk hold list, and lift the hold with mqhk hold lift ID"
	case reason == "not-archived" && rest.Needed:
		return "archive them and mark them as archived (mqhk run --apply with a " +
			"store); they are required for recovery, so they stay for now"
	case reason == "not-archived":
		return "archive them and mark them as archived (SET LOG ARCHIVED; mqhk run --apply " +
			"with a store does both); the queue manager then deletes or reuses them"
	case reason == "needed-restart", reason == "needed-unit-of-work":
		return info.RestartPointHint
	case reason == "needed-media", reason == "needed-published":
		return info.MediaPointHint
	case reason == "needed-replay":
		return "replay them on the backup queue manager, then run mqhk note replayed"
	case reason == string(finding.RemoteJournalBehind):
		return "bring the remote journal up to date"
	default:
		return ""
	}
}
