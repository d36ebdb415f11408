package mq

import (
	"fmt"
	"strings"
	"time"
)

// Timestamp is a local time as a system wrote it, without zone or offset. It is stored as
// if it were UTC. Timestamps of one system compare in wall-clock order, which is not
// always the order of events: a time in the hour that repeats when daylight saving time ends
// has two readings. Keep the log that either reading needs, and discard evidence or raise an
// alarm only if both call for it.
type Timestamp struct{ time.Time }

// timestampLayouts holds the local time formats of IBM i and Db2, keyed by length.
var timestampLayouts = map[int][]string{
	19: {"2006-01-02-15.04.05", "2006-01-02 15:04:05", "2006-01-02T15:04:05", "2006-01-02 15.04.05"},
	14: {"20060102150405"},
}

// ParseTimestamp parses a local time in one of these formats:
//   - Db2: 2026-05-27-13.59.00.000000, or the same with a blank and colons
//   - MQ's journal information on IBM i (AMQJRNINF): YYYYMMDDHHMMSS, with optional
//     milliseconds
//   - IBM i's journal API: CYYMMDDHHMMSS, with optional milliseconds; C is 0 for 19xx and
//     1 for 20xx
//
// Blanks, zeros and the null date (0001-01-01) yield the zero Timestamp. Anything else is
// an error, including an invalid day and hour 24.
func ParseTimestamp(text string) (Timestamp, error) {
	text = strings.TrimSpace(text)
	if strings.Trim(text, "0-:./ T") == "" {
		return Timestamp{}, nil
	}
	allDigits := strings.Trim(text, "0123456789") == ""
	switch {
	case allDigits && (len(text) == 13 || len(text) == 16) && text[0] <= '1':
		// CYYMMDDHHMMSS[mmm]: replace the century digit C with 19 or 20.
		text = [...]string{"19", "20"}[text[0]-'0'] + text[1:]
		fallthrough
	case allDigits && (len(text) == 14 || len(text) == 17): // YYYYMMDDHHMMSS[mmm]
		return parseSecondsAndFraction(text[:14], text[14:])
	case !allDigits && len(text) == 19: // 2026-05-27-13.59.00
		return parseSecondsAndFraction(text, "")
	case !allDigits && len(text) > 20 && (text[19] == '.' || text[19] == ','): // the same with a fraction
		return parseSecondsAndFraction(text[:19], text[20:])
	}
	return Timestamp{}, fmt.Errorf("%q is not a timestamp in a known format", text)
}

// parseSecondsAndFraction parses a date and time in whole seconds, such as
// "20260527135900", and adds a fraction given by its digits, such as "250".
func parseSecondsAndFraction(seconds, fraction string) (Timestamp, error) {
	if len(fraction) > 9 || strings.Trim(fraction, "0123456789") != "" {
		return Timestamp{}, fmt.Errorf("%q is not a valid fraction of a second", fraction)
	}
	for _, layout := range timestampLayouts[len(seconds)] {
		if t, err := time.Parse(layout, seconds); err == nil {
			var nanos time.Duration
			unit := 100 * time.Millisecond
			for i := range len(fraction) {
				nanos += time.Duration(fraction[i]-'0') * unit
				unit /= 10
			}
			return Timestamp{t.Add(nanos)}, nil
		}
	}
	return Timestamp{}, fmt.Errorf("%q is not a timestamp in a known format", seconds)
}

// LocalTimestamp returns the wall-clock time of t in its own location.
func LocalTimestamp(t time.Time) Timestamp {
	if t.IsZero() {
		return Timestamp{}
	}
	_, offset := t.Zone()
	return Timestamp{t.UTC().Add(time.Duration(offset) * time.Second)}
}

// WholeSeconds drops the fraction of a second. Use it for comparisons with the time at
// which a journal receiver was attached, which has no fraction.
func (t Timestamp) WholeSeconds() Timestamp { return Timestamp{t.Truncate(time.Second)} }

// String formats the timestamp for display, with milliseconds if it has a fraction.
func (t Timestamp) String() string {
	if t.IsZero() {
		return ""
	}
	if t.Nanosecond() != 0 {
		return t.Format("2006-01-02 15:04:05.000")
	}
	return t.Format("2006-01-02 15:04:05")
}

// TimestampOrZero is like [ParseTimestamp] but returns the zero Timestamp for invalid
// text.
func TimestampOrZero(text string) Timestamp {
	s, _ := ParseTimestamp(text)
	return s
}

// Bounds returns the earliest and latest instant that t can denote in zone. They differ
// during the hour that repeats when clocks are set back. If zone is nil, both are t
// itself.
func (t Timestamp) Bounds(zone *time.Location) (earliest, latest time.Time) {
	if zone == nil {
		return t.Time, t.Time
	}
	y, m, d := t.Date()
	local := time.Date(y, m, d, t.Hour(), t.Minute(), t.WholeSeconds().Time.Second(), t.Nanosecond(), zone)
	earliest, latest = local, local
	// Try the zone's offsets of the previous and the next day, in case the offset changes
	// near t.
	for _, shift := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := local.Add(shift).Zone()
		other := t.Time.Add(-time.Duration(offset) * time.Second)
		if LocalTimestamp(other.In(zone)).Equal(t.Time) {
			earliest, latest = minTime(earliest, other), maxTime(latest, other)
		}
	}
	return earliest, latest
}

// PastBounds is like [Timestamp.Bounds] for the time of a past event, in the zone of now. It drops
// a second reading that is still to come. Both results are zero if t or now is.
func (t Timestamp) PastBounds(now time.Time) (earliest, latest time.Time) {
	const collectionTime = 5 * time.Minute // the event may have happened while the data was collected
	if t.IsZero() || now.IsZero() {
		return time.Time{}, time.Time{}
	}
	earliest, latest = t.Bounds(now.Location())
	if latest.Sub(now) > collectionTime {
		latest = earliest
	}
	return earliest.In(now.Location()), latest.In(now.Location())
}

// IsAfter reports whether t is after other by every reading of the two in zone, which may be nil.
func (t Timestamp) IsAfter(other Timestamp, zone *time.Location) bool {
	earliest, _ := t.Bounds(zone)
	_, otherLatest := other.Bounds(zone)
	return !t.IsZero() && (other.IsZero() || earliest.After(otherLatest))
}

// MayBeAfter reports whether t is after other by some reading of the two in zone, which may be nil.
func (t Timestamp) MayBeAfter(other Timestamp, zone *time.Location) bool {
	_, latest := t.Bounds(zone)
	otherEarliest, _ := other.Bounds(zone)
	return !t.IsZero() && (other.IsZero() || latest.After(otherEarliest))
}

func minTime(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func maxTime(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// UnixOrZero returns the timestamp in Unix seconds, or 0 for the zero Timestamp.
func (t Timestamp) UnixOrZero() int64 {
	if t.IsZero() {
		return 0
	}
	return t.Unix()
}
