package smdsexpand

import (
	"testing"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
)

// A member accesses the shared message data sets through a pool of buffers. The pool is
// enlarged by the number of requests that waited for a buffer at the same time, which MQ
// reports as a negative lowest free count. The increase is limited by maxStorage, in
// bytes, and by the maximum of 9999 buffers (DSBUFS). The buffers that exceed these
// limits are the shortfall.
func TestPoolResize(t *testing.T) {
	const block256K, block1M = 256 << 10, 1 << 20
	known := zos.KnownNumber
	// The pools are {buffers, measuredBuffers, blockSize, lowestFree, waitPercent}, and the
	// wanted results are {buffers, shortfall}.
	tests := []struct {
		name       string
		pool       bufferPool
		maxStorage int64
		want       poolResize
		wantOK     bool
	}{
		{"twelve requests waited", bufferPool{known(100), known(100), known(block256K), known(-12), known(3)}, 1 << 30, poolResize{112, 0}, true},
		{"twelve waited, wait rate 0%", bufferPool{known(100), known(100), known(block256K), known(-12), known(0)}, 1 << 30, poolResize{112, 0}, true},
		{"none free, no waits", bufferPool{known(100), known(100), known(block256K), known(0), known(0)}, 1 << 30, poolResize{}, false},
		{"some were free", bufferPool{known(100), known(100), known(block256K), known(45), known(0)}, 1 << 30, poolResize{}, false},
		{"lowest free count unknown", bufferPool{known(100), known(100), known(block256K), zos.Number{}, known(3)}, 1 << 30, poolResize{}, false},
		{"buffer count unknown", bufferPool{zos.Number{}, zos.Number{}, known(block256K), known(-12), known(3)}, 1 << 30, poolResize{}, false},
		{"buffer size unknown", bufferPool{known(100), known(100), zos.Number{}, known(-12), known(3)}, 1 << 30, poolResize{}, false},
		{"storage limit allows some more buffers", bufferPool{known(100), known(100), known(block1M), known(-50), known(3)}, 120 << 20, poolResize{120, 30}, true},
		{"storage limit allows no more buffers", bufferPool{known(100), known(100), known(block1M), known(-50), known(3)}, 100 << 20, poolResize{100, 50}, true},
		{"already over the limit", bufferPool{known(200), known(200), known(block1M), known(-50), known(3)}, 100 << 20, poolResize{200, 50}, true},
		{"DSBUFS maximum", bufferPool{known(9990), known(9990), known(8 << 10), known(-50), known(3)}, 1 << 40, poolResize{9999, 41}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, ok := test.pool.recommendResize(test.maxStorage)
			if got != test.want || ok != test.wantOK {
				t.Errorf("recommendResize = %+v, %v; want %+v, %v", got, ok, test.want, test.wantOK)
			}
		})
	}
}

// The number of buffers (DSBUFS) comes from the data set's definition, else from the
// structure's definition, else from the usage statistics.
func TestPoolOf(t *testing.T) {
	s := &zos.Structure{Defined: zos.Definition{DSBufs: zos.KnownNumber(100), DSBlock: zos.KnownNumber(64 << 10)}}
	d := zos.DataSet{Buffers: zos.BufferUsage{Total: zos.KnownNumber(80), BlockBytes: zos.KnownNumber(64 << 10)}}
	if p := poolOf(s, d); p.buffers != zos.KnownNumber(100) || p.storage() != zos.KnownNumber(6400<<10) {
		t.Errorf("with the structure's DSBUFS: %+v", p)
	}
	d.DSBufs = zos.KnownNumber(300)
	if p := poolOf(s, d); p.buffers != zos.KnownNumber(300) {
		t.Errorf("with the data set's DSBUFS: %+v", p)
	}
	if p := poolOf(nil, d); p.buffers != zos.KnownNumber(80) {
		t.Errorf("without a structure: %+v", p)
	}
	if p := poolOf(s, zos.DataSet{}); p.blockSize != zos.KnownNumber(64<<10) || p.storage() != zos.KnownNumber(6400<<10) {
		t.Errorf("without usage data: %+v", p)
	}
}

// A data set's space map records which of its blocks are in use. The table maps block
// sizes in KB to the bytes of data that one block of the space map covers. With 8 KB
// blocks, that is 4096 data blocks.
func TestMapBlockCoverage(t *testing.T) {
	for block, want := range map[int64]int64{8: 32 << 20, 16: 192 << 20, 32: 896 << 20, 64: 3840 << 20, 128: 15872 << 20, 256: 63 << 30, 512: 254 << 30, 1024: 1020 << 30} {
		if got := sizing.MapBlockCoverage(block << 10); got != want {
			t.Errorf("MapBlockCoverage(%d KB) = %d, want %d", block, got, want)
		}
	}
	for _, test := range []struct {
		name                  string
		blockSize, dataBlocks zos.Number
		want                  bool
	}{
		{"one block more than a map block covers", zos.KnownNumber(8 << 10), zos.KnownNumber(4097), true},
		{"exactly what a map block covers", zos.KnownNumber(8 << 10), zos.KnownNumber(4096), false},
		{"blocks of 64 KB or more are never reported", zos.KnownNumber(64 << 10), zos.KnownNumber(1 << 30), false},
		{"block size unknown", zos.Number{}, zos.KnownNumber(5), false},
	} {
		if got := exceedsOneMapBlock(test.blockSize, test.dataBlocks); got != test.want {
			t.Errorf("%s: exceedsOneMapBlock = %t, want %t", test.name, got, test.want)
		}
	}
}
