package sizing

import (
	"testing"

	"pgregory.net/rapid"

	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // seeds rapid
)

// Without a secondary quantity, each expansion adds a tenth of the current size.
func TestSizeAfter(t *testing.T) {
	for _, test := range []struct{ secondary, size, expansions, want int64 }{ // sizes in cylinders
		{0, 1000, 16, 4608}, {0, 1000, 17, 5000}, {0, 1, 4, 5}, {0, 6000, 1, 6000},
		{500, 1000, 7, 4500}, {500, 1000, 9, 5000}, {500, 6000, 1, 6000},
	} {
		g := Growth{Unit: Cylinder, Secondary: test.secondary * Cylinder}
		if got := g.SizeAfter(test.size*Cylinder, test.expansions, 5000*Cylinder); got != test.want*Cylinder {
			t.Errorf("%+v: got %d cylinders", test, got/Cylinder)
		}
	}
}

// SizeToHold must return the smallest data set size of which the given bytes are less
// than ExpandPercent, the usage at which MQ expands a data set.
func TestSizeToHoldIsMinimal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		bytes := rapid.Int64Range(0, 1<<50).Draw(t, "bytes")
		size := SizeToHold(bytes)
		if bytes*100 >= size*ExpandPercent || size > 1 && bytes*100 < (size-1)*ExpandPercent {
			t.Fatalf("SizeToHold(%d) = %d, which is not the smallest sufficient size", bytes, size)
		}
	})
}

// A real SMF record shows 401 data blocks of 256 KB in a data set of 143 cylinders. It
// holds 360 blocks below the expansion threshold, but not 361.
func TestPrimarySize(t *testing.T) {
	if got := PrimarySize(360, 256<<10) / Cylinder; got != 143 {
		t.Errorf("360 blocks need %d cylinders, want 143", got)
	}
	if got := PrimarySize(361, 256<<10) / Cylinder; got != 144 {
		t.Errorf("361 blocks need %d cylinders, want 144", got)
	}
}

func TestRecommendedBlockSize(t *testing.T) {
	for lengthKB, wantKB := range map[int64]int64{1: 64, 63: 64, 64: 128, 200: 256, 5000: 1024} {
		if got := RecommendedBlockSize(lengthKB<<10) >> 10; got != wantKB {
			t.Errorf("messages of %d KB: DSBLOCK(%dK), want %dK", lengthKB, got, wantKB)
		}
	}
}
