package space

import (
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// Removals returns the segments that can be deleted under all of the decisions, oldest first,
// and the verdict that keeps the next one. The decisions are about the same inventory, and the
// first is that of the task that deletes. Without canArchive, a segment that needs a copy stays.
func Removals(decisions []recovery.ManagerDecision, canArchive bool) ([]Removal, recovery.Verdict) {
	var removals []Removal
	own := decisions[0]
	for i, s := range own.Inventory.Segments {
		if s.State == recovery.Absent || s.State == recovery.Empty || s.State == recovery.Reuse {
			continue
		}
		isCopied := canArchive && own.Verdicts[i].Kind == recovery.ArchiveDelete
		for _, d := range decisions {
			verdict := d.Verdicts[i]
			if verdict.Kind != recovery.Delete && (!isCopied || !verdict.WaitsForCopy()) {
				return removals, verdict
			}
		}
		removals = append(removals, Removal{Bytes: s.Bytes, NeedsCopy: isCopied})
	}
	return removals, recovery.Verdict{}
}

// AfterImages returns the inventory as it will be after media images. They begin in the
// current extent or in a new receiver, and end with a checkpoint. That moves the restart point
// too, but not past oldestUnit, the segment in which the oldest long-running unit of work began.
// oldestUnit is empty if there is none.
func AfterImages(inv recovery.Inventory, oldestUnit string) recovery.Inventory {
	current := slices.IndexFunc(inv.Segments, func(s recovery.Segment) bool { return s.State == recovery.Current })
	if current < 0 {
		return inv
	}
	media := inv.Segments[current].From
	if inv.SegmentKind == recovery.Receivers {
		media = inv.Segments[len(inv.Segments)-1].To + 1
		attached := recovery.Segment{
			ID:    recovery.SegmentID{QueueManager: inv.QueueManager, Name: "*GEN"},
			State: recovery.Current, From: media, To: media,
		}
		inv.Segments = append(slices.Clone(inv.Segments), attached)
		inv.Segments[current].State = recovery.Online
		if !finding.Has(inv.Findings, finding.RemoteJournalBehind) { // it has the rest within minutes
			for i := range inv.Segments {
				inv.Segments[i].Pin = ""
			}
		}
	}
	restart := media
	if i := slices.IndexFunc(inv.Segments, func(s recovery.Segment) bool { return s.ID.Name == oldestUnit }); i >= 0 && oldestUnit != "" {
		restart = inv.Segments[i].From
	}

	inv.PublishedIsUnnamed = false
	inv.Required = slices.Clone(inv.Required)
	for i := range inv.Required {
		required := &inv.Required[i]
		to := required.From
		switch required.Kind {
		case recovery.Media:
			to = media
		case recovery.Restart, recovery.Published:
			to = restart
		}
		if to > required.From {
			required.From = to
			required.Name = ""
		}
	}
	from := max(inv.Backups.Present.From, min(media, restart))
	inv.Backups.Present = recovery.BackupPoint{From: from, KeepFrom: from}
	return inv
}
