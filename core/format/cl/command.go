package cl

import (
	"fmt"
	"strings"
)

// Command is a command in IBM i control language (CL):
//
//	LABEL: LIBRARY/NAME POSITIONAL KEYWORD(VALUE)
//
// Label, Library and Name are upper case unless they are in double quotes. Label and
// Library may be empty.
type Command struct {
	Label   string
	Library string
	Name    string
	Params  []Param // positional parameters first, as CL requires
}

// Param is a parameter: KEYWORD(values), or a positional one with an empty Keyword.
// KEYWORD(A B) has two values, KEYWORD((A B)) has one list value, and KEYWORD() has none.
type Param struct {
	Keyword string
	Values  []Value
}

// Error is a syntax error. Line and Column are 1-based and count physical lines and
// characters.
type Error struct {
	Line, Column int
	Text         string
}

// Error returns "line:column: text".
func (e *Error) Error() string { return fmt.Sprintf("%d:%d: %s", e.Line, e.Column, e.Text) }

// Get returns the value of the parameter with the given keyword, ignoring case, as
// [Param.Value] does. It never matches a positional parameter.
func (c Command) Get(keyword string) (Value, bool) {
	for _, param := range c.Params {
		if param.Keyword != "" && strings.EqualFold(param.Keyword, keyword) {
			return param.Value(), true
		}
	}
	return Value{}, false
}

// Value returns the parameter's only value, or a list if it has none or several.
func (p Param) Value() Value {
	if len(p.Values) == 1 {
		return p.Values[0]
	}
	return Value{Kind: List, Values: p.Values}
}

// String formats the command on one line. [Parse] reads it back unchanged.
func (c Command) String() string {
	var b strings.Builder
	if c.Label != "" {
		b.WriteString(c.Label + ": ")
	}
	if c.Library != "" {
		b.WriteString(c.Library + "/")
	}
	b.WriteString(c.Name)
	for _, param := range c.Params {
		b.WriteByte(' ')
		param.print(&b)
	}
	return b.String()
}

// print writes the parameter in CL syntax. A positional word that ends in + or - is put
// in parentheses, because CL would otherwise read the sign as a line continuation.
func (p Param) print(b *strings.Builder) {
	if p.Keyword == "" && len(p.Values) == 1 && p.Values[0].isScalar() && !p.Values[0].endsInSign() {
		p.Values[0].print(b)
		return
	}
	b.WriteString(p.Keyword)
	printList(b, p.Values)
}

// Kind is the type of a [Value].
type Kind uint8

// Value kinds.
const (
	Word  Kind = iota // unquoted text, such as a name, number, keyword value or variable: AMQA000008, *ALL, &LIB, LIB/NAME
	Text              // a quoted string, without its quotes and with doubled quotes made single
	Hex               // the upper-case digits of X'C1C2'
	List              // (A B)
	Keyed             // a word directly followed by a list, such as a parameter of a nested command or the built-in function %SST(...)
)

// Value is a parameter value. Text holds a word, a string, hexadecimal digits or the word
// of a Keyed value. Values holds the elements of a List or Keyed value.
type Value struct {
	Kind   Kind
	Text   string
	Values []Value
}

// Qualified is a name of the form LIB/NAME. Library may be empty or a special value such
// as *LIBL.
type Qualified struct{ Library, Name string }

// String returns LIB/NAME, or NAME if there is no library.
func (q Qualified) String() string {
	if q.Library == "" {
		return q.Name
	}
	return q.Library + "/" + q.Name
}

// Qualified parses a word as NAME or LIB/NAME. The name may be generic (AMQA*) or a
// special value (*ALL). It returns false if v is not a word, if a part is empty, or if
// there is more than one slash, as in a job name.
func (v Value) Qualified() (Qualified, bool) {
	if v.Kind != Word {
		return Qualified{}, false
	}
	parts := splitQualified(v.Text)
	switch {
	case len(parts) == 1 && parts[0] != "":
		return Qualified{Name: parts[0]}, true
	case len(parts) == 2 && parts[0] != "" && parts[1] != "":
		return Qualified{Library: parts[0], Name: parts[1]}, true
	default:
		return Qualified{}, false
	}
}

// splitQualified splits at slashes that are not within double quotes.
func splitQualified(text string) []string {
	var parts []string
	start := 0
	quoted := false
	for i, c := range text {
		switch {
		case c == '"':
			quoted = !quoted
		case c == '/' && !quoted:
			parts = append(parts, text[start:i])
			start = i + 1
		}
	}
	return append(parts, text[start:])
}

// Is reports whether v is the given word, such as *PRINT, ignoring case.
func (v Value) Is(word string) bool { return v.Kind == Word && strings.EqualFold(v.Text, word) }

// Walk calls visit for v and every value nested in it, outermost first.
func (v Value) Walk(visit func(Value)) {
	visit(v)
	for _, inner := range v.Values {
		inner.Walk(visit)
	}
}

// String formats v in CL syntax. A Word that would not parse as one word is quoted.
func (v Value) String() string {
	var b strings.Builder
	v.print(&b)
	return b.String()
}

func (v Value) print(b *strings.Builder) {
	switch v.Kind {
	case Word:
		if !isWord(v.Text) {
			b.WriteString(quote(v.Text))
			return
		}
		b.WriteString(v.Text)
	case Text:
		b.WriteString(quote(v.Text))
	case Hex:
		b.WriteString("X" + quote(v.Text))
	case Keyed:
		b.WriteString(v.Text)
		printList(b, v.Values)
	default:
		printList(b, v.Values)
	}
}

func (v Value) isScalar() bool { return v.Kind == Word || v.Kind == Text || v.Kind == Hex }

func (v Value) endsInSign() bool {
	return v.Kind == Word && (strings.HasSuffix(v.Text, "+") || strings.HasSuffix(v.Text, "-"))
}

func printList(b *strings.Builder, values []Value) {
	b.WriteByte('(')
	for i, value := range values {
		if i > 0 {
			b.WriteByte(' ')
		}
		value.print(b)
	}
	b.WriteByte(')')
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
