package recovery

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
)

// WithPromisesSince returns the history with all points from a time on promised. A host with a
// shorter window may have ended these promises, which were not its own.
func (h BackupHistory) WithPromisesSince(since time.Time) BackupHistory {
	h.Past = slices.Clone(h.Past)
	for i, p := range h.Past {
		if !p.Promised && !p.At.Before(since) {
			h.Past[i].Promised = true
			h.HasRenewedPromises = true
		}
	}
	return h
}

// LastLostBy returns the newest of the removed segments whose records are in no other segment on
// the system.
func (inv Inventory) LastLostBy(removed map[SegmentID]bool) (Segment, bool) {
	inv.Copies = nil
	inv.Segments = slices.Clone(inv.Segments)
	for i, s := range inv.Segments {
		if removed[s.ID] && !s.State.IsExtra() && s.hasEntries() {
			inv.Segments[i].State = Absent
		}
	}
	d := newDecider(inv, RetentionRule{})
	for i, s := range slices.Backward(inv.Segments) {
		if removed[s.ID] && s.State == Absent && d.isGap(i) {
			return s, true
		}
	}
	return Segment{}, false
}

// Removal is the deletion of the last instance of a segment.
type Removal struct {
	Segment SegmentID
	End     Position
	Host    string
}

// LossBy returns the finding for a removal, if the backups of a window have lost log by it. They
// were promised from the point at since on. usableSince is the time of the first point that needs no
// removed log, or zero.
func (inv Inventory) LossBy(removal Removal, window time.Duration, since time.Time) (loss finding.Finding, usableSince time.Time, isLost bool) {
	begin := inv.Backups.Now.Add(-window)
	points := inv.Backups.all()
	for i, p := range points {
		isBeforeWindow := i+1 < len(points) && !points[i+1].At.After(begin)
		switch {
		case isBeforeWindow || p.At.Before(since):
		case p.From <= removal.End:
			isLost = true
			usableSince = time.Time{}
		case usableSince.IsZero():
			usableSince = p.At
		}
	}
	loss = inv.asWindowLoss(finding.ForTarget(inv.QueueManager, finding.SegmentMissing,
		"%s is inside the recovery window of %s, but %s has deleted it under another configuration: the older backups cannot be rolled forward",
		removal.Segment, humanize.Duration(window), removal.Host))
	loss = loss.WithRemedy("Give %s the same configuration as this host, and take a new backup now. "+
		"Restore the log if you have a copy; otherwise see docs/guides/backups.md#if-log-is-lost.", removal.Host)
	return loss, usableSince, isLost
}
