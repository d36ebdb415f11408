// Package mqscsim runs MQSC, the administration language of IBM MQ, on simulated queue
// managers. Package core/format/mqsc parses it.
//
// All platforms share the command [Table], the [Call] through which a handler reads its
// parameters, and the [Schema] that selects what DISPLAY shows. IBM i and Multiplatforms
// also share [Manager]: runmqsc, dmpmqcfg and the commands for objects.
//
// # Differences from IBM MQ
//
//   - The only objects are the queue manager, local queues and processes, with the
//     attributes that housekeeping and recovery need (see attributes.go). A DISPLAY of
//     channels, listeners or other queues finds none, and queues are not monitored.
//   - Authority records are dumped, but not enforced.
//   - An application is connected exactly while it has a unit of work.
//   - After a syntax error, runmqsc explains what the simulator supports.
package mqscsim

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// Table holds commands by verb and object type, without synonyms: "DEFINE QLOCAL". Every
// verb but DISPLAY may change the queue manager, which is of type T.
type Table[T any] map[string]Handler[T]

// Handler describes a command.
type Handler[T any] struct {
	// Keywords may follow the object. Those of DISPLAY can depend on its TYPE, so its
	// handler checks them, usually through a [Schema].
	Keywords []string
	Run      func(T, *Call) error

	// The remaining fields apply to z/OS.
	Module    string // the IBM MQ module (CSECT) that the completion message names
	GroupOnly bool   // the command is rejected on a stand-alone queue manager
	ScopeAll  bool   // CMDSCOPE(*) is allowed, as it is for every DISPLAY
}

// Names returns the commands, sorted.
func (t Table[T]) Names() []string { return slices.Sorted(maps.Keys(t)) }

// Run runs a command. If the command is rejected, the error is an [*Error].
func (t Table[T]) Run(target T, c *Call) error {
	h, known := t[c.Key()]
	if !known {
		err := syntaxError("CSQ9001E", c.Object(), "'%s' is invalid: the simulator does not support this command", c.Key())
		if c.IsDisplay() {
			err = invalidKeyword(c.Object())
		}
		err.Supported = t.Names()
		return err
	}
	if !c.IsDisplay() {
		c.Allow(h.Keywords...)
		if c.Err != nil {
			return c.Err
		}
	}
	if err := h.Run(target, c); err != nil {
		return err
	}
	return c.Err
}

// Error is the MQ message with which a command is rejected. Syntax errors have the IDs and
// texts of z/OS, which alone tells them apart; runmqsc reports them all as AMQ8405I.
type Error struct {
	ID, Text string
	// Keyword is where a syntax error is, and Supported lists what is valid there, if known.
	Keyword   string
	Supported []string
}

// Errorf returns the message with the given ID, such as AMQ8150E or CSQM095I.
func Errorf(id, format string, args ...any) *Error {
	return &Error{ID: id, Text: fmt.Sprintf(format, args...)}
}

// Error returns the ID and the text.
func (e *Error) Error() string { return e.ID + " " + e.Text }

// IsSyntax reports whether the command is invalid whatever the queue manager's state.
func (e *Error) IsSyntax() bool { return strings.HasPrefix(e.ID, "CSQ9") }

func syntaxError(id, keyword, format string, args ...any) *Error {
	return &Error{ID: id, Keyword: keyword, Text: fmt.Sprintf(format, args...)}
}

func invalidKeyword(keyword string) *Error {
	return syntaxError("CSQ9001E", keyword, "'%s' is invalid", keyword)
}

// BadValue returns the syntax error for an invalid value of a keyword.
func BadValue(keyword, value string) *Error {
	return syntaxError("CSQ9015E", keyword, "Parameter '%s' is unacceptable for '%s'", value, keyword)
}

// Call is one execution of a command. The methods that read its parameters record the
// first invalid one in Err, so a handler reads them all and checks Err once, before it
// changes anything.
type Call struct {
	mqsc.Command

	Lines []string // the reply
	Err   error
}

// Key returns the verb and object type, by which a [Table] holds the command.
func (c *Call) Key() string { return strings.TrimSpace(c.Verb + " " + c.Object()) }

// IsDisplay reports whether the command changes nothing.
func (c *Call) IsDisplay() bool { return c.Verb == "DISPLAY" }

// Print adds lines to the reply.
func (c *Call) Print(lines ...string) { c.Lines = append(c.Lines, lines...) }

// Fail records err, unless there was an earlier error.
func (c *Call) Fail(err *Error) {
	if c.Err == nil {
		c.Err = err
	}
}

// Allow checks that each keyword after the object is one of keywords and appears once.
func (c *Call) Allow(keywords ...string) {
	var seen []string
	for _, p := range c.Params[1:] {
		switch {
		case !slices.Contains(keywords, p.Keyword):
			err := invalidKeyword(p.Keyword)
			err.Supported = keywords
			c.Fail(err)
		case slices.Contains(seen, p.Keyword):
			c.Fail(syntaxError("CSQ9000E", p.Keyword, "'%s' appears more than once", p.Keyword))
		}
		seen = append(seen, p.Keyword)
	}
}

// Has reports whether the command has a keyword.
func (c *Call) Has(keyword string) bool {
	_, given := c.Get(keyword)
	return given
}

// Option reports whether the command has a keyword that takes no value, such as REPLACE.
func (c *Call) Option(keyword string) bool {
	values, given := c.Get(keyword)
	if values != nil {
		c.Fail(syntaxError("CSQ9011E", keyword, "Parameter(s) not allowed for '%s'", keyword))
	}
	return given
}

// RequireNoName checks that the object has no name: ARCHIVE LOG is valid, ARCHIVE LOG(X)
// is not.
func (c *Call) RequireNoName() { c.Option(c.Object()) }

// Value returns the single value of a keyword, or "" if the keyword is absent.
func (c *Call) Value(keyword string) string {
	switch values, given := c.Get(keyword); {
	case !given:
	case len(values) == 0 || values[0] == "":
		c.Fail(syntaxError("CSQ9010E", keyword, "Required parameter for '%s' not specified", keyword))
	case len(values) > 1:
		c.Fail(syntaxError("CSQ9014E", keyword, "More than 1 parameter(s) for '%s'", keyword))
	default:
		return values[0]
	}
	return ""
}

// Required is like Value, but the keyword must be present.
func (c *Call) Required(keyword string) string {
	if !c.Has(keyword) {
		c.Fail(syntaxError("CSQ9009E", keyword, "'%s' not specified", keyword))
	}
	return c.Value(keyword)
}

// Pattern is like Value for a generic name, which may have an asterisk only at its end.
func (c *Call) Pattern(keyword string) string {
	value := c.Value(keyword)
	if strings.Contains(strings.TrimSuffix(value, "*"), "*") {
		c.Fail(syntaxError("CSQ9006E", keyword, "'%s' parameter uses asterisk (*) incorrectly", keyword))
	}
	return value
}

// Choice returns the value of a keyword, which must be one of choices, or fallback if the
// keyword is absent.
func (c *Call) Choice(keyword, fallback string, choices ...string) string {
	value := c.Value(keyword)
	if value == "" {
		return fallback
	}
	if !slices.Contains(choices, value) {
		err := BadValue(keyword, value)
		err.Supported = choices
		c.Fail(err)
	}
	return value
}

// Flag returns the value of a YES or NO keyword, or fallback if the keyword is absent.
func (c *Call) Flag(keyword string, fallback bool) bool {
	return c.Choice(keyword, yesNo(fallback), "YES", "NO") == "YES"
}

func yesNo(yes bool) string {
	if yes {
		return "YES"
	}
	return "NO"
}

// Number returns the value of a keyword, which must be from low to high, or fallback if
// the keyword is absent.
func (c *Call) Number(keyword string, fallback, low, high int) int {
	value := c.Value(keyword)
	if value == "" {
		return fallback
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < low || n > high {
		c.Fail(BadValue(keyword, value))
	}
	return n
}

// Size returns the value of a keyword, such as 32K or 1M, in bytes, or fallback if the
// keyword is absent.
func (c *Call) Size(keyword string, fallback int64, valid func(int64) bool) int64 {
	value := c.Value(keyword)
	if value == "" {
		return fallback
	}
	digits := value[:len(value)-1]
	suffix := value[len(value)-1]
	n, err := strconv.ParseInt(digits, 10, 16)
	unit := map[byte]int64{'K': 1 << 10, 'M': 1 << 20}[suffix]
	if err != nil || n < 0 || unit == 0 || !valid(n*unit) {
		c.Fail(BadValue(keyword, value))
	}
	return n * unit
}
