package snapshot

import (
	"fmt"

	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
)

// CheckRoom returns an error unless copies of the given sizes can be restored into space,
// with room left for the queue manager to go on logging.
func (snap Snapshot) CheckRoom(space observe.PoolSpace, sizes []int64) error {
	if space.Unlimited || len(sizes) == 0 {
		return nil
	}
	var total, largest int64
	for _, size := range sizes {
		total, largest = total+size, max(largest, size)
	}
	segmentSize := largest
	for _, s := range snap.Present {
		segmentSize = max(segmentSize, s.Bytes)
	}
	reserve := min(max(space.Size/10, int64(snap.MinReserve)*segmentSize), int64(snap.MaxReserve)*segmentSize)
	storage, purpose := "log file system", "further logging"
	if snap.Directory == "" { // each receiver passes through a save file
		storage, purpose, reserve = "ASP", "a save file and further logging", reserve+largest
	}
	if total+reserve <= space.Free {
		return nil
	}
	return fmt.Errorf("the %s is %s too small: the copies need %s, %s must remain for %s, and %s is free",
		storage, humanize.Bytes(total+reserve-space.Free), humanize.Bytes(total), humanize.Bytes(reserve), purpose, humanize.Bytes(space.Free))
}
