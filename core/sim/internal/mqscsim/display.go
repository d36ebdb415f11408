package mqscsim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// Object is what DISPLAY shows: alternating attribute names and values, in order. The
// first pair names the object, as in {"QUEUE", "APP.IN", "CURDEPTH", "10"}.
type Object []string

// Names returns the names of the attributes after the first.
func (o Object) Names() []string {
	var names []string
	for i := 2; i < len(o); i += 2 {
		names = append(names, o[i])
	}
	return names
}

// Cells returns each attribute as NAME(value).
func (o Object) Cells() []string {
	var cells []string
	for i := 0; i < len(o); i += 2 {
		cells = append(cells, o[i]+"("+cmp.Or(o[i+1], " ")+")")
	}
	return cells
}

func (o Object) get(name string) (value string, ok bool) {
	for i := 0; i < len(o); i += 2 {
		if o[i] == name {
			return o[i+1], true
		}
	}
	return "", false
}

// pick returns the first attribute, and those of names that o has, in the order of names.
func (o Object) pick(names []string) Object {
	picked := Object{o[0], o[1]}
	for _, name := range names {
		if value, ok := o.get(name); ok && name != o[0] {
			picked = append(picked, name, value)
		}
	}
	return picked
}

// Schema describes the keywords of a DISPLAY command.
type Schema struct {
	Attributes []string            // can be requested or used in WHERE
	Selectors  []string            // filter by value, as QSGDISP(SHARED) does
	Always     []string            // are shown without being requested
	Groups     map[string][]string // keywords that request several attributes
	Unnamed    bool                // the command takes no name, like DISPLAY QMGR
}

// Select returns the objects that match the command's name, selectors and WHERE filter,
// with the attributes that it requests. It sets c.Err if the command is invalid.
func (s Schema) Select(c *Call, objects []Object) []Object {
	sel := s.parse(c)
	if c.Err != nil {
		return nil
	}
	var selected []Object
	for _, o := range objects {
		if sel.matches(c.Object(), o) {
			selected = append(selected, o.pick(slices.DeleteFunc(o.Names(), func(name string) bool {
				return !sel.all && !slices.Contains(sel.shown, name)
			})))
		}
	}
	return selected
}

// selection is a parsed DISPLAY command.
type selection struct {
	pattern   string            // for the object's name, or "" if it has none
	selectors map[string]string // the required value, by attribute
	where     *mqsc.Filter
	all       bool     // show all attributes
	shown     []string // the attributes to show otherwise
}

func (s Schema) parse(c *Call) selection {
	sel := selection{selectors: map[string]string{}, shown: slices.Clone(s.Always)}
	keywords := slices.Concat(s.Attributes, s.Selectors, []string{"ALL", "WHERE"})
	for group := range s.Groups {
		keywords = append(keywords, group)
	}
	slices.Sort(keywords)
	c.Allow(slices.Compact(keywords)...)
	if s.Unnamed {
		c.RequireNoName()
	} else {
		sel.pattern = c.Pattern(c.Object())
	}
	requested := false
	for _, p := range c.Params[1:] {
		switch {
		case p.Keyword == "WHERE":
			sel.where = mqsc.ParseFilter(p.Values)
			if sel.where == nil || !slices.Contains(s.Attributes, sel.where.Attribute) {
				c.Fail(BadValue(p.Keyword, strings.Join(p.Values, " ")))
				return sel
			}
			sel.shown = append(sel.shown, sel.where.Attribute)
		case p.Values != nil && slices.Contains(s.Selectors, p.Keyword):
			sel.selectors[p.Keyword] = c.Pattern(p.Keyword)
		default:
			requested = c.Option(p.Keyword)
			sel.shown = append(sel.shown, s.Groups[p.Keyword]...)
		}
		sel.shown = append(sel.shown, p.Keyword)
	}
	// A command that names one object and requests no attributes shows all of them.
	sel.all = c.Has("ALL") || !requested && !strings.HasSuffix(sel.pattern, "*")
	return sel
}

// matches reports whether o is selected. kind is the command's object type.
func (sel selection) matches(kind string, o Object) bool {
	if sel.pattern != "" && !mqsc.MatchName(sel.pattern, o[1]) {
		return false
	}
	for name, wanted := range sel.selectors {
		// TYPE(ALL), QSGDISP(ALL) and DISPLAY QUEUE(*) TYPE(QUEUE) exclude nothing.
		matchesAny := name == "TYPE" && wanted == kind || (name == "TYPE" || name == "QSGDISP") && wanted == "ALL"
		if value, ok := o.get(name); ok && !matchesAny && !mqsc.MatchName(wanted, strings.TrimSpace(value)) {
			return false
		}
	}
	if sel.where == nil {
		return true
	}
	value, ok := o.get(sel.where.Attribute)
	return ok && sel.where.Match(strings.TrimSpace(value))
}

// ObjectModule is the IBM MQ for z/OS module that the replies about objects name.
const ObjectModule = "CSQMDRTC"

// PrintDetails prints objects in the layout of z/OS, one attribute on each line. prefix
// is the queue manager's command prefix.
func (c *Call) PrintDetails(prefix string, objects []Object) {
	kind := c.Object()
	if len(objects) == 0 {
		c.Print(fmt.Sprintf("CSQM297I %s %s NO %s FOUND MATCHING REQUEST CRITERIA", prefix, ObjectModule, kind))
		return
	}
	c.Print(fmt.Sprintf("CSQM293I %s %s %d %s FOUND MATCHING REQUEST CRITERIA", prefix, ObjectModule, len(objects), kind))
	for _, o := range objects {
		c.Print(fmt.Sprintf("CSQM201I %s %s  %s DETAILS", prefix, ObjectModule, c.Key()))
		c.Print(o.Cells()...)
		c.Print("END " + kind + " DETAILS")
	}
}

// Date formats the date of t for DISPLAY, or returns "" for the zero time.
func Date(t time.Time) string { return formatTime(t, time.DateOnly) }

// Time formats the time of day of t for DISPLAY, or returns "" for the zero time.
func Time(t time.Time) string { return formatTime(t, "15.04.05") }

func formatTime(t time.Time, layout string) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(layout)
}
