package bsds

import "strings"

// The functions of this file look at single characters: a print may have a hundred
// thousand lines, and each of their words is told by its shape.

// set is a set of characters of ASCII.
type set [256]bool

func setOf(characters string) *set {
	var s set
	for i := range len(characters) {
		s[characters[i]] = true
	}
	return &s
}

var (
	digits     = setOf("0123456789")
	hexDigits  = setOf("0123456789ABCDEF")
	anyHex     = setOf("0123456789ABCDEFabcdef")
	nameSigns  = setOf("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@#$-")
	notFirst   = setOf("0123456789-")
	ornaments  = setOf("-=*_. ")
	blankSigns = setOf(".?*-")
	printer    = setOf("\f\r")
	apart      = setOf(" ,\t")
)

// only tells whether all of a text is in the set.
func (s *set) only(text string) bool {
	for i := range len(text) {
		if !s[text[i]] {
			return false
		}
	}
	return true
}

// any tells whether some of a text is in the set.
func (s *set) any(text string) bool {
	for i := range len(text) {
		if s[text[i]] {
			return true
		}
	}
	return false
}

// trim cuts what is in the set off both ends.
func (s *set) trim(text string) string {
	for text != "" && s[text[0]] {
		text = text[1:]
	}
	for text != "" && s[text[len(text)-1]] {
		text = text[:len(text)-1]
	}
	return text
}

// parts gives what stands between the characters of the set, in the room that it
// is given.
func (s *set) parts(text string, room []string) []string {
	from := -1
	for i := range len(text) {
		switch between := s[text[i]]; {
		case between && from >= 0:
			room = append(room, text[from:i])
			from = -1
		case !between && from < 0:
			from = i
		}
	}
	if from >= 0 {
		room = append(room, text[from:])
	}
	return room
}

// kept gives a value without the text around it, which need not be kept for its
// sake. Most come again and again.
func (r *reader) kept(value string) string {
	known, ok := r.values[value]
	if !ok {
		known = strings.Clone(value)
		r.values[known] = known
	}
	return known
}
