package engine

import (
	"maps"
	"testing"
)

// An ApplicationTable maps the IDs of units of work to application names. It supports
// adding, removing and retaining entries, and shares no map with its callers.
func TestApplicationTable(t *testing.T) {
	saved := map[uint64]string{1: "ONE", 2: "TWO"}
	table := NewApplicationTable(saved)
	table.Add(3, "THREE")
	table.Remove(1)
	table.Remove(9) // unknown ID
	if len(saved) != 2 {
		t.Error("the table modified the map it was created from")
	}
	names := table.Names()
	if !maps.Equal(names, map[uint64]string{2: "TWO", 3: "THREE"}) || table.Name(3) != "THREE" || table.Name(1) != "" {
		t.Errorf("names after Add and Remove = %v, want units 2 and 3", names)
	}
	names[4] = "FOUR" // must not change the table
	table.Retain([]UnitInfo{{ID: 3}, {ID: 7}})
	if got := table.Names(); !maps.Equal(got, map[uint64]string{3: "THREE"}) {
		t.Errorf("names after Retain = %v, want only unit 3", got)
	}
	if got := NewApplicationTable(nil).Names(); got == nil || len(got) != 0 {
		t.Errorf("names of an empty table = %v, want an empty, non-nil map", got)
	}
}
