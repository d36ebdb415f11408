package ibmisim

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/humanize"
)

// Status says whether a receiver is attached, and whether it was saved.
type Status string

// The statuses, as IBM i shows them.
const (
	Attached Status = "ATTACHED"
	Online   Status = "ONLINE"  // detached, and not saved since
	Saved    Status = "SAVED"   // saved after it was detached
	Freed    Status = "FREED"   // saved, and its file emptied
	Partial  Status = "PARTIAL" // restored from a save that was made while it was attached
	Empty    Status = "EMPTY"   // never attached
)

// Receiver describes one file of a journal, which is one segment of the log.
type Receiver struct {
	Name string
	// Segment is its number in the log. Unlike names and sequence numbers, it never wraps.
	Segment uint64
	Status  Status
	// The times are in whole seconds, or zero if the event has not happened.
	Attach, Detach, Save, Restore time.Time `json:",omitzero"`
	// First is the sequence number of its first entry, and Before the number of entries in
	// all earlier receivers.
	First, Entries, Before uint64
	Size                   int64  // in bytes
	Previous, Next         string `json:",omitzero"`
	// Unassociated means that it was restored and has not joined a chain.
	Unassociated bool     `json:",omitzero"`
	Damaged      bool     `json:",omitzero"`
	LockedBy     []string `json:",omitempty"` // names of jobs

	offset int64 // of its data in a save file
}

// Readable reports whether the system lets a program read the entries of the receiver.
func (r *Receiver) Readable() bool { return !r.Unassociated && !r.Damaged && r.Status != Freed }

func (r *Receiver) kilobytes() int64 { return (r.Size + 1023) / 1024 }

// isLinked reports whether b directly follows a in the same chain.
func isLinked(a, b *Receiver) bool {
	return a.Next == b.Name && b.Previous == a.Name && !a.Unassociated && !b.Unassociated
}

// journal is the part of a [Manager] that belongs to the operating system.
type journal struct {
	// Receivers is the journal's directory, oldest first. The last receiver is attached.
	Receivers []*Receiver
	// Unlisted has the other receivers in the library.
	Unlisted []*Receiver `json:",omitempty"`
	// Deleted remembers the deleted receivers that a recovery may need, by segment number,
	// so that a message can name them.
	Deleted         map[uint64]*Receiver
	Remotes         []*Remote `json:",omitempty"`
	UserManaged     bool      // MNGRCV(*USER): the system does not change receivers
	DeleteReceivers bool      // DLTRCV(*YES): the system deletes detached receivers
	// ChangeRefused means that the system has reported that it will not replace the
	// attached receiver, which then grows until a user does.
	ChangeRefused bool

	chosenName string // of the next receiver, while a CHGJRN that names it runs
}

// Remote is a replica of the journal on another system.
type Remote struct {
	Name, Database string
	Delivery       string // *SYNC or *ASYNC
	Active         bool
	Received       uint64 // the number of entries that it had when its state was set
	Lag            uint64 `json:",omitzero"` // the number of entries that it stays behind while it is active
}

// lacks returns the number of entries up to the end of a receiver that r has not received.
func (m *Manager) lacks(r *Remote, through *Receiver) uint64 {
	received := r.Received
	if r.Active {
		received = m.entriesExcept(r.Lag)
	}
	total := through.Before + through.Entries
	return total - min(received, total)
}

// lagOf returns how far r is behind. The time is 0 unless r is active. An asynchronous journal
// always lacks the last moment's entries.
func (m *Manager) lagOf(r *Remote) (lag time.Duration, entries uint64) {
	const normalLag, normalEntries = 10 * time.Millisecond, 2
	entries = m.lacks(r, m.Attached())
	if !r.Active || r.Delivery == "*SYNC" && entries == 0 {
		return 0, entries
	}
	lag = normalLag
	for _, receiver := range m.Receivers {
		if receiver.Status != Attached && m.lacks(r, receiver) > 0 {
			lag = max(lag, m.Now().Sub(receiver.Detach))
		}
	}
	return lag, max(entries, min(normalEntries, m.Attached().Entries))
}

// entriesExcept returns the number of entries in the journal without the newest ones.
func (m *Manager) entriesExcept(newest uint64) uint64 {
	total := m.Attached().Before + m.Attached().Entries
	return total - min(newest, total)
}

func (m *Manager) isUnreplicated(r *Receiver) bool {
	return slices.ContainsFunc(m.Remotes, func(remote *Remote) bool { return m.lacks(remote, r) > 0 })
}

// SetRemote makes a remote journal active or inactive, and a number of entries behind.
func (m *Manager) SetRemote(r *Remote, active bool, behind uint64) {
	r.Active = active
	r.Received = m.entriesExcept(behind)
	r.Lag = behind
}

// addRemote implements ADDMQMJRN. The remote journal gets the first free letter.
func addRemote(c *call) error {
	m, err := c.Manager(c.arg("MQMNAME"))
	if err != nil {
		return err
	}
	letter := min('B'+rune(len(m.Remotes)), 'Z')
	r := &Remote{Name: "AMQ" + string(letter) + "JRN", Database: c.arg("RMTJRNRDB"), Delivery: c.arg("RMTJRNDLV")}
	if c.Variants.Has(variant.IBMiRemoteAsync) {
		r.Delivery = "*ASYNC"
	}
	m.SetRemote(r, c.has("RMTJRNSTS", "*ACTIVE"), 0)
	m.Remotes = append(m.Remotes, r)
	c.changed = true
	c.tell("SIM0003", m.Library+"/"+r.Name, r.Database)
	return nil
}

// Journal is the name of every queue manager's journal.
const Journal = "AMQAJRN"

func (m *Manager) journalObject() object { return object{m.Library, Journal, "JRN"} }

// journalQueue returns the journal's message queue.
func (m *Manager) journalQueue() object {
	if m.system.Variants.Has(variant.IBMiJournalQueue) {
		return object{m.Library, "AMQAJRNMSG", "MSGQ"}
	}
	return operatorQueue
}

// FileOf returns the name of a receiver's file on the system's disk.
func (m *Manager) FileOf(r *Receiver) string { return object{m.Library, r.Name, "JRNRCV"}.file() }

// Attached returns the attached receiver, with its current size and number of entries.
func (m *Manager) Attached() *Receiver {
	r := m.Receivers[len(m.Receivers)-1]
	if m.isActive() {
		r.update(m.engine.Log().Current())
	}
	return r
}

// allocationStep is the amount by which the storage of a receiver grows.
const allocationStep = 64 << 10

func (r *Receiver) update(h wal.Header) {
	// The system begins each receiver with an entry of its own (J PR), so none is empty. Here MQ's
	// first entry takes the number of that one.
	r.Entries = max(h.Records, 1)
	r.Size = wal.HeaderSize + (h.Used()/allocationStep+1)*allocationStep
}

// allocate extends the file of the attached receiver to its size.
func (m *Manager) allocate() error {
	f, err := m.system.Disk.OpenWrite(m.FileOf(m.Attached()))
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(m.Attached().Size), f.Close())
}

func (m *Manager) allReceivers() []*Receiver { return slices.Concat(m.Receivers, m.Unlisted) }

// Receiver returns the named receiver, or the escape message CPF9801.
func (m *Manager) Receiver(name string) (*Receiver, error) {
	for _, list := range [][]*Receiver{m.Receivers, m.Unlisted} {
		if i := slices.IndexFunc(list, func(r *Receiver) bool { return r.Name == name }); i >= 0 {
			return list[i], nil
		}
	}
	return nil, escape("CPF9801", name, m.Library, "JRNRCV")
}

// selectReceivers returns the receivers that match one of the patterns, oldest first.
func (m *Manager) selectReceivers(patterns ...string) []*Receiver {
	if r, err := m.Receiver(patterns[0]); err == nil && len(patterns) == 1 {
		return []*Receiver{r}
	}
	return slices.DeleteFunc(m.allReceivers(), func(r *Receiver) bool { return !matchesAny(patterns, r.Name) })
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, name) })
}

// find returns the place of a segment in the directory, and whether it is there.
func (m *Manager) find(segment uint64) (int, bool) {
	return slices.BinarySearchFunc(m.Receivers, segment, func(r *Receiver, n uint64) int { return cmp.Compare(r.Segment, n) })
}

func (m *Manager) totalKB() (total int64) {
	for _, r := range m.Receivers {
		total += r.kilobytes()
	}
	return total
}

// SegmentFile implements [wal.Files]. A receiver that cannot be read appears to have no file.
func (m *Manager) SegmentFile(segment uint64) string {
	// A running queue manager goes on writing to a receiver that is marked as damaged.
	if i, ok := m.find(segment); ok && (m.Receivers[i].Readable() || m.Suspended()) {
		return m.FileOf(m.Receivers[i])
	}
	return m.FileOf(&Receiver{Name: "unreadable"})
}

// NextSegment implements [wal.Files].
func (m *Manager) NextSegment(segment uint64) (name string, size int64, err error) {
	if segment == 0 {
		return m.FileOf(m.Receivers[0]), 0, nil
	}
	if err := m.system.take(wal.HeaderSize + allocationStep); err != nil {
		return "", 0, m.refuseEntry(noStorage, err)
	}
	return m.FileOf(&Receiver{Name: m.nextName()}), 0, nil
}

// nextName returns the name that the system generates for the next receiver. As in MQ 9,
// the last five digits count, so AMQA099999 is followed by AMQA000000.
func (m *Manager) nextName() string {
	if m.chosenName != "" {
		return m.chosenName
	}
	name := m.Attached().Name
	n, _ := strconv.Atoi(name[len(name)-5:]) // checked when the queue manager was created
	return fmt.Sprintf("%s%05d", name[:len(name)-5], (n+1)%100_000)
}

// TakeNextName injects a fault: it creates an empty receiver with the name that the system
// would generate next.
func (m *Manager) TakeNextName() (*Receiver, error) { return m.addEmpty(m.nextName()) }

func (m *Manager) addEmpty(name string) (*Receiver, error) {
	r := &Receiver{Name: name, Status: Empty}
	if _, err := m.Receiver(r.Name); err == nil {
		return r, escape("CPF7010", r.Name, m.Library, "JRNRCV")
	}
	m.Unlisted = append(m.Unlisted, r)
	return r, m.system.WriteFile(m.FileOf(r), nil)
}

// change attaches a new receiver, whether or not the queue manager is running. With reset,
// its sequence numbers start at 1.
func (m *Manager) change(reset bool) error {
	if _, err := m.Receiver(m.nextName()); err == nil {
		return escape("CPF7010", m.nextName(), m.Library, "JRNRCV")
	}
	var log *wal.Log
	if m.isActive() {
		log = m.engine.Log()
	} else {
		h, err := wal.ReadHeader(m.system.Disk, m.FileOf(m.Attached()))
		if err == nil {
			log, err = wal.OpenLog(m.system.Disk, m, h.ID, h.Number)
		}
		if err != nil {
			return err
		}
		defer log.Abandon() // nothing is written to the new receiver
	}
	if err := m.allocate(); err != nil {
		return err
	}
	last := log.Current()
	if err := log.Rotate(); err != nil {
		return err
	}
	r := m.attach(last, reset)
	err := m.system.Save()
	next := fmt.Sprintf("the next entry is number %d", r.First)
	if r.First > resetAdvised {
		err = errors.Join(err, m.notify("CPF7019", Journal, next))
	}
	if r.First > nearMaximum {
		err = errors.Join(err, m.notify("CPI70E7", Journal, next))
	}
	return err
}

// changeTo is like change, for an empty receiver that a user has created.
func (m *Manager) changeTo(o object, reset bool) error {
	r, err := m.Receiver(o.name)
	if err != nil || o.library != m.Library {
		return escape("CPF9801", o.name, o.library, o.kind)
	}
	if r.Status != Empty {
		return escape("CPF70E3", Journal, m.Library, o.String()+" has been attached before")
	}
	if err := m.RemoveReceiver(r); err != nil { // the log creates its own file
		return err
	}
	m.chosenName = r.Name
	defer func() { m.chosenName = "" }()
	return m.change(reset)
}

// attach records that the log has left the segment with the given header.
func (m *Manager) attach(last wal.Header, reset bool) *Receiver {
	name := m.nextName()
	old := m.Attached()
	now := m.system.second()
	old.update(last)
	old.Status = Online
	old.Detach = now
	old.Next = name
	r := &Receiver{
		Name: name, Segment: old.Segment + 1, Status: Attached, Attach: now, Previous: old.Name,
		First: old.First + old.Entries, Before: old.Before + old.Entries,
	}
	r.update(wal.Header{})
	if reset {
		r.First = 1
	}
	m.Receivers = append(m.Receivers, r)
	m.ChangeRefused = false
	return r
}

// changeAutomatically changes receivers as the system does by itself, and reports whether
// it did.
func (m *Manager) changeAutomatically(reset bool) (bool, error) {
	if m.ChangeRefused {
		return false, nil
	}
	old := m.Attached()
	_, missing := m.Receiver(m.nextName())
	m.ChangeRefused = m.UserManaged || missing == nil
	switch {
	case m.UserManaged:
		return false, m.notify("CPF7099", old.Name)
	case missing == nil:
		return false, m.notify("CPI70E3", Journal, m.nextName())
	}
	if err := m.change(reset); err != nil {
		return false, err
	}
	return true, m.notify("CPF7020", old.Name)
}

// notify tells the operator about the journal or one of its receivers.
func (m *Manager) notify(id, name string, values ...any) error {
	return m.system.send(m.journalQueue(), journalMessage(id, name, m.Library, values...))
}

// The sequence numbers of a journal without a size option.
const (
	resetAdvised = 2_000_000_000
	nearMaximum  = maxSequence - 10_000_000 // no source gives this margin
	maxSequence  = 2_147_483_136
)

// SetSequence injects a fault: it sets the sequence number of the next entry.
func (m *Manager) SetSequence(next uint64) error {
	r := m.Attached()
	if next <= r.Entries {
		return escape("CPF7018", Journal, m.Library, fmt.Sprintf("the attached receiver has %d entries", r.Entries))
	}
	r.First = next - r.Entries
	return nil
}

// reconcile brings the journal up to date with its files, which a killed process leaves
// ahead of system.json.
func (m *Manager) reconcile() error {
	files, err := m.system.Disk.List(libraryDir(m.Library))
	if err != nil {
		return err
	}
	for _, r := range m.allReceivers() {
		if _, exists := slices.BinarySearch(files, path.Base(m.FileOf(r))); !exists && r.Status != Attached {
			m.unlink(r)
			m.forget(r)
		}
	}
	m.readAttached()
	return nil
}

// readAttached updates the attached receiver from its header. If that cannot be read, the
// next recovery reports it.
func (m *Manager) readAttached() {
	r := m.Attached()
	if h, err := wal.ReadHeader(m.system.Disk, m.FileOf(r)); err == nil && h.Closed {
		m.attach(h, false)
	} else if err == nil {
		r.update(h)
	}
}

// RemoveReceiver deletes a detached receiver without the checks of DLTJRNRCV.
func (m *Manager) RemoveReceiver(r *Receiver) error {
	if r.Status == Attached {
		return escape("CPF7022", r.Name, m.Library)
	}
	if err := m.system.Disk.Remove(m.FileOf(r)); err != nil {
		return err
	}
	m.forget(r)
	m.system.asp.Recount()
	return nil
}

func (m *Manager) forget(r *Receiver) {
	switch i := slices.Index(m.Receivers, r); {
	case i < 0:
		m.Unlisted = slices.DeleteFunc(m.Unlisted, func(other *Receiver) bool { return other == r })
		return
	case i == 0:
		m.Receivers = m.Receivers[1:] // the usual case needs no copy
	default:
		m.Receivers = slices.Delete(m.Receivers, i, i+1)
	}
	if r.Segment >= m.oldestPoint().Segment {
		m.Deleted[r.Segment] = r
	}
}

// unlink removes the name of r from its neighbours.
func (m *Manager) unlink(r *Receiver) {
	i := slices.Index(m.Receivers, r)
	if i > 0 && m.Receivers[i-1].Next == r.Name {
		m.Receivers[i-1].Next = ""
	}
	if i >= 0 && m.Receivers[i+1].Previous == r.Name {
		m.Receivers[i+1].Previous = ""
	}
}

// addRestored adds a restored receiver, which replaces existing unless that is nil.
func (m *Manager) addRestored(r, existing *Receiver) {
	m.system.changed = true
	if existing != nil && existing.Status == Freed && r.Status == Saved {
		existing.Status = Saved
		existing.Size = r.Size
		return
	}
	if existing != nil {
		m.unlink(existing)
		m.forget(existing)
	}
	r.Previous = ""
	r.Unassociated = true
	r.LockedBy = nil
	if i, isTaken := m.find(r.Segment); isTaken || i == len(m.Receivers) {
		m.Unlisted = append(m.Unlisted, r) // it is from another copy of the system
	} else {
		m.Receivers = slices.Insert(m.Receivers, i, r)
		m.associate(i)
	}
}

// associate lets the restored receiver at a place in the directory join the chain of its
// successor, and reports whether it did.
func (m *Manager) associate(i int) bool {
	r := m.Receivers[i]
	if !r.Unassociated || r.Status == Partial {
		return false
	}
	next := m.Receivers[i+1] // the attached receiver is never unassociated
	if next.Unassociated || next.Segment != r.Segment+1 || !next.Attach.Equal(r.Detach) {
		return false
	}
	r.Unassociated = false
	r.Next = next.Name
	next.Previous = r.Name
	if before := m.Receivers[max(i-1, 0)]; !before.Unassociated && before.Segment+1 == r.Segment {
		before.Next = r.Name
		r.Previous = before.Name
	}
	return true
}

// journalOwner returns the queue manager whose journal JRN names.
func (c *call) journalOwner(wanted authority) (*Manager, error) {
	o := c.object("JRN", "JRN")
	return c.managerIn(o.library), c.access(c.job.User, o, wanted)
}

// changeJournal implements CHGJRN. JRNRCV(*ASSOC) exists only in the simulator, and stands
// for option 9 of WRKJRN and QSYS2.ASSOCIATE_JOURNAL_RECEIVER.
func changeJournal(c *call) error {
	if c.has("JRNRCV", "*ASSOC") {
		return associateReceivers(c)
	}
	m, err := c.journalOwner(autOperate | autManage | autUpdate)
	if err != nil {
		return err
	}
	if err := c.authorize(c.job.User, object{m.Library, m.Attached().Name, "JRNRCV"}, autManage|autUse); err != nil {
		return err
	}
	userManaged := c.has("MNGRCV", "*USER") || c.has("MNGRCV", "*SAME") && m.UserManaged
	deletes := c.has("DLTRCV", "*YES") || c.has("DLTRCV", "*SAME") && m.DeleteReceivers
	switch {
	case c.has("SEQOPT", "*RESET") && c.has("JRNRCV", "*SAME"):
		return escape("CPF7018", Journal, m.Library, "it needs a new receiver")
	case userManaged && deletes:
		return escape("CPF70E3", Journal, m.Library, "DLTRCV(*YES) needs MNGRCV(*SYSTEM)")
	case deletes && !m.DeleteReceivers && len(m.Receivers) > 1: // as seen on real systems
		return escape("CPF70E3", Journal, m.Library, "the directory has receivers beside the attached one")
	}
	var changes []string
	if !c.has("JRNRCV", "*SAME") {
		reset := c.has("SEQOPT", "*RESET")
		if c.has("JRNRCV", "*GEN") {
			err = m.change(reset)
		} else {
			err = m.changeTo(c.object("JRNRCV", "JRNRCV"), reset)
		}
		if err != nil {
			return err
		}
		changes = append(changes, "receiver "+m.Library+"/"+m.Attached().Name+" is attached")
	}
	if userManaged != m.UserManaged {
		m.UserManaged = userManaged
		m.ChangeRefused = false
		c.changed = true
		changes = append(changes, "MNGRCV("+c.arg("MNGRCV")+")")
	}
	if deletes != m.DeleteReceivers {
		m.DeleteReceivers = deletes
		c.changed = true
		changes = append(changes, "DLTRCV("+c.arg("DLTRCV")+")")
	}
	c.tell(ifElse(len(changes) == 0, "SIM0015", "CPC7013"), m.journalObject(), strings.Join(changes, ", "))
	return nil
}

func associateReceivers(c *call) error {
	m, err := c.journalOwner(autOperate | autManage)
	if err != nil {
		return err
	}
	joined := 0
	for i := range slices.Backward(m.Receivers) {
		if m.associate(i) {
			joined++
			c.changed = true
		}
	}
	c.tell("SIM0016", humanize.Count(joined, "receiver"), m.journalObject())
	return nil
}

// createReceiver implements CRTJRNRCV, for the library of a queue manager.
func createReceiver(c *call) error {
	o := c.object("JRNRCV", "JRNRCV")
	m := c.managerIn(o.library)
	if m == nil {
		return escape("CPF9810", o.library)
	}
	if err := c.authorize(c.job.User, libraryObject(o.library), autChange); err != nil {
		return err
	}
	if _, err := m.addEmpty(o.name); err != nil {
		return err
	}
	c.changed = true
	c.tell("SIM0019", o)
	return nil
}

// showReceiver implements DSPJRNRCVA.
func showReceiver(c *call) error {
	o := c.object("JRNRCV", "JRNRCV")
	if err := c.access(c.job.User, o, autOperate|autRead); err != nil {
		return err
	}
	r, err := c.managerIn(o.library).Receiver(o.name)
	if err != nil {
		return err
	}
	c.printTitle("Display Journal Receiver Attributes")
	c.printField("Receiver", r.Name)
	c.printField("Library", o.library)
	c.printField("Status", r.Status)
	c.printField("Attach date", cmp.Or(c.format(r.Attach, "01/02/06"), "00/00/00"))
	return nil
}

// showJournal implements WRKJRNA. A receiver's number consists of its chain and its place
// in that chain.
func showJournal(c *call) error {
	m, err := c.journalOwner(autOperate | autRead)
	if err != nil {
		return err
	}
	attached := m.Attached()
	if !c.has("DETAIL", "*RCVDIR") {
		c.printTitle("Work with Journal Attributes")
		c.printField("Journal", Journal)
		c.printField("Library", m.Library)
		c.printField("Attached receiver", attached.Name)
		c.printField("Manage receivers", ifElse(m.UserManaged, "*USER", "*SYSTEM"))
		c.printField("Delete receivers", ifElse(m.DeleteReceivers, "*YES", "*NO"))
	}
	c.printTitle("Receiver Directory")
	c.printf("Total size of receivers (in kilobytes). . . . . . :   %d\n", m.totalKB())
	c.printf("                              Attach     Save                    Size\n")
	c.printf("Number   Receiver    Library    Date       Date        Status       (K)\n")
	date := func(t time.Time) string { return cmp.Or(c.format(t, "01/02/06"), "00/00/00") }
	chain := 0
	place := m.Receivers[0].Segment
	for i, r := range m.Receivers {
		place++
		if i > 0 && !isLinked(m.Receivers[i-1], r) {
			chain++
			place = 1
		}
		c.printf("%02d%03d    %-10s  %-10s %s   %s    %-8s %8d\n", chain, place, r.Name, m.Library, date(r.Attach), date(r.Save), r.Status, r.kilobytes())
	}
	return nil
}
