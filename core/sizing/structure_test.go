package sizing

import (
	"math"
	"testing"
)

// The values for 3, 12 and 32 members are not in IBM's table.
func TestAdminSize(t *testing.T) {
	for members, kb := range map[int64]int64{1: 2560, 2: 3328, 4: 4608, 8: 7680, 16: 13568, 31: 24832, 3: 3968, 12: 10624, 32: 25583} {
		if got := AdminSize(members); got != kb<<10 {
			t.Errorf("AdminSize(%d) = %d KB, want %d KB", members, got>>10, kb)
		}
	}
}

// The table is that of "Planning your coupling facility and offload storage environment",
// in MB.
func TestStructureSize(t *testing.T) {
	lengthsKB := []int64{1, 2, 4, 8, 16, 32, 63}
	for messages, sizes := range map[int64][]float64{
		100:    {6, 6, 7, 7, 8, 10, 14},
		1000:   {8, 9, 12, 17, 27, 48, 88},
		10000:  {25, 38, 64, 115, 218, 423, 821},
		100000: {199, 327, 584, 1097, 2124, 4177, 8156},
	} {
		for i, want := range sizes {
			got := float64(StructureSize(messages, Elements(lengthsKB[i]<<10))) / (1 << 20)
			if math.Abs(got-want) > max(1, want/1000) {
				t.Errorf("%d messages of %d KB: %.1f MB, want %.0f MB", messages, lengthsKB[i], got, want)
			}
		}
	}
	// The example in the V6 planning guide.
	if mb := StructureSize(200000, Elements(1<<10)) >> 20; mb < 256 || mb > 512 {
		t.Errorf("200,000 messages of 1 KB: %d MB, want 256 to 512 MB", mb)
	}
	if small, six := StructureSize(1000, 2), StructureSize(1000, 6); small != six {
		t.Errorf("small messages need %d bytes, want %d, because the entries run out first", small, six)
	}
}

func TestDB2Segments(t *testing.T) {
	for kb, want := range map[int64]int64{400: 1, 511: 1, 512: 2, 600: 2, 1200: 3} {
		if got := DB2Segments(kb << 10); got != want {
			t.Errorf("DB2Segments(%d KB) = %d, want %d", kb, got, want)
		}
	}
}
