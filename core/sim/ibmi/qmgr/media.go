package qmgr

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// RecordImages records media images as the command RCDMQMIMG does and returns their
// number. A media image is a full copy of an object in the journal, so the image of a
// queue with many messages may span several receivers.
//
// New images move the media recovery point, the oldest journal entry that media recovery
// needs. Programs such as mqhk learn of this only when the queue manager publishes its
// recovery points, that is, reports them in the messages AMQ7460 and AMQ7462 and in the
// user space AMQJRNINF. RecordImages takes a checkpoint and publishes them only if all
// objects are selected and selection.Checkpoint is set.
//
// Damaged objects are skipped and reported at the end in a *[DamagedError].
func (m *Manager) RecordImages(ctx context.Context, selection Selection) (int, error) {
	count := 0
	var damaged DamagedError
	err := m.write(ctx, "recording media images", func(e *engine.Engine) error {
		m.checkpointMu.Lock()
		defer m.checkpointMu.Unlock()
		objects, err := selection.objects(e)
		if err != nil {
			return err
		}
		for _, o := range objects {
			err := e.RecordImages(ctx, o.Ref)
			switch {
			case errors.Is(err, engine.ErrDamaged):
				damaged.Objects = append(damaged.Objects, o.Ref)
			case errors.Is(err, engine.ErrNoObject): // deleted concurrently
			case err != nil:
				return err
			default:
				count++
			}
		}
		return m.checkpointAfterImages(ctx, e, selection)
	})
	if len(damaged.Objects) > 0 {
		err = errors.Join(err, &damaged)
	}
	return count, err
}

// checkpointAfterImages takes a checkpoint and publishes the recovery points if selection
// requests that.
func (m *Manager) checkpointAfterImages(ctx context.Context, e *engine.Engine, selection Selection) error {
	if !selection.isAll() || !selection.Checkpoint {
		return m.handleEvent(ctx, onSomeImages, e)
	}
	// The images may have filled a receiver, and the change to the next receiver makes a
	// checkpoint due. This checkpoint replaces that one, unless it fails.
	wasDue := m.writer.checkpointDue.Swap(false)
	err := m.handleEvent(ctx, onAllImages, e)
	if err != nil && wasDue {
		m.writer.checkpointDue.Store(true)
	}
	return err
}

// Recreate recovers damaged objects from their media images as the command RCRMQMOBJ
// does, sends the message AMQ7461 for each, and returns their number. Undamaged objects
// are skipped.
//
// If a needed receiver is unavailable, it stops with an *os400.Error AMQ7432 that wraps
// the *engine.LogError and is also sent to the message queue QMQMMSG. Objects already
// recovered stay recovered.
func (m *Manager) Recreate(ctx context.Context, selection Selection) (int, error) {
	count := 0
	err := m.write(ctx, "re-creating objects", func(e *engine.Engine) error {
		objects, err := selection.objects(e)
		if err != nil {
			return err
		}
		for _, o := range objects {
			recovered, err := e.RecoverObject(ctx, o.Ref)
			if err != nil {
				return fmt.Errorf("re-creating %s: %w", o.Ref, err)
			}
			if !recovered {
				continue
			}
			count++
			if err := m.sendForObjects("AMQ7461", []engine.Ref{o.Ref}); err != nil {
				return err
			}
		}
		return nil
	})
	return count, err
}

// ErrSelection means that [Selection.Type] is invalid or [Selection.Name] is empty.
var ErrSelection = errors.New("invalid object selection")

// Selection selects objects by name and type, like the OBJ and OBJTYPE parameters of
// RCDMQMIMG and RCRMQMOBJ.
type Selection struct {
	// Name is *ALL, an object's name, or a generic name: a prefix and an asterisk.
	Name string
	// Type is *ALL, *Q (queues), *LCLQ (local queues), *MQM (the queue manager object),
	// *CTLG (the object catalogue) or another key of objectTypes.
	Type string
	// Checkpoint corresponds to the parameter DSPJRNDTA(*YES). If Name and Type are both
	// *ALL, it makes RecordImages take a checkpoint and publish the recovery points.
	Checkpoint bool
}

// objectTypes maps the OBJTYPE values that IBM documents for RCDMQMIMG and RCRMQMOBJ to
// object kinds. Types without a kind are valid but not simulated.
var objectTypes = map[string][]engine.Kind{
	"*ALL":  {engine.Queue, kindManager, kindCatalogue},
	"*Q":    {engine.Queue},
	"*LCLQ": {engine.Queue},
	"*MQM":  {kindManager},
	"*CTLG": {kindCatalogue},
	"*ALSQ": nil, "*MDLQ": nil, "*RMTQ": nil, "*AUTHINFO": nil, "*NMLIST": nil, "*PRC": nil, "*CHL": nil,
	"*CLTCN": nil, "*LSR": nil, "*SVC": nil, "*SYNCFILE": nil, "*TOPIC": nil, "*CLCHLTAB": nil,
}

// typeOf returns the OBJTYPE value that messages use for kind.
func typeOf(kind engine.Kind) string {
	switch kind {
	case kindManager:
		return "*MQM"
	case kindCatalogue:
		return "*CTLG"
	}
	return "*LCLQ"
}

func (s Selection) isAll() bool { return s.Name == "*ALL" && s.Type == "*ALL" }

// objects returns the selected objects in order of definition. It returns
// engine.ErrNoObject if a non-generic name matches nothing.
func (s Selection) objects(e *engine.Engine) ([]engine.Object, error) {
	kinds, ok := objectTypes[s.Type]
	if !ok || s.Name == "" {
		return nil, fmt.Errorf("%w: OBJ(%s) OBJTYPE(%s)", ErrSelection, s.Name, s.Type)
	}
	var found []engine.Object
	for _, o := range e.Objects() {
		if slices.Contains(kinds, o.Ref.Kind) && s.matches(o.Ref.Name) {
			found = append(found, o)
		}
	}
	if len(found) == 0 && s.Name != "*ALL" && !strings.HasSuffix(s.Name, "*") {
		return nil, fmt.Errorf("%s, type %s: %w", s.Name, s.Type, engine.ErrNoObject)
	}
	return found, nil
}

func (s Selection) matches(name string) bool {
	return s.Name == "*" || os400.MatchGeneric(s.Name, name)
}

// managerObjects returns the queue manager object and the catalogue (the list of its
// objects), whose images MQ records automatically.
func managerObjects(e *engine.Engine) []engine.Ref {
	return filterUndamaged(e, func(o engine.Object) bool { return o.Ref.Kind != engine.Queue })
}

// objectsWithoutMessages returns the objects whose images are recorded whenever the queue
// manager ends: all undamaged objects except non-empty local queues.
func objectsWithoutMessages(e *engine.Engine) []engine.Ref {
	return filterUndamaged(e, func(o engine.Object) bool {
		return o.Ref.Kind != engine.Queue || o.Depth == 0 && o.Uncommitted == 0
	})
}

func undamagedObjects(e *engine.Engine) []engine.Ref {
	return filterUndamaged(e, func(engine.Object) bool { return true })
}

// filterUndamaged returns the undamaged objects that match.
func filterUndamaged(e *engine.Engine, match func(engine.Object) bool) []engine.Ref {
	var refs []engine.Ref
	for _, o := range e.Objects() {
		if !o.Damaged && match(o) {
			refs = append(refs, o.Ref)
		}
	}
	return refs
}

// DamagedError lists the damaged objects whose media images could not be recorded. It
// wraps engine.ErrDamaged.
type DamagedError struct {
	Objects []engine.Ref // at least one, in order of definition
}

// Error names the objects with their types.
func (e *DamagedError) Error() string {
	names := make([]string, len(e.Objects))
	for i, ref := range e.Objects {
		names[i] = ref.Name + " " + typeOf(ref.Kind)
	}
	return fmt.Sprintf("recording media images: %s: %v", strings.Join(names, ", "), engine.ErrDamaged)
}

// Unwrap returns engine.ErrDamaged.
func (e *DamagedError) Unwrap() error { return engine.ErrDamaged }

// Damage injects a fault by damaging an object and sends AMQ7472. The object is a local
// queue name, *MQM for the queue manager object or *CTLG for the catalogue.
func (m *Manager) Damage(ctx context.Context, object string) error {
	ref := engine.Ref{Kind: engine.Queue, Name: object}
	switch strings.ToUpper(object) {
	case typeOf(kindManager):
		ref = engine.Ref{Kind: kindManager, Name: m.Name()}
	case typeOf(kindCatalogue):
		ref = engine.Ref{Kind: kindCatalogue, Name: catalogueName}
	}
	return m.write(ctx, "damaging "+object, func(e *engine.Engine) error {
		if err := e.Damage(ctx, ref); err != nil {
			return err
		}
		return m.sendForObjects("AMQ7472", []engine.Ref{ref})
	})
}

// CountNonPersistent returns the number of non-persistent messages, which [Manager.Crash]
// would lose. Uncommitted messages are not counted. It returns 0 if the queue manager is
// stopped or suspended (saved to disk between simulator commands).
func (m *Manager) CountNonPersistent() int {
	n := 0
	count := func(msg engine.Message) bool {
		if !msg.Persistent {
			n++
		}
		return true
	}
	_ = m.withEngine("counting messages", func(e *engine.Engine) error { // a stopped queue manager has no messages
		for _, o := range e.Objects() {
			if o.Ref.Kind == engine.Queue {
				_ = e.Browse(o.Ref.Name, count) // a damaged or deleted queue counts as empty
			}
		}
		return nil
	})
	return n
}
