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
func (m *Manager) Image(ctx context.Context, s Selection) ([]Imaged, error) {
	var all []Imaged
	err := m.withEngine("recording media images", func(e *engine.Engine) error {
		if !m.isLinear() {
			return &Error{ID: "AMQ7044", Err: ErrLogType}
		}
		found, err := s.find(e)
		if err != nil {
			return err
		}
		if all, err = m.imageEach(ctx, e, found); err != nil {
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
	return all, err
}

func (m *Manager) isLinear() bool { return m.conf().log.Kind == extents.Linear }

// imageEach records an image of each object, stopping at the first error.
func (m *Manager) imageEach(ctx context.Context, e *engine.Engine, found []engine.Object) ([]Imaged, error) {
	var all []Imaged
	for _, o := range found {
		outcome, err := m.imageOne(ctx, e, o)
		if err != nil {
			return all, err
		}
		if outcome != "" {
			all = append(all, Imaged{Ref: o.Ref, Outcome: outcome})
		}
	}
	return all, nil
}

// imageOne records an image of o. The outcome is empty if o was deleted in the meantime.
func (m *Manager) imageOne(ctx context.Context, e *engine.Engine, o engine.Object) (Outcome, error) {
	if o.Damaged {
		return IsDamaged, nil
	}
	if isTemporary(o.Attributes) {
		return Temporary, nil
	}
	if !o.Recoverable {
		return NotRecoverable, nil
	}
	switch err := m.recordImage(ctx, e, o, e.Image); {
	case err == nil:
		return Recorded, nil
	case errors.Is(err, engine.ErrDamaged):
		return IsDamaged, nil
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
	for _, o := range e.Objects() {
		if !o.Damaged && isImagedAtEnd(o) {
			selected = append(selected, o)
		}
	}
	_, err := m.imageEach(ctx, e, selected)
	return err
}

func isImagedAtEnd(o engine.Object) bool {
	switch o.Ref.Kind {
	case objects.Process, objects.RemoteQueue, objects.AliasQueue, objects.ModelQueue:
		return true
	case engine.Queue:
		return o.Depth == 0 && o.Uncommitted == 0
	}
	return false
}

// cacheAttributes caches the attributes of the queue manager object.
func (m *Manager) cacheAttributes(e *engine.Engine) {
	if o, err := e.Object(m.managerRef()); err == nil && !o.Damaged {
		m.attributes.Store(&o.Attributes)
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
	for _, o := range e.Objects() {
		if !o.Damaged && o.Recoverable && m.isImageDue(o, status) {
			due = append(due, o)
		}
	}
	if len(due) == 0 {
		return nil
	}
	// Record the deepest queues last, so that the small images are done before the log
	// can fill.
	slices.SortStableFunc(due, func(a, b engine.Object) int { return a.Depth - b.Depth })
	recorded := 0
	for _, o := range due {
		fits, err := m.imageFits(ctx, e, o)
		if err != nil {
			return err
		}
		if !fits {
			continue
		}
		if _, err := m.imageEach(ctx, e, []engine.Object{o}); err != nil && !isLogFull(err) {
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

// imageFits reports whether the log has space for an image of o, taking a checkpoint if
// that would help. If not, it writes the log-full messages.
func (m *Manager) imageFits(ctx context.Context, e *engine.Engine, o engine.Object) (bool, error) {
	need, err := m.imageCost(e, o)
	if err != nil {
		return false, nil // damaged or deleted in the meantime
	}
	m.checkpointMu.Lock()
	defer m.checkpointMu.Unlock()
	if m.hasSpace(e, need) {
		return true, nil
	}
	if m.checkpointWouldFree(e) {
		if err := ignoreLogFull(m.checkpoint(ctx, e)); err != nil || m.hasSpace(e, need) {
			return err == nil, err
		}
	}
	return false, m.reportLogFull(nil)
}

// isImageDue reports whether an automatic image of o is due.
func (m *Manager) isImageDue(o engine.Object, s engine.Status) bool {
	if minutes, err := strconv.Atoi(m.attribute("IMGINTVL")); err == nil {
		if m.site.Now().Sub(o.Media.Time) >= time.Duration(minutes)*time.Minute {
			return true
		}
	}
	if megabytes, err := strconv.Atoi(m.attribute("IMGLOGLN")); err == nil {
		return int64(s.End-o.Media.LSN) >= int64(megabytes)<<20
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
	Recorded                                      Outcome         = "recorded"
	Recreated                                     Outcome         = "recreated"
	Sound/*rename:Sound:NotDamaged*/ Outcome      = "not damaged" // AMQ7082
	NotRecoverable                                Outcome         = "not media recoverable" // 28
	IsDamaged/*rename:IsDamaged:Damaged*/ Outcome = "damaged"     // 132
	NoImage                                       Outcome         = "media image missing" // 66
	Busy                                          Outcome         = "in use"              // 136
	Temporary                                     Outcome         = "temporary"           // 135
)

// ImageResult is the result of rcdmqimg for one object.
type Imaged /*rename:Imaged:ImageResult*/ struct {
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
	kinds, ok := objects.ByWord(s.Type)
	if !ok {
		return nil, fmt.Errorf("%w: %q", ErrObjectType, s.Type)
	}
	if len(kinds) > 1 && slices.Contains(kinds, objects.QueueManager) {
		// "all" selects only the kinds that have images, which excludes channels.
		kinds = slices.DeleteFunc(kinds, func(state engine.Kind) bool { return !objects.Of(state).HasImage })
		kinds = append(kinds, objects.Catalogue, objects.SyncFile)
	}
	var found []engine.Object
	for _, o := range e.Objects() {
		if slices.Contains(kinds, o.Ref.Kind) && s.matchesName(o.Ref) {
			found = append(found, o)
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
	if objects.Once(ref.Kind) && s.Name == "" {
		return true
	}
	return objects.Fits(s.Name, ref.Name)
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
func (m *Manager) Recreate(ctx context.Context, s Selection) ([]RecreateResult, error) {
	var all []RecreateResult
	err := m.withLogSpace(ctx, "recreating objects", int64(m.costs.Define+m.costs.Delete), func(e *engine.Engine) error {
		found, err := s.find(e)
		if errors.Is(err, ErrObjectType) || err != nil && m.isLinear() {
			return err
		}
		if !m.isLinear() && (err != nil || !isDerived(found[0].Ref.Kind)) {
			return &Error{ID: "AMQ7044", Err: ErrLogType}
		}
		for _, o := range found {
			if s.isGeneric() && !o.Damaged {
				continue // a generic name selects only damaged objects
			}
			r := m.recreateOne(ctx, e, o)
			all = append(all, r)
			if r.Err != nil && r.Outcome == NoImage {
				return r.Err
			}
		}
		return nil
	})
	return all, err
}

// isDerived reports whether a file is recreated from the queue manager's other data
// instead of from an image.
func isDerived(kind engine.Kind) bool {
	return kind == objects.SyncFile || kind == objects.ClientChannelTable
}

func (m *Manager) recreateOne(ctx context.Context, e *engine.Engine, o engine.Object) RecreateResult {
	r := RecreateResult{Ref: o.Ref}
	recreated, err := m.recreateObject(ctx, e, o.Ref)
	var logErr *engine.LogError
	switch {
	case err == nil && recreated:
		m.clearDamageReported(o.Ref)
		r.Outcome, r.Err = Recreated, m.logMessage("AMQ7081", objectInserts(o.Ref))
	case err == nil:
		r.Outcome = Sound
	case errors.Is(err, engine.ErrNotRecoverable):
		r.Outcome, r.Err = NotRecoverable, err
	case errors.As(err, &logErr):
		mqErr := m.missingExtentError(logErr, fmt.Errorf("%w: %w", ErrNoImage, err))
		r.Outcome, r.Err = NoImage, errors.Join(mqErr, m.logMessage(mqErr.ID, mqErr.Inserts))
	default:
		r.Outcome, r.Err = IsDamaged, err
	}
	return r
}

func (m *Manager) recreateObject(ctx context.Context, e *engine.Engine, ref engine.Ref) (bool, error) {
	if !isDerived(ref.Kind) {
		return e.Rebuild(ctx, ref)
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
