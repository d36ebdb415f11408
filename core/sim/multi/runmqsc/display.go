package runmqsc

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// This file holds what all DISPLAY commands share. A command is parsed into a [query]. Each
// displayed item becomes a list of cells, one [cell] for each attribute, which are printed
// in two columns.

// display implements DISPLAY. It rejects DISPLAY LOG, which exists only on z/OS.
func (e *executor) display(command mqsc.Command) (string, error) {
	switch object := command.Object(); object {
	case "QMSTATUS":
		return e.displayStatus(command)
	case "QMGR":
		return e.displayManager(command)
	case "CONN":
		return e.displayConnections(command)
	case "QSTATUS", "QS":
		return e.displayQueueStatus(command)
	case "CHSTATUS", "CHS":
		// Simulated channels never run.
		return "", &commandError{e.formatMessage("AMQ8420", amqerr.Inserts{})}
	case "QUEUE", "Q":
		return e.displayObjects(command, classesOf(objects.FamilyOf(objects.Queue)...))
	case "CHANNEL", "CHL":
		return e.displayObjects(command, classesOf(objects.Channel, objects.ClientChannel))
	default:
		class, ok := classByKeyword(object)
		if !ok {
			return "", &syntaxError{index: 0}
		}
		return e.displayObjects(command, []*objects.Class{class})
	}
}

// attribute describes one attribute in the output of DISPLAY QMSTATUS, CONN or QSTATUS. T
// is the type of the displayed item, from which value computes the attribute's value.
type attribute[T any] struct {
	name  string
	since mqversion.Level
	value func(T) string
}

// attr returns an attribute that exists in every release.
func attr[T any](name string, value func(T) string) attribute[T] {
	return attribute[T]{name: name, value: value}
}

// attrSince returns an attribute that exists from the given release on.
func attrSince[T any](version, release, modification int, name string, value func(T) string) attribute[T] {
	return attribute[T]{name, mqversion.Level{Version: version, Release: release, Modification: modification}, value}
}

// availableAt returns the attributes that exist in a release.
func availableAt[T any](level mqversion.Level, attributes []attribute[T]) []attribute[T] {
	var available []attribute[T]
	for _, a := range attributes {
		if level.AtLeast(a.since.Version, a.since.Release, a.since.Modification) {
			available = append(available, a)
		}
	}
	return available
}

// hasAttribute returns a function that reports whether a name is in attributes.
func hasAttribute[T any](attributes []attribute[T]) func(string) bool {
	return func(name string) bool {
		for _, a := range attributes {
			if a.name == name {
				return true
			}
		}
		return false
	}
}

// cells returns the attribute values of item.
func cells[T any](attributes []attribute[T], item T) []cell {
	shown := make([]cell, len(attributes))
	for i, a := range attributes {
		shown[i] = cell{name: a.name, value: a.value(item)}
	}
	return shown
}

// format lays out the cells that the query requests and those named in alwaysShown.
func (q query) format(all []cell, alwaysShown ...string) string {
	var shown []cell
	for _, c := range all {
		keep := q.selects(c.name)
		for _, name := range alwaysShown {
			keep = keep || c.name == name
		}
		if keep {
			shown = append(shown, c)
		}
	}
	return formatColumns(shown)
}

// constant returns a value function that ignores its argument.
func constant[T any](value string) func(T) string { return func(T) string { return value } }

// formatMatching formats each item that satisfies both matches and the query's WHERE
// clause, each preceded by the message messageID. It returns "" if there is no such item.
func formatMatching[T any](exec *executor, q query, messageID string, attributes []attribute[T], items []T, matches func(T) bool, alwaysShown ...string) string {
	var b strings.Builder
	for _, item := range items {
		if shown := cells(attributes, item); matches(item) && q.matchesWhere(shown) {
			b.WriteString(exec.formatMessage(messageID, amqerr.Inserts{}) + q.format(shown, alwaysShown...))
		}
	}
	return b.String()
}

// query is a parsed DISPLAY command.
type query struct {
	name    string            // the object name or pattern, such as Q1 in DISPLAY QUEUE(Q1)
	all     bool              // show all attributes
	wanted  map[string]bool   // the attributes to show, unless all is set
	options map[string]string // keywords with a value, such as TYPE(QLOCAL)
	where   *mqsc.Filter
}

// displaySyntax describes the parameters that a DISPLAY command accepts.
type displaySyntax struct {
	takesName   bool // the object keyword needs a name, as in QUEUE(Q1)
	isAttribute func(string) bool
	groups      map[string][]string // keywords that select several attributes
	options     []string            // keywords with one value
	noWhere     bool                // WHERE is not accepted
}

// parse parses a DISPLAY command. If the command lists no attributes, it selects all of
// them, unless the name is generic (ends in *). See the IBM topic "DISPLAY QUEUE".
func (s displaySyntax) parse(command mqsc.Command) (query, error) {
	q := query{name: command.Name(), wanted: map[string]bool{}, options: map[string]string{}}
	// The first parameter is the object keyword. It must have exactly one non-empty value
	// if the command takes a name, and no value otherwise.
	if values := command.Params[0].Values; s.takesName != (len(values) == 1 && values[0] != "") || !s.takesName && values != nil {
		return q, &syntaxError{index: 0}
	}
	for i, param := range command.Params[1:] {
		if !s.parseParam(&q, param) {
			return q, &syntaxError{index: i + 1}
		}
	}
	if len(q.wanted) == 0 && !strings.HasSuffix(q.name, "*") {
		q.all = true
	}
	if q.where != nil {
		q.wanted[q.where.Attribute] = true
	}
	return q, nil
}

// parseParam adds param to q and reports whether it is valid.
func (s displaySyntax) parseParam(q *query, param mqsc.Param) bool {
	keyword := param.Keyword
	switch group, isGroup := s.groups[keyword]; {
	case keyword == "WHERE" && !s.noWhere:
		q.where = mqsc.ParseFilter(param.Values)
		return q.where != nil && s.isAttribute(q.where.Attribute)
	case slices.Contains(s.options, keyword) && len(param.Values) == 1:
		q.options[keyword] = param.Values[0]
	case param.Values != nil:
		return false
	case keyword == "ALL":
		q.all = true
	case isGroup:
		for _, name := range group {
			q.wanted[name] = true
		}
	case s.isAttribute(keyword) || slices.Contains(s.options, keyword):
		q.wanted[keyword] = true
	default:
		return false
	}
	return true
}

func (q query) selects(name string) bool { return q.all || q.wanted[name] }

// matchesWhere reports whether an object has the WHERE attribute with a matching value.
func (q query) matchesWhere(cells []cell) bool {
	if q.where == nil {
		return true
	}
	i := slices.IndexFunc(cells, func(c cell) bool { return c.name == q.where.Attribute })
	return i >= 0 && q.where.Match(cells[i].value)
}

// cell is a displayed attribute: NAME(value), or a bare keyword.
type cell struct {
	name, value string
	bare        bool // print only the value
	list        bool // value is a comma-separated list; print each element on its own line
}

func (c cell) text() string {
	switch {
	case c.bare:
		return c.value
	case c.value == "":
		return c.name + "( )"
	case c.list:
		return c.name + "(" + strings.ReplaceAll(c.value, ",", "\n        ,") + ")"
	}
	return c.name + "(" + c.value + ")"
}

// columnWidth is the width of a column. A line has three spaces, the first column, three
// more spaces, and the second column from position 44. A cell that is wider gets its own
// line; if the preceding cell is in the first column, the second column stays empty
// there. This matches the output of MQ 7.1 to 9.4.
const columnWidth = 37

// formatColumns lays out cells in two columns.
func formatColumns(cells []cell) string {
	var b strings.Builder
	left := "" // a cell for the first column that has not been written yet
	flush := func() {
		if left != "" {
			b.WriteString(singleCellLine(left))
			left = ""
		}
	}
	for _, c := range cells {
		text := c.text()
		wide := c.list && strings.Contains(text, "\n") || utf8.RuneCountInString(text) > columnWidth
		switch {
		case wide:
			flush()
			b.WriteString(singleCellLine(text))
		case left == "":
			left = text
		default:
			b.WriteString("   " + padded(left) + "   " + text + "\n")
			left = ""
		}
	}
	flush()
	return b.String()
}

// singleCellLine returns a line with one padded cell.
func singleCellLine(text string) string { return "   " + padded(text) + "\n" }

func padded(text string) string {
	return text + strings.Repeat(" ", max(0, columnWidth-utf8.RuneCountInString(text)))
}

// choose returns ifTrue or ifFalse, depending on cond.
func choose(cond bool, ifTrue, ifFalse string) string {
	if cond {
		return ifTrue
	}
	return ifFalse
}
