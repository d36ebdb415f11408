package platform

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// minRatePeriod is the shortest period from which a log rate is computed.
const minRatePeriod = time.Hour

// LogRate describes how much log a target writes.
type LogRate struct {
	SegmentBytes int64         // median size of the complete segments
	BytesPerDay  int64         // of all members together, counting one copy of a dual log
	Period       time.Duration // the longest time that the segments of one log cover
}

// LogRate computes the rate from the sizes and times of the segments.
func (s Snapshot) LogRate() LogRate {
	var r LogRate
	var allSizes []int64
	for _, inventory := range s.Inventories {
		segments := slices.CompactFunc(slices.Clone(inventory.Segments), func(a, b recovery.Segment) bool {
			return s.Info(b.ID).LogCopy != 0 && a.From == b.From
		})
		// An extent has no start time of its own; it starts when the previous one ends.
		start := func(i int) time.Time {
			if i > 0 && segments[i].Opened == "" {
				return s.Info(segments[i-1].ID).Modified
			}
			if at, err := time.Parse(time.RFC3339, segments[i].Opened); err == nil {
				return at
			}
			return mq.TimestampOrZero(segments[i].Opened).Time
		}
		var bytes int64
		var period time.Duration
		var sizes []int64
		for i := 0; i+1 < len(segments) && segments[i].State != recovery.Current; i++ {
			from, to := start(i), start(i+1)
			if segments[i].Bytes > 0 && !from.IsZero() && !to.Before(from) {
				bytes += segments[i].Bytes
				period += to.Sub(from)
				sizes = append(sizes, segments[i].Bytes)
			}
		}
		if period >= minRatePeriod {
			r.BytesPerDay += int64(float64(bytes) * 24 / period.Hours())
			r.Period = max(r.Period, period)
			allSizes = append(allSizes, sizes...)
		}
	}
	if len(allSizes) > 0 {
		slices.Sort(allSizes)
		r.SegmentBytes = allSizes[len(allSizes)/2]
	}
	return r
}
