package recovery

import (
	"cmp"
	"slices"
	"sort"
	"strings"
)

// Location is the place of a segment in a list of inventories.
type Location struct{ Inventory, Segment int }

// Index finds segments by their ID. It takes a small part of the memory of a map. The zero value
// finds none.
type Index struct {
	inventories []Inventory
	sorted      []Location // by ID
}

// NewIndex returns an index of the inventories, which must not change afterwards.
func NewIndex(inventories []Inventory) Index {
	x := Index{inventories: inventories}
	for i, inv := range inventories {
		x.sorted = slices.Grow(x.sorted, len(inv.Segments))
		for s := range inv.Segments {
			x.sorted = append(x.sorted, Location{i, s})
		}
	}
	slices.SortFunc(x.sorted, func(a, b Location) int {
		return cmp.Or(compareIDs(&x.At(a).ID, &x.At(b).ID), a.Inventory-b.Inventory, a.Segment-b.Segment)
	})
	return x
}

// Index returns an index of the decision's inventories, which are in the order of d.Managers.
func (d Decision) Index() Index {
	inventories := make([]Inventory, len(d.Managers))
	for i, manager := range d.Managers {
		inventories[i] = manager.Inventory
	}
	return NewIndex(inventories)
}

// At returns the segment at a location.
func (x Index) At(l Location) *Segment { return &x.inventories[l.Inventory].Segments[l.Segment] }

// Find returns the locations of the segments with an ID, in the order of the inventories. There is
// more than one only if the data is contradictory. The caller must not change the result.
func (x Index) Find(id SegmentID) []Location {
	from := sort.Search(len(x.sorted), func(i int) bool { return compareIDs(&x.At(x.sorted[i]).ID, &id) >= 0 })
	to := from
	if from < len(x.sorted) && x.At(x.sorted[from]).ID == id {
		to++
	}
	if to < len(x.sorted) && x.At(x.sorted[to]).ID == id { // a plugin can list one ID very often
		to = sort.Search(len(x.sorted), func(i int) bool { return compareIDs(&x.At(x.sorted[i]).ID, &id) > 0 })
	}
	return x.sorted[from:to]
}

func compareIDs(a, b *SegmentID) int {
	if order := strings.Compare(a.Name, b.Name); order != 0 {
		return order
	}
	return cmp.Or(strings.Compare(a.Library, b.Library), strings.Compare(a.QueueManager, b.QueueManager))
}
