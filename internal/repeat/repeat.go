// Package repeat groups items and messages that differ only in the segment that they
// are about, so that output has one line for hundreds of segments.
package repeat

import (
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// segmentSpecific matches the parts of a message that vary from segment to segment. It
// must not match message IDs, reason codes or exit statuses, which distinguish errors.
var segmentSpecific = lazyregexp.New(strings.Join([]string{
	`[\w=.]+\.[0-9A-F]{16}\b`,                   // file in a store
	`\b[SR]\d{7}\.LOG\b`,                        // extent
	`\bAMQ[A-Z]\d{6}\b`,                         // journal receiver
	`\bMQHK[A-Z2-7]{6}\b`,                       // temporary save file
	`(\.[DE]\d{5,7}\.T\d{7})?\.[AB]\d{7}\b`,     // last qualifiers of an archive log
	`\b[0-9a-f]{64}\b`,                          // SHA-256
	`\b\d{4}-\d\d-\d\d[T -]\d\d[:.]\d\d[\d:.]*`, // time
	`\b\d+ bytes( instead of \d+)?`,             // size
	`\b(archive|archived|delete)-\d+\b`,         // action ID
}, "|"))

// Pattern returns message without segment names, checksums, sizes and times. Two messages
// with the same pattern report the same thing about different segments. Text that Pattern
// does not recognize is kept, so in case of doubt messages count as different.
func Pattern(message string) string { return segmentSpecific.ReplaceAllString(message, "*") }

// Group returns the items grouped by key, in the order in which the keys first occur.
func Group[T any, K comparable](items []T, key func(T) K) [][]T {
	var groups [][]T
	index := make(map[K]int)
	for _, item := range items {
		k := key(item)
		i, ok := index[k]
		if !ok {
			i, index[k] = len(groups), len(groups)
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
			ranges, start = append(ranges, items[start:end:end]), end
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
