package snapshot

import (
	"fmt"
	"iter"
	"slices"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// RestartSegments is the room, in segments, that a queue manager needs to start: it may be at the
// end of one, and must be able to fill the next.
const RestartSegments = 2

// CheckRoom returns an error unless copies of the given sizes, newest first, can be restored
// into space. If they fit but leave the queue manager little room, it returns a warning.
func (snap Snapshot) CheckRoom(space disk.Space, sizes []int64) (warning string, err error) {
	if space.Size == 0 || len(sizes) == 0 {
		return "", nil
	}
	total, peak := snap.restoredBytes(sizes)
	if peak > space.Free {
		files := "the copies"
		if !snap.SegmentsAreFiles() {
			files = "the copies and one save file"
		}
		return "", snap.tooSmallError(space, files, peak)
	}

	segmentSize := snap.largestSegment(sizes)
	reserve := max(space.Size/10, int64(snap.MinReserve)*segmentSize)
	reserve = min(reserve, int64(snap.MaxReserve)*segmentSize)
	left := space.Free - total
	if left >= reserve {
		return "", nil
	}
	return snap.describeLittleRoom(left, reserve), nil
}

// CheckRoomToRollForward returns an error unless the copies fit, and then leave room for a number
// of new segments, and for queueBytes; see [Snapshot.QueueFileBytes].
func (snap Snapshot) CheckRoomToRollForward(space disk.Space, sizes []int64, newSegments int, queueBytes int64) error {
	if space.Size == 0 || len(sizes) == 0 {
		return nil
	}
	total, _ := snap.restoredBytes(sizes) // the save file is gone by then, and was no larger than a new receiver
	needed := total + int64(newSegments)*snap.largestSegment(sizes) + queueBytes
	if needed <= space.Free {
		return nil
	}
	files := "the copies and further logging"
	if queueBytes > 0 {
		files = fmt.Sprintf("the copies, further logging and up to %s for the queue files", humanize.Bytes(queueBytes))
	}
	return snap.tooSmallError(space, files, needed)
}

// QueueFileBytes returns how much of the log's disk the queue files can take after a backup has been
// rolled forward. No query shows the queues of a stopped queue manager. But the log from the media
// recovery point on contains every persistent message, so its size is the limit. It returns 0 if disks
// shows that the queue files are on another disk.
func (snap Snapshot) QueueFileBytes(disks disk.List) int64 {
	if disks.AreSeparate(disk.Log, disk.Data) {
		return 0
	}
	return snap.mediaLogBytes()
}

// MaxQueueFileRoom returns the most that a restore leaves for the queue files: three quarters of the
// free space. After a busy day, [Snapshot.QueueFileBytes] can exceed all of it, although most of the
// messages are gone. The queue files need more only if the disk was nearly full when they were lost.
func (snap Snapshot) MaxQueueFileRoom(space disk.Space) int64 {
	// Count the free space as if only the log for media recovery were on the disk, so that a second
	// restore does not take another quarter.
	free := space.Free - snap.mediaLogBytes()
	for s := range snap.writtenFrom(0) {
		if s.State.Readable() {
			free += s.Bytes
		}
	}
	return max(free, 0) / 4 * 3
}

func (snap Snapshot) mediaLogBytes() int64 {
	var total int64
	for s := range snap.writtenFrom(snap.Inventories[0].MediaLogStart()) {
		total += s.Bytes
	}
	return total
}

// RollForwardWarning returns a warning if the copies may fill the disk after all, between the
// roll-forward of a backup and the next apply. Otherwise it returns "".
func (snap Snapshot) RollForwardWarning(space disk.Space, sizes []int64, queueBytes int64) string {
	if space.Size == 0 || len(sizes) == 0 {
		return ""
	}
	total, _ := snap.restoredBytes(sizes)
	left := space.Free - total
	logBytes := RestartSegments*snap.largestSegment(sizes) + snap.mostLogBetweenPoints()
	if left >= logBytes+queueBytes {
		return ""
	}
	warning := snap.describeLittleRoom(left, logBytes)
	if queueBytes > 0 {
		warning += fmt.Sprintf(", plus up to %s for the queue files", humanize.Bytes(queueBytes))
	}
	return warning
}

// mostLogBetweenPoints returns the most bytes of log between two successive backup points. With
// nightly media images, that is the log of the busiest day. Without a ledger, it is the whole log.
func (snap Snapshot) mostLogBetweenPoints() int64 {
	points := snap.Inventories[0].Backups.Past
	var from recovery.Position
	if len(points) > 0 {
		from = points[0].From // the log before the first run may be that of years
	}
	var most, sincePoint int64
	for s := range snap.writtenFrom(from) {
		for len(points) > 0 && points[0].From <= s.To {
			points = points[1:]
			sincePoint = 0
		}
		sincePoint += s.Bytes
		most = max(most, sincePoint)
	}
	return most
}

// writtenFrom yields the segments that have log records, from a position on. A segment that is only
// in a store has the size of its copy.
func (snap Snapshot) writtenFrom(from recovery.Position) iter.Seq[recovery.Segment] {
	inv := snap.Inventories[0]
	copyBytes := map[recovery.SegmentID]int64{}
	for _, c := range inv.Copies {
		copyBytes[c.Segment] = c.Bytes
	}
	return func(yield func(recovery.Segment) bool) {
		for _, s := range inv.Segments {
			if s.To < from || s.State == recovery.Empty || s.State == recovery.Reuse {
				continue
			}
			if !s.State.Readable() {
				s.Bytes = max(s.Bytes, copyBytes[s.ID])
			}
			if !yield(s) {
				return
			}
		}
	}
}

// restoredBytes returns the space that restored copies take in the end, and at most meanwhile.
func (snap Snapshot) restoredBytes(sizes []int64) (total, peak int64) {
	for _, size := range sizes {
		total += size
		if !snap.SegmentsAreFiles() { // its save file is as large
			peak = max(peak, total+size)
		}
	}
	return total, max(peak, total)
}

func (snap Snapshot) describeLittleRoom(left, logBytes int64) string {
	return fmt.Sprintf("the copies leave only %s free in the %s, and further logging may need %s",
		humanize.Bytes(left), snap.storageName(), humanize.Bytes(logBytes))
}

func (snap Snapshot) tooSmallError(space disk.Space, files string, needed int64) error {
	return fmt.Errorf("the %s is %s too small: %s need %s, and %s is free",
		snap.storageName(), humanize.Bytes(needed-space.Free), files, humanize.Bytes(needed), humanize.Bytes(space.Free))
}

// largestSegment returns the largest of sizes and of the segments on the system.
func (snap Snapshot) largestSegment(sizes []int64) int64 {
	largest := slices.Max(sizes)
	for s := range snap.Present() {
		largest = max(largest, s.Bytes)
	}
	return largest
}

func (snap Snapshot) storageName() string {
	if snap.SegmentsAreFiles() {
		return "log file system"
	}
	return "ASP"
}
