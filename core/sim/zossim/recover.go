package zossim

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// autoRecoveryDelay is the time from a failure to automatic recovery (RECAUTO).
const autoRecoveryDelay = 30 * time.Second

// replay recovers messages from log records and from an image, which is a snapshot of the
// messages: a structure backup or a page set. Applying a commit or backout that the image
// already reflects has no effect, so such records may be read before or after the image.
type replay struct {
	// from holds the LRSN at which each image ends, by structure name, or under "" for a
	// member's private queues. Puts from that LRSN on are taken from the log.
	from     map[string]uint64
	messages map[uint64]recoveredMessage // by message ID
	inDoubt  map[uint64]*unit            // units of work that were prepared and have not ended, by ID
}

type recoveredMessage struct {
	*message
	structure, queue string
}

func newReplay() *replay {
	return &replay{from: map[string]uint64{}, messages: map[uint64]recoveredMessage{}, inDoubt: map[uint64]*unit{}}
}

// apply redoes one log record.
func (r *replay) apply(rec *record) {
	switch rec.kind {
	case putRecord:
		if from, ok := r.from[rec.structure]; ok && rec.lrsn >= from {
			r.add(rec.lrsn, rec)
		}
	case prepareRecord:
		r.prepare(rec)
	case commitRecord, backoutRecord:
		committed := rec.kind == commitRecord
		for _, c := range rec.changes {
			isCommittedGet := c.Get && committed
			isBackedOutPut := !c.Get && !committed
			if isCommittedGet || isBackedOutPut {
				delete(r.messages, c.Message)
			} else if msg, ok := r.messages[c.Message]; ok && committed {
				msg.PutBy = 0 // the put is no longer pending in a unit of work
			}
		}
		delete(r.inDoubt, rec.unit)
	}
}

// add recovers the message that rec holds, under the given message ID.
func (r *replay) add(id uint64, rec *record) {
	r.messages[id] = recoveredMessage{structure: rec.structure, queue: rec.queue, message: &message{
		ID: id, Persistent: true, Length: len(rec.body), Body: bytes.Clone(rec.body), PutBy: rec.unit, Offload: rec.offload, Owner: rec.member,
	}}
}

// prepare marks the unit of work of rec as in doubt.
func (r *replay) prepare(rec *record) {
	r.inDoubt[rec.unit] = &unit{
		ID: rec.unit, Member: rec.member, Changes: slices.Clone(rec.changes), Logged: true, FirstRBA: rec.unitRBA, InDoubt: true,
	}
}

// install puts the recovered messages on their queues, which must be empty.
// Uncommitted puts are dropped unless their unit of work is in doubt.
func (r *replay) install(g *Group, queuesOf func(structure string) map[string]*queue) error {
	for id, u := range r.inDoubt {
		g.Units[id] = u
		for _, c := range u.Changes {
			if msg, ok := r.messages[c.Message]; ok && c.Get {
				msg.GotBy = id
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(r.messages)) {
		msg := r.messages[id]
		if msg.PutBy != 0 && r.inDoubt[msg.PutBy] == nil {
			continue
		}
		q := queuesOf(msg.structure)[msg.queue]
		if q == nil {
			return fmt.Errorf("the log has a message for shared queue %s, which Db2 does not define; restore a newer copy of Db2", msg.queue)
		}
		if msg.Offload == offloadSMDS {
			if err := q.structure.dataSet(msg.Owner).write(q, msg.message, msg.Body); err != nil {
				return err
			}
			msg.Body = nil
		}
		if msg.Offload == offloadDB2 {
			if err := g.moveToDB2(q, msg.message); err != nil {
				return err
			}
		}
		g.enqueue(q, msg.message)
	}
	return nil
}

// errRecovery means that a recovery failed and that the reason has been written to the
// console.
var errRecovery = errors.New("recovery failed")

// recoverStructures runs RECOVER CFSTRUCT on m, in one pass over the logs. If a log is
// unreadable, no structure is recovered. If purge is set, no log is read and the
// structures are left empty, as with TYPE(PURGE).
func (m *member) recoverStructures(structures []*structure, purge bool) error {
	g := m.group
	failAll := func(reason string) error {
		for _, s := range structures {
			m.issue("CSQE158E", "CSQERCFT Recovery of structure %s failed, reason=%s", s.Name, reason)
		}
		return errRecovery
	}
	switch {
	case m.noDB2():
		return failAll(reasonNoDB2)
	case slices.ContainsFunc(structures, func(s *structure) bool { return !m.canUse(s) }):
		return failAll(reasonFailed)
	case !purge && slices.ContainsFunc(structures, func(s *structure) bool { return s.Since == 0 }):
		return failAll(reasonNoDB2 + ": CSQ.ADMIN_B_STRBACKUP has no row for it")
	case !g.adminComplete():
		m.issue("CSQE103E", "CSQERCFT Unable to recover structures, admin structure data incomplete")
		return errRecovery
	case slices.ContainsFunc(structures, (*structure).hasDisabledDataSet):
		return failAll(reasonSMDSMissing)
	}
	for _, s := range structures {
		if !s.failed() {
			m.issue("CSQE111I", "Structure %s will be set to failed state to allow recovery of failed SMDS data sets", s.Name)
			if err := s.fail(); err != nil {
				return err
			}
		}
	}
	r := newReplay()
	if !purge {
		var unreadable *logError
		if err := m.replayStructures(structures, r); errors.As(err, &unreadable) {
			m.reportLogError(unreadable.member, unreadable.err)
			m.issue("CSQE112E", "CSQERRPB Unable to recover, failed to read required logs")
			return failAll(reasonLogRead)
		} else if err != nil {
			return err
		}
	}
	if err := g.installStructures(structures, r); err != nil {
		return err
	}
	for _, s := range structures {
		if purge {
			// Later recoveries ignore all older records.
			s.Since = g.nextLRSN()
			s.Backup = nil
		}
		s.FailedAt = time.Time{}
		m.issue("CSQE131I", "CSQERCF2 Recovery of structure %s completed", s.Name)
	}
	return g.save()
}

// installStructures empties the structures' data sets and puts the recovered messages on
// their queues. After an error, the queues are empty.
func (g *Group) installStructures(structures []*structure, r *replay) error {
	var err error
	for _, s := range structures {
		err = errors.Join(err, s.formatDataSets())
	}
	if err == nil {
		err = r.install(g, func(name string) map[string]*queue { return g.Structures[name].Queues })
	}
	for _, s := range structures {
		if err != nil {
			g.discard(s.Queues)
		}
		for _, d := range s.DataSets {
			d.Buffers = bufferPool{} // recovery I/O does not count in the statistics
		}
	}
	return err
}

// replayStructures merges the logs of all members and applies the records to r. A
// structure backup is itself written to a member's log, as image records. Of these, only
// the records of each structure's last backup are used.
func (m *member) replayStructures(structures []*structure, r *replay) error {
	g := m.group
	if err := g.forceAll(); err != nil {
		return err
	}
	from := g.nextLRSN()
	for _, s := range structures {
		r.from[s.Name] = s.recoveryLRSN()
		from = min(from, s.recoveryLRSN())
	}
	m.issue("CSQE132I", "CSQERRPB Structure recovery started, using log range from LRSN=%012X to LRSN=%012X", from, g.LRSN)
	var readers []*logReader
	for _, owner := range g.Members {
		if owner.NoXCFEntry { // APAR PH63327
			return &logError{owner, errNoXCFEntry}
		}
		log, err := owner.log.forRecovery()
		if err != nil {
			return &logError{owner, err}
		}
		ranges, err := log.rangesFromLRSN(from)
		if err != nil {
			return &logError{owner, err}
		}
		readers = append(readers, &logReader{log: log, ranges: ranges, rba: ranges[0].Start})
	}
	complete := map[string]bool{} // the structures whose backup ends within the log
	err := mergeLogs(readers, func(owner *member, rec *record) {
		if s := g.Structures[rec.structure]; rec.kind == backupRecord && s != nil && s.Backup.contains(owner, rec.rba) && s.Backup.End == rec.rba {
			complete[s.Name] = true
		}
		if rec.kind != imageRecord && rec.kind != imagePrepareRecord {
			r.apply(rec)
			return
		}
		if _, wanted := r.from[rec.structure]; !wanted || !g.Structures[rec.structure].Backup.contains(owner, rec.rba) {
			return
		}
		if rec.kind == imageRecord {
			r.add(rec.message, rec)
		} else {
			r.prepare(rec)
		}
	})
	if err != nil {
		return err
	}
	for _, s := range structures {
		if b := s.Backup; b != nil && !complete[s.Name] {
			return &logError{g.member(b.Member), fmt.Errorf("the backup of %s at RBA %016X %w", s.Name, b.End, errBeyondLog)}
		}
	}
	for _, reader := range readers {
		g.recoveryBytes += reader.bytes
	}
	m.issue("CSQE134I", "CSQERRPB Structure recovery reading log completed")
	for _, s := range structures {
		if b := s.Backup; b != nil {
			m.issue("CSQE130I", "CSQERCF2 Recovery of structure %s started, using %s log range from RBA=%016X to RBA=%016X", s.Name, b.Member, b.Start, b.End)
		}
	}
	return nil
}

// contains reports whether the record at rba in the log of m is part of the backup. b may
// be nil.
func (b *backup) contains(m *member, rba uint64) bool {
	return b != nil && b.Member == m.Name && b.Start <= rba && rba <= b.End
}

// needsRecovery reports whether the structure or one of its data sets has failed.
func (s *structure) needsRecovery() bool {
	return s.failed() || slices.ContainsFunc(s.DataSets, (*smds).failed)
}

func (s *structure) hasDisabledDataSet() bool {
	return slices.ContainsFunc(s.DataSets, func(d *smds) bool { return d.Disabled || d.undefined() })
}

// autoRecover makes one attempt to recover the failed structures with RECAUTO(YES).
func (g *Group) autoRecover() error {
	m := g.anyMember()
	if m == nil || m.noDB2() {
		return nil
	}
	var due []*structure
	for _, s := range g.sortedStructures() {
		if s.Recover && s.RecAuto && !s.AutoRecovered && s.needsRecovery() && g.now().Sub(s.FailedAt) >= autoRecoveryDelay {
			m.issue("CSQE153I", "Auto recovery for structure %s has been scheduled", s.Name)
			due = append(due, s)
		}
	}
	if len(due) == 0 {
		return nil
	}
	const purge = false
	err := m.recoverStructures(due, purge)
	for _, s := range due {
		s.AutoRecovered = err != nil // despite its name, this marks a failed attempt, which is not repeated
	}
	if errors.Is(err, errRecovery) {
		return nil
	}
	return err
}

// retryAutoRecovery allows autoRecover another attempt on every structure.
func (g *Group) retryAutoRecovery() {
	for _, s := range g.Structures {
		s.AutoRecovered = false
	}
}
