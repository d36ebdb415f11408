package os400

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/wal"
)

// A journal writes its entries to one receiver at a time, the attached receiver. Each
// entry has a sequence number. The journal's directory lists its receivers, oldest first
// (see directory.go).
//
// The journal's writer is the program that has opened it; see [Writer]. The writer moves
// to a new receiver in two steps (see log.go). First the receiver is reserved, and is
// then "pending". Once the writer has begun to write to it, the receiver is "started":
// its start position in the log is known.
//
// The attached receiver is replaced by a user (CHGJRN) or by the system. The system stops
// doing so if the name that it generates for the next receiver is already in use. The
// journal is then "suspended".
//
// Names such as CRTJRN are IBM i commands, and names such as CPF7010 are the IDs of the
// messages with which they fail.

// CreateJournal creates a journal (CRTJRN) and its first receiver (CRTJRNRCV). It fails
// with CPF7010 if either object exists.
func (s *System) CreateJournal(spec JournalSpec) error {
	err := s.update(func(st *state) error {
		if err := s.checkLocation(spec.ID); err != nil {
			return err
		}
		if err := spec.checkOptions(); err != nil {
			return err
		}
		if _, exists := st.journals[spec.ID]; exists {
			return Escape("CPF7010", spec.ID, "JRN")
		}
		if err := s.addReceiver(st, receiver{ID: spec.First, Threshold: spec.Threshold}); err != nil {
			return err
		}
		j := journal{JournalSpec: spec, NextSequence: 1}
		s.attach(st, &j, attachRequest{id: spec.First})
		st.journals[spec.ID] = j
		return nil
	})
	if err != nil {
		return fmt.Errorf("creating journal %s: %w", spec.ID, err)
	}
	return nil
}

// checkOptions rejects invalid attributes and combinations.
func (spec *JournalSpec) checkOptions() error {
	if !slices.Contains([]string{"", "MAXOPT1", "MAXOPT2", "MAXOPT3"}, spec.SizeOption) {
		return fmt.Errorf("unknown receiver size option %q", spec.SizeOption)
	}
	if spec.UserManaged && spec.DeleteReceivers {
		return Escape("CPF70E3", spec.ID, "DLTRCV(*YES) needs MNGRCV(*SYSTEM)")
	}
	return nil
}

// DeleteJournal deletes a journal (DLTJRN). Its receivers remain, but no longer belong to
// a journal's directory. It fails with SIM0101 if the journal has a writer.
func (s *System) DeleteJournal(id ID) error {
	err := s.update(func(st *state) error {
		j, ok := st.journals[id]
		switch {
		case !ok:
			return notFound(id, "JRN")
		case s.logs[id] != nil:
			return Escape("SIM0101", id)
		}
		// Before the journal is gone, bring its receivers up to date with what the last
		// writer wrote.
		if err := s.reconcile(st, &j); err != nil {
			return err
		}
		s.cancelPending(st, &j)
		s.recountAttached(st, &j)
		for _, member := range j.Directory {
			r := st.receivers.get(member)
			if r.Status == Attached {
				s.detach(&r)
			}
			st.receivers.put(r)
		}
		delete(st.journals, id)
		return nil
	})
	if err != nil {
		return fmt.Errorf("deleting journal %s: %w", id, err)
	}
	return nil
}

// Journal returns a journal, or CPF9801 if it does not exist.
func (s *System) Journal(id ID) (Journal, error) {
	entryCounts := s.queryWriters()
	st := s.state()
	j, ok := st.journals[id]
	if !ok {
		return Journal{}, notFound(id, "JRN")
	}
	return s.journalView(st, j, entryCounts), nil
}

// Journals returns the journals in a library, sorted by name. An empty library selects
// all libraries.
func (s *System) Journals(library string) []Journal {
	entryCounts := s.queryWriters()
	st := s.state()
	var all []Journal
	for _, j := range sortedValues(st.journals) {
		if library == "" || j.Library == library {
			all = append(all, s.journalView(st, j, entryCounts))
		}
	}
	return all
}

// journalView converts j to its exported form. entryCounts holds the numbers of entries
// in the attached receivers, as their writers report them.
func (s *System) journalView(st *state, j journal, entryCounts liveCounts) Journal {
	view := Journal{
		JournalSpec: j.JournalSpec, Remote: j.Remote, Attached: j.Attached, Suspended: j.Suspended, NextSequence: j.NextSequence,
	}
	if len(j.Remotes) > 0 {
		view.Remotes = j.exportedRemotes(s.totalEntries(st, &j, entryCounts))
	}
	return view
}

// generateName is the value of CHGJRN's parameter JRNRCV that makes the system create the
// new receiver and choose its name.
const generateName = "*GEN"

// ChangeJournal implements CHGJRN: it changes the attributes of a journal, attaches a new
// receiver, or both. If the journal has a writer, the new receiver is attached when the
// writer switches to it. Otherwise the receiver is attached at once and is started by the
// first write. Attaching a receiver to a suspended journal lets the system change
// receivers again. CPF7020 (receiver detached) is not sent, because it reports only
// changes that the system makes by itself.
//
// It fails with CPF7010 if a receiver with the generated name exists, CPF701A if the
// receiver was attached before, and CPF7018 for a sequence number reset without a new
// receiver.
func (s *System) ChangeJournal(ctx context.Context, id ID, change Change) error {
	if err := s.changeJournal(ctx, id, change); err != nil {
		return fmt.Errorf("changing journal %s: %w", id, err)
	}
	return nil
}

func (s *System) changeJournal(ctx context.Context, id ID, change Change) error {
	j, ok := s.state().journals[id]
	switch {
	case !ok || j.Remote:
		return notFound(id, "JRN")
	case change.Reset && change.Receiver == "":
		return Escape("CPF7018", id, "it needs a new receiver")
	}
	if err := s.changeAttributes(id, change); err != nil || change.Receiver == "" {
		return err
	}
	s.mu.Lock()
	writerLog := s.logs[id]
	if writerLog == nil {
		defer s.mu.Unlock()
		if _, err := s.switchWithoutWriter(id, change); err != nil {
			return err
		}
		return s.warnAboutSequence(id)
	}
	s.mu.Unlock()
	return writerLog.switchReceiver(ctx, change)
}

// changeAttributes applies the changes that need no new receiver.
func (s *System) changeAttributes(id ID, change Change) error {
	if change.UserManaged == nil && change.DeleteReceivers == nil && change.MessageQueue == nil {
		return nil
	}
	return s.update(func(st *state) error {
		j := st.journals[id]
		wasAutoDelete := j.DeleteReceivers
		setIfNotNil(&j.UserManaged, change.UserManaged)
		setIfNotNil(&j.DeleteReceivers, change.DeleteReceivers)
		setIfNotNil(&j.MessageQueue, change.MessageQueue)
		if err := j.checkOptions(); err != nil {
			return err
		}
		// Observed on real systems: automatic deletion, DLTRCV(*YES), is refused while
		// the journal has detached receivers.
		if j.DeleteReceivers && !wasAutoDelete && len(j.Directory) > 1 {
			return Escape("CPF70E3", id, "the directory has receivers beside the attached one")
		}
		st.journals[id] = j
		return nil
	})
}

func setIfNotNil[T any](to *T, value *T) {
	if value != nil {
		*to = *value
	}
}

// resolveReceiver returns the receiver that change asks to attach.
func (s *System) resolveReceiver(j *journal, change Change) (attachRequest, error) {
	if change.Receiver == generateName {
		id := s.NextName(j.Attached)
		if _, exists := s.state().receivers.find(id); exists && j.Pending.ID != id {
			return attachRequest{}, Escape("CPF7010", id, "JRNRCV")
		}
		return attachRequest{id, change.Reset}, nil
	}
	id := ID{change.Library, change.Receiver}
	if change.Library == "" {
		id.Library = j.Library
	}
	if r, ok := s.state().receivers.find(id); !ok {
		return attachRequest{}, notFound(id, "JRNRCV")
	} else if r.Status != Empty {
		return attachRequest{}, Escape("CPF701A", id, "it was attached before")
	}
	return attachRequest{id, change.Reset}, nil
}

// switchWithoutWriter attaches a new receiver to a journal that has no writer and returns
// the previously attached receiver. The caller must hold s.mu.
func (s *System) switchWithoutWriter(id ID, change Change) (previous ID, err error) {
	err = s.updateLocked(func(st *state) error {
		j := st.journals[id]
		if err := s.reconcile(st, &j); err != nil {
			return err
		}
		previous = j.Attached
		req, err := s.resolveReceiver(&j, change)
		if err != nil {
			return err
		}
		return s.attachWithoutWriter(st, &j, req)
	})
	return previous, err
}

// attachWithoutWriter attaches the requested receiver, which it creates if necessary. It
// cancels any other receiver that an earlier writer left pending.
func (s *System) attachWithoutWriter(st *state, j *journal, req attachRequest) error {
	if j.Pending.ID == req.id {
		j.Pending = pendingReceiver{} // so that cancelPending does not delete the receiver being attached
	}
	s.cancelPending(st, j)
	if _, err := s.ensureEmptyReceiver(st, j, req.id); err != nil {
		return err
	}
	s.recountAttached(st, j)
	s.attach(st, j, req)
	st.journals[j.ID] = *j
	return nil
}

// switchReceiver makes the writer switch to the receiver that change asks for.
func (l *Log) switchReceiver(ctx context.Context, change Change) error {
	select {
	case <-l.switchToken:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { l.switchToken <- struct{}{} }()
	req, err := l.requestReceiver(change)
	if err != nil {
		return err
	}
	// The writer is asked up to twice, because its first switch may go to another
	// receiver that was already pending. It is not asked at all if it has meanwhile
	// filled its receiver and switched to the requested one by itself.
	for range 2 {
		if err == nil && !l.isStarted(req.id) {
			err = l.writer.Change(ctx)
		}
	}
	l.sys.mu.Lock()
	defer l.sys.mu.Unlock()
	l.request = nil
	if err == nil && !l.isStarted(req.id) {
		err = errors.New("the writer did not switch to it")
	}
	if err != nil {
		return fmt.Errorf("attaching receiver %s: %w", req.id, err)
	}
	return nil
}

// isStarted reports whether the writer has begun to write to a receiver.
func (l *Log) isStarted(id ID) bool { return l.sys.state().receivers.get(id).Start != 0 }

// requestReceiver records the receiver that [Log.NextSegment] must return.
func (l *Log) requestReceiver(change Change) (attachRequest, error) {
	l.sys.mu.Lock()
	defer l.sys.mu.Unlock()
	if err := l.saveReportedStart(); err != nil {
		return attachRequest{}, err
	}
	j := l.sys.state().journals[l.journal]
	req, err := l.sys.resolveReceiver(&j, change)
	if err != nil {
		return req, err
	}
	l.request = &req
	return req, nil
}

// attach attaches an empty receiver to j and detaches the previous one. Times have a
// resolution of one second; no entry in the old receiver is later than the attach time of
// the new one.
func (s *System) attach(st *state, j *journal, req attachRequest) {
	id, reset := req.id, req.resetSequence
	r := st.receivers.get(id)
	r.Journal, r.Status, r.Associated, r.Attach = j.ID, Attached, true, s.nowTruncated()
	r.FirstSequence, r.Reset = j.NextSequence, reset
	if reset {
		r.FirstSequence = 1
	}
	if old, ok := st.receivers.find(j.Attached); ok && j.Attached != (ID{}) {
		s.detach(&old)
		old.Detach, old.Next, r.Previous = r.Attach, id, old.ID
		r.EntriesBefore = old.EntriesBefore + old.Count
		if !reset {
			r.FirstSequence = old.FirstSequence + old.Count
		}
		st.receivers.put(old)
	}
	st.receivers.put(r)
	j.Attached, j.NextSequence, j.Suspended, j.Pending, j.ThresholdWarned = id, r.FirstSequence, false, pendingReceiver{}, ID{}
	j.Directory = append(j.Directory, id)
	st.renumberFrom(j, len(j.Directory)-1)
}

// detach marks r as detached and records its final size.
func (s *System) detach(r *receiver) {
	r.Status, r.Detach = Online, s.nowTruncated()
	r.Size = s.asp.FileSize(s.FileOf(r.ID))
}

// recordStart records that the attached receiver starts at the log position start. The
// previous receiver (the newest one that was started earlier) ends at the same position,
// so its end and its number of entries are recorded too. That is skipped if it already
// has an end, as it does if a receiver between the two was deleted.
//
// count is the number of entries in the previous receiver. If isCountExact is false,
// count is ignored and the entries are counted in the receiver's file.
func (s *System) recordStart(st *state, j *journal, start wal.LSN, count uint64, isCountExact bool) {
	old, ok := st.lastStarted(j)
	r := st.receivers.get(j.Attached)
	r.Start, r.Count, r.IsCountExact = start, 0, false
	if ok && old.End == 0 {
		old.End = start
		if !isCountExact {
			count, isCountExact = s.countOrEstimate(&old)
		}
		old.Count, old.IsCountExact = count, isCountExact
		r.EntriesBefore = old.EntriesBefore + old.Count
		if !r.Reset && r.Previous != (ID{}) {
			r.FirstSequence = old.FirstSequence + old.Count
		}
		st.receivers.put(old)
	}
	j.NextSequence = r.FirstSequence
	st.receivers.put(r)
}
