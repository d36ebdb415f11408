package fsys

// UsableSpace converts the block counts of statfs to a size and free space in
// bytes. As in df, blocks reserved for root count towards neither.
func UsableSpace(blockSize, total, unused, available uint64) (size, free uint64) {
	return (total - unused + available) * blockSize, available * blockSize
}
