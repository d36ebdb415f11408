package smdsexpand

import (
	"cmp"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// maxBuffers is the highest DSBUFS that ALTER SMDS accepts.
const maxBuffers = 9999

// bufferPool describes a queue manager's buffers for one structure, through which it
// accesses all of the structure's data sets.
type bufferPool struct {
	buffers         zos.Number // DSBUFS
	measuredBuffers zos.Number // DSBUFS when lowestFree was measured
	blockSize       zos.Number // bytes per buffer
	lowestFree      zos.Number // if negative, the number of requests that waited at once
	waitPercent     zos.Number
}

// poolOf returns the pool of a data set's owner. The defined DSBUFS takes precedence over
// the one in DISPLAY USAGE, which may be older.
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
	shortfall int64 // buffers that are needed but exceed the limit
}

// resize adds one buffer for each request that waited, within maxStorage. It returns
// false if no request waited, the data is missing, or DSBUFS has already been raised
// enough.
func (p bufferPool) resize(maxStorage int64) (poolResize, bool) {
	if !p.buffers.Known || !p.blockSize.Known || p.blockSize.Value <= 0 || !p.lowestFree.Known || p.lowestFree.Value >= 0 {
		return poolResize{}, false
	}
	wanted := cmp.Or(p.measuredBuffers.Value, p.buffers.Value) - p.lowestFree.Value
	if wanted <= p.buffers.Value {
		return poolResize{}, false
	}
	resize := poolResize{buffers: max(p.buffers.Value, min(wanted, maxBuffers, maxStorage/p.blockSize.Value))}
	resize.shortfall = wanted - resize.buffers
	return resize, true
}

// minBlockSize is the smallest recommended DSBLOCK. With less, each message takes several
// blocks, and the space map of a large data set needs more than one.
const minBlockSize = 64 << 10

// mapHeader is the overhead of a space map block. The rest has one byte per data block.
const mapHeader = 4 << 10

// mapBlockCoverage returns the bytes of data that one space map block covers: 63 GB for
// 256 KB blocks (APAR PI40571).
func mapBlockCoverage(blockSize int64) int64 { return max(0, blockSize-mapHeader) * blockSize }

// exceedsOneMapBlock reports whether a data set has small blocks and more than one space
// map block. An old defect overwrote messages in that situation.
func exceedsOneMapBlock(blockSize zos.Number, dataBlocks zos.Number) bool {
	return blockSize.Known && dataBlocks.Known && blockSize.Value < minBlockSize && totalSize(dataBlocks.Value, blockSize.Value).Value > mapBlockCoverage(blockSize.Value)
}
