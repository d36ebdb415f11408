package bsds

import (
	"strings"
)

// charSet is a set of ASCII characters. It is faster than the equivalent functions of
// package strings, which matters for reports of 100,000 lines.
type charSet [256]bool

func newCharSet(characters string) *charSet {
	var s charSet
	for i := range len(characters) {
		s[characters[i]] = true
	}
	return &s
}

var (
	digits         = newCharSet("0123456789")
	upperHexDigits = newCharSet("0123456789ABCDEF")
	// qualifierChars may appear in a qualifier, one dot-separated part of a data set
	// name. A qualifier must not start with one of invalidQualifierStart.
	qualifierChars        = newCharSet("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@#$-")
	invalidQualifierStart = newCharSet("0123456789-")
	upperText             = newCharSet("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 -./:=")
	decorationChars       = newCharSet("-=*_. ")
	placeholderChars      = newCharSet(".?*-")
	printerControls       = newCharSet("\f\r")
	wordSeparators        = newCharSet(" ,\t")
)

// matchesAll reports whether every byte of text is in the set.
func (s *charSet) matchesAll(text string) bool {
	for i := range len(text) {
		if !s[text[i]] {
			return false
		}
	}
	return true
}

// matchesAny reports whether some byte of text is in the set.
func (s *charSet) matchesAny(text string) bool {
	for i := range len(text) {
		if s[text[i]] {
			return true
		}
	}
	return false
}

// trim removes characters in the set from both ends of text.
func (s *charSet) trim(text string) string {
	for text != "" && s[text[0]] {
		text = text[1:]
	}
	for text != "" && s[text[len(text)-1]] {
		text = text[:len(text)-1]
	}
	return text
}

// appendFields splits text at characters in the set and appends the fields to dst.
func (s *charSet) appendFields(text string, dst []string) []string {
	from := -1
	for i := range len(text) {
		switch isSeparator := s[text[i]]; {
		case isSeparator && from >= 0:
			dst = append(dst, text[from:i])
			from = -1
		case !isSeparator && from < 0:
			from = i
		}
	}
	if from >= 0 {
		dst = append(dst, text[from:])
	}
	return dst
}

// intern returns a shared copy of value, so that the result does not keep the input in
// memory.
func (p *parser) intern(value string) string {
	shared, ok := p.interned[value]
	if !ok {
		shared = strings.Clone(value)
		p.interned[shared] = shared
	}
	return shared
}

// isAddress reports whether word is a log position ([RBA] or [LRSN]) of 12 or 16
// hexadecimal digits.
func isAddress(word string) bool {
	return (len(word) == Width6.digits() || len(word) == Width8.digits()) && upperHexDigits.matchesAll(word)
}

// isDate reports whether a word is a date: 2026-01-28, or 2026.028 (year and day of the
// year).
func isDate(word string) bool { return hasShape(word, "dddd-dd-dd") || hasShape(word, "dddd.ddd") }

// isTime reports whether word is hh:mm, or hh:mm:ss with an optional fraction.
func isTime(word string) bool {
	clock, fraction, found := strings.Cut(word, ".")
	if found && (len(fraction) == 0 || len(fraction) > 6 || !digits.matchesAll(fraction)) {
		return false
	}
	if strings.IndexByte(clock, ':') == 1 { // the hour has no leading zero
		clock = "0" + clock
	}
	return hasShape(clock, "dd:dd:dd") || !found && hasShape(clock, "dd:dd")
}

// isPlaceholder reports whether word stands for an absent value.
func isPlaceholder(word string) bool {
	return placeholderChars.matchesAll(word) || word == "(NULL)" || word == "N/A"
}

// hasShape reports whether word matches shape, in which d stands for any digit.
func hasShape(word, shape string) bool {
	if len(word) != len(shape) {
		return false
	}
	for i := range len(word) {
		digit := '0' <= word[i] && word[i] <= '9'
		if shape[i] == 'd' && !digit || shape[i] != 'd' && word[i] != shape[i] {
			return false
		}
	}
	return true
}
