package objects

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// The media recovery commands rcdmqimg and rcrmqobj select objects by type (the -t flag)
// and by name. This file resolves both, and decides which objects can be recovered.

// fileTypeNames maps the -t values that name files instead of objects to their kinds.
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
		if other == kind && typeName != "ctlg" { // "ctlg" is only an abbreviation of "catalog"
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

// Recoverable reports whether an object can be recreated from a linear log. Its kind must
// have media images, and it must not be excluded by the attribute IMGRCOVQ (for local
// queues) or IMGRCOVO (for most other objects). By default these exclude nothing.
// attributes are those of the object, and managerAttrs those of the queue manager.
func Recoverable(ref engine.Ref, attributes, managerAttrs map[string]string) bool {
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
		return managerAttrs["IMGRCOVQ"] != "NO"
	case AuthInfo, Listener, Namelist, Process, AliasQueue, RemoteQueue, Service:
		return managerAttrs["IMGRCOVO"] != "NO"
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
