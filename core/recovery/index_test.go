package recovery

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestIndexFindsWhatSearchFinds(t *testing.T) {
	part := rapid.SampledFrom([]string{"A", "B"})
	ids := rapid.Custom(func(t *rapid.T) SegmentID {
		return SegmentID{QueueManager: part.Draw(t, "manager"), Library: part.Draw(t, "library"), Name: part.Draw(t, "name")}
	})
	rapid.Check(t, func(t *rapid.T) {
		wanted := ids.Draw(t, "wanted")
		inventories := make([]Inventory, 2)
		var want []Location
		for i := range inventories {
			for s, id := range rapid.SliceOfN(ids, 0, 12).Draw(t, "segments") {
				inventories[i].Segments = append(inventories[i].Segments, Segment{ID: id})
				if id == wanted {
					want = append(want, Location{Inventory: i, Segment: s})
				}
			}
		}
		if got := NewIndex(inventories).Find(wanted); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}
