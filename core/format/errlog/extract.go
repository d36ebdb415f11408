package errlog

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const extentLength = len("S0000104.LOG")

// Extent returns the extent named in the record's text or inserts. It returns an error,
// rather than guess, if there is none or more than one. A name split across two lines is
// not recognized.
//
// The text may be in any language, so the name is recognized by its form, such as
// S0000104.LOG, and not by the words around it.
func (r Record) Extent() (string, error) {
	names := appendExtents(nil, r.Text)
	for _, insert := range r.Comment {
		names = appendExtents(names, insert)
	}
	switch len(names) {
	case 0:
		return "", fmt.Errorf("%s names no extent", r.ID)
	case 1:
		return names[0], nil
	}
	return "", fmt.Errorf("%s is ambiguous: it names %s", r.ID, strings.Join(names, " and "))
}

// appendExtents appends the extent names in text, such as S0000104.LOG, that are not yet
// in names. Names such as R0000104.LOG are ignored, because those extents are empty and
// waiting to be reused.
func appendExtents(names []string, text string) []string {
	for i := 0; i+extentLength <= len(text); i++ {
		// OR with 0x20 converts a letter to lower case.
		if text[i]|0x20 != 's' {
			continue
		}
		name := text[i : i+extentLength]
		if !isExtentName(name) || !isWholeWord(text, i, extentLength) {
			continue
		}
		name = strings.ToUpper(name)
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// isExtentName reports whether the first letter of name is followed by seven digits and
// ".LOG". The caller has checked that letter and the length.
func isExtentName(name string) bool {
	for _, c := range []byte(name[1:8]) {
		if !isDigit(c) {
			return false
		}
	}
	return strings.EqualFold(name[8:], ".LOG")
}

// isNameByte reports whether c can be part of a queue manager name.
func isNameByte(c byte) bool { return isLetter(c) || isDigit(c) || strings.IndexByte("._/%", c) >= 0 }

// isWholeWord reports whether text[at:at+n] is a complete name rather than part of a
// longer one. A period may be part of a name or end a sentence: QM1 is a whole word in
// "for QM1. Next", but not in "QM1.TEST".
func isWholeWord(text string, at, n int) bool {
	if at > 0 && isNameByte(text[at-1]) {
		// The preceding byte looks like part of a name. Ignore it if it may be the second
		// byte of a double-byte character, as in Shift JIS: the byte before it is not
		// ASCII, and the text is not UTF-8.
		if at < 2 || text[at-2] < 0x80 || utf8.ValidString(text) {
			return false
		}
	}
	rest := text[at+n:]
	switch {
	case rest == "" || !isNameByte(rest[0]):
		return true
	case rest[0] != '.':
		return false
	}
	return len(rest) == 1 || !isNameByte(rest[1])
}

func containsWord(text, name string) bool {
	for at := 0; name != ""; {
		n := strings.Index(text[at:], name)
		if n < 0 {
			return false
		}
		if isWholeWord(text, at+n, len(name)) {
			return true
		}
		at += n + 1
	}
	return false
}

// owner tells whether a record belongs to a given queue manager (ownerSelf) or to a
// different one (ownerOther).
type owner uint8

const (
	ownerUnknown owner = iota
	ownerSelf
	ownerOther
)

// owner determines whether the record belongs to queueManager. If the record has no queue
// manager field, the inserts and text are searched for the name.
func (r *Record) owner(queueManager string) owner {
	switch {
	case r.QueueManager == queueManager:
		return ownerSelf
	case r.QueueManager != "":
		return ownerOther
	case slices.Contains(r.Comment[:], queueManager), containsWord(r.Text, queueManager):
		return ownerSelf
	}
	return ownerUnknown
}

// BelongsTo reports whether the record's queue manager field is queueManager or, if it
// has none, its message names queueManager.
func (r Record) BelongsTo(queueManager string) bool { return r.owner(queueManager) == ownerSelf }

var numberPattern = lazyregexp.New(`\d+`)

// statistics parses the numbers of created, reused and deleted extents from AMQ7490. They
// are in this order in every language that has been checked.
func (r Record) statistics() (numbers [3]int64, found bool) {
	_, text, _ := strings.Cut(r.Text, ":") // skip the message ID, which contains digits
	digits := numberPattern.FindAllString(text, -1)
	if len(digits) != len(numbers) {
		return numbers, false
	}
	for i, number := range digits {
		n, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return numbers, false
		}
		numbers[i] = n
	}
	return numbers, true
}

// percentPattern matches a percentage such as "85%", "85.5%" or "85,5 %". The blank may
// be a no-break space.
var percentPattern = lazyregexp.New(`(\d+(?:[.,]\d+)?)[ \x{a0}]?%`)

// percent parses the file system usage in AMQ5782: from its insert, or else from the last
// percentage in the text, because the path may contain a percent sign.
func (r Record) percent() (float64, bool) {
	number := r.Arith[0]
	if found := percentPattern.FindAllStringSubmatch(r.Text, -1); number == "" && found != nil {
		number = found[len(found)-1][1]
	}
	n, err := strconv.ParseFloat(strings.Replace(number, ",", ".", 1), 64)
	return n, err == nil && n >= 0 && n <= 100
}

// quotedPath returns the first text in single quotes.
func quotedPath(text string) (string, bool) {
	_, rest, found := strings.Cut(text, "'")
	path, _, closed := strings.Cut(rest, "'")
	return path, found && closed
}
