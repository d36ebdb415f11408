package harness

import (
	"time"
	_ "time/tzdata" // Windows has no zone files
)

// ClockChanges returns when daylight saving time begins and ends in a zone in 2026. Both are zero
// if the zone has none.
func ClockChanges(zone *time.Location) (begins, ends time.Time) {
	newYear := time.Date(2026, time.January, 1, 0, 0, 0, 0, zone)
	_, first := newYear.ZoneBounds()
	if first.IsZero() {
		return time.Time{}, time.Time{}
	}
	_, second := first.ZoneBounds()
	if newYear.IsDST() { // the southern hemisphere
		return second, first
	}
	return first, second
}
