package errlog

import (
	"strings"
	"time"
)

// The date in a text record is formatted for the locale of the process that wrote it, for
// example 12/29/2018 11:31:51 PM, 29.12.2018 23:31:51 or 2018年12月29日
// 23時31分51秒. It always has six numbers, but a single date may not reveal their
// order: 01/02/2018 is either 1 February or 2 January.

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

// unique returns the time if all valid candidates agree, along with [Local], which means
// a local time without a zone. Otherwise it returns the zero time and [Ambiguous], or
// [NoClock] if no candidate is valid.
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

// parseDate parses the date of a text record in every plausible order. The first three
// numbers are the date; the others are the hour, minute and second.
func parseDate(text string) dateCandidates {
	var d dateCandidates
	numbers, separators, found := splitDate(text)
	if !found {
		return d
	}
	var values [6]int
	for i, number := range numbers {
		// Only a year has more than two digits. It then has four, and is the first or
		// third number.
		if len(number) > 2 && (len(number) != 4 || i != 0 && i != 2) {
			return d
		}
		for _, c := range []byte(number) {
			values[i] = values[i]*10 + int(c-'0')
		}
	}
	// separators[3] precedes the hour and separators[6] follows the seconds; either may
	// hold AM or PM.
	hour, found := hour24(values[3], separators[3]+" "+separators[6])
	if !found {
		return d
	}
	validTime := func(year, month, day int) time.Time {
		if year < 100 {
			year += 2000
		}
		t := time.Date(year, time.Month(month), day, hour, values[4], values[5], 0, time.UTC)
		// time.Date normalizes invalid dates, so 30 February comes back with another day
		// and month. MQ was first released in 1993; years before that or after 2100
		// belong to another calendar.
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
	if strings.TrimSpace(separators[1]) == "." {
		return d // no locale puts the month first and separates with periods
	}
	d[monthFirst] = validTime(values[2], values[0], values[1])
	if d == (dateCandidates{}) && len(numbers[2]) != 4 {
		d[yearFirst] = validTime(values[0], values[1], values[2]) // try a leading two-digit year only if no other order is valid
	}
	return d
}

// splitDate splits text into six numbers and the text around them. separators[i] is the
// text before numbers[i], and separators[6] is the text after the last number. found is
// false unless text has exactly six numbers.
func splitDate(text string) (numbers [6]string, separators [7]string, found bool) {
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
			return numbers, separators, false
		}
		separators[i] = text[:start]
		numbers[i] = text[start:end]
		text = text[end:]
	}
	separators[6] = text
	return numbers, separators, strings.IndexFunc(text, func(c rune) bool { return c >= '0' && c <= '9' }) < 0
}

// These are the words that may surround the time of day. Fillers carry no information:
// they are punctuation and the Chinese, Japanese and Korean words for day, hour, minute
// and second.
var (
	fillerRemover = strings.NewReplacer("日", "", "일", "", "号", "", "時", "", "时", "", "시", "", "分", "", "분", "", "秒", "", "초", "",
		".", "", ":", "", ",", "", "-", "", "\u00a0", "", "\u202f", "", " ", "", "\t", "")
	amWords = []string{"am", "上午", "午前", "오전"}
	pmWords = []string{"pm", "下午", "午後", "오후"}
)

// hour24 converts an hour to the 24-hour clock, using the words around the time. It
// returns false if the hour is invalid, or if it is between 1 and 12 and has an unknown
// word, which might mean PM.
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

// trailingDate returns the offset of the date and time at the end of text. Other text,
// such as blanks and AM or PM, may follow them. If text ends with a time but no numeric
// date precedes it (the month is spelled out), the result is 0 and true.
func trailingDate(text []byte) (at int, found bool) {
	const (
		timeNumbers        = 3  // hour, minute and second
		maxSeparatorLength = 24 // in bytes
	)
	i := len(text)
	// Walk backwards over the six numbers, starting with the seconds. Each round skips a
	// separator and then the number before it.
	for n := range 6 {
		separatorEnd := i
		for i > 0 && !isDigit(text[i-1]) {
			i--
		}
		numberEnd := i
		for i > 0 && isDigit(text[i-1]) {
			i--
		}
		// Stop if there is no number, or if its separator is too long or missing.
		if i == numberEnd || separatorEnd-numberEnd > maxSeparatorLength || n > 0 && separatorEnd == numberEnd {
			return 0, n >= timeNumbers
		}
		if n < timeNumbers && numberEnd-i > 2 { // each part of a time has at most two digits
			return 0, false
		}
	}
	return i, true
}
