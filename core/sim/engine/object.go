package engine

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/core/internal/wal"
)

// Kind is an object type, such as "queue" or "channel".
type Kind string

// The kinds that have a meaning to the engine.
const (
	// Queue is a local queue, the only kind that holds messages.
	Queue Kind = "queue"
	// QueueManager is the queue manager object, without which a start fails.
	QueueManager Kind = "queue-manager"
)

// Ref names an object. The platform checks names, because they become file names.
type Ref struct {
	Kind Kind
	Name string
}

func (r Ref) String() string { return string(r.Kind) + " " + r.Name }

// Object is a queue or another named resource. Callers must not modify it.
type Object struct {
	Ref
	// Attributes mean nothing to the engine. A damaged object has its last known ones.
	Attributes map[string]string
	// Image is where media recovery begins, or zero if the object cannot be recovered.
	Image   Point
	Damaged bool
	// Saved is the log position up to which the object's file has all changes, or 0 if
	// there is no file yet. FileBytes and Checksum describe that file.
	Saved     wal.LSN
	FileBytes int64
	Checksum  uint32

	*queue
}

// apply makes the change of a record to the content of the object.
func (o *Object) apply(r *Record, u *Unit) error {
	o.changed = true
	switch r.Kind {
	case Put:
		o.put(Message{Sequence: r.Sequence, Persistent: true, PutTime: r.Time, Body: bytes.Clone(r.Body)}, u)
	case Get:
		m := o.find(r.Sequence)
		if m == nil {
			return fmt.Errorf("%w: %s lacks message %d, which the log removes at %d", ErrDamaged, o.Ref, r.Sequence, r.LSN)
		}
		o.get(m, u)
	case Clear:
		o.messages.Init()
	default: // Define or Alter
		o.Attributes = nil
		return json.Unmarshal(r.Body, &o.Attributes)
	}
	return nil
}

// Objects returns all objects, sorted by kind and name.
func (e *Engine) Objects() []*Object {
	return slices.SortedFunc(maps.Values(e.objects), func(a, b *Object) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
}

// Object returns an object, which may be damaged, or [ErrNoObject].
func (e *Engine) Object(ref Ref) (*Object, error) {
	if o := e.objects[ref]; o != nil {
		return o, nil
	}
	return nil, fmt.Errorf("%s: %w", ref, ErrNoObject)
}

func (e *Engine) undamaged(ref Ref) (*Object, error) {
	o, err := e.Object(ref)
	if err == nil && o.Damaged {
		return nil, fmt.Errorf("%s: %w", ref, ErrDamaged)
	}
	return o, err
}

// Define creates an object. It is durable after the next force, so that many can be defined
// quickly.
func (e *Engine) Define(ref Ref, attributes map[string]string) error {
	if e.objects[ref] != nil {
		return fmt.Errorf("%s: %w", ref, ErrExists)
	}
	return e.write(&Record{Kind: Define, Ref: ref, Body: encodeJSON(attributes)})
}

// Alter replaces all attributes of an object. It records a media image of each object that
// becomes recoverable.
func (e *Engine) Alter(ref Ref, attributes map[string]string) error {
	if _, err := e.undamaged(ref); err != nil {
		return err
	}
	if err := e.writeForced(&Record{Kind: Alter, Ref: ref, Body: encodeJSON(attributes)}); err != nil {
		return err
	}
	return e.updateImages()
}

// Delete deletes an object, even a damaged one. It deletes a queue with messages only if
// purge is set.
func (e *Engine) Delete(ref Ref, purge bool) error {
	o, err := e.Object(ref)
	switch {
	case err != nil:
		return err
	case e.inUse(o):
		return fmt.Errorf("%s: %w", ref, ErrInUse)
	case o.messages.Len() > 0 && !purge:
		return fmt.Errorf("%s: %w", ref, ErrNotEmpty)
	}
	return e.writeForced(&Record{Kind: Delete, Ref: ref})
}

// Clear removes all messages from a queue.
func (e *Engine) Clear(queue string) error {
	o, err := e.undamaged(Ref{Queue, queue})
	if err != nil {
		return err
	}
	if e.inUse(o) {
		return fmt.Errorf("%s: %w", o.Ref, ErrInUse)
	}
	return e.writeForced(&Record{Kind: Clear, Ref: o.Ref})
}

// inUse reports whether an active unit of work has changed o.
func (e *Engine) inUse(o *Object) bool {
	return o.Kind == Queue && slices.ContainsFunc(e.Units(), func(u *Unit) bool { return slices.Contains(u.Queues, o.Name) })
}

func encodeJSON(value any) []byte {
	b, _ := json.Marshal(value) //nolint:errchkjson // only plain data of this package is passed
	return b
}
