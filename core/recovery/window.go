package recovery

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
)

// Window says which backups a recovery window protects. The zero value means that none applies.
type Window struct {
	Length time.Duration
	// UsableSince is the time after which a backup must have been started to be rolled forward.
	// It is zero if that is unknown, or if the window cannot hold.
	UsableSince time.Time
	// HoldsFrom is when UsableSince will be Length ago; zero if it already is.
	HoldsFrom time.Time
	// Break is set if that is why no earlier backup is usable.
	Break   BreakCause
	BreakAt time.Time
}

// WindowOf returns the state of a rule's recovery window: for a group, that of its worst member.
func WindowOf(inventories []Inventory, rule RetentionRule) Window {
	var worst Window
	if rule.RecoveryWindow <= 0 {
		return worst
	}
	for _, inv := range inventories {
		w := newDecider(inv, rule).window()
		if w.Length > 0 && w.UsableSince.IsZero() {
			return w
		}
		if w.UsableSince.After(worst.UsableSince) {
			worst = w
		}
	}
	return worst
}

func (d *decider) window() Window {
	w := Window{Length: d.rule.RecoveryWindow}
	now := d.Backups.Now
	begin := now.Add(-w.Length)
	points := d.Backups.all()
	hasRunSince := slices.ContainsFunc(points, func(p BackupPoint) bool { return p.At.After(begin) })
	if d.IsStandby() || d.Backups.IsDormant && !hasRunSince {
		return Window{}
	}
	if why, _, _ := d.windowObstacle(d.rule); why != "" || d.MayHideSegments() {
		return w
	}
	first := max(d.Backups.cutoffAt(w.Length).first, d.firstUsablePoint(points))
	if at, cause := d.Backups.Loss.lastBreak(); at.After(begin) && d.firstAfterBreak(points) >= first {
		w.Break = cause
		w.BreakAt = at
	}
	for _, p := range points[max(first, d.firstAfterBreak(points)):] {
		if p.At.After(now) { // a clock was wrong
			continue
		}
		w.UsableSince = begin
		if p.At.After(begin) {
			w.UsableSince = p.At
			w.HoldsFrom = p.At.Add(w.Length)
		}
		break
	}
	return w
}

// MayHideSegments reports whether missing data may be why a segment seems to be lost.
func (inv Inventory) MayHideSegments() bool {
	return len(inv.Segments) == 0 || slices.ContainsFunc(inv.Findings, finding.Finding.HidesSegments)
}

// lastGap returns the index of the newest segment that can be read neither on the system nor in
// a store, or -1.
func (d *decider) lastGap() int {
	for i := range slices.Backward(d.Segments) {
		if d.isGap(i) {
			return i
		}
	}
	return -1
}

func (d *decider) isGap(i int) bool {
	s := &d.Segments[i]
	if d.isUnreadable(s.ID) {
		return true
	}
	if s.State.Readable() || !s.hasEntries() {
		return false
	}
	_, hasCopy := d.copies[s.ID]
	_, hasDuplicate := d.findDuplicate(i)
	return !hasCopy && !hasDuplicate
}

// firstUsablePoint returns the index from which all points have their whole log.
func (d *decider) firstUsablePoint(points []BackupPoint) int {
	gap := d.lastGap()
	for i, p := range slices.Backward(points) {
		if d.segmentIndex(p.From) <= gap {
			return i + 1
		}
	}
	return 0
}

// StoredWindow returns the segments that a recovery window may need and that are only in a store,
// oldest first. It leaves out those before a gap, which no recovery could cross.
func (inv Inventory) StoredWindow() []Segment {
	d := newDecider(inv, RetentionRule{})
	maps.DeleteFunc(d.unreadable, func(_ SegmentID, k KnownSegment) bool { return !k.IsChanged() }) // an operator must be able to try again
	from := inv.Backups.NeededFrom()
	var stored []Segment
	for _, s := range inv.Segments[d.lastGap()+1:] {
		if s.State == Absent && s.To >= from {
			stored = append(stored, s)
		}
	}
	return stored
}

// WindowGap reports whether a promised backup has lost part of its log. If so, it returns a segment
// in the newest gap, and the segment that follows the gap.
func (inv Inventory) WindowGap() (lost, next SegmentID, isLost bool) {
	window := CutoffOf([]Inventory{inv}, inv.Backups.Longest).Window
	d := newDecider(inv, RetentionRule{RecoveryWindow: window})
	gap := d.lastGap()
	if window == 0 || d.MayHideSegments() || gap+1 == len(inv.Segments) || inv.Segments[gap+1].State.IsExtra() {
		return SegmentID{}, SegmentID{}, false
	}
	found := d.gapInWindow()
	if found.IsZero() {
		return SegmentID{}, SegmentID{}, false
	}
	lost = SegmentID{QueueManager: inv.QueueManager, Library: found.Point.Library, Name: found.Segment}
	if gap >= 0 {
		lost = inv.Segments[gap].ID
	}
	return lost, inv.Segments[gap+1].ID, true
}

// UsableWith returns the time after which a backup must have been started to be rolled forward
// with only the log on the system and the restored segments. It is zero if no run has recorded
// such a time.
func (inv Inventory) UsableWith(restored []SegmentID) time.Time {
	d := newDecider(inv, RetentionRule{})
	clear(d.copies)
	for _, id := range restored {
		d.copies[id] = Copy{Segment: id}
	}
	points := inv.Backups.Past
	if first := max(d.firstUsablePoint(points), d.firstAfterBreak(points)); first < len(points) {
		return points[first].At
	}
	return time.Time{}
}

// windowObstacle says why no window can hold on this log, and what would change that. why is
// empty if one can.
func (inv Inventory) windowObstacle(rule RetentionRule) (why, remedy string, edit finding.Edit) {
	noWindow := finding.Set(SettingWindow, time.Duration(0))
	switch {
	case inv.IsCircular():
		return "the log is circular, so no backup can be rolled forward",
			"Convert the log to a linear log (migmqlog), or take the recovery window from this target with the edit below.", noWindow
	case inv.IsReplicated:
		return "the queue manager removes extents itself (Native HA has a replicated log)",
			"Native HA cannot keep more log, so no backup of this target can be relied on to roll forward. " +
				"The edit below takes the recovery window from this target, and ends this warning.", noWindow
	case inv.Remover == ByManager:
		return "the queue manager removes extents itself (LogManagement=Automatic)",
			"To keep the log of your backups, set LogManagement=Manual in qm.ini, and restart the queue manager. " +
				`MQ then removes no extents, so the target must be in mode "apply", or its disk fills. ` +
				"If you never roll a backup of this target forward, end this warning with the edit below instead.", noWindow
	case inv.Remover == ByManagerOnceArchived && !rule.HasStore:
		return "the queue manager removes extents once they are archived (LogManagement=Archive), and the task has no store to which it can copy them",
			"Set LogManagement=Manual in qm.ini and restart the queue manager. Or give the task a store with the edit below.", finding.AnyStore
	}
	return "", "", finding.Edit{}
}

// checkWindow reports a window that cannot hold, or has lost log. Neither blocks deletion: to
// keep older log would not help, and would fill the disk for as long as the window lasts.
func (d *decider) checkWindow() {
	window := d.rule.RecoveryWindow
	if window <= 0 || d.MayHideSegments() && !d.IsCircular() {
		return
	}
	if d.IsCircular() && !d.rule.WindowIsForTarget { // the policy's window is meant for its linear logs
		return
	}
	if why, remedy, edit := d.windowObstacle(d.rule); why != "" {
		f := finding.ForTarget(d.QueueManager, finding.SegmentAtRisk, "%s cannot be fully covered: %s", d.describeWindow(), why).
			About(finding.RecoveryWindow).WithRemedy("%s", remedy).WithEdit(edit)
		d.findings = append(d.findings, f)
		return
	}

	if f, isLost := d.windowLoss(); isLost && d.lastGap() < d.firstNeeded { // a gap in the needed log has its own finding
		d.findings = append(d.findings, f)
	}
}

// describeWindow names the rule's window in a finding.
func (d *decider) describeWindow() string {
	if d.Backups.IsForLastBackup(d.rule.RecoveryWindow) {
		return "the time since the last good backup"
	}
	return "the recovery window of " + humanize.Duration(d.rule.RecoveryWindow)
}

// WindowLoss returns the finding for a recovery window that has lost log, or false.
func (inv Inventory) WindowLoss(window time.Duration) (finding.Finding, bool) {
	if inv.MayHideSegments() {
		return finding.Finding{}, false
	}
	return newDecider(inv, RetentionRule{RecoveryWindow: window}).windowLoss()
}

// windowLoss returns the finding for the rule's window, or false. Its measurement is the age of the
// oldest backup that is still usable; see [finding.Finding.IsLossWithin].
func (d *decider) windowLoss() (finding.Finding, bool) {
	gap := d.lastGap()
	found := d.gapInWindow()
	if found.IsZero() {
		return finding.Finding{}, false
	}
	point := found.Point
	what := "the log before " + d.Segments[0].ID.String()
	if gap >= 0 {
		what = d.forMessage(gap).ID.String()
	} else if d.SegmentKind != LogDataSets {
		what += ", including " + point.Segment + ","
	}
	why := "can be read neither on the system nor in a store"
	page := "docs/guides/backups.md#if-log-is-lost"
	var known KnownSegment
	if gap >= 0 {
		known = d.unreadable[d.Segments[gap].ID]
	}
	switch {
	case known.IsChanged():
		why = known.describeChange()
		page = changedExtentPage
	case known.HasReadFailure():
		why = "MQ has reported that it could not read it"
		page = "docs/will-not-start.md#if-mq-cannot-read-a-segment"
	}
	var usableFor time.Duration
	points := d.Backups.all()
	if first := d.firstUsablePoint(points); first < len(points) {
		usableFor = d.Backups.Now.Sub(points[first].At)
	}
	f := finding.ForTarget(d.QueueManager, finding.SegmentMissing,
		"%s is inside %s, but %s: backups up to at least %s cannot be rolled forward",
		what, d.describeWindow(), why, point.At.UTC().Format(time.RFC3339)).
		WithMeasurement(usableFor.Truncate(time.Second).Seconds(), finding.Seconds).
		WithRemedy("Take a new backup now, and find out what removed or damaged the log. Restore it if you have a copy; otherwise see %s.", page)
	if known.IsChanged() && d.hasGoodCopy(known) {
		f = f.WithRemedy("%s", d.replaceWithCopy(known))
	}
	f = f.About(finding.RecoveryWindow)
	f.BlocksDeletion = false
	if d.SegmentKind == LogDataSets {
		f.Object = d.QueueManager
	}
	return f, true
}

// brokenPromise returns the gap of the newest promised point in the window whose log is incomplete, without
// its segment, or the zero value. gap is the result of lastGap.
func (d *decider) brokenPromise(gap int) Gap {
	history := d.Backups
	begin := history.Now.Add(-d.rule.RecoveryWindow)
	giveUp, _ := history.lastGiveUp()
	points := history.all()[giveUp:]
	for i, p := range slices.Backward(points[:d.firstUsablePoint(points)]) {
		if !p.Promised || p.At.Before(history.ReleasedElsewhere) {
			continue
		}
		broken := Gap{Point: p, Until: history.Now}
		if i+1 < len(points) {
			broken.Until = points[i+1].At
		}
		if p.At.After(begin) {
			return broken
		}
		if i+1 == len(points) || !points[i+1].At.After(begin) {
			continue
		}
		// This is the last point before the window. A host with another ledger may have one between
		// it and the next, and have deleted log rightly. z/OS has no file in which it could say so, but
		// its hosts must share a ledger. There, if runs were missed, log that ended before the window
		// began may have expired rightly.
		missedRuns := points[i+1].At.Sub(p.At) > maxUsualGap
		wasReleased := history.ReleasedBefore.After(p.At) && !history.ReleasedBefore.After(points[i+1].At)
		mayBeReleased := wasReleased || missedRuns && d.endedBeforeWindow(gap)
		isKeptByAll := gap >= 0 && d.Segments[gap].To >= points[i+1].KeepFrom
		if isKeptByAll || !mayBeReleased {
			return broken
		}
		break
	}
	return Gap{}
}

// endedBeforeWindow reports whether the BSDS shows that segment i was complete before the window
// began. The index -1 stands for the log before the first segment.
func (d *decider) endedBeforeWindow(i int) bool {
	if len(d.Backups.Switches) == 0 {
		return false
	}
	end := d.Backups.Switches[i+1]
	return !end.IsZero() && d.Observed.Sub(end) > d.rule.RecoveryWindow
}

// windowRange is the log that RecoveryWindow keeps.
type windowRange struct {
	from    Position
	verdict Verdict // of a segment that it keeps on the system
}

// ReasonWindow is the reason of the verdicts that follow from [RetentionRule.RecoveryWindow].
const ReasonWindow Reason = "recovery-window"

// KeptWithoutWindow is the verdict that follows from [RetentionRule.LacksWindow].
var KeptWithoutWindow = Verdict{Keep, Reason(finding.WindowMissing), "a backup may need it; no policy gives the target a recovery window"}

// NeedsWindow reports whether a recovery window decides when log is removed. It does not for a circular
// log, nor if the queue manager removes its segments without waiting for mqhk.
func (inv Inventory) NeedsWindow() bool { return len(inv.Segments) > 0 && inv.Remover != ByManager }

func (d *decider) newWindowRange() windowRange {
	if d.Remover == ByManager {
		return windowRange{from: AfterLog}
	}
	window := d.rule.RecoveryWindow
	cutoff := d.Backups.cutoffAt(window)
	text := fmt.Sprintf("needed for the backups of the last %s", humanize.Duration(window))
	unknown := "; mqhk has no run from the start of that time"
	if d.Backups.IsForLastBackup(window) {
		text = "needed for " + d.Backups.LastBackup.String()
		unknown = "; mqhk has no run from before that time"
	}
	if !cutoff.isKnown {
		text = "may be " + text + unknown
	}
	return windowRange{cutoff.From, Verdict{Keep, ReasonWindow, text}}
}

func (r windowRange) includes(s *Segment) bool { return r.from != AfterLog && s.To >= r.from }

// ArchivesWindow reports whether the log that RecoveryWindow keeps moves to a store. It does if
// the task archives segments anyway.
func (r RetentionRule) ArchivesWindow() bool {
	return r.HasStore && (r.Unsaved == SaveUnsaved || r.Strategy > Conservative)
}
