package zos

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// Event is a message in a member's log that nobody asked for.
type Event struct {
	Member    string   // whose log it is; the prefix in the message counts before the log's own name
	At        mq.Stamp // local; zero: not printed
	ID        string   // CSQE217I
	Structure string   // as far as the message names one
	Owner     string   // of a shared message data set
	DataSet   string
	Values    map[string]string // by names in capitals: RBA, SIZE, REASON, STATUS, PAGES, TOTAL, PERCENT, ...
	Text      string            // the whole message behind its id, on one line
	Line      int
}

// Number gives a value that is a number.
func (e Event) Number(name string) Number { return numberOf(e.Values[name]) }

// Is reports whether the message ID starts with one of the prefixes.
func (e Event) Is(prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(e.ID, prefix) })
}

// When formats the time of the message for use in a sentence.
func (e Event) When() string {
	if e.At.IsZero() {
		return "at an unknown time"
	}
	return "at " + e.At.String()
}
