package mqsc

import (
	"regexp"
	"strings"
)

// runState is the result of scanning a run of attributes.
type runState uint8

const (
	runInvalid      runState = iota // the text is not a run of attributes
	runComplete                     // ended at the end of the text or at the next message
	runUnterminated                 // ended inside a value: the line is wrapped or truncated
)

// attributeRun is a blank-separated sequence of NAME(value) and NAME.
type attributeRun struct {
	attributes     []Attribute
	rest           string // text from the next message on
	state          runState
	unterminatedAt int // offset of the unterminated attribute
}

var nextMessage = regexp.MustCompile(`^(AMQ[0-9]{4}[A-Z]?:|CSQ[A-Z0-9][0-9]{3}[A-Z] )`)

func isNextMessage(text string) bool {
	return (strings.HasPrefix(text, "AMQ") || strings.HasPrefix(text, "CSQ")) && nextMessage.MatchString(text)
}

// attributeName returns the name at the start of text: an upper-case letter followed by
// upper-case letters and digits.
func attributeName(text string) string {
	end := 0
	for end < len(text) && ('A' <= text[end] && text[end] <= 'Z' || end > 0 && '0' <= text[end] && text[end] <= '9') {
		end++
	}
	return text[:end]
}

// scanRun parses a run at the start of text, appending to buf. Any word that is not an
// upper-case attribute name makes the run invalid.
func scanRun(text string, buf []Attribute) attributeRun {
	found := attributeRun{attributes: buf}
	for i := 0; ; {
		for i < len(text) && (text[i] == ' ' || text[i] == '\t') {
			i++
		}
		if i == len(text) || isNextMessage(text[i:]) {
			found.rest, found.state = text[i:], runComplete
			return found
		}
		name := attributeName(text[i:])
		after := i + len(name)
		if len(name) < 2 {
			return attributeRun{}
		}
		if after == len(text) || text[after] != '(' {
			if after < len(text) && text[after] != ' ' && text[after] != '\t' {
				return attributeRun{}
			}
			found.attributes = append(found.attributes, Attribute{Name: name, Bare: true})
			i = after
			continue
		}
		value, end, ok := scanValue(text[after:])
		switch {
		case !ok:
			return attributeRun{}
		case end == 0:
			found.state, found.unterminatedAt = runUnterminated, i
			return found
		}
		found.attributes = append(found.attributes, Attribute{Name: name, Value: value})
		i = after + end
	}
}

// hasValue reports whether the run has at least one NAME(value).
func (r attributeRun) hasValue() bool {
	for _, attribute := range r.attributes {
		if !attribute.Bare {
			return true
		}
	}
	return r.state == runUnterminated
}

// scanValue parses (value) and returns its end, or 0 if it is unterminated. ok is false
// if text follows without a blank. A quoted value may contain any parentheses, but
// runmqsc prints text unquoted, so a leading apostrophe may also be part of the value.
func scanValue(text string) (value string, end int, ok bool) {
	inner := text[1:]
	for inner != "" && isBlank(inner[0]) {
		inner = inner[1:]
	}
	if strings.HasPrefix(inner, "'") {
		if value, end := scanQuoted(inner); end > 0 {
			return value, len(text) - len(inner) + end, true
		}
	}
	depth := 0
	for i := range len(text) {
		switch text[i] {
		case '(':
			depth++
		case ')':
			depth--
		}
		if depth == 0 {
			return trimBlanks(text[1:i]), i + 1, isAttributeEnd(text[i+1:])
		}
	}
	return "", 0, true
}

// scanQuoted parses 'value' and the closing parenthesis, and returns their end or 0.
func scanQuoted(text string) (string, int) {
	for i := 1; i < len(text); i++ {
		if text[i] != '\'' {
			continue
		}
		if strings.HasPrefix(text[i+1:], "'") {
			i++
			continue
		}
		rest := strings.TrimLeft(text[i+1:], " \t")
		if !strings.HasPrefix(rest, ")") || !isAttributeEnd(rest[1:]) {
			return "", 0
		}
		return strings.ReplaceAll(text[1:i], "''", "'"), len(text) - len(rest) + 1
	}
	return "", 0
}

// isAttributeEnd reports whether text may directly follow an attribute.
func isAttributeEnd(text string) bool { return text == "" || text[0] == ' ' || text[0] == '\t' }

// secondColumn is the zero-based character offset at which runmqsc prints the second
// attribute of a line. The first is indented by three blanks; if it is too long, it has
// the line to itself.
const secondColumn = 43

// cellPattern matches an attribute that fills a column. The value is everything between
// the first and last parenthesis.
var cellPattern = regexp.MustCompile(`^([A-Z][A-Z0-9]+)(?:\((.*)\))?$`)

// nextAttribute matches text that could be the start of another attribute.
var nextAttribute = regexp.MustCompile(`\)[ \t]+[A-Z][A-Z0-9]+\(`)

// scanColumns parses a line of runmqsc by column position. Values are unquoted, so one
// like DESCR(Orders :-)) cannot be parsed by matching parentheses.
func scanColumns(line string) attributeRun {
	text, indented := strings.CutPrefix(line, "   ")
	if !indented || strings.HasPrefix(text, " ") {
		return attributeRun{}
	}
	var attributes []Attribute
	ok := false
	if runes := []rune(line); len(runes) > secondColumn && runes[secondColumn-1] == ' ' && runes[secondColumn] != ' ' {
		attributes, ok = parseCells(string(runes[3:secondColumn]), string(runes[secondColumn:]))
	}
	if !ok && !nextAttribute.MatchString(text) {
		attributes, ok = parseCells(text)
	}
	if !ok {
		return attributeRun{}
	}
	return attributeRun{attributes: attributes, state: runComplete}
}

// parseCells parses one attribute from each column.
func parseCells(texts ...string) ([]Attribute, bool) {
	var attributes []Attribute
	for _, text := range texts {
		text = strings.TrimRight(text, " \t")
		parts := cellPattern.FindStringSubmatchIndex(text)
		if parts == nil {
			return nil, false
		}
		attribute := Attribute{Name: text[parts[2]:parts[3]], Bare: parts[4] < 0}
		if !attribute.Bare {
			attribute.Value = strings.Trim(text[parts[4]:parts[5]], " \t")
		}
		attributes = append(attributes, attribute)
	}
	return attributes, true
}
