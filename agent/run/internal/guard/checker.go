package guard

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// MaxVerificationAge is how long a verified copy is trusted without reading it again. A run may
// archive for hours before it deletes.
const MaxVerificationAge = 10 * time.Minute

// Checker checks approved actions on one snapshot. It is not safe for concurrent use.
type Checker struct {
	task     Task
	snapshot snapshot.Snapshot
	approved Approved

	own *rule // the task's own constraint
	// all has a rule for each constraint, without its limits: a later snapshot can show more
	// eligible segments than were planned, and only the removals of this run count.
	all []*rule
	// withoutCopies is like all, but as if the stores were empty. It is nil if they are.
	withoutCopies []*rule
}

// On returns a checker for a snapshot that was taken after [Check]. The caller must have made
// sure that it continues the log of [Approved.Baseline].
func (a Approved) On(snap snapshot.Snapshot) *Checker {
	c := newChecker(a.task, snap)
	c.approved = a
	return c
}

func newChecker(task Task, snap snapshot.Snapshot) *Checker {
	c := &Checker{task: task, snapshot: snap, own: newRule(task.Constraints[0], snap.Snapshot)}
	hasCopies := slices.ContainsFunc(snap.Inventories, func(inv recovery.Inventory) bool { return len(inv.Copies) > 0 })
	for _, constraint := range task.Constraints {
		constraint.Rule.MaxDeletes = 0
		constraint.Rule.MaxPercent = 0
		r := c.own
		if constraint != c.own.Constraint {
			r = newRule(constraint, snap.Snapshot)
		}
		c.all = append(c.all, r)
		if hasCopies {
			c.withoutCopies = append(c.withoutCopies, r.withoutCopies())
		}
	}
	return c
}

// Snapshot returns the snapshot on which c decides.
func (c *Checker) Snapshot() snapshot.Snapshot { return c.snapshot }

// Progress is what a run has done so far on a target.
type Progress struct {
	Removed Tally
	// VerifiedAt says when the copy of a segment was last read back and found intact.
	VerifiedAt map[recovery.SegmentID]time.Time
	Now        time.Time
}

// Permit is the permission to remove some segments now. The zero value permits nothing.
type Permit struct{ removals []Removal }

// Removals returns the permitted removals, in the order in which they must be made.
func (p Permit) Removals() []Removal { return p.removals }

// First returns the permit for only the first n removals.
func (p Permit) First(n int) Permit { return Permit{p.removals[:n]} }

// Removal is a segment that may be removed.
type Removal struct {
	recovery.Segment
	Kind     sdk.Kind // of the action that removes it
	LogCopy  int      // see [platform.SegmentInfo]
	Migrated bool     // likewise
}

// LimitError says that a removal must wait for a later run.
type LimitError struct{ Reason string }

func (e *LimitError) Error() string { return e.Reason }

// UnverifiedError says that a removal relies on a copy that must be read back first.
type UnverifiedError struct{ Segment recovery.SegmentID }

func (e *UnverifiedError) Error() string {
	return fmt.Sprintf("the copy of %s was not verified within the last %s", e.Segment, MaxVerificationAge)
}

// Permit is the last check before segments are removed. steps select approved removals of one
// queue manager. The permit is for as many of them as pass, from the first. If not even that one
// passes, the error is a [*LimitError], a [*StopError] or an [*UnverifiedError].
//
// A removal passes if all of this is true:
//   - Together with the earlier removals of the run, it stays within the limits of every constraint.
//   - The segment is in the snapshot, with the fingerprint that it had at planning.
//   - Every constraint lets it go. A constraint keeps what a recovery, a hold or a note needs,
//     and keeps everything if data is missing.
//   - If that is so only because of a copy, the copy was verified within [MaxVerificationAge].
//   - The run has not removed from the other copy of a dual log.
//
// The caller checks what is not in a snapshot: that the snapshot is recent and continues the log of
// the plan in the same directory, that the configuration is unchanged, that the intent is durable,
// and that the run still has the lease. It also asks the second opinion. [Checker.Recheck] has
// checked the order of the deletes.
func (c *Checker) Permit(steps []Step, progress Progress) (Permit, error) {
	permit := Permit{removals: make([]Removal, 0, len(steps))}
	removed := progress.Removed.startingFrom(c.approved.present)
	for _, step := range steps {
		removal, err := c.checkRemoval(c.approved.At(step), removed, progress)
		if err != nil && len(permit.removals) == 0 {
			return Permit{}, err
		}
		if err != nil {
			return permit, nil //nolint:nilerr // the next call begins with this step, and returns its error
		}
		permit.removals = append(permit.removals, removal)
		removed.Attempt(removal)
		removed.Count(removal.Segment)
	}
	return permit, nil
}

func (c *Checker) checkRemoval(a sdk.Action, removed Tally, progress Progress) (Removal, error) {
	if !c.task.IsRemoval(a) {
		return Removal{}, c.refusal(fmt.Errorf("%s %s is not a removal", a.Kind, a.ID))
	}
	segment, _ := c.snapshot.Segment(a.Segment)
	if _, limit := removed.limitReached(c.task, a.Kind, segment); limit != "" {
		return Removal{}, &LimitError{limit}
	}
	for i, r := range c.all {
		objection := r.allow(a.Kind, a.Segment, a.Fingerprint)
		switch {
		case objection == nil:
		case i == 0 && !segment.State.IsExtra():
			return Removal{}, c.refusal(c.withPolicyName(objection))
		default:
			// The plan is not at fault. What other tasks keep was taken out of it, and each offload
			// changes which data sets a full BSDS lists.
			f := finding.New(finding.RunStopped, "%s has changed since the plan was made: policy %s: %v", c.task.Target.Name, r.Policy, objection)
			return Removal{}, &StopError{f}
		}
	}
	if c.NeedsVerification(a, progress) {
		return Removal{}, &UnverifiedError{a.Segment}
	}
	info := c.snapshot.Info(a.Segment)
	if why := removed.otherLogCopy(info.LogCopy); why != "" {
		return Removal{}, &LimitError{why}
	}
	return Removal{Segment: segment, Kind: a.Kind, LogCopy: info.LogCopy, Migrated: info.Migrated}, nil
}

// NeedsVerification reports whether a removal relies on a copy that was not verified recently.
// Marking a segment as archived always relies on one.
func (c *Checker) NeedsVerification(a sdk.Action, progress Progress) bool {
	if at, ok := progress.VerifiedAt[a.Segment]; ok {
		if age := progress.Now.Sub(at); age >= 0 && age < MaxVerificationAge {
			return false
		}
	}
	if a.Kind == sdk.KindMarkArchived {
		return true
	}
	isRefused := slices.ContainsFunc(c.withoutCopies, func(r *rule) bool { return r.allow(a.Kind, a.Segment, a.Fingerprint) != nil })
	return isRefused && c.snapshot.HasCopy(a.Segment) // without a copy, it is refused anyway
}

// Explain returns the reason for the verdict of the task's own rule on deleting a segment.
func (c *Checker) Explain(id recovery.SegmentID) string {
	decision := c.snapshot.Decide(c.own.Retention())
	for _, at := range decision.Index().Find(id) {
		return decision.Managers[at.Inventory].Verdicts[at.Segment].Explanation
	}
	return "it is not in the list of segments"
}

// Recheck repeats the check of the whole plan against the task's own constraint. Its error is a
// [*StopError].
func (c *Checker) Recheck() error {
	once := newChecker(c.task, c.snapshot) // its verdicts would take memory for as long as c is used
	if stop := once.checkPlan(c.approved.actions); stop != nil {
		return stop
	}
	return nil
}

// checkPlan objects to a plan that removes a segment which its own task must keep. If the plan
// archives a segment first, the segment is checked as if its copy existed.
func (c *Checker) checkPlan(actions []sdk.Action) *StopError {
	isCopied := map[recovery.SegmentID]bool{}
	var removals, refused int
	var firstErr error
	for _, a := range actions {
		if !c.task.IsRemoval(a) {
			if a.Kind == sdk.KindArchive {
				isCopied[a.Segment] = true
			}
			continue
		}
		for id, fingerprint := range a.Segments() {
			removals++
			err := c.allowPlanned(a.Kind, id, fingerprint, isCopied[id])
			if err == nil {
				continue
			}
			refused++
			if firstErr == nil {
				firstErr = c.withPolicyName(err)
			}
		}
	}
	if refused > 0 {
		all := c.task.Target.Platform.CountSegments(removals)
		return c.refusal(fmt.Errorf("%d of %s that the plan would remove must be retained: %w", refused, all, firstErr))
	}
	if stop := c.checkOrder(actions); stop != nil {
		return stop
	}
	return c.checkDualLog(actions)
}

// allowPlanned checks one removal. isCopied is set if an earlier action archives its segment.
func (c *Checker) allowPlanned(kind sdk.Kind, id recovery.SegmentID, fingerprint string, isCopied bool) error {
	if kind == sdk.KindDelete && isCopied {
		return c.own.guard(kind).AllowOnceArchived(id, fingerprint)
	}
	if err := c.own.allow(kind, id, fingerprint); err != nil {
		return err
	}
	if kind == sdk.KindMarkArchived && !isCopied && !c.snapshot.HasCopy(id) {
		return &recovery.Refusal{Segment: id, Explanation: "no store has an intact copy of it"}
	}
	return nil
}

// segmentsOf yields the segments of the selected actions, in their order.
func segmentsOf(actions []sdk.Action, isSelected func(sdk.Action) bool) iter.Seq[recovery.SegmentID] {
	return func(yield func(recovery.SegmentID) bool) {
		for _, a := range actions {
			if !isSelected(a) {
				continue
			}
			for id := range a.Segments() {
				if !yield(id) {
					return
				}
			}
		}
	}
}

func isDelete(a sdk.Action) bool { return a.Kind == sdk.KindDelete }

// checkOrder objects to a plan that does not delete oldest first and without gaps, in the logs
// that require it.
func (c *Checker) checkOrder(actions []sdk.Action) *StopError {
	holdsData := func(s recovery.Segment) bool {
		return s.State != recovery.Absent && s.State != recovery.Empty && s.State != recovery.Reuse
	}
	for _, inv := range c.snapshot.Inventories {
		if !inv.Ordered {
			continue
		}
		remaining := inv.Segments
		for id := range segmentsOf(actions, isDelete) {
			if id.QueueManager != inv.QueueManager {
				continue
			}
			oldest := slices.IndexFunc(remaining, holdsData)
			if oldest < 0 || remaining[oldest].ID != id {
				return Stopf(c.task.Target, finding.GuardRefused,
					"the plan deletes %s before an older segment; segments must be deleted oldest first, without gaps", id)
			}
			remaining = remaining[oldest+1:]
		}
	}
	return nil
}

// checkDualLog objects to a plan that removes from both copies of a dual log, so that one faulty
// run cannot destroy both. These copies are MQ's own, and unrelated to those in a store.
func (c *Checker) checkDualLog(actions []sdk.Action) *StopError {
	var first recovery.SegmentID
	var firstCopy int
	for id := range segmentsOf(actions, c.task.IsRemoval) {
		switch logCopy := c.snapshot.Info(id).LogCopy; {
		case logCopy == 0: // the log has one copy
		case firstCopy == 0:
			first = id
			firstCopy = logCopy
		case logCopy != firstCopy:
			return Stopf(c.task.Target, finding.GuardRefused, "the plan removes %s of log copy %d and %s of log copy %d; a run may remove only one copy",
				first, firstCopy, id, logCopy)
		}
	}
	return nil
}

// refusal returns the error for a refused action. If a store has become unreadable since
// planning, that is the cause, and not a faulty plan.
func (c *Checker) refusal(err error) *StopError {
	for _, inv := range c.snapshot.Inventories {
		for _, f := range inv.Findings {
			if f.Code == finding.StoreUnreadable {
				return &StopError{f}
			}
		}
	}
	return Stopf(c.task.Target, finding.GuardRefused, "%v", err)
}

// withPolicyName names the task's policy in a refusal that its rule has caused.
func (c *Checker) withPolicyName(err error) error {
	refusal, ok := errors.AsType[*recovery.Refusal](err)
	if !ok || refusal.Strategy == recovery.NoStrategy { // for example, the segment has changed
		return err
	}
	return fmt.Errorf("policy %s: %w", c.own.Policy, err)
}

// rule is one constraint on one observation. It evaluates the log on first use, because most
// snapshots are used for only one kind of check.
type rule struct {
	Constraint
	observed platform.Snapshot
	guards   map[bool]recovery.Guard // by whether they decide on migration
}

func newRule(c Constraint, observed platform.Snapshot) *rule {
	return &rule{Constraint: c, observed: observed, guards: map[bool]recovery.Guard{}}
}

func (r *rule) withoutCopies() *rule {
	observed := r.observed
	observed.Inventories = slices.Clone(observed.Inventories)
	for i := range observed.Inventories {
		observed.Inventories[i].Copies = nil
	}
	return newRule(r.Constraint, observed)
}

// guard returns the verdicts for a kind of removal.
func (r *rule) guard(kind sdk.Kind) recovery.Guard {
	retention := r.Retention()
	retention.Migrate = kind == sdk.KindArchive
	guard, ok := r.guards[retention.Migrate]
	if !ok {
		guard = recovery.GuardFor(r.observed.Decide(retention))
		r.guards[retention.Migrate] = guard
	}
	return guard
}

// allow returns nil if the rule permits a removal, and otherwise a [*recovery.Refusal].
func (r *rule) allow(kind sdk.Kind, id recovery.SegmentID, fingerprint string) error {
	if kind == sdk.KindMarkArchived {
		return r.guard(kind).AllowNotify(id, fingerprint)
	}
	return r.guard(kind).Allow(id, fingerprint)
}
