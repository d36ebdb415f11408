package engine

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/mqhk/mqhk/core/wal"
)

// Kind is an object type in lower-case letters and hyphens, such as "queue", "channel" or
// "queue-manager". Only [Queue] has a meaning to the engine.
type Kind string

// Queue is a local queue, the kind of object that holds messages.
const Queue Kind = "queue"

// Ref names an object.
type Ref struct {
	Kind Kind
	// Name has at most 48 characters: letters, digits and . / _ %.
	Name string
}

func (r Ref) String() string { return string(r.Kind) + " " + r.Name }

// maxNameLength is IBM's MQ_OBJECT_NAME_LENGTH. The simulator of each platform enforces
// the shorter limit for channels.
const maxNameLength = 48

func (r Ref) validate() error {
	validKind := r.Kind != "" && len(r.Kind) <= maxNameLength && strings.Trim(string(r.Kind), "abcdefghijklmnopqrstuvwxyz-") == ""
	if !validKind || r.Name == "" || len(r.Name) > maxNameLength {
		return fmt.Errorf("%w: %q", ErrInvalidName, r.String())
	}
	for _, c := range []byte(r.Name) {
		if !isLetter(c) && !strings.ContainsRune("0123456789./_%", rune(c)) {
			return fmt.Errorf("%w: %q", ErrInvalidName, r.String())
		}
	}
	return nil
}

func isLetter(c byte) bool { return c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z' }

// Object describes the current state of a queue, a channel or another named resource of
// the queue manager.
type Object struct {
	Ref        Ref
	Attributes map[string]string // nil if damaged
	// Media is the object's media recovery point: the position in the log of its last
	// media image or, if it has none, of its definition.
	Media   LogPoint
	Damaged bool
	// Recoverable reports whether media recovery is enabled ([Options.Recoverable]).
	Recoverable bool
	// Depth is the number of messages on a queue whose put is committed.
	Depth int
	// NonPersistent is the number of those messages that are non-persistent. They are
	// lost on shutdown, on a crash and if the queue is damaged.
	NonPersistent int
	// Current is the depth that MQ reports as CURDEPTH. Unlike Depth, it includes
	// uncommitted puts and excludes uncommitted gets.
	Current int
	// Uncommitted is the number of uncommitted puts and gets.
	Uncommitted int
	// Hardened is the log position up to which the object's changes have been written to
	// its file, or 0 if the object has no file yet.
	Hardened wal.LSN
	// FileBytes is the size of the object's file, or 0 if it has none yet.
	FileBytes int64
}

// object is the in-memory state of an object. A damaged object loses its messages and
// attributes but keeps its name, its media recovery point and its next message sequence
// number.
type object struct {
	queue // its messages; empty unless the object is a queue

	id         uint64 // the log position (LSN) of the record that defined it
	ref        Ref
	attrs      map[string]string
	mediaPoint LogPoint // see Object.Media
	damaged    bool
	// dirty means that the object's file lacks committed changes.
	dirty bool
	// attrsDirty means that the attributes in the file are out of date.
	attrsDirty bool
	// needsRewrite means that the next checkpoint must replace the file, because the file
	// is not known to be durable and a system crash could still lose parts of it.
	needsRewrite bool
	file         fileState

	// lastAttrs holds the last known attributes of a damaged object.
	lastAttrs map[string]string
	// rules caches the result of Options.Rules.
	rules *Rules
	// noImage means that the object has no usable media image, so no log is retained for
	// it. It is set when media recovery is disabled and stays set until an image is
	// recorded with media recovery enabled again.
	noImage bool
	// hasEarlyImage means that an image was recorded in preparation for enabling media
	// recovery, and that the log is retained for it; see [Engine.ImageBeforeAlter].
	hasEarlyImage bool
}

func newObject(id uint64, ref Ref, attrs map[string]string, media LogPoint) *object {
	return &object{id: id, ref: ref, attrs: attrs, mediaPoint: media, dirty: true, queue: queue{nextSequence: 1}}
}

// markForRewrite makes the next checkpoint replace the file. It is called for a file that
// is newer than the last complete checkpoint and so may not be durable.
func (o *object) markForRewrite() { o.needsRewrite, o.dirty = true, true }

// markDamaged discards the object's content.
func (o *object) markDamaged() {
	if o.attrs != nil {
		o.lastAttrs = o.attrs
	}
	o.damaged, o.attrs, o.rules, o.file, o.dirty, o.needsRewrite = true, nil, nil, fileState{}, false, false
	o.queue = queue{nextSequence: o.nextSequence}
}

func (o *object) checkUndamaged() error {
	if o.damaged {
		return fmt.Errorf("%s: %w", o.ref, ErrDamaged)
	}
	return nil
}

func (e *Engine) describe(o *object) Object {
	return Object{
		Ref: o.ref, Attributes: maps.Clone(o.attrs), Media: o.mediaPoint, Damaged: o.damaged, Recoverable: e.isRecoverable(o),
		Depth: o.depth, Current: o.currentDepth, NonPersistent: o.nonPersistent, Uncommitted: o.uncommitted, Hardened: o.file.hardened, FileBytes: o.file.size,
	}
}

// Define creates an object. The engine stores the attributes without interpreting them.
func (e *Engine) Define(ctx context.Context, ref Ref, attributes map[string]string) error {
	if err := ref.validate(); err != nil {
		return err
	}
	attrs := maps.Clone(attributes)
	if attrs == nil {
		attrs = map[string]string{}
	}
	return e.updateDurably(ctx, func() (*record, error) {
		if e.objects[ref] != nil {
			return nil, fmt.Errorf("defining %s: %w", ref, ErrExists)
		}
		return &record{kind: recDefine, ref: ref, attrs: attrs}, nil
	}, func(at LogPoint) {
		o := newObject(uint64(at.LSN), ref, attrs, at)
		e.addObject(o)
		o.noImage = !e.recoveryEnabled(o)
	})
}

// Delete deletes an object, even a damaged one. A queue with messages is deleted only if
// purge is set. It returns [ErrInUse] if the queue has uncommitted changes.
func (e *Engine) Delete(ctx context.Context, ref Ref, purge bool) error {
	var o *object
	return e.updateDurably(ctx, func() (_ *record, err error) {
		if o, err = e.lookup(ref); err != nil {
			return nil, fmt.Errorf("deleting: %w", err)
		}
		if e.hasUncommittedWork(o) {
			return nil, fmt.Errorf("deleting %s: %w", ref, ErrInUse)
		}
		if o.depth > 0 && !purge {
			return nil, fmt.Errorf("deleting %s: %w", ref, ErrNotEmpty)
		}
		return &record{kind: recDelete, object: o.id}, nil
	}, func(LogPoint) { e.removeObject(o) })
}

// Clear removes every message from a queue.
func (e *Engine) Clear(ctx context.Context, name string) error {
	var o *object
	return e.updateDurably(ctx, func() (_ *record, err error) {
		if o, err = e.lookupUndamaged(Ref{Queue, name}); err != nil {
			return nil, fmt.Errorf("clearing: %w", err)
		}
		if o.uncommitted > 0 {
			return nil, fmt.Errorf("clearing %s: %w", o.ref, ErrInUse)
		}
		return &record{kind: recClear, object: o.id}, nil
	}, func(LogPoint) {
		o.clear()
		o.dirty = true
	})
}

// Object returns a description of an object, which may be damaged.
func (e *Engine) Object(ref Ref) (Object, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	o, err := e.lookup(ref)
	if err != nil {
		return Object{}, err
	}
	return e.describe(o), nil
}

// Objects returns all objects in definition order.
func (e *Engine) Objects() []Object {
	e.mu.Lock()
	defer e.mu.Unlock()
	var all []Object
	for _, o := range e.orderedObjects() {
		all = append(all, e.describe(o))
	}
	return all
}

func (e *Engine) addObject(o *object) {
	e.objects[o.ref], e.objectsByID[o.id] = o, o
}

func (e *Engine) removeObject(o *object) {
	delete(e.objects, o.ref)
	delete(e.objectsByID, o.id)
	e.deleted = append(e.deleted, o.ref)
}

func (o *object) alter(attrs map[string]string) {
	o.attrs, o.rules, o.attrsDirty, o.dirty = attrs, nil, true, true
}

func (e *Engine) lookup(ref Ref) (*object, error) {
	o := e.objects[ref]
	if o == nil {
		return nil, fmt.Errorf("%s: %w", ref, ErrNoObject)
	}
	return o, nil
}

func (e *Engine) lookupUndamaged(ref Ref) (*object, error) {
	o, err := e.lookup(ref)
	if err == nil {
		err = o.checkUndamaged()
	}
	return o, err
}

// hasUncommittedWork reports whether an active unit of work has changed o. It searches
// the units of work because a damaged object has lost its own counters.
func (e *Engine) hasUncommittedWork(o *object) bool {
	for _, u := range e.units {
		for i := range u.ops {
			if u.ops[i].object == o.id {
				return true
			}
		}
	}
	return false
}
