package zossim

import (
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sizing"
)

// The CFLEVEL of a structure decides which features it supports (IBM topic "DEFINE
// CFSTRUCT").
const (
	recoverableCFLevel  = 3 // the lowest level that supports backup and recovery
	largeMessageCFLevel = 4 // the lowest level that supports messages above maxCFMessageSize
	maxCFLevel          = 5 // adds offload to an SMDS and the offload rules

	maxStructures         = sizing.MaxStructures
	maxQueuesPerStructure = sizing.MaxQueuesPerStructure
	maxCFMessageSize      = sizing.MaxCFMessageSize // a larger message must be offloaded
	defaultBlockSize      = 256 << 10
)

// A structure is divided into entries and elements in the ratio 1:6. A message
// takes one entry, and elements for its headers and body.
const (
	elementSize      = sizing.ElementSize
	elementsPerEntry = sizing.ElementsPerEntry
	// inlineSize is the largest body that is never offloaded. Such a body fits in two
	// elements, and an offloaded message would take two elements too.
	inlineSize = sizing.OffloadedElements*elementSize - sizing.MessageHeaderSize
)

// Definition holds the attributes of DEFINE CFSTRUCT. It is exported for
// encoding/gob only.
type Definition struct {
	Level    int
	Recover  bool   // RECOVER: the structure can be backed up and holds persistent messages
	RecAuto  bool   // RECAUTO: recover automatically after a failure
	ConLoss  string // CFCONLOS: the reaction to a loss of connectivity; see [member.tolerates]
	Offload  string // where large bodies go at CFLEVEL(5): SMDS or DB2
	Rules    [3]offloadRule
	DSGroup  string // name pattern of the data sets; * stands for the owning member
	DSBlock  int64  // block size of the data sets, in bytes
	DSBufs   int    // number of buffers per data set
	DSExpand bool   // the data sets expand automatically
}

// offloadRule offloads messages larger than Size bytes once the structure is
// Threshold percent full.
type offloadRule struct{ Size, Threshold int64 }

func defaultRules(offload string) [3]offloadRule {
	if offload == "SMDS" {
		return [3]offloadRule{{32 << 10, 70}, {4 << 10, 80}, {0, 90}}
	}
	return [3]offloadRule{{64 << 10, 70}, {64 << 10, 80}, {64 << 10, 90}}
}

func newDefinition(level int) Definition {
	d := Definition{Level: level}
	if level == maxCFLevel {
		d.raiseToLevel5("SMDS")
		d.RecAuto = true
	}
	return d
}

// raiseToLevel5 sets CFLEVEL(5) and the defaults of the attributes that this level adds.
func (d *Definition) raiseToLevel5(offload string) {
	d.Level = maxCFLevel
	d.ConLoss = "ASQMGR"
	d.Offload = offload
	d.Rules = defaultRules(offload)
	d.DSBlock = defaultBlockSize
	d.DSBufs = 100
	d.DSExpand = true
}

// dataSetName returns the name of the SMDS that the given member owns.
func (d *Definition) dataSetName(owner string) string {
	return strings.Replace(d.DSGroup, "*", owner, 1)
}

// structure is an application structure in the coupling facility.
type structure struct {
	Name   string
	Number int // identifies the structure in Db2
	Definition
	Queues   map[string]*queue
	DataSets []*smds // one per member; allocated when OFFLOAD(SMDS) is first set
	// QueueRows holds the structure's rows of CSQ.OBJ_B_QUEUE in Db2: the name of each
	// queue, by list header.
	QueueRows map[int]string

	// Since is the log record sequence number (LRSN) at which the structure was last
	// known to hold no persistent messages: when it became recoverable or was purged.
	// Recovery ignores older log records.
	Since    uint64
	Backup   *backup   // the last completed backup, or nil
	FailedAt time.Time // zero unless failed

	Task          *backup `json:"-"` // the backup in progress
	AutoRecovered bool    `json:"-"` // automatic recovery was tried and failed; see retryAutoRecovery

	group             *Group
	entries, elements int64 // number in use, without those in storage class memory
	scm               SCMStatus
	inDB2             int // messages offloaded to Db2
}

func (g *Group) defineStructure(name string, d Definition) error {
	s := &structure{Name: name, Number: len(g.Structures) + 1, Queues: map[string]*queue{}, group: g}
	g.Structures[name] = s
	return s.alter(d)
}

// alter applies a validated definition. The simulator allocates the shared
// message data sets itself; on z/OS an administrator defines them first.
func (s *structure) alter(d Definition) error {
	if d.Recover != s.Recover {
		s.Since = s.group.nextLRSN()
		s.Backup = nil
	}
	s.Definition = d
	return s.allocateDataSets()
}

// allocateDataSets allocates an SMDS for each member that lacks one, if the structure uses
// or has used them.
func (s *structure) allocateDataSets() error {
	if s.Offload != "SMDS" && len(s.DataSets) == 0 {
		return nil
	}
	for _, m := range s.group.Members {
		if s.dataSet(m.Name) != nil {
			continue
		}
		ds := newSMDS(s, m.Name)
		s.DataSets = append(s.DataSets, ds)
		if err := ds.format(); err != nil {
			return fmt.Errorf("allocating %s: %w", ds.name(), err)
		}
	}
	return nil
}

func (s *structure) defineQueue(name string) {
	if s.Queues[name] == nil { // otherwise only its row in Db2 was lost
		s.Queues[name] = &queue{Name: name, structure: s}
	}
	s.insertQueueRow(s.Queues[name])
}

func (s *structure) failed() bool { return !s.FailedAt.IsZero() }

// dataSet returns the SMDS that a member owns, or nil.
func (s *structure) dataSet(owner string) *smds {
	for _, d := range s.DataSets {
		if d.Owner == owner {
			return d
		}
	}
	return nil
}

func (s *structure) maxEntries() int64 {
	return s.group.Spec.StructureSize / (elementSize * (1 + elementsPerEntry))
}

func (s *structure) percentUsed() int64 {
	return min(100, max(s.entries*100/s.maxEntries(), s.elements*100/(s.maxEntries()*elementsPerEntry)))
}

// elementsOf returns the number of elements that a message takes in the structure.
func elementsOf(msg *message) int64 {
	if msg.Offload != notOffloaded {
		return sizing.OffloadedElements
	}
	return sizing.Elements(int64(msg.Length))
}

// account counts the space of a message as used if delta is 1, or releases it if
// delta is -1.
func (s *structure) account(msg *message, delta int) {
	s.accountEntry(msg, int64(delta))
	switch msg.Offload {
	case offloadSMDS:
		s.dataSet(msg.Owner).account(msg, delta)
	case offloadDB2:
		s.inDB2 += delta
	}
}

// chooseStorage decides whether the body of a new message is offloaded, records the
// decision in msg, and checks that there is enough space.
func (s *structure) chooseStorage(m *member, q *queue, msg *message) error {
	large := msg.Length > maxCFMessageSize
	switch {
	case msg.Persistent && !s.Recover:
		return ErrNotPersistent
	case large && s.Level < largeMessageCFLevel:
		return ErrMessageTooBig
	}
	if large || s.offloadRuleApplies(msg.Length) {
		// A small message stays in the structure if it cannot be offloaded.
		if err := s.chooseOffload(m, q, msg); err != nil && large {
			return err
		}
	}
	if s.entries >= s.maxEntries() || s.elements+elementsOf(msg) > s.maxEntries()*elementsPerEntry {
		return fmt.Errorf("structure %s is full: %w", s.Name, ErrMediumFull)
	}
	return nil
}

func (s *structure) offloadRuleApplies(length int) bool {
	if s.Level < maxCFLevel || length <= inlineSize {
		return false
	}
	for _, rule := range s.Rules {
		if s.percentUsed() >= rule.Threshold && int64(length) > rule.Size {
			return true
		}
	}
	return false
}

// chooseOffload records in msg where its body is offloaded: to Db2 or to the SMDS of
// member m. It fails if that storage is unavailable or full.
func (s *structure) chooseOffload(m *member, q *queue, msg *message) error {
	if s.Offload != "SMDS" {
		if m.noDB2() {
			return ErrDB2Unavailable
		}
		msg.Offload = offloadDB2
		return nil
	}
	if err := s.dataSet(m.Name).checkSpace(q, msg.Length); err != nil {
		return err
	}
	msg.Offload = offloadSMDS
	msg.Owner = m.Name
	return nil
}

// fail simulates a failure of the structure, which discards its content. Open units of
// work that used the structure are backed out, unless they are in doubt (prepared). A
// later recovery restores the messages of the in-doubt units.
func (s *structure) fail() error {
	g := s.group
	if err := g.forceAll(); err != nil {
		return err
	}
	for _, u := range g.unitsUsing(s) {
		if !u.InDoubt {
			g.finish(u, false /* committed */)
		}
	}
	g.discard(s.Queues)
	if s.Task != nil {
		s.abortBackup(reasonFailed)
	}
	for _, m := range g.Members {
		if !m.active() {
			continue
		}
		m.issue("CSQE007I", "EEPLSTRFAILURE event received for structure %s connection name %s", s.Name, m.connectionName())
		switch {
		case s.Level < recoverableCFLevel:
			m.abend(reasonConnectivity) // these levels do not tolerate a structure failure
		case s.Recover:
			m.issue("CSQE035E", "CSQEQSR1 Structure %s in failed state, recovery needed", s.Name)
		}
	}
	if s.Recover {
		s.FailedAt = g.now()
		s.AutoRecovered = false
		return nil
	}
	return s.formatDataSets() // a nonrecoverable structure is reallocated empty
}

func (s *structure) formatDataSets() error {
	for _, d := range s.DataSets {
		if err := d.format(); err != nil {
			return err
		}
	}
	return nil
}
