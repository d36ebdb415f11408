package errlog

import (
	"strings"
	"time"
)

// maxDateSeparators limits the number of date formats tracked per series.
const maxDateSeparators = 16

// maxZoneOffset is slightly more than the largest time zone offset.
const maxZoneOffset = 15 * time.Hour

// learnDateOrder rules out the orders in which the record's local date is invalid, or
// too far from the record's UTC time if it has one.
//
// The order of day, month and year in a local date depends on the locale, so 01/02/2018
// can be in January or February. The order is inferred from the other records of the same
// [series]: 25/02/2018, for example, rules out month first. Dates with different
// separators ("/", ".", "-") come from different locales, so each separator is tracked on
// its own.
func (ser *series) learnDateOrder(r Record) {
	dateOnly, _, _ := strings.Cut(r.Date, " ") // without the time of day
	if r.Date == "" || dateOnly == ser.lastDate {
		return
	}
	ser.lastDate = dateOnly
	candidates := parseDate(r.Date)
	if candidates == (dateCandidates{}) {
		return
	}
	separator := dateSeparator(r.Date)
	excluded, known := ser.excludedOrders[separator]
	if !known && len(ser.excludedOrders) == maxDateSeparators {
		return
	}
	for order, at := range candidates {
		isInvalid := at.IsZero()
		contradictsUTC := r.Clock == UTC && at.Sub(r.Time).Abs() > maxZoneOffset
		excluded[order] = excluded[order] || isInvalid || contradictsUTC
	}
	ser.excludedOrders[separator] = excluded
}

// dateSeparator returns the text between the first two numbers of a date.
func dateSeparator(date string) string {
	_, gaps, _ := splitDate(date)
	return gaps[1]
}

// resolveLocalDate parses a local date in the orders that the series has not ruled out.
// The second result says what kind of time the first is: [Local] if those orders agree
// on one time, [Ambiguous] if they do not, and [NoClock] if the text is not a date.
func (ser *series) resolveLocalDate(date string) (time.Time, Clock) {
	candidates := parseDate(date)
	for order, excluded := range ser.excludedOrders[dateSeparator(date)] {
		if excluded {
			candidates[order] = time.Time{}
		}
	}
	at, clock := candidates.unique()
	if clock == NoClock && parseDate(date) != (dateCandidates{}) {
		clock = Ambiguous // every order was ruled out, so the locale must have changed
	}
	return at, clock
}
