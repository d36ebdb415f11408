package os400

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A receiverMap behaves like a Go map with sorted iteration, and its clones are not
// affected by later changes.
func TestReceiverMap(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var receivers receiverMap
		want := map[ID]receiver{}
		for range rapid.IntRange(0, 1500).Draw(rt, "steps") {
			id := ID{rapid.SampledFrom([]string{"A", "B"}).Draw(rt, "library"), fmt.Sprint(rapid.IntRange(0, 800).Draw(rt, "name"))}
			before := receivers.clone()
			n := before.count()
			if rapid.IntRange(0, 2).Draw(rt, "remove if 0") == 0 {
				receivers.remove(id)
				delete(want, id)
			} else {
				r := receiver{ID: id, Threshold: rapid.Int64().Draw(rt, "threshold")}
				receivers.put(r)
				want[id] = r
			}
			if before.count() != n {
				rt.Fatal("clone was modified")
			}
		}
		if got := slices.Collect(receivers.all()); !slices.Equal(got, sortedValues(want)) {
			rt.Fatalf("got %d receivers, want %d, or the order differs", len(got), len(want))
		}
		bulk, duplicate := newReceiverMap(slices.Collect(maps.Values(want)))
		if duplicate != (ID{}) || !slices.Equal(slices.Collect(bulk.all()), sortedValues(want)) || bulk.count() != len(want) {
			rt.Fatal("bulk-loaded map differs")
		}
		for id, r := range want {
			if got, ok := receivers.find(id); !ok || got != r || !bulk.has(id) {
				rt.Fatalf("%v is not found", id)
			}
		}
	})
}
