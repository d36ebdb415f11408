package os400

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
)

// stateDelta is the difference between two values of [state], the metadata of the
// simulated system. It is stored as one line of the file system.changes; see
// statestore.go. An empty field means that nothing changed. Some JSON keys differ from
// the field names so that existing files stay readable.
type stateDelta struct {
	OtherFields     *state          `json:"Rest,omitempty"` // all state fields not listed below
	Reclaim         *splice[string] `json:",omitempty"`     // change to the list of files that are still to be removed
	Journals        []journalDelta  `json:",omitempty"`
	DeletedJournals []ID            `json:"NoMore,omitempty"`
	// Receivers lists the receivers that were created or changed.
	Receivers        []receiver `json:",omitempty"`
	DeletedReceivers []ID       `json:"Gone,omitempty"`
	Locks            []lock     `json:",omitempty"` // changed locks on receivers; an entry without jobs releases the lock
}

// journalDelta describes a journal that was created or changed.
type journalDelta struct {
	ID
	Attributes *journal    `json:",omitempty"` // all fields except Directory; nil if they are unchanged
	Directory  *splice[ID] `json:",omitempty"` // change to the journal's list of receivers
}

// diffStates returns the delta from old to current, which must have been cloned from old.
func diffStates(old, current *state) stateDelta {
	var delta stateDelta
	if rest := current.otherFields(); !reflect.DeepEqual(old.otherFields(), rest) {
		delta.OtherFields = rest
	}
	delta.Reclaim = diffSlices(old.Reclaim, current.Reclaim)
	for _, j := range sortedValues(current.journals) {
		before, exists := old.journals[j.ID]
		if changed := diffJournals(before, j, !exists); changed != nil {
			delta.Journals = append(delta.Journals, *changed)
		}
	}
	for _, j := range sortedValues(old.journals) {
		if _, exists := current.journals[j.ID]; !exists {
			delta.DeletedJournals = append(delta.DeletedJournals, j.ID)
		}
	}
	delta.diffReceivers(old, current)
	delta.diffLocks(old, current)
	return delta
}

// otherFields returns a copy of st without the fields that stateDelta tracks
// individually.
func (st *state) otherFields() *state {
	rest := *st
	rest.Reclaim, rest.journals, rest.receivers, rest.locks = nil, nil, receiverMap{}, nil
	return &rest
}

// diffJournals returns the delta from old to current, or nil if they are equal.
func diffJournals(old, current journal, isNew bool) *journalDelta {
	delta := journalDelta{ID: current.ID, Directory: diffSlices(old.Directory, current.Directory)}
	old.Directory, current.Directory = nil, nil
	if isNew || !reflect.DeepEqual(old, current) {
		delta.Attributes = &current
	}
	if delta.Attributes == nil && delta.Directory == nil {
		return nil
	}
	return &delta
}

// diffReceivers adds the changed receivers to d. It compares only those that were written
// or removed since current was cloned, which current.receivers.touched lists.
func (d *stateDelta) diffReceivers(old, current *state) {
	touched := slices.Clone(current.receivers.touched)
	slices.SortFunc(touched, compareIDs)
	for _, id := range slices.Compact(touched) {
		before, existed := old.receivers.find(id)
		after, exists := current.receivers.find(id)
		switch {
		case exists && (!existed || after != before):
			d.Receivers = append(d.Receivers, after)
		case existed && !exists:
			d.DeletedReceivers = append(d.DeletedReceivers, id)
		}
	}
}

func (d *stateDelta) diffLocks(old, current *state) {
	for id, jobs := range current.locks {
		if !slices.Equal(old.locks[id], jobs) {
			d.Locks = append(d.Locks, lock{id, jobs})
		}
	}
	for id := range old.locks {
		if _, held := current.locks[id]; !held {
			d.Locks = append(d.Locks, lock{ID: id})
		}
	}
	slices.SortFunc(d.Locks, func(a, b lock) int { return compareIDs(a.ID, b.ID) })
}

func (d *stateDelta) isEmpty() bool {
	return d.OtherFields == nil && d.Reclaim == nil && len(d.Journals)+len(d.DeletedJournals)+len(d.Receivers)+len(d.DeletedReceivers)+len(d.Locks) == 0
}

// apply applies the delta to st. It modifies st in place, so no reader may be using st.
func (d *stateDelta) apply(st *state) (err error) {
	if d.OtherFields != nil {
		rest := *d.OtherFields
		rest.Reclaim, rest.journals, rest.receivers, rest.locks = st.Reclaim, st.journals, st.receivers, st.locks
		*st = rest
	}
	if st.Reclaim, err = d.Reclaim.apply(st.Reclaim); err != nil {
		return fmt.Errorf("list of files to reclaim: %w", err)
	}
	for _, changed := range d.Journals {
		j := st.journals[changed.ID]
		directory := j.Directory
		if changed.Attributes != nil {
			j = *changed.Attributes
			j.ID = changed.ID
		}
		if j.Directory, err = changed.Directory.apply(directory); err != nil {
			return fmt.Errorf("directory of journal %s: %w", changed.ID, err)
		}
		st.journals[changed.ID] = j
	}
	for _, id := range d.DeletedJournals {
		delete(st.journals, id)
	}
	for _, r := range d.Receivers {
		st.receivers.put(r)
	}
	for _, id := range d.DeletedReceivers {
		st.receivers.remove(id)
	}
	for _, l := range d.Locks {
		delete(st.locks, l.ID)
		if len(l.Jobs) > 0 {
			st.locks[l.ID] = l.Jobs
		}
	}
	return nil
}

func decodeDelta(text []byte) (delta stateDelta, err error) {
	err = json.Unmarshal(text, &delta)
	return delta, err
}

// splice is an edit to a slice: at index At, Removed elements are replaced by Inserted.
type splice[T comparable] struct {
	At       int `json:",omitzero"`
	Removed  int `json:"Gone,omitzero"`
	Inserted []T `json:"Came,omitempty"`
}

// diffSlices returns the splice that turns old into current, or nil if they are equal. It
// finds their common prefix and suffix; the splice replaces what lies between.
//
// Usually the oldest of thousands of receivers was removed or a new one appended. The
// slices then begin or end at the same address, and no elements need to be compared.
func diffSlices[T comparable](old, current []T) *splice[T] {
	shorter, prefix, suffix := min(len(old), len(current)), 0, 0
	if shorter > 0 && &old[0] == &current[0] {
		prefix = shorter
	} else if shorter > 0 && &old[len(old)-1] == &current[len(current)-1] {
		suffix = shorter
	}
	for prefix < shorter-suffix && old[prefix] == current[prefix] {
		prefix++
	}
	for suffix < shorter-prefix && old[len(old)-1-suffix] == current[len(current)-1-suffix] {
		suffix++
	}
	if prefix == len(old) && prefix == len(current) || suffix == len(old) && suffix == len(current) {
		return nil
	}
	return &splice[T]{At: prefix, Removed: len(old) - prefix - suffix, Inserted: current[prefix : len(current)-suffix]}
}

// apply returns the edited list. It may modify list.
func (s *splice[T]) apply(list []T) ([]T, error) {
	switch {
	case s == nil:
		return list, nil
	case s.At < 0 || s.Removed < 0 || s.At > len(list) || s.Removed > len(list)-s.At:
		return nil, fmt.Errorf("cannot remove %d elements at index %d from a list of %d", s.Removed, s.At, len(list))
	case s.At == 0 && len(s.Inserted) == 0:
		return list[s.Removed:], nil
	default:
		return slices.Replace(list, s.At, s.At+s.Removed, s.Inserted...), nil
	}
}
