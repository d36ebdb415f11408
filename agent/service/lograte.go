package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// minRatePeriod is the shortest period from which a log rate is computed.
const minRatePeriod = time.Hour

// LogRate describes how a target writes its log.
type LogRate struct {
	Target       mq.Target
	SegmentBytes int64         // median size of the complete segments
	BytesPerDay  int64         // of all members together, counting one copy of a dual log
	Period       time.Duration // the longest time that the segments of one log cover
}

// LogRate computes the log rate of a target from the sizes and times of its segments. It
// sends only read-only queries, and opens neither the ledger nor a store. If name is empty,
// source must have exactly one target.
func (s *Service) LogRate(ctx context.Context, source Source, name string) (rate LogRate, err error) {
	config, err := s.LoadConfig()
	if err != nil {
		return rate, err
	}
	name = cmp.Or(name, "*")
	targets, err := s.resolveTargets(ctx, config, source, []string{name})
	if err != nil {
		return rate, err
	}
	if rate.Target, err = targets.single(name); err != nil {
		return rate, err
	}
	var snapshot platform.Snapshot
	err = queryTarget(ctx, targets.withAgentState(run.AgentState{}), rate.Target, func(ctx context.Context, querier mq.Querier) (err error) {
		snapshot, err = drivers.For(rate.Target).Observe(ctx, querier, rate.Target, platform.Retention{})
		return err
	})
	if err != nil {
		return rate, failedError(fmt.Errorf("reading the log of %s: %w", rate.Target.Name, err))
	}
	if rate.measure(snapshot); rate.BytesPerDay == 0 {
		return rate, failedError(fmt.Errorf("cannot determine the log rate of %s: its complete %ss with known sizes and times cover less than an hour; "+
			"try again when it has written more log, or check it with mqhk plan", rate.Target.Name, rate.Target.Platform.SegmentNoun()))
	}
	return rate, nil
}

func (r *LogRate) measure(snapshot platform.Snapshot) {
	var allSizes []int64
	for _, inventory := range snapshot.Inventories {
		segments := slices.CompactFunc(slices.Clone(inventory.Segments), func(a, b recovery.Segment) bool {
			return snapshot.Segments[b.ID].LogCopy != 0 && a.From == b.From
		})
		// An extent has no start time of its own; it starts when the previous one ends.
		start := func(i int) time.Time {
			if i > 0 && segments[i].Opened == "" {
				return snapshot.Segments[segments[i-1].ID].Modified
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
			if from, to := start(i), start(i+1); segments[i].Bytes > 0 && !from.IsZero() && !to.Before(from) {
				bytes, period, sizes = bytes+segments[i].Bytes, period+to.Sub(from), append(sizes, segments[i].Bytes)
			}
		}
		if period >= minRatePeriod {
			r.BytesPerDay += int64(float64(bytes) * 24 / period.Hours())
			r.Period, allSizes = max(r.Period, period), append(allSizes, sizes...)
		}
	}
	if slices.Sort(allSizes); len(allSizes) > 0 {
		r.SegmentBytes = allSizes[len(allSizes)/2]
	}
}
