package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// checkedPlan is a plan, and the snapshot on which the guard has checked it.
type checkedPlan struct {
	plan      sdk.Plan
	snapshot  snapshot.Snapshot
	isBlocked bool
}

// spaceAdviser answers "mqhk plan --need SIZE". It only reads, and adds no actions.
type spaceAdviser struct{ Options }

// reportFreeSpace adds to rec the steps that free space, each of which relaxes the policy further.
func (a spaceAdviser) reportFreeSpace(ctx context.Context, j job, rec *record.Target, planned checkedPlan) {
	managesLog := len(rec.Segments) > 0 || j.task.Allow.Has(policies.Capability{Kind: policies.AllowDelete})
	if a.BytesToFree <= 0 || !managesLog {
		return
	}
	var options recovery.ReclaimPlan
	// Raising an exceeded limit is one of the steps. Relaxing this task frees nothing that another keeps,
	// but a window in mode plan is shortened as if it were this task's.
	isObstacle := func(f finding.Finding) bool {
		return f.BlocksDeletion && f.Code != finding.PercentLimitExceeded || f.Code == finding.OtherPolicyKeeps && !j.isAboutBindingWindow(f)
	}
	switch i := slices.IndexFunc(rec.Findings, isObstacle); {
	case i >= 0 || planned.isBlocked:
		options.Blocked = rec.Findings[max(i, 0)].Message
	case j.traits().Migrates:
		options.Blocked = "on " + j.target.Platform.DisplayName() + " the log alone does not show what can be deleted"
	default:
		canArchive := a.describeStorage(ctx, j, j.lastWatch(ctx, a.Ledger)).CanArchive && !finding.Has(planned.plan.Findings, finding.StoreUnusable)
		options = recovery.PlanReclaim(planned.snapshot.Inventories, j.ruleWithWindows(), a.BytesToFree, reclaimOptions(planned, canArchive))
	}
	rec.Reclaim = &record.Reclaim{Bytes: a.BytesToFree, Blocked: options.Blocked, Met: options.Met}
	if !j.policy.Bundled {
		rec.Reclaim.PolicyFile = j.policy.At.File
	}
	if options.Blocked == "" {
		rec.Reclaim.Releases = a.releases(ctx, j.target)
		if images := planned.imageOption(); !images.IsTaken() {
			rec.Reclaim.NoImages = images.Reason
		}
	}
	var total int64
	for i, step := range options.Steps {
		entry := a.freeSpaceStep(ctx, j, planned, step)
		if step.ToArchive > 0 {
			entry.Prerequisites = append(entry.Prerequisites, a.storeObstacles(ctx, j, planned, options.Steps[:i+1])...)
		}
		rec.Reclaim.Steps = append(rec.Reclaim.Steps, entry)
		total = step.Total
	}
	for _, retained := range options.Retained {
		rec.Reclaim.Retained = append(rec.Reclaim.Retained, record.RetainedGroup{
			Reason: retained.Verdict.Reason, Explanation: retained.Verdict.Explanation, First: retained.First.String(), Last: retained.Last.String(),
			Segments: retained.Segments, Bytes: retained.Bytes,
		})
	}
	if !options.Met {
		rec.Findings = append(rec.Findings, finding.ForTarget(rec.Name, finding.SpaceGoalNotMet, "%s was requested, but at most %s can be freed",
			humanize.Bytes(a.BytesToFree), humanize.Bytes(total)).WithMeasurement(float64(total), finding.Bytes))
	}
}

// imageOption returns the zero value if the plugin says nothing about media images.
func (planned checkedPlan) imageOption() sdk.ImageOption {
	if plan := planned.plan.Space; plan != nil && plan.ImageOption != nil {
		return *plan.ImageOption
	}
	return sdk.ImageOption{}
}

// afterImages returns the observed log as the option of media images leaves it.
func (planned checkedPlan) afterImages() []recovery.Inventory {
	images := planned.imageOption()
	if !images.IsTaken() {
		return nil
	}
	return []recovery.Inventory{space.AfterImages(planned.snapshot.Inventories[0], images.OldestUnit)}
}

func reclaimOptions(planned checkedPlan, canArchive bool) recovery.ReclaimOptions {
	plan := planned.plan.Space
	if plan == nil {
		return recovery.ReclaimOptions{}
	}
	images := planned.imageOption()
	return recovery.ReclaimOptions{
		CannotArchive: !canArchive || plan.Decision.ArchiveRest.Verdict == space.NoRoom,
		AfterImages:   planned.afterImages(),
		ImageBytes:    images.Writes,
		ImageSegments: images.Segments,

		ImagesNeedLimitsLifted: images.NeedsLimitsLifted,
	}
}

// releases returns the notes and holds of a target that can keep log.
func (a spaceAdviser) releases(ctx context.Context, target mq.Target) []record.Release {
	if a.Ledger == nil {
		return nil
	}
	// The plan has just read both, and is blocked if that fails.
	notes, _ := a.Ledger.Notes(ctx, target.Name)
	holds, _ := a.Ledger.Holds(ctx, target.Name)
	if now, err := a.AgentTime(ctx, target); err == nil {
		holds = ledger.Unexpired(holds, now)
	}
	var releases []record.Release
	for _, n := range notes {
		if n.Kind == ledger.DataBackup {
			releases = append(releases, record.Release{
				GivesUp: fmt.Sprintf("rolling the backup of note %d forward (%s)", n.ID, cmp.Or(n.Text, n.At.Format(time.DateOnly))),
				Args:    []string{"note", "end", target.Name, strconv.FormatInt(n.ID, 10)},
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

// referToOptions replaces the remedies that would recommend "mqhk plan --need" in its own output.
func referToOptions(results []result, log disk.Disk) {
	for _, res := range results {
		t := res.record
		for i, f := range t.Findings {
			isAboutLogDisk := f.Code == finding.LogFull && f.Object != finding.ActiveLog || f.Subject() == log.Subject()
			if t.Reclaim != nil && !res.job.traits().Migrates && isAboutLogDisk {
				t.Findings[i].Remedy = "Enlarge the disk, or use the options in this report. See docs/disk-full.md."
			}
		}
	}
}

// archiveObstacle says why the disk would lack room to archive the segments of a step, or returns "".
func archiveObstacle(planned checkedPlan, step recovery.Step) string {
	if planned.plan.Space == nil {
		return ""
	}
	input := space.Input{Disk: planned.plan.Space.Disk}
	input.Disk.Free += step.Total - step.Bytes
	for i, id := range step.Segments {
		segment, _ := planned.snapshot.Segment(id)
		needsCopy := i >= len(step.Segments)-step.ToArchive // the newer ones, as a rule
		input.Removals = append(input.Removals, space.Removal{Bytes: segment.Bytes, NeedsCopy: needsCopy})
	}
	if rest := space.Decide(input).ArchiveRest; rest.Verdict == space.NoRoom {
		return rest.Reason + "; " + input.Disk.Staging.Alternatives()
	}
	return ""
}

// storeObstacles says why the store would lack room for the copies of all these steps.
func (a spaceAdviser) storeObstacles(ctx context.Context, j job, planned checkedPlan, steps []recovery.Step) []string {
	if plan := planned.plan.Space; plan != nil && plan.Disk.Staging == space.StoreOnDisk {
		return nil // see archiveObstacle
	}
	var count int
	var bytes int64
	for _, step := range steps {
		for _, id := range step.Segments[len(step.Segments)-step.ToArchive:] {
			segment, _ := planned.snapshot.Segment(id)
			count++
			bytes += segment.Bytes
		}
	}
	var obstacles []string
	for _, f := range a.storeChecker().checkStoreRoom(ctx, j, planned.plan, count, bytes) {
		obstacles = append(obstacles, f.Message+"; enlarge or prune it first")
	}
	return obstacles
}

func (a spaceAdviser) freeSpaceStep(ctx context.Context, j job, planned checkedPlan, step recovery.Step) record.ReclaimStep {
	snap := planned.snapshot
	if after := planned.afterImages(); after != nil && step.Cost >= recovery.CostImages {
		snap.Inventories = after
	}
	own := step.Rule
	own.RecoveryWindow = min(own.RecoveryWindow, j.task.RecoveryWindow)
	entry := record.ReclaimStep{
		Cost: step.Cost.String(), Explanation: costExplanations[step.Cost],
		Settings: changedSettings(j.task.RetentionRule(), own), OtherTasks: shortenedWindows(j.windows, step.Rule.RecoveryWindow),
		First: step.Segments[0].String(), Last: step.Segments[len(step.Segments)-1].String(),
		Segments: len(step.Segments), SegmentsToArchive: step.ToArchive, SegmentsToDelete: step.SegmentsToReachGoal,
		Bytes: step.Bytes, TotalBytes: step.Total, Readiness: worstReadiness(step.Recoverability),
	}
	// A plan from a transcript ends after its first round.
	isTranscript := slices.Contains(a.Transcripts, j.target.Name)
	if step.Cost == recovery.CostImages && (isTranscript || !planned.plan.Space.Decision.Images.IsTaken()) {
		entry.Commands = planned.imageOption().Commands
	}
	if step.ToArchive > 0 {
		if why := archiveObstacle(planned, step); why != "" {
			entry.Prerequisites = append(entry.Prerequisites, why)
		}
		entry.Store = j.task.Store
		for _, f := range a.storeChecker().storeFindings(ctx, j, a.Gate.LocalLogPath(j.target, snap.Directory)) {
			if f.Code == finding.StoreUnusable {
				entry.Prerequisites = append(entry.Prerequisites, f.Message)
			}
		}
		if a.Stores[entry.Store].Kind == externalStore {
			entry.Prerequisites = append(entry.Prerequisites, "store "+entry.Store+" is external: the site must save them first")
		}
	}
	for _, c := range j.constraints[1:] { // the first is the job's own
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

// shortenedWindows returns the changes that leave no window longer than length.
func shortenedWindows(windows []WindowTask, length time.Duration) []record.TaskChange {
	var changes []record.TaskChange
	for _, w := range windows {
		change := record.TaskChange{Policy: w.Policy.Name, Task: w.Task.Name, File: w.Policy.At.File}
		for _, name := range w.settingsAbove(length) {
			change.Settings = append(change.Settings, fmt.Sprintf("%s = %q", name, humanize.Duration(length)))
		}
		if len(change.Settings) > 0 {
			changes = append(changes, change)
		}
	}
	return changes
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
