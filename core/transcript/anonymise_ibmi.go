package transcript

import (
	"bytes"
	"errors"
	"strings"
	"unicode"

	"golang.org/x/text/encoding/charmap"
)

// AMQJRNINF is the user space (an IBM i storage object) in which a queue manager records
// the oldest journal receiver that it needs. It has three fixed-width fields: the
// receiver name (10 characters), its library (10) and a time (17).
const (
	libraryOffset = 10
	timeOffset    = 20
	userSpaceSize = 37
)

// rewriteReceiverField rewrites the blank-padded receiver field of AMQJRNINF. The
// receiver name and the padding are kept, unless the receiver name contains a name that
// is being anonymised; that part is replaced by its pseudonym.
func (s *anonymiser) rewriteReceiverField(field string) string {
	name := strings.TrimRight(field, " ")
	return s.rewriteSegment(name) + field[len(name):]
}

// rewriteUserSpace anonymises the contents of AMQJRNINF, which are in EBCDIC or, in a
// hand-written transcript, ASCII. The library is replaced by its pseudonym, and the
// receiver and time are kept. Any data after the three fields is zeroed or, if it is
// text, masked (see [mask]).
func (s *anonymiser) rewriteUserSpace(body []byte) ([]byte, error) {
	if len(body) < userSpaceSize {
		return nil, errors.New("shorter than the 37 characters of AMQJRNINF, so the library in it cannot be found")
	}
	out := bytes.Clone(body)
	decode := func(b byte) byte { return b }
	encode := func(b byte) byte { return b }
	if isEBCDIC(body[timeOffset:userSpaceSize]) || isEBCDIC(body[:libraryOffset]) {
		decode = fromEBCDIC
		encode = toEBCDIC
	}
	for _, field := range []struct {
		from, to int
		rewrite  func(string) string
	}{
		{0, libraryOffset, s.rewriteReceiverField},
		{libraryOffset, timeOffset, s.rewriteName},
		{timeOffset, userSpaceSize, maskLetters},
	} {
		text := make([]byte, field.to-field.from)
		for i := range text {
			text[i] = decode(body[field.from+i])
			if text[i] < ' ' || text[i] > '~' {
				return nil, errors.New("a name in it is not readable")
			}
		}
		renamed := field.rewrite(string(text))
		if len(renamed) != len(text) {
			return nil, errors.New("a name in it is not readable")
		}
		for i := range text {
			out[field.from+i] = encode(renamed[i])
		}
	}
	switch trailer := out[userSpaceSize:]; {
	case isPlainText(body):
		copy(trailer, mask(string(trailer)))
	case len(bytes.Trim(trailer, "\r\n")) > 0:
		clear(trailer)
	}
	return out, nil
}

// maskLetters replaces each letter with X. It is applied to the time field, which should
// hold only digits: letters there may be the end of a name that was too long for the
// preceding field, and must not be revealed.
func maskLetters(field string) string {
	return strings.Map(func(r rune) rune {
		if isLetter(r) {
			return 'X'
		}
		return r
	}, field)
}

// isEBCDIC reports whether field is EBCDIC: it has a byte above 0x7f or consists of
// EBCDIC asterisks (0x5c).
func isEBCDIC(field []byte) bool {
	for _, b := range field {
		if b >= 0x80 || b == 0x5c && bytes.Count(field, []byte{0x5c}) == len(field) {
			return true
		}
	}
	return false
}

// toEBCDIC converts an ASCII character to EBCDIC code page 37. Of the characters in
// names, only $, # and @ differ between EBCDIC code pages.
func toEBCDIC(b byte) byte {
	code, _ := charmap.CodePage037.EncodeRune(rune(b)) // pseudonyms are always encodable
	return code
}

// fromEBCDIC converts a character from EBCDIC code page 37. It returns 0 for a non-ASCII
// character.
func fromEBCDIC(b byte) byte {
	if r := charmap.CodePage037.DecodeByte(b); r <= unicode.MaxASCII {
		return byte(r)
	}
	return 0
}
