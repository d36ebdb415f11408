package runmqsc

import (
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/multi/amqerr"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// display implements DISPLAY. DISPLAY LOG exists only on z/OS.
func (p *executor) display(command mqsc.Command) (string, error) {
	switch object := command.Object(); object {
	case "QMSTATUS":
		return p.displayStatus(command)
	case "QMGR":
		return p.displayManager(command)
	case "CONN":
		return p.displayConnections(command)
	case "QSTATUS", "QS":
		return p.displayQueueStatus(command)
	case "CHSTATUS", "CHS":
		// Simulated channels never run.
		return "", &commandError{p.message("AMQ8420", amqerr.Inserts{})}
	case "QUEUE", "Q":
		return p.displayObjects(command, classesOf(objects.FamilyOf(objects.Queue)...))
	case "CHANNEL", "CHL":
		return p.displayObjects(command, classesOf(objects.Channel, objects.ClientChannel))
	default:
		class, ok := classByKeyword(object)
		if !ok {
			return "", &syntaxError{0}
		}
		return p.displayObjects(command, []*objects.Class{class})
	}
}

// attribute describes an attribute of a T in DISPLAY QMSTATUS, CONN or QSTATUS.
type attribute[T any] struct {
	name  string
	since mqversion.Level
	value func(T) string
}

// always returns an attribute that exists in every release.
func always[T any](name string, value func(T) string) attribute[T] {
	return attribute[T]{name: name, value: value}
}

// since returns an attribute that exists from the given release on.
func since[T any](version, release, modification int, name string, value func(T) string) attribute[T] {
	return attribute[T]{name, mqversion.Level{Version: version, Release: release, Modification: modification}, value}
}

// availableAt returns the attributes that exist in release l.
func availableAt[T any](l mqversion.Level, all []attribute[T]) []attribute[T] {
	var saved []attribute[T]
	for _, a := range all {
		if l.AtLeast(a.since.Version, a.since.Release, a.since.Modification) {
			saved = append(saved, a)
		}
	}
	return saved
}

// hasAttribute returns a function that reports whether a name is in all.
func hasAttribute[T any](all []attribute[T]) func(string) bool {
	return func(name string) bool {
		for _, a := range all {
			if a.name == name {
				return true
			}
		}
		return false
	}
}

// cells returns the attribute values of item.
func cells[T any](all []attribute[T], item T) []cell {
	shown := make([]cell, len(all))
	for i, a := range all {
		shown[i] = cell{name: a.name, value: a.value(item)}
	}
	return shown
}

// format lays out the requested cells and those named in identity, which are always
// shown.
func (q query) format(all []cell, identity ...string) string {
	var shown []cell
	for _, c := range all {
		keep := q.selects(c.name)
		for _, name := range identity {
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

// formatMatching formats each matching item below the message id. It returns "" if none
// matches.
func formatMatching[T any](p *executor, q query, id string, all []attribute[T], items []T, matches func(T) bool, identity ...string) string {
	var b strings.Builder
	for _, o := range items {
		if shown := cells(all, o); matches(o) && q.matchesWhere(shown) {
			b.WriteString(p.message(id, amqerr.Inserts{}) + q.format(shown, identity...))
		}
	}
	return b.String()
}
