package space

import (
	"cmp"
	"math"
	"slices"
)

// Unknown stands for a size that the queue manager does not report.
const Unknown = -1

// Queue describes a local queue. No query returns the size of its messages.
type Queue struct {
	Name      string `json:"name"`
	Depth     int64  `json:"depth"`      // CURDEPTH
	FileBytes int64  `json:"file_bytes"` // CURFSIZE, in whole MiB, or Unknown; a file shrinks long after its queue
	MaxMsgLen int64  `json:"-"`          // MAXMSGL, or Unknown
}

// Measurement is the size of media images, with the state of the queues at that time.
type Measurement struct {
	// Bytes is the log from the media recovery point on, just after the images. That includes
	// what applications wrote meanwhile, and the rest of the first and last segment.
	Bytes    int64   `json:"bytes"`
	Messages int64   `json:"messages"` // on all queues
	Queues   []Queue `json:"queues"`   // the largest
}

// maxMeasuredQueues limits the size of a measurement. The agent keeps one for each target.
const maxMeasuredQueues = 20

// Measure returns the measurement of images that have just been recorded.
func Measure(bytes int64, queues []Queue) Measurement {
	m := Measurement{Bytes: bytes}
	for _, q := range queues {
		if q.Depth > 0 {
			m.Messages += q.Depth
			m.Queues = append(m.Queues, q)
		}
	}
	slices.SortStableFunc(m.Queues, func(a, b Queue) int {
		return cmp.Or(cmp.Compare(b.FileBytes, a.FileBytes), cmp.Compare(b.Depth, a.Depth))
	})
	m.Queues = m.Queues[:min(len(m.Queues), maxMeasuredQueues)]
	return m
}

// Estimate is the expected size of media images of all objects.
type Estimate struct {
	Bytes      int64 // the disk space to allow for them
	IsMeasured bool  // it was corrected with a [Measurement]
	// Content is the size of the messages, without any margin or rounding up. LargestQueue is
	// that of one queue, or 0 if there is only a loose bound.
	Content      int64
	LargestQueue int64
}

// IBM does not document what images take in addition to the messages, so these are high.
const (
	perMessageBytes = 1 << 10   // message descriptor and transmission header
	perQueueBytes   = 8 << 10   // the queue's definition and the log records around its image
	fixedBytes      = 128 << 10 // other objects, the catalogue and the checkpoint
	margin          = 1.1       // for headers, and for what applications write meanwhile

	fileUnit = 1 << 20 // of CURFSIZE
	maxBytes = 1 << 60 // larger than any disk
)

// EstimateImages returns the smallest of three estimates:
//
//   - for each queue, its file size or its depth times MAXMSGL;
//   - mediaLog, the size of the log since the media recovery point, which contains every message;
//   - the last measurement, plus what the queues have grown since.
//
// mediaLog may be [Unknown], and last may be nil. It returns false if none is available.
func EstimateImages(queues []Queue, mediaLog int64, last *Measurement) (Estimate, bool) {
	// Floating point, so that no value from a target overflows, and an unknown size is infinite.
	var total, growth, confirmed, largest float64
	for _, q := range queues {
		if q.Depth == 0 {
			continue
		}
		size := q.limit()
		if last != nil {
			var grown float64
			size, grown = last.project(q)
			growth += grown
		}
		total += size
		known := size
		if q.FileBytes != Unknown {
			known = min(size, float64(max(q.FileBytes-fileUnit, 0)))
		}
		confirmed += known
		if q.FileBytes != Unknown || last != nil {
			largest = max(largest, known)
		}
	}
	overhead := float64(fixedBytes + len(queues)*perQueueBytes)
	total = min(total, orInfinite(mediaLog)) + overhead
	if last != nil {
		total = min(total, float64(last.Bytes)+growth)
	}
	if math.IsInf(total, 1) {
		return Estimate{}, false
	}
	total = min(total, maxBytes)
	return Estimate{
		Bytes:        int64(total * margin),
		IsMeasured:   last != nil,
		Content:      int64(min(confirmed, total)),
		LargestQueue: int64(min(largest, total)),
	}, true
}

// limit returns the most that a queue with messages can hold.
func (q Queue) limit() float64 {
	byLength := float64(q.Depth) * (orInfinite(q.MaxMsgLen) + perMessageBytes)
	byFile := max(orInfinite(q.FileBytes), fileUnit)
	return min(byLength, byFile)
}

// project returns the most that a queue holds now if its messages are like those at the
// measurement, and how much of that may be new.
func (m Measurement) project(q Queue) (size, grown float64) {
	size = q.limit()
	i := slices.IndexFunc(m.Queues, func(old Queue) bool { return old.Name == q.Name })
	if i < 0 || m.Queues[i].Depth <= 0 {
		if q.FileBytes <= fileUnit && m.Messages > 0 {
			// The file's size says nothing, so assume messages of twice the average size.
			size = min(size, 2*float64(q.Depth)*float64(m.Bytes)/float64(m.Messages))
		}
		return size, size
	}
	old := m.Queues[i]
	if old.FileBytes != Unknown && q.FileBytes > old.FileBytes { // the file has filled up
		return size, size
	}
	then := min(float64(m.Bytes), max(orInfinite(old.FileBytes), fileUnit))
	factor := float64(q.Depth) / float64(old.Depth)
	size = min(size, then*factor)
	return size, size * max(1-1/factor, 0)
}

func orInfinite(bytes int64) float64 {
	if bytes < 0 {
		return math.Inf(1)
	}
	return float64(bytes)
}
