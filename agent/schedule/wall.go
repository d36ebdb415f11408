package schedule

import "time"

// In this package a wall-clock time is represented as a time in UTC. In a real zone it
// may not exist, or exist twice.

// maxOffsetChange exceeds the largest difference between two offsets of one zone, which
// is a day for places that moved across the date line.
const maxOffsetChange = 48 * time.Hour

// offsetAt returns the zone's UTC offset at t and a time until which it is certain not to
// change. A zero until means that it never changes.
func offsetAt(t time.Time, zone *time.Location) (offset time.Duration, until time.Time) {
	t = t.In(zone)
	_, seconds := t.Zone()
	_, until = t.ZoneBounds()
	if !until.IsZero() && !until.After(t) {
		// For years covered by a recurring rule, ZoneBounds ends 365 days into the year
		// (seen with Go 1.26). On the last day of a leap year that is in the past, and
		// callers would loop forever. No rule changes the clock on that day.
		until = t.UTC().Truncate(24 * time.Hour).Add(24 * time.Hour).In(zone)
	}
	return time.Duration(seconds) * time.Second, until
}

// wallClock returns the wall-clock time in zone at t.
func wallClock(t time.Time, zone *time.Location) time.Time {
	_, seconds := t.In(zone).Zone()
	return t.UTC().Add(time.Duration(seconds) * time.Second)
}

// firstInstant returns the first instant at which the clock in zone shows wall or later.
// That is the end of the gap for a skipped time and the first pass for a repeated one.
// time.Date guarantees neither.
func firstInstant(wall time.Time, zone *time.Location) time.Time {
	from := wall.Add(-maxOffsetChange).In(zone)
	for {
		offset, until := offsetAt(from, zone)
		at := wall.Add(-offset).In(zone)
		if at.Before(from) {
			return from
		}
		if until.IsZero() || at.Before(until) {
			return at
		}
		from = until
	}
}

// maxWallClock returns the latest wall-clock time that zone has reached by t. During the
// second pass of a repeated hour it is later than the current one.
func maxWallClock(t time.Time, zone *time.Location) time.Time {
	latest := wallClock(t, zone)
	for at := t.In(zone); ; {
		start, _ := at.ZoneBounds()
		if start.IsZero() || t.Sub(start) > maxOffsetChange {
			return latest
		}
		at = start.Add(-1)
		if shown := wallClock(at, zone); shown.After(latest) {
			latest = shown
		}
	}
}
