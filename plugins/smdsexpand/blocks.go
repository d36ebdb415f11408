package smdsexpand

import "github.com/mqhk/mqhk/core/observe/zos"

// minBlockSize is the smallest recommended DSBLOCK. With less, each message takes several
// blocks, and the space map of a large data set needs more than one.
const minBlockSize = 64 << 10

// mapHeader is the overhead of a space map block. The rest has one byte per data block.
const mapHeader = 4 << 10

// mapBlockCoverage returns the bytes of data that one space map block covers: 63 GB for
// 256 KB blocks (APAR PI40571).
func mapBlockCoverage(block int64) int64 { return max(0, block-mapHeader) * block }

// exceedsOneMapBlock reports whether a data set has small blocks and more than one space
// map block. An old defect overwrote messages in that situation.
func exceedsOneMapBlock(block zos.Number, data zos.Number) bool {
	return block.Known && data.Known && block.Value < minBlockSize && totalSize(data.Value, block.Value).Value > mapBlockCoverage(block.Value)
}
