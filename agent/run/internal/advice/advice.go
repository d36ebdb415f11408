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
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Request asks how to free space under the plan of one task.
type Request struct {
	operation.Env
	Bytes int64

	Task guard.Task
	// Rule is the task's retention rule, as if the recovery windows of other tasks that bind it were its own.
	Rule recovery.RetentionRule
	// ShortenWindows returns the changes to those other tasks that leave no window longer than length.
	ShortenWindows func(length time.Duration) []record.TaskChange
	PolicyFile     string // empty for a bundled policy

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
	// Raising an exceeded limit is one of the steps. Relaxing this task frees nothing that another keeps.
	isObstacle := func(f finding.Finding) bool {
		return f.BlocksDeletion && f.Code != finding.PercentLimitExceeded || f.Code == finding.OtherPolicyKeeps
	}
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
	own := step.Rule
	own.RecoveryWindow = min(own.RecoveryWindow, r.Task.RecoveryWindow)
	entry := record.ReclaimStep{
		Cost: step.Cost.String(), Explanation: costExplanations[step.Cost],
		Settings: changedSettings(r.Task.RetentionRule(), own), OtherTasks: r.ShortenWindows(step.Rule.RecoveryWindow),
		First: step.Segments[0].String(), Last: step.Segments[len(step.Segments)-1].String(),
		Segments: len(step.Segments), SegmentsToArchive: step.ToArchive, SegmentsToDelete: step.SegmentsToReachGoal,
		Bytes: step.Bytes, TotalBytes: step.Total, Readiness: account.WorstReadiness(step.Recoverability),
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
	recovery.CostImages:     "eligible after new media images, which fit; no recovery is affected",
	recovery.CostStore:      "eligible under the current policy, but only once they can be archived",
	recovery.CostLimits:     "retained only by the policy's limits, which protect against wrong recovery points; check the recovery points first",
	recovery.CostMinAge:     "retained only by min_age; if they are deleted, older backups that have no note can no longer be rolled forward",
	recovery.CostWindow:     `retained only by the recovery window; if they are deleted, older backups can no longer be rolled forward. A recovery window of "0s" protects no backup`,
	recovery.CostKeepNewest: "not required by the recovery guarantee; retained only by keep_newest",
	recovery.CostMargin:     "not required by the recovery guarantee; retained only by margin",
	recovery.CostUnsaved: "not required for recovery, but they or older segments were never saved, so archive them first. " +
		"Without a copy, a data backup that was not noted can no longer be rolled forward",
	recovery.CostMediaRecovery: "required for media recovery but not for a restart: archive them first, and restore them before a media recovery",
	recovery.CostRestart:       "required for a restart: archive them first, and restore them before starting the queue manager again",
}

// changedSettings lists, in policy syntax, the settings that differ between two rules.
func changedSettings(from, to recovery.RetentionRule) []string {
	var changes []string
	add := func(differs bool, format string, args ...any) {
		if differs {
			changes = append(changes, fmt.Sprintf(format, args...))
		}
	}
	add(from.Strategy != to.Strategy, "strategy = %q", to.Strategy)
	add(from.MaxDeletes != to.MaxDeletes, "no max_deletes limit")
	add(from.MaxPercent != to.MaxPercent, "no max_percent limit")
	add(from.MinAge != to.MinAge, "min_age = \"0s\"")
	add(from.RecoveryWindow != to.RecoveryWindow, "recovery_window = %q", humanize.Duration(to.RecoveryWindow))
	add(from.KeepNewest != to.KeepNewest, "keep_newest = %d", to.KeepNewest)
	add(from.Margin != to.Margin, "margin = %d", to.Margin)
	add(from.Unsaved != to.Unsaved, "unsaved = %q", to.Unsaved)
	return changes
}
