package mqsc

import (
	"strings"
	"unicode/utf8"
)

// maxIDPrefix is the number of characters allowed before a message ID. They may hold a
// time, a job ID or a reply number.
const maxIDPrefix = 64

// findMessageID returns the start and end of the message ID in a line. The ID may follow
// a time, job ID or reply number, but not prose (see [hasProse]). Both kinds of ID,
// AMQ... and CSQ..., have a Q as their third letter.
//
// Like the other functions that classify lines, it avoids regular expressions because
// responses are long; scan_test.go compares them with the equivalent expressions.
func findMessageID(line string) (from, to int, found bool) {
	for at := 2; at < len(line); at++ {
		if line[at] != 'Q' {
			continue
		}
		from = at - len("CS")
		if from > 0 && isWordByte(line[from-1]) {
			continue
		}
		to = endOfID(line, from)
		if to > 0 {
			return from, to, canPrecedeID(line[:from])
		}
	}
	return 0, 0, false
}

// endOfID returns the end of the message ID that starts at from, or 0 if there is none.
// An ID looks like AMQ8409, AMQ8409I or CSQM201I and is followed by a colon, a blank or
// the end of the line.
func endOfID(line string, from int) int {
	text := line[from:]
	if len(text) < len("AMQ8409") {
		return 0
	}
	var end int
	switch {
	case text[:3] == "AMQ" && areDigits(text[3:7]):
		end = 7
		if len(text) > end && isUpper(text[end]) && isIDEnd(text, end+1) {
			end++
		}
	case text[:3] == "CSQ" && len(text) >= len("CSQM201I") && isUpperOrDigit(text[3]) && areDigits(text[4:7]) && isUpper(text[7]):
		end = 8
	default:
		return 0
	}
	if !isIDEnd(text, end) {
		return 0
	}
	return from + end
}

func isIDEnd(text string, at int) bool {
	return at == len(text) || text[at] == ':' || isBlank(text[at])
}

func canPrecedeID(text string) bool {
	return !hasProse(text) && (len(text) <= maxIDPrefix || utf8.RuneCountInString(text) <= maxIDPrefix)
}

// hasProse reports whether text looks like part of a sentence: it has lower-case letters,
// parentheses or quotes.
func hasProse(text string) bool {
	for i := range len(text) {
		switch c := text[i]; {
		case 'a' <= c && c <= 'z', c == '(', c == ')', c == '\'', c == '"':
			return true
		}
	}
	return false
}

// showsObject reports whether the message with this ID is followed by the attributes of
// an object, as "AMQ8409I: Display Queue details." is. That holds for every AMQ message
// of severity I or without a severity letter. On z/OS it holds only for CSQM2nnI and
// CSQM4nnI; others, such as CSQE241I, mention attributes in prose.
func showsObject(id string) bool {
	switch {
	case strings.HasPrefix(id, "AMQ"):
		return len(id) == len("AMQ8409") || id[len(id)-1] == 'I'
	case strings.HasPrefix(id, "CSQM"):
		return (id[4] == '2' || id[4] == '4') && id[len(id)-1] == 'I'
	}
	return false
}

// repeatsCommand reports whether a message is followed by the invalid command or its
// correct syntax, either of which looks like attributes.
func repeatsCommand(id string) bool {
	return strings.HasPrefix(id, "AMQ8405") || strings.HasPrefix(id, "AMQ8406") || strings.HasPrefix(id, "AMQ8427")
}

// isSystemMessage reports whether a line starts with any z/OS message ID, such as
// CSQM201I. An ID consists of a component prefix of three or four letters (CSQ), one or
// two more letters or digits (M), a number of three or four digits (201) and a severity
// letter (I). The console may put * or @ before it.
func isSystemMessage(line string) bool {
	text := trimLeft(line, ' ')
	if text != "" && (text[0] == '*' || text[0] == '@') {
		text = text[1:]
	}
	leadingLetters := 0
	severityAt := -1
	for leadingLetters < len(text) && isUpper(text[leadingLetters]) {
		leadingLetters++
	}
	for severityAt+1 < len(text) && isUpperOrDigit(text[severityAt+1]) {
		severityAt++
	}
	if leadingLetters < 3 || severityAt < 0 || !isUpper(text[severityAt]) || severityAt+1 < len(text) && isWordByte(text[severityAt+1]) {
		return false
	}
	// Try every way to divide the text before the severity letter into the three parts.
	for prefixLength := 3; prefixLength <= min(leadingLetters, 4); prefixLength++ {
		for digits := 3; digits <= 4; digits++ {
			if middleLength := severityAt - prefixLength - digits; (middleLength == 1 || middleLength == 2) && areDigits(text[severityAt-digits:severityAt]) {
				return true
			}
		}
	}
	return false
}

// withoutConnectID removes the connect ID from the end of a message's first line, so that
// it is not mistaken for a value. A connect ID is a three-digit number, such as 284, with
// which the z/OS console links the lines of a multiline message.
func withoutConnectID(text string) string {
	end := len(text) - len("284")
	if end < 1 || text[end-1] != ' ' || !areDigits(text[end:]) {
		return text
	}
	return trimRight(text[:end], ' ')
}

// commandPrefix returns the command prefix at the start of a message's text. A command
// prefix, such as !QMA1, identifies a z/OS queue manager. It has at most eight
// characters, and the first may be any punctuation. The result is "" if the text starts
// with prose or with the name of a program module (CSECT), such as CSQMDRTC.
func commandPrefix(text string) string {
	end := 0
	for end < len(text) && text[end] != ' ' {
		end++
	}
	word := text[:end]
	if word == "" || len(word) > 8 || len(word) == 8 && !isPunct(word[0]) {
		return ""
	}
	for i := range len(word) {
		c := word[i]
		// After the first character, punctuation must come before "A" in ASCII.
		valid := isUpperOrDigit(c) || '!' <= c && c <= '/' || ':' <= c && c <= '@' || i == 0 && isPunct(c)
		if !valid || c == '=' || c == '\'' || c == '(' || c == ')' {
			return ""
		}
	}
	return word
}

// isEndDetails reports whether a line ends an object on z/OS, like END CFSTATUS DETAILS.
func isEndDetails(line string) bool {
	text := trimSpaceRight(line)
	if !strings.HasSuffix(text, "DETAILS") {
		return false
	}
	for at := 0; ; at++ {
		next := strings.Index(text[at:], "END ")
		if next < 0 {
			return false
		}
		at += next
		if (at == 0 || !isWordByte(text[at-1])) && !hasProse(text[:at]) && isUpperText(text[at+len("END "):]) {
			return true
		}
	}
}

func trimSpaceRight(text string) string {
	for text != "" && strings.IndexByte(" \t\f\r", text[len(text)-1]) >= 0 {
		text = text[:len(text)-1]
	}
	return text
}

// isPunct reports whether c is printable ASCII other than a letter, digit or blank.
func isPunct(c byte) bool {
	return '!' <= c && c <= '/' || ':' <= c && c <= '@' || '[' <= c && c <= '`' || '{' <= c && c <= '~'
}

func isDigit(c byte) bool        { return '0' <= c && c <= '9' }
func isUpper(c byte) bool        { return 'A' <= c && c <= 'Z' }
func isUpperOrDigit(c byte) bool { return isUpper(c) || isDigit(c) }
func isWordByte(c byte) bool     { return isUpperOrDigit(c) || 'a' <= c && c <= 'z' || c == '_' }
func isBlank(c byte) bool        { return c == ' ' || c == '\t' }

func areDigits(text string) bool {
	for i := range len(text) {
		if !isDigit(text[i]) {
			return false
		}
	}
	return true
}

// isUpperText reports whether text has only upper-case letters, digits and blanks.
func isUpperText(text string) bool {
	for i := range len(text) {
		if !isUpperOrDigit(text[i]) && text[i] != ' ' {
			return false
		}
	}
	return true
}

// The trim functions below are faster than strings.Trim, which builds a character set on
// every call.

func trimLeft(text string, c byte) string {
	for text != "" && text[0] == c {
		text = text[1:]
	}
	return text
}

func trimRight(text string, c byte) string {
	for text != "" && text[len(text)-1] == c {
		text = text[:len(text)-1]
	}
	return text
}

func trimBlanks(text string) string {
	for text != "" && isBlank(text[0]) {
		text = text[1:]
	}
	for text != "" && isBlank(text[len(text)-1]) {
		text = text[:len(text)-1]
	}
	return text
}
