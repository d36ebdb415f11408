package recoverypoint

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
)

// readQueues returns the queues of which MQ records an image.
func readQueues(ctx context.Context, querier mq.Querier, target mq.Target) ([]space.Queue, error) {
	loads, err := observe.ReadQueueLoads(ctx, querier, target)
	if err != nil {
		return nil, err
	}
	queues := make([]space.Queue, 0, len(loads))
	for _, q := range loads {
		if q.Recoverable != "NO" {
			queues = append(queues, space.Queue{Name: q.Name, Depth: q.Depth, FileBytes: q.FileBytes, MaxMsgLen: q.MaxMsgLen})
		}
	}
	return queues, nil
}

// mediaLogSize returns the size of the log since the media recovery point, or [space.Unknown].
func mediaLogSize(inventory recovery.Inventory) int64 {
	media, _, known := Oldest(inventory, recovery.Media)
	if !known {
		return space.Unknown
	}
	return logSizeFrom(inventory, media.From)
}

// newestLogSize returns the size of the newest segments, or [space.Unknown].
func newestLogSize(inventory recovery.Inventory, segments int) int64 {
	for _, s := range slices.Backward(inventory.Segments) {
		if !hasRecords(s) {
			continue
		}
		segments--
		if segments == 0 {
			return logSizeFrom(inventory, s.From)
		}
	}
	return 0
}

// logSizeFrom returns the size of the log from a position on. It is [space.Unknown] if a
// segment has no size, or is neither readable nor in a store.
func logSizeFrom(inventory recovery.Inventory, from recovery.Position) int64 {
	stored := make(map[recovery.SegmentID]int64) // uncompressed sizes
	for _, c := range inventory.Copies {
		stored[c.Segment] = c.Bytes
	}
	var total int64
	for _, s := range inventory.Segments {
		if s.From < from || !hasRecords(s) {
			continue
		}
		if !s.State.Readable() {
			s.Bytes = stored[s.ID]
		}
		total += s.Bytes
		if s.Bytes <= 0 || total < 0 {
			return space.Unknown
		}
	}
	return total
}

// describeQueues returns, for example, "2 queues have messages: ORDERS.PARKED (depth 418290),
// ORDERS.IN (depth 3)".
func describeQueues(queues []space.Queue) string {
	queues = slices.DeleteFunc(slices.Clone(queues), func(q space.Queue) bool { return q.Depth == 0 })
	if len(queues) == 0 {
		return "no queue has messages"
	}
	slices.SortStableFunc(queues, func(a, b space.Queue) int { return cmp.Compare(b.Depth, a.Depth) })
	var names []string
	for _, q := range queues[:min(len(queues), maxListed)] {
		names = append(names, fmt.Sprintf("%s (depth %d)", q.Name, q.Depth))
	}
	if len(queues) == 1 {
		return "1 queue has messages: " + names[0]
	}
	names = append(names, countItem(len(queues)-len(names), "more queue", "")...)
	return fmt.Sprintf("%d queues have messages: %s", len(queues), strings.Join(names, ", "))
}
