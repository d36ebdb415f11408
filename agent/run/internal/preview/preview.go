// Package preview works out which segments an apply may remove beyond those that its plan deletes.
//
// The verdicts of a plan are about the log as it is now. An apply can continue after the plan's actions:
// media images and structure backups move the recovery points, and deletes make room for more copies.
// A *mark* says that a segment may then leave the system. The marks are an upper bound, because only
// the queue manager knows where the new recovery points will be.
//
// The package is pure. Its results are shown to people, and limit what a saved plan may do. They
// permit nothing: each round of an apply is planned and guarded on a new observation.
package preview

import (
	"slices"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Input is a task's plan for one target, and the observation on which it was made.
type Input struct {
	Task     guard.Task
	Snapshot platform.Snapshot
	Actions  []sdk.Action // of the plan, as the guard has left them
	IsSaved  bool         // the plan is being saved, or was
	// CanArchive is set if the task has a store to which it can copy.
	CanArchive bool
	// ImageBytes is the upper estimate of the log that media images write, or 0 if there is none.
	ImageBytes int64
	// DeleteCopy is the only log copy from which the task removes archive logs, or 0.
	DeleteCopy int
}

// Mark is a segment that an apply may remove after the actions of its plan.
type Mark struct {
	recovery.Segment
	Removal record.Removal
}

// Preview is what an apply may do to a log after the actions of its plan. The zero value is nothing.
type Preview struct {
	record.Afterwards        // this package sets only ArchivesNewLog
	Marks             []Mark // in the order of the inventories
	// Findings warn of a limit that the marked deletes may exceed.
	Findings []finding.Finding
}

// AfterActions returns the preview of an apply that moves no recovery point. Its later rounds remove
// what has lacked room for a copy, and the queue manager removes what the plan reports as archived.
func AfterActions(in Input) Preview {
	if len(in.Snapshot.Inventories) != 1 || in.Snapshot.AfterBackups != nil {
		return Preview{}
	}
	var rules []recovery.RetentionRule
	for _, c := range in.Task.Constraints {
		rules = append(rules, c.Rule)
	}
	inv := in.Snapshot.Inventories[0]
	return Preview{Marks: in.marks(inv.Segments, removals(inv, rules, in.CanArchive))}
}

// AfterPointsMove returns the preview of an apply that records media images, or backs up structures.
func AfterPointsMove(in Input) Preview {
	switch {
	case in.Snapshot.AfterBackups != nil:
		return afterBackups(in)
	case len(in.Snapshot.Inventories) == 1:
		return afterImages(in)
	}
	return Preview{}
}

// withoutCountsOfNewLog returns the rule without the settings whose effect depends on how much log
// the apply itself writes.
func withoutCountsOfNewLog(rule recovery.RetentionRule) recovery.RetentionRule {
	rule.MaxPercent = 0
	rule.KeepNewest = 0
	rule.Margin = 0
	return rule
}

// marks returns the segments that have a removal, except those that the plan itself removes.
// removals[i] belongs to segments[i].
func (in Input) marks(segments []recovery.Segment, removals []record.Removal) []Mark {
	isRemoved := in.removedByPlan()
	var marks []Mark
	for i, s := range segments {
		if removals[i] != "" && !isRemoved[s.ID] {
			marks = append(marks, Mark{s, removals[i]})
		}
	}
	return marks
}

func (in Input) removedByPlan() map[recovery.SegmentID]bool {
	migrates := in.Task.Driver.Traits().Migrates
	isRemoved := map[recovery.SegmentID]bool{}
	for _, a := range in.Actions {
		if a.Kind != sdk.KindDelete && (a.Kind != sdk.KindArchive || !migrates) {
			continue
		}
		for id := range a.Segments() {
			isRemoved[id] = true
		}
	}
	return isRemoved
}

// percentWarning returns a warning if a decision about the log after the points have moved exceeds
// the max_percent of a constraint.
func (in Input) percentWarning(c guard.Constraint, decision recovery.Decision, after string) []finding.Finding {
	if !slices.ContainsFunc(decision.Findings, func(f finding.Finding) bool { return f.Code == finding.PercentLimitExceeded }) {
		return nil
	}
	target := in.Task.Target
	f := finding.ForTarget(target.Name, finding.PercentLimitExceeded,
		"after the %s, more than %d percent of the %ss may be eligible for deletion, which is the max_percent of policy %s; an apply would then delete none of them",
		after, c.Rule.MaxPercent, target.Platform.SegmentNoun(), c.Policy)
	f.BlocksDeletion = false
	return []finding.Finding{f.WithSeverity(finding.Warning)}
}
