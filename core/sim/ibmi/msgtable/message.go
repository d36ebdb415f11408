// Package msgtable defines every message that a simulated IBM i sends: those of the
// operating system, IBM MQ and the simulator itself.
//
// Each entry cites the source for its ID and meaning. Exact texts, severities and the
// order of substitution data are rarely documented, so they are defined only here, where
// they are easy to correct. IDs of the form SIMnnnn are used where no product ID is
// known.
package msgtable

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Message is a message definition.
type Message struct {
	ID       string
	Severity int
	// Text is the main ("first-level") text. &1, &2 and so on are substitution variables.
	Text string
	// OldText and OldVariables replace Text and Variables in older MQ releases. OldText
	// is empty if the message has not changed. Its &1, &2 and so on still refer to
	// Variables; OldVariables defines only the substitution data.
	OldText      string
	OldVariables []Variable
	Help         string // second-level text
	// Reply is the default reply if the message is an inquiry, which waits for a reply.
	Reply string
	// Variables names the substitution variables in order, for messages used with Format.
	Variables []Variable
	// Verified is set if a source confirms that the ID has this meaning.
	Verified bool
	Source   string // where the ID and its meaning come from
}

// Variable is a substitution variable. Besides its text, a message carries substitution
// data: the values of its variables as fixed-width fields in one string. Width is the
// length of the variable's field in characters, or 0 if the variable appears only in the
// text.
type Variable struct {
	Name  string
	Width int
}

// Lookup returns the definition of a message. IDs are constants in the program, so it
// panics if id is unknown.
func Lookup(id string) Message {
	i, ok := slices.BinarySearchFunc(Table, id, func(m Message, id string) int { return strings.Compare(m.ID, id) })
	if !ok {
		panic("msgtable: unknown message ID " + id)
	}
	return Table[i]
}

// Fill returns the text with &1, &2 and so on replaced by values.
func (m Message) Fill(values ...any) string { return fill(m.Text, values) }

func fill(text string, values []any) string {
	pairs := make([]string, 0, 2*len(values))
	for i := len(values); i > 0; i-- { // in descending order, so that &10 is not mistaken for &1
		pairs = append(pairs, "&"+strconv.Itoa(i), fmt.Sprint(values[i-1]))
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// Format returns the text and the substitution data (see [Variable]) of the message. The
// map named holds the value of each variable by name. If old is set and the message has
// an OldText, Format uses the format of older releases.
func (m Message) Format(named map[string]string, old bool) (text, data string) {
	text, variables := m.Text, m.Variables
	if old && m.OldText != "" {
		text, variables = m.OldText, m.OldVariables
	}
	values := make([]any, len(m.Variables))
	for i, v := range m.Variables {
		values[i] = named[v.Name]
	}
	var b strings.Builder
	for _, v := range variables {
		if v.Width > 0 {
			fmt.Fprintf(&b, "%-*.*s", v.Width, v.Width, named[v.Name])
		}
	}
	return fill(text, values), b.String()
}
