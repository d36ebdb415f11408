package sizing

import (
	"testing"

	"pgregory.net/rapid"

	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // seeds rapid
)

// The secondary quantity is the amount by which a data set expands. If it is 0, each
// expansion adds a tenth of the current size: from 1000 cylinders, 16 expansions reach
// 4608. The sizes in this test are in cylinders, a unit of disk space.
func TestExpansionsToExceed(t *testing.T) {
	tests := []struct {
		name                          string
		secondary, size, sizeToExceed int64
		want                          int64
	}{
		{"no secondary quantity", 0, 1000, 5000, 17},
		{"size to exceed is reached exactly after 16 expansions", 0, 1000, 4608, 17},
		{"size to exceed is just below the size after 16 expansions", 0, 1000, 4607, 16},
		{"size equals the size to exceed", 0, 1000, 1000, 1},
		{"size is already larger", 0, 1001, 1000, 0},
		{"each expansion adds at least one cylinder", 0, 1, 5, 5},
		{"a secondary quantity", 500, 1000, 5000, 9},
		{"secondary quantity ends just above the size to exceed", 500, 1000, 4999, 8},
		{"large secondary quantity", 5000, 1000, 5000, 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			g := Growth{Unit: Cylinder, Secondary: test.secondary * Cylinder}
			if got := g.ExpansionsToExceed(test.size*Cylinder, test.sizeToExceed*Cylinder); got != test.want {
				t.Errorf("%d expansions, want %d", got, test.want)
			}
		})
	}
}

// The number of expansions that ExpansionsToExceed returns must be enough, and one fewer
// must not be. SizeAfter must respect its size limit.
func TestExpansionsToExceedIsMinimal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := Growth{Unit: rapid.SampledFrom([]int64{Track, Cylinder}).Draw(t, "unit")}
		g.Secondary = rapid.Int64Range(0, 500).Draw(t, "secondary") * g.Unit
		size := rapid.Int64Range(1, 5000).Draw(t, "size") * g.Unit
		wanted := rapid.Int64Range(1, 1<<40).Draw(t, "wanted")
		const unlimited = 1 << 60
		n := g.ExpansionsToExceed(size, wanted)
		if got := g.SizeAfter(size, n, unlimited); got <= wanted {
			t.Fatalf("%d expansions give %d bytes, want more than %d", n, got, wanted)
		}
		if n > 0 && g.SizeAfter(size, n-1, unlimited) > wanted {
			t.Fatalf("%d expansions are one too many", n)
		}
		bound := rapid.Int64Range(1, 1<<40).Draw(t, "bound")
		if got := g.SizeAfter(size, n, bound); got < size || got > max(size, bound) {
			t.Fatalf("SizeAfter grew %d bytes to %d with a limit of %d", size, got, bound)
		}
	})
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
