package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file checks the plan that a plugin returns. validatePlan checks each action on its
// own, and checkPlan then checks the plan against the agent's own snapshot of the target.
// Any objection blocks the whole plan. A job is one task on one target.

// checkPlan checks a plugin's plan against the agent's own snapshot and blocks the plan
// if anything is wrong. The argument refused holds the findings of validatePlan. The
// snapshot is built from the responses that the plugin received, so no query is sent
// twice. Dry runs are checked in the same way.
func (r *runner) checkPlan(ctx context.Context, j job, planned *jobPlan, cache *querycache.Cache, refused []finding.Finding) error {
	var err error
	if !j.needsSnapshot(planned.plan.Actions...) {
		var ledgerProblems []finding.Finding
		if !planned.record.NoLog || slices.ContainsFunc(planned.plan.Actions, isFileDelete) { // these depend on the ledger's holds and notes
			ledgerProblems, err = r.ledgerCheck.Findings(ctx, r.Env(), j.target)
		}
		r.blockPlan(planned, append(refused, ledgerProblems...))
		return err
	}
	view := cache.View()
	if planned.snapshot, err = snapshot.Take(ctx, view, j.target, j.constraint().retention()); err != nil {
		return err
	}
	planned.record.Findings = slices.Insert(planned.record.Findings, 0, r.checkCopies(ctx, j, planned.snapshot)...)
	// A run without an observation time does not count as the first run on the target.
	planned.record.Observed = cmp.Or(planned.record.Observed, observedTime(planned.snapshot.Inventories...))
	planned.record.Windows = mq.IsWindowsPath(planned.snapshot.Directory)
	if r.Gate.Mode() == connect.Apply { // the start time reveals a queue manager restart between planning and the first delete
		planned.snapshot.ReadStartTime(ctx, view, j.target)
	}
	misplaced, err := r.checkLocation(ctx, j.target, planned.snapshot)
	if err != nil {
		return err
	}
	if len(misplaced) > 0 {
		r.blockPlan(planned, append(refused, misplaced...))
		planned.snapshot = snapshot.Snapshot{} // it may show another log, so nothing is recorded from it
		return nil
	}
	if err := r.recordSnapshot(ctx, j, planned.snapshot); err != nil {
		return err
	}
	// An earlier task of this run may have found the log reverted, although this snapshot
	// no longer shows it.
	if r.rememberReverted(j.target.Name, planned.snapshot.Reverted) {
		refused = append(refused, finding.New(finding.RecoveryPointWentBack, "%s: this run found that the log was reverted to an older state; the next run will continue", j.target.Name))
	}
	ledgerProblems, err := r.ledgerCheck.Findings(ctx, r.Env(), j.target)
	if err != nil {
		return err
	}
	refused = append(refused, ledgerProblems...)
	if len(refused) == 0 {
		refused = checkScope(j, planned)
	}
	if len(refused) == 0 {
		refused = r.guardFindings(j, planned)
	}
	if len(refused) == 0 && j.saved == nil { // a saved plan has no verdicts of its own
		refused = checkVerdicts(j, planned.plan)
	}
	if len(refused) == 0 {
		r.deferToOtherTasks(j, planned)
	}
	r.blockPlan(planned, refused)
	return nil
}

// checkLocation is [operation.Env.CheckLocation]. A recorded run remembers the location first,
// so that of two parallel runs on one directory at least one sees the other.
func (r *runner) checkLocation(ctx context.Context, target mq.Target, snap snapshot.Snapshot) ([]finding.Finding, error) {
	if r.isRecorded {
		if err := r.Env().RememberLocation(context.WithoutCancel(ctx), target, snap); err != nil {
			return nil, err
		}
	}
	return r.Env().CheckLocation(ctx, target, snap)
}

// guardFindings returns the deletion guard's objection to a plan that breaks the rule of its
// own task. What other tasks keep is no objection; see deferToOtherTasks.
func (r *runner) guardFindings(j job, planned *jobPlan) []finding.Finding {
	// This guard never takes another snapshot, so its observe function is nil.
	stop := newDeletionGuard(j.target, []Constraint{j.constraint()}, planned.snapshot, r.Now, nil).checkPlan(planned.plan.Actions)
	switch {
	case stop == nil:
		return nil
	case stop.Code == finding.GuardRefused && j.saved == nil: // the plugin had the same responses
		return []finding.Finding{stop.WithRemedy("%s", j.faultRemedy())}
	}
	return []finding.Finding{stop.Finding}
}

// faultRemedy returns the remedy for a plan that no correct plugin would make.
func (j job) faultRemedy() string {
	if j.isBuiltin {
		return "This is a bug in mqhk. Please report it, with the output of mqhk version and of mqhk plan --verbose."
	}
	return "The plugin is faulty or malicious: stop using it and tell its author."
}

// faultFinding reports an action or query that no correct plugin would plan or send.
func (j job) faultFinding(format string, args ...any) finding.Finding {
	return finding.ForTarget(j.target.Name, finding.ActionRefused, format, args...).WithRemedy("%s", j.faultRemedy())
}

// blockPlan prevents all actions of a plan if there are any reasons, and updates the
// recorded verdicts, actions and findings to match.
func (r *runner) blockPlan(planned *jobPlan, reasons []finding.Finding) {
	if len(reasons) == 0 {
		return
	}
	planned.blocked = true
	rec := &planned.record
	rec.Findings = append(append([]finding.Finding{}, reasons...), rec.Findings...)
	for i := range rec.Actions {
		rec.Actions[i].Outcome, rec.Actions[i].Evidence = sdk.Skipped, reasons[0].Message
	}
	rec.Totals = record.Totals{}
	for i := range rec.Segments {
		s := &rec.Segments[i]
		kind := recovery.ParseVerdictKind(s.Verdict)
		if kind.Deletes() || kind == recovery.Archive {
			s.Verdict, s.Reason, s.Explanation = recovery.Defer.String(), string(reasons[0].Code), recovery.BlockedPrefix+reasons[0].Message
		}
		countSegment(&rec.Totals, recovery.Segment{State: recovery.ParseState(s.State), Bytes: s.Bytes}, recovery.Verdict{Kind: recovery.ParseVerdictKind(s.Verdict)})
	}
	// Nothing is deleted now, so work out again whether each recovery could start (the
	// recoverability).
	if inventories := planned.snapshot.Inventories; len(inventories) > 0 {
		rec.Recovery.Readiness = worstReadiness(currentRecoverability(inventories))
	}
}

// maxListedRefusals limits how many rejected queries and actions are
// reported individually.
const maxListedRefusals = 3

// validatePlan returns findings for forbidden queries and for actions that are malformed
// or not allowed. Any finding blocks the whole plan, because the plugin is faulty or
// hostile.
func validatePlan(j job, description sdk.Description, plan sdk.Plan, refusedQueries []string) []finding.Finding {
	var refusals []string
	for _, q := range refusedQueries {
		refusals = append(refusals, fmt.Sprintf("plugin %s: %s", j.task.Plugin, q))
	}
	earlierIDs := make(map[string]bool, len(plan.Actions))
	deleted := make(map[recovery.SegmentID]bool)
	for _, a := range plan.Actions {
		if why := validateAction(j, description, a, earlierIDs, deleted); why != "" {
			refusals = append(refusals, fmt.Sprintf("%s %s: %s", a.Kind, a.ID, why))
		}
		earlierIDs[a.ID] = true
		if a.Kind == sdk.KindDelete {
			deleted[a.Segment] = true
		}
	}
	if more := len(refusals) - maxListedRefusals; more > 0 {
		refusals = append(refusals[:maxListedRefusals], fmt.Sprintf("%d more queries or actions were refused", more))
	}
	var findings []finding.Finding
	for _, text := range refusals {
		findings = append(findings, j.faultFinding("%s", text))
	}
	return slices.Concat(j.files.refused, findings, checkAllowList(j, plan))
}

// checkVerdicts rejects a plan that deletes a segment although the plan's own verdict
// retains that segment. The report would otherwise contradict the actions.
func checkVerdicts(j job, plan sdk.Plan) []finding.Finding {
	deletable := make(map[recovery.SegmentID]bool)
	for _, m := range plan.Decision.Managers {
		for i, v := range m.Verdicts {
			if v.Kind.Deletes() {
				deletable[m.Inventory.Segments[i].ID] = true
			}
		}
	}
	for _, a := range plan.Actions {
		if a.Kind == sdk.KindDelete && !deletable[a.Segment] {
			return []finding.Finding{j.faultFinding("delete %s: the plan's own verdict retains %s", a.ID, a.Segment)}
		}
	}
	return nil
}

// validateAction returns why an action is invalid, or "". The maps earlierIDs and deleted
// hold the IDs of the preceding actions in the plan and the segments that they delete.
func validateAction(j job, description sdk.Description, a sdk.Action, earlierIDs map[string]bool, deleted map[recovery.SegmentID]bool) string {
	switch {
	case a.ID == "":
		return "it has no ID"
	case earlierIDs[a.ID]:
		return "another action has the same ID"
	case !slices.Contains(description.Actions, a.Kind):
		return "the plugin did not declare this kind of action"
	case a.Timeout < 0:
		return "its timeout is negative"
	case a.Timeout > sdk.MaxTimeout:
		return fmt.Sprintf("its timeout of %s exceeds the maximum of %s", a.Timeout, sdk.MaxTimeout)
	case a.QueueManager != "" && !j.target.Owns(a.QueueManager):
		return fmt.Sprintf("it is labelled %q, which is not the target", a.QueueManager)
	case slices.ContainsFunc(a.DependsOn, func(id string) bool { return !earlierIDs[id] }):
		return "it depends on an action that does not precede it"
	}
	switch a.Kind {
	case sdk.KindCommand:
		return validateCommand(j.target, a.Command)
	case sdk.KindDeleteFile, sdk.KindSaveDocument:
		return validateFileAction(j, a)
	case sdk.KindArchive:
		if a.Store != j.task.Store {
			return fmt.Sprintf("it archives to store %q, but the task's store is %q", a.Store, j.task.Store)
		}
		return validateSegmentAction(j.target, a)
	case sdk.KindDelete, sdk.KindMarkArchived:
		if deleted[a.Segment] {
			return "the segment is deleted by an earlier action"
		}
		if a.Kind == sdk.KindMarkArchived && j.target.Platform != mq.Multiplatforms {
			return j.target.Platform.SegmentNoun() + "s cannot be marked as archived"
		}
		return validateSegmentAction(j.target, a)
	case sdk.KindAlert:
		if a.Command != (sdk.Command{}) {
			return "an alert must not have a command"
		}
		return ""
	default:
		return "unknown kind of action"
	}
}

// checkScope rejects commands that affect objects outside the target, whichever queue
// manager the action names. The platform's connect.Writer checks this again before it
// sends a command.
func checkScope(j job, planned *jobPlan) []finding.Finding {
	findings := checkObjectPaths(j, planned)
	for _, inv := range planned.snapshot.Inventories {
		// On IBM i, the incarnation (the identity of the log) begins with LIBRARY/JOURNAL.
		library, _, _ := strings.Cut(inv.Incarnation, "/")
		for _, a := range planned.plan.Actions {
			if a.Command == (sdk.Command{}) || a.QueueManager != inv.QueueManager && a.Command.QueueManager != inv.QueueManager {
				continue
			}
			if err := j.driver().CheckScope(j.target, library, a.Command); err != nil {
				findings = append(findings, j.faultFinding("%s %s: %v", a.Kind, a.ID, err))
			}
		}
	}
	return findings
}

// checkObjectPaths rejects an action whose Object, the path that is displayed, is not the
// file of its Segment. The deletion guard checks only Segment, but reports and generated
// scripts use Object.
func checkObjectPaths(j job, planned *jobPlan) []finding.Finding {
	if planned.snapshot.Directory == "" {
		return nil
	}
	for _, a := range planned.plan.Actions {
		if isSegmentAction(a.Kind) && a.Object != mq.JoinPath(planned.snapshot.Directory, a.Segment.Name) {
			return []finding.Finding{j.faultFinding("%s %s: its object is %s, but its segment is %s in %s",
				a.Kind, a.ID, a.Object, a.Segment, planned.snapshot.Directory)}
		}
	}
	return nil
}

// validateCommand returns why a command is invalid, or "". Only commands of class
// classify.Change, which modify the target without deleting log data, are valid. A
// command that deletes log data, or lets the queue manager delete it, is invalid even
// inside another command.
func validateCommand(target mq.Target, c sdk.Command) string {
	class, verb, err := classify.Classify(c.Language, c.Text)
	switch {
	case !target.Owns(c.QueueManager):
		return fmt.Sprintf("its command is for %q, which is not the target", c.QueueManager)
	case err != nil:
		return err.Error()
	case class != classify.Change:
		return fmt.Sprintf("%s is a %s, but a command action must be a change", verb, class)
	}
	// On z/OS, which is observed on demand, there may be no snapshot, so check the scope
	// here. On other platforms, checkScope does that once there is a snapshot.
	if driver := drivers.For(target); target.Platform == mq.ZOS {
		if err := driver.CheckScope(target, "", c); err != nil {
			return err.Error()
		}
	}
	return ""
}

// validateSegmentAction returns why an archive, delete or mark-archived action is
// invalid, or "".
func validateSegmentAction(target mq.Target, a sdk.Action) string {
	switch {
	case !target.Owns(a.Segment.QueueManager):
		return fmt.Sprintf("its segment belongs to %q, which is not the target", a.Segment.QueueManager)
	case a.Command != (sdk.Command{}):
		return "an action on a segment must not have a command"
	}
	return ""
}
