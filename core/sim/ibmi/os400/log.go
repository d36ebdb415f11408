package os400

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/mqhk/mqhk/core/wal"
)

// This file implements [Log], through which a journal's [Writer] (the queue manager)
// finds, opens and changes receivers.
//
// A receiver is "attached" if it is the journal's current receiver. It is "started" once
// a writer has begun to write to it; until then its Start, the log position of its first
// entry, is zero. The writer changes receivers in two steps:
//   - [Log.NextSegment] reserves a receiver, which is then "pending".
//   - The writer starts that receiver and calls [Log.RecordStart], which saves the start
//     position and attaches the receiver.
//
// The command CHGJRN can also attach a receiver while the journal has no writer. The next
// writer then starts it.

// ErrSuspended is wrapped by the error of [Log.NextSegment] when no receiver can be attached.
// The writer continues in the current receiver.
var ErrSuspended = errors.New("receiver changes are suspended")

var errClosed = errors.New("journal is closed")

// Log is the writer's view of a journal: a log whose segments are receivers. A segment is
// named after the receiver's file on [System.Disk].
type Log struct {
	sys         *System
	journal     ID
	writer      Writer
	switchToken chan struct{} // semaphore that serializes receiver changes

	// The remaining fields are guarded by sys.mu.
	request      *attachRequest // receiver requested by ChangeJournal
	unsavedStart *receiverStart // reported to RecordStart but not yet saved

	// The writer reports only the total number of records (journal entries) that it has
	// written. The current receiver therefore has baseEntries + total - baseRecords
	// entries. Both base values are taken when the journal is opened, and again whenever
	// a receiver is started.
	baseEntries  uint64 // entries that the current receiver had then
	baseRecords  uint64 // the writer's total then
	isCountExact bool   // whether baseEntries is exact

	closed bool
}

// attachRequest identifies a receiver to attach.
type attachRequest struct {
	id            ID
	resetSequence bool
}

// receiverStart holds the arguments of a call to Log.RecordStart.
type receiverStart struct {
	segment wal.Segment
	records uint64
}

// OpenJournal makes w the writer of a journal until [Log.Close] or the end of the
// process. It fails with CPF9801 if there is no such local journal and SIM0101 if the
// journal already has a writer.
func (s *System) OpenJournal(id ID, w Writer) (*Log, error) {
	l := &Log{sys: s, journal: id, writer: w, switchToken: make(chan struct{}, 1)}
	l.switchToken <- struct{}{}
	s.mu.Lock()
	defer s.mu.Unlock()
	j, ok := s.state().journals[id]
	switch {
	case !ok || j.Remote:
		return nil, notFound(id, "JRN")
	case s.logs[id] != nil:
		return nil, Escape("SIM0101", id)
	}
	if r, ok := s.state().lastStarted(&j); ok {
		l.baseEntries, l.isCountExact = r.Count, r.IsCountExact
	}
	if err := s.invalidateCount(id); err != nil {
		return nil, fmt.Errorf("opening journal %s: %w", id, err)
	}
	s.logs[id] = l
	return l, nil
}

// invalidateCount marks the entry count of the current receiver as inexact, so that the
// receiver is scanned if the writer ends without calling Close.
func (s *System) invalidateCount(id ID) error {
	j := s.state().journals[id]
	r, ok := s.state().lastStarted(&j)
	if !ok || !r.IsCountExact || r.End != 0 { // End is set once the receiver is complete
		return nil
	}
	return s.updateLocked(func(st *state) error {
		r.IsCountExact = false
		st.receivers.put(r)
		return nil
	})
}

// Close releases the journal and records the number of entries in the attached receiver.
func (l *Log) Close(entries uint64) error {
	s := l.sys
	s.mu.Lock()
	defer s.mu.Unlock()
	if l.closed {
		return nil
	}
	err := l.saveReportedStart()
	l.closed = true
	delete(s.logs, l.journal)
	if err == nil {
		err = s.saveCount(l.journal, entries)
	}
	if err != nil {
		return fmt.Errorf("closing journal %s: %w", l.journal, err)
	}
	return nil
}

// saveCount stores entries as the exact entry count of the journal's attached receiver,
// unless that receiver was never started.
func (s *System) saveCount(id ID, entries uint64) error {
	j := s.state().journals[id]
	r, ok := s.state().receivers.find(j.Attached)
	if !ok || r.Start == 0 {
		return nil
	}
	return s.updateLocked(func(st *state) error {
		r.Count, r.IsCountExact = entries, true
		st.receivers.put(r)
		return nil
	})
}

// Segments returns the started receivers whose entries can be read (see
// Receiver.Associated), oldest first. The last element is the receiver that is being
// written or will be written next; its Start is zero until it is started. Lost and
// deleted receivers are omitted.
func (l *Log) Segments() []wal.Segment {
	st := l.sys.state()
	j := st.journals[l.journal]
	var chain []wal.Segment
	for _, id := range j.Directory {
		if r := st.receivers.get(id); r.Associated && (r.Start != 0 || id == j.Attached) {
			chain = append(chain, wal.Segment{Name: l.sys.FileOf(id), Start: r.Start})
		}
	}
	if pendingID := j.Pending.ID; pendingID != (ID{}) {
		if n := len(chain); n > 0 && chain[n-1].Start == 0 {
			chain = chain[:n-1] // the attached receiver was never started, and the pending one replaces it
		}
		chain = append(chain, wal.Segment{Name: l.sys.FileOf(pendingID)})
	}
	return chain
}

// Open opens a receiver by file name. The error wraps fs.ErrNotExist if the receiver is
// missing or its storage was freed, and is CPF8136 if it is damaged.
func (l *Log) Open(name string) (wal.Source, error) {
	if pendingID := l.sys.state().journals[l.journal].Pending.ID; name == l.sys.FileOf(pendingID) {
		return l.sys.opts.Disk.Open(name)
	}
	return l.sys.openReceiver(name)
}

// Threshold returns the threshold of the attached receiver in bytes.
func (l *Log) Threshold() int64 {
	return l.attached().Threshold * 1024
}

// ThresholdReached reports whether the size of the attached receiver exceeds its
// threshold.
func (l *Log) ThresholdReached() bool {
	s := l.sys
	return s.asp.FileSize(s.FileOf(l.attached().ID)) > l.Threshold()+receiverHeaderSize
}

func (l *Log) attached() receiver {
	st := l.sys.state()
	return st.receivers.get(st.journals[l.journal].Attached)
}

// NextSegment durably reserves the next receiver: the one requested by [System.ChangeJournal],
// or else one with a generated name. A reserved receiver that was never started is
// returned again.
//
// The error wraps [ErrSuspended] if the journal must stay in its current receiver, either
// because the generated name exists (CPI70E3, sent once) or because receivers are
// user-managed (CPF7099, sent once per receiver).
func (l *Log) NextSegment(ctx context.Context) (wal.Layout, error) {
	if err := ctx.Err(); err != nil {
		return wal.Layout{}, err
	}
	l.sys.mu.Lock()
	defer l.sys.mu.Unlock()
	id, err := l.reserveNext()
	if err != nil {
		return wal.Layout{}, fmt.Errorf("attaching a receiver to journal %s: %w", l.journal, err)
	}
	return l.layout(id), nil
}

// reserveNext implements NextSegment. The caller must hold sys.mu.
func (l *Log) reserveNext() (ID, error) {
	if l.closed {
		return ID{}, errClosed
	}
	if err := l.saveReportedStart(); err != nil {
		return ID{}, err
	}
	st := l.sys.state()
	j := st.journals[l.journal]
	if l.request != nil && st.receivers.get(l.request.id).Start != 0 {
		l.request = nil // already started because the threshold was reached
	}
	if pendingID := j.Pending.ID; pendingID != (ID{}) && (l.request == nil || l.request.id == pendingID) {
		return pendingID, nil // already reserved
	}
	if st.receivers.get(j.Attached).Start == 0 && l.request == nil {
		return j.Attached, nil // attached but not started yet
	}
	if l.request == nil {
		return l.reserveGenerated(&j)
	}
	return l.request.id, l.setPending(*l.request, true /* isManual */)
}

// reserveGenerated reserves a receiver with a generated name.
func (l *Log) reserveGenerated(j *journal) (ID, error) {
	s := l.sys
	switch {
	case j.UserManaged:
		return ID{}, l.warnThreshold(j)
	case j.Suspended:
		return ID{}, ErrSuspended
	}
	id := s.NextName(j.Attached)
	if _, exists := s.state().receivers.find(id); exists {
		if err := s.suspend(j.ID, id); err != nil {
			return ID{}, err
		}
		return ID{}, ErrSuspended
	}
	return id, l.setPending(attachRequest{id: id}, false /* isManual */)
}

// setPending reserves the next receiver, creating it if necessary. isManual is true if a
// user requested the receiver with CHGJRN.
func (l *Log) setPending(req attachRequest, isManual bool) error {
	return l.sys.updateLocked(func(st *state) error {
		j := st.journals[l.journal]
		l.sys.cancelPending(st, &j)
		created, err := l.sys.ensureEmptyReceiver(st, &j, req.id)
		if err != nil {
			return err
		}
		j.Pending = pendingReceiver{ID: req.id, Created: created, Reset: req.resetSequence, Manual: isManual}
		st.journals[l.journal] = j
		return nil
	})
}

// cancelPending cancels the reservation of the pending receiver. It also deletes the
// receiver if the receiver was created for the reservation.
func (s *System) cancelPending(st *state, j *journal) {
	if p := j.Pending; p.Created {
		st.discard(p.ID)
	}
	j.Pending = pendingReceiver{}
}

// ensureEmptyReceiver creates the receiver or checks that the existing one can be
// attached.
func (s *System) ensureEmptyReceiver(st *state, j *journal, id ID) (created bool, err error) {
	r, exists := st.receivers.find(id)
	switch {
	case !exists:
		return true, s.addReceiver(st, receiver{
			ID: id, Threshold: st.receivers.get(j.Attached).Threshold, Granted: st.receivers.get(j.Attached).Granted,
		})
	case r.Status != Empty:
		return false, Escape("CPF701A", id, "it was attached before")
	case st.isPending(id):
		return false, Escape("CPF701A", id, "it is another journal's")
	}
	return false, s.removeFile(s.FileOf(id))
}

// isPending reports whether id is reserved as the next receiver of any journal.
func (st *state) isPending(id ID) bool {
	for _, j := range st.journals {
		if j.Pending.ID == id {
			return true
		}
	}
	return false
}

// RecordStart records that the writer has started the receiver returned by [Log.NextSegment], which
// becomes the attached receiver. records is the number of records that the writer wrote
// between opening the journal and starting this receiver. Unless the change was requested
// with CHGJRN, CPF7020 (receiver detached) is sent to the journal's message queue.
//
// If the change cannot be saved, the writer may continue: NextSegment saves the change before it
// returns another receiver.
func (l *Log) RecordStart(seg wal.Segment, records uint64) error {
	l.sys.mu.Lock()
	defer l.sys.mu.Unlock()
	if l.closed {
		return errClosed
	}
	err := l.saveReportedStart()
	if err == nil {
		l.unsavedStart = &receiverStart{segment: seg, records: records}
		err = l.saveReportedStart()
	}
	if err != nil {
		return fmt.Errorf("attaching receiver %s to journal %s: %w", seg.Name, l.journal, err)
	}
	return nil
}

// saveReportedStart saves the receiver start that was reported to RecordStart, if it is still
// unsaved.
func (l *Log) saveReportedStart() error {
	if l.unsavedStart == nil {
		return nil
	}
	s, seg := l.sys, l.unsavedStart.segment
	j := s.state().journals[l.journal]
	previous := j.Attached
	// The writer started either the pending receiver, which must now be attached, or the
	// receiver that is already attached.
	isPendingStarted := j.Pending.ID != (ID{}) && s.FileOf(j.Pending.ID) == seg.Name
	isManual := j.Pending.Manual || l.request != nil && l.request.id == j.Pending.ID
	switch attached := s.state().receivers.get(previous); {
	case isPendingStarted:
	case s.FileOf(previous) != seg.Name:
		return fmt.Errorf("not the next receiver: %w", fs.ErrInvalid)
	case attached.Start == seg.Start:
		l.unsavedStart = nil // already recorded
		return nil
	case attached.Start != 0:
		return fmt.Errorf("receiver starts at %s, not at %s: %w", attached.Start, seg.Start, fs.ErrInvalid)
	}
	// previousEntries is the number of entries in the receiver that was started before
	// this one. If this writer wrote nothing to that receiver, it is the count stored
	// when the journal was opened.
	previousEntries := l.baseEntries + l.unsavedStart.records - l.baseRecords
	err := s.updateLocked(func(st *state) error {
		if isPendingStarted {
			s.attach(st, &j, attachRequest{id: j.Pending.ID, resetSequence: j.Pending.Reset})
		}
		s.recordStart(st, &j, seg.Start, previousEntries, l.isCountExact)
		st.journals[l.journal] = j
		return nil
	})
	if err != nil {
		return err
	}
	l.baseEntries, l.isCountExact, l.baseRecords, l.unsavedStart = 0, true, l.unsavedStart.records, nil
	if !isPendingStarted {
		return nil
	}
	if isManual {
		return s.warnAboutSequence(l.journal)
	}
	return errors.Join(s.notifyDetached(l.journal, previous), s.warnAboutSequence(l.journal))
}

// notifyDetached sends CPF7020, which reports that the system rather than a user detached
// a receiver.
func (s *System) notifyDetached(id, receiver ID) error {
	j := s.state().journals[id]
	if j.UserManaged {
		return nil
	}
	return s.notify(j.MessageQueue, "CPF7020", receiver)
}

// Sizes of a receiver file, in bytes. The file can grow beyond the threshold.
const (
	receiverHeaderSize  = 8 << 10
	initialReceiverSize = 64 << 10
	maxGrowth           = 1 << 20
)

// layout returns the file layout of a receiver. The file grows in steps of about an
// eighth of the receiver's threshold (which is stored in KB), rounded down to a power of
// two and limited to the range from initialReceiverSize to maxGrowth.
func (l *Log) layout(id ID) wal.Layout {
	grow := int64(initialReceiverSize)
	for grow < maxGrowth && grow*16 <= l.sys.state().receivers.get(id).Threshold*1024 {
		grow *= 2
	}
	return wal.Layout{Name: l.sys.FileOf(id), Size: initialReceiverSize, Grow: grow}
}

// warnThreshold sends CPF7099 (receiver threshold reached), once per receiver, and
// returns ErrSuspended.
func (l *Log) warnThreshold(j *journal) error {
	if j.ThresholdWarned == j.Attached {
		return ErrSuspended
	}
	err := l.sys.updateLocked(func(st *state) error {
		stored := st.journals[l.journal]
		stored.ThresholdWarned = stored.Attached
		st.journals[l.journal] = stored
		return nil
	})
	if err == nil {
		err = l.sys.notify(j.MessageQueue, "CPF7099", j.Attached)
	}
	return errors.Join(err, ErrSuspended)
}

// suspend stops automatic receiver changes for a journal, because a receiver with the
// next generated name already exists. existing is that receiver.
func (s *System) suspend(id, existing ID) error {
	err := s.updateLocked(func(st *state) error {
		j := st.journals[id]
		j.Suspended = true
		st.journals[id] = j
		return nil
	})
	if err != nil {
		return err
	}
	return s.notify(s.state().journals[id].MessageQueue, "CPI70E3", id, existing.Name, existing.Library)
}

// reconcile records receiver starts that a writer did not report before it ended: the
// attached receiver may have been started, and a pending receiver that was started
// becomes the attached one. The journal must have no writer.
func (s *System) reconcile(st *state, j *journal) error {
	if st.receivers.get(j.Attached).Start == 0 {
		if err := s.reconcileStart(st, j, j.Attached, func() {}); err != nil {
			return err
		}
	}
	pending := j.Pending
	if pending.ID == (ID{}) {
		return nil
	}
	return s.reconcileStart(st, j, pending.ID, func() { s.attach(st, j, attachRequest{id: pending.ID, resetSequence: pending.Reset}) })
}

// reconcileStart checks whether a writer started the receiver's file. If so, it calls the
// function attach and then records the start position. Otherwise it does nothing.
func (s *System) reconcileStart(st *state, j *journal, id ID, attach func()) error {
	seg, err := s.inspect(s.FileOf(id))
	if err != nil || seg.Start == 0 {
		return err
	}
	old, _ := st.lastStarted(j)
	attach()
	s.recordStart(st, j, seg.Start, old.Count, old.IsCountExact)
	return nil
}

// inspect returns the start position of a receiver file, or zero if it was never started.
// It syncs the file first, so that the result survives a crash.
func (s *System) inspect(name string) (wal.Segment, error) {
	f, err := s.opts.Disk.OpenWrite(name)
	if errors.Is(err, fs.ErrNotExist) {
		return wal.Segment{Name: name}, nil
	}
	if err != nil {
		return wal.Segment{}, err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return wal.Segment{}, err
	}
	return wal.Inspect(wal.FileOpener(s.opts.Disk), name)
}
