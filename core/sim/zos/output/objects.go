package output

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// This file formats the replies to MQSC DISPLAY commands that list objects, such as
// DISPLAY QUEUE(APP.*).
//
// An object is a list of alternating attribute names and values. The first pair holds the
// object's kind and name, as in {"QUEUE", "APP.IN", "CURDEPTH", "10"}, so the other
// attributes start at index 2. A prefix is a member's command prefix, which appears in
// each of its messages.

// objectCsect is the name of the IBM MQ module that appears in the replies about objects.
const objectCsect = "CSQMDRTC"

// Objects formats the reply to a DISPLAY command for the given objects. It applies the
// command's name pattern, its WHERE filter and selectors such as QSGDISP(SHARED), and
// shows the requested attributes. An attribute is valid if any of the objects has it.
func Objects(prefix string, cmd mqsc.Command, objects [][]string) (lines []string, ok bool) {
	s := schema{selectors: []string{"TYPE", "QSGDISP", "CFSTRUCT"}, always: []string{"TYPE", "QSGDISP"}}
	for _, o := range objects {
		for i := 2; i < len(o); i += 2 {
			if !slices.Contains(s.attributes, o[i]) {
				s.attributes = append(s.attributes, o[i])
			}
		}
	}
	if len(objects) == 0 { // without objects the valid attributes are unknown, so accept all
		for _, p := range cmd.Params {
			s.attributes = append(s.attributes, p.Keyword)
			if p.Keyword == "WHERE" {
				s.attributes = append(s.attributes, p.Values...)
			}
		}
	}
	lines, err := s.format(prefix, cmd, objects)
	if err != nil {
		return err.reply(prefix, cmd), false
	}
	return append(lines, Completion(prefix, objectCsect, cmd, true)), true
}

// schema describes the keywords of one DISPLAY command.
type schema struct {
	attributes []string // attributes that can be requested or used in WHERE
	selectors  []string // keywords that filter: QSGDISP(SHARED) selects the objects whose QSGDISP is SHARED
	always     []string // attributes that are shown without being requested
}

// selection is a parsed DISPLAY command.
type selection struct {
	name      string            // the pattern that the object's name must match
	selectors map[string]string // the required value of each attribute, such as QSGDISP: SHARED
	where     *mqsc.Filter
	all       bool     // show all attributes
	shown     []string // the attributes to show unless all is set
}

// parse validates a DISPLAY command against the schema and returns what it selects.
func (s schema) parse(cmd mqsc.Command) (selection, *rejection) {
	sel := selection{selectors: map[string]string{}, shown: slices.Clone(s.always)}
	err := checkKeywords(cmd, slices.Concat(s.attributes, s.selectors, []string{"ALL", "WHERE"})...)
	if err != nil {
		return sel, err
	}
	if sel.name, err = singleValue(cmd.Object(), cmd.Params[0].Values); err != nil {
		return sel, err
	}
	hasRequestedAttributes := false
	for _, p := range cmd.Params[1:] {
		switch {
		case p.Keyword == "WHERE":
			sel.where = mqsc.ParseFilter(p.Values)
			if sel.where == nil || !slices.Contains(s.attributes, sel.where.Attribute) {
				return sel, invalidValue(p.Keyword, strings.Join(p.Values, " "))
			}
			sel.shown = append(sel.shown, sel.where.Attribute)
		case p.Values == nil: // a bare keyword, such as CURDEPTH or ALL, requests attributes
			hasRequestedAttributes = true
			sel.all = sel.all || p.Keyword == "ALL"
		case !slices.Contains(s.selectors, p.Keyword):
			return sel, unexpectedValue(p.Keyword)
		default:
			if sel.selectors[p.Keyword], err = singleValue(p.Keyword, p.Values); err != nil {
				return sel, err
			}
		}
		sel.shown = append(sel.shown, p.Keyword)
	}
	// A command that names one object and requests no attributes shows all of them.
	sel.all = sel.all || !hasRequestedAttributes && !strings.HasSuffix(sel.name, "*")
	return sel, nil
}

// matches reports whether an object passes the name pattern, the selectors and the WHERE
// filter. kind is the object type in the command, such as QUEUE.
func (sel selection) matches(kind string, object []string) bool {
	if !mqsc.MatchName(sel.name, object[1]) {
		return false
	}
	matchesWhere := sel.where == nil
	for i := 2; i < len(object); i += 2 {
		name, value := object[i], strings.Trim(object[i+1], " '")
		wanted, selected := sel.selectors[name]
		// TYPE(ALL), QSGDISP(ALL) and a TYPE that repeats the kind, as in DISPLAY
		// QUEUE(*) TYPE(QUEUE), exclude no object.
		matchesAny := name == "TYPE" && wanted == kind || (name == "TYPE" || name == "QSGDISP") && wanted == "ALL"
		if selected && !matchesAny && !mqsc.MatchName(wanted, value) {
			return false
		}
		matchesWhere = matchesWhere || name == sel.where.Attribute && sel.where.Match(value)
	}
	return matchesWhere
}

// format returns the reply without its completion message.
func (s schema) format(prefix string, cmd mqsc.Command, objects [][]string) ([]string, *rejection) {
	sel, err := s.parse(cmd)
	if err != nil {
		return nil, err
	}
	kind := cmd.Object()
	header := fmt.Sprintf("CSQM201I %s %s  %s DETAILS", prefix, objectCsect, commandName(cmd))
	lines, found := []string{""}, 0 // lines[0] is set below, when the count is known
	for _, o := range objects {
		if !sel.matches(kind, o) {
			continue
		}
		found++
		lines = append(lines, header)
		for i := 0; i < len(o); i += 2 {
			if i == 0 || sel.all || slices.Contains(sel.shown, o[i]) {
				lines = append(lines, o[i]+"("+cmp.Or(o[i+1], " ")+")")
			}
		}
		lines = append(lines, "END "+kind+" DETAILS")
	}
	lines[0] = fmt.Sprintf("CSQM293I %s %s %d %s FOUND MATCHING REQUEST CRITERIA", prefix, objectCsect, found, kind)
	if found == 0 {
		lines[0] = fmt.Sprintf("CSQM297I %s %s NO %s FOUND MATCHING REQUEST CRITERIA", prefix, objectCsect, kind)
	}
	return lines, nil
}

// attributeNames returns the names of an object's attributes, apart from the first, which
// holds the object's name.
func attributeNames(object []string) []string {
	var names []string
	for i := 2; i < len(object); i += 2 {
		names = append(names, object[i])
	}
	return names
}
