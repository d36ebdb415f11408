package multisim

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/variant"
)

func objectMessage(id string, ref engine.Ref) message {
	return msg(id, ref.Name, mqscsim.TypeName(ref.Kind))
}

// Damage injects a fault: it destroys an object and its file.
func (m *Manager) Damage(ref engine.Ref) error {
	if !m.Running() {
		return engine.ErrStopped
	}
	if err := m.engine.Damage(ref); err != nil {
		return err
	}
	return m.reportDamage(ref)
}

func (m *Manager) damaged() (refs []engine.Ref) {
	for _, o := range m.engine.Objects() {
		if o.Damaged {
			refs = append(refs, o.Ref)
		}
	}
	return refs
}

// reportDamage logs damaged objects. Damage to the queue manager object ends the queue
// manager.
func (m *Manager) reportDamage(refs ...engine.Ref) error {
	for _, ref := range refs {
		m.log(objectMessage("AMQ7472", ref))
	}
	if slices.Contains(refs, m.ref()) {
		return m.end(endedPreemptively)
	}
	return nil
}

// logMissingExtent logs and returns the message for a media recovery that cannot read the
// log.
func (m *Manager) logMissingExtent(failed *engine.RecoveryError) message {
	missing := msg("AMQ6767", m.extentName(failed.From.Segment), m.name)
	if segment := new(wal.SegmentError); errors.As(failed, &segment) {
		missing.c1 = path.Base(segment.Name)
		m.backdate(segment.Name)
	}
	if m.host.variants.Has(variant.MissingExtentUnnamed) {
		missing = msg("AMQ7017")
	}
	m.log(missing)
	return missing
}

// backdate gives a file the simulated time if it was written by the real clock, which is ahead. The
// file would otherwise seem to have been replaced after a message about it.
func (m *Manager) backdate(name string) {
	now := m.host.now().Truncate(time.Second)
	if info, err := os.Stat(m.host.abs(name)); err == nil && info.ModTime().After(now) {
		_ = os.Chtimes(m.host.abs(name), time.Time{}, now) // it may belong to another user
	}
}

func (m *Manager) recordImage(o *engine.Object, rollBack bool) error {
	size := m.host.overhead.ImageBytes(o.Count().Bytes)
	if m.host.variants.Has(variant.LargeImageSucceeds) && size > m.capacity() && m.oldestUnit() == nil && m.diskHasRoom(size) {
		if err := m.engine.RecordImage(o.Ref); err != nil {
			return err
		}
		return m.engine.Checkpoint() // it stands for those during the image
	}
	if err := m.makeRoom(size, rollBack); err != nil {
		return err
	}
	return m.engine.RecordImage(o.Ref)
}

// imageBytesPerSecond is much less than on a real disk, as simulated queues and logs are small too.
const imageBytesPerSecond = 1 << 20

// passImageTime lets applications work for as long as the image of an object takes. The image is
// written at the end of that time, so a unit of work that begins meanwhile spans all of it.
func (m *Manager) passImageTime(o *engine.Object) error {
	seconds := o.Count().Bytes / imageBytesPerSecond
	if seconds == 0 || m.host.pass == nil {
		return nil
	}
	if err := m.host.pass(time.Duration(seconds) * time.Second); err != nil {
		return err
	}
	if !m.Running() { // it was quiescing
		return engine.ErrStopped
	}
	return nil
}

// recordDueImages implements IMGSCHED(AUTO): an image is due after IMGINTVL minutes, or
// IMGLOGLN megabytes of log. An image that does not fit in the log is postponed.
func (m *Manager) recordDueImages() error {
	manager, err := m.engine.Object(m.ref())
	isImplied := m.host.variants.Has(variant.ImagesByLogManagement) && m.linear() && m.settings.Management != mqini.Manual
	if err != nil || mqscsim.Value(manager, "IMGSCHED") != "AUTO" && !isImplied {
		return err
	}
	minutes, _ := strconv.Atoi(mqscsim.Value(manager, "IMGINTVL")) // 0 if OFF
	megabytes, _ := strconv.Atoi(mqscsim.Value(manager, "IMGLOGLN"))
	now := m.host.now()
	end := m.engine.Status().End.LSN
	recorded := false
	for _, o := range m.engine.Objects() {
		due := minutes > 0 && now.Sub(o.Image.Time) >= time.Duration(minutes)*time.Minute ||
			megabytes > 0 && end-o.Image.LSN >= wal.LSN(megabytes)<<20
		if !due || o.Damaged || !m.engine.Recoverable(o) {
			continue
		}
		err := m.recordImage(o, false)
		if err != nil && !isFull(err) {
			return err
		}
		recorded = recorded || err == nil
	}
	if !recorded {
		return nil
	}
	return m.engine.Checkpoint()
}

// selects returns a filter for the objects that -t and the operand select. The queue manager
// object needs no name.
func (c *call) selects(typeName string) (func(engine.Ref) bool, error) {
	kinds, ok := mqscsim.Kinds(strings.ToLower(typeName))
	if !ok {
		return nil, usagef("-t %s is invalid or is not simulated; use all, qlocal, process, authinfo or qmgr", typeName)
	}
	if c.operand == "" && !slices.Equal(kinds, []engine.Kind{engine.QueueManager}) {
		return nil, usagef("missing object name")
	}
	prefix, generic := strings.CutSuffix(cmp.Or(c.operand, "*"), "*")
	return func(ref engine.Ref) bool {
		return slices.Contains(kinds, ref.Kind) && (ref.Name == prefix || generic && strings.HasPrefix(ref.Name, prefix))
	}, nil
}

func (c *call) generic() bool { return strings.HasSuffix(c.operand, "*") }

// mediaObjects returns the objects that rcdmqimg or rcrmqobj acts on, beginning with the
// queue manager object.
func (c *call) mediaObjects() (*Manager, []*engine.Object, error) {
	selects, err := c.selects(c.flags["t"])
	if err != nil {
		return nil, nil, err
	}
	m, err := c.running()
	if err != nil {
		return nil, nil, err
	}
	if !m.linear() {
		return nil, nil, c.fail(exitNoMediaRecovery, msg("AMQ7044"))
	}
	found := slices.DeleteFunc(m.engine.Objects(), func(o *engine.Object) bool { return !selects(o.Ref) })
	if len(found) == 0 && !c.generic() {
		return nil, nil, c.fail(exitNothingProcessed, msg("AMQ7085", c.operand, strings.ToLower(c.flags["t"])))
	}
	slices.SortStableFunc(found, func(a, b *engine.Object) int { return cmp.Compare(b.Kind, a.Kind) })
	return m, found, nil
}

// outcome collects the results of a command for several objects.
type outcome struct {
	*call
	reported bool
	code     int
}

// report prints the result for one object. The last failure decides the exit code, unless
// an object is damaged.
func (o *outcome) report(code int, id string, ref engine.Ref) {
	o.reported = true
	if code == 0 {
		o.print(objectMessage(id, ref))
		return
	}
	o.printError(o.format(objectMessage(id, ref)))
	if o.code != exitObjectDamaged {
		o.code = code
	}
}

func (o *outcome) err() error {
	if !o.reported {
		return o.fail(exitNothingProcessed, msg("AMQ7080"))
	}
	return &failure{code: o.code}
}

// rcdmqimg records media images and then takes a checkpoint, which publishes the new media
// recovery point.
func rcdmqimg(c *call) error {
	if c.variants.Has(variant.ImagesOfAllInvalid) && c.flags["t"] == "all" {
		return usagef("-t all is invalid")
	}
	m, objects, err := c.mediaObjects()
	if err != nil {
		return err
	}
	m.imagesSince = c.now()
	defer func() { m.imagesSince = time.Time{} }()
	result := outcome{call: c}
	for _, o := range objects {
		skipCode, skipMessage := exitNotRecoverable, "AMQ7042"
		if mqscsim.IsTemporary(o) {
			skipCode, skipMessage = exitTemporaryObject, "AMQ7087"
		}
		switch {
		case o.Damaged:
			result.report(exitObjectDamaged, "AMQ7084", o.Ref)
		case m.engine.Recoverable(o):
			if err := m.passImageTime(o); err != nil {
				return err
			}
			if err := m.recordImage(o, true); errors.Is(err, errLogFull) {
				return c.fail(exitResourceProblem, msg("AMQ7083"))
			} else if err != nil {
				return err
			}
			result.report(0, "AMQ7086", o.Ref)
		case c.variants.Has(variant.ImagesStopAtSkipped):
			return c.fail(skipCode, objectMessage(skipMessage, o.Ref))
		case !c.generic() || c.variants.Has(variant.ImagesReportSkipped):
			result.report(skipCode, skipMessage, o.Ref)
		}
	}
	isDeferred := c.variants.Has(variant.ImagesAwaitCheckpoint) || c.variants.Has(variant.ImagesNeedFlag) && !c.has("l")
	if !isDeferred {
		if err := m.engine.Checkpoint(); err != nil {
			return err
		}
	}
	if c.has("l") {
		for _, point := range m.pointMessages(m.engine.Status().RecoveryPoints) {
			fmt.Fprintln(&c.stderr, c.format(point)) // even with -z
		}
	}
	return result.err()
}

// rcrmqobj re-creates damaged objects. It stops at the first one whose log is missing.
func rcrmqobj(c *call) error {
	m, objects, err := c.mediaObjects()
	if err != nil {
		return err
	}
	result := outcome{call: c}
	for _, o := range objects {
		if !o.Damaged {
			if !c.generic() {
				result.report(exitNothingProcessed, "AMQ7082", o.Ref)
			}
			continue
		}
		var failed *engine.RecoveryError
		switch err := m.engine.Recover(o.Ref); {
		case err == nil:
			m.log(objectMessage("AMQ7081", o.Ref))
			result.report(0, "AMQ7081", o.Ref)
		case errors.Is(err, engine.ErrNotRecoverable):
			result.report(exitNotRecoverable, "AMQ7042", o.Ref)
		case errors.As(err, &failed):
			c.printError(c.format(m.logMissingExtent(failed)))
			return c.fail(exitNoMediaImage, objectMessage("AMQ7042", o.Ref))
		default:
			return err
		}
	}
	return result.err()
}

// dspmqfls shows the files of objects. For a stopped queue manager it lists the directories.
func dspmqfls(c *call) error {
	typeName := cmp.Or(c.flags["t"], "all")
	selects, err := c.selects(typeName)
	if err != nil {
		return err
	}
	m, err := c.flagged()
	if err != nil {
		return err
	}
	var refs []engine.Ref
	if m.Running() {
		for _, o := range m.engine.Objects() {
			refs = append(refs, o.Ref)
		}
	} else {
		refs = m.objectsOnDisk()
	}
	refs = slices.DeleteFunc(refs, func(ref engine.Ref) bool { return !selects(ref) })
	if len(refs) == 0 {
		return c.fail(exitNothingProcessed, msg("AMQ7085", c.operand, typeName))
	}
	c.printf("\n%s Display MQ Files\n", c.release.product())
	for _, ref := range refs {
		file := c.abs(m.objectFile(ref))
		if ref.Kind == engine.Queue {
			file = path.Dir(file)
		}
		c.printf("%-11s%s\n%11s%s\n", strings.ToUpper(mqscsim.TypeName(ref.Kind)), ref.Name, "", file)
	}
	return nil
}

func (m *Manager) objectsOnDisk() []engine.Ref {
	refs := []engine.Ref{m.ref()}
	for _, dir := range []engine.Ref{{Kind: engine.Queue, Name: "queues"}, {Kind: mqscsim.Process, Name: "procdef"}, {Kind: mqscsim.AuthInfo, Name: "authinfo"}} {
		names, _ := m.host.disk.List(m.dataDir + "/" + dir.Name) // a missing directory has no objects
		for _, name := range names {
			if ref := (engine.Ref{Kind: dir.Kind, Name: strings.NewReplacer("!", ".", "&", "/").Replace(name)}); m.exists(m.objectFile(ref)) {
				refs = append(refs, ref)
			}
		}
	}
	return refs
}
