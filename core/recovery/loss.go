package recovery

import (
	"slices"
	"time"
)

// Loss says from where no backup of a log is usable, and why. The log itself may stop showing that, and
// a host that takes it over has not seen the earlier runs. So the ledger keeps a Loss for each log, and
// so does the file beside it.
//
// A Loss changes only what mqhk reports. It never permits a deletion.
type Loss struct {
	// RestoredAt is when a run last found that the log had gone back to an older state.
	RestoredAt time.Time `json:"restored_at,omitzero"`
	// StartFailedAt is when a start last failed for lack of log, without naming the segment (AMQ7017).
	StartFailedAt time.Time `json:"start_failed_at,omitzero"`
	// Gap and Unreadable end when their segment is good again, or when no backup needs it any more.
	Gap Gap `json:"gap,omitzero"`
	// Unreadable has the segments whose content is known to be bad, newest first.
	Unreadable []KnownSegment `json:"unreadable,omitempty"`
}

// maxUnreadable limits the length of [Loss.Unreadable], so that mqhk.json stays small.
const maxUnreadable = 50

// IsZero reports whether nothing is known to be lost.
func (l Loss) IsZero() bool { return l.Equal(Loss{}) }

// Equal reports whether both say the same.
func (l Loss) Equal(other Loss) bool {
	return l.RestoredAt.Equal(other.RestoredAt) && l.StartFailedAt.Equal(other.StartFailedAt) && l.Gap == other.Gap && slices.Equal(l.Unreadable, other.Unreadable)
}

// Gap is the newest segment that a promised backup has lost.
type Gap struct {
	Segment string `json:"segment"`
	// Point is that of the newest backups that need the segment, and Until is when the next point follows.
	Point BackupPoint `json:"point"`
	Until time.Time   `json:"until"`
	// Usable is the oldest point after the gap, if there is one yet. With it, a host that has no run from that
	// time can give up the lost backups, and only those.
	Usable BackupPoint `json:"usable,omitzero"`
}

// IsZero reports whether there is no gap.
func (g Gap) IsZero() bool { return g.Until.IsZero() }

// BreakCause says why no backup from before a time is usable, although no segment is known to be lost.
type BreakCause string

// The values of BreakCause.
const (
	LogRestored BreakCause = "log-restored"
	StartFailed BreakCause = "start-failed"
)

// Reason returns the cause as a clause.
func (c BreakCause) Reason() string {
	if c == StartFailed {
		return "a start has failed for lack of log (AMQ7017)"
	}
	return "the log was restored from a backup"
}

// lastBreak returns the time before which no backup is usable, and why. It is zero if there is none.
func (l Loss) lastBreak() (time.Time, BreakCause) {
	if l.StartFailedAt.After(l.RestoredAt) {
		return l.StartFailedAt, StartFailed
	}
	return l.RestoredAt, LogRestored
}

// Merge returns the loss that gives up most. A time after now is from a wrong clock, and counts as now.
func (l Loss) Merge(other Loss, now time.Time) Loss {
	latest := func(a, b time.Time) time.Time {
		if t := later(a, b); now.IsZero() || !t.After(now) {
			return t.UTC()
		}
		return now.UTC()
	}
	l.RestoredAt = latest(l.RestoredAt, other.RestoredAt)
	l.StartFailedAt = latest(l.StartFailedAt, other.StartFailedAt)
	if l.Gap.IsZero() || other.Gap.Point.At.After(l.Gap.Point.At) || other.Gap.Point.At.Equal(l.Gap.Point.At) && l.Gap.Usable.At.IsZero() {
		l.Gap = other.Gap
	}
	l.Gap.Until = latest(l.Gap.Until, time.Time{})
	l.Unreadable = other.AddUnreadableTo(slices.Clip(l.Unreadable))
	l.Unreadable = l.Unreadable[:min(len(l.Unreadable), maxUnreadable)]
	return l
}

// UpdatedBy returns the loss as an observation leaves it. A doubtful observation can add to it, but ends
// nothing. window is the longest recovery window that binds.
func (l Loss) UpdatedBy(inv Inventory, window time.Duration) Loss {
	seen := inv.Backups.Loss
	seen.Gap = Gap{}
	if !inv.MayHideSegments() && inv.SegmentKind != LogDataSets { // the hosts of z/OS share their backup points
		d := newDecider(inv, RetentionRule{RecoveryWindow: max(window, inv.Backups.Cutoff(inv.Backups.Longest).Window)})
		seen.Gap = d.gapInWindow()
		seen.Gap.Point = seen.Gap.Point.stored()
		seen.Gap.Usable = seen.Gap.Usable.stored()
		seen.Unreadable = d.listUnreadable()
	}
	if inv.CanRecordPoints() && !inv.MayHideSegments() {
		l.Gap = Gap{}
		l.Unreadable = nil
	}
	return l.Merge(seen, inv.Backups.Now)
}

// stored returns p with only the fields that are persisted, so that it compares equal to its saved form.
func (p BackupPoint) stored() BackupPoint {
	return BackupPoint{At: p.At.UTC(), Library: p.Library, Segment: p.Segment, Position: p.Position, Lineage: p.Lineage}
}

// firstAfterBreak returns the index of the first point whose backups are usable after the last break.
func (d *decider) firstAfterBreak(points []BackupPoint) int {
	at, _ := d.Backups.Loss.lastBreak()
	for i, p := range slices.Backward(points) {
		if p.At.Before(at) && p.At.Before(d.Backups.Now) {
			return i + 1
		}
	}
	return 0
}

// gapInWindow returns the gap that the backups of the rule's window have, or the zero value. The points
// of this ledger may show it, or else the loss that another host has recorded.
func (d *decider) gapInWindow() Gap {
	if d.rule.RecoveryWindow <= 0 {
		return Gap{}
	}
	last := d.lastGap()
	gap := d.brokenPromise(last)
	if known := d.Backups.Loss.Gap; known.Point.At.After(gap.Point.At) && d.isStillOpen(known) {
		gap = known
	}
	if !gap.IsZero() {
		gap.Segment = gap.Point.Segment
		if last >= 0 {
			gap.Segment = d.Segments[last].ID.Name
		}
		gap.Usable = BackupPoint{}
		if points := d.withUsablePoint(d.Backups.withoutGiveUps().all()); d.firstUsablePoint(points) < len(points) {
			gap.Usable = points[d.firstUsablePoint(points)]
		}
	}
	return gap
}

// withUsablePoint inserts the recorded gap's [Gap.Usable] into points, which are sorted by time.
// It returns points unchanged if log after that point is missing, or if points already has it.
func (d *decider) withUsablePoint(points []BackupPoint) []BackupPoint {
	usable := d.Backups.Loss.Gap.Usable
	if usable.At.IsZero() || d.firstUsablePoint([]BackupPoint{usable}) > 0 {
		return points
	}
	i := slices.IndexFunc(points, func(p BackupPoint) bool { return !p.At.Before(usable.At) })
	switch {
	case i < 0:
		i = len(points)
	case points[i].At.Sub(usable.At) < pointResolution: // it is the point of this ledger
		return points
	}
	return slices.Insert(slices.Clone(points), i, usable)
}

// isStillOpen reports whether the backups of a known gap are inside the window, still lack log, and have
// not been given up.
func (d *decider) isStillOpen(gap Gap) bool {
	history := d.Backups
	isWhole := func(p BackupPoint) bool { return d.firstUsablePoint([]BackupPoint{p}) == 0 }
	giveUp, hasGiveUp := history.lastGiveUp()
	isGivenUp := hasGiveUp && isWhole(history.Past[giveUp]) || gap.Point.At.Before(later(history.ReleasedElsewhere, history.Loss.RestoredAt))
	return gap.Until.After(history.Now.Add(-d.rule.RecoveryWindow)) && !isWhole(gap.Point) && !isGivenUp
}

// listUnreadable returns the segments whose content is known to be bad, newest first.
func (d *decider) listUnreadable() (list []KnownSegment) {
	for i, s := range slices.Backward(d.Segments) {
		if k, ok := d.unreadable[s.ID]; ok {
			list = append(list, k)
			continue
		}
		if s.State != Damaged || !d.isGap(i) {
			continue
		}
		// Another host would delete a damaged receiver, but only reports one that could not be read.
		for _, k := range d.Known {
			if k.DamagedAt != "" && k.Segment == s.ID.Name {
				list = append(list, KnownSegment{At: k.At, Library: k.Library, Segment: k.Segment, FailedAt: k.DamagedAt})
			}
		}
	}
	return list
}

// AddUnreadableTo appends the unreadable segments of the loss to the known segments of a ledger, unless
// that ledger has its own knowledge of the fault.
func (l Loss) AddUnreadableTo(known []KnownSegment) []KnownSegment {
	for _, shared := range l.Unreadable {
		isKnown := func(k KnownSegment) bool { return k.IsSame(shared) || k.DamagedAt != "" && k.Segment == shared.Segment }
		if !slices.ContainsFunc(known, isKnown) {
			known = append(known, shared)
		}
	}
	return known
}

// LocateGap finds the point of the known gap with the function by which an observer locates all points.
// The gap ends if locate drops its point as one of another log.
func (h *BackupHistory) LocateGap(locate func([]BackupPoint) []BackupPoint) {
	if h.Loss.Gap.IsZero() {
		return
	}
	located := locate([]BackupPoint{h.Loss.Gap.Point})
	if len(located) == 0 {
		h.Loss.Gap = Gap{}
		return
	}
	h.Loss.Gap.Point = located[0]
	usable := h.Loss.Gap.Usable
	h.Loss.Gap.Usable = BackupPoint{}
	if located := locate([]BackupPoint{usable}); len(located) > 0 && !usable.At.IsZero() {
		h.Loss.Gap.Usable = located[0]
	}
}
