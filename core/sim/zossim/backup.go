package zossim

import (
	"errors"
	"time"
)

// Reason codes of CSQE106E and CSQE158E.
const (
	reasonNoDB2       = "00C50006" // Db2 is not available
	reasonFailed      = "00C5004F" // the structure failed or is unreachable, or the log was full
	reasonLogRead     = "00C5005B" // recovery could not read a log
	reasonSMDSMissing = "00C50D00" // a shared message data set (SMDS) is not available
)

// A backup takes backupOverhead plus the time to log its messages.
const (
	backupOverhead       = 10 * time.Second
	backupBytesPerSecond = 10 << 20
)

// backup is a structure backup, finished or in progress.
type backup struct {
	Member     string // the member whose log holds the image
	Start, End uint64 // RBAs of the backup's first and last log record
	// LRSN is the time at which the backup started, minus the exclusion interval
	// (EXCLINT). The image holds the messages that were put before this LRSN.
	LRSN  uint64
	Ended time.Time // while the backup is in progress: the time at which it will end
	Bytes int64     // total size of the message bodies in the image
}

// startBackup starts a backup of the structure on member m and stores it in s.Task. The
// backup leaves out the newest messages: those that were put less than exclusionInterval
// (the EXCLINT parameter) ago.
func (s *structure) startBackup(m *member, exclusionInterval time.Duration) error {
	begin := record{kind: backupRecord, structure: s.Name}
	if err := m.log.append(&begin); err != nil {
		return err
	}
	var size int64
	for _, q := range s.Queues {
		for _, msg := range q.Messages {
			if msg.Persistent {
				size += int64(msg.Length)
			}
		}
	}
	now := s.group.now()
	// s.Since is when the structure last held no persistent messages, so recovery never
	// needs an earlier LRSN.
	s.Task = &backup{
		Member: m.Name, Start: begin.rba, LRSN: max(s.Since, lrsnAt(now.Add(-exclusionInterval))),
		Ended: now.Add(backupOverhead + time.Duration(size/backupBytesPerSecond)*time.Second),
	}
	m.issue("CSQE120I", "CSQELBK1 Backup of structure %s started at RBA=%016X", s.Name, begin.rba)
	return nil
}

// BackupRunning reports whether a backup is in progress and not yet due to end. It is
// false for a backup that hangs, because more time would not complete it.
func (g *Group) BackupRunning() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, s := range g.Structures {
		if s.Task != nil && g.now().Before(s.Task.Ended) {
			return true
		}
	}
	return false
}

// continueBackup completes the backup in progress (s.Task) if its end time has been
// reached. The backup hangs while the member's log is full.
func (s *structure) continueBackup() error {
	g := s.group
	running := s.Task
	if running == nil || g.now().Before(running.Ended) {
		return nil
	}
	m := g.member(running.Member)
	if m.BackupsHang || m.LogFull || m.LogSuspended || !g.adminComplete() { // the image includes the in-doubt units of work
		return nil
	}
	if m.noDB2() {
		s.abortBackup(reasonNoDB2)
		return nil
	}
	switch err := s.writeImage(m, running); {
	case errors.Is(err, ErrLogFull), errors.Is(err, ErrStructureFailed): // a failure has ended the backup
		return nil
	case errors.Is(err, ErrSMDSUnavailable):
		s.abortBackup(reasonSMDSMissing)
		return nil
	case err != nil:
		return err
	}
	running.Ended = g.now()
	s.Backup = running
	s.Task = nil
	m.issue("CSQE121I", "CSQELBK1 Backup of structure %s completed at RBA=%016X, size %d MB", s.Name, running.End, running.Bytes>>20)
	return g.save()
}

// writeImage logs the structure's persistent messages and in-doubt units of work.
func (s *structure) writeImage(m *member, task *backup) error {
	g := s.group
	// The image must reflect every commit that precedes it in LRSN order.
	if err := g.forceAll(); err != nil {
		return err
	}
	// Large message bodies are stored in shared message data sets. The member must be
	// connected to all of them, and be able to read those that hold messages.
	for _, d := range s.DataSets {
		if d.messages > 0 && !d.availableTo(m) || !d.connectedTo(m) {
			return ErrSMDSUnavailable
		}
	}
	task.Bytes = 0
	for _, q := range sortedValues(s.Queues) {
		for _, msg := range q.Messages {
			// A message's ID is the LRSN of its put.
			if !msg.Persistent || msg.ID >= task.LRSN {
				continue
			}
			body, err := msg.body(m)
			if err != nil {
				return err
			}
			err = m.log.append(&record{
				kind: imageRecord, structure: s.Name, queue: q.Name, message: msg.ID, unit: msg.PutBy,
				offload: msg.Offload, member: msg.Owner, body: body,
			})
			if err != nil {
				return err
			}
			task.Bytes += int64(len(body))
		}
	}
	for _, u := range g.unitsUsing(s) {
		if u.InDoubt {
			r := u.newPrepareRecord(imagePrepareRecord)
			r.structure = s.Name
			if err := m.log.append(r); err != nil {
				return err
			}
		}
	}
	end := record{kind: backupRecord, structure: s.Name}
	if err := m.log.append(&end); err != nil {
		return err
	}
	task.End = end.rba
	return m.force()
}

// abortBackup ends the backup in progress with an error message. The previous backup
// stays valid.
func (s *structure) abortBackup(reason string) {
	s.group.member(s.Task.Member).issue("CSQE106E", "CSQELBK1 Unable to backup structure %s, reason=%s", s.Name, reason)
	s.Task = nil
}

// recoveryLRSN returns the LRSN from which recovery reads every member's log: that of the
// last backup or, without one, that at which the structure last held no persistent
// messages.
func (s *structure) recoveryLRSN() uint64 {
	if s.Backup != nil {
		return s.Backup.LRSN
	}
	return s.Since
}
