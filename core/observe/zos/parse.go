package zos

import (
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
)

// parseNumber parses an integer, ignoring commas and a trailing percent sign. Like the
// other value parsers, it returns the zero value (unknown) for invalid input.
func parseNumber(text string) Number {
	text = strings.TrimSuffix(strings.TrimSpace(text), "%")
	value, err := strconv.ParseInt(strings.ReplaceAll(text, ",", ""), 10, 64)
	if err != nil {
		return Number{}
	}
	return KnownNumber(value)
}

// parseBytes parses a size such as the "256K" of DSBLOCK(256K).
func parseBytes(text string) Number {
	text = strings.ToUpper(strings.TrimSpace(text))
	unit := int64(1)
	switch {
	case strings.HasSuffix(text, "K"):
		unit = 1 << 10
	case strings.HasSuffix(text, "M"):
		unit = 1 << 20
	}
	number := parseNumber(strings.TrimRight(text, "KM"))
	// Reject implausibly large numbers, which could overflow when multiplied by the unit.
	if number.Value < 0 || number.Value > 1<<40 {
		return Number{}
	}
	number.Value *= unit
	return number
}

// parsePosition parses an RBA (relative byte address), a position in a member's log.
func parsePosition(text string) Position {
	position, err := bsds.ParseRBA(text)
	if err != nil {
		return Position{}
	}
	return position
}

// parseLRSN parses a log record sequence number, which orders the log records of all
// members by time.
func parseLRSN(text string) bsds.LRSN {
	lrsn, err := bsds.ParseLRSN(text)
	if err != nil {
		return bsds.LRSN{}
	}
	return lrsn
}

// parseDateTime parses a date and a time in MQ's format: "2005-06-01" and "15.56.15".
func parseDateTime(date, timeOfDay string) mq.Timestamp {
	date = strings.TrimSpace(date)
	timeOfDay = strings.TrimSpace(timeOfDay)
	if date == "" || timeOfDay == "" {
		return mq.Timestamp{}
	}
	if len(timeOfDay) == len("1.56.15") {
		timeOfDay = "0" + timeOfDay
	}
	stamp, err := mq.ParseTimestamp(date + " " + timeOfDay)
	if err != nil {
		return mq.Timestamp{}
	}
	return stamp
}

// Time converts a time stamp without a zone, as MQ prints it, to a point in time in the
// group's time zone. It returns zero if the time stamp or the group's clock is unknown.
func (g *Group) Time(s mq.Timestamp) time.Time {
	if g.Observed.IsZero() {
		return time.Time{}
	}
	return StampTime(s, g.Observed.Location())
}

// StampTime converts a local time stamp to a point in time, to the second. In the hour
// that repeats when daylight saving time ends it returns the earlier time, so a backup
// never appears newer than it is.
func StampTime(stamp mq.Timestamp, zone *time.Location) time.Time {
	if stamp.IsZero() {
		return time.Time{}
	}
	stamp = stamp.WholeSeconds()
	y, m, d := stamp.Date()
	at := time.Date(y, m, d, stamp.Hour(), stamp.Minute(), stamp.Time.Second(), 0, zone)
	// Try the UTC offsets of the previous and the next day. If one of them gives the same
	// local time at an earlier moment, the hour is repeated.
	for _, shift := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		_, offset := at.Add(shift).Zone()
		candidate := stamp.Add(-time.Duration(offset) * time.Second).In(zone)
		if mq.LocalTimestamp(candidate).Equal(stamp.Time) && candidate.Before(at) {
			at = candidate
		}
	}
	return at
}
