// Package account builds the record of a task from what has happened in it.
//
// A task consists of rounds. A [Round] is one plan, and what became of its actions. A dry run has one
// round. An apply has one or more, and then observes the log again, which is its [ReadBack]. Package run
// collects these facts in a [Task], and changes none of them afterwards.
//
// [Build] derives the record from the facts. What was done comes from the outcomes of all rounds. The
// present state comes from the last observation. For example, suppose that the first round deletes
// extents 0 to 6 and records media images, and that the second round deletes extents 7 and 8. The record
// then lists nine deleted extents, and has the recovery points that the second round has seen.
//
// The package is pure: it reads no connection, ledger or clock.
package account

import (
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Task is all that has happened in one task on one target.
type Task struct {
	// Unplanned is the record of the task before its first plan. It names the target, the policy and so on.
	Unplanned record.Target
	IsApply   bool
	Migrates  bool // an archive action migrates its segment; see [platform.Traits]
	// Commands returns the commands of an action on a segment; see [platform.Driver].
	Commands func(action sdk.Action, isUnsaved bool) ([]sdk.Command, error)

	Rounds []Round
	// ReadBack is nil if no round has acted on the log, or if the log could not be observed.
	ReadBack *ReadBack
	// StillListed are the segments whose deletes were reported as done, but which a read-back has found.
	StillListed []recovery.SegmentID
	// FinalPlan is a plan that was made after the last actions, only to see their effect. It is nil
	// unless [Task.NeedsFinalPlan] has asked for one.
	FinalPlan *Round
	// Verification is nil unless the routine check of the copies has found a problem.
	Verification *Verification

	// Findings do not belong to a round, so no round can end them. An example is a request to stop.
	Findings []finding.Finding
	record.Ending
}

// Build returns the record of a task. It does not change the task.
func Build(t Task) record.Target {
	rec := t.Unplanned
	rec.End(t.Ending)
	if len(t.Rounds) > 0 {
		t.describeState(&rec)
		rec.Segments, rec.Totals = t.segments()
		rec.Actions = t.actions()
	}
	rec.Findings = t.findings()
	rec.MissedBackup = t.IsApply && slices.ContainsFunc(rec.Findings, isAboutWholeBackup)
	if t.IsApply && len(t.Rounds) > 0 {
		rec.LogBefore = t.Rounds[0].bytesOnSystem()
	}
	if t.ReadBack != nil {
		rec.ReadBack = t.ReadBack.record(rec.Totals)
	}
	if t.Verification != nil {
		rec.Recovery.Readiness = t.Verification.Readiness
		if rec.ReadBack != nil {
			rec.ReadBack.Readiness = t.Verification.Readiness
		}
	}
	return rec
}

// isAboutWholeBackup reports whether f says that no configuration backup could be made. If the backup
// lacks only one file, the finding has that file as its object.
func isAboutWholeBackup(f finding.Finding) bool {
	return f.Code == finding.BackupIncomplete && f.Object == "" && f.Severity > finding.Info
}

// describeState sets the fields of rec that describe the target as it was last seen.
func (t Task) describeState(rec *record.Target) {
	last := t.lastRound()
	rec.NoLog = last.NoLog
	rec.Windows = last.IsWindows
	rec.Unanswered = append([]string{}, last.Unanswered...)
	rec.Reclaim = last.Reclaim
	rec.Recovery = last.Recovery
	rec.Recovery.Guarantee = t.Unplanned.Recovery.Guarantee
	for _, round := range t.Rounds {
		for _, s := range round.Stores {
			if !slices.ContainsFunc(rec.Stores, func(other record.Store) bool { return other.Name == s.Name }) {
				rec.Stores = append(rec.Stores, s)
			}
		}
	}

	// A log has its read-back. Only a plan can show what a command has done to other objects.
	newest := last
	if final := t.FinalPlan; final != nil && last.NoLog && t.HasSentCommand() && !t.hasNewGap(*final, last) {
		newest = *final
	}
	rec.Observed = newest.Observed
	rec.Objects = newest.Objects
	rec.Charts = newest.Charts
	rec.Gauges = newest.Gauges
}

func (t Task) lastRound() Round { return t.Rounds[len(t.Rounds)-1] }

// HasLog reports whether the task is about log segments.
func (t Task) HasLog() bool {
	if len(t.Rounds) == 0 {
		return !t.Unplanned.NoLog
	}
	return !t.lastRound().NoLog
}

// Continued returns the task as the start of further rounds. These will observe the target again, and
// so replace the final plan. They do not verify the copies again, so the findings about those stay.
func (t Task) Continued() Task {
	if t.Verification != nil {
		t.Findings = slices.Concat(t.Verification.Findings, t.Findings)
	}
	t.Verification = nil
	t.FinalPlan = nil
	return t
}

// Verification is what follows from a failed check of the needed copies.
type Verification struct {
	Findings  []finding.Finding
	Readiness record.Readiness // without the copies that have failed
	// HasCopy reports whether a segment still has a usable copy. It is nil if that is unknown.
	HasCopy func(recovery.SegmentID) bool
}
