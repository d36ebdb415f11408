// Package repeat groups items that differ only in the segment that they are about,
// so that output has one line for hundreds of segments.
package repeat

import (
	"strconv"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Group returns the items grouped by key, in the order in which the keys first occur.
func Group[T any, K comparable](items []T, key func(T) K) [][]T {
	var groups [][]T
	index := make(map[K]int)
	for _, item := range items {
		k := key(item)
		i, ok := index[k]
		if !ok {
			i = len(groups)
			index[k] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], item)
	}
	return groups
}

// Distinct returns the distinct keys of the items, in the order in which they first occur.
func Distinct[T any, K comparable](items []T, key func(T) K) []K {
	var keys []K
	for _, group := range Group(items, key) {
		keys = append(keys, key(group[0]))
	}
	return keys
}

// Split cuts items into ranges. An item joins the range of the previous item if continues
// returns true.
func Split[T any](items []T, continues func(previous, item T) bool) [][]T {
	var ranges [][]T
	start := 0
	for i := range items {
		if end := i + 1; end == len(items) || !continues(items[i], items[end]) {
			ranges = append(ranges, items[start:end:end])
			start = end
		}
	}
	return ranges
}

var lastNumber = lazyregexp.New(`^(.*?)(\d+)(\D*)$`)

// Follows reports whether name is previous with its last number increased by one, as
// S0000100.LOG follows S0000099.LOG. A range of such names has no gaps.
func Follows(previous, name string) bool {
	a, b := lastNumber.FindStringSubmatch(previous), lastNumber.FindStringSubmatch(name)
	if a == nil || b == nil || a[1] != b[1] || a[3] != b[3] {
		return false
	}
	from, errFrom := strconv.Atoi(a[2])
	to, errTo := strconv.Atoi(b[2])
	return errFrom == nil && errTo == nil && to == from+1
}

// Range returns "FIRST..LAST" for a group of items, or the name of its only item. The
// group must not be empty.
func Range[T any](group []T, name func(T) string) string {
	if len(group) == 1 {
		return name(group[0])
	}
	return name(group[0]) + ".." + name(group[len(group)-1])
}
