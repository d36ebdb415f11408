package objects

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// fileTypeNames maps the -t values for files that are not MQSC objects.
var fileTypeNames = map[string]engine.Kind{
	"catalog": Catalogue, "ctlg": Catalogue, "syncfile": SyncFile, "clchltab": ClientChannelTable,
}

// ByTypeName returns the kinds that a -t value of rcdmqimg or rcrmqobj selects, and
// whether the value is valid. "all" and "*" select every kind, and "q" every kind of
// queue.
func ByTypeName(typeName string) ([]engine.Kind, bool) {
	typeName = strings.ToLower(typeName)
	if kind, ok := fileTypeNames[typeName]; ok {
		return []engine.Kind{kind}, true
	}
	var kinds []engine.Kind
	for _, c := range Classes() {
		if typeName == "all" || typeName == "*" || slices.Contains(c.TypeOptions, typeName) {
			kinds = append(kinds, c.Kind)
		}
	}
	return kinds, kinds != nil
}

// TypeName returns the name of a kind in messages such as "Media image for object QL.A,
// type qlocal recorded."
func TypeName(kind engine.Kind) string {
	for typeName, other := range fileTypeNames {
		if other == kind && typeName != "ctlg" {
			return typeName
		}
	}
	return ClassOf(kind).TypeName
}

// IsSingleton reports whether a queue manager has exactly one object of the kind.
// Commands omit its name.
func IsSingleton(kind engine.Kind) bool {
	switch kind {
	case QueueManager, Catalogue, SyncFile, ClientChannelTable:
		return true
	}
	return false
}

// Recoverable reports whether an object can be recreated from a linear log: its kind has
// media images, and neither IMGRCOVO nor IMGRCOVQ excludes it. By default they exclude
// nothing.
func Recoverable(ref engine.Ref, attributes, manager map[string]string) bool {
	switch ref.Kind {
	case Catalogue, SyncFile:
		return true // part of the queue manager itself
	case ClientChannelTable:
		return false // derived from the channels, without an image
	}
	if c := ClassOf(ref.Kind); !c.HasImage {
		return false
	}
	switch ref.Kind {
	case Queue:
		switch attributes["IMGRCOVQ"] {
		case "YES":
			return true
		case "NO":
			return false
		}
		return manager["IMGRCOVQ"] != "NO"
	case AuthInfo, Listener, Namelist, Process, AliasQueue, RemoteQueue, Service:
		return manager["IMGRCOVO"] != "NO"
	}
	return true
}

// MatchName reports whether name matches pattern, in which a trailing "*" matches any
// suffix.
func MatchName(pattern, name string) bool {
	if stem, generic := strings.CutSuffix(pattern, "*"); generic {
		return strings.HasPrefix(name, stem)
	}
	return pattern == name
}
