package qmconfig

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Script is input for runmqsc that defines saved objects again.
type Script struct {
	MQSC    string   `json:"mqsc"`
	Objects []string `json:"objects"` // one for each command
	// Masked lists the passwords that MQ hid in the dump. The commands do not set them.
	Masked []string `json:"masked,omitempty"`
	// HasDefinition is false if there are only records, which can outlive their object.
	HasDefinition bool `json:"-"`
}

var (
	typedName    = lazyregexp.New(`^([A-Za-z]+)\('?(.*?)'?\)$`)
	continuation = lazyregexp.New(`[+-] *\n`)
	// unprintable matches control characters other than the tab, and those that reorder text.
	unprintable = lazyregexp.New(`[\x00-\x08\x0a-\x1f\x7f-\x9f\x{2028}-\x{202e}\x{2066}-\x{2069}]`)
	// Within another value, the quotes would be doubled.
	maskedPassword = lazyregexp.New(`\b(PASSWORD|LDAPPWD|KEYRPWD|INITKEY|SSLCRYP)\('\*+ *'\) *(?:\+\n *)?`)
)

// Script returns commands from the dump that c was parsed from, in their order. selector is
// NAME, TYPE(NAME), QMGR, the object of a [Change], or empty for all.
//
// An object comes with the authority and channel authentication records of its name. Generic
// records that match it become comments: they outlive the object, and apply to others too.
func (c Configuration) Script(dump []byte, selector string) (Script, error) {
	wanted := subject{name: selector}
	if match := typedName.FindStringSubmatch(selector); match != nil {
		wanted = subject{classOf(strings.ToUpper(match[1])), match[2]}
	}
	var script Script
	var commands, generic strings.Builder
	classes := map[string]bool{} // of the selected objects, which precede the records
	for line, raw := range splitDump(dump) {
		if endsInValue(raw) { // whoever set the value chose the text that follows
			return Script{}, fmt.Errorf("the definition at line %d of the dump has a line break in a value", line)
		}
		command, _ := parseDefinition(string(raw))
		if command.Object() == "" {
			continue
		}
		name := objectName(command)
		if _, ok := c[name]; !ok { // a dynamic queue
			continue
		}
		s := subjectOf(command)
		isSelected := selector == "" || selector == name || s == wanted || s.name == selector
		if !isSelected {
			if classes[s.class] && matchesGeneric(command.Object(), s.name, wanted.name) {
				generic.WriteString("* " + unprintable.ReplaceAllString(command.String(), "?") + "\n")
			}
			continue
		}
		text := strings.TrimSpace(commentLine.ReplaceAllString(string(raw), ""))
		if unprintable.MatchString(continuation.ReplaceAllString(text, "")) { // after a line break, runmqsc would read another command
			return Script{}, fmt.Errorf("the definition of %.200q contains a line break or control character", name)
		}
		for _, match := range maskedPassword.FindAllStringSubmatch(string(raw), -1) {
			script.Masked = append(script.Masked, match[1]+" of "+name)
		}
		commands.WriteString(maskedPassword.ReplaceAllString(text, "") + "\n")
		script.Objects = append(script.Objects, name)
		classes[s.class] = true
		script.HasDefinition = script.HasDefinition || command.Verb != "SET"
	}
	if generic.Len() > 0 {
		commands.WriteString("* These generic records also matched. They are comments, because they apply to other objects too.\n")
	}
	script.MQSC = commands.String() + generic.String()
	return script, nil
}

// endsInValue reports whether a quoted value is still open at the end of a definition.
func endsInValue(definition []byte) bool {
	isOpen := false
	for line := range bytes.Lines(definition) {
		isComment := !isOpen && line[0] == '*'
		if !isComment && bytes.Count(line, []byte("'"))%2 == 1 {
			isOpen = !isOpen
		}
	}
	return isOpen
}

// subject is the object that a command defines, or to which a record applies.
type subject struct{ class, name string }

func subjectOf(command mqsc.Command) subject {
	s := subject{classOf(command.Object()), command.Name()}
	if s.class == "AUTHREC" {
		s = subject{classOf(value(command, "OBJTYPE")), value(command, "PROFILE")}
	}
	if s.class == "QMGR" && !strings.EqualFold(s.name, "@class") {
		s.name = "QMGR"
	}
	return s
}

// classOf returns one word for the types that belong together if they have the same name.
func classOf(objectType string) string {
	switch objectType {
	case "QLOCAL", "QALIAS", "QREMOTE", "QMODEL", "POLICY":
		return "QUEUE"
	case "CLNTCONN", "CHLAUTH":
		return "CHANNEL"
	}
	return objectType
}

// matchesGeneric reports whether the profile of a record applies to a name (IBM topic "Using
// OAM generic profiles").
func matchesGeneric(recordType, profile, name string) bool {
	const maxProfileLength = 48
	if !strings.ContainsAny(profile, "*?") || len(profile) > maxProfileLength {
		return false
	}
	var wildcards *strings.Replacer
	switch recordType {
	case "AUTHREC":
		wildcards = strings.NewReplacer(`\.\*\*`, `(\..*)?`, `\*`, `[^.]*`, `\?`, `.`)
	case "CHLAUTH":
		wildcards = strings.NewReplacer(`\*`, `.*`)
	default:
		return false
	}
	// With a leading period, the first qualifier is like the others.
	matches, _ := regexp.MatchString("^"+wildcards.Replace(regexp.QuoteMeta("."+profile))+"$", "."+name)
	return matches
}
