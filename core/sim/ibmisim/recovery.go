package ibmisim

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"strings"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/humanize"
)

// MissingReceiver is what MQ shows for a receiver that is not on the system.
const MissingReceiver = "**********"

// ebcdic is the character set of AMQJRNINF.
var ebcdic = charmap.CodePage037

// Point is a recovery point as MQ has published it.
type Point struct {
	engine.Point
	Receiver string // a name or [MissingReceiver]; empty before the first start
}

// receiverName returns the name that MQ shows for a segment.
func (m *Manager) receiverName(segment uint64) string {
	if i, ok := m.find(segment); ok && !m.Receivers[i].Unassociated && m.Receivers[i].Status != Freed {
		return m.Receivers[i].Name
	}
	return MissingReceiver
}

// oldestPoint compares positions, not times, because the clock can go back.
func (m *Manager) oldestPoint() Point {
	if m.Media.LSN < m.Startup.LSN {
		return m.Media
	}
	return m.Startup
}

// publish reports the recovery points.
func (m *Manager) publish() error {
	if err := m.engine.Force(); err != nil {
		return err
	}
	startup := m.engine.Status().Restart
	media := m.engine.MediaPoint()
	m.Startup = Point{startup, m.receiverName(startup.Segment)}
	m.Media = Point{media, m.receiverName(media.Segment)}
	m.PublishDue = false
	oldest := m.oldestPoint()
	maps.DeleteFunc(m.Deleted, func(segment uint64, _ *Receiver) bool { return segment < oldest.Segment })
	space, err := ebcdic.NewEncoder().String(m.pointTokens(oldest))
	return errors.Join(err, m.send(m.pointMessage("AMQ7460", m.Startup)), m.send(m.pointMessage("AMQ7462", m.Media)),
		fsys.Replace(m.system.Disk, m.userSpace().file(), []byte(space)))
}

const stampLayout = "2006-01-02 15.04.05.000"

// timeTokens returns YYYYMMDDHHMMSSmmm.
func (m *Manager) timeTokens(t time.Time) string {
	return strings.Replace(m.system.format(t, "20060102150405.000"), ".", "", 1)
}

func (m *Manager) pointTokens(p Point) string {
	return fmt.Sprintf("%-10s%-10s%s", p.Receiver, m.Library, m.timeTokens(p.Time))
}

func (m *Manager) pointMessage(id string, p Point) message {
	return message{ID: id, Text: fill(id, m.system.format(p.Time, stampLayout), p.Receiver, m.Library), Tokens: m.pointTokens(p)}
}

func objectMessage(id string, ref engine.Ref) message {
	return message{ID: id, Text: fill(id, ref.Name, typeOf(ref)), Tokens: fmt.Sprintf("%-48s%-10s", ref.Name, typeOf(ref))}
}

// send sends a message from MQ's checkpoint program: an inquiry to the operator, and
// anything else to QMQMMSG.
func (m *Manager) send(msg message) error {
	msg.User = DefaultUser
	msg.Program = "AMQALMPX"
	msg.Job = m.jobName(msg.User, msg.Program, 0)
	if msg.kind() == "INQUIRY" {
		return m.system.send(operatorQueue, msg)
	}
	return m.system.send(m.messageQueue(), msg)
}

// jobName returns NUMBER/USER/NAME, with a number that is the same in every run.
func (m *Manager) jobName(user, name string, unit uint64) string {
	number := uint64(crc32.ChecksumIEEE([]byte(m.Name)))%400_000 + unit
	return fmt.Sprintf("%06d/%s/%.10s", 100_000+number%900_000, user, strings.ToUpper(name))
}

// Now implements [engine.Platform].
func (m *Manager) Now() time.Time { return m.system.Now() }

// Checkpointed implements [engine.Platform]. Not every checkpoint publishes.
func (m *Manager) Checkpointed(engine.RecoveryPoints) { m.system.asp.Recount() }

// entryOverhead is roughly what a put or get adds to the journal besides the message.
const entryOverhead = 128

// Admit implements [engine.Platform].
func (m *Manager) Admit(kind engine.RecordKind, _ *engine.Object, msg *engine.Message) error {
	if err := m.tick(); err != nil {
		return err
	}
	if kind != engine.Put {
		return m.reserve(entryOverhead)
	}
	if !msg.Persistent {
		return nil
	}
	return m.reserve(entryOverhead + int64(len(msg.Body)))
}

// The reason codes of CPA7090.
const (
	noStorage  = "1: there is no storage left"
	noSequence = "4: the sequence number is at its maximum"
)

// reserve returns CPA7090 if the journal cannot take an entry of the given size.
func (m *Manager) reserve(size int64) error {
	if r := m.Attached(); r.First+r.Entries > maxSequence {
		return m.refuseEntry(noSequence, nil)
	}
	if err := m.system.take(size); err != nil {
		return m.refuseEntry(noStorage, err)
	}
	return nil
}

// refuseEntry returns CPA7090. It sends that to the operator, but only once between two
// checkpoints.
func (m *Manager) refuseEntry(reason string, cause error) error {
	refusal := escape("CPA7090", Journal, m.Library, m.Attached().Name, reason)
	refusal.cause = cause
	if m.JournalFull {
		return refusal
	}
	m.JournalFull = true
	return errors.Join(refusal, m.send(message{ID: refusal.ID, Text: refusal.Text}))
}

// tick changes a full receiver and takes a checkpoint if one is due. While the journal
// refuses entries, both stay due.
func (m *Manager) tick() error {
	if !m.isActive() {
		return nil
	}
	err := m.changeIfFull()
	if err == nil && (m.PublishDue || m.engine.CheckpointDue()) {
		err = m.checkpoint()
	}
	if _, isRefused := errors.AsType[*Error](err); isRefused {
		return nil
	}
	return err
}

func (m *Manager) changeIfFull() error {
	if m.engine.Log().Current().Used() < m.Threshold*1024 {
		return nil
	}
	changed, err := m.changeAutomatically(false)
	m.PublishDue = m.PublishDue || changed
	return err
}

// checkpoint takes a checkpoint, and publishes the recovery points if that is due.
func (m *Manager) checkpoint() error {
	if err := m.reserve(entryOverhead); err != nil {
		return err
	}
	m.JournalFull = false
	if err := m.engine.Checkpoint(); err != nil || !m.PublishDue {
		return err
	}
	return m.publish()
}

func (m *Manager) recordImage(o *engine.Object) error {
	if err := m.changeIfFull(); err != nil {
		return err
	}
	if err := m.reserve(entryOverhead + o.Count().Bytes); err != nil {
		return err
	}
	return m.engine.RecordImage(o.Ref)
}

// selectedObjects returns the queue manager and those of its objects that OBJ and OBJTYPE
// select.
func (c *call) selectedObjects() (*Manager, []*engine.Object, error) {
	m, err := c.runningManager()
	if err != nil {
		return nil, nil, err
	}
	name := c.arg("OBJ")
	kind := ifElse(c.has("OBJTYPE", "*Q"), "*LCLQ", c.arg("OBJTYPE"))
	var selected []*engine.Object
	for _, o := range m.engine.Objects() {
		if matches(name, o.Name) && matches(kind, typeOf(o.Ref)) {
			selected = append(selected, o)
		}
	}
	if len(selected) == 0 && !strings.Contains(name, "*") {
		return nil, nil, escape("AMQ8147", name)
	}
	return m, selected, nil
}

// recordImages implements RCDMQMIMG. DSPJRNDTA(*YES) shows the published recovery points,
// which reflect the new images only if all objects are selected.
func recordImages(c *call) error {
	m, objects, err := c.selectedObjects()
	if err != nil {
		return err
	}
	var damaged []string
	for _, o := range objects {
		if o.Damaged {
			damaged = append(damaged, o.Name)
		} else if err := m.recordImage(o); err != nil {
			return err
		}
	}
	if c.has("DSPJRNDTA", "*YES") && c.has("OBJ", "*ALL") && c.has("OBJTYPE", "*ALL") && !c.Variants.Has(variant.IBMiImagesAwaitCheckpoint) {
		m.PublishDue = true
		c.changed = true
		err = m.checkpoint()
	}
	forceErr := m.engine.Force() // the images are kept even if the checkpoint failed
	if err != nil {
		return err
	}
	if forceErr != nil {
		return forceErr
	}
	if c.has("DSPJRNDTA", "*YES") {
		c.printf("AMQ7460: %s\nAMQ7462: %s\n", m.pointMessage("AMQ7460", m.Startup).Text, m.pointMessage("AMQ7462", m.Media).Text)
	}
	recorded := humanize.Count(len(objects)-len(damaged), "object")
	switch {
	case len(damaged) == 0:
		c.tell("SIM0006", recorded)
		return nil
	case len(objects) == 1:
		return escape("AMQ8149", damaged[0])
	}
	for _, name := range damaged {
		c.tell("AMQ8149", name)
	}
	return escape("SIM0011", recorded, len(damaged))
}

// recreateObjects implements RCRMQMOBJ. It skips undamaged objects.
func recreateObjects(c *call) error {
	m, objects, err := c.selectedObjects()
	if err != nil {
		return err
	}
	recreated := 0
	for _, o := range objects {
		if !o.Damaged {
			continue
		}
		if err := m.engine.Recover(o.Ref); err != nil {
			return m.explain(err)
		}
		if err := m.send(objectMessage("AMQ7461", o.Ref)); err != nil {
			return err
		}
		recreated++
	}
	c.tell("SIM0007", humanize.Count(recreated, "object"))
	return nil
}

// deleteQueue implements DLTMQMQ, but only for a damaged queue.
func deleteQueue(c *call) error {
	m, err := c.runningManager()
	if err != nil {
		return err
	}
	name := c.arg("QNAME")
	queue, err := m.engine.Object(engine.Ref{Kind: engine.Queue, Name: name})
	if err != nil {
		return escape("AMQ8147", name)
	}
	if !queue.Damaged {
		return fmt.Errorf("the simulator deletes only damaged queues, and %s is not damaged", name)
	}
	if err := m.reserve(entryOverhead); err != nil {
		return err
	}
	return m.engine.Delete(queue.Ref, true)
}

// Damage injects a fault: it destroys a queue, the queue manager object (*MQM) or the
// catalogue (*CTLG).
func (m *Manager) Damage(name string) error {
	if !m.isActive() {
		return escape("AMQ8146", m.Name)
	}
	if err := m.engine.Damage(m.ref(name)); err != nil {
		return err
	}
	return m.send(objectMessage("AMQ7472", m.ref(name)))
}

// DamageReceiver injects a fault: the system marks a receiver as damaged and tells the operator.
func (m *Manager) DamageReceiver(r *Receiver) error {
	r.Damaged = true
	return m.system.send(operatorQueue, message{ID: "CPF8136", Text: fill("CPF8136", r.Name, m.Library)})
}

// explain converts the failure of a recovery to AMQ7432, which it also sends to QMQMMSG.
func (m *Manager) explain(err error) error {
	var failed *engine.RecoveryError
	var unreadable *wal.SegmentError
	if !errors.As(err, &failed) || !errors.As(err, &unreadable) {
		return err
	}
	purpose := "the start of the queue manager"
	if failed.Object != (engine.Ref{}) {
		purpose = "re-creating object " + failed.Object.Name + ", type " + typeOf(failed.Object)
	}
	detail := "no receiver on the system contains it"
	when := failed.From.Time
	if r, problem := m.diagnose(unreadable); r != nil {
		detail = "receiver " + r.Name + " in library " + m.Library + " " + problem
		since := r.Attach
		if r.Status == Partial {
			since = r.Save
		}
		if since.After(when) {
			when = since
		}
	}
	missing := escape("AMQ7432", m.system.format(when, stampLayout), purpose, detail)
	missing.cause = err
	return errors.Join(missing, m.send(message{ID: missing.ID, Text: missing.Text, Tokens: m.timeTokens(when)}))
}

// diagnose returns the receiver that the operator must see to, or nil if it is unknown, and
// what is wrong with it.
func (m *Manager) diagnose(unreadable *wal.SegmentError) (*Receiver, string) {
	// A restored receiver cannot join the chain while a later one is missing.
	for segment := unreadable.Segment; ; segment++ {
		i, ok := m.find(segment)
		if !ok {
			return m.Deleted[segment], "is not on the system"
		}
		switch r := m.Receivers[i]; {
		case r.Damaged:
			return r, "is marked as damaged (CPF8136)"
		case r.Status == Freed:
			return r, "is FREED, it has no data"
		case r.Status == Partial:
			return r, "is PARTIAL, it was saved while it was attached and lacks the entries from then on"
		case r.Unassociated:
		case segment > unreadable.Segment:
			return m.Receivers[i-1], "is not associated with its journal; use WRKJRN option 9 (in the simulator, CHGJRN JRNRCV(*ASSOC))"
		case errors.Is(unreadable, fs.ErrNotExist):
			return r, "has no data on the disk"
		default:
			return r, "can't be read: " + unreadable.Err.Error()
		}
	}
}
