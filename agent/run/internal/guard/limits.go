package guard

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Tally counts what the tasks of one run have removed from a target, because max_deletes and
// max_percent limit them all together. Each member of a queue-sharing group has its own count.
// The zero value is that of a run that has removed nothing.
//
// A copy of the BSDS counts for neither limit. An unlisted log does not count for max_percent: a
// thousand of them would hide a recovery point that has jumped.
type Tally struct {
	present  map[string]int // the segments on the system before the first removal, by queue manager
	removed  map[string]int
	unlisted map[string]int // the part of removed that was not among present
	logCopy  int            // the copy of a dual log from which the run removes; 0 until then
}

// Start notes the segments on the system, unless an earlier plan of the run has done that.
func (t *Tally) Start(approved Approved) { *t = t.startingFrom(approved.present) }

// Attempt notes a removal that is about to be made, whatever its outcome will be.
func (t *Tally) Attempt(r Removal) {
	if t.logCopy == 0 {
		t.logCopy = r.LogCopy
	}
}

// Count notes a removal that has succeeded.
func (t *Tally) Count(s recovery.Segment) {
	if t.removed == nil {
		t.removed = map[string]int{}
		t.unlisted = map[string]int{}
	}
	if s.State != recovery.BSDSCopy {
		t.removed[s.ID.QueueManager]++
	}
	if s.State == recovery.Unlisted {
		t.unlisted[s.ID.QueueManager]++
	}
}

// startingFrom returns a copy of t, with these segments on the system unless t has its own.
func (t Tally) startingFrom(present map[string]int) Tally {
	if len(t.present) == 0 {
		t.present = present
	}
	t.removed = maps.Clone(t.removed)
	t.unlisted = maps.Clone(t.unlisted)
	return t
}

func countPresent(snap snapshot.Snapshot) map[string]int {
	present := map[string]int{}
	for s := range snap.Present() {
		if !s.State.IsExtra() {
			present[s.ID.QueueManager]++
		}
	}
	return present
}

// limitReached describes the limit that prevents one more removal, and names its policy. It
// returns empty strings if there is none.
func (t Tally) limitReached(task Task, kind sdk.Kind, s recovery.Segment) (policy, limit string) {
	if s.State == recovery.BSDSCopy {
		return "", ""
	}
	removed := t.removed[s.ID.QueueManager]
	present := t.present[s.ID.QueueManager]
	listed := removed - t.unlisted[s.ID.QueueManager]
	hasPercentLimit := kind != sdk.KindMarkArchived && s.State != recovery.Unlisted
	on := task.Target.Platform
	for _, c := range task.Constraints {
		if most := c.Rule.MaxDeletes; most > 0 && removed >= most {
			return c.Policy, fmt.Sprintf("policy %s allows deleting at most %s per run", c.Policy, on.CountSegments(most))
		}
		if hasPercentLimit && c.Rule.ExceedsMaxPercent(listed+1, present) {
			return c.Policy, fmt.Sprintf("policy %s allows deleting at most %d percent of the %ss per run", c.Policy, c.Rule.MaxPercent, on.SegmentNoun())
		}
	}
	return "", ""
}

// otherLogCopy says why a segment in this copy of a dual log must wait, or returns "".
func (t Tally) otherLogCopy(logCopy int) string {
	if t.logCopy == 0 || t.logCopy == logCopy {
		return ""
	}
	return fmt.Sprintf("this run has removed data sets of log copy %d; copy %d is left for a later run", t.logCopy, logCopy)
}

// deferral says why a removal in a plan must wait.
type deferral struct {
	segment     recovery.SegmentID
	code        finding.Code // OtherPolicyKeeps or LimitReached
	policy      string       // whose rule or limit applies
	explanation string
	// unsavedOf names another target with the same log if that target keeps the segment, and treats
	// unsaved segments differently. The task may then never do what that target waits for.
	unsavedOf string
}

// findDeferrals returns the removals of a plan that must wait, in plan order. A plugin knows only
// the rule of its own task, and not what other tasks keep or have removed.
func findDeferrals(task Task, proposal Proposal, removed Tally) []deferral {
	if len(task.Constraints) == 1 && removed.removed == nil {
		return nil
	}
	snap := proposal.Snapshot
	observed := withPlannedCopies(task, proposal.Plan, snap.Snapshot)
	var others []*rule
	for _, c := range task.Constraints[1:] {
		c.Rule.MaxDeletes = 0 // the tally applies it
		others = append(others, newRule(c, observed))
	}
	check := func(a sdk.Action, segment recovery.Segment) (deferral, bool) {
		for _, other := range others {
			if refusal, ok := errors.AsType[*recovery.Refusal](other.allow(a.Kind, a.Segment, a.Fingerprint)); ok {
				d := deferral{segment: a.Segment, code: finding.OtherPolicyKeeps, policy: other.Policy}
				d.explanation = fmt.Sprintf("kept by %s: %s", other.keeper(), refusal.Explanation)
				if other.Rule.Unsaved != task.Unsaved {
					d.unsavedOf = other.Instance
				}
				return d, true
			}
		}
		if policy, limit := removed.limitReached(task, a.Kind, segment); limit != "" {
			return deferral{segment: a.Segment, code: finding.LimitReached, policy: policy, explanation: limit}, true
		}
		why := removed.otherLogCopy(snap.Info(a.Segment).LogCopy)
		return deferral{segment: a.Segment, code: finding.LimitReached, explanation: why}, why != ""
	}

	isOrdered := slices.ContainsFunc(snap.Inventories, func(inv recovery.Inventory) bool { return inv.Ordered })
	var deferrals []deferral
	for a := range sdk.Singles(plannedRemovals(task, proposal)) {
		segment, _ := snap.Segment(a.Segment)
		d, isDeferred := check(a, segment)
		switch {
		case isDeferred:
			deferrals = append(deferrals, d)
		case isOrdered && a.Kind == sdk.KindDelete && len(deferrals) > 0:
			first := deferrals[0]
			explanation := fmt.Sprintf("segments are deleted oldest first, and policy %s keeps %s", first.policy, first.segment)
			deferrals = append(deferrals, deferral{segment: a.Segment, code: first.code, policy: first.policy, explanation: explanation})
		default:
			removed.Count(segment)
		}
	}
	return deferrals
}

// plannedRemovals returns the removals among the actions of a plan. For a saved plan, those that
// only its verdicts have follow. These verdicts were computed again, so they include what was
// deferred when the plan was saved.
func plannedRemovals(task Task, proposal Proposal) []sdk.Action {
	var removals []sdk.Action
	for _, a := range proposal.Plan.Actions {
		if task.IsRemoval(a) {
			removals = append(removals, a)
		}
	}
	if !proposal.IsSaved {
		return removals
	}
	isListed := map[recovery.SegmentID]bool{}
	for id := range segmentsOf(removals, task.IsRemoval) {
		isListed[id] = true
	}
	for _, m := range proposal.Plan.Decision.Managers {
		for i, s := range m.Inventory.Segments {
			switch {
			case isListed[s.ID]:
			case m.Verdicts[i].Kind.Deletes():
				removals = append(removals, sdk.Action{Kind: sdk.KindDelete, Segment: s.ID, Fingerprint: s.Fingerprint})
			case m.ShouldNotify(i):
				removals = append(removals, sdk.Action{Kind: sdk.KindMarkArchived, Segment: s.ID, Fingerprint: s.Fingerprint})
			}
		}
	}
	return removals
}

// withPlannedCopies returns the observation as it will be once the plan has archived its
// segments. A policy that waits for a copy must not prevent that copy.
func withPlannedCopies(task Task, plan sdk.Plan, observed platform.Snapshot) platform.Snapshot {
	observed.Inventories = slices.Clone(observed.Inventories)
	for i := range observed.Inventories {
		inv := &observed.Inventories[i]
		inv.Copies = slices.Clone(inv.Copies)
		for _, a := range plan.Actions {
			if a.Kind == sdk.KindArchive && !task.IsRemoval(a) && a.Segment.QueueManager == inv.QueueManager {
				inv.Copies = append(inv.Copies, recovery.Copy{Segment: a.Segment, Store: a.Store, Verified: true})
			}
		}
	}
	return observed
}

// withoutDeferred returns a plan without the deferred actions and those that depend on them, and
// with their verdicts changed. A segment that is not deleted needs no copy yet. One that is not
// marked as archived is still copied, as it is if the task's own rule delays the mark.
func withoutDeferred(task Task, plan sdk.Plan, deferrals []deferral) sdk.Plan {
	if len(deferrals) == 0 {
		return plan
	}
	plan.Actions = sdk.Expand(plan.Actions)
	bySegment := make(map[recovery.SegmentID]deferral, len(deferrals))
	for _, d := range deferrals {
		bySegment[d.segment] = d
	}
	isDeleted := map[recovery.SegmentID]bool{}
	for _, a := range plan.Actions {
		if a.Kind == sdk.KindDelete {
			isDeleted[a.Segment] = true
		}
	}
	var rest []sdk.Action
	dropped := map[string]deferral{} // by action ID
	isCopied := map[recovery.SegmentID]bool{}
	for _, a := range plan.Actions {
		d, isDeferred := bySegment[a.Segment]
		isDropped := isDeferred && (task.IsRemoval(a) || isDeleted[a.Segment])
		for _, id := range a.DependsOn {
			if cause, ok := dropped[id]; ok && !isDropped {
				d = cause
				isDropped = true
			}
		}
		if !isDropped {
			rest = append(rest, a)
			if a.Kind == sdk.KindArchive {
				isCopied[a.Segment] = true
			}
			continue
		}
		dropped[a.ID] = d
		if task.IsRemoval(a) {
			bySegment[a.Segment] = d
		}
	}
	plan.Actions = rest

	plan.Decision.Managers = slices.Clone(plan.Decision.Managers)
	for m, manager := range plan.Decision.Managers {
		verdicts := slices.Clone(manager.Verdicts)
		for i, s := range manager.Inventory.Segments {
			d, ok := bySegment[s.ID]
			if !ok {
				continue
			}
			verdicts[i] = recovery.Verdict{Kind: recovery.Defer, Reason: recovery.Reason(d.code), Explanation: d.explanation}
			if isCopied[s.ID] {
				verdicts[i].Kind = recovery.Archive
			}
		}
		plan.Decision.Managers[m] = manager.WithVerdicts(verdicts)
	}
	return plan
}

// deferralFindings returns a finding for each policy and kind of reason.
func deferralFindings(task Task, deferrals []deferral) []finding.Finding {
	var findings []finding.Finding
	for _, group := range repeat.Group(deferrals, func(d deferral) string { return string(d.code) + d.policy }) {
		first := group[0]
		count := task.Target.Platform.CountSegments(len(group))
		f := finding.ForTarget(task.Target.Name, first.code, "%s of task %s deferred; %s", count, task.FullName(), first.explanation)
		if first.code == finding.LimitReached && first.policy != "" { // and not only the other copy of a dual log
			f = f.WithMeasurement(float64(len(group)), finding.Count)
		}
		findings = append(findings, f.About(first.policy))
		if first.unsavedOf != "" {
			findings = append(findings, SettingsDiffer(task.Target, first.unsavedOf, `its other value of "unsaved" keeps `+count))
		}
	}
	return findings
}

// SettingsDiffer returns the warning that the settings of another target with the same log let that log grow.
func SettingsDiffer(target mq.Target, instance, effect string) finding.Finding {
	f := finding.ForTarget(target.Name, finding.ConfigDiffers, "%s has the same log, and %s", instance, effect)
	return f.About(instance).WithRemedy("Compare `mqhk policy show --target %s` with `mqhk policy show --target %s`, "+
		"and let the same policies and target blocks cover both.", target.Name, instance)
}
