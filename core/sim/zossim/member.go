package zossim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
)

const (
	logLoad = 500000 // log records between checkpoints: the default of LOGLOAD in "Using CSQ6SYSP"

	// The system log keeps this many messages per member, for at most this long.
	syslogMessages = 500
	syslogAge      = 48 * time.Hour
)

// member is a queue manager. A stand-alone queue manager is modeled as the only member of
// a group without structures. Fields tagged json:"-" are lost in a power failure (see
// [state]).
type member struct {
	Name   string
	Number int               // member number in the group; it does not change when another member is removed
	Queues map[string]*queue // private queues
	ManagerAttributes
	ArchiveChanges []archiveChange `json:",omitempty"` // oldest first

	// NoXCFEntry means that the XCF group lacks the member, as at an alternative site. The
	// member cannot start, and its log cannot be read by others, until CSQ5PQSG ADD QMGR.
	NoXCFEntry bool
	// DB2Suspended is set from SUSPEND QMGR FACILITY(DB2) until RESUME or the member's end.
	DB2Suspended bool `json:"-"`

	// DB2Down, OffloadStopped and BackupsHang are injected faults. Offload is the
	// archiving of full logs.
	DB2Down        bool
	OffloadStopped bool
	BackupsHang    bool   `json:"-"`
	OfflineRBA     uint64 `json:",omitzero"` // recovery RBA of an offline page set, or 0

	Status     zos.MemberStatus `json:"-"`
	StartedAt  time.Time        `json:"-"`
	StartedRBA uint64           `json:"-"` // the restart RBA that the member used when it last started
	RestartRBA uint64           `json:"-"` // where a restart would start to read the log; set by each checkpoint
	Syslog     []consoleMessage `json:"-"`
	// UnitsUnknown means that the member's units of work are not known. It is set from
	// the loss of the administration structure until the member or a peer has read the log.
	UnitsUnknown bool `json:"-"`

	EndRBA        uint64 `json:"-"` // position of the next log record
	DurableRBA    uint64 `json:"-"` // the log has been forced to disk up to this position
	LastLRSN      uint64 `json:"-"` // LRSN of the last log record
	Records       int    `json:"-"` // log records written since the last checkpoint
	CheckpointDue bool   `json:"-"`
	LogFull       bool   `json:"-"`
	LogSuspended  bool   `json:"-"` // by SUSPEND QMGR LOG
	AwaitsReply   bool   `json:"-"` // START QMGR has issued CSQJ245D
	WarnedPercent int64  `json:"-"` // the percentage in the last "log is filling" warning (CSQJ110E)

	group    *Group
	log      *memberLog
	unforced []*unit // committed units of work whose commit record is not yet durable, in log order
}

type consoleMessage struct {
	At       time.Time
	ID, Text string
}

// pageSet holds the persistent messages of a member's private queues as of a
// checkpoint.
type pageSet struct {
	RestartRBA uint64 // position of the checkpoint or, if earlier, of the oldest unit of work open at that time
	LRSN       uint64 // LRSN of the checkpoint; the page set holds the messages put before it
	Queues     map[string]*queue
}

func (m *member) active() bool { return m.Status == zos.MemberActive }

// prefix returns the member's command prefix, which appears in all of its messages.
func (m *member) prefix() string      { return "+" + m.Name }
func (m *member) number() int         { return m.Number }
func (m *member) pageSetName() string { return "MQ." + m.Name + ".PSID00" }

// issue writes a message to the console and the system log.
func (m *member) issue(id, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	m.writeSyslog(id, text)
	if g := m.group; g.console != nil {
		g.console = append(g.console, id+" "+m.prefix()+" "+text)
	}
}

// writeSyslog writes a message to the system log only.
func (m *member) writeSyslog(id, text string) {
	now := m.group.now()
	m.Syslog = lastN(append(m.Syslog, consoleMessage{now, id, m.prefix() + " " + text}), syslogMessages)
	for now.Sub(m.Syslog[0].At) > syslogAge {
		m.Syslog = m.Syslog[1:]
	}
}

// reportLogError issues the message for an unreadable log or bootstrap data set (BSDS) of
// owner.
func (m *member) reportLogError(owner *member, err error) {
	m.issue("CSQJ077E", "LOG OR BSDS READ ERROR FOR QMGR %s, REASON CODE=00D10901: %v", owner.Name, err)
}

func (m *member) create() error {
	if err := m.createLog(); err != nil {
		return err
	}
	return m.activate()
}

func (m *member) createLog() error {
	if err := m.log.create(); err != nil {
		return err
	}
	// DISPLAY commands show RBA 0 for "none". Write a dummy record first, so that the
	// first real checkpoint is not at RBA 0.
	return m.log.append(&record{kind: checkpointRecord})
}

func (m *member) activate() error {
	m.Status = zos.MemberActive
	m.StartedAt = m.group.now()
	m.StartedRBA = m.RestartRBA
	m.issue("CSQY022I", "QUEUE MANAGER INITIALIZATION COMPLETE")
	m.connectStructures()
	m.rebuildPeers()
	m.group.retryAutoRecovery()
	return errors.Join(m.group.formatNewDataSets(), m.checkpoint())
}

// oldestUnitRBA returns the RBA of the first log record of the oldest unit of work. found
// is false if no open unit of work has written to the log.
func (m *member) oldestUnitRBA() (rba uint64, found bool) {
	for _, u := range m.units() {
		if u.Logged && (!found || u.FirstRBA < rba) {
			rba = u.FirstRBA
			found = true
		}
	}
	return rba, found
}

// checkpoint writes the page set and advances the restart RBA. It does nothing
// while the log is full or suspended.
func (m *member) checkpoint() error {
	begin := record{kind: checkpointRecord}
	if err := m.log.append(&begin); mustWait(err) {
		return nil
	} else if err != nil {
		return err
	}
	if err := m.force(); err != nil {
		return err
	}
	pages := pageSet{RestartRBA: begin.rba, LRSN: begin.lrsn, Queues: map[string]*queue{}}
	if rba, ok := m.oldestUnitRBA(); ok {
		pages.RestartRBA = rba
	}
	for name, q := range m.Queues {
		persistent := slices.DeleteFunc(slices.Clone(q.Messages), func(msg *message) bool { return !msg.Persistent })
		pages.Queues[name] = &queue{Name: name, Messages: persistent}
	}
	if err := writeGob(m.group.disk, dataSetPath(m.pageSetName()), &pages); err != nil {
		return fmt.Errorf("checkpoint of %s: %w", m.Name, err)
	}
	m.RestartRBA = pages.RestartRBA
	m.Records = 0
	m.CheckpointDue = false
	bsds := &m.log.bsds
	bsds.HighestRBA = m.EndRBA
	bsds.Checkpoints = lastN(append(bsds.Checkpoints, checkpoint{begin.rba, m.EndRBA - 1, begin.lrsn, m.RestartRBA}), maxCheckpoints)
	return m.log.saveBSDS()
}

// errRestart means that a restart failed and that the reason has been written to the
// console.
var errRestart = errors.New("restart failed")

// restart rebuilds the private queues and the in-doubt units of work from the
// page set and the log. A conditional restart has truncated the log, and passes a function
// that starts a new active log; otherwise resumeLogging is nil.
func (m *member) restart(resumeLogging func() error) error {
	m.issue("CSQR001I", "RESTART INITIATED")
	var pages pageSet
	if err := readGob(m.group.disk, dataSetPath(m.pageSetName()), &pages); err != nil {
		m.issue("CSQP004E", "I/O ERROR ON PAGE SET 0, DSNAME=%s", m.pageSetName())
		return errRestart
	}
	replayed := newReplay()
	// The empty structure name stands for the member's private queues. Puts before this
	// LRSN are already in the page set, so replay skips them.
	replayed.from[""] = pages.LRSN
	for _, q := range pages.Queues {
		for _, msg := range q.Messages {
			msg.GotBy = 0 // no unit of work has this message until the replay finds its get
			replayed.messages[msg.ID] = recoveredMessage{message: msg, queue: q.Name}
		}
	}
	var err error
	if resumeLogging == nil {
		err = m.log.open()
		m.DurableRBA = m.EndRBA
	}
	if err == nil {
		err = m.replayLog(&pages, replayed)
	}
	if err != nil {
		m.log.abandon()
		return m.restartFailed(err)
	}
	if resumeLogging != nil {
		if err := resumeLogging(); err != nil {
			return err
		}
	}
	if err := replayed.install(m.group, func(string) map[string]*queue { return m.Queues }); err != nil {
		return err
	}
	m.RestartRBA = pages.RestartRBA
	m.UnitsUnknown = false
	m.issue("CSQR002I", "RESTART COMPLETED")
	return errors.Join(m.log.offload(), m.activate())
}

// restartFailed reports why the log could not be replayed.
func (m *member) restartFailed(err error) error {
	switch {
	case errors.As(err, new(*mqscsim.Error)):
		return err
	case errors.Is(err, errBeyondLog):
		return mqscsim.Errorf("CSQI053E", "PAGE SET 0 IS NEWER THAN THE END OF THE LOG, DSNAME=%s", m.pageSetName())
	}
	m.reportLogError(m, err)
	return errRestart
}

// replayLog applies the log to r, which holds the messages of pages. It fails with
// errBeyondLog unless the log has the checkpoint that wrote the page set.
func (m *member) replayLog(pages *pageSet, r *replay) error {
	ranges, err := m.log.rangesFromRBA(pages.RestartRBA)
	if err != nil {
		return err
	}
	found := false
	reader := &logReader{log: m.log, ranges: ranges, rba: pages.RestartRBA}
	err = mergeLogs([]*logReader{reader}, func(_ *member, rec *record) {
		found = found || rec.kind == checkpointRecord && rec.lrsn == pages.LRSN
		r.apply(rec)
	})
	m.group.recoveryBytes += reader.bytes
	if err == nil && !found {
		return errBeyondLog
	}
	return err
}

// stop ends the member normally. Open units of work are backed out unless they are in
// doubt.
func (m *member) stop() error {
	err := m.force()
	for _, u := range m.units() {
		if !u.InDoubt {
			err = errors.Join(err, m.backOut(u))
		}
	}
	err = errors.Join(err, m.checkpoint(), m.force(), m.log.close())
	if err != nil {
		m.crash()
		return err
	}
	m.issue("CSQY002I", "QUEUE MANAGER STOPPING")
	m.disconnect(zos.MemberInactive)
	return nil
}

// crash ends the member abnormally and performs peer recovery, in which the surviving
// members resolve its units of work. A unit is committed if its commit record reached the
// log, stays in doubt if it was prepared, and is backed out otherwise.
func (m *member) crash() { m.abend("00E50702") }

// abend is like crash, with the reason code that message CSQV086E shows.
func (m *member) abend(reason string) {
	g := m.group
	readable := m.log.recoverTail()
	unforced := m.unforced
	m.unforced = nil
	if !readable && len(unforced) > 0 {
		// The outcome of the unforced commits is recorded only in the unreadable log.
		// Stop the whole group as in a power failure, so that the state in memory cannot
		// contradict the log.
		g.abandon()
		m.Status = zos.MemberFailed
		return
	}
	for _, u := range m.units() {
		// commitEnd is the RBA after the unit's commit record, or 0 if it has none.
		committed := u.commitEnd != 0 && u.commitEnd <= m.EndRBA
		u.commitEnd = 0
		if committed || !u.InDoubt {
			g.finish(u, committed)
		}
	}
	m.issue("CSQV086E", "QUEUE MANAGER ABNORMAL TERMINATION REASON=%s", reason)
	m.disconnect(zos.MemberFailed)
	if peer := g.anyMember(); peer != nil {
		for _, s := range g.sortedStructures() {
			peer.issue("CSQE014I", "Recovery phase 2 completed for structure %s connection name %s", s.Name, m.connectionName())
		}
	}
}

// disconnect sets the status of a member that has ended and drops what the member held in
// memory: private messages, its running backups, and its data set buffers.
func (m *member) disconnect(status zos.MemberStatus) {
	m.Status = status
	m.BackupsHang = false
	m.LogSuspended = false
	m.DB2Suspended = false
	m.group.discard(m.Queues)
	for _, s := range m.group.Structures {
		if s.Task != nil && s.Task.Member == m.Name {
			s.Task = nil
		}
		if d := s.dataSet(m.Name); d != nil {
			d.Buffers = bufferPool{}
			d.ExpansionDue = time.Time{}
		}
	}
}

func (m *member) connectionName() string {
	return fmt.Sprintf("CSQE%s%s%02X", m.group.Spec.Name, m.Name, m.number())
}
