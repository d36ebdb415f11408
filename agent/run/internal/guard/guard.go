// Package guard decides which actions of a plugin's plan may be performed. It does not trust the
// plugin. It is pure: it reads no connection, ledger or clock, so its callers supply the evidence.
//
// A removal is an action that takes a segment off the system, or lets the queue manager do that:
// a delete, a mark-archived, or an archive action on a platform that migrates. Each is checked
// three times:
//
//  1. [Check] checks the whole plan on the snapshot from planning, and returns an [Approved].
//  2. [Checker.Recheck] checks it on a new snapshot, before the first action.
//  3. [Checker.Permit] checks each removal on a recent snapshot, and returns a [Permit].
//
// No other package can fill an Approved or a Permit. Package perform accepts only an Approved, and
// removes only the segments of a Permit. The retention rule itself is [recovery.Decide].
package guard

import (
	"slices"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Constraint is the retention that one task of a policy requires on a target.
type Constraint struct {
	Policy      string
	Rule        recovery.RetentionRule
	Generations int // see [platform.Retention]
	// IsWindowOnly is set if Rule is that of the constrained task, with another recovery window: for
	// example that of Policy, which is in mode plan.
	IsWindowOnly bool
	// Cause is set if no policy states that window, and names what does. Policy is then that of the task.
	Cause string
	// Instance is set if Rule is from another target that has the same log, and names that target.
	Instance string
}

// ForCutoff returns the constraint that makes the task of c keep the log of a promise or of the last good backup.
func (c Constraint) ForCutoff(cutoff recovery.Cutoff) Constraint {
	c.Rule.RecoveryWindow = cutoff.Window
	c.Rule.MaxDeletes = 0 // c has the limits
	c.Rule.MaxPercent = 0
	c.IsWindowOnly = true
	c.Cause = "the earlier recovery window"
	if !cutoff.LastBackup.IsZero() {
		c.Cause = "the last good backup"
	}
	return c
}

// keeper names what keeps the segments that c keeps.
func (c Constraint) keeper() string {
	if c.Cause != "" {
		return c.Cause
	}
	if c.Instance != "" {
		return "policy " + c.Policy + " for " + c.Instance + ", which has the same log"
	}
	return "policy " + c.Policy
}

// Retention returns the constraint in the form that a driver takes.
func (c Constraint) Retention() platform.Retention {
	return platform.Retention{Rule: c.Rule, Generations: c.Generations}
}

// Task is one task on one target, with all that limits it.
type Task struct {
	policies.Task
	Policy string
	Target mq.Target
	Driver platform.Driver
	// Constraints are those of all tasks in mode apply on the target, and of a recovery window in mode
	// plan that binds. The first is the task's own.
	Constraints []Constraint
	// Suspensions are mistakes in the configuration. While there is one, the task deletes nothing.
	Suspensions []finding.Finding
	// Declared lists the kinds of action that the plugin has declared.
	Declared []sdk.Kind
	// IsBuiltin is set if the plugin is part of mqhk.
	IsBuiltin bool
}

// FullName returns "policy/task".
func (t Task) FullName() string { return t.Policy + "/" + t.Name }

// Proposal is a plan and the evidence on which it is checked.
type Proposal struct {
	Plan sdk.Plan
	// IsSaved is set if the actions come from a saved plan. The verdicts are then the agent's.
	IsSaved bool
	// RefusedQueries describes the forbidden queries that the plugin sent.
	RefusedQueries []string
	// Directories has the inode of each directory in which the task may delete and save files, by path.
	Directories map[string]string
	// Snapshot is the agent's own observation of the log. Without one, no removal is approved.
	Snapshot snapshot.Snapshot
	// Doubts are reasons not to act that the snapshot does not show, such as a damaged ledger.
	Doubts []finding.Finding
}

// Result is the result of [Check].
type Result struct {
	// Refusals say why no action may be performed. If there are any, Approved is empty.
	Refusals []finding.Finding
	// Plan is the proposed plan without the removals that must wait, and Deferred reports those.
	Plan     sdk.Plan
	Deferred []finding.Finding
	// Withheld are the actions of Plan that are only reported, because the task lacks the opt-in
	// capabilities in Missing.
	Withheld []sdk.Action
	Missing  policies.Capabilities
	// Approved has the other actions of Plan.
	Approved Approved
}

// IsBlocked reports whether no action of the plan may be performed.
func (r Result) IsBlocked() bool { return len(r.Refusals) > 0 }

// Block returns the result with further reasons to perform no action. They come first.
func (r Result) Block(reasons ...finding.Finding) Result {
	if len(reasons) == 0 {
		return r
	}
	return Result{Refusals: slices.Concat(reasons, r.Refusals), Plan: r.Plan, Deferred: r.Deferred}
}

// LeadingDeletes returns the result for only [Approved.LeadingDeletes]. Its plan asks for another
// round, which has the other actions.
func (r Result) LeadingDeletes() Result {
	approved := r.Approved.LeadingDeletes()
	r.Plan.Actions = approved.actions
	r.Plan.Replan = true
	return Result{Plan: r.Plan, Deferred: r.Deferred, Approved: approved}
}

// Approved is a list of actions that have passed [Check]. The zero value has none.
type Approved struct {
	task     Task
	actions  []sdk.Action
	baseline snapshot.Baseline
	present  map[string]int

	removesMediaLog bool
}

// Actions returns the actions in the order of the plan. A delete may stand for a range of
// segments. The caller must not change them.
func (a Approved) Actions() []sdk.Action { return a.actions }

// Step names a single approved action.
type Step struct {
	Action int // index in [Approved.Actions]
	Offset int // in the range of that action
}

// At returns the action of a step.
func (a Approved) At(step Step) sdk.Action { return a.actions[step.Action].At(step.Offset) }

// Baseline identifies the log on which the actions were checked.
func (a Approved) Baseline() snapshot.Baseline { return a.baseline }

// NamesSegments reports whether any action names a segment.
func (a Approved) NamesSegments() bool {
	return slices.ContainsFunc(a.actions, func(action sdk.Action) bool { return IsSegmentAction(action.Kind) })
}

// RemovesMediaLog reports whether an action removes a segment that a media recovery may read. Only
// then does a later check depend on whether an object is damaged.
func (a Approved) RemovesMediaLog() bool { return a.removesMediaLog }

// LeadingDeletes returns the deletes that precede all other actions. They wait for nothing, and
// need no space.
func (a Approved) LeadingDeletes() Approved {
	if i := slices.IndexFunc(a.actions, func(action sdk.Action) bool { return !isDelete(action) }); i >= 0 {
		a.actions = a.actions[:i]
	}
	return a
}

// Check decides which actions of a plan may be performed. One faulty action blocks the whole
// plan. What another task keeps, or what exceeds a limit together with the removals that the run
// has already made, is no fault: it is taken out of the plan.
func Check(task Task, proposal Proposal, removed Tally) Result {
	if refusals := refusalsOf(task, proposal); len(refusals) > 0 {
		return Result{Refusals: refusals, Plan: proposal.Plan}
	}
	present := countPresent(proposal.Snapshot)
	var plan sdk.Plan
	var deferred []finding.Finding
	if task.IsSuspended() {
		plan = suspend(task, proposal)
		deferred = task.Suspensions
	} else {
		deferrals := findDeferrals(task, proposal, removed.startingFrom(present))
		plan = withoutDeferred(task, proposal.Plan, deferrals)
		deferred = deferralFindings(task, deferrals)
	}
	permitted, withheld, missing := splitByOptIn(task, plan.Actions)
	return Result{
		Plan:     plan,
		Deferred: deferred,
		Withheld: withheld,
		Missing:  missing,
		Approved: Approved{
			task: task, actions: permitted, baseline: proposal.Snapshot.Baseline(), present: present,
			removesMediaLog: removesMediaLog(task, permitted, proposal.Snapshot),
		},
	}
}

func removesMediaLog(task Task, actions []sdk.Action, snap snapshot.Snapshot) bool {
	starts := map[string]recovery.Position{}
	for _, inv := range snap.Inventories {
		starts[inv.QueueManager] = inv.MediaLogStart()
	}
	for id := range segmentsOf(actions, task.IsRemoval) {
		segment, ok := snap.Segment(id)
		if !ok || segment.From >= starts[id.QueueManager] {
			return true
		}
	}
	return false
}

// refusalsOf returns the reasons to block a plan. Each check relies on those before it.
func refusalsOf(task Task, proposal Proposal) []finding.Finding {
	if refusals := append(Validate(task, proposal), proposal.Doubts...); len(refusals) > 0 {
		return refusals
	}
	if refusals := checkScope(task, proposal); len(refusals) > 0 {
		return refusals
	}
	if stop := newChecker(task, proposal.Snapshot).checkPlan(proposal.Plan.Actions); stop != nil {
		if stop.Code == finding.GuardRefused && !proposal.IsSaved { // the plugin had the same responses
			return []finding.Finding{stop.WithRemedy("%s", task.faultRemedy())}
		}
		return []finding.Finding{stop.Finding}
	}
	if proposal.IsSaved {
		return nil
	}
	return checkVerdicts(task, proposal.Plan)
}

// StopError is a reason to make no more changes on a target in this run. It is reported as a
// finding, and not as a failure of the task.
type StopError struct{ finding.Finding }

func (e *StopError) Error() string { return e.Message }

// Stopf returns a StopError whose finding is about the target.
func Stopf(target mq.Target, code finding.Code, format string, args ...any) *StopError {
	return &StopError{finding.ForTarget(target.Name, code, format, args...)}
}

// IsSegmentAction reports whether an action of this kind names a segment.
func IsSegmentAction(kind sdk.Kind) bool {
	return kind == sdk.KindDelete || kind == sdk.KindArchive || kind == sdk.KindMarkArchived
}

// IsFileAction reports whether an action of this kind names files.
func IsFileAction(kind sdk.Kind) bool {
	return kind == sdk.KindDeleteFile || kind == sdk.KindSaveDocument
}

// UsesFiles reports whether the task's plugin deletes or saves files.
func (t Task) UsesFiles() bool { return slices.ContainsFunc(t.Declared, IsFileAction) }

// IsOnlyForFiles reports whether the task's plugin works on files and cannot affect the log.
func (t Task) IsOnlyForFiles() bool {
	return t.UsesFiles() && !slices.ContainsFunc(t.Declared, IsSegmentAction) && !slices.Contains(t.Declared, sdk.KindCommand)
}

// NeedsSnapshot reports whether the agent must observe the log to check these actions.
func (t Task) NeedsSnapshot(actions ...sdk.Action) bool {
	switch {
	case t.IsOnlyForFiles():
		return false
	case t.Driver.Traits().ReadsLogOnDemand:
		return slices.ContainsFunc(actions, func(a sdk.Action) bool { return IsSegmentAction(a.Kind) })
	case t.IsCustom(): // for a command, the snapshot shows the identity and the scope
		return slices.ContainsFunc(actions, func(a sdk.Action) bool { return IsSegmentAction(a.Kind) || a.Kind == sdk.KindCommand })
	}
	return true
}

// IsRemoval reports whether an action takes a segment off the system, or lets the queue manager do that.
func (t Task) IsRemoval(a sdk.Action) bool {
	if a.Kind == sdk.KindArchive {
		return t.Driver.Traits().Migrates
	}
	return a.Kind == sdk.KindDelete || a.Kind == sdk.KindMarkArchived
}

// faultRemedy returns the remedy for a plan that no correct plugin would make.
func (t Task) faultRemedy() string {
	if _, isScript := t.Script(); isScript {
		return "Correct the script. None of the task's commands was run, and no other task is affected."
	}
	if t.IsBuiltin {
		return "This is a bug in mqhk. Please report it, with the output of mqhk version and of mqhk plan --verbose."
	}
	return "The plugin is faulty or malicious: stop using it and tell its author."
}

// fault reports an action or query that no correct plugin would plan or send.
func (t Task) fault(format string, args ...any) finding.Finding {
	return finding.ForTarget(t.Target.Name, finding.ActionRefused, format, args...).WithRemedy("%s", t.faultRemedy())
}
