package os400

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/mqhk/mqhk/core/wal"
)

// The receiver directory of a journal lists its receivers from oldest to newest, by log
// position. Names wrap around and sequence numbers are reset, so neither can be used for
// ordering. This file keeps the directory in order when receivers are deleted and
// restored. It uses these terms:
//   - Two receivers are linked if they name each other as Next and Previous.
//   - A chain is a run of receivers in which each is linked to the next. A missing
//     receiver breaks the chain. A receiver's [Number] consists of its chain and its
//     place in that chain.
//   - A receiver is associated if it is part of a chain, so that its entries can be read.
//     A restored receiver is unassociated until it joins a chain.
//   - A receiver is started once the journal's [Writer] has begun to write to it. Until
//     then its Start position is zero.

// isLinked reports whether b directly follows a in the same chain.
func isLinked(a, b *receiver) bool {
	return a.Next == b.ID && b.Previous == a.ID && a.Associated && b.Associated
}

// renumber makes receiver numbers consecutive within each chain and increases the chain
// number after each break. It changes as few numbers as possible.
func (st *state) renumber(j *journal) {
	for index := range j.Directory {
		st.assignNumber(j, index)
	}
}

// renumberFrom renumbers a directory that changed only at the given index. A receiver's
// number depends only on its predecessor's, so renumbering stops at the first number that
// does not change.
func (st *state) renumberFrom(j *journal, index int) {
	for index < len(j.Directory) && st.assignNumber(j, index) {
		index++
	}
}

// assignNumber numbers the receiver at the given directory index and reports whether its
// number changed.
func (st *state) assignNumber(j *journal, index int) bool {
	r := st.receivers.get(j.Directory[index])
	old := r.Number
	if index == 0 {
		if old == (Number{}) {
			r.Number = Number{Chain: 0, Place: 1}
		}
	} else if before := st.receivers.get(j.Directory[index-1]); isLinked(&before, &r) {
		r.Number = Number{Chain: before.Number.Chain, Place: before.Number.Place + 1}
	} else if r.Number.Chain <= before.Number.Chain {
		r.Number = Number{Chain: before.Number.Chain + 1, Place: 1}
	}
	if r.Number == old {
		return false
	}
	st.receivers.put(r)
	return true
}

// insert adds r to the directory of j.
func (st *state) insert(j *journal, r receiver) {
	j.Directory = slices.Insert(slices.Clone(j.Directory), st.insertionIndex(j.Directory, &r), r.ID)
	st.receivers.put(r)
}

// removeFromDirectory removes a receiver from its journal's directory. Removing one from
// the middle splits the chain.
func (st *state) removeFromDirectory(id ID) {
	j, ok := st.journals[st.receivers.get(id).Journal]
	index := slices.Index(j.Directory, id)
	if !ok || index < 0 {
		return
	}
	if index == 0 {
		j.Directory = j.Directory[1:] // the common case needs no copy
	} else {
		j.Directory = slices.Delete(slices.Clone(j.Directory), index, index+1)
	}
	st.renumberFrom(&j, index)
	st.journals[j.ID] = j
}

// discard removes a receiver from the state. Its file is deleted once the state is
// durable.
func (st *state) discard(id ID) {
	st.removeFromDirectory(id)
	st.receivers.remove(id)
	delete(st.locks, id)
	st.Reclaim = append(st.Reclaim, objectFile(id, "JRNRCV"))
}

// lastStarted returns the newest associated receiver that has a start position.
func (st *state) lastStarted(j *journal) (receiver, bool) {
	for _, id := range slices.Backward(j.Directory) {
		if r := st.receivers.get(id); r.Start != 0 && r.Associated {
			return r, true
		}
	}
	return receiver{}, false
}

// contains reports whether the entry at the given position can be read from r.
func (r *receiver) contains(pos wal.LSN) bool {
	return r.Associated && r.Status != Freed && r.Start != 0 && r.Start <= pos && (r.End == 0 || pos < r.End)
}

// ReceiverAt returns the receiver that contains the entry at the given position of the
// journal id. It ignores unassociated receivers and those whose storage was freed. It
// does not query the writer, so a writer may call it while holding its own locks; as a
// result, Receiver.Last is not up to date for the attached receiver.
func (s *System) ReceiverAt(id ID, pos wal.LSN) (Receiver, bool) {
	st := s.state()
	j := st.journals[id]
	for _, id := range slices.Backward(j.Directory) {
		if r := st.receivers.get(id); r.contains(pos) {
			return s.receiverView(st, r, nil), true
		}
	}
	return Receiver{}, false
}

func comparePositions(a, b wal.LSN) int { return cmp.Compare(a, b) }

// compareAge orders two receivers of one journal, oldest first. It compares log
// positions; an empty receiver starts and ends where its successor starts. Ties, and
// receivers that were never started, are ordered by attach time and then by directory
// number.
func compareAge(a, b *receiver) int {
	if a.Start != 0 && b.Start != 0 {
		if c := comparePositions(a.Start, b.Start); c != 0 {
			return c
		}
		endA, knownA := a.end()
		endB, knownB := b.end()
		if c := comparePositions(endA, endB); c != 0 && knownA && knownB {
			return c
		}
	}
	return cmp.Or(a.Attach.Compare(b.Attach), a.Number.compare(b.Number))
}

// end returns the end position of r and whether it is known. It is unknown for a receiver
// with status Partial, and for a detached one whose successor has not been started. The
// attached receiver ends after every position.
func (r *receiver) end() (wal.LSN, bool) {
	if r.Status == Attached {
		return math.MaxUint64, true
	}
	return r.End, r.End != 0
}

func (n Number) compare(m Number) int {
	return cmp.Or(cmp.Compare(n.Chain, m.Chain), cmp.Compare(n.Place, m.Place))
}

// isSuccessor reports whether b was attached when a was detached. Names are reused, so
// the times and any known positions must match too.
func isSuccessor(a, b *receiver) bool {
	return a.Next == b.ID && b.Attach.Equal(a.Detach) &&
		(a.Start == 0 || a.End == 0 || b.Start == 0 || a.End == b.Start)
}

// insertionIndex returns the directory index for r: next to a receiver it is linked to,
// or else by age. It is never between two linked receivers or after the attached one.
func (st *state) insertionIndex(directory []ID, r *receiver) int {
	index := st.indexByLink(directory, r)
	if index < 0 {
		index = st.indexByAge(directory, r)
	}
	// Move back until the index does not split a chain.
	for index > 0 && index < len(directory) {
		before, after := st.receivers.get(directory[index-1]), st.receivers.get(directory[index])
		if !isLinked(&before, &after) {
			break
		}
		index--
	}
	return index
}

// indexByLink returns the index before r's successor or else after its predecessor, or -1
// if neither is present.
func (st *state) indexByLink(directory []ID, r *receiver) int {
	afterPredecessor := -1
	for i, id := range directory {
		other := st.receivers.get(id)
		if isSuccessor(r, &other) {
			return i
		}
		if isSuccessor(&other, r) {
			afterPredecessor = i + 1
		}
	}
	return afterPredecessor
}

// indexByAge returns the index of the first receiver that is attached or newer than r.
func (st *state) indexByAge(directory []ID, r *receiver) int {
	index := slices.IndexFunc(directory, func(id ID) bool {
		other := st.receivers.get(id)
		return other.Status == Attached || compareAge(&other, r) > 0
	})
	if index < 0 {
		return len(directory)
	}
	return index
}

// joinChain associates a restored receiver with the chain if its successor is in the
// directory and is itself associated. It reports whether the receiver joined.
func (st *state) joinChain(j *journal, id ID) bool {
	r := st.receivers.get(id)
	if r.Associated || r.Status == Partial {
		return false
	}
	if r.Next != (ID{}) {
		if !st.joinNext(j, &r) {
			return false
		}
	} else if !st.joinWithoutSuccessor(j, &r) {
		return false
	}
	r.Associated = true
	st.joinPrevious(j, &r)
	st.receivers.put(r)
	return true
}

// joinWithoutSuccessor reports whether r, which has no successor, can be associated. That
// is the case only if the journal itself was restored: r was then the last receiver of
// the saved journal, and the log continues after r in a new chain. If r has no end
// position, joinWithoutSuccessor sets it.
func (st *state) joinWithoutSuccessor(j *journal, r *receiver) bool {
	if j.Restored && r.Start != 0 && r.End == 0 {
		r.End, _ = st.nextStart(j, slices.Index(j.Directory, r.ID)+1)
	}
	return j.Restored
}

// joinNext links r to its successor and reports whether it could. If necessary, it moves
// r directly before the successor. If r was saved before its successor was started, r has
// no end position and is given the successor's start position.
func (st *state) joinNext(j *journal, r *receiver) bool {
	index := slices.Index(j.Directory, r.Next)
	after := st.receivers.get(r.Next)
	if index < 0 || !after.Associated || !isSuccessor(r, &after) {
		return false
	}
	if index == 0 || j.Directory[index-1] != r.ID {
		if index > 0 {
			if before := st.receivers.get(j.Directory[index-1]); isLinked(&before, &after) {
				return false
			}
		}
		j.Directory = without(j.Directory, r.ID)
		index = slices.Index(j.Directory, r.Next)
		j.Directory = slices.Insert(j.Directory, index, r.ID)
		index++
	}
	if r.Start != 0 && r.End == 0 {
		end, known := st.nextStart(j, index)
		// Reject r if the log positions contradict its entry count: a receiver has
		// entries exactly if it ends after its start. A contradiction means that the
		// writer reused r's log positions while r was missing.
		if !known || end != 0 && (end > r.Start) != (r.Count > 0) {
			return false
		}
		r.End = end
	}
	after.Previous = r.ID
	st.receivers.put(after)
	return true
}

// joinPrevious restores the link between r and its predecessor, which was lost when r was
// deleted.
func (st *state) joinPrevious(j *journal, r *receiver) {
	index := slices.Index(j.Directory, r.ID)
	if index <= 0 {
		return
	}
	before := st.receivers.get(j.Directory[index-1])
	if before.Next == (ID{}) {
		before.Next = r.ID
	}
	if before.Associated && isSuccessor(&before, r) {
		r.Previous = before.ID
		st.receivers.put(before)
	}
}

// nextStart returns the start position of the first started receiver at or after the
// given directory index, or zero if there is none. It returns false if a chain break
// comes first.
func (st *state) nextStart(j *journal, index int) (wal.LSN, bool) {
	var before receiver
	for i, id := range j.Directory[index:] {
		r := st.receivers.get(id)
		// The last receiver of a restored journal has no successor, but the log continues
		// after it (see joinWithoutSuccessor), so this does not count as a break.
		isRestoreBoundary := j.Restored && before.Next == (ID{})
		if i > 0 && !isLinked(&before, &r) && !isRestoreBoundary {
			return 0, false
		}
		if r.Start != 0 {
			return r.Start, true
		}
		before = r
	}
	return 0, true
}

// Associate implements the SQL procedure ASSOCIATE_JOURNAL_RECEIVER (WRKJRN option 9):
// restored receivers whose successor is now in the directory join the chain. It returns
// how many receivers joined. It fails with CPF9801 if the journal does not exist.
func (s *System) Associate(id ID) (int, error) {
	var joined []ID
	err := s.update(func(st *state) (err error) {
		joined, err = st.associate(id)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("associating receivers with journal %s: %w", id, err)
	}
	return len(joined), nil
}

// Associable returns the receivers that [System.Associate] would associate, newest first,
// or nil if the journal does not exist.
func (s *System) Associable(id ID) []ID {
	ids, _ := s.state().clone().associate(id)
	return ids
}

func (st *state) associate(id ID) ([]ID, error) {
	j, ok := st.journals[id]
	if !ok || j.Remote {
		return nil, notFound(id, "JRN")
	}
	var joined []ID
	for _, receiverID := range slices.Backward(j.Directory) {
		if st.joinChain(&j, receiverID) {
			joined = append(joined, receiverID)
		}
	}
	st.renumber(&j)
	return joined, nil
}
