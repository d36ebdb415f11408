// Package advice answers "mqhk plan --need SIZE". It lists the ways to free space on the disk of a log,
// each with its edit and with what it gives up. It only reads, and adds no actions to the plan.
package advice

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/record"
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
	// Rule keeps what the task and all other tasks that bind it keep, including a promise.
	Rule recovery.RetentionRule
	// StatedWindow is the recovery window of the policies. If LacksWindow is set, they have none yet, and
	// each step states this one.
	StatedWindow time.Duration
	LacksWindow  bool
	// GiveUpArgs returns the arguments of "mqhk note give-up" for a value of --before.
	GiveUpArgs func(before string) []string
	// Edit plans the edits of a step; see [editor.Editor.Plan] and [editor.Request.MovesWindow].
	Edit         func(edits []finding.Edit, movesWindow bool) (editor.Plan, error)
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
	// CopyFailure says why the last apply could not copy a segment to the task's store. It is usually empty.
	CopyFailure string
}

// FreeSpace returns the steps, and a finding if each of them frees too little.
func FreeSpace(ctx context.Context, r Request) (*record.Reclaim, []finding.Finding) {
	store := storecheck.Checker{Env: r.Env, Task: r.Task}
	r.CanArchive = r.CanArchive && r.CopyFailure == "" && store.CheckWritable(ctx) == nil

	var options recovery.ReclaimPlan
	// Raising an exceeded limit is one of the steps, and each step states a missing window.
	isObstacle := func(f finding.Finding) bool {
		return f.BlocksAllLog() && f.Code != finding.PercentLimitExceeded && f.Code != finding.WindowMissing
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
		reclaim.Releases = r.releases(ctx, options)
		if images := r.imageOption(); !images.IsTaken() {
			reclaim.NoImages = images.Reason
		}
	}
	var total int64
	for _, step := range options.Steps {
		reclaim.Steps = append(reclaim.Steps, r.describeStep(ctx, step))
		total = max(total, step.Total)
	}
	for _, retained := range options.Retained {
		reclaim.Retained = append(reclaim.Retained, record.RetainedGroup{
			Reason: string(retained.Verdict.Reason), Explanation: retained.Verdict.Explanation, First: retained.First.String(), Last: retained.Last.String(),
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
	if !images.IsTaken() && images.DueBytes == 0 {
		return nil
	}
	return []recovery.Inventory{space.AfterImages(r.Snapshot.Inventories[0], images.OldestUnit)}
}

func (r Request) reclaimOptions() recovery.ReclaimOptions {
	plan := r.Plan.Space
	if plan == nil {
		return recovery.ReclaimOptions{StatedWindow: r.StatedWindow}
	}
	images := r.imageOption()
	return recovery.ReclaimOptions{
		StatedWindow:  r.StatedWindow,
		CannotArchive: r.cannotArchive(),
		AfterImages:   r.afterImages(),

		OffersImages:           images.IsTaken(),
		ImageBytes:             images.Writes,
		ImageSegments:          images.Segments,
		ImagesNeedLimitsLifted: images.NeedsLimitsLifted,

		DueImageBytes: images.DueBytes,
		DueImagesFrom: images.DueFromFree - plan.Disk.Free,
	}
}

// cannotArchive reports whether the task, as it is configured, can free no space by archiving.
func (r Request) cannotArchive() bool {
	plan := r.Plan.Space
	return plan != nil && (!r.CanArchive || plan.Decision.ArchiveRest.Verdict == space.NoRoom || plan.Disk.Staging == space.StoreOnDisk)
}
