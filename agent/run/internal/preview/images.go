package preview

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// afterImages returns the preview for a log of extents or receivers.
func afterImages(in Input) Preview {
	inv := in.Snapshot.Inventories[0]
	current := slices.IndexFunc(inv.Segments, func(s recovery.Segment) bool { return s.State == recovery.Current })
	if current < 0 {
		return Preview{}
	}
	inv.Segments = inv.Segments[:current+1] // the others have no log data

	var rules []recovery.RetentionRule
	for _, c := range in.Task.Constraints {
		rules = append(rules, withoutCountsOfNewLog(c.Rule))
	}
	const written = 2 // one that is complete, and shows what becomes of the images' own log
	after := withImages(inv, written)
	removed := removals(after, rules, in.CanArchive)

	// A strategy that archives the log of a media recovery may reach a segment while that recovery still
	// needs it: before the images, or because they begin in it.
	if in.CanArchive && rules[0].Strategy != recovery.Conservative {
		mediaStart := inv.MediaLogStart()
		for i, s := range inv.Segments {
			if removed[i] == record.Delete && s.From >= mediaStart && s.State.Readable() {
				removed[i] = record.ArchiveDelete
			}
		}
	}
	p := Preview{Marks: in.marks(inv.Segments, removed), Findings: in.checkPercentAfterImages(inv)}
	if p.Findings == nil {
		p.Findings = in.checkPercentOfRun(p.Marks)
	}
	switch inv.Remover {
	case recovery.ByHousekeeper: // a saved plan removes only what it marks
		p.ArchivesNewLog = removed[current+1] != "" && !in.IsSaved
	case recovery.ByManagerOnceArchived:
		p.ArchivesNewLog = in.CanArchive
	}
	return p
}

// withImages returns the inventory after media images that free as much as any can. They begin
// after the current segment, which must be the last, and fill so many new ones. No unit of work holds the
// restart point back, because even an old one can end at any moment. This is the optimistic
// counterpart of space.AfterImages, on which the decision about disk space relies.
func withImages(inv recovery.Inventory, written int) recovery.Inventory {
	current := len(inv.Segments) - 1
	media := inv.Segments[current].To + 1
	restart := media + recovery.Position(written-1)

	inv.Segments = slices.Grow(slices.Clone(inv.Segments), written)
	inv.Segments[current].State = recovery.Online
	for at := media; at <= restart; at++ {
		id := recovery.SegmentID{QueueManager: inv.QueueManager, Name: fmt.Sprint("*new", at)}
		inv.Segments = append(inv.Segments, recovery.Segment{ID: id, From: at, To: at, State: recovery.Online})
	}
	inv.Segments[len(inv.Segments)-1].State = recovery.Current
	if !finding.Has(inv.Findings, finding.RemoteJournalBehind) { // it has the rest within minutes
		for i := range inv.Segments {
			inv.Segments[i].Pin = ""
		}
	}

	inv.PublishedIsUnnamed = false
	inv.Required = slices.Clone(inv.Required)
	for i, required := range inv.Required {
		switch required.Kind {
		case recovery.Media, recovery.Published:
			inv.Required[i].From = media
		case recovery.Restart:
			inv.Required[i].From = restart
		}
	}
	// A plugin records images in spite of a finding only if they may end it, as with a damaged
	// segment. They cannot make a store readable.
	inv.Findings = slices.DeleteFunc(slices.Clone(inv.Findings), func(f finding.Finding) bool { return f.Code != finding.StoreUnreadable })
	return inv
}

// removals returns, for each segment, how it leaves the system under all the rules, or "" if it stays.
// The first rule is that of the task that acts.
func removals(inv recovery.Inventory, rules []recovery.RetentionRule, canArchive bool) []record.Removal {
	if inv.Remover != recovery.ByHousekeeper {
		return removalsByManager(inv, rules, canArchive)
	}
	removed := make([]record.Removal, len(inv.Segments))
	own := decide(inv, rules[0])
	inv.Copies = slices.Clone(inv.Copies)
	for i, verdict := range own.Verdicts {
		switch {
		case verdict.Kind == recovery.Delete:
			removed[i] = record.Delete
		case verdict.Kind == recovery.ArchiveDelete && canArchive:
			removed[i] = record.ArchiveDelete
			inv.Copies = append(inv.Copies, recovery.Copy{Segment: inv.Segments[i].ID, Verified: true})
		}
	}
	for _, rule := range rules[1:] { // they see the task's copies
		for i, verdict := range decide(inv, rule).Verdicts {
			if verdict.Kind != recovery.Delete {
				removed[i] = ""
			}
		}
	}
	for i, s := range inv.Segments { // segments are deleted oldest first
		if removed[i] == "" && s.State != recovery.Absent && s.State != recovery.Empty && s.State != recovery.Reuse {
			clear(removed[i:])
			break
		}
	}
	return removed
}

// removalsByManager is removals for a log from which the queue manager removes what it no longer
// needs. It knows nothing of the rules, but may wait until mqhk reports a segment as archived.
func removalsByManager(inv recovery.Inventory, rules []recovery.RetentionRule, canArchive bool) []record.Removal {
	removed := make([]record.Removal, len(inv.Segments))
	needed := recovery.AfterLog
	for _, required := range inv.Required {
		if required.Kind == recovery.Restart || required.Kind == recovery.Media {
			needed = min(needed, required.From)
		}
	}
	var decisions []recovery.ManagerDecision
	for _, rule := range rules {
		decisions = append(decisions, decide(inv, rule))
	}
	for i, s := range inv.Segments {
		isReported := canArchive && !slices.ContainsFunc(decisions, func(d recovery.ManagerDecision) bool { return !d.ShouldNotify(i) })
		isReleased := inv.Remover == recovery.ByManager || s.State == recovery.Saved || isReported
		if isReleased && s.To < needed && s.State != recovery.Absent {
			removed[i] = record.RemoveByMQ
		}
	}
	return removed
}

func decide(inv recovery.Inventory, rule recovery.RetentionRule) recovery.ManagerDecision {
	return recovery.Decide([]recovery.Inventory{inv}, rule).Managers[0]
}

// maxWritten limits the segments that the images are taken to write. Their estimate comes from a plugin.
const maxWritten = 10_000

// checkPercentAfterImages returns a warning if the round after the images may exceed a max_percent.
func (in Input) checkPercentAfterImages(inv recovery.Inventory) []finding.Finding {
	segmentBytes := int64(1)
	for _, s := range inv.Segments {
		segmentBytes = max(segmentBytes, s.Bytes)
	}
	most := int(min(max(in.ImageBytes, 0)/segmentBytes, maxWritten)) + 1
	for _, c := range in.Task.Constraints {
		if c.Rule.MaxPercent == 0 {
			continue
		}
		left := in.afterDeletes(inv)
		// The share is greatest for the smallest or the largest images, or for those that just
		// push all older segments out of keep_newest.
		for _, written := range []int{1, min(max(c.Rule.KeepNewest, 1), most), most} {
			decision := recovery.Decide([]recovery.Inventory{withImages(left, written)}, c.Rule)
			if warning := in.percentWarning(c, decision, "media images"); warning != nil {
				return warning
			}
		}
	}
	return nil
}

// checkPercentOfRun returns a notice if all rounds together may reach a max_percent that none of them
// exceeds alone. The guard then defers the rest, which is no alarm.
func (in Input) checkPercentOfRun(marks []Mark) []finding.Finding {
	deletes := len(in.removedByPlan())
	for _, m := range marks {
		if m.Removal != record.RemoveByMQ && m.State != recovery.Current {
			deletes++
		}
	}
	var present int
	for _, s := range in.Snapshot.Inventories[0].Segments {
		if s.State != recovery.Absent {
			present++
		}
	}
	for _, c := range in.Task.Constraints {
		if len(marks) > 0 && c.Rule.ExceedsMaxPercent(deletes, present) {
			return []finding.Finding{finding.ForTarget(in.Task.Target.Name, finding.LimitReached,
				"some of the marked %ss may wait for a later run, because policy %s allows deleting at most %d percent per run",
				in.Task.Target.Platform.SegmentNoun(), c.Policy, c.Rule.MaxPercent).About(c.Policy)}
		}
	}
	return nil
}

// afterDeletes returns the inventory without the segments that the plan deletes.
func (in Input) afterDeletes(inv recovery.Inventory) recovery.Inventory {
	isRemoved := in.removedByPlan()
	inv.Segments = slices.Clone(inv.Segments)
	inv.Copies = slices.Clone(inv.Copies)
	for i, s := range inv.Segments {
		if isRemoved[s.ID] {
			inv.Segments[i].State = recovery.Absent
			inv.Copies = append(inv.Copies, recovery.Copy{Segment: s.ID, Verified: true}) // it has one if it is needed
		}
	}
	return inv
}
