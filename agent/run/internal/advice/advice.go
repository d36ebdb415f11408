// Package advice answers "mqhk plan --need SIZE". It lists steps that free space on the disk of a log,
// each of which relaxes the policy further. It only reads, and adds no actions to the plan.
package advice

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/internal/storecheck"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Request asks how to free space under the plan of one task.
type Request struct {
	operation.Env
	Bytes int64

	Task guard.Task
	// Rule keeps what the task and all other tasks that bind it keep.
	Rule recovery.RetentionRule
	// Edit plans the edits of a step; see [editor.Editor.Plan].
	Edit         func([]finding.Edit) (editor.Plan, error)
	IsInModePlan bool
	ModeEdit     finding.Edit // lets the task make changes
	PolicyFile   string       // empty for a bundled policy

	Plan     sdk.Plan
	Snapshot snapshot.Snapshot // on which the guard has checked the plan
	// Findings are those of the plan. If the guard has blocked it, the first one says why.
	Findings     []finding.Finding
	IsBlocked    bool
	CanArchive   bool
	IsTranscript bool
}

func (r Request) store() storecheck.Checker { return storecheck.Checker{Env: r.Env, Task: r.Task} }

// FreeSpace returns the steps, and a finding if all of them together free too little.
func FreeSpace(ctx context.Context, r Request) (*record.Reclaim, []finding.Finding) {
	var options recovery.ReclaimPlan
	// Raising an exceeded limit is one of the steps.
	isObstacle := func(f finding.Finding) bool { return f.BlocksDeletion && f.Code != finding.PercentLimitExceeded }
	switch i := slices.IndexFunc(r.Findings, isObstacle); {
	case i >= 0 || r.IsBlocked:
		options.Blocked = r.Findings[max(i, 0)].Message
	case r.Task.Driver.Traits().Migrates:
		options.Blocked = "on " + r.Task.Target.Platform.DisplayName() + " the log alone does not show what can be deleted"
	default:
		options = recovery.PlanReclaim(r.Snapshot.Inventories, r.Rule, r.Bytes, r.reclaimOptions())
	}
	reclaim := &record.Reclaim{Bytes: r.Bytes, Blocked: options.Blocked, Met: options.Met, PolicyFile: r.PolicyFile}
	if options.Blocked == "" {
		reclaim.Releases = r.releases(ctx)
		if images := r.imageOption(); !images.IsTaken() {
			reclaim.NoImages = images.Reason
		}
	}
	var total int64
	for i, step := range options.Steps {
		entry := r.describeStep(ctx, step)
		if step.ToArchive > 0 {
			entry.Prerequisites = append(entry.Prerequisites, r.storeObstacles(ctx, options.Steps[:i+1])...)
		}
		r.addEdit(&entry, step.Rule)
		reclaim.Steps = append(reclaim.Steps, entry)
		total = step.Total
	}
	for _, retained := range options.Retained {
		reclaim.Retained = append(reclaim.Retained, record.RetainedGroup{
			Reason: retained.Verdict.Reason, Explanation: retained.Verdict.Explanation, First: retained.First.String(), Last: retained.Last.String(),
			Segments: retained.Segments, Bytes: retained.Bytes,
		})
	}
	if options.Met {
		return reclaim, nil
	}
	f := finding.ForTarget(r.Task.Target.Name, finding.SpaceGoalNotMet, "%s was requested, but at most %s can be freed", humanize.Bytes(r.Bytes), humanize.Bytes(total))
	return reclaim, []finding.Finding{f.WithMeasurement(float64(total), finding.Bytes)}
}

// imageOption returns the zero value if the plugin says nothing about media images.
func (r Request) imageOption() sdk.ImageOption {
	if plan := r.Plan.Space; plan != nil && plan.ImageOption != nil {
		return *plan.ImageOption
	}
	return sdk.ImageOption{}
}

// afterImages returns the observed log as the option of media images leaves it.
func (r Request) afterImages() []recovery.Inventory {
	images := r.imageOption()
	if !images.IsTaken() {
		return nil
	}
	return []recovery.Inventory{space.AfterImages(r.Snapshot.Inventories[0], images.OldestUnit)}
}

func (r Request) reclaimOptions() recovery.ReclaimOptions {
	plan := r.Plan.Space
	if plan == nil {
		return recovery.ReclaimOptions{}
	}
	images := r.imageOption()
	return recovery.ReclaimOptions{
		CannotArchive: !r.CanArchive || plan.Decision.ArchiveRest.Verdict == space.NoRoom,
		AfterImages:   r.afterImages(),
		ImageBytes:    images.Writes,
		ImageSegments: images.Segments,

		ImagesNeedLimitsLifted: images.NeedsLimitsLifted,
	}
}

// releases returns the notes and holds of a target that can keep log.
func (r Request) releases(ctx context.Context) []record.Release {
	target := r.Task.Target
	if r.Ledger == nil {
		return nil
	}
	// The plan has just read both, and is blocked if that fails.
	notes, _ := r.Notes(ctx, target.Name)
	holds, _ := r.Holds(ctx, target.Name)
	if now, err := r.AgentTime(ctx, target); err == nil {
		holds = ledger.Unexpired(holds, now)
	}
	var releases []record.Release
	for _, n := range notes {
		if n.Kind == ledger.DataBackup {
			releases = append(releases, record.Release{
				GivesUp: fmt.Sprintf("rolling the backup of note %d forward (%s)", n.ID, cmp.Or(n.Text, n.At.Format(time.DateOnly))),
				Args:    []string{"note", "end", n.Target, strconv.FormatInt(n.ID, 10)},
			})
		}
	}
	for _, h := range holds {
		releases = append(releases, record.Release{
			GivesUp: fmt.Sprintf("the log that hold %d keeps (%s)", h.ID, h.Reason),
			Args:    []string{"hold", "lift", strconv.FormatInt(h.ID, 10)},
		})
	}
	return releases
}

// archiveObstacle says why the disk would lack room to archive the segments of a step, or returns "".
func (r Request) archiveObstacle(step recovery.Step) string {
	if r.Plan.Space == nil {
		return ""
	}
	input := space.Input{Disk: r.Plan.Space.Disk}
	input.Disk.Free += step.Total - step.Bytes
	for i, id := range step.Segments {
		segment, _ := r.Snapshot.Segment(id)
		needsCopy := i >= len(step.Segments)-step.ToArchive // the newer ones, as a rule
		input.Removals = append(input.Removals, space.Removal{Bytes: segment.Bytes, NeedsCopy: needsCopy})
	}
	if rest := space.Decide(input).ArchiveRest; rest.Verdict == space.NoRoom {
		return rest.Reason + "; " + input.Disk.Staging.Alternatives()
	}
	return ""
}

// storeObstacles says why the store would lack room for the copies of all these steps.
func (r Request) storeObstacles(ctx context.Context, steps []recovery.Step) []string {
	if plan := r.Plan.Space; plan != nil && plan.Disk.Staging == space.StoreOnDisk {
		return nil // see archiveObstacle
	}
	var count int
	var bytes int64
	for _, step := range steps {
		for _, id := range step.Segments[len(step.Segments)-step.ToArchive:] {
			segment, _ := r.Snapshot.Segment(id)
			count++
			bytes += segment.Bytes
		}
	}
	var obstacles []string
	for _, f := range r.store().RoomFindings(ctx, r.Plan, count, bytes) {
		obstacles = append(obstacles, f.Message+"; enlarge or prune it first")
	}
	return obstacles
}

func (r Request) describeStep(ctx context.Context, step recovery.Step) record.ReclaimStep {
	snap := r.Snapshot
	if after := r.afterImages(); after != nil && step.Cost >= recovery.CostImages {
		snap.Inventories = after
	}
	entry := record.ReclaimStep{
		Cost: step.Cost.String(), Explanation: costExplanations[step.Cost],
		First: step.Segments[0].String(), Last: step.Segments[len(step.Segments)-1].String(),
		Segments: len(step.Segments), SegmentsToArchive: step.ToArchive, SegmentsToDelete: step.SegmentsToReachGoal,
		Bytes: step.Bytes, TotalBytes: step.Total, Readiness: account.WorstReadiness(step.Recoverability),
	}
	isAboutWindow := step.Cost == recovery.CostWindow || step.Cost == recovery.CostMinAge
	if window := step.Rule.Window(); window < r.Rule.Window() && !isAboutWindow {
		entry.Explanation += fmt.Sprintf(". This option also shortens the recovery window to %s, so older backups can no longer be rolled forward", humanize.Duration(window))
	}
	// A plan from a transcript ends after its first round.
	if step.Cost == recovery.CostImages && (r.IsTranscript || !r.Plan.Space.Decision.Images.IsTaken()) {
		entry.Commands = r.imageOption().Commands
	}
	if step.ToArchive > 0 {
		if why := r.archiveObstacle(step); why != "" {
			entry.Prerequisites = append(entry.Prerequisites, why)
		}
		entry.Store = r.Task.Store
		for _, f := range r.store().Findings(ctx, r.Gate.LocalLogPath(r.Task.Target, snap.Directory)) {
			if f.Code == finding.StoreUnusable {
				entry.Prerequisites = append(entry.Prerequisites, f.Message)
			}
		}
		if r.store().IsExternal() {
			entry.Prerequisites = append(entry.Prerequisites, "store "+entry.Store+" is external: the site must save them first")
		}
	}
	for _, c := range r.Task.Constraints[1:] { // the first is the task's own
		if c.IsWindowOnly { // the step shortens it
			continue
		}
		c.Rule = c.Rule.RelaxedTo(step.Rule) // as the step's edit leaves it
		verdicts := recovery.GuardFor(snap.Decide(c.Retention()))
		if slices.ContainsFunc(step.Segments, func(id recovery.SegmentID) bool {
			segment, _ := snap.Segment(id)
			return verdicts.AllowOnceArchived(id, segment.Fingerprint) != nil
		}) {
			entry.Prerequisites = append(entry.Prerequisites, "policy "+c.Policy+", which also applies to this target, retains some of them")
		}
	}
	return entry
}

var costExplanations = map[recovery.Cost]string{
	recovery.CostNothing:    "eligible for deletion under the current policy",
	recovery.CostImages:     "eligible after new media images, which fit and affect no recovery",
	recovery.CostStore:      "eligible under the current policy, but only once they can be archived",
	recovery.CostLimits:     "retained only by the policy's limits, which protect against wrong recovery points; check the recovery points first",
	recovery.CostMinAge:     "retained only by min_age; if they are deleted, older backups that have no note can no longer be rolled forward",
	recovery.CostWindow:     `retained only by the recovery window; if they are deleted, older backups can no longer be rolled forward. A recovery window of "0s" protects no backup`,
	recovery.CostKeepNewest: "not required by the recovery guarantee; retained only by keep_newest",
	recovery.CostMargin:     "not required by the recovery guarantee; retained only by margin",
	recovery.CostUnsaved: "not required for recovery, but they or older segments were never saved, so archive them first. " +
		"Without a copy, a data backup that was not noted can no longer be rolled forward",
	recovery.CostMediaRecovery: "required for media recovery but not for a restart: archive them first, and restore them before a media recovery",
}

// addEdit completes a step with the changes that lead to its rule. A step whose prerequisites are not
// met gets no block, because the block would free nothing, and might be invalid.
func (r Request) addEdit(step *record.ReclaimStep, rule recovery.RetentionRule) {
	edits := editsBetween(r.Rule, rule)
	isBundled := r.PolicyFile == ""
	if !r.IsTranscript && (r.IsInModePlan || isBundled && len(edits) > 0) {
		edits = append(edits, r.ModeEdit)
	}
	if len(edits) == 0 {
		return
	}
	plan, err := r.Edit(edits)
	if err != nil && len(step.Prerequisites) == 0 {
		step.Prerequisites = append(step.Prerequisites, err.Error())
	}
	if len(step.Prerequisites) == 0 {
		step.Edit = plan.Instructions
		step.NewPolicy = plan.NewPolicy
	}
	changes := slices.DeleteFunc(plan.Changes, func(c editor.Change) bool { return c.Target.Name != r.Task.Target.Name || c.Setting == "mode" })
	for _, ofTask := range repeat.Group(changes, func(c editor.Change) [2]string { return [2]string{c.Policy.Name, c.Task.Name} }) {
		change := record.TaskChange{Policy: ofTask[0].Policy.Name, Task: ofTask[0].Task.Name, File: ofTask[0].Policy.At.File}
		for _, c := range ofTask {
			change.Settings = append(change.Settings, c.Setting+" = "+c.Value)
		}
		if change.Policy == r.Task.Policy && change.Task == r.Task.Name {
			step.Settings = change.Settings
		} else {
			step.OtherTasks = append(step.OtherTasks, change)
		}
	}
}

// editsBetween returns the edits that relax one rule to another.
func editsBetween(from, to recovery.RetentionRule) []finding.Edit {
	const (
		afterApply  = "When the disk has room again"
		afterBackup = "When the disk has room again and you have taken a new backup"
		afterImages = "When new media images have been recorded, and `mqhk plan` no longer reports segment-archived"
	)
	var edits []finding.Edit
	add := func(differs bool, setting string, value any, until string) {
		if differs {
			edits = append(edits, finding.Set(setting, value).Temporary(until))
		}
	}
	add(from.MaxDeletes != to.MaxDeletes, "limits.max_deletes", policies.NoMaxDeletes, afterApply)
	add(from.MaxPercent != to.MaxPercent, "limits.max_percent", policies.NoMaxPercent, afterApply)
	add(from.MinAge != to.MinAge, "min_age", to.MinAge, afterBackup)
	add(from.RecoveryWindow != to.RecoveryWindow, "recovery_window", to.RecoveryWindow, afterBackup)
	add(from.KeepNewest != to.KeepNewest, "keep_newest", to.KeepNewest, afterApply)
	add(from.Margin != to.Margin, "margin", to.Margin, afterApply)
	add(from.Unsaved != to.Unsaved, "unsaved", to.Unsaved, "")
	add(from.Strategy != to.Strategy, "strategy", to.Strategy, afterImages)
	return edits
}
