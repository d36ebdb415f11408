package qmgr

import (
	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// The cost functions in this file return an upper bound, in bytes, on the log space that
// an operation uses. That space is reserved before the operation begins (see
// logspace.go). A cost covers the data, the overhead that IBM documents for the operation
// (Manager.costs), and the space wasted at the ends of extents (log files). A large
// message or media image is split into parts, each of which is one log record.

// putCost returns the cost of putting msg.
func (m *Manager) putCost(msg engine.Message) int64 {
	if !msg.Persistent && !msg.PersistenceAsQueue {
		return 0 // nonpersistent messages are not logged
	}
	partSize := m.messagePartSize()
	parts := (len(msg.Body) + partSize - 1) / partSize
	return m.withBoundaryWaste(int64(m.costs.Put+len(msg.Body)+m.costs.Part*parts), min(len(msg.Body), partSize))
}

// withBoundaryWaste returns size, the bytes that an operation logs, plus the space that
// may stay unused at the ends of extents. Space stays unused because a record cannot span
// two extents. partSize is the data in the operation's largest record.
//
// Normally the result is the worst case. If that exceeds the size of the log, a smaller
// estimate that assumes a single writer is used, so that a message that fits is not
// rejected.
func (m *Manager) withBoundaryWaste(size int64, partSize int) int64 {
	extentSize := m.extentBytes()

	// With concurrent writers, as much as one record may be wasted in each extent.
	wastePerExtent := int64(partSize + m.costs.Put)
	extentCount := size/max(1, extentSize-wastePerExtent) + 1
	worstCase := size + extentCount*wastePerExtent
	recordSize := int64(partSize) + maxPartOverhead
	if worstCase <= m.logCapacity()-safetyMargin || recordSize > extentSize {
		return worstCase
	}

	// A single writer fills each extent with records of equal size and wastes only the
	// remainder. The extent in which it begins is partly used and may waste a whole record.
	wastePerExtent = extentSize % recordSize
	extentCount = size/(extentSize-wastePerExtent) + 1
	return min(worstCase, size+extentCount*wastePerExtent+recordSize)
}

// attributesCost returns the cost of a record that holds attributes and has a fixed
// overhead of base bytes.
func attributesCost(base int, attributes map[string]string) int64 {
	const lengthPrefixes = 4 // bytes allowed for the lengths of a name and its value
	n := base
	for name, value := range attributes {
		n += len(name) + len(value) + lengthPrefixes
	}
	return int64(n)
}

// imageCost returns the cost of a media image of object, that is, of a complete copy of
// it in the log. The image of a queue includes all its messages.
func (m *Manager) imageCost(e *engine.Engine, object engine.Object) (int64, error) {
	size := attributesCost(m.costs.Image+m.costs.ImagePart, object.Attributes)
	if object.Ref.Kind != engine.Queue {
		return size, nil
	}
	contentSize, err := e.ImageBytes(object.Ref)
	if err != nil {
		return 0, err
	}
	partSize := int64(m.imagePartSize())
	size += contentSize + (contentSize/partSize+1)*int64(m.costs.ImagePart)
	return m.withBoundaryWaste(size, int(min(contentSize, partSize))), nil
}

// The log overhead, in bytes, of defining, deleting and altering an object. Package
// logsize has no figures for these operations.
const (
	defineCost = 1500
	deleteCost = 300
	alterCost  = 1024
)

// costsOf converts the log overhead of an MQ release to the engine's costs. All figures
// that IBM publishes are approximate.
func costsOf(overhead logsize.Overhead) engine.Costs {
	return engine.Costs{
		Put: int(overhead.Put), Part: int(overhead.PutSegment), Get: int(overhead.Get),
		Commit: int(overhead.Commit), Backout: int(overhead.Backout), BackoutEach: int(overhead.BackoutEach),
		Define: defineCost, Delete: deleteCost, Alter: alterCost,
		Image: int(overhead.Image), ImagePart: int(overhead.ImagePartOverhead),
		Checkpoint: int(overhead.Checkpoint), CheckpointUnit: int(overhead.ActiveUnit),
	}
}

// messagePartSize returns the maximum number of message bytes in one log record. This is
// the limit of the MQ release (IBM calls a part a segment), reduced if necessary so that
// four records fit in an extent.
func (m *Manager) messagePartSize() int {
	return int(min(m.overhead.MaxSegmentLength, m.quarterExtent()))
}

// imagePartSize is like messagePartSize for a media image.
func (m *Manager) imagePartSize() int { return int(min(m.overhead.ImagePartLength, m.quarterExtent())) }

// quarterExtent returns the size of the largest part whose record fits in a quarter of an
// extent.
func (m *Manager) quarterExtent() int64 { return m.extentBytes()/4 - maxPartOverhead }

// maxPartOverhead is an upper bound on the record overhead and page headers that the log
// adds to one part.
const maxPartOverhead = 1 << 10

// extentBytes returns the number of bytes that one extent has for log records.
func (m *Manager) extentBytes() int64 {
	return int64(m.currentConfig().log.FilePages) * logsize.PageSize
}
