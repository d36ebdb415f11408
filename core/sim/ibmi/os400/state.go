package os400

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// This file defines the metadata of a simulated IBM i system and its stored form, the
// file system.json. Changes made since that file was written are in system.changes; see
// statestore.go.

// state is the metadata of a system: its libraries, journals, receivers and jobs. Readers
// use the state in System.current without locking, so it is never modified;
// [System.updateLocked] modifies a clone and replaces it. The exported fields, here and
// in nested types, are stored in system.json, so a renamed field must keep its key in a
// json tag.
type state struct {
	Settings  Settings
	Libraries []string     // sorted
	Exits     []string     // names of the programs registered to run before a receiver is deleted, sorted
	Replies   []ReplyEntry // the system reply list; see inquiry.go
	Jobs      []waiter     // jobs that are waiting for the reply to an inquiry
	// Reclaim lists the receiver files that are still to be removed from the disk. Their
	// receivers were deleted, or freed (saved with the option that discards their data).
	Reclaim []string

	journals  map[ID]journal
	receivers receiverMap
	locks     map[ID][]string // lock-holding jobs by receiver
}

// journal is the stored form of a journal. Fields without a comment are described in
// [Journal].
type journal struct {
	JournalSpec
	Remote       bool     `json:",omitzero"`
	Attached     ID       `json:",omitzero"`
	Suspended    bool     `json:",omitzero"`
	NextSequence uint64   `json:"Next,omitzero"` // sequence number at the last receiver change
	Remotes      []remote `json:",omitempty"`
	// Directory lists the receivers from oldest to attached.
	Directory []ID
	// Pending is the receiver that is reserved to be attached next. It enters Directory
	// only when the first entry is about to be written to it.
	Pending pendingReceiver `json:",omitzero"`
	// Restored is set if the journal was restored from a save file. It then continues the
	// saved journal's log.
	Restored bool `json:",omitzero"`
	// ThresholdWarned is the receiver for which CPF7099 (threshold reached) was sent.
	ThresholdWarned ID `json:"Warned,omitzero"`
	// NextAutoDelete is when the system next tries to delete old receivers itself.
	NextAutoDelete time.Time `json:"Retry,omitzero"`
}

// pendingReceiver is a receiver reserved by Log.NextSegment.
type pendingReceiver struct {
	ID      ID
	Created bool `json:"Made"` // created for this reservation, and deleted if the reservation is canceled
	Reset   bool // attaching it resets the sequence number to 1
	Manual  bool `json:"Ordered"` // requested with CHGJRN
}

// remote is the stored form of a remote journal, a replica of the local journal on
// another system.
type remote struct {
	Remote
	Received  uint64 `json:"Has"` // entries received, counted from the first entry of the local journal
	Following bool   // up to date and receiving each new entry
}

// receiver is the stored form of a journal receiver. Fields without a comment are
// described in [Receiver]. The type must stay comparable, so that unchanged receivers can
// be left out of a [stateDelta].
type receiver struct {
	ID
	Journal    ID        `json:",omitzero"`
	Number     Number    `json:",omitzero"`
	Status     Status    `json:",omitzero"`
	Damaged    bool      `json:",omitzero"`
	Threshold  int64     `json:",omitzero"`
	Attach     time.Time `json:",omitzero"`
	Detach     time.Time `json:",omitzero"`
	Save       time.Time `json:",omitzero"`
	Previous   ID        `json:",omitzero"`
	Next       ID        `json:",omitzero"`
	Associated bool      `json:",omitzero"`
	Start      wal.LSN   `json:",omitzero"`
	End        wal.LSN   `json:",omitzero"`
	Size       int64     `json:",omitzero"` // if zero, use the file size
	// Granted holds the permissions given to individual users (private authorities).
	Granted accessList `json:",omitzero"`

	FirstSequence uint64 `json:"Sequence,omitzero"` // sequence number of the first entry
	Reset         bool   `json:",omitzero"`         // the sequence number was reset
	EntriesBefore uint64 `json:"Before,omitzero"`   // entries in all earlier receivers
	Count         uint64 `json:",omitzero"`         // entries in this receiver
	IsCountExact  bool   `json:"Counted,omitzero"`
}

// waiter is the stored form of a job that is waiting for the reply to an inquiry.
type waiter struct {
	WaitingJob
	Message  string   // message ID of the inquiry
	Answered []string `json:",omitempty"` // earlier inquiries answered with I (ignore)
}

// clone returns a copy of st that can be modified. Reclaim and the slices inside journals
// and locks are shared, so callers may replace them or append to them, but must not
// modify their elements. Appending is safe because it does not change the length of the
// slice in the original state.
func (st *state) clone() *state {
	next := *st
	next.Libraries, next.Exits = slices.Clone(st.Libraries), slices.Clone(st.Exits)
	next.Replies, next.Jobs = slices.Clone(st.Replies), slices.Clone(st.Jobs)
	next.journals, next.receivers = maps.Clone(st.journals), st.receivers.clone()
	next.locks = maps.Clone(st.locks)
	return &next
}

// check validates the invariants of the state.
func (st *state) check() error {
	if err := CheckSystemName(st.Settings.Name); err != nil {
		return err
	}
	for _, library := range st.Libraries {
		if err := checkName(library); err != nil {
			return err
		}
	}
	for r := range st.receivers.all() {
		if err := errors.Join(r.ID.check(), r.Granted.check()); err != nil {
			return fmt.Errorf("receiver %s: %w", r.ID, err)
		}
	}
	for id := range st.locks {
		if !st.receivers.has(id) {
			return fmt.Errorf("lock on unknown receiver %s", id)
		}
	}
	for _, name := range st.Reclaim {
		id, ok := parseReceiverFile(name)
		if r, exists := st.receivers.find(id); !ok || id.check() != nil || exists && r.Status != Freed {
			return fmt.Errorf("file %s cannot be reclaimed: it is in use or not a receiver", name)
		}
	}
	for id, j := range st.journals {
		if err := errors.Join(id.check(), st.checkDirectory(&j)); err != nil {
			return fmt.Errorf("journal %s: %w", id, err)
		}
	}
	return nil
}

// checkDirectory checks the journal's list of receivers: exactly one receiver is
// attached, it is the last, and the log positions at which the receivers start do not
// decrease. Receivers that are not Associated, that is, not linked into the chain, may
// have any position.
func (st *state) checkDirectory(j *journal) error {
	if j.Remote {
		return nil
	}
	var latestStart wal.LSN
	for i, id := range j.Directory {
		r, ok := st.receivers.find(id)
		isLast := i == len(j.Directory)-1
		switch {
		case !ok || r.Journal != j.ID:
			return fmt.Errorf("receiver %s is missing or belongs to another journal", id)
		case (r.Status == Attached) != isLast, isLast && id != j.Attached:
			return fmt.Errorf("receiver %s has status %s, which is invalid at its position", id, r.Status)
		case r.Associated && r.Start != 0 && r.Start < latestStart:
			return fmt.Errorf("receiver %s starts at %s but follows one that starts at %s", id, r.Start, latestStart)
		}
		if r.Associated {
			latestStart = max(latestStart, r.Start)
		}
	}
	if len(j.Directory) == 0 {
		return errors.New("no receiver is attached")
	}
	if pendingID := j.Pending.ID; pendingID != (ID{}) && st.receivers.get(pendingID).Status != Empty {
		return fmt.Errorf("pending receiver %s is not empty", pendingID)
	}
	return nil
}

// stateFile is the layout of system.json.
type stateFile struct {
	stateHead
	Receivers []receiver
}

// stateHead is the part of system.json that precedes the receivers.
type stateHead struct {
	Format int
	state
	Journals []journal
	Locks    []lock
}

// lock lists the jobs that hold a lock on a receiver.
type lock struct {
	ID
	Jobs []string
}

// stateFormat is the version of system.json. Version 2 introduced system.changes.
const stateFormat = 2

func compareIDs(a, b ID) int {
	if a.Library != b.Library {
		return strings.Compare(a.Library, b.Library)
	}
	return strings.Compare(a.Name, b.Name)
}

// sortedValues returns the values of a map in ID order.
func sortedValues[V any](all map[ID]V) []V {
	values := make([]V, 0, len(all))
	for _, id := range slices.SortedFunc(maps.Keys(all), compareIDs) {
		values = append(values, all[id])
	}
	return values
}

// encode returns the content of system.json, with one receiver per line.
func (st *state) encode() ([]byte, error) {
	head := stateHead{Format: stateFormat, state: *st, Journals: sortedValues(st.journals)}
	for _, id := range slices.SortedFunc(maps.Keys(st.locks), compareIDs) {
		head.Locks = append(head.Locks, lock{id, st.locks[id]})
	}
	content, err := json.Marshal(head)
	if err != nil {
		return nil, err
	}
	// Reopen the JSON object to append the receivers.
	b := bytes.NewBuffer(bytes.TrimSuffix(content, []byte("}")))
	b.WriteString(`,"Receivers":[`)
	separator := "\n"
	for r := range st.receivers.all() {
		encoded, err := json.Marshal(r)
		if err != nil {
			return nil, err
		}
		b.WriteString(separator)
		b.Write(encoded)
		separator = ",\n"
	}
	b.WriteString("\n]}\n")
	return b.Bytes(), nil
}

// decodeState parses system.json. Use [state.check] to validate the result.
func decodeState(content []byte) (*state, error) {
	var f stateFile
	if err := json.Unmarshal(content, &f); err != nil {
		return nil, err
	}
	if f.Format != stateFormat {
		return nil, fmt.Errorf("unsupported format %d, want %d", f.Format, stateFormat)
	}
	st := f.state
	st.journals, st.locks = map[ID]journal{}, map[ID][]string{}
	for _, j := range f.Journals {
		st.journals[j.ID] = j
	}
	var duplicate ID
	if st.receivers, duplicate = newReceiverMap(f.Receivers); duplicate != (ID{}) || len(st.journals) != len(f.Journals) {
		return nil, errors.New("duplicate journal or receiver name")
	}
	for _, l := range f.Locks {
		st.locks[l.ID] = l.Jobs
	}
	return &st, nil
}
