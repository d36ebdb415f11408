package qmgr

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// ErrObjectType reports an object type that rcdmqimg and rcrmqobj do not accept.
var ErrObjectType = errors.New("invalid object type")

// Selection selects objects for the commands rcdmqimg (record media image) and rcrmqobj
// (recreate object). Type is the value of their -t option, such as "all" or "qlocal".
// Name may be generic, that is, end in the wildcard "*".
type Selection struct{ Type, Name string }

// find returns the selected objects in definition order, or [engine.ErrNoObject] if there
// are none.
func (s Selection) find(e *engine.Engine) ([]engine.Object, error) {
	kinds, ok := objects.ByTypeName(s.Type)
	if !ok {
		return nil, fmt.Errorf("%w: %q", ErrObjectType, s.Type)
	}
	isAll := len(kinds) > 1 && slices.Contains(kinds, objects.QueueManager) // the type is "all" or "*"
	if isAll {
		// "all" selects only the kinds that have media images, which excludes channels. It
		// also selects two of the queue manager's own files: the object catalogue and the
		// channel synchronization file.
		kinds = slices.DeleteFunc(kinds, func(kind engine.Kind) bool { return !objects.ClassOf(kind).HasImage })
		kinds = append(kinds, objects.Catalogue, objects.SyncFile)
	}
	var found []engine.Object
	for _, object := range e.Objects() {
		if slices.Contains(kinds, object.Ref.Kind) && s.matchesName(object.Ref) {
			found = append(found, object)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%s, type %s: %w", s.Name, s.Type, engine.ErrNoObject)
	}
	return found, nil
}

// matchesName reports whether the name of ref is selected. The name is optional for
// objects that exist once per queue manager.
func (s Selection) matchesName(ref engine.Ref) bool {
	if objects.IsSingleton(ref.Kind) && s.Name == "" {
		return true
	}
	return objects.MatchName(s.Name, ref.Name)
}

// isGeneric reports whether the name ends in a wildcard.
func (s Selection) isGeneric() bool { return strings.HasSuffix(s.Name, "*") }
