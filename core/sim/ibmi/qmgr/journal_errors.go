package qmgr

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/wal"
)

// toEscape converts an engine or disk error to an escape message, the IBM i form of an
// error: AMQ7432 if a needed receiver is unavailable, CPA7090 if the journal is full. As
// a side effect, it sends AMQ7432 to the queue manager's message queue and CPA7090 to the
// operator's. Other errors and nil are returned unchanged.
func (m *Manager) toEscape(err error) error {
	var logErr *engine.LogError
	var escape *os400.Error
	switch {
	case errors.As(err, &escape) && escape.ID == "AMQ7432":
		return err // already converted and sent
	case errors.As(err, &logErr):
		return m.reportUnavailable(logErr, err)
	case errors.As(err, &escape) && escape.ID == "CPA7090":
		return m.reportJournalFull(escape, err)
	case errors.Is(err, syscall.ENOSPC):
		return m.reportJournalFull(nil, err)
	}
	return err
}

// reportUnavailable returns AMQ7432 and sends it to the queue manager's message queue
// QMQMMSG. The message gives the time of the needed journal entry. That is the time of
// the recovery point at which reading started or, if reading failed in a later receiver,
// the earliest time that the unreadable entries can have. The escape message wraps the
// *engine.LogError but does not include its text.
func (m *Manager) reportUnavailable(logErr *engine.LogError, err error) error {
	broken := m.findUnreadableReceiver(cmp.Or(logErr.At, logErr.From.LSN))
	when := logErr.From.Time
	if broken.since.After(when) {
		when = broken.since
	}
	values := messageFields{"detail": broken.describeProblem(logErr), "purpose": describePurpose(logErr)}.addTime(m.localTime(when).Truncate(time.Millisecond))
	object := os400.ID{Library: broken.library, Name: cmp.Or(broken.name, m.Journal().Name)}
	escape := &os400.Error{ID: "AMQ7432", Text: newMessage("AMQ7432", values, false).Text, Object: object, Err: err}
	return errors.Join(escape, m.send("AMQ7432", values)) // sending fails only on a disk error
}

func describePurpose(logErr *engine.LogError) string {
	if logErr.Purpose == engine.ForRestart {
		return "the start of the queue manager"
	}
	return "re-creating object " + logErr.Object.Name + ", type " + typeOf(logErr.Object.Kind)
}

// operatorQueue is the system operator's message queue. It receives inquiries (messages
// that ask for a reply) from batch jobs.
var operatorQueue = os400.ID{Library: "QSYS", Name: "QSYSOPR"}

// reportJournalFull returns the escape message CPA7090 ("Entry not journaled") and sends
// it to the operator as an inquiry. It is sent only once until the journal accepts
// entries again.
//
// If the journal's sequence numbers are exhausted (reason code 4), the journal has
// already created the message and the caller passes it as escape. If the disk is full
// (reason code 1), escape is nil and the message is created here.
func (m *Manager) reportJournalFull(escape *os400.Error, err error) error {
	result := err
	if escape == nil {
		escape = m.noSpaceError(err)
		result = escape
	}
	if m.journalFullReported.Swap(true) {
		return result
	}
	inquiry := os400.Message{
		ID: escape.ID, Kind: os400.Inquiry, Severity: 99, Text: escape.Text,
		Job: m.qualifiedJobName(checkpointProgram, 0), User: mqUser, Program: checkpointProgram,
	}
	if _, err := m.sys.Send(operatorQueue, inquiry); err != nil {
		m.journalFullReported.Store(false) // no space for the message either; retry next time
		return fmt.Errorf("%w (notifying the operator failed: %w)", result, err)
	}
	return result
}

// noSpaceError returns CPA7090 with reason code 1 (no storage) for the attached receiver.
func (m *Manager) noSpaceError(err error) *os400.Error {
	j, journalErr := m.sys.Journal(m.Journal())
	return os400.NotJournaled(m.Journal(), j.Attached, os400.NoStorage, errors.Join(err, journalErr))
}

// unreadableReceiver describes the first receiver at which reading the journal fails.
type unreadableReceiver struct {
	name, library string
	// receiver holds the receiver's attributes, or is zero if it is not on the system.
	receiver os400.Receiver
	file     string // path on disk
	// since is a lower bound for the time of the unreadable entries, or zero if unknown.
	since time.Time
	// associable means that the receiver is intact and only needs to be associated
	// (linked) with the journal again, as is necessary after some restores.
	associable bool
}

// findUnreadableReceiver returns the receiver at which reading from log position pos
// fails.
//
// For example, if receivers 1 and 2 were deleted and only 1 is restored, then 1 is intact
// but cannot be associated with the journal, because 2 is missing. The operator needs to
// hear about 2. So the search moves on from each such receiver to the next, until it
// finds one that is missing or damaged, or that can be associated.
func (m *Manager) findUnreadableReceiver(pos wal.LSN) unreadableReceiver {
	associable := m.sys.Associable(m.Journal())
	broken := m.describeReceiverAt(pos)
	for broken.isIntact() && !broken.receiver.Associated {
		r := broken.receiver
		if broken.associable = slices.Contains(associable, r.ID); broken.associable || r.End == 0 {
			return broken
		}
		next := m.describeReceiverAt(r.End)
		if next.receiver.Associated {
			return broken // the chain of receivers is broken between r and next
		}
		if next.name == "" {
			next.name = r.Next.Name
		}
		if next.since.IsZero() {
			next.since = r.Detach
		}
		broken = next
	}
	return broken
}

// describeReceiverAt describes the receiver that holds, or held, log position pos.
func (m *Manager) describeReceiverAt(pos wal.LSN) unreadableReceiver {
	found := unreadableReceiver{library: m.spec.Library}
	starts := m.receiverStarts()
	for _, start := range starts {
		if start.Start <= pos {
			found.name = start.Name
		}
	}
	// An empty receiver has the same start position as the receiver after it, so skip
	// empty receivers. There are at most len(starts) of them.
	for range starts {
		r, err := m.sys.Receiver(os400.ID{Library: found.library, Name: found.name})
		switch {
		case err != nil || r.Start == 0 || r.Start > pos:
			return found // the receiver was deleted; an existing receiver with this name is a different one
		case r.End != 0 && r.End <= pos:
			found.name, found.since = r.Next.Name, r.Detach
			continue
		}
		found.receiver, found.file, found.since = r, m.sys.FileOf(r.ID), r.Attach
		if r.Status == os400.Partial {
			found.since = r.Save // a partial receiver holds only the entries written before it was saved
		}
		return found
	}
	return found
}

// isIntact reports whether the receiver's attributes say that it is on the system with
// all its entries. The data on disk is not checked.
func (b *unreadableReceiver) isIntact() bool {
	r := &b.receiver
	return r.Name != "" && !r.Damaged && r.Status != os400.Freed && r.Status != os400.Partial
}

// describeProblem returns the part of AMQ7432 that says why the receiver cannot be read.
// On a real system, an operator associates receivers with option 9 of the interactive
// command WRKJRN; the simulator offers CHGJRN JRNRCV(*ASSOC) instead.
func (b *unreadableReceiver) describeProblem(logErr *engine.LogError) string {
	receiver := fmt.Sprintf("receiver %s in library %s ", b.name, b.library)
	switch r := &b.receiver; {
	case b.name == "":
		return "no receiver on the system contains it"
	case r.Name == "":
		return receiver + "is not on the system"
	case r.Damaged:
		return receiver + "is marked as damaged (CPF8136)"
	case r.Status == os400.Freed:
		return receiver + "is FREED, it has no data"
	case r.Status == os400.Partial:
		return receiver + "is PARTIAL, it was saved while it was attached and lacks the entries from then on"
	case b.associable:
		return receiver + "is not associated with its journal; use WRKJRN option 9 (in the simulator, CHGJRN JRNRCV(*ASSOC))"
	case !r.Associated:
		return receiver + "does not join the one that follows, the chain is broken between them"
	case errors.Is(logErr, fs.ErrNotExist):
		return receiver + "has no data on the disk"
	case logErr.Segment == b.file:
		return receiver + fmt.Sprintf("is damaged at byte %d of its file", logErr.Offset)
	}
	return receiver + "can't be read"
}
