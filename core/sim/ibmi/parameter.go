package ibmi

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file defines and validates the parameters of CL commands. Message IDs such as
// CPD0084 are defined in package msgtable.

// paramKind is the type of a parameter's values.
type paramKind uint8

const (
	kindSpecial    paramKind = iota // only the values in parameter.specials, such as *YES
	kindName                        // an unqualified name
	kindObject                      // a name, optionally qualified with a library
	kindGeneric                     // like kindObject, or a generic name such as AMQA00*
	kindText                        // quoted or unquoted text, such as a queue name
	kindNumber                      // an integer from minNumber to maxNumber
	kindMessageKey                  // a message key: X'0000002A' or a number
	kindAny                         // any value; the parameter is ignored
)

// parameter defines a parameter of a CL command, written KEYWORD(value).
type parameter struct {
	keyword  string
	kind     paramKind
	required bool
	// specials are the accepted special values: predefined words that start with an
	// asterisk, such as *ALL. They are accepted in addition to the values of the kind.
	specials []string
	// defaultValue, if not empty, applies when the parameter is omitted.
	defaultValue string
	// maxValues is the maximum number of values; 0 means one.
	maxValues int
	// minNumber and maxNumber are the limits of a kindNumber value.
	minNumber, maxNumber int64
	// maxLength is the length limit of a kindText value.
	maxLength int
	// silent suppresses the diagnostic message for an invalid value, so that the caller
	// sees only the general error CPF0006, as on a real system.
	silent bool
}

// accepts reports whether v is a valid value for the parameter.
func (p parameter) accepts(v cl.Value) bool {
	if p.isSpecial(v) {
		return true
	}
	switch p.kind {
	case kindAny:
		return true
	case kindName:
		// The name may be unquoted or quoted.
		q, ok := v.Qualified()
		return ok && q.Library == "" && cl.CheckName(q.Name) == nil || v.Kind == cl.Text && cl.CheckName(v.Text) == nil
	case kindObject:
		return isObjectName(v, cl.CheckName)
	case kindGeneric:
		return isObjectName(v, checkGeneric)
	// A word that starts with & is a CL variable.
	case kindText:
		return (v.Kind == cl.Word || v.Kind == cl.Text) && v.Text != "" && len(v.Text) <= p.maxLength && !strings.HasPrefix(v.Text, "&")
	case kindNumber:
		n, err := strconv.ParseInt(v.Text, 10, 64)
		return v.Kind == cl.Word && err == nil && p.minNumber <= n && n <= p.maxNumber
	case kindMessageKey:
		_, ok := parseMessageKey(v)
		return ok
	default:
		return false
	}
}

// describeCount describes how many values the parameter takes.
func (p parameter) describeCount() string {
	if p.maxValues > 1 {
		return "1 to " + humanize.Count(p.maxValues, "value")
	}
	return "1 value"
}

// describeValues describes the valid values, for error messages.
func (p parameter) describeValues() string {
	forms := map[paramKind]string{
		kindName: "a name", kindObject: "a name, also LIBRARY/NAME", kindGeneric: "a name, also LIBRARY/NAME and with * at its end",
		kindText: fmt.Sprintf("1 to %d characters", p.maxLength), kindNumber: fmt.Sprintf("%d to %d", p.minNumber, p.maxNumber),
		kindMessageKey: "a message key, X'0000002A' or a number",
	}
	all := p.specials
	if form, ok := forms[p.kind]; ok {
		all = append([]string{form}, all...)
	}
	return strings.Join(all, ", ")
}

// isSpecial reports whether v, quoted or not, is one of the parameter's special values.
func (p parameter) isSpecial(v cl.Value) bool {
	for _, word := range p.specials {
		if v.Is(word) || v.Kind == cl.Text && strings.EqualFold(v.Text, word) {
			return true
		}
	}
	return false
}

// isObjectName reports whether v is a name that passes check, optionally qualified with a
// library name, *LIBL or *CURLIB.
func isObjectName(v cl.Value, check func(string) error) bool {
	q, ok := v.Qualified()
	if !ok || check(q.Name) != nil {
		return false
	}
	return q.Library == "" || isJobLibrary(q.Library) || cl.CheckName(q.Library) == nil
}

// isJobLibrary reports whether library stands for the job's library list (*LIBL) or its
// current library (*CURLIB).
func isJobLibrary(library string) bool { return library == "*LIBL" || library == "*CURLIB" }

// checkGeneric validates a generic name: a name with an optional trailing asterisk as a
// wildcard.
func checkGeneric(name string) error { return cl.CheckName(strings.TrimSuffix(name, "*")) }

// parseMessageKey parses a message key: a number, or four bytes in hexadecimal as shown
// by MESSAGE_QUEUE_INFO.
func parseMessageKey(v cl.Value) (uint64, bool) {
	base := 10
	switch v.Kind {
	case cl.Hex:
		base = 16
	case cl.Word:
	default:
		return 0, false
	}
	n, err := strconv.ParseUint(v.Text, base, 64)
	return n, err == nil && n > 0
}

// arguments holds a command's parameter values by keyword, including the defaults of
// omitted parameters.
type arguments map[string][]cl.Value

// paramError is an error in a command's parameters: a diagnostic message ID from package
// msgtable and its data. Silent errors are not sent to the job.
type paramError struct {
	id     string
	args   []any
	silent bool
}

// parseArgs validates the parsed parameters against the command's definition. It returns
// their values and all errors that it found.
func (c *command) parseArgs(parsed cl.Command) (arguments, []paramError) {
	args, errs := arguments{}, []paramError(nil)
	for i, param := range parsed.Params {
		def, paramErr := c.findParameter(i, param)
		if paramErr != nil {
			errs = append(errs, *paramErr)
			continue
		}
		if _, duplicate := args[def.keyword]; duplicate {
			errs = append(errs, paramError{id: "CPD0041", args: []any{def.keyword}}) // given more than once
			continue
		}
		values, paramErr := def.validate(param.Values)
		if paramErr != nil {
			errs = append(errs, *paramErr)
		}
		args[def.keyword] = values
	}
	return args, append(errs, c.applyDefaults(args)...)
}

// findParameter looks up a parameter by keyword, or by position if it was given without a
// keyword.
func (c *command) findParameter(position int, param cl.Param) (*parameter, *paramError) {
	if param.Keyword == "" {
		if position >= c.maxPositional {
			return nil, &paramError{id: "CPD0031", args: []any{c.name, humanize.Count(c.maxPositional, "positional parameter")}} // too many positional parameters
		}
		return &c.params[position], nil
	}
	for i := range c.params {
		if c.params[i].keyword == param.Keyword {
			return &c.params[i], nil
		}
	}
	return nil, &paramError{id: "CPD0043", args: []any{param.Keyword}} // unknown keyword
}

// validate checks the input values and returns them with special values converted to
// upper case.
func (p *parameter) validate(input []cl.Value) ([]cl.Value, *paramError) {
	if len(input) == 0 || len(input) > max(p.maxValues, 1) && p.kind != kindAny {
		return input, &paramError{id: "CPD0038", args: []any{p.keyword, p.describeCount(), len(input)}, silent: p.silent} // wrong number of values
	}
	var values []cl.Value
	for _, v := range input {
		switch {
		case p.isSpecial(v):
			v = cl.Value{Text: strings.ToUpper(v.Text)}
		case !p.accepts(v):
			return input, &paramError{id: "CPD0084", args: []any{p.keyword, v.String(), p.describeValues()}, silent: p.silent} // invalid value
		}
		values = append(values, v)
	}
	return values, nil
}

// applyDefaults fills in default values and reports missing required parameters.
func (c *command) applyDefaults(args arguments) []paramError {
	var errs []paramError
	for _, p := range c.params {
		if _, isSet := args[p.keyword]; isSet {
			continue
		}
		switch {
		case p.required:
			errs = append(errs, paramError{id: "CPD0071", args: []any{p.keyword}}) // required parameter is missing
		case p.defaultValue != "":
			args[p.keyword] = []cl.Value{{Text: p.defaultValue}}
		}
	}
	return errs
}

// isSet reports whether a parameter has a value, which may be its default.
func (a arguments) isSet(keyword string) bool { return len(a[keyword]) > 0 }

// text returns the first value of a parameter, or "" if it has none.
func (a arguments) text(keyword string) string {
	if !a.isSet(keyword) {
		return ""
	}
	return a[keyword][0].Text
}

// texts returns all values of a parameter.
func (a arguments) texts(keyword string) []string {
	var all []string
	for _, v := range a[keyword] {
		all = append(all, v.Text)
	}
	return all
}

// has reports whether value is among the values of a parameter.
func (a arguments) has(keyword, value string) bool {
	for _, v := range a[keyword] {
		if v.Text == value {
			return true
		}
	}
	return false
}

// number returns the value of a numeric parameter, or 0 for a special value.
func (a arguments) number(keyword string) int64 {
	n, err := strconv.ParseInt(a.text(keyword), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// object returns the object that a parameter names. If the name has no library, or the
// library is *LIBL or *CURLIB, the object is taken to be in the given library.
func (a arguments) object(keyword, library string) os400.ID {
	if !a.isSet(keyword) {
		return os400.ID{}
	}
	q, _ := a[keyword][0].Qualified()
	if q.Library == "" || isJobLibrary(q.Library) {
		q.Library = library
	}
	return os400.ID{Library: q.Library, Name: q.Name}
}
