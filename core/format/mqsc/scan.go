package mqsc

import (
	"strings"
	"unicode/utf8"
)

// The functions of this file tell what a line is. Answers are long, and nearly all
// of their lines hold attributes, so that this is done by hand; scan_test.go has
// the expressions that say the same, and compares.

// longestLead is how many characters may stand in front of a message's identifier:
// a time, a job, the number of a reply.
const longestLead = 64

// findHeadline finds the identifier of a message, behind a time, a job or a reply
// number but not behind prose, and gives where it begins and ends.
func findHeadline(line string) (from, to int, found bool) {
	for at := 2; at < len(line); at++ {
		if line[at] != 'Q' {
			continue
		}
		from = at - len("CS")
		if from > 0 && isWord(line[from-1]) {
			continue
		}
		if to = endOfID(line, from); to > 0 {
			return from, to, isLead(line[:from])
		}
	}
	return 0, 0, false
}

// endOfID gives where the identifier of a message ends that begins at a place; 0
// when none does: AMQ8409 or AMQ8409I, CSQM201I. Behind it stands a colon, a blank
// or nothing.
func endOfID(line string, from int) int {
	text := line[from:]
	if len(text) < len("AMQ8409") {
		return 0
	}
	var end int
	switch {
	case text[:3] == "AMQ" && areDigits(text[3:7]):
		end = 7
		if len(text) > end && isCapital(text[end]) && isIDEnd(text, end+1) {
			end++
		}
	case text[:3] == "CSQ" && len(text) >= len("CSQM201I") && isName(text[3]) && areDigits(text[4:7]) && isCapital(text[7]):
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

// isLead tells whether a text may stand in front of an identifier.
func isLead(text string) bool {
	return !hasProse(text) && (len(text) <= longestLead || utf8.RuneCountInString(text) <= longestLead)
}

// hasProse tells whether a text has small letters, brackets or quotes.
func hasProse(text string) bool {
	for i := range len(text) {
		switch c := text[i]; {
		case 'a' <= c && c <= 'z', c == '(', c == ')', c == '\'', c == '"':
			return true
		}
	}
	return false
}

// showsObject tells the messages that show objects. On z/OS those are CSQM2nnI and
// CSQM4nnI; others, CSQE241I for one, hold attributes in prose.
func showsObject(id string) bool {
	switch {
	case strings.HasPrefix(id, "AMQ"):
		return len(id) == len("AMQ8409") || id[len(id)-1] == 'I'
	case strings.HasPrefix(id, "CSQM"):
		return (id[4] == '2' || id[4] == '4') && id[len(id)-1] == 'I'
	}
	return false
}

// repeatsCommand tells the messages below which the queue manager repeats the
// command that it could not read, or says how it should be: no attributes, though
// they look so.
func repeatsCommand(id string) bool {
	return strings.HasPrefix(id, "AMQ8405") || strings.HasPrefix(id, "AMQ8406") || strings.HasPrefix(id, "AMQ8427")
}

// isSystemMessage tells whether a line begins with the identifier of any message of
// z/OS: three or four letters, one or two letters or digits, three or four digits,
// a letter.
func isSystemMessage(line string) bool {
	text := trimLeft(line, ' ')
	if text != "" && (text[0] == '*' || text[0] == '@') {
		text = text[1:]
	}
	letters, last := 0, -1
	for letters < len(text) && isCapital(text[letters]) {
		letters++
	}
	for last+1 < len(text) && isName(text[last+1]) {
		last++
	}
	if letters < 3 || last < 0 || !isCapital(text[last]) || last+1 < len(text) && isWord(text[last+1]) {
		return false
	}
	for first := 3; first <= min(letters, 4); first++ {
		for digits := 3; digits <= 4; digits++ {
			if between := last - first - digits; (between == 1 || between == 2) && areDigits(text[last-digits:last]) {
				return true
			}
		}
	}
	return false
}

// withoutConnectID cuts the connect id off the end of a message's first line: blanks
// and three digits. It is never a value (trap 31).
func withoutConnectID(text string) string {
	end := len(text) - len("284")
	if end < 1 || text[end-1] != ' ' || !areDigits(text[end:]) {
		return text
	}
	return trimRight(text[:end], ' ')
}

// prefixOf gives the command prefix with which a message's text begins; empty
// when it begins with a csect or with words. A prefix has at most eight characters,
// of which the first may be any sign.
func prefixOf(text string) string {
	end := 0
	for end < len(text) && text[end] != ' ' {
		end++
	}
	word := text[:end]
	if word == "" || len(word) > 8 || len(word) == 8 && !isSign(word[0]) {
		return ""
	}
	for i := range len(word) {
		c := word[i]
		fits := isName(c) || '!' <= c && c <= '/' || ':' <= c && c <= '@' || i == 0 && isSign(c)
		if !fits || c == '=' || c == '\'' || c == '(' || c == ')' {
			return ""
		}
	}
	return word
}

// isEndDetails tells the line END CFSTATUS DETAILS, which closes an object on z/OS.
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
		if (at == 0 || !isWord(text[at-1])) && !hasProse(text[:at]) && arePlain(text[at+len("END "):]) {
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

// isSign tells a character of ASCII that is printed and is no letter, digit or
// blank.
func isSign(c byte) bool {
	return '!' <= c && c <= '/' || ':' <= c && c <= '@' || '[' <= c && c <= '`' || '{' <= c && c <= '~'
}

func isDigit(c byte) bool   { return '0' <= c && c <= '9' }
func isCapital(c byte) bool { return 'A' <= c && c <= 'Z' }
func isName(c byte) bool    { return isCapital(c) || isDigit(c) }
func isWord(c byte) bool    { return isName(c) || 'a' <= c && c <= 'z' || c == '_' }
func isBlank(c byte) bool   { return c == ' ' || c == '\t' }

func areDigits(text string) bool {
	for i := range len(text) {
		if !isDigit(text[i]) {
			return false
		}
	}
	return true
}

// arePlain tells whether all characters are capitals, digits or blanks.
func arePlain(text string) bool {
	for i := range len(text) {
		if !isName(text[i]) && text[i] != ' ' {
			return false
		}
	}
	return true
}

// The next three cut one character off an end of a text, or blanks and tabulators
// off both; strings.Trim makes a set of them first, every time.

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
