package recoverypoint

import (
	"slices"

	"github.com/mqhk/mqhk/internal/humanize"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// freedByImages reports how much can be deleted now, and at most after the images.
func (t Terms) freedByImages(manager recovery.ManagerDecision, request plugins.Request) finding.Finding {
	if manager.Inventory.Remover != recovery.ByHousekeeper {
		return finding.New(finding.AfterImages, "%s: the queue manager itself removes the %s that the images make superfluous", request.Target.Name, humanize.Plural(t.Segment))
	}
	now, later := Deletable(manager), Deletable(DecideAfterImages(manager.Inventory, request.Promise))
	var present int
	var bytesNow, bytesLater int64
	for _, s := range manager.Inventory.Segments {
		if s.State != recovery.Absent && hasRecords(s) {
			present++
		}
		if now[s.ID] {
			bytesNow += s.Bytes
		}
		if later[s.ID] {
			bytesLater += s.Bytes
		}
	}
	return finding.New(finding.AfterImages, "%s: of %s, up to %d (%s) could be deleted after recording media images; %d (%s) can be deleted now",
		request.Target.Name, humanize.Count(present, t.Segment), len(later), BytesRoundedUp(bytesLater), len(now), humanize.Bytes(bytesNow))
}

// DecideAfterImages returns an upper bound on what can be deleted after media images are
// recorded. It assumes that every recovery starts in a new segment that holds the images.
// Recording also takes a checkpoint, which advances the restart recovery point as far as
// units of work allow (see IBM's "Checkpoints in WebSphere MQ logging"), and those may
// have ended by then. Holds and findings about missing data still apply. Unless more
// segments are saved meanwhile, no later plan deletes a segment that this decision keeps.
//
// Delete limits are ignored because they apply per run, and margin and keep_newest
// because the images may fill several segments. Except under the conservative strategy,
// unsaved segments are not held: one that a recovery still needs is archived and then
// deleted.
func DecideAfterImages(inventory recovery.Inventory, rule recovery.Promise) recovery.ManagerDecision {
	inventory.Segments = slices.Clone(inventory.Segments)
	inventory.Needs = slices.Clone(inventory.Needs)
	next := recovery.Segment{ID: recovery.SegmentID{QueueManager: inventory.QueueManager}, State: recovery.Current, From: 1, To: 1}
	for i := range inventory.Segments {
		s := &inventory.Segments[i]
		next.From, next.To = s.To+1, s.To+1
		if s.State == recovery.Current {
			s.State = recovery.Online // no longer current after the images
		}
	}
	inventory.Segments = append(inventory.Segments, next)
	for i := range inventory.Needs {
		if need := &inventory.Needs[i]; need.Kind != recovery.Hold {
			need.From, need.Name = next.From, ""
		}
	}
	rule.MaxDeletes, rule.MaxPercent = 0, 0
	rule.Margin, rule.KeepNewest = 0, 0
	if rule.Strategy != recovery.Conservative && rule.Unsaved == recovery.HoldUnsaved {
		rule.Unsaved = recovery.SaveUnsaved
	}
	return recovery.Decide([]recovery.Inventory{inventory}, rule).Managers[0]
}

// Deletable returns the segments that a decision removes from the system.
func Deletable(manager recovery.ManagerDecision) map[recovery.SegmentID]bool {
	found := make(map[recovery.SegmentID]bool)
	for i, v := range manager.Verdicts {
		if v.Kind.Goes() {
			found[manager.Inventory.Segments[i].ID] = true
		}
	}
	return found
}
