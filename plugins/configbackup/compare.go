package configbackup

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	maxAttributes  = 10  // in the description of one change
	maxValueLength = 120 // a namelist can have thousands of characters
)

// compare returns the differences by name, but with the authority records last: there is at
// least one for each new or deleted object.
func compare(previous, current configuration) []sdk.Object {
	var objects, authorities []sdk.Object
	for _, name := range allKeys(previous, current) {
		if len(current[name]) > 0 && bytes.Equal(previous[name], current[name]) {
			continue
		}
		before, after := previous.object(name), current.object(name)
		change := sdk.Object{Kind: "change", Name: name}
		switch {
		case before == nil:
			change.Verdict, change.Reason = "added", after["AUTHADD"]
		case after == nil:
			change.Verdict, change.Reason = "removed", before["AUTHADD"]
		default:
			if change.Verdict, change.Reason = "changed", describeChange(name, before, after); change.Reason == "" {
				continue
			}
		}
		if strings.HasPrefix(name, "AUTHREC") {
			authorities = append(authorities, change)
		} else {
			objects = append(objects, change)
		}
	}
	return append(objects, authorities...)
}

func allKeys[M ~map[string]V, V any](a, b M) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

// describeChange returns "" if the attributes are equivalent.
func describeChange(object string, before, after attributes) string {
	if before[wholeDefinition] != after[wholeDefinition] {
		return "definition changed (not shown)"
	}
	var parts []string
	for _, name := range allKeys(before, after) {
		switch from, to := before[name], after[name]; {
		case from == to, isSwitchedByEvent(name, before, after):
		case isSecret(object, name, from+" "+to), len(from) > maxValueLength, len(to) > maxValueLength:
			parts = append(parts, name+" changed (not shown)")
		case from == name || to == name:
			parts = append(parts, formatValue(from)+" -> "+formatValue(to))
		default:
			parts = append(parts, name+" "+formatValue(from)+" -> "+formatValue(to))
		}
	}
	if more := len(parts) - maxAttributes; more > 0 {
		parts = append(parts[:maxAttributes], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(parts, ", ")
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
	return strings.EqualFold(object, qmIni+" Variables") || secretName.MatchString(name) || secretValue.MatchString(value)
}

// maskMessage cuts a line at the first secret attribute.
func maskMessage(line string) string {
	return secretAssignment.ReplaceAllString(line, "$1 (not shown)")
}
