package recoverypoint

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxImageFailures is the number of failed attempts after which images are no longer expected
// to free anything. Each attempt may write most of them.
const maxImageFailures = 2

// mediaLag describes how far the media recovery point is behind the end of the log.
type mediaLag struct {
	point       recovery.RequiredRange
	behind      int // segments
	newSegments int // those of them that the last images did not fill
	isDue       bool
	isOverdue   bool
	isAlarming  bool // it is worth a warning
}

// imageForecast is what images would do, and whether they fit.
type imageForecast struct {
	step   space.Step
	images space.Images
	queues []space.Queue
	units  openUnits // zero if they make no difference
	write  space.LogWrite
	risk   string // see [Planner.rollbackRisk]; also for a unit that may end soon
}

func (p Planner) inventory() recovery.Inventory { return p.Decision.Managers[0].Inventory }

// addImages adds the media images to a plan, or a finding that says why they are left out. For
// the result, see [Planner.Plan].
func (p Planner) addImages(ctx context.Context, plan *sdk.Plan, input space.Input) (explainsLag bool) {
	name := p.Request.Target.Name
	skip := func(isWarning bool, reason, remedy string) {
		plan.Findings = append(plan.Findings, p.imagesSkipped(isWarning, reason, remedy))
	}
	skipForSpace := func(isWarning bool, reason, remedy string) {
		plan.Findings = append(plan.Findings, p.imagesSkipped(isWarning, reason, remedy).About(finding.DiskSpace))
	}
	if p.Unsupported != "" { // the catalog's remedy would be to record them by hand
		skip(false, p.Unsupported, noActionNeeded)
		return false
	}
	if p.Request.Retention.LacksWindow && p.inventory().NeedsWindow() { // they would free nothing; the host reports the cause
		return true
	}
	if reason := p.obstacle(); reason != "" {
		skip(false, reason, "")
		return false
	}

	lag := p.mediaLag()
	afterRemovals := p.diskAfter(plan.Space.Decision)
	isTight := afterRemovals.IsTight(plan.Space.Images.Bytes)
	if !lag.isDue && (!isTight || lag.newSegments == 0) {
		skip(false, fmt.Sprintf("the media recovery point is %s behind %s, %d of them new since it last moved; images_when_behind is %d",
			humanize.Count(lag.behind, p.Segment), p.Current, lag.newSegments, p.Request.Config.Int("images_when_behind")), noActionNeeded)
		return true
	}
	forecast, err := p.forecast(ctx, input, lag, plan.Space.Images)
	if err == nil {
		plan.Space.Images.Bytes = forecast.step.Writes
	}
	isWanted := err == nil && forecast.step.Verdict != space.Useless && !p.exposesHeldLog(lag)
	if reason := p.operatorObstacle(lag); reason != "" && !isWanted {
		remedy := fmt.Sprintf("Lift the hold or end the note when it is no longer needed; `mqhk hold list %[1]s` and `mqhk note list %[1]s` show them. ", name)
		if p.inventory().Remover == recovery.ByManager {
			remedy += "With LogManagement=Archive and a store, a note would not prevent the images. "
		}
		skipForSpace(isTight || lag.isAlarming, reason, remedy+seeOptions)
		return true
	}
	if err != nil {
		skip(isTight || lag.isAlarming, err.Error(), "")
		return false
	}

	step := forecast.step
	plan.Space.Decision.Images = step
	switch step.Verdict {
	case space.Useless:
		// Log that waits for a save or a store has a warning of its own.
		isOnlyHint := forecast.images.IsNoted || forecast.images.IsPinned || forecast.images.IsDelayed
		if isOnlyHint && lag.isDue && afterRemovals.IsTight(step.Writes) {
			skipForSpace(true, step.Reason, seeOptions)
		} else {
			skip(false, step.Reason, noActionNeeded)
		}
	case space.NoLog:
		skip(true, step.Reason, "End any long-running unit of work, or raise LogSecondaryFiles in qm.ini and restart the queue manager. "+
			"If an attempt failed for another reason, correct that and run `{images}`. "+seeOptions)
	case space.Waits:
		plan.Findings = append(plan.Findings, p.imagesPostponed(step.Reason, forecast.units.running, plan.Space.Images, isTight))
	case space.NoRoom:
		skipForSpace(true, step.Reason+"; "+describeQueues(forecast.queues), fmt.Sprintf("Enlarge the %s, or drain the deepest queues. %s", p.Storage, seeOptions))
		// A queue manager that waits for copies frees space itself once it has them.
		plan.Replan = plan.Replan || slices.ContainsFunc(plan.Actions, func(a sdk.Action) bool { return a.Kind == sdk.KindMarkArchived })
	case space.Later:
		plan.Findings = append(plan.Findings, p.imagesPlanned(step))
		plan.Replan = true
	case space.Now:
		actions, err := p.ImageActions(fmt.Sprintf("advances the media recovery point, which is %s behind %s (%s); writes up to %s (estimate); %s",
			humanize.Count(lag.behind, p.Segment), p.Current, lag.point.Name, humanize.BytesUp(step.Writes), describeQueues(forecast.queues)))
		if err != nil {
			skip(true, err.Error(), "")
			break
		}
		actions[0].LogWrite = forecast.write
		actions[0].DependsOn = p.prerequisite(plan, forecast.images)
		plan.Actions = append(plan.Actions, actions...)
		plan.Findings = append(plan.Findings, p.plannedImageFindings(forecast, plan.Space.Images, isTight)...)
		plan.Replan = true
	}
	return true
}

// imagesSkipped says why a plan has no media images. An empty remedy stands for that of the catalog.
func (p Planner) imagesSkipped(isWarning bool, reason, remedy string) finding.Finding {
	f := finding.ForTarget(p.Request.Target.Name, finding.ImagesNotRecorded, "media images skipped: %s", reason)
	if !isWarning {
		f = f.WithSeverity(finding.Info)
	}
	if remedy != "" {
		f = f.WithRemedy("%s", remedy)
	}
	return f
}

// diskAfter returns the disk as the removals leave it.
func (p Planner) diskAfter(steps space.Decision) space.Disk {
	disk := p.Disk
	disk.WindowGrowth = 0 // it makes images rarer, but has its own warning
	disk.Free += steps.Delete.Frees + steps.Archive.Frees
	return disk
}

// prerequisite returns the ID of the action that shows that the log which images release can be
// removed, if the plan has one. If a copy fails, the next round judges the images without a store.
func (p Planner) prerequisite(plan *sdk.Plan, images space.Images) []string {
	if p.inventory().Remover == recovery.ByManagerOnceArchived && p.Request.Storage.CanArchive {
		for _, action := range slices.Backward(plan.Actions) {
			if action.Kind == sdk.KindArchive {
				return []string{action.ID}
			}
		}
	}
	deletes := plan.Space.Decision.Delete.Segments
	if slices.ContainsFunc(images.Removals, func(r space.Removal) bool { return r.NeedsCopy }) {
		deletes += plan.Space.Decision.Archive.Segments
	}
	for action := range sdk.Singles(plan.Actions) {
		if action.Kind != sdk.KindDelete {
			continue
		}
		deletes--
		if deletes == 0 {
			return []string{action.ID}
		}
	}
	return nil
}

// plannedImageFindings returns the findings about images that are among the actions.
func (p Planner) plannedImageFindings(forecast imageForecast, history sdk.ImageHistory, isTight bool) []finding.Finding {
	planned := p.imagesPlanned(forecast.step)
	if forecast.risk != "" {
		planned.Message += "; an apply first waits for a unit of work, so do not record them by hand now: " + forecast.risk
		planned.Object = finding.ActiveLog
	}
	if p.Request.Storage.WaitsForUnits || !p.hasWaitedLong(history) {
		return []finding.Finding{planned}
	}
	// A dry run does not end the warning, because the next apply may meet the same batch job.
	const reason = "they have waited for units of work, but none is at risk now"
	return []finding.Finding{p.imagesPostponed(reason, observe.Pin{}, history, isTight), planned}
}

func (p Planner) imagesPlanned(step space.Step) finding.Finding {
	text := fmt.Sprintf("media images write up to %s, and advance the media recovery point", humanize.BytesUp(step.Writes))
	if p.inventory().Remover != recovery.ByHousekeeper {
		text = fmt.Sprintf("the queue manager itself removes the %s that the images make superfluous", humanize.Plural(p.Segment))
	}
	if step.Verdict == space.Later {
		text += "; " + step.Reason
	}
	return finding.ForTarget(p.Request.Target.Name, finding.ImagesPlanned, "%s", text)
}

// withoutLimits returns p without the settings that only postpone a delete, in any task. A missing
// window counts as one of them, because the site will state one.
func (p Planner) withoutLimits() Planner {
	rules := slices.Concat([]recovery.RetentionRule{p.Request.Retention}, p.Request.Storage.OtherRules)
	for i := range rules {
		rules[i].RecoveryWindow = 0
		rules[i].LacksWindow = false
		rules[i].MaxDeletes = 0
		rules[i].MaxPercent = 0
	}
	p.Request.Retention = rules[0]
	p.Request.Storage.OtherRules = rules[1:]
	return p
}

// withLimitsOfTwoRuns returns p with the rule that deletes what this run and that of the next day
// delete together.
func (p Planner) withLimitsOfTwoRuns() Planner {
	rule := &p.Request.Retention
	if rule.RecoveryWindow <= 24*time.Hour {
		rule.RecoveryWindow = 0
	}
	rule.MaxDeletes *= 2
	return p
}

// imageOption returns what images would do, whatever the task's settings say about them.
func (p Planner) imageOption(ctx context.Context, input space.Input) *sdk.ImageOption {
	option := p.imageOptionUnderRule(ctx, input)
	relaxed := p.withoutLimits()
	if p.isStoreUnreadable() { // log can then leave only without a copy
		relaxed.Request.Retention.Unsaved = recovery.DeleteUnsaved
	}
	isSame := relaxed.Request.Retention == p.Request.Retention && slices.Equal(relaxed.Request.Storage.OtherRules, p.Request.Storage.OtherRules)
	if option.IsTaken() || isSame {
		return option
	}
	relaxed.Decision = recovery.Decide([]recovery.Inventory{p.inventory().WithLastBackup(recovery.LastBackup{})}, relaxed.Request.Retention)
	input.Removals, _ = relaxed.removals(relaxed.Decision.Managers[0])
	option = relaxed.imageOptionUnderRule(ctx, input)
	option.NeedsLimitsLifted = true
	return option
}

// addDueImages adds to an option what the task's own images will write once there is room for them.
func (p Planner) addDueImages(ctx context.Context, option *sdk.ImageOption, input space.Input, history sdk.ImageHistory) {
	if !p.Request.Config.Bool(sdk.SettingRecordImages) || p.obstacle() != "" {
		return
	}
	forecast, err := p.forecast(ctx, input, p.mediaLag(), history)
	if err != nil {
		return
	}
	room, isDue := forecast.images.RoomWhenDue(p.Disk)
	if !isDue {
		return
	}
	// The estimate is an upper bound. To count it would make an option give up more backups.
	likely := forecast.images.Content
	if history.Measured != nil {
		likely = max(likely, history.Measured.Bytes)
	}
	if size := p.extentSize(); size > 0 { // even small images can begin a new extent
		likely = (likely/size + 1) * size
	}
	option.DueBytes = min(likely, forecast.images.Bytes)
	option.DueFromFree = room
	option.OldestUnit = forecast.units.long.Segment
}

// extentSize returns the size that all segments on the disk have, or 0 if they differ, as receivers do.
func (p Planner) extentSize() int64 {
	var size int64
	for _, s := range p.inventory().Segments {
		if s.State == recovery.Absent {
			continue
		}
		if size > 0 && s.Bytes != size {
			return 0
		}
		size = s.Bytes
	}
	return size
}

func (p Planner) imageOptionUnderRule(ctx context.Context, input space.Input) *sdk.ImageOption {
	leftOut := func(reason string) *sdk.ImageOption {
		return &sdk.ImageOption{Verdict: space.Useless, Reason: reason}
	}
	if reason := p.obstacle(); reason != "" {
		return leftOut(reason)
	}
	lag := p.mediaLag()
	if lag.behind == 0 {
		return leftOut("they are up to date")
	}
	if reason := p.operatorObstacle(lag); reason != "" {
		return leftOut(reason)
	}
	lag.isDue = true
	history := p.imageHistory(ctx)
	history.Failures = min(history.Failures, maxImageFailures-1) // an operator can correct the cause first
	forecast, err := p.forecast(ctx, input, lag, history)
	if err != nil {
		return leftOut(err.Error())
	}
	if forecast.step.IsTaken() && forecast.risk != "" { // nothing makes an operator's command wait
		return leftOut(forecast.risk)
	}
	if forecast.step.IsTaken() && forecast.step.Frees <= forecast.step.Writes {
		return leftOut(forecast.images.DescribeGain(forecast.step.Frees))
	}
	actions, err := p.ImageActions("")
	if err != nil {
		return leftOut(err.Error())
	}
	option := &sdk.ImageOption{Step: forecast.step, OldestUnit: forecast.units.long.Segment}
	for _, action := range actions {
		option.Commands = append(option.Commands, action.Command.Text)
	}
	return option
}

// obstacle returns why images are impossible, or "". Another finding reports the cause.
func (p Planner) obstacle() string {
	if p.Unsupported != "" {
		return p.Unsupported
	}
	for _, f := range slices.Concat(p.inventory().Findings, p.Decision.Findings) {
		// After a change to a stricter strategy, images make the archived segments unnecessary.
		// Those that wait for a store may no longer fit when it is back.
		isHarmless := f.Code == finding.RestoreRequired || f.Code == finding.StoreUnreadable && !p.reliesOnCopies()
		isAboutDamage := f.Code == finding.SegmentUnreadable || f.Code == finding.RecoveryFailed
		isHarmless = isHarmless || isAboutDamage && p.imagesEndNeedForDamaged("")
		isUnsafe := f.BlocksDeletion && !isHarmless || f.Code == finding.CopyOffline && p.reliesOnCopies()
		if isUnsafe || slices.Contains(p.ImagesFailWith, f.Code) {
			return fmt.Sprintf("resolve %s first (%s)", f.Code, f.Message)
		}
	}
	if _, _, known := Oldest(p.inventory(), recovery.Media); !known {
		return "the media recovery point is unknown"
	}
	return ""
}

func (p Planner) isStoreUnreadable() bool {
	return finding.Has(p.inventory().Findings, finding.StoreUnreadable)
}

// reliesOnCopies reports whether, after images, the queue manager could remove archived log that a
// recovery window, a note or a hold needs.
func (p Planner) reliesOnCopies() bool {
	inventory := p.inventory()
	if inventory.Remover != recovery.ByManagerOnceArchived {
		return false
	}
	hasWindow := p.Request.Retention.RecoveryWindow > 0 || inventory.Backups.Longest > 0
	isKept := slices.ContainsFunc(inventory.Required, func(r recovery.RequiredRange) bool { return isFixed(r) || r.Kind == recovery.DataBackup })
	return (hasWindow || isKept) && slices.ContainsFunc(inventory.Segments, func(s recovery.Segment) bool { return s.State == recovery.Saved })
}

// operatorObstacle describes the hold or note that makes images useless for now, or unsafe, or returns "".
func (p Planner) operatorObstacle(lag mediaLag) string {
	inventory := p.inventory()
	for _, required := range inventory.Required {
		if inventory.Remover == recovery.ByManager && (isFixed(required) || required.Kind == recovery.DataBackup) {
			return "the queue manager could then remove log that is needed by " + required.Source
		}
		if isFixed(required) && required.From <= lag.point.From {
			return fmt.Sprintf("%s keeps the %s that new images would free", required.Source, humanize.Count(lag.behind, p.Segment))
		}
	}
	return ""
}

// exposesHeldLog reports whether, after images, the queue manager could remove held log that has no copy.
func (p Planner) exposesHeldLog(lag mediaLag) bool {
	inventory := p.inventory()
	if inventory.Remover != recovery.ByManagerOnceArchived {
		return inventory.Remover == recovery.ByManager
	}
	for i, s := range inventory.Segments {
		if s.To >= lag.point.From && s.State == recovery.Saved && p.Decision.Managers[0].Verdicts[i].Kind == recovery.Archive {
			return true
		}
	}
	return false
}

// isFixed reports whether a range, unlike that of a backup, does not start at the media recovery point.
func isFixed(r recovery.RequiredRange) bool {
	return r.Kind == recovery.Hold || r.Kind == recovery.Replay
}

func (p Planner) mediaLag() mediaLag {
	config := p.Request.Config
	point, behind, _ := Oldest(p.inventory(), recovery.Media)
	age := p.Age(point)
	maxAge := config.Duration("lag_warning_age")
	isStalled := behind > 0 && age > maxAge
	isOverdue := age > maxAge/4*3 // a nightly run then comes before the warning
	newSegments := min(behind, p.NewSegments(point))
	if end, ok := findSegment(p.inventory(), p.Request.Storage.Images.EndedIn); ok {
		newSegments = min(newSegments, segmentsAfter(p.inventory(), end.From))
	}
	return mediaLag{
		point:       point,
		behind:      behind,
		newSegments: newSegments,
		isDue:       behind > 0 && isOverdue || int64(newSegments) >= config.Int("images_when_behind") || p.imagesEndNeedForDamaged(""),
		isOverdue:   isOverdue,
		isAlarming:  isStalled || int64(behind) > config.Int("lag_warning_segments"),
	}
}

// imagesEndNeedForDamaged reports whether images would move the recovery points past all damaged segments that
// they need now. oldestUnit is the segment in which the oldest unit of work began, if any.
func (p Planner) imagesEndNeedForDamaged(oldestUnit string) bool {
	inventory := p.inventory()
	damaged, ok := inventory.NewestDamaged()
	media, _, _ := Oldest(inventory, recovery.Media)
	if !ok || media.From > damaged.To {
		return false
	}
	unit, isOpen := findSegment(inventory, oldestUnit)
	return !isOpen || unit.From > damaged.To
}

// forecast works out what images would write and free, and has [space.Decide] judge them.
func (p Planner) forecast(ctx context.Context, input space.Input, lag mediaLag, history sdk.ImageHistory) (imageForecast, error) {
	queues, err := readQueues(ctx, p.Host, p.Request.Target)
	if err != nil {
		return imageForecast{}, fmt.Errorf("cannot estimate their size: %w", err)
	}
	estimate, ok := space.EstimateImages(queues, mediaLogSize(p.inventory()), history.Measured)
	if !ok {
		return imageForecast{}, errors.New("cannot estimate their size: neither queue file sizes (CURFSIZE) nor maximum message lengths (MAXMSGL) are " +
			"available, and part of the log since the media recovery point is missing or has no size")
	}
	write := p.logWrite(estimate.Bytes)
	estimate.Bytes = p.inWholeExtents(estimate.Bytes)
	// A full disk would stop all applications, which is worse than another rollback.
	write.CountsShortUnits = history.Rollback.Extents > 0 && input.Disk.FitsBesideReserve(estimate.Bytes)
	if p.DiskErr != nil {
		return imageForecast{}, fmt.Errorf("they would write up to %s; free space is unknown: %w", humanize.BytesUp(estimate.Bytes), p.DiskErr)
	}

	judge := func(units openUnits) imageForecast {
		images := p.describeImages(lag, units, history)
		images.Estimate = estimate
		risk := p.rollbackRisk(write, units.running)
		// One look cannot show whether a young unit lasts, unless applies have met such units.
		if !units.running.IsShort || units.running.MayBeOlder || write.CountsShortUnits || !history.Postponed.Since.IsZero() {
			images.RollbackRisk = risk
		}
		input.Images = &images
		return imageForecast{step: space.Decide(input).Images, images: images, queues: queues, units: units, write: write, risk: risk}
	}
	// A busy queue manager has thousands of connections. They are listed only if the worst case,
	// a unit of work at the restart point, makes a difference.
	if restart, _, known := Oldest(p.inventory(), recovery.Restart); known && !p.Request.Storage.WantsOptions {
		unit := observe.Pin{Segment: restart.Name, Description: "unit of work"}
		worst := judge(openUnits{long: unit, inDoubt: unit, running: unit})
		if worst.step.IsTaken() && restart.From > lag.point.From {
			return worst, nil
		}
	}
	return judge(p.readUnits(ctx)), nil
}

// inWholeExtents returns the disk space that so much log can take.
func (p Planner) inWholeExtents(bytes int64) int64 {
	if p.ExtentBytes == 0 {
		return bytes
	}
	return (bytes/p.ExtentBytes + 1) * p.ExtentBytes
}

// describeImages returns what images would free, given the open units of work.
func (p Planner) describeImages(lag mediaLag, units openUnits, history sdk.ImageHistory) space.Images {
	inventory := p.inventory()
	unit := units.long
	images := space.Images{
		NewLog:        newestLogSize(inventory, lag.newSegments),
		IsDue:         lag.isDue,
		IsOverdue:     lag.isOverdue,
		HasFailed:     history.Failures > 0,
		IsHeld:        p.operatorObstacle(lag) != "",
		ActiveLog:     p.activeLog(units.inDoubt),
		HasRolledBack: history.Rollback.EndedIn != "",
	}
	if first, ok := findSegment(inventory, unit.Segment); ok && first.From <= lag.point.From {
		images.KeptBy = "the " + unit.Description
		images.IsPinned = true
	}
	if images.HasFailed {
		images.NewLog = mediaLogSize(inventory) - history.FailedLog
	}
	if history.Failures >= maxImageFailures {
		images.KeptBy = fmt.Sprintf("whatever made the last %d attempts fail", history.Failures)
		images.IsOverdue = false
		images.IsDelayed = true // the cause may have been corrected
		images.FreesSoon = true
		return images
	}

	images.EndNeedForDamaged = p.imagesEndNeedForDamaged(unit.Segment)
	after := space.AfterImages(inventory, unit.Segment)
	superfluous := superfluousSegments(after)
	var keeps recovery.Verdict
	images.Removals, keeps = p.removalsAfterImages(after, superfluous)
	if len(images.Removals) >= len(superfluous) || images.IsPinned {
		return images
	}
	waitsForCopy := after.Remover != recovery.ByHousekeeper || keeps.Reason == recovery.Reason(finding.StoreUnreadable)
	images.IsHeld = images.IsHeld || waitsForCopy && p.isStoreUnreadable()
	firstKept := superfluous[len(images.Removals)]
	images.KeptBy = fmt.Sprintf("%s (%s)", firstKept.ID, keeps.Explanation)
	relaxed, _ := p.withoutLimits().removalsAfterImages(after.WithLastBackup(recovery.LastBackup{}), superfluous)
	images.IsDelayed = len(relaxed) >= len(superfluous) && !finding.Has(p.Decision.Findings, finding.LimitReached)
	byTomorrow, _ := p.withLimitsOfTwoRuns().removalsAfterImages(after, superfluous)
	images.FreesSoon = images.IsDelayed && len(byTomorrow) >= len(superfluous)
	images.AwaitsRelease = !images.IsDelayed
	for _, s := range superfluous[len(images.Removals):] {
		if s.To < lag.point.From {
			images.Releasable += s.Bytes
		}
	}
	for _, required := range inventory.Required {
		if required.Kind != recovery.DataBackup || p.Request.Storage.CanArchive {
			continue
		}
		if required.From <= firstKept.To {
			images.KeptBy = required.Source
			images.IsNoted = true
		}
		if required.From >= lag.point.From {
			images.HasNewNote = true
		}
	}
	return images
}

// superfluousSegments returns the segments on the system that are older than both recovery points.
func superfluousSegments(inventory recovery.Inventory) []recovery.Segment {
	oldest, _, _ := Oldest(inventory, recovery.Media)
	if restart, _, known := Oldest(inventory, recovery.Restart); known && restart.From < oldest.From {
		oldest = restart
	}
	var segments []recovery.Segment
	for _, s := range inventory.Segments {
		if s.From < oldest.From && s.State != recovery.Absent && hasRecords(s) {
			segments = append(segments, s)
		}
	}
	return segments
}

// removalsAfterImages returns what mqhk or the queue manager will remove, and the verdict that
// keeps the next segment.
func (p Planner) removalsAfterImages(after recovery.Inventory, superfluous []recovery.Segment) ([]space.Removal, recovery.Verdict) {
	if after.Remover == recovery.ByHousekeeper {
		return p.removals(decide(after, p.Request.Retention))
	}
	var removals []space.Removal
	for _, s := range superfluous {
		isHeld := slices.ContainsFunc(after.Required, func(r recovery.RequiredRange) bool { return isFixed(r) && r.From <= s.To })
		if after.Remover == recovery.ByManagerOnceArchived && s.State != recovery.Saved && (isHeld || !p.Request.Storage.CanArchive) {
			break
		}
		removals = append(removals, space.Removal{Bytes: s.Bytes})
	}
	return removals, recovery.Verdict{Explanation: "the queue manager waits for it to be archived"}
}

// ImageResults returns the results of the commands for images in the earlier rounds of a run.
func ImageResults(request sdk.Request) []sdk.Result {
	var results []sdk.Result
	for _, result := range request.PreviousResults {
		if strings.Contains(result.Action, string(sdk.KindCommand)+"-") { // the host may put the round first
			results = append(results, result)
		}
	}
	return results
}

// imageHistory returns the request's history, with the outcome of the images of this run.
func (p Planner) imageHistory(ctx context.Context) sdk.ImageHistory {
	history := p.Request.Storage.Images
	media, _, known := Oldest(p.inventory(), recovery.Media)
	if !known {
		return history
	}
	if media.Name != history.FailedAt {
		history.Failures = 0
		history.FailedAt = ""
		history.FailedLog = 0
	}
	if media.Name != history.Postponed.At {
		history.Postponed = sdk.Postponement{}
	}
	if end, ok := findSegment(p.inventory(), history.Rollback.EndedIn); !ok || media.From >= end.From {
		history.Rollback.EndedIn = ""
	}
	if p.ActiveExtents > history.Rollback.Extents {
		history.Rollback = sdk.Rollback{}
	}
	results := ImageResults(p.Request)
	if len(results) == 0 {
		return history
	}
	last := results[len(results)-1]
	if last.State == sdk.Retry && history.Postponed.Since.IsZero() {
		history.Postponed = sdk.Postponement{Since: p.inventory().Observed, At: media.Name}
	}
	if last.State == sdk.Retry || last.State == sdk.Skipped { // the command was not sent
		return history
	}
	history.Postponed = sdk.Postponement{}
	history.Rollback.EndedIn = ""
	if last.Rollback != "" {
		history.Rollback = sdk.Rollback{EndedIn: currentSegment(p.inventory()), Extents: p.logWrite(0).Extents}
	}
	size := mediaLogSize(p.inventory())
	switch {
	case last.State == sdk.Done && !last.Unconfirmed:
		history.EndedIn = ""
		queues, err := readQueues(ctx, p.Host, p.Request.Target)
		if err != nil || size == space.Unknown {
			break // the older measurement is still valid
		}
		history.Measured = new(space.Measure(size, queues))
		estimate, _ := space.EstimateImages(queues, size, history.Measured)
		history.Bytes = p.inWholeExtents(estimate.Bytes)
	default:
		if history.Failures == 0 {
			history.EndedIn = ""
		}
		if last.Unconfirmed && history.EndedIn == "" {
			history.EndedIn = currentSegment(p.inventory())
		}
		history.Failures++
		history.FailedAt = media.Name
		history.FailedLog = size
	}
	return history
}

// stuckImageFindings reports images that have not moved the media recovery point, although the
// restart point shows that a checkpoint has followed them.
func (p Planner) stuckImageFindings(history sdk.ImageHistory) []finding.Finding {
	end, hasEnd := findSegment(p.inventory(), history.EndedIn)
	restart, _, hasRestart := Oldest(p.inventory(), recovery.Restart)
	if history.Failures == 0 || !hasEnd || !hasRestart || restart.From <= end.To {
		return nil
	}
	f := finding.ForTarget(p.Request.Target.Name, finding.ImagesNotRecorded,
		"media images were recorded up to %s, and a checkpoint has followed, but the media recovery point is still in %s", history.EndedIn, history.FailedAt)
	return []finding.Finding{f.WithRemedy("Run `{images}`, and look for objects that it does not record.")}
}
