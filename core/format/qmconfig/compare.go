package qmconfig

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	maxAttributes  = 10  // in the description of one change
	maxValueLength = 120 // a namelist can have thousands of characters
)

// The verdicts of a [Change].
const (
	Added   = "added"
	Removed = "removed"
	Changed = "changed"
)

// Change is an object, authority record or stanza that differs between two configurations.
type Change struct {
	Object      string            `json:"object"`
	Verdict     string            `json:"verdict"`
	Authorities string            `json:"authorities,omitempty"` // of an authority record that was added or removed
	Attributes  []AttributeChange `json:"attributes,omitempty"`
}

// AttributeChange is an attribute that differs. An empty value means that it is absent.
type AttributeChange struct {
	Name   string `json:"name"`
	From   string `json:"from,omitempty"`
	To     string `json:"to,omitempty"`
	Hidden bool   `json:"hidden,omitempty"` // the values may be secret, and are left out
}

// Compare returns the differences by name. Removed objects come first, so that a shortened list
// has them. Authority records come last: there is at least one for each new or deleted object.
func Compare(previous, current Configuration) []Change {
	var removed, others, authorities []Change
	for _, name := range allKeys(previous, current) {
		if len(current[name]) > 0 && bytes.Equal(previous[name], current[name]) {
			continue
		}
		before, after := previous.object(name), current.object(name)
		var change Change
		switch {
		case before == nil:
			change = Change{Object: name, Verdict: Added, Authorities: after["AUTHADD"]}
		case after == nil:
			change = Change{Object: name, Verdict: Removed, Authorities: before["AUTHADD"]}
		default:
			change = Change{Object: name, Verdict: Changed, Attributes: compareAttributes(name, before, after)}
			if len(change.Attributes) == 0 {
				continue
			}
		}
		switch {
		case strings.HasPrefix(name, "AUTHREC"):
			authorities = append(authorities, change)
		case change.Verdict == Removed:
			removed = append(removed, change)
		default:
			others = append(others, change)
		}
	}
	return slices.Concat(removed, others, authorities)
}

func allKeys[M ~map[string]V, V any](a, b M) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

func compareAttributes(object string, before, after attributes) []AttributeChange {
	if before[wholeDefinition] != after[wholeDefinition] {
		return []AttributeChange{{Name: wholeDefinition, Hidden: true}}
	}
	var changes []AttributeChange
	for _, name := range allKeys(before, after) {
		from, to := before[name], after[name]
		switch {
		case from == to, isSwitchedByEvent(name, before, after):
		case isSecret(object, name, from+" "+to):
			changes = append(changes, AttributeChange{Name: name, Hidden: true})
		default: // a substring would keep the whole definition in memory
			changes = append(changes, AttributeChange{Name: strings.Clone(name), From: strings.Clone(from), To: strings.Clone(to)})
		}
	}
	return changes
}

// Summary describes the change in one line of limited length.
func (c Change) Summary() string {
	var parts []string
	for _, a := range c.Attributes {
		a.Hidden = a.Hidden || len(a.From) > maxValueLength || len(a.To) > maxValueLength
		parts = append(parts, a.String())
	}
	if more := len(parts) - maxAttributes; more > 0 {
		parts = append(parts[:maxAttributes], fmt.Sprintf("and %d more", more))
	}
	return cmp.Or(strings.Join(parts, ", "), c.Authorities)
}

func (a AttributeChange) String() string {
	values := formatValue(a.From) + " -> " + formatValue(a.To)
	switch {
	case a.Hidden:
		return a.Name + " changed (not shown)"
	case a.From == a.Name, a.To == a.Name: // such as TRIGGER
		return values
	}
	return a.Name + " " + values
}

func formatValue(value string) string {
	if strings.Contains(value, " ") || !strconv.CanBackquote(value) {
		return strconv.Quote(value)
	}
	return cmp.Or(value, "(none)")
}

// isSwitchedByEvent reports whether a performance event explains the change of an attribute.
// Each event disables itself and enables its opposite (IBM topics "Enabling queue depth
// events" and "Enabling queue service interval events").
func isSwitchedByEvent(name string, before, after attributes) bool {
	switch name {
	case "QSVCIEV":
		return before[name] != "NONE" && after[name] != "NONE"
	case "QDPHIEV", "QDPLOEV", "QDPMAXEV":
		from, to := before["QDPLOEV"], after["QDPLOEV"]
		isOpposite := func(other string) bool { return before[other] == to && after[other] == from }
		return from != to && (isOpposite("QDPHIEV") || isOpposite("QDPMAXEV"))
	}
	return false
}

// wholeDefinition is the only attribute of an object whose command cannot be parsed.
const wholeDefinition = "definition"

const (
	secretWords = `PASSW|PASSPHRASE|PWD|SECRET|TOKEN|CREDENTIAL`
	// secretNames also has the attributes that MQ passes to exits, services and databases.
	secretNames = `(?i)(?:(?:` + secretWords + `|CRYP|XAOpen|XAClose)\w*|KEY|PASS|DATA|ARG|STARTCMD|STOPCMD|APPLICID|CUSTOM)`
)

var (
	secretName       = lazyregexp.New(secretNames + `$`)
	secretValue      = lazyregexp.New(`(?i)` + secretWords + `|:[^ ]*@`)
	secretAssignment = lazyregexp.New(`(` + secretNames + `)\s*[(=].*`)
)

func isSecret(object, name, value string) bool {
	// A site chooses the names in the Variables stanza.
	return strings.EqualFold(object, QMIni+" Variables") || secretName.MatchString(name) || secretValue.MatchString(value)
}

// MaskMessage cuts a line at the first secret attribute.
func MaskMessage(line string) string {
	return secretAssignment.ReplaceAllString(line, "$1 (not shown)")
}
