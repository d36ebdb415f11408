package qmgr

import (
	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// The cost functions in this file return an upper bound, in bytes, on the log space that
// an operation uses. That space is reserved before the operation begins (see
// logspace.go). A cost covers the data, the overhead that IBM documents, and the space
// wasted at the ends of extents. A large message or media image is split into parts, each
// of which is one log record.

// putCost returns the cost of putting msg.
func (m *Manager) putCost(msg engine.Message) int64 {
	if !msg.Persistent && !msg.PersistenceAsQueue {
		return 0
	}
	part := m.messagePartSize()
	parts := (len(msg.Body) + part - 1) / part
	return m.withBoundaryWaste(int64(m.costs.Put+len(msg.Body)+m.costs.Part*parts), min(len(msg.Body), part))
}

// withBoundaryWaste returns size plus the space that may stay unused at the ends of
// extents, because a record of partSize bytes cannot span two extents. In the worst case,
// with concurrent writers, one whole record per extent is wasted. If that worst case
// exceeds the size of the log, withBoundaryWaste assumes a single writer, so that a
// message that fits is not rejected.
func (m *Manager) withBoundaryWaste(size int64, partSize int) int64 {
	extent, waste := m.extentBytes(), int64(partSize+m.costs.Put)
	worstCase := size + (size/max(1, extent-waste)+1)*waste
	if worstCase <= m.logCapacity()-safetyMargin || int64(partSize)+maxPartOverhead > extent {
		return worstCase
	}
	record := int64(partSize) + maxPartOverhead
	waste = extent % record
	return min(worstCase, size+(size/(extent-waste)+1)*waste+record)
}

// attributesCost returns the cost of a record that holds attributes and has a fixed
// overhead of base bytes.
func attributesCost(base int, attributes map[string]string) int64 {
	n := base
	for name, value := range attributes {
		n += len(name) + len(value) + 4
	}
	return int64(n)
}

// imageCost returns the cost of an image of object. The image of a queue includes all its
// messages.
func (m *Manager) imageCost(e *engine.Engine, object engine.Object) (int64, error) {
	size := attributesCost(m.costs.Image+m.costs.ImagePart, object.Attributes)
	if object.Ref.Kind != engine.Queue {
		return size, nil
	}
	bytes, err := e.ImageBytes(object.Ref)
	if err != nil {
		return 0, err
	}
	partSize := int64(m.imagePartSize())
	size += bytes + (bytes/partSize+1)*int64(m.costs.ImagePart)
	return m.withBoundaryWaste(size, int(min(bytes, partSize))), nil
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

// messagePartSize and imagePartSize return the maximum number of message or image bytes
// in one log record. This is the limit of the MQ release, reduced if necessary so that
// four records fit in an extent.
func (m *Manager) messagePartSize() int {
	return int(min(m.overhead.MaxSegmentLength, m.quarterExtent()))
}
func (m *Manager) imagePartSize() int { return int(min(m.overhead.ImagePartLength, m.quarterExtent())) }

// quarterExtent returns the data that fits in a quarter of an extent.
func (m *Manager) quarterExtent() int64 { return m.extentBytes()/4 - maxPartOverhead }

// maxPartOverhead is an upper bound on the record overhead and page headers that the log
// adds to one part.
const maxPartOverhead = 1 << 10

// extentBytes returns the record capacity of an extent.
func (m *Manager) extentBytes() int64 {
	return int64(m.currentConfig().log.FilePages) * logsize.PageSize
}
