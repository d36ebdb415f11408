// Package cycle spreads the routine reading of copies and extents over the nights of a week.
package cycle

import (
	"cmp"
	"slices"
	"time"
)

// Each item is read within MaxAge. Applies aim to read all of them in length, which leaves time for a
// weekend without runs.
const (
	MaxAge = 7 * 24 * time.Hour
	length = 4 * 24 * time.Hour
	minAge = 20 * time.Hour // keeps frequent applies from reading an item twice a day
)

// Due sorts the items, least recently verified first, and returns those to read now: the share of a cycle
// that has passed since the last verification, and all that would be overdue at the next apply, assuming
// that it follows after the same interval.
func Due[T any](items []T, verified func(T) time.Time, now time.Time) []T {
	age := func(item T) time.Duration {
		if verified(item).After(now) { // a clock was wrong, so the age is unknown
			return MaxAge
		}
		return min(now.Sub(verified(item)), MaxAge)
	}
	slices.SortStableFunc(items, func(a, b T) int { return cmp.Or(cmp.Compare(age(b), age(a)), verified(a).Compare(verified(b))) })
	for i, item := range items {
		interval := age(items[len(items)-1])
		isInShare := float64(i)/float64(len(items)) < float64(interval)/float64(length) && age(item) >= minAge
		if !isInShare && age(item) < min(length, MaxAge-interval) {
			return items[:i]
		}
	}
	return items
}
