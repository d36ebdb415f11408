package mqsc

import (
	"fmt"
	"strings"
)

// Command is a verb and its parameters, the first of which is the object type. DISPLAY
// CFSTATUS(APPL1) TYPE(BACKUP) has the verb DISPLAY and the parameters CFSTATUS and TYPE.
// The verb is converted to upper case, but synonyms such as DIS are not expanded.
type Command struct {
	Verb   string
	Params []Param
}

// Param is KEYWORD or KEYWORD(values). Values is nil without parentheses, and empty but
// not nil for KEYWORD( ).
type Param struct {
	Keyword string
	Values  []string
}

// Error is a syntax error. Line and Column are 1-based and count physical lines and
// characters.
type Error struct {
	Line, Column int
	Text         string
}

// Error returns "line:column: text".
func (e *Error) Error() string { return fmt.Sprintf("%d:%d: %s", e.Line, e.Column, e.Text) }

// Object returns the object type, which is the first parameter's keyword, or "".
func (c Command) Object() string {
	if len(c.Params) == 0 {
		return ""
	}
	return c.Params[0].Keyword
}

// Name returns the object name, which is the first parameter's first value. It is empty
// for commands such as DISPLAY QMGR.
func (c Command) Name() string {
	if len(c.Params) == 0 || len(c.Params[0].Values) == 0 {
		return ""
	}
	return c.Params[0].Values[0]
}

// Get returns the values of the first parameter with the given keyword, ignoring case.
func (c Command) Get(keyword string) ([]string, bool) {
	for _, param := range c.Params {
		if strings.EqualFold(param.Keyword, keyword) {
			return param.Values, true
		}
	}
	return nil, false
}

// String formats the command on one line. Parsing that line with [ParseCommand] returns
// an equal command.
func (c Command) String() string {
	var b strings.Builder
	b.WriteString(c.Verb)
	for _, param := range c.Params {
		b.WriteString(" " + param.String())
	}
	return b.String()
}

// String formats the parameter. Values are separated by blanks in WHERE and by commas
// elsewhere.
func (p Param) String() string {
	if p.Values == nil {
		return p.Keyword
	}
	values := make([]string, len(p.Values))
	for i, value := range p.Values {
		values[i] = Quote(value)
	}
	separator := ","
	if p.Keyword == "WHERE" {
		separator = " "
	}
	return p.Keyword + "(" + strings.Join(values, separator) + ")"
}

// Quote formats a value for use in a command. Anything but an upper-case word is quoted,
// with embedded quotes doubled.
func Quote(value string) string {
	for _, c := range value {
		if !isValueChar(c) || 'a' <= c && c <= 'z' {
			return "'" + strings.ReplaceAll(value, "'", "''") + "'"
		}
	}
	if value == "" {
		return "''"
	}
	return value
}

// isValueChar reports whether c may appear in an unquoted value.
func isValueChar(c rune) bool { return ' ' < c && c <= '~' && !strings.ContainsRune("'\"(),;\\`", c) }

// upperASCII converts ASCII letters to upper case, as MQSC does outside quotes.
func upperASCII(c rune) rune {
	if 'a' <= c && c <= 'z' {
		return c - 'a' + 'A'
	}
	return c
}
