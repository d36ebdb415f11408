package runmqsc

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// query is a parsed DISPLAY command.
type query struct {
	name    string
	all     bool
	wanted  map[string]bool
	options map[string]string // TYPE(QLOCAL)
	where   *mqsc.Filter
}

// displaySyntax describes the parameters that a DISPLAY command accepts.
type displaySyntax struct {
	takesName   bool
	isAttribute func(string) bool
	groups      map[string][]string // keywords that select several attributes
	options     []string            // keywords with one value
	noWhere     bool
}

// parse parses a DISPLAY command. If no attributes are listed, it selects all of them,
// unless the name is generic (see IBM's "DISPLAY QUEUE").
func (s displaySyntax) parse(command mqsc.Command) (query, error) {
	q := query{name: command.Name(), wanted: map[string]bool{}, options: map[string]string{}}
	if values := command.Params[0].Values; s.takesName != (len(values) == 1 && values[0] != "") || !s.takesName && values != nil {
		return q, &syntaxError{0}
	}
	for i, param := range command.Params[1:] {
		if !s.parseParam(&q, param) {
			return q, &syntaxError{i + 1}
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
