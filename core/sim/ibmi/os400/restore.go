package os400

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/humanize"
)

// RestoreReceivers is [System.RestoreObjects] with OBJTYPE(*JRNRCV).
func (s *System) RestoreReceivers(names []string, fromLibrary string, file ID, toLibrary string) (int, error) {
	return s.RestoreObjects(names, ObjectTypes{Receivers: true}, fromLibrary, file, toLibrary)
}

// RestoreObjects implements RSTOBJ (restore object) from a save file and returns the
// number of objects restored. Names may be patterns; see [MatchGeneric]. Journals are
// restored first, then receivers, newest first. Receiver chains are described in
// directory.go.
//
// A restored journal starts a new chain with a new receiver; see [restoredName]. The
// journal's receivers that are still on the system return to its directory.
//
// A restored receiver joins the chain if its successor is in the directory; otherwise it
// forms its own chain until [System.Associate]. A receiver whose storage was freed
// (FREED) becomes SAVED, or PARTIAL if it was saved while attached. A complete copy
// replaces a PARTIAL receiver.
//
// It fails with CPF707F if toLibrary is a different library, CPF3770 if no object
// matches, and CPF3773 if some objects were skipped because their names exist.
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
	case f.size == 0:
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

// restoreReceiver restores one receiver. A complete copy replaces a FREED or PARTIAL
// receiver; a partial copy replaces only a FREED one.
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
	if exists && (!existing.sameAs(&r) || existing.Status != Freed && (existing.Status != Partial || restored.Status == Partial)) {
		return errObjectExists
	}
	if err := s.syncLocked(); err != nil {
		return err
	}
	if err := s.writeReceiverFile(r.ID, data); err != nil {
		return err
	}
	return s.updateLocked(func(st *state) error {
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

// sameAs reports whether saved is a copy of r and not another receiver that reused the
// name. A copy made before the successor was started has no end position.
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

// afterRestore returns r as it is after a restore. Private authorities are not saved and
// must be granted again.
func (r receiver) afterRestore(index saveIndex, size int64) receiver {
	r.Save, r.Size, r.Previous, r.Associated, r.Granted = index.Time, size, ID{}, false, ""
	if r.Status == Attached || r.Status == Partial {
		r.Status, r.IsCountExact = Partial, false
	} else {
		r.Status = Saved
	}
	return r
}

// addRestored adds a restored receiver to st, and to its journal's directory if the
// journal exists and the receiver can belong to it.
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

// mayPrecede reports whether r can be older than the attached receiver. An empty receiver
// starts where its successor starts.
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
// new chain. last is the directory number of the receiver that was attached when the
// journal was saved.
func (s *System) recreateJournal(st *state, j journal, last Number) error {
	id := st.nameAfterRestore(j.Attached)
	if err := s.addReceiver(st, receiver{ID: id, Threshold: j.Threshold}); err != nil {
		return err
	}
	j.Attached, j.Directory, j.Restored = ID{}, st.orphans(j.ID), true
	r := st.receivers.get(id)
	r.Number = Number{Chain: last.Chain + 1, Place: 1}
	if old, ok := st.lastStarted(&j); ok {
		r.EntriesBefore, j.NextSequence = old.EntriesBefore+old.Count, old.FirstSequence+old.Count
	}
	st.receivers.put(r)
	s.attach(st, &j, attachRequest{id: id})
	st.journals[j.ID] = j
	return nil
}

// nameAfterRestore returns the name of the first receiver attached after a journal
// restore.
func (st *state) nameAfterRestore(id ID) ID {
	// The restore digit has ten values. Take the first name that is not in use.
	for range 10 {
		id.Name = restoredName(id.Name)
		if _, exists := st.receivers.find(id); !exists {
			break
		}
	}
	return id
}

// orphans returns the existing receivers of a deleted journal, oldest first.
func (st *state) orphans(journal ID) []ID {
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
