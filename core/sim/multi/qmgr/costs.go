package qmgr

import (
	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
)

// The cost functions return an upper bound, in bytes, on the log space that an operation
// uses. The space is reserved before the operation begins. It covers the documented log
// overhead and the space wasted at extent boundaries.

// putCost returns the cost of putting msg.
func (m *Manager) putCost(msg engine.Message) int64 {
	if !msg.Persistent && !msg.AsQueue {
		return 0
	}
	part := m.messagePartSize()
	parts := (len(msg.Body) + part - 1) / part
	return m.withBoundaryWaste(int64(m.costs.Put+len(msg.Body)+m.costs.Part*parts), min(len(msg.Body), part))
}

// withBoundaryWaste adds to size the space that records of partSize bytes may leave
// unused at the end of each extent. In the worst case, with concurrent writers, that is
// one whole record per extent. If the worst case exceeds the size of the log, it assumes
// no concurrent writers, so that a message that fits is not rejected.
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

// Log overhead in bytes of operations that package logsize does not need.
const (
	defineCost = 1500
	deleteCost = 300
	alterCost  = 1024
)

// costsOf converts the log overhead of a release to engine costs. All published figures
// are approximate.
func costsOf(object logsize.Overhead) engine.Costs {
	return engine.Costs{
		Put: int(object.Put), Part: int(object.PutSegment), Get: int(object.Get),
		Commit: int(object.Commit), Backout: int(object.Backout), BackoutEach: int(object.BackoutEach),
		Define: defineCost, Delete: deleteCost, Alter: alterCost,
		Image: int(object.Image), ImagePart: int(object.ImageSegment),
		Checkpoint: int(object.Checkpoint), CheckpointUnit: int(object.ActiveUnit),
	}
}

// messagePartSize and imagePartSize return the most message or image data in one record:
// the release's limit, reduced if necessary so that four records fit in an extent.
func (m *Manager) messagePartSize() int { return int(min(m.overhead.Segment, m.quarterExtent())) }
func (m *Manager) imagePartSize() int   { return int(min(m.overhead.ImagePart, m.quarterExtent())) }

// quarterExtent returns the data that fits in a quarter of an extent.
func (m *Manager) quarterExtent() int64 { return m.extentBytes()/4 - maxPartOverhead }

// maxPartOverhead is an upper bound on the record overhead and page headers that the log
// adds to one part.
const maxPartOverhead = 1 << 10

// extentBytes returns the record capacity of an extent.
func (m *Manager) extentBytes() int64 {
	return int64(m.currentConfig().log.FilePages) * logsize.PageSize
}

// hasLogManagement reports whether a release supports LogManagement.
func hasLogManagement(l mqversion.Level) bool { return l.AtLeast(9, 0, 2) }
