package errlog

import (
	"strings"
	"time"
)

// The date in a text record is in the writer's locale, for example 12/29/2018 11:31:51
// PM, 29.12.2018 23:31:51 or 2018年12月29日 23時31分51秒. It always has six
// numbers, but a single date may not reveal their order.

// dateOrder is the order of day, month and year.
type dateOrder uint8

const (
	dayFirst dateOrder = iota
	monthFirst
	yearFirst
	numDateOrders
)

// dateCandidates holds the time that a date means in each order, or zero if it is invalid
// in that order.
type dateCandidates [numDateOrders]time.Time

// unique returns the time and [Local] if all valid candidates agree. Otherwise it returns
// the zero time and [Ambiguous], or [NoClock] if no candidate is valid.
func (d dateCandidates) unique() (time.Time, Clock) {
	var found time.Time
	for _, at := range d {
		switch {
		case at.IsZero():
		case found.IsZero():
			found = at
		case !found.Equal(at):
			return time.Time{}, Ambiguous
		}
	}
	if found.IsZero() {
		return found, NoClock
	}
	return found, Local
}

// parseDate parses the date of a text record in every order.
func parseDate(text string) dateCandidates {
	var d dateCandidates
	numbers, gaps, found := splitDate(text)
	if !found {
		return d
	}
	var values [6]int
	for i, number := range numbers {
		if len(number) > 2 && (len(number) != 4 || i != 0 && i != 2) {
			return d
		}
		for _, c := range []byte(number) {
			values[i] = values[i]*10 + int(c-'0')
		}
	}
	// gaps[3] precedes the hour and gaps[6] follows the seconds; either may hold AM or
	// PM.
	hour, found := hour24(values[3], gaps[3]+" "+gaps[6])
	if !found {
		return d
	}
	validTime := func(year, month, day int) time.Time {
		if year < 100 {
			year += 2000
		}
		t := time.Date(year, time.Month(month), day, hour, values[4], values[5], 0, time.UTC)
		// MQ was first released in 1993. Years outside this range belong to another
		// calendar.
		if t.Day() != day || int(t.Month()) != month || values[4] > 59 || values[5] > 60 || year < 1993 || year > 2100 {
			return time.Time{}
		}
		return t
	}
	if len(numbers[0]) == 4 {
		d[yearFirst] = validTime(values[0], values[1], values[2])
		return d
	}
	d[dayFirst] = validTime(values[2], values[1], values[0])
	if strings.TrimSpace(gaps[1]) == "." {
		return d // no locale puts the month first and separates with periods
	}
	d[monthFirst] = validTime(values[2], values[0], values[1])
	if d == (dateCandidates{}) && len(numbers[2]) != 4 {
		d[yearFirst] = validTime(values[0], values[1], values[2]) // try a leading two-digit year only if no other order is valid
	}
	return d
}

// splitDate splits text into six numbers and the text around them. gaps[i] is the text
// before numbers[i], and gaps[6] is the text after the last number.
func splitDate(text string) (numbers [6]string, gaps [7]string, found bool) {
	for i := range numbers {
		start := 0
		for start < len(text) && !isDigit(text[start]) {
			start++
		}
		end := start
		for end < len(text) && isDigit(text[end]) {
			end++
		}
		if start == end {
			return numbers, gaps, false
		}
		gaps[i], numbers[i], text = text[:start], text[start:end], text[end:]
	}
	gaps[6] = text
	return numbers, gaps, strings.IndexFunc(text, func(c rune) bool { return c >= '0' && c <= '9' }) < 0
}

// These are the words that may surround the time of day. Fillers are punctuation and the
// Chinese, Japanese and Korean words for day, hour, minute and second. A time with any
// word other than a filler, AM or PM is rejected if its hour is between 1 and 12.
var (
	fillerRemover = strings.NewReplacer("日", "", "일", "", "号", "", "時", "", "时", "", "시", "", "分", "", "분", "", "秒", "", "초", "",
		".", "", ":", "", ",", "", "-", "", "\u00a0", "", "\u202f", "", " ", "", "\t", "")
	amWords = []string{"am", "上午", "午前", "오전"}
	pmWords = []string{"pm", "下午", "午後", "오후"}
)

// hour24 converts an hour to the 24-hour clock, using the words around the time.
func hour24(hour int, words string) (int, bool) {
	words = strings.ToLower(fillerRemover.Replace(words))
	switch {
	case hour > 23:
		return 0, false
	case words == "", hour == 0, hour > 12:
		return hour, true
	}
	for _, word := range amWords {
		if strings.HasPrefix(words, word) {
			return hour % 12, true
		}
	}
	for _, word := range pmWords {
		if strings.HasPrefix(words, word) {
			return hour%12 + 12, true
		}
	}
	return 0, false
}

// trailingDate returns the start of the date that text ends with, allowing for trailing
// blanks and AM or PM. If it finds a time but no numeric date (the month is spelled out),
// it returns 0.
func trailingDate(text []byte) (at int, found bool) {
	i := len(text)
	// Walk backwards over the six numbers. The last three are the time. The text between
	// two numbers is at most 24 bytes long.
	for n := range 6 {
		gap := i
		for i > 0 && !isDigit(text[i-1]) {
			i--
		}
		end := i
		for i > 0 && isDigit(text[i-1]) {
			i--
		}
		if i == end || gap-end > 24 || n > 0 && gap == end {
			return 0, n >= 3
		}
		if n < 3 && end-i > 2 {
			return 0, false
		}
	}
	return i, true
}
