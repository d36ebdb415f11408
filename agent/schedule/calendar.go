package schedule

import (
	"time"

	"github.com/robfig/cron/v3"
)

// calendar holds the wall-clock minutes that a cron expression matches, without a zone.
type calendar struct {
	dates cron.Schedule // evaluated in UTC, where every day has all its minutes
}

// after returns the first matching minute after wall, or the zero time.
func (c calendar) after(wall time.Time) time.Time {
	// The library steps by seconds, so start at the last second of the minute.
	wall = wall.Truncate(time.Minute).Add(59 * time.Second)
	// The library gives up after five years, but around 2100, which is not a leap year,
	// there are eight years between two 29 Februarys.
	for range 3 {
		if next := c.dates.Next(wall); !next.IsZero() {
			return next
		}
		wall = wall.AddDate(4, 0, 0)
	}
	return time.Time{}
}

// last returns the last matching minute between first and end. first must match.
func (c calendar) last(first, end time.Time) time.Time {
	for first.Before(end) {
		next := c.after(first)
		if next.IsZero() || next.After(end) {
			break
		}
		first = next
	}
	return first
}
