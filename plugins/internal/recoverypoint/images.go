package recoverypoint

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// ImagePlanner decides whether to record media images of all objects. A media image is a
// copy of an object, such as a queue, in the log. Media recovery re-creates a damaged
// object from its latest image and the log after it, so the oldest such image is the
// media recovery point. New images advance that point, so that older segments can be
// deleted. The fields supply the platform-specific parts.
type ImagePlanner struct {
	Terms // the platform's words for messages, such as "extent" for a segment
	// Blockers lists the codes of warnings that prevent images. Critical findings always
	// prevent them.
	Blockers []finding.Code
	// Unsupported, if set, explains why images do not apply to this log.
	Unsupported string
	// NewSegments returns the number of segments that were started since a run first saw
	// the media recovery point in its current position. Only these are compared with the
	// setting images_when_behind. The images of queues with many messages themselves fill
	// several segments after the recovery point, and those must not trigger new images.
	NewSegments func(media recovery.RequiredRange) int
	// Age returns how long the media recovery point has not moved, or 0 if that is unknown.
	// Beyond the setting lag_warning_age, one segment of lag is enough for new images.
	Age func(media recovery.RequiredRange) time.Duration
	// Space returns the size and free space of the storage that holds the log.
	Space func() (observe.PoolSpace, error)
	// Actions returns the commands that record the images.
	Actions func(reason string) ([]sdk.Action, error)
}

// ImagePlan is the part of a plan that concerns media images.
type ImagePlan struct {
	Actions  []sdk.Action
	Findings []finding.Finding
	// OnSchedule means that images are planned, were just recorded, are not due, or wait for a hold. The
	// number of segments by which the media recovery point lags is then no cause for a warning.
	OnSchedule bool
}

// Plan returns the commands that record media images, or a finding that explains why
// there are none. A run can ask the plugin for a new plan after it has applied the first;
// each plan is a round. Images are planned only in the first round, because repeated
// attempts would fill the disk.
func (p ImagePlanner) Plan(ctx context.Context, decision recovery.Decision, request sdk.Request, host sdk.Host) ImagePlan {
	if enabled := request.Config.Bool("record_images"); !enabled || request.Round > 1 {
		return ImagePlan{OnSchedule: enabled}
	}
	skip := func(severity finding.Severity, format string, args ...any) ImagePlan {
		return ImagePlan{Findings: []finding.Finding{
			finding.ForTarget(request.Target.Name, finding.ImagesNotRecorded, "media images skipped: %s", fmt.Sprintf(format, args...)).WithSeverity(severity),
		}}
	}
	manager := decision.Managers[0]
	if reason := p.obstacle(decision); reason != "" {
		return skip(finding.Info, "%s", reason)
	}
	media, segmentsBehind, known := Oldest(manager.Inventory, recovery.Media)
	if !known {
		return skip(finding.Info, "the media recovery point is unknown")
	}
	newSegments, threshold := min(segmentsBehind, p.NewSegments(media)), request.Config.Int("images_when_behind")
	isStalled := segmentsBehind > 0 && p.Age(media) > request.Config.Duration("lag_warning_age")
	if int64(newSegments) < threshold && !isStalled {
		plan := skip(finding.Info, "the media recovery point is %s behind %s, %d of them new since it last moved; images_when_behind is %d",
			humanize.Count(segmentsBehind, p.Segment), p.Current, newSegments, threshold)
		plan.OnSchedule = true
		return plan
	}
	// A hold, missing data, or missing space that this run may free, needs no operator until the
	// lag is worth a warning itself.
	severity := finding.Info
	if isStalled || int64(segmentsBehind) > request.Config.Int("lag_warning_segments") {
		severity = finding.Warning
	}
	for _, hold := range manager.Inventory.Required {
		if hold.Kind == recovery.Hold && hold.From <= media.From {
			plan := skip(severity, "%s is at least as old as the media recovery point, and keeps %s", hold.Source, humanize.Count(segmentsBehind, p.Segment))
			plan.Findings[0] = plan.Findings[0].WithRemedy("Lift the hold when it is no longer needed (mqhk hold list).")
			plan.OnSchedule = true // this finding has the cause of the lag
			return plan
		}
	}
	if reason := p.rangeHoldingLog(ctx, manager.Inventory, media, request.Target, host); reason != "" {
		return skip(finding.Info, "%s", reason)
	}
	size, err := EstimateImageSize(ctx, host, request.Target, manager.Inventory, p.Segment)
	if err != nil {
		return skip(severity, "cannot estimate their size: %v", err)
	}
	pool, err := p.Space()
	if err != nil {
		return skip(severity, "they would write %s; free space is unknown: %v", size, err)
	}
	space := newImageSpace(pool, leaveFreePercent)
	if !space.fits(size) {
		if len(Deletable(manager)) == 0 {
			severity = finding.Warning
		}
		return skip(severity, "they would write %s; %s", size, space)
	}
	actions, err := p.Actions(fmt.Sprintf("advances the media recovery point, which is %s behind %s (%s); writes %s; %s",
		humanize.Count(segmentsBehind, p.Segment), p.Current, media.Name, size, space))
	if err != nil {
		return skip(finding.Info, "%v", err)
	}
	return ImagePlan{Actions: actions, Findings: []finding.Finding{p.freedByImages(manager, request)}, OnSchedule: true}
}

// obstacle returns why images would be harmful or impossible, or "".
func (p ImagePlanner) obstacle(decision recovery.Decision) string {
	inventory := decision.Managers[0].Inventory
	for _, f := range slices.Concat(inventory.Findings, decision.Findings) {
		// After a change to a stricter strategy, images make the archived segments unnecessary.
		if f.BlocksDeletion && f.Code != finding.RestoreRequired || slices.Contains(p.Blockers, f.Code) {
			return fmt.Sprintf("resolve %s first (%s)", f.Code, f.Message)
		}
	}
	for _, required := range inventory.Required {
		isUnknownToManager := required.Kind == recovery.Hold || required.Kind == recovery.DataBackup || required.Kind == recovery.Replay
		if isUnknownToManager && inventory.Remover == recovery.ByManager {
			return "the queue manager could then remove log that is needed by " + required.Source
		}
	}
	return p.Unsupported
}

// rangeHoldingLog describes a required range that would still need the log from the media
// recovery point after new images, so that they would free no segment. It returns "" if
// there is none.
func (p ImagePlanner) rangeHoldingLog(ctx context.Context, inventory recovery.Inventory, media recovery.RequiredRange, target mq.Target, host sdk.Host) string {
	for _, required := range inventory.Required {
		if required.From > media.From {
			continue
		}
		switch required.Kind {
		case recovery.Replay:
			// Images do not move the position up to which a backup queue manager has
			// replayed the log.
			return required.Source + " is at least as old as the media recovery point"
		case recovery.Restart, recovery.UnitOfWork:
			// Recording images takes a checkpoint, but that advances the restart recovery
			// point only up to the oldest open unit of work.
			if required.From < media.From {
				return fmt.Sprintf("the %s is older than the media recovery point (%s, %s), and images cannot move it past a unit of work", p.RestartPoint, required.Name, required.Source)
			}
			// Both points are at the same position. Ask whether an open unit of work keeps
			// ("pins") the restart recovery point there.
			for _, pin := range observe.ReadPins(ctx, host, target) {
				if pin.Kind == recovery.Restart && pin.Segment == required.Name {
					return fmt.Sprintf("the %s is as old as the media recovery point and is held by %s", p.RestartPoint, pin.Description)
				}
			}
		}
	}
	return ""
}

// freedByImages returns a finding that says how much can be deleted now, and how much at
// most after the images are recorded.
func (t Terms) freedByImages(manager recovery.ManagerDecision, request sdk.Request) finding.Finding {
	if manager.Inventory.Remover != recovery.ByHousekeeper {
		return finding.New(finding.ImagesPlanned, "%s: the queue manager itself removes the %s that the images make superfluous", request.Target.Name, humanize.Plural(t.Segment))
	}
	deletableNow, deletableAfter := Deletable(manager), Deletable(DecideAfterImages(manager.Inventory, request.Retention))
	var present int
	var bytesNow, bytesAfter int64
	for _, s := range manager.Inventory.Segments {
		if s.State != recovery.Absent && hasRecords(s) {
			present++
		}
		if deletableNow[s.ID] {
			bytesNow += s.Bytes
		}
		if deletableAfter[s.ID] {
			bytesAfter += s.Bytes
		}
	}
	return finding.New(finding.ImagesPlanned, "%s: of %s, up to %d (%s) could be deleted after recording media images; %d (%s) can be deleted now",
		request.Target.Name, humanize.Count(present, t.Segment), len(deletableAfter), BytesRoundedUp(bytesAfter), len(deletableNow), humanize.Bytes(bytesNow))
}

// DecideAfterImages returns an upper bound on what can be deleted after media images are
// recorded. Unless the site backs up (saves) more segments meanwhile, no later plan
// deletes a segment that this decision keeps.
//
// It assumes the best case, in which every recovery starts in a new segment that holds
// the images. This includes a restart: recording images takes a checkpoint, and the units
// of work that hold the restart recovery point back may have ended by then. Holds and
// findings about missing data still apply.
//
// Three parts of the rule are relaxed:
//
//   - The delete limits are ignored, because they apply per run.
//   - Margin and KeepNewest, which keep extra segments before the oldest needed one and
//     at the end of the log, are ignored, because the images may fill several segments.
//   - Unless the strategy is conservative, segments without a backup are archived and
//     deleted instead of kept.
func DecideAfterImages(inventory recovery.Inventory, rule recovery.RetentionRule) recovery.ManagerDecision {
	inventory.Segments = slices.Clone(inventory.Segments)
	inventory.Required = slices.Clone(inventory.Required)
	imageSegment := recovery.Segment{ID: recovery.SegmentID{QueueManager: inventory.QueueManager}, State: recovery.Current, From: 1, To: 1}
	for i := range inventory.Segments {
		s := &inventory.Segments[i]
		imageSegment.From, imageSegment.To = s.To+1, s.To+1
		if s.State == recovery.Current {
			s.State = recovery.Online // no longer current after the images
		}
	}
	inventory.Segments = append(inventory.Segments, imageSegment)
	for i := range inventory.Required {
		if required := &inventory.Required[i]; required.Kind != recovery.Hold {
			required.From, required.Name = imageSegment.From, ""
		}
	}
	rule.MaxDeletes, rule.MaxPercent = 0, 0
	rule.Margin, rule.KeepNewest = 0, 0
	if rule.Strategy != recovery.Conservative && rule.Unsaved == recovery.DeferUnsaved {
		rule.Unsaved = recovery.SaveUnsaved
	}
	return recovery.Decide([]recovery.Inventory{inventory}, rule).Managers[0]
}

// Deletable returns the segments that a decision removes from the system.
func Deletable(manager recovery.ManagerDecision) map[recovery.SegmentID]bool {
	found := make(map[recovery.SegmentID]bool)
	for i, v := range manager.Verdicts {
		if v.Kind.Deletes() {
			found[manager.Inventory.Segments[i].ID] = true
		}
	}
	return found
}
