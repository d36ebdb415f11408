package zos

import (
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
)

// parseNumber parses an integer, ignoring commas and a trailing percent sign. Like the
// other parsers in this file, it returns the zero value (unknown) for invalid input.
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
	if number.Value < 0 || number.Value > 1<<40 {
		return Number{}
	}
	number.Value *= unit
	return number
}

func parsePosition(text string) Position {
	position, err := bsds.ParseRBA(text)
	if err != nil {
		return Position{}
	}
	return position
}

func parseLRSN(text string) bsds.LRSN {
	lrsn, err := bsds.ParseLRSN(text)
	if err != nil {
		return bsds.LRSN{}
	}
	return lrsn
}

// parseDateTime parses a date and a time in MQ's format: "2005-06-01" and "15.56.15".
func parseDateTime(day, clock string) mq.Timestamp {
	day, clock = strings.TrimSpace(day), strings.TrimSpace(clock)
	if day == "" || clock == "" {
		return mq.Timestamp{}
	}
	stamp, err := mq.ParseTimestamp(day + " " + clock)
	if err != nil {
		return mq.Timestamp{}
	}
	return stamp
}

// Time converts a local time stamp of the group to a point in time. It returns zero
// if the stamp or the group's clock is unknown.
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
