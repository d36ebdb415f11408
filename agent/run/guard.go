package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// This file holds the deletion guard, which decides independently of the plugin whether a
// segment (a journal receiver, log extent or z/OS archive log) may be deleted. The guard
// works on snapshots: the agent's own observations of the log and of its copies in the
// stores. The retention rule itself is in package recovery.
//
// A plan can do three things to a segment besides deleting it:
//   - Archive it: copy it to a store and verify the copy.
//   - Migrate it: have z/OS move it off disk. mqhk has no stores for z/OS, so this is
//     what an archive action does there.
//   - Mark it as archived: tell the queue manager that a copy exists (SET LOG ARCHIVED),
//     after which the queue manager may remove it. The method AllowNotify of
//     recovery.Guard calls this "notify".
//
// Each action carries the segment's fingerprint, which consists of attributes such as its
// size. A segment whose fingerprint has changed since planning is refused.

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

// constraintsFor returns the retention constraints for a job (one task on one target):
// first its own, then those of the other tasks in mode apply on its target.
func (r *runner) constraintsFor(j job) []Constraint {
	all := []Constraint{j.constraint()}
	for _, c := range r.Constraints(j.target) {
		if !slices.Contains(all, c) {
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
// Each of its [lazyGuard] fields holds the verdicts of all constraints on the latest
// snapshot, for one kind of check. Their Allow methods return nil if an action is
// permitted, and otherwise a *recovery.Refusal. The delete limits are the policy settings
// max_deletes and max_percent, which cap how many segments one run may delete.
type deletionGuard struct {
	target      mq.Target
	constraints []Constraint
	observe     func(context.Context) (snapshot.Snapshot, error)
	now         func() time.Time

	snapshot       snapshot.Snapshot // the latest snapshot
	takenAt        time.Time         // zero until the first refresh
	isStale        bool              // the snapshot is the one from planning, or invalidate was called since it was taken
	planGuard      lazyGuard         // checks a whole plan, including the delete limits
	segmentGuard   lazyGuard         // checks single segments; ignores the limits, which limitReached applies
	noCopiesGuard  lazyGuard         // like segmentGuard, but as if the stores were empty; see dependsOnCopy
	migrationGuard lazyGuard         // checks migrations; set only on z/OS

	// present and deleted count segments by queue manager, because the delete limits
	// apply to each member of a queue-sharing group separately.
	present map[string]int // segments on the system when the plan was made
	deleted map[string]int // segments that this task deleted or migrated
}

// lazyGuard returns a guard that is built on first use. Building one evaluates every
// segment, and most snapshots are used for only one kind of check.
type lazyGuard func() recovery.Guard

// newDeletionGuard returns a guard that starts from the snapshot taken at planning. That
// snapshot is marked as stale, because the target may have changed since. The first
// refresh therefore always calls observe for a new one, and compares the two. observe may
// be nil if the guard is never refreshed.
func newDeletionGuard(target mq.Target, constraints []Constraint, planned snapshot.Snapshot, now func() time.Time, observe func(context.Context) (snapshot.Snapshot, error)) *deletionGuard {
	g := &deletionGuard{target: target, constraints: constraints, observe: observe, now: now, isStale: true, present: map[string]int{}, deleted: map[string]int{}}
	for id := range planned.Present {
		g.present[id.QueueManager]++
	}
	g.setSnapshot(planned)
	return g
}

// setSnapshot replaces the guard's snapshot and the lazyGuard fields.
//
// segmentGuard ignores the delete limits because a later snapshot can show more eligible
// segments than were planned, and those must not count against the limits. Only this
// run's deletions count; see limitReached.
func (g *deletionGuard) setSnapshot(snap snapshot.Snapshot) {
	// newGuard builds a recovery.Guard from all constraints. It applies their delete
	// limits only if applyLimits is set, and decides on migration instead of deletion if
	// migrate is set.
	newGuard := func(observed platform.Snapshot, applyLimits, migrate bool) lazyGuard {
		return sync.OnceValue(func() recovery.Guard {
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
		})
	}
	g.snapshot = snap
	g.planGuard = newGuard(snap.Snapshot, true /* applyLimits */, false /* migrate */)
	g.segmentGuard = g.planGuard
	if slices.ContainsFunc(g.constraints, func(c Constraint) bool { return c.Rule.MaxDeletes != 0 || c.Rule.MaxPercent != 0 }) {
		g.segmentGuard = newGuard(snap.Snapshot, false /* applyLimits */, false /* migrate */)
	}
	if g.migrates() {
		// z/OS has no stores, so the snapshot has no copies to leave out, and segmentGuard
		// already gives the verdicts for empty stores.
		g.noCopiesGuard, g.migrationGuard = g.segmentGuard, newGuard(snap.Snapshot, true /* applyLimits */, true /* migrate */)
		return
	}
	if !slices.ContainsFunc(snap.Inventories, func(inv recovery.Inventory) bool { return len(inv.Copies) > 0 }) {
		g.noCopiesGuard = g.segmentGuard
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
func (g *deletionGuard) migrates() bool { return g.target.Platform == mq.ZOS }

// dependsOnCopy reports whether deleting the action's segment would be refused if no
// store had a copy of it. The caller then verifies the copy before it deletes the
// segment.
func (g *deletionGuard) dependsOnCopy(a sdk.Action) bool {
	return g.noCopiesGuard().Allow(a.Segment, a.Fingerprint) != nil
}

// refresh takes a new snapshot if the current one is marked as stale or is older than
// maxSnapshotAge, or if the clock has gone back. It fails if the new snapshot is not a
// continuation of the same log, for example after a restart of the queue manager. The
// error is a *StopError or the context's error. After an error the guard knows no
// segments, and so permits nothing.
func (g *deletionGuard) refresh(ctx context.Context) error {
	if !g.isStale && g.now().Sub(g.takenAt) < maxSnapshotAge && !g.now().Before(g.takenAt) {
		return nil
	}
	g.setSnapshot(g.snapshot.WithoutSegments()) // two snapshots of a long log take too much memory
	g.takenAt, g.isStale = time.Time{}, true
	fresh, err := g.observe(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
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
// even if it is marked as stale. It is for checks whose result the earlier actions of the
// run cannot change.
func (g *deletionGuard) refreshIfOld(ctx context.Context) error {
	if age := g.now().Sub(g.takenAt); age < maxSnapshotAge && age >= 0 {
		return nil
	}
	return g.refresh(ctx)
}

// checkAction returns an error unless the latest snapshot permits the action. The action
// must be a delete or, on z/OS, an archive action (a migration).
func (g *deletionGuard) checkAction(a sdk.Action) error {
	if a.Kind == sdk.KindArchive {
		return g.withPolicyName(a, g.migrationGuard().Allow(a.Segment, a.Fingerprint))
	}
	return g.withPolicyName(a, g.segmentGuard().Allow(a.Segment, a.Fingerprint))
}

// refusal returns the error that ends a run when the guard refuses an action. If a store
// has become unreadable since planning, that is the cause, and not a faulty plan.
func (g *deletionGuard) refusal(err error) *StopError {
	for _, inv := range g.snapshot.Inventories {
		for _, f := range inv.Findings {
			if f.Code == finding.StoreUnreadable {
				return &StopError{f}
			}
		}
	}
	return stopErrorf(finding.GuardRefused, "%s: %v", g.target.Name, err)
}

// withPolicyName prefixes a refusal with the name of the policy that retains the segment.
// It finds that policy by checking each constraint alone until one refuses for the same
// reason. If none does, or if err is nil or not a refusal, it returns err unchanged.
func (g *deletionGuard) withPolicyName(a sdk.Action, err error) error {
	var refusal *recovery.Refusal
	// A refusal records the retention strategy (such as "conservative") of the rule that
	// caused it. NoStrategy means that no rule did, for example because the segment has
	// changed since planning. There is then no policy to name.
	if !errors.As(err, &refusal) || refusal.Strategy == recovery.NoStrategy {
		return err
	}
	for _, c := range g.constraints {
		retention := c.retention()
		retention.Migrate = a.Kind == sdk.KindArchive
		policyGuard := recovery.GuardFor(g.snapshot.Decide(retention))
		var policyRefusal *recovery.Refusal
		if errors.As(policyGuard.AllowOnceArchived(a.Segment, a.Fingerprint), &policyRefusal) && policyRefusal.Explanation == refusal.Explanation {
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

// invalidate marks the snapshot as stale, so that the next refresh takes a new one. It is
// called when the target may have changed, for example after a command.
func (g *deletionGuard) invalidate() { g.isStale = true }

// checkPlan returns an error if a plan removes any segment that must be retained.
// Deleting, migrating and marking as archived all count as removing. If the plan archives
// a segment in an earlier action, the segment is checked as if its copy already existed.
func (g *deletionGuard) checkPlan(plan []sdk.Action) *StopError {
	archivedByPlan := make(map[recovery.SegmentID]bool)
	refusalCount, firstErr := 0, error(nil)
	removalCount := 0
	for _, a := range plan {
		var err error
		switch {
		case a.Kind == sdk.KindArchive && g.migrates():
			err = g.migrationGuard().Allow(a.Segment, a.Fingerprint)
		case a.Kind == sdk.KindArchive:
			archivedByPlan[a.Segment] = true
			continue
		case a.Kind == sdk.KindMarkArchived:
			err = g.checkMarkArchived(a, archivedByPlan[a.Segment])
		case a.Kind != sdk.KindDelete:
			continue
		case archivedByPlan[a.Segment]:
			err = g.planGuard().AllowOnceArchived(a.Segment, a.Fingerprint) // like Allow, but assumes that the copy exists
		default:
			err = g.planGuard().Allow(a.Segment, a.Fingerprint)
		}
		removalCount++
		if err == nil {
			continue
		}
		if refusalCount++; firstErr == nil {
			firstErr = g.withPolicyName(a, err)
		}
	}
	if refusalCount == 0 {
		return cmp.Or(g.checkOrder(plan), g.checkDualLog(plan))
	}
	return g.refusal(fmt.Errorf("%d of %s that the plan would remove must be retained: %w", refusalCount, g.target.Platform.CountSegments(removalCount), firstErr))
}

// checkMarkArchived returns an error unless a segment may be marked as archived, which
// lets the queue manager delete it. The segment must have a copy in a store, or the plan
// must archive it first.
func (g *deletionGuard) checkMarkArchived(a sdk.Action, archivedByPlan bool) error {
	// AllowNotify checks that the queue manager is waiting for the segment to be archived
	// and that every constraint permits marking it. It does not check for a copy.
	if err := g.planGuard().AllowNotify(a.Segment, a.Fingerprint); err != nil {
		return err
	}
	if !archivedByPlan && !g.snapshot.HasCopy(a.Segment) {
		return &recovery.Refusal{Segment: a.Segment, Explanation: "no store has an intact copy of it"}
	}
	return nil
}

// checkOrder rejects a plan that does not delete oldest first and without gaps, where the
// platform requires that (journal receivers and extents). An inventory lists the segments
// of one queue manager.
func (g *deletionGuard) checkOrder(plan []sdk.Action) *StopError {
	for _, inv := range g.snapshot.Inventories {
		if !inv.Ordered {
			continue
		}
		// remaining lists the segments that hold log data, oldest first.
		remaining := make([]*recovery.Segment, 0, len(inv.Segments))
		for i, s := range inv.Segments {
			if s.State != recovery.Absent && s.State != recovery.Empty && s.State != recovery.Reuse {
				remaining = append(remaining, &inv.Segments[i])
			}
		}
		for _, a := range plan {
			if a.Kind != sdk.KindDelete || a.Segment.QueueManager != inv.QueueManager {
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

// checkDualLog rejects a plan that removes data sets from both copies of a z/OS dual log,
// so that one faulty run cannot destroy both. MQ writes a dual log twice, as log copy 1
// and log copy 2; these are unrelated to the copies in a store.
func (g *deletionGuard) checkDualLog(plan []sdk.Action) *StopError {
	var firstSegment recovery.SegmentID
	firstLogCopy := 0 // 0 until the first removal
	for _, a := range plan {
		switch logCopy := g.snapshot.Info(a.Segment).LogCopy; {
		case logCopy == 0 || a.Kind != sdk.KindDelete && a.Kind != sdk.KindArchive: // not a removal from a dual log
		case firstLogCopy == 0:
			firstSegment, firstLogCopy = a.Segment, logCopy
		case logCopy != firstLogCopy:
			return stopErrorf(finding.GuardRefused, "%s: the plan removes %s of log copy %d and %s of log copy %d; a run may remove only one copy",
				g.target.Name, firstSegment, firstLogCopy, a.Segment, logCopy)
		}
	}
	return nil
}
