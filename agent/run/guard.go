package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/policies"
)

// This file holds the deletion guard, which decides independently of the plugin whether a
// segment may be deleted. The guard works on snapshots: the agent's own observations of
// the log and of its copies in the stores. The retention rule itself is in package
// recovery.

// Constraint is the retention that one task of a policy requires on a target.
type Constraint struct {
	Policy      string
	Rule        recovery.RetentionRule
	Generations int // on z/OS, the number of page set backups to keep recoverable; 0 means all
}

// ConstraintOf returns the retention that a task requires.
func ConstraintOf(policy policies.Policy, task policies.Task) Constraint {
	return Constraint{Policy: policy.Name, Rule: task.RetentionRule(), Generations: drivers.Generations(task.Config)}
}

func (c Constraint) retention() platform.Retention {
	return platform.Retention{Rule: c.Rule, Generations: c.Generations}
}

// constraintsFor returns the retention constraints for a job: first its own, then those
// of the other tasks that delete on its target.
func (r *runner) constraintsFor(j job) []Constraint {
	all := []Constraint{j.constraint()}
	for _, c := range r.Constraints(j.target) {
		if c != all[0] {
			all = append(all, c)
		}
	}
	return all
}

// maxSnapshotAge is how old the guard's snapshot may be when a segment is deleted.
const maxSnapshotAge = time.Minute

// deletionGuard decides, independently of the plugin, whether a segment may be deleted.
// It takes its own snapshots and checks every retention constraint on the target.
//
// Each of its [recovery.Guard] fields holds the verdicts of all constraints on the latest
// snapshot, for one kind of check. To migrate a segment is to move it off disk, which is
// how z/OS archives it.
type deletionGuard struct {
	target      mq.Target
	constraints []Constraint
	observe     func(context.Context) (snapshot.Snapshot, error)
	now         func() time.Time

	snapshot       snapshot.Snapshot // the latest snapshot
	takenAt        time.Time
	isStale        bool           // an action has run since the snapshot
	planGuard      recovery.Guard // checks a whole plan, including the delete limits
	segmentGuard   recovery.Guard // checks single segments; ignores the limits, which limitReached applies
	noCopiesGuard  recovery.Guard // like segmentGuard, but as if the stores were empty; see dependsOnCopy
	migrationGuard recovery.Guard // checks migrations, where the platform has them

	// present and deleted count segments by queue manager, because the delete limits
	// (max_deletes, max_percent) apply to each member of a group separately.
	present map[string]int // segments on the system when the plan was made
	deleted map[string]int // segments that this task deleted or migrated
}

// newDeletionGuard returns a guard that starts from the snapshot taken at planning.
func newDeletionGuard(target mq.Target, constraints []Constraint, planned snapshot.Snapshot, now func() time.Time, observe func(context.Context) (snapshot.Snapshot, error)) *deletionGuard {
	g := &deletionGuard{target: target, constraints: constraints, observe: observe, now: now, isStale: true, present: map[string]int{}, deleted: map[string]int{}}
	for id := range planned.Present {
		g.present[id.QueueManager]++
	}
	g.setSnapshot(planned)
	return g
}

// setSnapshot replaces the guard's snapshot. Segments that become eligible after planning
// do not count against the limits; only this run's deletions do.
func (g *deletionGuard) setSnapshot(snap snapshot.Snapshot) {
	// newGuard builds a recovery.Guard from all constraints. It applies their delete
	// limits only if applyLimits is set, and decides on migration instead of deletion if
	// migrate is set.
	newGuard := func(observed platform.Snapshot, applyLimits, migrate bool) recovery.Guard {
		decisions := make([]recovery.Decision, len(g.constraints))
		for i, c := range g.constraints {
			retention := c.retention()
			retention.Migrate = migrate
			if !applyLimits {
				retention.Rule.MaxDeletes, retention.Rule.MaxPercent = 0, 0
			}
			decisions[i] = observed.Decide(retention)
		}
		return recovery.GuardFor(decisions...)
	}
	g.snapshot = snap
	g.planGuard = newGuard(snap.Snapshot, true /* applyLimits */, false /* migrate */)
	g.segmentGuard = newGuard(snap.Snapshot, false /* applyLimits */, false /* migrate */)
	if g.migrates() {
		g.noCopiesGuard, g.migrationGuard = g.segmentGuard, newGuard(snap.Snapshot, true /* applyLimits */, true /* migrate */)
		return
	}
	withoutCopies := snap.Snapshot
	withoutCopies.Inventories = slices.Clone(snap.Inventories)
	for i := range withoutCopies.Inventories {
		withoutCopies.Inventories[i].Copies = nil
	}
	g.noCopiesGuard = newGuard(withoutCopies, false /* applyLimits */, false /* migrate */)
}

// migrates reports whether an archive action on this platform migrates the segment off
// disk (z/OS) instead of copying it to a store.
func (g *deletionGuard) migrates() bool { return drivers.For(g.target).Info().Migrates }

// dependsOnCopy reports whether a segment may be deleted only if a store has a copy.
func (g *deletionGuard) dependsOnCopy(a plugins.Action) bool {
	return g.noCopiesGuard.Allow(a.Segment, a.Fingerprint) != nil
}

// refresh takes a new snapshot if an action has run since the current one was taken, if
// that one is older than maxSnapshotAge, or if the clock has gone back. It fails if the
// new snapshot is not a continuation of the same log, for example after a restart. The
// error is a *StopError or the context's error.
func (g *deletionGuard) refresh(ctx context.Context) error {
	if !g.isStale && g.now().Sub(g.takenAt) < maxSnapshotAge && !g.now().Before(g.takenAt) {
		return nil
	}
	fresh, err := g.observe(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return stopErrorf(finding.RunStopped, "cannot observe %s any longer: %v", g.target.Name, err)
	}
	if why := snapshot.Discontinuity(g.snapshot, fresh); why != "" {
		// Avoid repeating the name when the target is a single queue manager.
		return stopErrorf(finding.RunStopped, "%s: %s", g.target.Name, strings.TrimPrefix(why, g.target.Name+": "))
	}
	g.setSnapshot(fresh)
	g.takenAt, g.isStale = g.now(), false
	return nil
}

// refreshIfOld is like refresh, but keeps a snapshot that is younger than maxSnapshotAge
// even if an action has run since. It is for checks whose result the earlier actions of
// the run cannot change.
func (g *deletionGuard) refreshIfOld(ctx context.Context) error {
	if age := g.now().Sub(g.takenAt); age < maxSnapshotAge && age >= 0 {
		return nil
	}
	return g.refresh(ctx)
}

// checkAction returns an error unless the latest snapshot permits deleting or migrating
// the action's segment.
func (g *deletionGuard) checkAction(a plugins.Action) error {
	if a.Kind == plugins.KindArchive {
		return g.withPolicyName(a, g.migrationGuard.Allow(a.Segment, a.Fingerprint))
	}
	return g.withPolicyName(a, g.segmentGuard.Allow(a.Segment, a.Fingerprint))
}

// withPolicyName prefixes a refusal with the name of the policy that retains the segment.
// It finds that policy by checking each constraint alone until one refuses for the same
// reason. Other errors are returned unchanged.
func (g *deletionGuard) withPolicyName(a plugins.Action, err error) error {
	var refusal *recovery.Refusal
	if !errors.As(err, &refusal) || refusal.Strategy == recovery.NoStrategy {
		return err
	}
	for _, c := range g.constraints {
		retention := c.retention()
		retention.Migrate = a.Kind == plugins.KindArchive
		policyGuard := recovery.GuardFor(g.snapshot.Decide(retention))
		var policyRefusal *recovery.Refusal
		if errors.As(policyGuard.AllowOnceSaved(a.Segment, a.Fingerprint), &policyRefusal) && policyRefusal.Why == refusal.Why {
			return fmt.Errorf("policy %s: %w", c.Policy, refusal)
		}
	}
	return err
}

// limitReached describes the limit that prevents another delete in this run, or returns
// "". A task may plan and apply several times in one run; the limits apply to all these
// rounds together.
func (g *deletionGuard) limitReached(queueManager string) string {
	deleted := g.deleted[queueManager]
	for _, c := range g.constraints {
		if limit := c.Rule.MaxDeletes; limit > 0 && deleted >= limit {
			return fmt.Sprintf("policy %s allows deleting at most %s per run", c.Policy, g.target.Platform.CountSegments(limit))
		}
		if limit := c.Rule.MaxPercent; limit > 0 && (deleted+1)*100 > limit*g.present[queueManager] {
			return fmt.Sprintf("policy %s allows deleting at most %d percent of the %ss per run", c.Policy, limit, g.target.Platform.SegmentNoun())
		}
	}
	return ""
}

// countDeleted counts a deleted or migrated segment against the limits.
func (g *deletionGuard) countDeleted(queueManager string) { g.deleted[queueManager]++ }

// invalidate makes the next refresh take a new snapshot.
func (g *deletionGuard) invalidate() { g.isStale = true }

// checkPlan returns an error if a plan removes any segment that must be retained. A
// segment that the plan archives first counts as archived.
func (g *deletionGuard) checkPlan(plan []plugins.Action) *StopError {
	archived := make(map[recovery.SegmentID]bool)
	refusals, firstErr := 0, error(nil)
	removals := 0
	for _, a := range plan {
		var err error
		switch {
		case a.Kind == plugins.KindArchive && g.migrates():
			err = g.migrationGuard.Allow(a.Segment, a.Fingerprint)
		case a.Kind == plugins.KindArchive:
			archived[a.Segment] = true
			continue
		case a.Kind == plugins.KindMarkArchived:
			err = g.checkMarkArchived(a, archived[a.Segment])
		case a.Kind != plugins.KindDelete:
			continue
		case archived[a.Segment]:
			err = g.planGuard.AllowOnceSaved(a.Segment, a.Fingerprint)
		default:
			err = g.planGuard.Allow(a.Segment, a.Fingerprint)
		}
		removals++
		if err == nil {
			continue
		}
		if refusals++; firstErr == nil {
			firstErr = g.withPolicyName(a, err)
		}
	}
	if refusals == 0 {
		return cmp.Or(g.checkOrder(plan), g.checkDualLog(plan))
	}
	return stopErrorf(finding.GuardRefused, "%s: %d of %s that the plan would remove must be retained: %v", g.target.Name, refusals, g.target.Platform.CountSegments(removals), firstErr)
}

// checkMarkArchived returns an error unless a segment may be marked as archived, which
// lets the queue manager delete it. The segment must have a copy in a store, or the plan
// must archive it first.
func (g *deletionGuard) checkMarkArchived(a plugins.Action, archivedByPlan bool) error {
	if err := g.planGuard.AllowNotify(a.Segment, a.Fingerprint); err != nil {
		return err
	}
	if !archivedByPlan && !g.snapshot.HasCopy(a.Segment) {
		return &recovery.Refusal{Segment: a.Segment, Why: "no store has an intact copy of it"}
	}
	return nil
}

// checkOrder rejects a plan that does not delete oldest first and without gaps, where the
// platform requires that.
func (g *deletionGuard) checkOrder(plan []plugins.Action) *StopError {
	for _, inv := range g.snapshot.Inventories {
		if !inv.Ordered {
			continue
		}
		// remaining lists the segments that hold log data, oldest first.
		remaining := slices.DeleteFunc(slices.Clone(inv.Segments), func(s recovery.Segment) bool {
			return s.State == recovery.Absent || s.State == recovery.Empty || s.State == recovery.Reuse
		})
		for _, a := range plan {
			if a.Kind != plugins.KindDelete || a.Segment.QueueManager != inv.QueueManager {
				continue
			}
			if len(remaining) == 0 || remaining[0].ID != a.Segment {
				return stopErrorf(finding.GuardRefused, "%s: the plan deletes %s before an older segment; segments must be deleted oldest first, without gaps", g.target.Name, a.Segment)
			}
			remaining = remaining[1:]
		}
	}
	return nil
}

// checkDualLog rejects a plan that removes data sets from both copies of a z/OS dual log
// (a log that is written twice), so that one faulty run cannot destroy both copies.
func (g *deletionGuard) checkDualLog(plan []plugins.Action) *StopError {
	var first recovery.SegmentID
	firstCopy := 0
	for _, a := range plan {
		switch logCopy := g.snapshot.Segments[a.Segment].LogCopy; {
		case logCopy == 0 || a.Kind != plugins.KindDelete && a.Kind != plugins.KindArchive: // not a removal from a dual log
		case firstCopy == 0:
			first, firstCopy = a.Segment, logCopy
		case logCopy != firstCopy:
			return stopErrorf(finding.GuardRefused, "%s: the plan removes %s of log copy %d and %s of log copy %d; a run may remove only one copy",
				g.target.Name, first, firstCopy, a.Segment, logCopy)
		}
	}
	return nil
}
