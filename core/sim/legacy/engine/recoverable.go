package engine

import (
	"context"
	"fmt"
	"maps"
)

// An object is "recoverable" if media recovery can restore it. That requires attributes
// that enable media recovery, a media image (a copy of the object in the log), and the
// log since that image.
//
// While an object's attributes disable media recovery, no log is retained for it, and its
// flag noImage is set. Before [Engine.Alter] enables media recovery again, a new image
// must therefore be recorded. Such an image is called an "early image".

// isRecoverable reports whether media recovery is enabled for o and the log has been
// retained since its last image.
func (e *Engine) isRecoverable(o *object) bool { return !o.noImage && e.recoveryEnabled(o) }

// recoveryEnabled reports whether the attributes of o enable media recovery, as decided
// by the callback [Options.Recoverable]. Without a callback, it is always enabled. For a
// damaged object, the last known attributes are used. If there are none, recoveryEnabled
// returns true, so that isRecoverable depends only on o.noImage.
func (e *Engine) recoveryEnabled(o *object) bool {
	switch {
	case e.opts.Recoverable == nil || o.damaged && o.lastAttrs == nil:
		return true
	case o.damaged:
		return e.opts.Recoverable(o.ref, o.lastAttrs, e.managerAttrs())
	}
	return e.opts.Recoverable(o.ref, o.attrs, e.managerAttrs())
}

// managerAttrs returns the attributes of the queue manager object ([Options.Manager]), or
// nil if they are unknown.
func (e *Engine) managerAttrs() map[string]string {
	switch o := e.objects[e.opts.Manager]; {
	case o == nil:
		return nil
	case o.damaged:
		return o.lastAttrs
	default:
		return o.attrs
	}
}

// releaseUnneededImages stops retaining the log for objects that have media recovery
// disabled, and for all early images.
func (e *Engine) releaseUnneededImages() {
	for _, o := range e.objects {
		o.hasEarlyImage = false
		if !e.recoveryEnabled(o) {
			o.noImage = true
		}
	}
}

// retainsLog reports whether the log is retained for the last image of o.
func (e *Engine) retainsLog(o *object) bool { return o.hasEarlyImage || e.isRecoverable(o) }

// discardUncommittedWork removes the puts and gets on o from all units of work. It is
// used for a damaged, unrecoverable object, which can only be deleted.
func (e *Engine) discardUncommittedWork(o *object) {
	for _, u := range e.units {
		remaining := u.ops[:0]
		for _, change := range u.ops {
			if change.object != o.id {
				remaining = append(remaining, change)
			}
		}
		u.ops = remaining
	}
}

// Alter replaces the attributes of an object. If that makes objects recoverable
// ([Options.Recoverable]), their media images are recorded first, because their earlier
// log records may already be deleted. No image can be recorded of a damaged object, so it
// stays unrecoverable.
func (e *Engine) Alter(ctx context.Context, ref Ref, attributes map[string]string) error {
	attrs := maps.Clone(attributes)
	if attrs == nil {
		attrs = map[string]string{}
	}
	if err := e.alter(ctx, ref, attrs); err != nil {
		return fmt.Errorf("altering: %w", err)
	}
	return e.Force(ctx, 0)
}

// alter implements Alter, but does not wait for the alter record to be durable.
func (e *Engine) alter(ctx context.Context, ref Ref, attrs map[string]string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return err
	}
	o, err := e.lookupUndamaged(ref)
	if err != nil {
		return err
	}
	newlyRecoverable := e.findNewlyRecoverable(o, attrs)
	var needImage []Ref
	for _, candidate := range newlyRecoverable {
		if !candidate.hasEarlyImage {
			needImage = append(needImage, candidate.ref)
		}
	}
	if err = e.recordImagesLocked(ctx, needImage, true /* early */); err == nil {
		_, err = e.write(ctx, &record{kind: recAlter, object: o.id, attrs: attrs})
	}
	if err != nil {
		e.releaseUnneededImages()
		return err
	}
	o.alter(attrs)
	for _, candidate := range newlyRecoverable {
		candidate.noImage, candidate.hasEarlyImage = false, false
	}
	e.releaseUnneededImages()
	return nil
}

// NewlyRecoverable returns the objects that an Alter with these attributes would make
// recoverable. Each of them needs a media image.
func (e *Engine) NewlyRecoverable(ref Ref, attributes map[string]string) []Object {
	e.mu.Lock()
	defer e.mu.Unlock()
	o := e.objects[ref]
	if o == nil || o.damaged {
		return nil
	}
	var all []Object
	for _, candidate := range e.findNewlyRecoverable(o, attributes) {
		all = append(all, e.describe(candidate))
	}
	return all
}

// findNewlyRecoverable returns, in definition order, the undamaged objects that become
// recoverable if the attributes of o are replaced with attrs. Altering the queue manager
// object can affect all objects.
func (e *Engine) findNewlyRecoverable(o *object, attrs map[string]string) []*object {
	if e.opts.Recoverable == nil {
		return nil
	}
	affected := []*object{o}
	managerAttrs := e.managerAttrs()
	if o.ref == e.opts.Manager {
		affected, managerAttrs = e.orderedObjects(), attrs
	}
	var all []*object
	for _, candidate := range affected {
		candidateAttrs := candidate.attrs
		if candidate == o {
			candidateAttrs = attrs
		}
		if !candidate.damaged && !e.isRecoverable(candidate) && e.opts.Recoverable(candidate.ref, candidateAttrs, managerAttrs) {
			all = append(all, candidate)
		}
	}
	return all
}

// ImageBeforeAlter records early images: images of objects that a following
// [Engine.Alter] will make recoverable. If the log cannot hold all images at once, the
// caller can record them in several calls with checkpoints in between. The log is
// retained for these images until the next Alter, [Engine.DiscardEarlyImages] or
// shutdown.
func (e *Engine) ImageBeforeAlter(ctx context.Context, objects ...Ref) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return err
	}
	return e.recordImagesLocked(ctx, objects, true /* early */)
}

// DiscardEarlyImages releases the log retained by [Engine.ImageBeforeAlter] when the
// Alter will not happen.
func (e *Engine) DiscardEarlyImages() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.releaseUnneededImages()
}
