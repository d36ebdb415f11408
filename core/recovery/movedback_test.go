package recovery

import (
	"strings"
	"testing"
)

// MovedBack must detect a recovery point that is in an older segment than it was in an
// earlier inventory.
func TestMovedBack(t *testing.T) {
	// Each character of names is the name of one segment, oldest first.
	newInventory := func(names string, required ...RequiredRange) Inventory {
		inv := Inventory{Required: required}
		for _, n := range names {
			inv.Segments = append(inv.Segments, Segment{ID: SegmentID{"QM", "LIB", string(n)}})
		}
		return inv
	}
	// In these helpers, segment is the name of the segment that contains the point. The
	// first word of source is the MQ message or attribute that reported the point.
	// entryTime is the time of the point's log entry.
	restart := func(segment, source string) RequiredRange {
		return RequiredRange{Kind: Restart, Name: segment, Source: source, Origin: strings.Fields(source)[0]}
	}
	media := func(segment string) RequiredRange {
		return RequiredRange{Kind: Media, Name: segment, Source: "AMQ7462 2026"}
	}
	mediaAt := func(segment, entryTime string) RequiredRange {
		return RequiredRange{Kind: Media, Name: segment, Entry: entryTime, Source: "AMQ7462 2026"}
	}
	tests := []struct {
		name           string
		earlier, later Inventory
		wantMovedBack  bool
	}{
		{"no point is known", newInventory(""), newInventory(""), false},
		{"the point is unchanged", newInventory("123", media("2")), newInventory("123", media("2")), false},
		{"the point moved forward", newInventory("123", media("1")), newInventory("123", media("3")), false},
		{"the point moved forward, and the old segment is deleted", newInventory("123", media("1")), newInventory("23", media("3")), false},
		{"the point moved back", newInventory("123", media("3")), newInventory("123", media("2")), true},
		{"the point moved back to a deleted segment", newInventory("123", media("3")), newInventory("23", media("1")), true},
		{"forward in log order, although the name is lower", newInventory("890", media("9")), newInventory("890", media("0")), false},
		{"back in log order, although the name is higher", newInventory("890", media("0")), newInventory("890", media("9")), true},
		{"both segments are deleted", newInventory("12", media("1")), newInventory("34", media("2")), false},
		{"the segment is older, but the entry time is unchanged", newInventory("123", mediaAt("3", "12.30.00.100")), newInventory("123", mediaAt("2", "12.30.00.100")), false},
		{"both the segment and the entry time are older", newInventory("123", mediaAt("3", "12.30.00.100")), newInventory("123", mediaAt("2", "12.30.00.099")), true},
		{"points of different kinds are not compared", newInventory("123", media("3")), newInventory("123", restart("1", "AMQ7460")), false},
		{"points from different sources are not compared", newInventory("123", restart("3", "AMQ7460 x")), newInventory("123", restart("1", "RECLOG x")), false},
		{"points from the same source are compared", newInventory("123", restart("3", "RECLOG x")), newInventory("123", restart("1", "RECLOG y")), true},
		{"a point without a segment name is skipped", newInventory("123", media("")), newInventory("123", media("2")), false},
		{"a point that has lost its segment name is skipped", newInventory("123", media("2")), newInventory("123", media("")), false},
		{"skipped points hide no later one", newInventory("123", media(""), restart("3", "RECLOG")), newInventory("123", media("1"), restart("3", "AMQ7460"), restart("1", "RECLOG")), true},
		{"a hold is not a recovery point", newInventory("123", RequiredRange{Kind: Hold, Name: "3"}), newInventory("123", RequiredRange{Kind: Hold, Name: "1"}), false},
	}
	for _, test := range tests {
		if got := MovedBack(test.earlier, test.later); (got != "") != test.wantMovedBack {
			t.Errorf("%s: MovedBack = %q, want moved back: %t", test.name, got, test.wantMovedBack)
		}
	}
}
