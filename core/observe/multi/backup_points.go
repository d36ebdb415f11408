package multi

import (
	"math"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// setPresentBackupPoint sets the backup point of a running queue manager. Its Position is a time
// by which the preceding extent was complete; see isRewritten.
func (r *logReader) setPresentBackupPoint() {
	if !r.isRunning || !r.restart.known || !r.media.known || r.Observed.IsZero() {
		return
	}
	offset := min(r.offsetOf(r.restart.number), r.offsetOf(r.media.number))
	completed := slices.MaxFunc([]time.Time{r.Observed, r.modifiedAt(offset - 1)}, time.Time.Compare)
	r.Inventory.Backups.HasPresent = true
	r.Inventory.Backups.Present = recovery.BackupPoint{
		Segment:  mq.ExtentName(r.origin + offset),
		Position: completed.UTC().Format(time.RFC3339Nano),
		Lineage:  r.incarnation.lineage(),
		From:     positionAt(offset),
		KeepFrom: positionAt(offset),
	}
}

// locateBackupPoints sets the positions of the past points, and drops those of other logs.
func (r *logReader) locateBackupPoints() {
	history := &r.Inventory.Backups
	history.Past = recovery.OrderGiveUps(r.locate(history.Past), history.Now)
	history.LocateGap(r.locate)
}

func (r *logReader) locate(points []recovery.BackupPoint) []recovery.BackupPoint {
	var located []recovery.BackupPoint
	for _, p := range points {
		_, number, err := mq.ParseExtent(p.Segment)
		offset := r.offsetOf(number)
		isSameLog := p.Lineage == r.incarnation.lineage()
		if p.Lineage == "" {
			isSameLog = !r.predatesLog(p.At)
		}
		if err == nil && isSameLog && !r.facts.Reverted && !r.isRewritten(p, offset) {
			p.From = positionAt(offset)
			p.KeepFrom = p.From
			located = append(located, p)
		}
	}
	return located
}

// isRewritten reports whether the extent before a point has changed since. The log may then have
// been restored between two runs, and have passed the point again. An extent with a copy is
// compared with that instead, and may itself have been restored from it.
func (r *logReader) isRewritten(p recovery.BackupPoint, offset int) bool {
	completed, err := time.Parse(time.RFC3339Nano, p.Position)
	if err != nil { // in a transcript, a row may have no position
		completed = p.At
	}
	return r.modifiedAt(offset-1).After(completed) && !r.hasCopy(offset-1)
}

// modifiedAt returns the file time of an extent, or the zero time.
func (r *logReader) modifiedAt(offset int) time.Time {
	if i, ok := r.indexByNumber[mq.WrapExtentNumber(r.origin+offset)]; ok {
		return r.listed[i].Modified
	}
	return time.Time{}
}

// firstInWindow returns the offset of the oldest extent, on disk or in a store, that a recovery
// window may need. It returns math.MaxInt if there is none.
func (r *logReader) firstInWindow(extents []extentAtOffset) int {
	from := r.Inventory.Backups.NeededFrom()
	first := math.MaxInt
	if i := slices.IndexFunc(extents, func(e extentAtOffset) bool { return positionAt(e.offset) >= from }); i >= 0 {
		first = extents[i].offset
	}
	if i := slices.IndexFunc(r.stored, func(s storedExtent) bool { return positionAt(s.offset) >= from }); i >= 0 {
		first = min(first, r.stored[i].offset)
	}
	return first
}
