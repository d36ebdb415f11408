package recoverypoint

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Planner collects the input of [space.Decide] for one queue manager, and turns its decision
// into actions. The fields supply what differs between platforms.
type Planner struct {
	Terms
	Request  sdk.Request
	Host     sdk.Host
	Decision recovery.Decision

	// Disk has the measured space and the staging. DiskErr says why the space is unknown.
	Disk    space.Disk
	DiskErr error
	// ExtentBytes is the unit in which the log takes disk space, and ActiveExtents the number
	// of primary and secondary extents. Both are 0 on IBM i, or if they are unknown.
	ExtentBytes   int64
	ActiveExtents int

	// ImagesFailWith lists the findings with which MQ cannot record images or move the point.
	ImagesFailWith []finding.Code
	// Unsupported, if set, explains why images do not apply to this log.
	Unsupported string
	// PastPoints are the recovery points that earlier runs observed, oldest first.
	PastPoints []observe.PastPoint
	// NewSegments returns the number of segments that were started since a run first saw the
	// media recovery point in its position. Those that the images filled must not cause new ones.
	NewSegments func(media recovery.RequiredRange) int
	// Age returns how long the media recovery point has not moved, or 0 if that is unknown.
	Age func(media recovery.RequiredRange) time.Duration

	// SegmentActions returns the actions that carry out the verdicts.
	SegmentActions func(recovery.ManagerDecision) []sdk.Action
	// ImageActions returns the commands that record the images. Each waits for the one before.
	ImageActions func(reason string) ([]sdk.Action, error)
}

// Plan returns the steps that fit now, with a finding for each that is left out. It asks for
// another round if these steps make further ones possible.
//
// explainsLag is set if the lag of the media recovery point needs no warning of its own: images
// are planned, were just recorded or are not due, or a finding says what prevents them.
func (p Planner) Plan(ctx context.Context) (plan sdk.Plan, explainsLag bool) {
	p.Disk.Growth = p.Request.Storage.Growth
	p.Disk.WarningPercent = p.Request.Config.Int(sdk.SettingDiskWarningPercent)
	if p.Request.Storage.StoreOnDisk {
		p.Disk.Staging = space.StoreOnDisk
	}
	if p.isStoreUnreadable() {
		p.Request.Storage.CanArchive = false
	}
	manager := p.Decision.Managers[0]
	removals, _ := p.removals(manager)
	history := p.imageHistory(ctx)
	samples, logPerDay := p.sampleLog(history.LogSamples)
	history.LogSamples = samples
	window := p.forecastWindow(len(removals), samples)
	p.Disk.WindowGrowth = window.growth()
	holds := p.forecastHolds(logPerDay)
	p.Disk.HoldGrowth = holds.growth()
	input := space.Input{Disk: p.Disk, Removals: removals}

	plan.Space = &sdk.SpacePlan{Disk: p.Disk, Decision: space.Decide(input), Images: history}
	steps := plan.Space.Decision
	if rest := steps.ArchiveRest; rest.Segments > 0 {
		manager = deferFrom(manager, steps.Delete.Segments+steps.Archive.Segments, rest.Reason)
		plan.Replan = rest.Verdict == space.Later
		if rest.Verdict == space.NoRoom {
			plan.Findings = append(plan.Findings, p.noRoomToArchive(rest))
		}
	}
	plan.Decision = p.Decision
	plan.Decision.Managers = []recovery.ManagerDecision{manager}
	plan.Actions = p.SegmentActions(manager)

	if p.Request.Storage.WantsOptions {
		plan.Space.ImageOption = p.imageOption(ctx, input)
		p.addDueImages(ctx, plan.Space.ImageOption, input, history)
		plan.Findings = append(plan.Findings, p.unitFindings(ctx)...)
	}
	if p.Request.Config.Bool(sdk.SettingRecordImages) {
		explainsLag = p.planImages(ctx, &plan, input)
	}
	plan.Space.Kept = p.keptLog(window, holds, *plan.Space, len(removals))
	return plan, explainsLag
}

// planImages adds the media images to a plan, unless an earlier round has tried them. Repeated
// attempts would fill the disk.
func (p Planner) planImages(ctx context.Context, plan *sdk.Plan, input space.Input) (explainsLag bool) {
	history := plan.Space.Images
	plan.Findings = append(plan.Findings, p.stuckImageFindings(history)...)
	results := ImageResults(p.Request)
	if len(results) == 0 {
		return p.addImages(ctx, plan, input)
	}
	if last := results[len(results)-1]; last.State == sdk.Retry {
		isTight := p.diskAfter(plan.Space.Decision).IsTight(history.Bytes)
		plan.Findings = append(plan.Findings, p.imagesPostponed(last.Evidence, p.readUnits(ctx).running, history, isTight))
	}
	return true
}

// unitFindings names the long-running units of work that keep older segments, however few.
func (p Planner) unitFindings(ctx context.Context) []finding.Finding {
	restart, behind, known := Oldest(p.inventory(), recovery.Restart)
	if !known || behind == 0 {
		return nil
	}
	units, _ := observe.ReadUnits(ctx, p.Host, p.Request.Target) // they are only a hint
	return PinFindings(p.Request.Target.Name, p.RestartPoint, recovery.Restart, restart, units)
}

// removals returns what the host will really delete of a decision; see [space.Removals].
func (p Planner) removals(own recovery.ManagerDecision) ([]space.Removal, recovery.Verdict) {
	decisions := []recovery.ManagerDecision{own}
	for _, rule := range p.Request.Storage.OtherRules {
		decisions = append(decisions, decide(own.Inventory, rule))
	}
	return space.Removals(decisions, p.Request.Storage.CanArchive)
}

func decide(inventory recovery.Inventory, rule recovery.RetentionRule) recovery.ManagerDecision {
	return recovery.Decide([]recovery.Inventory{inventory}, rule).Managers[0]
}

// deferFrom returns the decision with only the oldest deletes.
func deferFrom(manager recovery.ManagerDecision, deletes int, why string) recovery.ManagerDecision {
	verdicts := slices.Clone(manager.Verdicts)
	for i, verdict := range verdicts {
		if !verdict.Kind.Deletes() {
			continue
		}
		deletes--
		if deletes < 0 {
			verdicts[i] = recovery.Verdict{Kind: recovery.Defer, Reason: recovery.Reason(space.NoRoom), Explanation: why}
		}
	}
	return manager.WithVerdicts(verdicts)
}

func (p Planner) noRoomToArchive(step space.Step) finding.Finding {
	return finding.ForTarget(p.Request.Target.Name, finding.StoreUnusable, "%s cannot be archived: %s; %s",
		humanize.Count(step.Segments, p.Segment), step.Reason, p.Disk.Staging.Alternatives()).
		About(p.Request.Store).WithRemedy("%s", seeOptions)
}

// Remedies that several findings share.
const (
	noActionNeeded = "No action needed."
	seeOptions     = "See the options in docs/disk-full.md."
)
