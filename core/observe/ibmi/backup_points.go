package ibmi

import (
	"sort"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// setPresentBackupPoint sets the backup point, given the index of the segment with the oldest
// recovery point. Its Position is the attach time, because receiver names are reused.
func (jr *journalReader) setPresentBackupPoint(index int) {
	inv := jr.Inventory
	if !inv.HasRecoveryPoints() {
		return
	}
	s := inv.Segments[index]
	inv.Backups.HasPresent = true
	inv.Backups.Present = recovery.BackupPoint{
		Library: s.ID.Library, Segment: s.ID.Name, Position: s.Opened, Lineage: inv.Incarnation,
		From: s.From, KeepFrom: s.From,
	}
}

// locateBackupPoints returns the past points of this journal, with the timeline's index plus one
// as the position. That is 0 for a receiver that is gone.
func (jr *journalReader) locateBackupPoints(timeline []slot) []recovery.BackupPoint {
	return recovery.OrderGiveUps(jr.locateInTimeline(timeline, jr.Inventory.Backups.Past), jr.Inventory.Backups.Now)
}

func (jr *journalReader) locateInTimeline(timeline []slot, points []recovery.BackupPoint) []recovery.BackupPoint {
	if jr.state.Reverted {
		return nil
	}
	var located []recovery.BackupPoint
	for _, p := range points {
		i := findSlot(timeline, recoveryPoint{library: p.Library, name: p.Segment})
		mayBeSame := SameManager(p.Lineage, jr.Inventory.Incarnation) != recovery.Different // a point in doubt keeps its log
		if mayBeSame && (i < 0 || !jr.isOtherReceiver(timeline[i], p)) {
			p.From = recovery.Position(i + 1)
			p.KeepFrom = p.From
			located = append(located, p)
		}
	}
	return located
}

// isOtherReceiver reports whether a slot has only the name of a point's receiver.
func (jr *journalReader) isOtherReceiver(s slot, p recovery.BackupPoint) bool {
	if !s.present && s.archived == nil { // the start of a gap is not that of its receiver
		return false
	}
	if p.Position == "" { // the receiver had no attach time, or the point was made from a segment that was unneeded
		attached, _ := jr.Bounds(s.start)
		return !p.At.After(attached)
	}
	return !sameSecond(s.start, mq.TimestampOrZero(p.Position))
}

// firstInWindow returns the index of the first slot that a recovery window may need, or
// len(timeline).
func (jr *journalReader) firstInWindow(timeline []slot) int {
	history := jr.Inventory.Backups
	history.Past = jr.locateBackupPoints(timeline)
	from := history.NeededFrom()
	return sort.Search(len(timeline), func(i int) bool { return recovery.Position(i+1) >= from })
}
