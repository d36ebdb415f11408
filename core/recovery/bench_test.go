package recovery

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// BenchmarkDecide decides on n journal receivers, half of which are needed for recovery.
// The budget per receiver is one microsecond and 200 bytes.
func BenchmarkDecide(b *testing.B) {
	for _, n := range testrun.Size([]int{1e3}, []int{1e4, 1e5, 1e6}) {
		inventory := longInventory(n)
		for _, strategy := range []Strategy{Conservative, FastStartup, Aggressive} {
			b.Run(fmt.Sprintf("%s/%d", strategy, n), func(b *testing.B) {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				for b.Loop() {
					Decide([]Inventory{inventory}, RetentionRule{Strategy: strategy, Unsaved: SaveUnsaved})
				}
				runtime.ReadMemStats(&after)
				receivers := float64(b.N) * float64(n)
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/receivers, "ns/receiver")
				b.ReportMetric(float64(after.TotalAlloc-before.TotalAlloc)/receivers, "B/receiver")
			})
		}
	}
}

// longInventory returns an inventory of n receivers whose older half is saved, with the
// media recovery point in the middle and the restart point near the end.
func longInventory(n int) Inventory {
	inventory := Inventory{QueueManager: "QM", Ordered: true, Segments: make([]Segment, n)}
	for i := range inventory.Segments {
		state := Saved
		switch {
		case i == n-1:
			state = Current
		case i > n/2:
			state = Online
		}
		inventory.Segments[i] = Segment{
			ID: SegmentID{"QM", "LIB", fmt.Sprintf("AMQA%06d", i%100000)}, From: Position(i + 1), To: Position(i + 1),
			State: state, Bytes: 1 << 20, Fingerprint: "f",
		}
	}
	inventory.Required = []RequiredRange{
		{Kind: Media, From: Position(n/2 + 1), Source: "a"},
		{Kind: Restart, From: Position(n - 2), Source: "b"},
	}
	return inventory
}
