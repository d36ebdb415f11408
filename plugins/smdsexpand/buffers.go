package smdsexpand

import (
	"cmp"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
)

// bufferPool describes a queue manager's buffers for one coupling facility structure,
// through which it accesses all of the structure's shared message data sets (SMDS). A
// zos.Number is a value that MQ may not have reported.
type bufferPool struct {
	buffers         zos.Number // number of buffers (DSBUFS)
	measuredBuffers zos.Number // number of buffers when lowestFree was measured
	blockSize       zos.Number // bytes per buffer
	// lowestFree is the lowest number of free buffers that MQ has seen. A value of -n
	// means that n requests were waiting for a buffer at the same time.
	lowestFree  zos.Number
	waitPercent zos.Number // percentage of requests that had to wait
}

// poolOf returns the buffer pool of the queue manager that owns data set d of structure
// s. The number of buffers in the definition takes precedence over the number in DISPLAY
// USAGE, which may be older. s is nil if the structure was not reported.
func poolOf(s *zos.Structure, d zos.DataSet) bufferPool {
	p := bufferPool{buffers: d.Buffers.Total, measuredBuffers: d.Buffers.Total, blockSize: d.Buffers.BlockBytes, lowestFree: d.Buffers.LowestFree, waitPercent: d.Buffers.WaitRate}
	if s == nil {
		return p
	}
	if defined := s.Buffers(d); defined.Known {
		p.buffers = defined
	}
	if !p.blockSize.Known {
		p.blockSize = s.Defined.DSBlock
	}
	return p
}

// storage returns the pool's size in bytes.
func (p bufferPool) storage() zos.Number {
	if !p.buffers.Known || !p.blockSize.Known {
		return zos.Number{}
	}
	return totalSize(p.buffers.Value, p.blockSize.Value)
}

// poolResize is a recommended number of buffers.
type poolResize struct {
	buffers   int64
	shortfall int64 // buffers that are needed but would exceed sizing.MaxBuffers or the storage limit
}

// recommendResize recommends one more buffer for each request that was waiting at the
// busiest moment, as long as the pool stays within maxStorage bytes. It returns false if
// no request waited, the data is missing, or DSBUFS has already been raised enough.
func (p bufferPool) recommendResize(maxStorage int64) (poolResize, bool) {
	if !p.buffers.Known || !p.blockSize.Known || p.blockSize.Value <= 0 || !p.lowestFree.Known || p.lowestFree.Value >= 0 {
		return poolResize{}, false
	}
	// lowestFree is negative here, so this adds the waiting requests.
	wanted := cmp.Or(p.measuredBuffers.Value, p.buffers.Value) - p.lowestFree.Value
	if wanted <= p.buffers.Value {
		return poolResize{}, false
	}
	resize := poolResize{buffers: max(p.buffers.Value, min(wanted, sizing.MaxBuffers, maxStorage/p.blockSize.Value))}
	resize.shortfall = wanted - resize.buffers
	return resize, true
}

// exceedsOneMapBlock reports whether a data set has small blocks and needs more than one
// block for its space map, which records the blocks in use. In that situation a defect in
// old MQ releases overwrote messages.
func exceedsOneMapBlock(blockSize zos.Number, dataBlocks zos.Number) bool {
	return blockSize.Known && dataBlocks.Known && blockSize.Value < sizing.MinRecommendedBlockSize && totalSize(dataBlocks.Value, blockSize.Value).Value > sizing.MapBlockCoverage(blockSize.Value)
}
