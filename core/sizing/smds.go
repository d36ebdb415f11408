package sizing

// Disk allocation units of an IBM 3390. A track of a linear data set holds twelve pages.
const (
	Page     = 4 << 10
	Track    = 12 * Page
	Cylinder = 15 * Track
)

// Limits of an SMDS (IBM's "DEFINE CFSTRUCT" and "DFSMS Using Data Sets").
const (
	MinBlockSize = 8 << 10 // DSBLOCK
	MaxBlockSize = 1 << 20
	MaxBuffers   = 9999 // DSBUFS
	MaxVolumes   = 59

	MaxSize         = 4 << 30 // without extended addressability
	MaxExtendedSize = 16 << 40
)

// MinRecommendedBlockSize is the smallest recommended DSBLOCK. With smaller blocks, each
// message takes several of them, and the space map of a large data set needs more than
// one block.
const MinRecommendedBlockSize = 64 << 10

// Automatic expansion, as documented for DSEXPAND in DEFINE CFSTRUCT.
const (
	ExpandPercent = 90 // usage at which a data set expands
	growthDivisor = 10 // without a secondary quantity, it grows by a tenth
)

// ValidBlockSize reports whether n is a valid DSBLOCK.
func ValidBlockSize(n int64) bool { return n >= MinBlockSize && n <= MaxBlockSize && n&(n-1) == 0 }

// MapBlockCoverage returns the bytes of data that one block of the space map covers: 63 GB
// for 256 KB blocks (see IBM's defect report APAR PI40571). The block has a header of one
// page, and one byte per data block.
func MapBlockCoverage(blockSize int64) int64 { return max(0, blockSize-Page) * blockSize }

// StoredSize returns the space of a message in an SMDS: whole pages for its descriptor
// and body.
func StoredSize(length int64) int64 {
	const descriptorSize = 352
	return RoundUp(descriptorSize+length, Page)
}

// RecommendedBlockSize returns the smallest recommended DSBLOCK that holds a whole
// message, or else the largest DSBLOCK.
func RecommendedBlockSize(length int64) int64 {
	size := int64(MinRecommendedBlockSize)
	for size < StoredSize(length) && size < MaxBlockSize {
		size *= 2
	}
	return size
}

// UsedBlocks returns the blocks that messages take. The messages of one queue share
// blocks, and the first and last block of each queue may be almost empty.
func UsedBlocks(messages, length, queues, blockSize int64) int64 {
	return DivideUp(messages*StoredSize(length), blockSize) + 2*queues
}

// PrimarySize returns the smallest allocation in whole cylinders that holds a number of
// used blocks without expanding.
func PrimarySize(usedBlocks, blockSize int64) int64 {
	data := SizeToHold(usedBlocks) * blockSize
	spaceMap := DivideUp(data, MapBlockCoverage(blockSize)) * blockSize
	return RoundUp(data+spaceMap, Cylinder)
}

// Growth describes how a data set expands. Sizes are in bytes.
type Growth struct {
	Unit      int64 // sizes are rounded up to this unit: a track or a cylinder
	Secondary int64 // the secondary quantity; if 0, each expansion adds a tenth of the size
}

// NextIncrement returns the bytes that the next expansion adds to a data set of the given
// size.
func (g Growth) NextIncrement(size int64) int64 {
	if g.Secondary > 0 {
		return g.Secondary
	}
	return max(RoundUp(DivideUp(size, growthDivisor), g.Unit), g.Unit)
}

// SizeAfter returns the size after a number of expansions, capped at limit.
func (g Growth) SizeAfter(size, expansions, limit int64) int64 {
	if g.Secondary > 0 {
		if expansions > (limit-size)/g.Secondary {
			return max(size, limit)
		}
		return size + expansions*g.Secondary
	}
	for range expansions {
		next := size + g.NextIncrement(size)
		if next > limit {
			return max(size, limit)
		}
		size = next
	}
	return size
}

// SizeToHold returns the smallest data set size of which the given bytes are less than
// ExpandPercent. That is bytes*100/ExpandPercent + 1, calculated so that it cannot
// overflow.
func SizeToHold(bytes int64) int64 {
	return bytes/ExpandPercent*100 + bytes%ExpandPercent*100/ExpandPercent + 1
}
