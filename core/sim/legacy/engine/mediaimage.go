package engine

import (
	"context"
	"errors"
	"fmt"
)

// RecordImages records media images of objects, such as queues. An image is a complete
// copy of an object in the log. It includes uncommitted changes, so media recovery needs
// no older log records, and the object's media recovery point advances to the image.
//
// RecordImages blocks other calls. If it fails for one object, the preceding objects keep
// their new images.
func (e *Engine) RecordImages(ctx context.Context, objects ...Ref) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return err
	}
	return e.recordImagesLocked(ctx, objects, false /* isEarly */)
}

// recordImagesLocked logs the images and syncs the log to disk. The caller must hold
// e.mu. isEarly marks images that are recorded in advance, for objects whose media
// recovery is about to be enabled; see [Engine.ImageBeforeAlter].
func (e *Engine) recordImagesLocked(ctx context.Context, objects []Ref, isEarly bool) error {
	imageStarts := make([]LogPoint, 0, len(objects))
	var imageErr error
	for _, ref := range objects {
		begin, err := e.writeImage(ctx, ref)
		if err != nil {
			imageErr = fmt.Errorf("recording an image: %w", err)
			break
		}
		imageStarts = append(imageStarts, begin)
	}
	if len(imageStarts) == 0 {
		return imageErr
	}
	if err := e.force(ctx, e.lastLSN); err != nil {
		return errors.Join(imageErr, err)
	}
	for i, begin := range imageStarts {
		o := e.objects[objects[i]]
		o.mediaPoint, o.hasEarlyImage = begin, o.hasEarlyImage || isEarly
	}
	for _, ref := range objects[:len(imageStarts)] {
		e.platform.ImageRecorded(ref, e.recoveryPoints())
	}
	return imageErr
}

// writeImage logs the image of one object, as a header record, any number of content
// records and an end record. It returns the position of the header record.
func (e *Engine) writeImage(ctx context.Context, ref Ref) (LogPoint, error) {
	o, err := e.lookupUndamaged(ref)
	if err != nil {
		return LogPoint{}, err
	}
	begin, err := e.write(ctx, &record{kind: recImage, object: o.id, ref: o.ref, attrs: o.attrs, next: o.nextSequence})
	if err != nil {
		return LogPoint{}, err
	}
	for part := range e.imageParts(o) {
		if _, err := e.write(ctx, &record{kind: recImagePart, object: o.id, ops: part}); err != nil {
			return LogPoint{}, err
		}
	}
	_, err = e.write(ctx, &record{kind: recImageEnd, begin: begin.LSN})
	return begin, err
}

// imagePartSize returns the size limit of one image record. The content of an image is
// split over as many records ("parts") as needed.
func (e *Engine) imagePartSize() int {
	switch {
	case e.opts.ImagePartSize > 0:
		return e.opts.ImagePartSize
	case e.opts.PartSize > 0:
		return e.opts.PartSize
	}
	return defaultPartSize
}

// opOverheadBytes is the maximum size of an op in an image, excluding the message body.
// An op is one put or get (see record.go); an image stores each message as a put.
const opOverheadBytes = 40

// imageParts yields the ops of an image in groups that each fit in one log record.
func (e *Engine) imageParts(o *object) func(yield func([]op) bool) {
	return func(yield func([]op) bool) {
		var part []op
		size, limit := 0, e.imagePartSize()
		for change := range e.splitImageOps(o) {
			bytes := len(change.message.Body) + opOverheadBytes
			if len(part) > 0 && size+bytes > limit {
				if !yield(part) {
					return
				}
				part, size = nil, 0
			}
			part, size = append(part, change), size+bytes
		}
		if len(part) > 0 {
			yield(part)
		}
	}
}

// splitImageOps is like imageOps, but if [Options.PartSize] is set, it splits a message
// that does not fit in one record. The first op then carries the total length and the
// start of the body, and continuation ops carry the rest.
func (e *Engine) splitImageOps(o *object) func(yield func(op) bool) {
	limit := max(1, e.imagePartSize()-opOverheadBytes)
	return func(yield func(op) bool) {
		for change := range e.imageOps(o) {
			body := change.message.Body
			if e.opts.PartSize > 0 && len(body) > limit {
				change.totalLength, change.message.Body = len(body), body[:limit]
			}
			if !yield(change) {
				return
			}
			for rest := body[len(change.message.Body):]; len(rest) > 0; {
				n := min(limit, len(rest))
				if !yield(op{object: o.id, continuation: true, message: Message{Body: rest[:n]}}) {
					return
				}
				rest = rest[n:]
			}
		}
	}
}

// imageOps yields the committed persistent messages of o, then its uncommitted changes.
func (e *Engine) imageOps(o *object) func(yield func(op) bool) {
	return func(yield func(op) bool) {
		for m := range o.committed {
			if !yield(op{object: o.id, message: m.Message}) {
				return
			}
		}
		for change := range e.uncommittedOps(o) {
			if !yield(change) {
				return
			}
		}
	}
}

// uncommittedOps yields the uncommitted puts and gets of persistent messages on o. The
// puts include the message bodies.
func (e *Engine) uncommittedOps(o *object) func(yield func(op) bool) {
	return func(yield func(op) bool) {
		for _, u := range e.orderedUnits() {
			for _, change := range u.ops {
				if change.object != o.id {
					continue
				}
				m := o.find(change.message.Sequence)
				if m == nil || !m.Persistent {
					continue
				}
				if !change.isGet {
					change.message = m.Message
				}
				if !yield(change) {
					return
				}
			}
		}
	}
}

// ImageBytes returns an upper bound for the size of the messages in an image of the
// object, including per-message overhead. Platforms use it to reserve log space.
func (e *Engine) ImageBytes(ref Ref) (int64, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return 0, err
	}
	o, err := e.lookupUndamaged(ref)
	if err != nil {
		return 0, err
	}
	limit := max(1, e.imagePartSize()-opOverheadBytes)
	bytes := int64(0)
	for change := range e.imageOps(o) {
		n := len(change.message.Body)
		bytes += int64(n + opOverheadBytes*(1+n/limit))
	}
	return bytes, nil
}
