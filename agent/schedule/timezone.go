package schedule

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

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
		// For years covered by a recurring rule, ZoneBounds ends the period 365 days into
		// the year (seen with Go 1.26). On the last day of a leap year, that end is in
		// the past, and callers would loop forever. No rule changes the clock on that
		// day, so use the end of the day.
		until = t.UTC().Truncate(24 * time.Hour).Add(24 * time.Hour).In(zone)
	}
	return time.Duration(seconds) * time.Second, until
}

// wallClock returns the wall-clock time in zone at t.
func wallClock(t time.Time, zone *time.Location) time.Time {
	_, seconds := t.In(zone).Zone()
	return t.UTC().Add(time.Duration(seconds) * time.Second)
}

// firstInstant returns the first instant at which the clock in zone shows wall or a later
// time. For a skipped time that is the end of the gap, and for a repeated time it is the
// first pass. time.Date guarantees neither.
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
// second pass of a repeated hour, the result is later than the wall-clock time at t.
func maxWallClock(t time.Time, zone *time.Location) time.Time {
	latest := wallClock(t, zone)
	for at := t.In(zone); ; {
		start, _ := at.ZoneBounds()
		if start.IsZero() || t.Sub(start) > maxOffsetChange {
			return latest
		}
		at = start.Add(-time.Nanosecond) // the last instant before that clock change
		if shown := wallClock(at, zone); shown.After(latest) {
			latest = shown
		}
	}
}

// dstLookahead is how far ahead clock changes are searched for. A zone with daylight
// saving time has one within a little over a year.
const dstLookahead = 400 * 24 * time.Hour

// Warnings joins the texts of [Schedule.Warning] and [Schedule.ClockChangeWarning]. It
// returns "" if both are empty.
func (s Schedule) Warnings(from time.Time) string {
	texts := []string{s.Warning(), s.ClockChangeWarning(from)}
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), "; ")
}

// ClockChangeWarning describes the scheduled times that a clock change skips or repeats
// within about a year after the time "from". A skipped time runs as soon as the clock has
// jumped, and a repeated time runs the first time only. It returns "" if there are none,
// or if the schedule has no fixed hours: "30 2 * * *" has fixed hours, but "30 * * * *"
// does not.
func (s Schedule) ClockChangeWarning(from time.Time) string {
	var parts []string
	for _, change := range s.clockChanges(from) {
		occurrence, ok := s.Next(change.Add(-day - time.Nanosecond))
		for ; ok && !occurrence.At.After(change.Add(day)); occurrence, ok = s.Next(occurrence.At) {
			if part := s.describeClockChange(occurrence); part != "" {
				parts = append(parts, part)
				break
			}
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf("the scheduled time falls in a clock change in %s; the task still runs once: %s", s.zone, strings.Join(parts, "; "))
}

// day is longer than any clock change.
const day = 24 * time.Hour

// clockChanges returns the times within dstLookahead at which the clock of the schedule's
// zone changes. It returns nil unless the schedule has fixed hours.
func (s Schedule) clockChanges(from time.Time) []time.Time {
	if s.rule == nil || s.rule.repeats() {
		return nil
	}
	var list []time.Time
	for at := from.In(s.zone); ; {
		_, end := offsetAt(at, s.zone)
		if end.IsZero() || end.After(from.Add(dstLookahead)) {
			return list
		}
		list = append(list, end)
		at = end
	}
}

// describeClockChange describes how a clock change affects an occurrence, or returns "".
func (s Schedule) describeClockChange(occurrence Occurrence) string {
	// The key is the scheduled wall-clock time. It differs from the time shown if the
	// clock skipped it.
	if shown := occurrence.At.Format(nominalKeyLayout); shown != occurrence.Key {
		return fmt.Sprintf("%s does not exist, runs at %s", occurrence.Key, occurrence.At.Format("15:04 MST"))
	}
	_, end := occurrence.At.ZoneBounds()
	if end.IsZero() || end.Sub(occurrence.At) > day {
		return ""
	}
	// Check whether the same wall-clock time occurs again after the change.
	_, offsetBefore := occurrence.At.Zone()
	_, offsetAfter := end.Zone()
	repeated := occurrence.At.Add(time.Duration(offsetBefore-offsetAfter) * time.Second)
	if offsetBefore > offsetAfter && !repeated.Before(end) {
		return fmt.Sprintf("%s occurs twice, runs the first time (%s)", occurrence.Key, occurrence.At.Format("MST"))
	}
	return ""
}
