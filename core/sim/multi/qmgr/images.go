package qmgr

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// Image records media images of the selected objects as the command rcdmqimg does. A
// media image is a copy of an object in the log, from which the object can be recreated
// if it is damaged. Image then takes a checkpoint, which advances the recovery points.
//
// It returns an outcome for each object; an object that cannot be recorded does not stop
// the others. The error is [ErrLogType] for a circular log and [engine.ErrNoObject] if
// nothing matches.
func (m *Manager) Image(ctx context.Context, selection Selection) ([]ImageResult, error) {
	var results []ImageResult
	err := m.withEngine("recording media images", func(e *engine.Engine) error {
		if !m.isLinear() {
			return &Error{ID: "AMQ7044", Err: ErrLogType}
		}
		found, err := selection.find(e)
		if err != nil {
			return err
		}
		if results, err = m.imageEach(ctx, e, found); err != nil {
			return err
		}
		m.checkpointMu.Lock()
		defer m.checkpointMu.Unlock()
		if err := m.translateError(e, m.checkpoint(ctx, e)); err != nil {
			return err
		}
		// A logger event is a message that tells applications about changes to the log.
		// This one replaces any that was waiting to be sent.
		m.logOwner.eventPending.Store(false)
		m.putLoggerEvent(ctx, e)
		return nil
	})
	m.endIfDamaged(ctx)
	return results, err
}

// imageEach records an image of each object, stopping at the first error.
func (m *Manager) imageEach(ctx context.Context, e *engine.Engine, found []engine.Object) ([]ImageResult, error) {
	var results []ImageResult
	for _, object := range found {
		outcome, err := m.imageOne(ctx, e, object)
		if err != nil {
			return results, err
		}
		if outcome != "" {
			results = append(results, ImageResult{Ref: object.Ref, Outcome: outcome})
		}
	}
	return results, nil
}

// imageOne records an image of one object. The outcome is empty if the object has been
// deleted since it was selected.
func (m *Manager) imageOne(ctx context.Context, e *engine.Engine, object engine.Object) (Outcome, error) {
	if object.Damaged {
		return Damaged, nil
	}
	if isTemporary(object.Attributes) {
		return Temporary, nil
	}
	if !object.Recoverable {
		return NotRecoverable, nil
	}
	switch err := m.recordImage(ctx, e, object, e.RecordImages); {
	case err == nil:
		return Recorded, nil
	case errors.Is(err, engine.ErrDamaged):
		return Damaged, nil
	case errors.Is(err, engine.ErrNotRecoverable):
		return NotRecoverable, nil
	case errors.Is(err, engine.ErrNoObject):
		return "", nil
	default:
		return "", m.translateError(e, err)
	}
}

// recordShutdownImages records the media images that MQ records automatically at every
// clean shutdown of a queue manager with a linear log. They cover process definitions,
// remote, alias and model queues, and empty local queues.
func (m *Manager) recordShutdownImages(ctx context.Context, e *engine.Engine) error {
	if !m.isLinear() {
		return nil
	}
	var selected []engine.Object
	for _, object := range e.Objects() {
		if !object.Damaged && needsShutdownImage(object) {
			selected = append(selected, object)
		}
	}
	_, err := m.imageEach(ctx, e, selected)
	return err
}

func needsShutdownImage(object engine.Object) bool {
	switch object.Ref.Kind {
	case objects.Process, objects.RemoteQueue, objects.AliasQueue, objects.ModelQueue:
		return true
	case engine.Queue:
		return object.Depth == 0 && object.Uncommitted == 0
	}
	return false
}

// isRecoverable reports whether an object can be recreated from a media image. That
// requires a linear log and an object type that has images (channels do not). In
// addition, the attribute IMGRCOVQ (for queues) or IMGRCOVO (for other objects) must not
// turn media recovery off. attributes are those of the object.
func (m *Manager) isRecoverable(ref engine.Ref, attributes, managerAttributes map[string]string) bool {
	if !m.isLinear() || ref.Kind == objects.Queue && isTemporary(attributes) {
		return false
	}
	return objects.Recoverable(ref, attributes, managerAttributes)
}

// isTemporary reports whether a queue is a temporary dynamic queue. Such queues are not
// logged.
func isTemporary(attributes map[string]string) bool { return attributes["DEFTYPE"] == "TEMPDYN" }

// imageAutomatically implements the queue manager attribute IMGSCHED(AUTO). It records an
// image of each object for which IMGINTVL minutes have passed, or IMGLOGLN MB of log have
// been written, since its last image. Neither limit is guaranteed: an image that does not
// fit in the log is postponed, and no unit of work is rolled back to make space for it.
func (m *Manager) imageAutomatically(ctx context.Context, e *engine.Engine) error {
	if !m.isLinear() || m.attribute("IMGSCHED") != "AUTO" {
		return nil
	}
	status := e.Status()
	var due []engine.Object
	for _, object := range e.Objects() {
		if !object.Damaged && object.Recoverable && m.isImageDue(object, status) {
			due = append(due, object)
		}
	}
	if len(due) == 0 {
		return nil
	}
	// Record the deepest queues last, so that the small images are done before the log
	// can fill.
	slices.SortStableFunc(due, func(a, b engine.Object) int { return a.Depth - b.Depth })
	recorded := 0
	for _, object := range due {
		fits, err := m.imageFits(ctx, e, object)
		if err != nil {
			return err
		}
		if !fits {
			continue
		}
		if _, err := m.imageEach(ctx, e, []engine.Object{object}); err != nil && !isLogFull(err) {
			return err
		}
		recorded++
	}
	if recorded == 0 {
		return nil
	}
	m.logOwner.eventPending.Store(true)
	m.checkpointMu.Lock()
	defer m.checkpointMu.Unlock()
	return m.checkpoint(ctx, e)
}

// imageFits reports whether the log has space for an image of object. It first takes a
// checkpoint if that would free space. If the image does not fit, it reports a full log
// in the error log.
func (m *Manager) imageFits(ctx context.Context, e *engine.Engine, object engine.Object) (bool, error) {
	size, err := m.imageCost(e, object)
	if err != nil {
		return false, nil // the object was damaged or deleted in the meantime
	}
	m.checkpointMu.Lock()
	defer m.checkpointMu.Unlock()
	if m.hasSpace(e, size) {
		return true, nil
	}
	if m.checkpointWouldFree(e) {
		if err := ignoreLogFull(m.checkpoint(ctx, e)); err != nil || m.hasSpace(e, size) {
			return err == nil, err
		}
	}
	return false, m.reportLogFull(nil)
}

// isImageDue reports whether an automatic image of object is due. object.Media has the
// time and the log position (LSN) of its last image. A limit that is not a number, such
// as OFF, does not apply.
func (m *Manager) isImageDue(object engine.Object, status engine.Status) bool {
	if minutes, err := strconv.Atoi(m.attribute("IMGINTVL")); err == nil {
		if m.site.Now().Sub(object.Media.Time) >= time.Duration(minutes)*time.Minute {
			return true
		}
	}
	if megabytes, err := strconv.Atoi(m.attribute("IMGLOGLN")); err == nil {
		return int64(status.End-object.Media.LSN) >= int64(megabytes)<<20
	}
	return false
}

// Outcome is the result of recording or recreating one object.
type Outcome string

// Outcomes, with the corresponding message or rcdmqimg exit code.
const (
	Recorded       Outcome = "recorded"
	Recreated      Outcome = "recreated"
	NotDamaged     Outcome = "not damaged"           // AMQ7082
	NotRecoverable Outcome = "not media recoverable" // exit code 28
	Damaged        Outcome = "damaged"               // exit code 132
	NoImage        Outcome = "media image missing"   // exit code 66
	Busy           Outcome = "in use"                // exit code 136
	Temporary      Outcome = "temporary"             // exit code 135
)

// ImageResult is the result of rcdmqimg for one object.
type ImageResult struct {
	Ref     engine.Ref
	Outcome Outcome
}
