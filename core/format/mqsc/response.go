package mqsc

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Response is the parsed output of a command: the objects that the queue manager
// displayed and all its messages, in order. Messages includes the messages that introduce
// an object.
type Response struct {
	Objects  []Object
	Messages []Message
}

// Object holds the attributes of a displayed object. Message is the ID of the message
// that introduced it, such as AMQ8409I, or empty.
type Object struct {
	Message    string
	Attributes []Attribute
}

// Attribute is NAME(value), or a bare NAME such as CURRENT. Value has no surrounding
// blanks or quotes.
type Attribute struct {
	Name, Value string
	Bare        bool
}

// Message is one message of a queue manager. ID is as printed, and Text is the rest of
// the first line. Lines are the following lines that are not attributes, such as the
// tables of DISPLAY USAGE.
type Message struct {
	ID    string
	Text  string
	Lines []string
}

// Get returns the value of the first attribute with the given name, ignoring case, and
// whether it was printed. The value of NAME( ) or a bare NAME is empty.
func (o Object) Get(name string) (string, bool) {
	for _, attribute := range o.Attributes {
		if attribute.Name == name || len(attribute.Name) == len(name) && strings.EqualFold(attribute.Name, name) {
			return attribute.Value, true
		}
	}
	return "", false
}

// List returns the elements of a value that is separated by commas or blanks, such as
// LOGS(QMBK, QMA1). It is empty if the attribute is empty or absent.
func (o Object) List(name string) []string {
	value, _ := o.Get(name)
	return strings.FieldsFunc(value, func(c rune) bool { return c == ',' || c == ' ' || c == '\t' })
}

// Is reports whether the message has the given ID, ignoring the severity letter: MQ 7.x
// prints AMQ8409, and 9.1 prints AMQ8409I.
func (m Message) Is(id string) bool { return baseID(m.ID) == baseID(id) }

// baseID removes the severity letter from a message ID.
func baseID(id string) string { return id[:min(len(id), 7)] }

// Message returns the first message with the given ID, ignoring the severity letter.
func (r Response) Message(id string) (Message, bool) {
	for _, message := range r.Messages {
		if message.Is(id) {
			return message, true
		}
	}
	return Message{}, false
}

func (r Response) hasAny(ids ...string) bool {
	for _, id := range ids {
		if _, found := r.Message(id); found {
			return true
		}
	}
	return false
}

// NotFound reports whether nothing matched the command: AMQ8147 (object), AMQ8420
// (channel status), AMQ8884 (channel authentication record) or CSQM297I.
func (r Response) NotFound() bool { return r.hasAny("AMQ8147", "AMQ8420", "AMQ8884", "CSQM297") }

// SyntaxError reports whether the queue manager could not parse the command: AMQ8405
// (although its severity is I, for information) or AMQ8406. Older releases respond this
// way to attributes that they do not support.
func (r Response) SyntaxError() bool { return r.hasAny("AMQ8405", "AMQ8406") }

// Columns returns cells, such as CURDEPTH(3), in the layout of runmqsc from MQ 7.1 to 9.4: two
// columns, each after three blanks. A wider attribute gets its own line, and a single one is padded.
func Columns(cells []string) []string {
	const width = 37
	fits := func(cell string) bool { return utf8.RuneCountInString(cell) <= width }
	var lines []string
	for ; len(cells) > 0; cells = cells[1:] {
		line := fmt.Sprintf("   %-*s", width, cells[0])
		if len(cells) > 1 && fits(cells[0]) && fits(cells[1]) {
			cells = cells[1:]
			line += "   " + cells[0]
		}
		lines = append(lines, line)
	}
	return lines
}
