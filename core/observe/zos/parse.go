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

// Bounds returns the earliest and the latest instant at which the group can have printed a local
// time, to the second. Both are zero if that time or the group's clock is unknown.
func (g *Group) Bounds(s mq.Timestamp) (earliest, latest time.Time) {
	return s.WholeSeconds().PastBounds(g.Observed)
}

// Zone returns the group's time zone, or else the UTC offset of its clock.
func (g *Group) Zone() *time.Location { return g.Observed.Location() }
