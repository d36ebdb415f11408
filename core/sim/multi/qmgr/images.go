package qmgr

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// Image records media images of the selected objects as rcdmqimg does, then takes a
// checkpoint, which publishes the recovery points. It returns an outcome for each object;
// an object that cannot be recorded does not stop the others. The error is [ErrLogType]
// for a circular log and [engine.ErrNoObject] if nothing matches.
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
		m.logOwner.eventPending.Store(false)
		m.putLoggerEvent(ctx, e)
		return nil
	})
	m.endIfDamaged(ctx)
	return results, err
}

func (m *Manager) isLinear() bool { return m.currentConfig().log.Kind == extents.Linear }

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

// imageOne records an image of one object. The outcome is empty if the object was deleted
// in the meantime.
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
	switch err := m.recordImage(ctx, e, object, e.Image); {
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

// imageAtEnd records the images that every clean end does: those of processes, non-local
// queues and empty local queues.
func (m *Manager) imageAtEnd(ctx context.Context, e *engine.Engine) error {
	if !m.isLinear() {
		return nil
	}
	var selected []engine.Object
	for _, object := range e.Objects() {
		if !object.Damaged && isImagedAtEnd(object) {
			selected = append(selected, object)
		}
	}
	_, err := m.imageEach(ctx, e, selected)
	return err
}

func isImagedAtEnd(object engine.Object) bool {
	switch object.Ref.Kind {
	case objects.Process, objects.RemoteQueue, objects.AliasQueue, objects.ModelQueue:
		return true
	case engine.Queue:
		return object.Depth == 0 && object.Uncommitted == 0
	}
	return false
}

// cacheAttributes caches the attributes of the queue manager object.
func (m *Manager) cacheAttributes(e *engine.Engine) {
	if object, err := e.Object(m.managerRef()); err == nil && !object.Damaged {
		m.attributes.Store(&object.Attributes)
	}
}

// attribute returns a cached queue manager attribute, or its default.
func (m *Manager) attribute(name string) string {
	if cached := m.attributes.Load(); cached != nil {
		if value, ok := (*cached)[name]; ok {
			return value
		}
	}
	return objects.DefaultValue(objects.QueueManager, m.level, name)
}

// isRecoverable reports whether an object is media-recoverable. That requires a linear
// log, an object type that has images (channels do not), and that neither IMGRCOVO nor
// IMGRCOVQ excludes the object.
func (m *Manager) isRecoverable(ref engine.Ref, attributes, manager map[string]string) bool {
	if !m.isLinear() || ref.Kind == objects.Queue && isTemporary(attributes) {
		return false
	}
	return objects.Recoverable(ref, attributes, manager)
}

// isTemporary reports whether a queue is a temporary dynamic queue. Such queues are not
// logged.
func isTemporary(attributes map[string]string) bool { return attributes["DEFTYPE"] == "TEMPDYN" }

// imageAutomatically implements IMGSCHED(AUTO): it records an image of each object whose
// last image is older than IMGINTVL minutes or IMGLOGLN MB of log. Both values are
// targets, not guarantees: an image that does not fit in the log is postponed, and no
// unit of work is rolled back for it.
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

// imageFits reports whether the log has space for an image of object, taking a checkpoint if
// that would help. If not, it writes the log-full messages.
func (m *Manager) imageFits(ctx context.Context, e *engine.Engine, object engine.Object) (bool, error) {
	size, err := m.imageCost(e, object)
	if err != nil {
		return false, nil // damaged or deleted in the meantime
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

// isImageDue reports whether an automatic image of object is due.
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

// ErrObjectType reports an object type that rcdmqimg and rcrmqobj do not accept.
var ErrObjectType = errors.New("invalid object type")

// Selection selects objects for rcdmqimg and rcrmqobj by type (the -t value, such as all
// or qlocal) and by name, which may be generic.
type Selection struct{ Type, Name string }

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

// RecreateResult is the result of rcrmqobj for one object.
type RecreateResult struct {
	Ref     engine.Ref
	Outcome Outcome
	Err     error
}

// find returns the selected objects in definition order, or [engine.ErrNoObject] if there
// are none.
func (s Selection) find(e *engine.Engine) ([]engine.Object, error) {
	kinds, ok := objects.ByTypeName(s.Type)
	if !ok {
		return nil, fmt.Errorf("%w: %q", ErrObjectType, s.Type)
	}
	if len(kinds) > 1 && slices.Contains(kinds, objects.QueueManager) {
		// "all" selects only the kinds that have images, which excludes channels.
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

// Recreate performs media recovery as rcrmqobj does: it recreates damaged objects from
// their images and the log that follows, and returns an outcome for each.
//
// If an extent is missing, Recreate stops at that object and returns an [*Error] with ID
// AMQ6767 that wraps the [*engine.LogError]. It succeeds once that extent and all later
// ones are restored. For a circular log it returns [ErrLogType], unless the selection is
// a derived file, which needs no image.
func (m *Manager) Recreate(ctx context.Context, selection Selection) ([]RecreateResult, error) {
	var results []RecreateResult
	err := m.withLogSpace(ctx, "recreating objects", int64(m.costs.Define+m.costs.Delete), func(e *engine.Engine) error {
		found, err := selection.find(e)
		if errors.Is(err, ErrObjectType) || err != nil && m.isLinear() {
			return err
		}
		if !m.isLinear() && (err != nil || !isDerived(found[0].Ref.Kind)) {
			return &Error{ID: "AMQ7044", Err: ErrLogType}
		}
		for _, object := range found {
			if selection.isGeneric() && !object.Damaged {
				continue // a generic name selects only damaged objects
			}
			result := m.recreateOne(ctx, e, object)
			results = append(results, result)
			if result.Err != nil && result.Outcome == NoImage {
				return result.Err
			}
		}
		return nil
	})
	return results, err
}

// isDerived reports whether a file is recreated from the queue manager's other data
// instead of from an image.
func isDerived(kind engine.Kind) bool {
	return kind == objects.SyncFile || kind == objects.ClientChannelTable
}

func (m *Manager) recreateOne(ctx context.Context, e *engine.Engine, object engine.Object) RecreateResult {
	result := RecreateResult{Ref: object.Ref}
	recreated, err := m.recreateObject(ctx, e, object.Ref)
	var logErr *engine.LogError
	switch {
	case err == nil && recreated:
		m.clearDamageReported(object.Ref)
		result.Outcome, result.Err = Recreated, m.logMessage("AMQ7081", objectInserts(object.Ref))
	case err == nil:
		result.Outcome = NotDamaged
	case errors.Is(err, engine.ErrNotRecoverable):
		result.Outcome, result.Err = NotRecoverable, err
	case errors.As(err, &logErr):
		mqErr := m.missingExtentError(logErr, fmt.Errorf("%w: %w", ErrNoImage, err))
		result.Outcome, result.Err = NoImage, errors.Join(mqErr, m.logMessage(mqErr.ID, mqErr.Inserts))
	default:
		result.Outcome, result.Err = Damaged, err
	}
	return result
}

func (m *Manager) recreateObject(ctx context.Context, e *engine.Engine, ref engine.Ref) (bool, error) {
	if !isDerived(ref.Kind) {
		return e.RecoverObject(ctx, ref)
	}
	if err := e.Delete(ctx, ref, false); err != nil {
		return false, err
	}
	if ref == channelTable {
		return true, m.updateChannelTable(ctx, e)
	}
	if err := e.Define(ctx, ref, nil); err != nil {
		return true, err
	}
	return true, e.Harden(ctx, ref)
}
