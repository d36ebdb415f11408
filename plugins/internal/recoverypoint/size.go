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
	"github.com/mqhk/mqhk/internal/humanize"
)

// A media image is a copy of an MQ object that is written to the log. IBM does not
// document how many bytes images take in addition to the message bodies, so these
// estimates are deliberately high.
const (
	perMessageBytes   = 1 << 10 // message descriptor and transmission header
	perQueueBytes     = 8 << 10 // the queue's definition and the log records around its image
	perQueueFileBytes = 1 << 20 // messages that are in memory but not yet in the queue file
	fixedOverhead     = 1 << 20 // channels, processes, the object catalogue and the checkpoint
	marginDivisor     = 4       // adds 25% for journal entry headers and concurrent puts
)

const (
	maxSize     = 1 << 60   // larger than any disk; sizes are capped at this value
	unknownSize = int64(-1) // stands for a size that could not be determined
)

// ImageSize estimates how much recording media images of all objects writes to the log.
type ImageSize struct {
	Bytes  int64               // upper bound
	queues []observe.QueueLoad // non-empty queues, deepest first
}

// EstimateImageSize computes an upper bound for the size of the images. No query returns
// the total size of the messages, so it takes the smaller of two bounds:
//
//   - the sum, over all queues, of the smaller of the queue file size and depth times
//     MAXMSGL;
//   - the size of the log since the media recovery point, which contains every message
//     uncompressed, because media recovery restores them from it.
//
// noun is the platform's term for a segment: "receiver" or "extent".
func EstimateImageSize(ctx context.Context, querier mq.Querier, target mq.Target, inventory recovery.Inventory, noun string) (ImageSize, error) {
	loads, err := observe.ReadQueueLoads(ctx, querier, target)
	if err != nil {
		return ImageSize{}, err
	}
	bytes := minKnown(queueBound(loads), logBound(inventory))
	if bytes == unknownSize {
		return ImageSize{}, fmt.Errorf("neither queue file sizes (CURFSIZE) nor maximum message lengths (MAXMSGL) are "+
			"available, and some %ss since the media recovery point are missing or have no size", noun)
	}
	bytes = saturatingSum(bytes, fixedOverhead, saturatingProduct(int64(len(loads)), perQueueBytes))
	size := ImageSize{Bytes: saturatingSum(bytes, bytes/marginDivisor)}
	for _, q := range loads {
		if q.Depth > 0 {
			size.queues = append(size.queues, q)
		}
	}
	slices.SortStableFunc(size.queues, func(a, b observe.QueueLoad) int { return cmp.Compare(b.Depth, a.Depth) })
	return size, nil
}

// queueBound returns an upper bound for the bytes on all queues, or unknownSize if a
// non-empty queue has no size information.
func queueBound(loads []observe.QueueLoad) int64 {
	total := int64(0)
	for _, q := range loads {
		if q.Depth == 0 {
			continue
		}
		bound := unknownSize
		if q.FileBytes >= 0 {
			bound = saturatingSum(q.FileBytes, perQueueFileBytes)
		}
		if q.MaxMsgLen >= 0 {
			bound = minKnown(bound, saturatingProduct(q.Depth, saturatingSum(q.MaxMsgLen, perMessageBytes)))
		}
		if bound == unknownSize {
			return unknownSize
		}
		total = saturatingSum(total, bound)
	}
	return total
}

// logBound returns the size of the log since the media recovery point, or unknownSize if
// one of its segments has no size, or is neither readable nor in a store.
func logBound(inventory recovery.Inventory) int64 {
	media, _, known := Oldest(inventory, recovery.Media)
	if !known {
		return unknownSize
	}
	stored := make(map[recovery.SegmentID]int64) // uncompressed sizes
	for _, c := range inventory.Copies {
		stored[c.Segment] = c.Bytes
	}
	total := int64(0)
	for _, s := range inventory.Segments {
		if s.From < media.From || !hasRecords(s) {
			continue
		}
		if !s.State.Readable() {
			s.Bytes = stored[s.ID]
		}
		if s.Bytes <= 0 {
			return unknownSize
		}
		total = saturatingSum(total, s.Bytes)
	}
	return total
}

// minKnown returns the smaller of two bounds, ignoring one that is unknownSize.
func minKnown(a, b int64) int64 {
	switch {
	case a == unknownSize:
		return b
	case b == unknownSize:
		return a
	}
	return min(a, b)
}

// saturatingSum adds sizes and caps the result at maxSize, so that values reported by a
// target cannot cause an overflow.
func saturatingSum(parts ...int64) int64 {
	total := int64(0)
	for _, part := range parts {
		total = min(total+min(part, maxSize), maxSize)
	}
	return total
}

// saturatingProduct multiplies a size and caps the result at maxSize.
func saturatingProduct(count, bytes int64) int64 {
	if count == 0 || bytes == 0 {
		return 0
	}
	if bytes > maxSize/count {
		return maxSize
	}
	return count * bytes
}

// String returns, for example, "up to 35.1 MiB uncompressed (estimate); 2 queues hold
// messages: ORDERS.PARKED (depth 418290), ORDERS.IN (depth 3)".
func (s ImageSize) String() string {
	text := fmt.Sprintf("up to %s uncompressed (estimate); ", BytesRoundedUp(s.Bytes))
	switch len(s.queues) {
	case 0:
		return text + "no queue holds messages"
	case 1:
		text += "1 queue holds messages: "
	default:
		text += fmt.Sprintf("%d queues hold messages: ", len(s.queues))
	}
	var names []string
	for _, q := range s.queues[:min(len(s.queues), maxListed)] {
		names = append(names, fmt.Sprintf("%s (depth %d)", q.Name, q.Depth))
	}
	// After the named queues comes an item such as "2 more queues", if any were left out.
	return text + strings.Join(append(names, countItem(len(s.queues)-len(names), "more queue", "")...), ", ")
}

// imageSpace is the disk space available for media images, less a reserve. The reserve is
// needed because a full disk stops the log and with it the queue manager. IBM i warns
// (CPF0907) and slows down when the disk is 90% full. On Multiplatforms, the next extent
// cannot be formatted (AMQ6708).
type imageSpace struct {
	observe.PoolSpace
	reserve int64 // bytes that must stay free
}

// newImageSpace reserves a percentage of the total size, but at most half of the free space:
// without images, a disk that is nearly full would fill completely. It divides before it
// multiplies, to avoid an overflow.
func newImageSpace(space observe.PoolSpace, percent int64) imageSpace {
	return imageSpace{space, min(space.Size/100*percent+space.Size%100*percent/100, space.Free/2)}
}

func (s imageSpace) fits(size ImageSize) bool {
	return s.Unlimited || size.Bytes <= s.Free-s.reserve
}

func (s imageSpace) String() string {
	if s.Unlimited {
		return "the pool has no limit"
	}
	return fmt.Sprintf("%s free, of which %s is reserved", humanize.Bytes(s.Free), BytesRoundedUp(s.reserve))
}

// BytesRoundedUp is like [humanize.Bytes] but rounds up, so that a space requirement
// is never understated.
func BytesRoundedUp(n int64) string {
	if n < 1<<10 {
		return humanize.Bytes(n)
	}
	units, base := []string{"KiB", "MiB", "GiB", "TiB"}, int64(1<<10)
	for len(units) > 1 && n/base >= 1<<10 {
		units, base = units[1:], base<<10
	}
	// The size in tenths of the unit, rounded up. The remainder is scaled separately to
	// avoid an overflow.
	tenths := n/base*10 + (n%base*10+base-1)/base
	return fmt.Sprintf("%d.%d %s", tenths/10, tenths%10, units[0])
}
