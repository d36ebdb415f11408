package run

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

// A plugin plans with the rule of its own task. Several policies may cover one target, so
// the agent then takes out of the plan what the others keep, and what would exceed a limit
// together with the removals that the run has already made.

// removals is what the tasks of one apply have removed from a target. The delete limits
// apply to each member of a queue-sharing group separately, so the maps are by queue manager.
type removals struct {
	present map[string]int // segments on the system before the first removal
	deleted map[string]int // segments that were deleted, migrated or marked as archived
	logCopy int            // on z/OS, the copy (1 or 2) of the dual archive logs from which the run deletes; 0 until then
}

// start counts the segments on the system, unless an earlier plan has done that.
func (r *removals) start(snap snapshot.Snapshot) {
	if len(r.present) > 0 {
		return
	}
	r.present = map[string]int{}
	r.deleted = map[string]int{}
	for id := range snap.Present {
		r.present[id.QueueManager]++
	}
}

// limitReached describes the limit of c that prevents one more removal of this kind, or
// returns "".
func (r *removals) limitReached(c Constraint, on mq.Platform, a sdk.Action) string {
	deleted := r.deleted[a.Segment.QueueManager]
	if limit := c.Rule.MaxDeletes; limit > 0 && deleted >= limit {
		return fmt.Sprintf("policy %s allows deleting at most %s per run", c.Policy, on.CountSegments(limit))
	}
	if limit := c.Rule.MaxPercent; limit > 0 && a.Kind != sdk.KindMarkArchived && (deleted+1)*100 > limit*r.present[a.Segment.QueueManager] {
		return fmt.Sprintf("policy %s allows deleting at most %d percent of the %ss per run", c.Policy, limit, on.SegmentNoun())
	}
	return ""
}

// otherLogCopy says why a data set of this copy of a dual log must wait, or returns "".
func (r *removals) otherLogCopy(logCopy int) string {
	if r.logCopy == 0 || r.logCopy == logCopy {
		return ""
	}
	return fmt.Sprintf("this run has removed data sets of log copy %d; copy %d is left for a later run", r.logCopy, logCopy)
}

// deferral says why a removal in a plan is not performed.
type deferral struct {
	segment     recovery.SegmentID
	code        finding.Code // OtherPolicyKeeps or LimitReached
	policy      string       // whose rule or limit applies
	explanation string
}

// deferToOtherTasks takes the deferred removals out of a plan that obeys its own rule, and
// updates the plan's record.
func (r *runner) deferToOtherTasks(j job, planned *jobPlan) {
	deferrals := findDeferrals(j, r.constraintsFor(j), planned.plan, planned.snapshot)
	if len(deferrals) == 0 {
		return
	}
	applyDeferrals(j, &planned.plan, deferrals)
	rec := &planned.record
	rest := r.planRecord(j, planned.plan, nil)
	rec.Segments = rest.Segments
	rec.Actions = rest.Actions
	rec.Totals = rest.Totals
	rec.Recovery.Readiness = rest.Recovery.Readiness
	for _, group := range repeat.Group(deferrals, func(d deferral) string { return string(d.code) + d.policy }) {
		rec.Findings = append(rec.Findings, finding.ForTarget(j.target.Name, group[0].code, "%s of task %s deferred; %s",
			j.target.Platform.CountSegments(len(group)), j.name(), group[0].explanation).About(group[0].policy))
	}
}

// findDeferrals returns the removals of a plan that must wait, in plan order. The first
// constraint is the job's own.
func findDeferrals(j job, constraints []Constraint, plan sdk.Plan, snap snapshot.Snapshot) []deferral {
	var count removals
	if j.earlier != nil {
		count = *j.earlier
		count.deleted = maps.Clone(count.deleted)
	}
	if len(constraints) == 1 && len(count.deleted) == 0 {
		return nil
	}
	count.start(snap)
	observed := withPlannedCopies(j, plan, snap.Snapshot)
	var others []*constraintGuard
	for _, c := range constraints[1:] {
		others = append(others, newConstraintGuard(c, observed))
	}
	check := func(a sdk.Action) (deferral, bool) {
		for _, other := range others {
			if refusal, ok := errors.AsType[*recovery.Refusal](other.allow(a)); ok {
				return deferral{a.Segment, finding.OtherPolicyKeeps, other.Policy, fmt.Sprintf("kept by policy %s: %s", other.Policy, refusal.Explanation)}, true
			}
		}
		for _, c := range constraints {
			if limit := count.limitReached(c, j.target.Platform, a); limit != "" {
				return deferral{a.Segment, finding.LimitReached, c.Policy, limit}, true
			}
		}
		why := count.otherLogCopy(snap.Info(a.Segment).LogCopy)
		return deferral{a.Segment, finding.LimitReached, "", why}, why != ""
	}

	isOrdered := slices.ContainsFunc(snap.Inventories, func(inv recovery.Inventory) bool { return inv.Ordered })
	var deferrals []deferral
	for _, a := range plannedRemovals(j, plan) {
		d, isDeferred := check(a)
		if !isDeferred && isOrdered && a.Kind == sdk.KindDelete && len(deferrals) > 0 {
			d = deferrals[0]
			d.explanation = fmt.Sprintf("segments are deleted oldest first, and policy %s keeps %s", d.policy, d.segment)
			d.segment = a.Segment
			isDeferred = true
		}
		if isDeferred {
			deferrals = append(deferrals, d)
		} else {
			count.deleted[a.Segment.QueueManager]++
		}
	}
	return deferrals
}

// isRemoval reports whether an action takes a segment off the system, or lets the queue
// manager do that.
func (j job) isRemoval(a sdk.Action) bool {
	return a.Kind == sdk.KindDelete || a.Kind == sdk.KindMarkArchived || a.Kind == sdk.KindArchive && j.onZOS()
}

// plannedRemovals returns the removals among the actions of a plan, followed by those that
// only its verdicts have. The verdicts of a saved plan are computed again, so they include
// what was deferred when the plan was saved.
func plannedRemovals(j job, plan sdk.Plan) []sdk.Action {
	var list []sdk.Action
	isListed := map[recovery.SegmentID]bool{}
	for _, a := range plan.Actions {
		if j.isRemoval(a) {
			list = append(list, a)
			isListed[a.Segment] = true
		}
	}
	if j.saved == nil {
		return list
	}
	for _, m := range plan.Decision.Managers {
		for i, s := range m.Inventory.Segments {
			switch {
			case isListed[s.ID]:
			case m.Verdicts[i].Kind.Deletes():
				list = append(list, sdk.Action{Kind: sdk.KindDelete, Segment: s.ID, Fingerprint: s.Fingerprint})
			case m.ShouldNotify(i):
				list = append(list, sdk.Action{Kind: sdk.KindMarkArchived, Segment: s.ID, Fingerprint: s.Fingerprint})
			}
		}
	}
	return list
}

// withPlannedCopies returns the observation as it will be once the plan has archived its
// segments. A policy that waits for a copy must not prevent that copy.
func withPlannedCopies(j job, plan sdk.Plan, observed platform.Snapshot) platform.Snapshot {
	if j.onZOS() {
		return observed
	}
	observed.Inventories = slices.Clone(observed.Inventories)
	for i := range observed.Inventories {
		inv := &observed.Inventories[i]
		inv.Copies = slices.Clone(inv.Copies)
		for _, a := range plan.Actions {
			if a.Kind == sdk.KindArchive && a.Segment.QueueManager == inv.QueueManager {
				inv.Copies = append(inv.Copies, recovery.Copy{Segment: a.Segment, Store: a.Store, Verified: true})
			}
		}
	}
	return observed
}

// constraintGuard checks removals against one constraint, except for its max_deletes.
type constraintGuard struct {
	Constraint
	observed platform.Snapshot
	guards   map[bool]recovery.Guard // by whether they are for migrations; built on first use
}

func newConstraintGuard(c Constraint, observed platform.Snapshot) *constraintGuard {
	return &constraintGuard{Constraint: c, observed: observed, guards: map[bool]recovery.Guard{}}
}

// allow returns nil if the constraint permits the removal, and otherwise a *recovery.Refusal.
func (g *constraintGuard) allow(a sdk.Action) error {
	retention := g.retention()
	retention.Rule.MaxDeletes = 0
	retention.Migrate = a.Kind == sdk.KindArchive
	guard, ok := g.guards[retention.Migrate]
	if !ok {
		guard = recovery.GuardFor(g.observed.Decide(retention))
		g.guards[retention.Migrate] = guard
	}
	if a.Kind == sdk.KindMarkArchived {
		return guard.AllowNotify(a.Segment, a.Fingerprint)
	}
	return guard.Allow(a.Segment, a.Fingerprint)
}

// applyDeferrals removes from a plan the deferred actions and those that depend on them, and
// sets the verdicts. A segment that is not deleted needs no copy yet. One that is not marked
// as archived is still copied, as it is if the task's own rule delays the mark.
func applyDeferrals(j job, plan *sdk.Plan, deferrals []deferral) {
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
		d, isDropped := bySegment[a.Segment]
		isDropped = isDropped && (j.isRemoval(a) || isDeleted[a.Segment])
		for _, id := range a.DependsOn {
			if cause, ok := dropped[id]; ok && !isDropped {
				d = cause
				isDropped = true
			}
		}
		if !isDropped {
			rest = append(rest, a)
			isCopied[a.Segment] = isCopied[a.Segment] || a.Kind == sdk.KindArchive
			continue
		}
		dropped[a.ID] = d
		if j.isRemoval(a) {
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
			verdicts[i] = recovery.Verdict{Kind: recovery.Defer, Reason: string(d.code), Explanation: d.explanation}
			if isCopied[s.ID] {
				verdicts[i].Kind = recovery.Archive
			}
		}
		plan.Decision.Managers[m] = manager.WithVerdicts(verdicts)
	}
}
