package mqsc

import (
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// listState says how the scan of an attribute list ended.
type listState uint8

const (
	listInvalid      listState = iota // the text is not an attribute list
	listComplete                      // the list ends at the end of the text or at the next message
	listUnterminated                  // the text ends inside a value: the line is wrapped or truncated
)

// attributeList is the result of [scanAttributeList]. An attribute is NAME(value) or a
// bare NAME, and an attribute list is a sequence of attributes separated by blanks, such
// as "QUEUE(A) CURDEPTH(0)".
type attributeList struct {
	attributes     []Attribute
	rest           string // the remaining text, which starts with the next message
	state          listState
	unterminatedAt int // offset of the unterminated attribute
}

// nextMessage matches a message ID at the start of the text, such as "AMQ8409I:" on
// Multiplatforms or "CSQM401I " on z/OS.
var nextMessage = lazyregexp.New(`^(AMQ[0-9]{4}[A-Z]?:|CSQ[A-Z0-9][0-9]{3}[A-Z] )`)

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

// scanAttributeList parses the attribute list at the start of text and appends the
// attributes to buf. Any word that is not an upper-case attribute name makes the list
// invalid.
func scanAttributeList(text string, buf []Attribute) attributeList {
	list := attributeList{attributes: buf}
	for i := 0; ; {
		for i < len(text) && (text[i] == ' ' || text[i] == '\t') {
			i++
		}
		if i == len(text) || isNextMessage(text[i:]) {
			list.rest = text[i:]
			list.state = listComplete
			return list
		}
		name := attributeName(text[i:])
		nameEnd := i + len(name)
		if len(name) < 2 {
			return attributeList{}
		}
		if nameEnd == len(text) || text[nameEnd] != '(' {
			if nameEnd < len(text) && text[nameEnd] != ' ' && text[nameEnd] != '\t' {
				return attributeList{}
			}
			list.attributes = append(list.attributes, Attribute{Name: name, Bare: true})
			i = nameEnd
			continue
		}
		value, end, ok := scanValue(text[nameEnd:])
		switch {
		case !ok:
			return attributeList{}
		case end == 0:
			list.state = listUnterminated
			list.unterminatedAt = i
			return list
		}
		list.attributes = append(list.attributes, Attribute{Name: name, Value: value})
		i = nameEnd + end
	}
}

// hasValue reports whether the list has at least one NAME(value), counting one whose
// closing parenthesis is missing.
func (r attributeList) hasValue() bool {
	for _, attribute := range r.attributes {
		if !attribute.Bare {
			return true
		}
	}
	return r.state == listUnterminated
}

// scanValue parses the "(value)" at the start of text. end is the offset after the
// closing parenthesis, or 0 if that parenthesis is missing. ok is false if more text
// follows without a blank, as in "(A)B".
//
// A quoted value, such as ('a :-)'), may contain unbalanced parentheses. However, runmqsc
// prints text without quotes, so a leading apostrophe may also be part of the value, as
// in ('tis so). If the value cannot be parsed as quoted, its parentheses are matched
// instead.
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

// scanQuoted parses a value in apostrophes and the closing parenthesis after it, such as
// 'abc'), at the start of text. A doubled apostrophe stands for one. It returns the value
// and the offset after the parenthesis, or 0 if text does not have this form.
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
// attribute of a line. The first attribute is indented by three blanks. An attribute that
// is too long for the first column is printed alone on its line.
const secondColumn = 43

// cellPattern matches a cell: the text of one column of a line, which is one attribute.
// The submatches are the name and the value, which is everything between the first and
// last parenthesis.
var cellPattern = lazyregexp.New(`^([A-Z][A-Z0-9]+)(?:\((.*)\))?$`)

// nextAttribute matches the end of one attribute and the start of another, such as
// ") CURDEPTH(".
var nextAttribute = lazyregexp.New(`\)[ \t]+[A-Z][A-Z0-9]+\(`)

// scanColumns parses a line of runmqsc output by column position. This is needed because
// runmqsc does not quote values, so a value such as DESCR(Orders :-)) cannot be parsed by
// matching parentheses.
func scanColumns(line string) attributeList {
	text, indented := strings.CutPrefix(line, "   ")
	if !indented || strings.HasPrefix(text, " ") {
		return attributeList{}
	}
	var attributes []Attribute
	ok := false
	if runes := []rune(line); len(runes) > secondColumn && runes[secondColumn-1] == ' ' && runes[secondColumn] != ' ' {
		attributes, ok = parseCells(string(runes[3:secondColumn]), string(runes[secondColumn:]))
	}
	// Otherwise the line is one long attribute, unless it seems to hold a second one.
	if !ok && !nextAttribute.MatchString(text) {
		attributes, ok = parseCells(text)
	}
	if !ok {
		return attributeList{}
	}
	return attributeList{attributes: attributes, state: listComplete}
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
		// parts[2:4] are the offsets of the name, and parts[4:6] those of the value, or
		// -1.
		attribute := Attribute{Name: text[parts[2]:parts[3]], Bare: parts[4] < 0}
		if !attribute.Bare {
			attribute.Value = strings.Trim(text[parts[4]:parts[5]], " \t")
		}
		attributes = append(attributes, attribute)
	}
	return attributes, true
}
