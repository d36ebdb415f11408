package os400

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// A journal receiver is one segment of a journal's log. This file creates, counts,
// queries and locks receivers. A receiver whose Start is zero has never been written to.
// The receiver directory and its chains are described in directory.go.

// maxThreshold is the largest threshold of a receiver in KB. The threshold is the size at
// which the journal switches to a new receiver.
const maxThreshold = 1_000_000_000

// CreateReceiver implements CRTJRNRCV. The receiver is empty and in no directory.
// threshold is in KB, from 1 to 1000000000. It fails with CPF7010 if the receiver exists.
func (s *System) CreateReceiver(id ID, threshold int64) error {
	err := s.update(func(st *state) error { return s.addReceiver(st, receiver{ID: id, Threshold: threshold}) })
	if err != nil {
		return fmt.Errorf("creating receiver %s: %w", id, err)
	}
	return nil
}

// addReceiver adds an empty receiver to st, first removing any file of that name left by
// a crash.
func (s *System) addReceiver(st *state, r receiver) error {
	if err := s.checkLocation(r.ID); err != nil {
		return err
	}
	if r.Threshold < 1 || r.Threshold > maxThreshold {
		return fmt.Errorf("threshold %d KB is out of range 1 to %d", r.Threshold, maxThreshold)
	}
	if _, exists := st.receivers.find(r.ID); exists {
		return Escape("CPF7010", r.ID, "JRNRCV")
	}
	if err := s.removeFile(s.FileOf(r.ID)); err != nil {
		return err
	}
	r.Status = Empty
	st.receivers.put(r)
	return nil
}

// removeFile durably removes a file if it exists.
func (s *System) removeFile(name string) error {
	err := s.privilegedDisk().Remove(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.opts.Disk.SyncDir(path.Dir(name))
}

// MarkDamaged marks a receiver as damaged (CPF8136). The receiver can then no longer be
// read, and can be deleted even if it is not the oldest in its chain.
func (s *System) MarkDamaged(id ID) error {
	err := s.update(func(st *state) error {
		r, ok := st.receivers.find(id)
		if !ok {
			return notFound(id, "JRNRCV")
		}
		r.Damaged = true
		st.receivers.put(r)
		return nil
	})
	if err != nil {
		return fmt.Errorf("damaging receiver %s: %w", id, err)
	}
	return nil
}

// Remove injects a fault: it removes a receiver without the checks that DLTJRNRCV makes.
// It fails with CPF7022 for the attached receiver and for the receiver reserved to follow
// it, because a real journal always has an attached receiver.
func (s *System) Remove(id ID) error {
	err := s.update(func(st *state) error {
		r, ok := st.receivers.find(id)
		switch {
		case !ok:
			return notFound(id, "JRNRCV")
		case r.Status == Attached || st.isPending(id):
			return Escape("CPF7022", id)
		}
		st.discard(id)
		st.Jobs = slices.DeleteFunc(st.Jobs, func(w waiter) bool { return w.Receiver == id })
		return nil
	})
	if err != nil {
		return fmt.Errorf("removing receiver %s: %w", id, err)
	}
	return nil
}

// CountEntries reads a receiver and returns the number of its entries. It fails if the
// receiver is damaged or its storage was freed.
func (s *System) CountEntries(id ID) (uint64, error) {
	r, ok := s.state().receivers.find(id)
	if !ok {
		return 0, notFound(id, "JRNRCV")
	}
	if r.Start == 0 {
		return 0, nil
	}
	n, err := s.scanEntryCount(&r)
	if err != nil {
		return 0, fmt.Errorf("counting the entries of receiver %s: %w", id, err)
	}
	return n, nil
}

// scanEntryCount counts the entries of r by reading it. On error it returns the count so far.
func (s *System) scanEntryCount(r *receiver) (uint64, error) {
	chain := []wal.Segment{{Name: s.FileOf(r.ID), Start: r.Start}}
	reader, err := wal.NewReader(s.openReceiver, chain, wal.ReadOptions{Until: r.End})
	if err != nil {
		return 0, err
	}
	for n := uint64(0); ; n++ {
		_, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return n, nil
		}
		if err != nil {
			return n, err
		}
	}
}

// openReceiver opens a receiver by file name. The error wraps fs.ErrNotExist if the
// receiver is missing or freed, and is CPF8136 if it is damaged.
func (s *System) openReceiver(name string) (wal.Source, error) {
	id, ok := parseReceiverFile(name)
	r, exists := s.state().receivers.find(id)
	switch {
	case !ok, !exists:
		return nil, fmt.Errorf("receiver %s: %w", name, fs.ErrNotExist)
	case r.Status == Freed:
		return nil, fmt.Errorf("receiver %s has no storage: %w", id, fs.ErrNotExist)
	case r.Damaged:
		return nil, Escape("CPF8136", id)
	}
	return s.opts.Disk.Open(name)
}

// recountAttached updates the stored entry count of a journal's attached receiver. The
// journal must have no writer. The count is not marked exact, because a system crash may
// still lose entries.
func (s *System) recountAttached(st *state, j *journal) {
	r := st.receivers.get(j.Attached)
	if r.IsCountExact || r.Start == 0 {
		return
	}
	r.Count, _ = s.countOrEstimate(&r)
	st.receivers.put(r)
}

// countOrEstimate counts the entries of a receiver that is not being written. If the
// receiver is unreadable, it returns the best known count and false.
func (s *System) countOrEstimate(r *receiver) (uint64, bool) {
	n, err := s.scanEntryCount(r)
	if err != nil {
		return max(n, r.Count), false
	}
	return n, true
}

// liveCounts maps each attached receiver that is open for writing to the entry count that
// its log writer reports.
type liveCounts map[ID]uint64

// queryWriters asks each writer for its entry count, with no lock held during the call.
func (s *System) queryWriters() liveCounts {
	s.mu.Lock()
	logs := make([]*Log, 0, len(s.logs))
	for _, l := range s.logs {
		logs = append(logs, l)
	}
	s.mu.Unlock()
	live := liveCounts{}
	for _, l := range logs {
		live[s.state().journals[l.journal].Attached] = l.writer.Entries()
	}
	return live
}

// entryCount returns the number of entries in r, scanning the file if necessary.
func (s *System) entryCount(r *receiver, live liveCounts) uint64 {
	n, hasWriter := live[r.ID]
	switch {
	case hasWriter && r.Status == Attached:
		return n
	case r.IsCountExact || r.Start == 0:
		return r.Count
	}
	n, err := s.scanEntryCount(r)
	if err != nil {
		return r.Count // unreadable: use the last known count
	}
	return n
}

// totalEntries returns the number of entries ever written to j.
func (s *System) totalEntries(st *state, j *journal, live liveCounts) uint64 {
	r, ok := st.lastStarted(j)
	if !ok {
		return 0
	}
	return r.EntriesBefore + s.entryCount(&r, live)
}

// receiverView converts r to its exported form. If live is nil, the stored entry count is
// used.
func (s *System) receiverView(st *state, r receiver, live liveCounts) Receiver {
	count := r.Count
	if live != nil {
		count = s.entryCount(&r, live)
	}
	zone := s.Now().Location()
	localTime := func(t time.Time) time.Time {
		if t.IsZero() {
			return t
		}
		return t.In(zone)
	}
	v := Receiver{
		ID: r.ID, Journal: r.Journal, Number: r.Number, Status: r.Status, Damaged: r.Damaged, Threshold: r.Threshold,
		Attach: localTime(r.Attach), Detach: localTime(r.Detach), Save: localTime(r.Save), Previous: r.Previous, Next: r.Next,
		Associated: r.Associated, Start: r.Start, End: r.End, LockedBy: slices.Clone(st.locks[r.ID]), Size: r.Size,
	}
	if v.Size == 0 && r.Status != Freed {
		v.Size = s.asp.FileSize(s.FileOf(r.ID))
	}
	if count > 0 {
		v.First, v.Last = r.FirstSequence, r.FirstSequence+count-1
	}
	j := st.journals[r.Journal]
	v.Behind = anyRemoteLacks(&j, r.EntriesBefore+count) && r.Status != Empty
	return v
}

// Receivers returns the receiver directory of a journal, oldest first. It is empty if the
// journal does not exist.
func (s *System) Receivers(journal ID) []Receiver {
	live := s.queryWriters()
	st := s.state()
	directory := st.journals[journal].Directory
	all := make([]Receiver, 0, len(directory))
	for _, id := range directory {
		all = append(all, s.receiverView(st, st.receivers.get(id), live))
	}
	return all
}

// Receiver returns a receiver, or CPF9801 if it does not exist.
func (s *System) Receiver(id ID) (Receiver, error) {
	live := s.queryWriters()
	st := s.state()
	r, ok := st.receivers.find(id)
	if !ok {
		return Receiver{}, notFound(id, "JRNRCV")
	}
	return s.receiverView(st, r, live), nil
}

// ReceiversIn returns all receivers in a library, sorted by name, including those in no
// directory.
func (s *System) ReceiversIn(library string) []Receiver {
	live := s.queryWriters()
	st := s.state()
	var all []Receiver
	for r := range st.receivers.all() {
		if r.Library == library {
			all = append(all, s.receiverView(st, r, live))
		}
	}
	return all
}

// Lock gives a job a lock on a receiver, as reading the receiver would.
func (s *System) Lock(id ID, job string) error {
	err := s.update(func(st *state) error {
		if _, ok := st.receivers.find(id); !ok {
			return notFound(id, "JRNRCV")
		}
		st.lock(id, job)
		return nil
	})
	if err != nil {
		return fmt.Errorf("locking receiver %s: %w", id, err)
	}
	return nil
}

// Unlock releases the job's lock on a receiver, if it holds one.
func (s *System) Unlock(id ID, job string) error {
	err := s.update(func(st *state) error {
		if _, ok := st.receivers.find(id); !ok {
			return notFound(id, "JRNRCV")
		}
		st.unlock(id, func(holder string) bool { return holder == job })
		return nil
	})
	if err != nil {
		return fmt.Errorf("unlocking receiver %s: %w", id, err)
	}
	return nil
}

func (st *state) lock(id ID, job string) {
	if !slices.Contains(st.locks[id], job) {
		st.locks[id] = appended(st.locks[id], job)
	}
}

// unlock releases the locks of the matching jobs on a receiver.
func (st *state) unlock(id ID, match func(job string) bool) {
	remaining := slices.DeleteFunc(slices.Clone(st.locks[id]), match)
	if len(remaining) == 0 {
		delete(st.locks, id)
		return
	}
	st.locks[id] = remaining
}

// checkNotLocked returns CPF9803 if another job holds a lock on the receiver.
func (st *state) checkNotLocked(id ID, job string) error {
	if holders := without(st.locks[id], job); len(holders) > 0 {
		return Escape("CPF9803", id, "held by "+strings.Join(holders, ", "))
	}
	return nil
}
