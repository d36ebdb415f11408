package os400

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/humanize"
)

// RestoreReceivers is like [System.RestoreObjects], but restores only journal receivers.
func (s *System) RestoreReceivers(names []string, fromLibrary string, file ID, toLibrary string) (int, error) {
	return s.RestoreObjects(names, ObjectTypes{Receivers: true}, fromLibrary, file, toLibrary)
}

// RestoreObjects implements RSTOBJ (restore object) from a save file and returns the
// number of objects restored. Names may be patterns; see [MatchGeneric]. Journals are
// restored first, then receivers, newest first.
//
// A journal's directory is the list of its receivers, oldest first. A chain is an
// unbroken run of receivers in that list (see directory.go).
//
// A restored journal gets a new receiver, which starts a new chain; see [restoredName].
// The journal's receivers that are still on the system return to its directory.
//
// A restored receiver joins the chain of the next newer receiver if that is in the
// directory. Otherwise it forms its own chain until [System.Associate] is called. Its
// status is SAVED, or PARTIAL if it was saved while it was still being written. It
// replaces an existing receiver only in the cases that [receiver.isReplaceableBy]
// describes.
//
// RestoreObjects fails with CPF707F if toLibrary is set and differs from fromLibrary,
// CPF3770 if no object matches, and CPF3773 if some objects were skipped because their
// names exist.
func (s *System) RestoreObjects(names []string, types ObjectTypes, fromLibrary string, file ID, toLibrary string) (int, error) {
	n, err := s.restoreObjects(names, types, fromLibrary, file, toLibrary)
	if err != nil {
		return n, fmt.Errorf("restoring objects of %s from %s: %w", fromLibrary, file, err)
	}
	return n, nil
}

func (s *System) restoreObjects(names []string, types ObjectTypes, fromLibrary string, file ID, toLibrary string) (restored int, err error) {
	f, err := s.openSaveFile(file)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	found := f.find(names, types)
	switch {
	case f.size == 0: // the save file is empty
		return 0, Escape("CPF3707", file)
	case len(found) == 0 || f.Library != fromLibrary:
		return 0, Escape("CPF3770", ID{Name: fromLibrary})
	case toLibrary != "" && toLibrary != fromLibrary:
		return 0, Escape("CPF707F", ID{Name: f.Objects[found[0]].name()}, toLibrary, fromLibrary)
	case !s.HasLibrary(fromLibrary):
		return 0, Escape("CPF9810", ID{Name: fromLibrary})
	}
	var skipped []string
	for _, i := range found {
		entry := f.Objects[i]
		switch err := s.restoreObject(&entry, f.section(i), f.saveIndex); {
		case errors.Is(err, errObjectExists):
			skipped = append(skipped, entry.name())
		case err != nil:
			return restored, fmt.Errorf("%s: %w", entry.name(), err)
		default:
			restored++
		}
	}
	if len(skipped) > 0 {
		return restored, Escape("CPF3773", ID{}, humanize.Count(restored, "object"), len(skipped), fromLibrary, summarizeNames(skipped))
	}
	return restored, nil
}

// summarizeNames formats the first few names for a message.
func summarizeNames(names []string) string {
	const maxNames = 5
	if rest := len(names) - maxNames; rest > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), rest)
	}
	return strings.Join(names, ", ")
}

func (s *System) restoreObject(entry *saveEntry, data *io.SectionReader, index saveIndex) error {
	if entry.Journal != nil {
		return s.restoreJournal(entry)
	}
	return s.restoreReceiver(*entry.Receiver, data, index)
}

var errObjectExists = errors.New("object already exists")

// restoreReceiver restores the saved receiver r, whose content is data. It returns
// errObjectExists if a receiver of that name exists and cannot be replaced.
func (s *System) restoreReceiver(r receiver, data *io.SectionReader, index saveIndex) error {
	if err := r.check(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	existing, exists := s.state().receivers.find(r.ID)
	restored := r.afterRestore(index, data.Size())
	if exists {
		restored.Granted = existing.Granted
	}
	if exists && (!existing.sameAs(&r) || !existing.isReplaceableBy(restored.Status)) {
		return errObjectExists
	}
	if err := s.syncLocked(); err != nil {
		return err
	}
	if err := s.writeReceiverFile(r.ID, data); err != nil {
		return err
	}
	return s.updateLocked(func(st *state) error {
		// A FREED receiver has lost only its data, so it keeps its place in the
		// directory.
		if existing.Status == Freed && restored.Status == Saved {
			existing.Status, existing.Size = Saved, restored.Size
			st.receivers.put(existing)
			return nil
		}
		if exists {
			st.unlink(&existing)
			st.removeFromDirectory(r.ID)
		}
		st.addRestored(restored)
		return nil
	})
}

// isReplaceableBy reports whether a restored copy with the given status may replace r. Any
// copy replaces a FREED receiver, whose data was deleted after it was saved. Only a
// complete copy replaces a PARTIAL receiver.
func (r *receiver) isReplaceableBy(copyStatus Status) bool {
	return r.Status == Freed || r.Status == Partial && copyStatus != Partial
}

// sameAs reports whether saved is a copy of r and not another receiver that reused the
// name. End is zero until the next receiver is first written to, so it is compared only
// if both have one.
func (r *receiver) sameAs(saved *receiver) bool {
	return r.Journal == saved.Journal && r.Start == saved.Start && r.Attach.Equal(saved.Attach) &&
		(r.End == saved.End || r.End == 0 || saved.End == 0)
}

// writeReceiverFile durably writes the file of a receiver, replacing any existing one.
func (s *System) writeReceiverFile(id ID, data io.Reader) error {
	if err := s.writeNew(s.FileOf(id), data); err != nil {
		return err
	}
	return s.opts.Disk.SyncDir(libraryDir(id.Library))
}

// afterRestore returns r as it is after a restore: not yet part of a chain, and without
// its private authorities (permissions granted to individual users), which are not saved.
func (r receiver) afterRestore(index saveIndex, size int64) receiver {
	r.Save, r.Size, r.Previous, r.Associated, r.Granted = index.Time, size, ID{}, false, ""
	if r.Status == Attached || r.Status == Partial {
		r.Status, r.IsCountExact = Partial, false
	} else {
		r.Status = Saved
	}
	return r
}

// addRestored adds a restored receiver to st. It also adds it to its journal's directory,
// unless the journal is missing or remote, or the receiver is newer than the attached
// one.
func (st *state) addRestored(r receiver) {
	j, ok := st.journals[r.Journal]
	attached := st.receivers.get(j.Attached)
	if !ok || j.Remote || !r.mayPrecede(&attached) {
		r.Number = Number{}
		st.receivers.put(r)
		return
	}
	st.insert(&j, r)
	st.joinChain(&j, r.ID)
	st.renumber(&j)
	st.journals[j.ID] = j
}

// mayPrecede reports whether r can be older than the attached receiver, judging by their
// log positions. attached.Start is zero if nothing has been written to it yet. If both
// start at the same position, r must be empty and must not have been attached later.
func (r *receiver) mayPrecede(attached *receiver) bool {
	return attached.Start == 0 || r.Start < attached.Start ||
		r.Start == attached.Start && r.End <= attached.Start && !r.Attach.After(attached.Attach)
}

// restoreJournal restores a journal that does not exist on the system.
func (s *System) restoreJournal(entry *saveEntry) error {
	return s.update(func(st *state) error {
		j := *entry.Journal
		if err := s.checkLocation(j.ID); err != nil {
			return err
		}
		if _, exists := st.journals[j.ID]; exists {
			return errObjectExists
		}
		return s.recreateJournal(st, j, entry.Last)
	})
}

// recreateJournal adds a saved journal to st and attaches a new receiver, which starts a
// new chain. last is the chain number and position of the receiver that was attached when
// the journal was saved.
func (s *System) recreateJournal(st *state, j journal, last Number) error {
	id := st.nameAfterRestore(j.Attached)
	if err := s.addReceiver(st, receiver{ID: id, Threshold: j.Threshold}); err != nil {
		return err
	}
	j.Attached, j.Directory, j.Restored = ID{}, st.remainingReceivers(j.ID), true
	r := st.receivers.get(id)
	r.Number = Number{Chain: last.Chain + 1, Place: 1}
	// Continue the entry count and the sequence numbers of the newest receiver that was
	// written to.
	if old, ok := st.lastStarted(&j); ok {
		r.EntriesBefore, j.NextSequence = old.EntriesBefore+old.Count, old.FirstSequence+old.Count
	}
	st.receivers.put(r)
	s.attach(st, &j, attachRequest{id: id})
	st.journals[j.ID] = j
	return nil
}

// nameAfterRestore returns the name of the receiver to attach to a restored journal. id
// is the receiver that was attached when the journal was saved: AMQA000044 gives
// AMQA100044 or, if that exists, AMQA200044, and so on.
func (st *state) nameAfterRestore(id ID) ID {
	// The digit that restoredName increments has only ten values.
	for range 10 {
		id.Name = restoredName(id.Name)
		if _, exists := st.receivers.find(id); !exists {
			break
		}
	}
	return id
}

// remainingReceivers returns the receivers of a deleted journal that are still on the
// system, oldest first. Receivers that were never written to (unstarted) have no log
// position, so they are placed after the others have been sorted.
func (st *state) remainingReceivers(journal ID) []ID {
	var started, unstarted []receiver
	for r := range st.receivers.all() {
		switch {
		case r.Journal != journal:
		case r.Start != 0:
			started = append(started, r)
		default:
			unstarted = append(unstarted, r)
		}
	}
	slices.SortStableFunc(started, func(a, b receiver) int { return compareAge(&a, &b) })
	slices.SortStableFunc(unstarted, func(a, b receiver) int { return compareAge(&a, &b) })
	var ids []ID
	for _, r := range started {
		ids = append(ids, r.ID)
	}
	for _, r := range unstarted {
		ids = slices.Insert(ids, st.insertionIndex(ids, &r), r.ID)
	}
	return ids
}
