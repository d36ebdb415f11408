package smdsexpand

import (
	"testing"

	"github.com/mqhk/mqhk/core/observe/zos"
)

func TestPoolResize(t *testing.T) {
	const k256, m1 = 256 << 10, 1 << 20
	of := zos.KnownNumber
	tests := []struct {
		name       string
		pool       bufferPool
		maxStorage int64
		want       poolResize
		wantOK     bool
	}{
		{"twelve waited", bufferPool{of(100), of(100), of(k256), of(-12), of(3)}, 1 << 30, poolResize{112, 0}, true},
		{"twelve waited, wait rate 0%", bufferPool{of(100), of(100), of(k256), of(-12), of(0)}, 1 << 30, poolResize{112, 0}, true},
		{"none free, no waits", bufferPool{of(100), of(100), of(k256), of(0), of(0)}, 1 << 30, poolResize{}, false},
		{"some were free", bufferPool{of(100), of(100), of(k256), of(45), of(0)}, 1 << 30, poolResize{}, false},
		{"not known", bufferPool{of(100), of(100), of(k256), zos.Number{}, of(3)}, 1 << 30, poolResize{}, false},
		{"buffer count unknown", bufferPool{zos.Number{}, zos.Number{}, of(k256), of(-12), of(3)}, 1 << 30, poolResize{}, false},
		{"buffer size unknown", bufferPool{of(100), of(100), zos.Number{}, of(-12), of(3)}, 1 << 30, poolResize{}, false},
		{"storage for some of them", bufferPool{of(100), of(100), of(m1), of(-50), of(3)}, 120 << 20, poolResize{120, 30}, true},
		{"storage for no more", bufferPool{of(100), of(100), of(m1), of(-50), of(3)}, 100 << 20, poolResize{100, 50}, true},
		{"already over the limit", bufferPool{of(200), of(200), of(m1), of(-50), of(3)}, 100 << 20, poolResize{200, 50}, true},
		{"DSBUFS maximum", bufferPool{of(9990), of(9990), of(8 << 10), of(-50), of(3)}, 1 << 40, poolResize{9999, 41}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, ok := test.pool.resize(test.maxStorage)
			if got != test.want || ok != test.wantOK {
				t.Errorf("%+v %v, want %+v %v", got, ok, test.want, test.wantOK)
			}
		})
	}
}

// The data set's DSBUFS overrides the structure's.
func TestPool(t *testing.T) {
	s := &zos.Structure{Defined: zos.Definition{DSBufs: zos.KnownNumber(100), DSBlock: zos.KnownNumber(64 << 10)}}
	d := zos.DataSet{Buffers: zos.BufferUsage{Total: zos.KnownNumber(80), BlockBytes: zos.KnownNumber(64 << 10)}}
	if p := poolOf(s, d); p.buffers != zos.KnownNumber(100) || p.storage() != zos.KnownNumber(6400<<10) {
		t.Errorf("%+v", p)
	}
	d.DSBufs = zos.KnownNumber(300)
	if p := poolOf(s, d); p.buffers != zos.KnownNumber(300) {
		t.Errorf("%+v", p)
	}
	if p := poolOf(nil, d); p.buffers != zos.KnownNumber(80) {
		t.Errorf("%+v", p)
	}
	if p := poolOf(s, zos.DataSet{}); p.blockSize != zos.KnownNumber(64<<10) || p.storage() != zos.KnownNumber(6400<<10) {
		t.Errorf("%+v", p)
	}
}

func TestMapBlockCoverage(t *testing.T) {
	for block, want := range map[int64]int64{8: 32 << 20, 16: 192 << 20, 32: 896 << 20, 64: 3840 << 20, 128: 15872 << 20, 256: 63 << 30, 512: 254 << 30, 1024: 1020 << 30} {
		if got := mapBlockCoverage(block << 10); got != want {
			t.Errorf("%dK: %d, want %d", block, got, want)
		}
	}
	if !exceedsOneMapBlock(zos.KnownNumber(8<<10), zos.KnownNumber(4097)) || exceedsOneMapBlock(zos.KnownNumber(8<<10), zos.KnownNumber(4096)) || exceedsOneMapBlock(zos.KnownNumber(64<<10), zos.KnownNumber(1<<30)) || exceedsOneMapBlock(zos.Number{}, zos.KnownNumber(5)) {
		t.Error("exceedsOneMapBlock is wrong at a boundary")
	}
}
