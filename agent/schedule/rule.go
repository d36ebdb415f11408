package schedule

import (
	"time"

	"github.com/robfig/cron/v3"
)

// rule computes the occurrences (scheduled times) of a schedule. The three
// implementations, fixedHours, wildcardHours and fixedInterval, differ in how they treat
// clock changes.
//
// A nominal time is a wall-clock time (see the package comment) that the schedule names,
// whether or not the clock ever shows it.
type rule interface {
	// next returns the first occurrence after the given time, if there is one.
	next(after time.Time, zone *time.Location) (Occurrence, bool)
	// repeats reports whether the rule runs again when the clock shows a time for the
	// second time, as at the end of daylight saving time. Such a rule is said to run on
	// elapsed time.
	repeats() bool
}

// Layouts of [Occurrence.Key]. The key of a rule that runs on elapsed time includes the
// UTC offset, to distinguish the two passes of a repeated hour.
const (
	nominalKeyLayout = "2006-01-02T15:04"
	elapsedKeyLayout = time.RFC3339
)

// fixedHours is the rule of a cron expression that lists its hours, such as "30 2 * * *".
// It runs once per nominal time.
type fixedHours struct{ calendar }

func (fixedHours) repeats() bool { return false }

// next finds the first nominal time that the clock has not reached yet. All nominal times
// in a gap are merged into one occurrence at the end of the gap, whose key is the last of
// those times. For example, if the clock jumps from 02:00 to 03:00, "15,45 2 * * *" runs
// once at 03:00, with the key of 02:45.
func (h fixedHours) next(after time.Time, zone *time.Location) (Occurrence, bool) {
	nominal := h.firstMatchAfter(maxWallClock(after, zone))
	if nominal.IsZero() {
		return Occurrence{}, false
	}
	at := firstInstant(nominal, zone)
	nominal = h.lastMatch(nominal, wallClock(at, zone))
	return Occurrence{At: at, Key: nominal.Format(nominalKeyLayout)}, true
}

// wildcardHours is the rule of a cron expression whose hour field is * or */n. It runs
// whenever the clock shows a matching time.
type wildcardHours struct{ calendar }

func (wildcardHours) repeats() bool { return true }

// next searches each period with a constant UTC offset separately, because the wall clock
// does not jump within such a period.
func (h wildcardHours) next(after time.Time, zone *time.Location) (Occurrence, bool) {
	for from := after.In(zone); ; {
		offset, offsetEnd := offsetAt(from, zone)
		nominal := h.firstMatchAfter(wallClock(from, zone))
		if nominal.IsZero() {
			return Occurrence{}, false
		}
		at := nominal.Add(-offset).In(zone)
		if offsetEnd.IsZero() || at.Before(offsetEnd) {
			return elapsedOccurrence(at), true
		}
		// The first minute of the new offset may match too.
		if first := wallClock(offsetEnd, zone); h.firstMatchAfter(first.Add(-time.Nanosecond)).Equal(first) {
			return elapsedOccurrence(offsetEnd), true
		}
		from = offsetEnd
	}
}

// fixedInterval is the rule of "@every 90m" and the like. It runs at multiples of the
// interval since the Unix epoch, so that all agents agree on the times, also after a
// restart.
type fixedInterval struct{ interval time.Duration } // whole seconds, a minute or more

func (fixedInterval) repeats() bool { return true }

func (i fixedInterval) next(after time.Time, zone *time.Location) (Occurrence, bool) {
	interval := int64(i.interval / time.Second)
	seconds := after.Unix()
	remainder := seconds % interval
	if remainder < 0 {
		remainder += interval
	}
	return elapsedOccurrence(time.Unix(seconds-remainder+interval, 0).In(zone)), true
}

// elapsedOccurrence returns an occurrence whose key includes the UTC offset.
func elapsedOccurrence(at time.Time) Occurrence {
	return Occurrence{At: at, Key: at.Format(elapsedKeyLayout)}
}

// calendar holds the wall-clock minutes that a cron expression matches, without a zone.
type calendar struct {
	dates cron.Schedule // evaluated in UTC, where every day has all its minutes
}

// firstMatchAfter returns the first matching minute after wall, or the zero time if there
// is none.
func (c calendar) firstMatchAfter(wall time.Time) time.Time {
	// The library robfig/cron searches second by second, so start at the last second of
	// the minute.
	wall = wall.Truncate(time.Minute).Add(59 * time.Second)
	// robfig/cron gives up after five years, but around 2100, which is not a leap year,
	// there are eight years between two 29 Februarys.
	for range 3 {
		if next := c.dates.Next(wall); !next.IsZero() {
			return next
		}
		wall = wall.AddDate(4, 0, 0)
	}
	return time.Time{}
}

// lastMatch returns the last matching minute between first and end. first must itself
// match.
func (c calendar) lastMatch(first, end time.Time) time.Time {
	for first.Before(end) {
		next := c.firstMatchAfter(first)
		if next.IsZero() || next.After(end) {
			break
		}
		first = next
	}
	return first
}
