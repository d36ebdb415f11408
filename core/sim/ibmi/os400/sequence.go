package os400

import (
	"errors"
	"fmt"
)

// Each journal entry has a sequence number. This file enforces the maximum of these
// numbers and warns when a journal approaches it. The maximum depends on the journal's
// size option, such as MAXOPT1. Numbering can be reset to 1 when a receiver is attached.

// CheckSequence returns an error if the next entry would exceed the journal's maximum
// sequence number. The error is the message CPA7090 (entry not journaled) with the reason
// [SequenceExhausted].
func (l *Log) CheckSequence() error {
	entries := l.writer.Entries()
	st := l.sys.state()
	j := st.journals[l.journal]
	r := st.receivers.get(j.Attached)
	limit := Journal{JournalSpec: j.JournalSpec}.MaxSequence()
	if r.FirstSequence <= limit && entries <= limit-r.FirstSequence {
		return nil
	}
	return NotJournaled(l.journal, r.ID, SequenceExhausted, nil)
}

// resetThreshold returns the sequence number above which the system advises a reset when
// it attaches a receiver.
func (spec *JournalSpec) resetThreshold() uint64 {
	switch spec.SizeOption {
	case "MAXOPT1", "MAXOPT2":
		return 9_500_000_000
	case "MAXOPT3":
		return 18_446_600_000_000_000_000
	default:
		return 2_000_000_000
	}
}

// sequenceWarningMargin is the distance from the maximum sequence number at which the
// system warns. The value is a guess; no source documents it.
const sequenceWarningMargin = 10_000_000

// warnAboutSequence is called after a receiver change. It sends CPF7019 if the sequence
// number is above [JournalSpec.resetThreshold], and CPI70E7 if it is within
// sequenceWarningMargin of the maximum. It may send both.
func (s *System) warnAboutSequence(id ID) error {
	j := s.state().journals[id]
	next := fmt.Sprintf("the next entry is number %d", j.NextSequence)
	var err error
	if j.NextSequence > j.resetThreshold() {
		err = s.notify(j.MessageQueue, "CPF7019", id, next)
	}
	limit := Journal{JournalSpec: j.JournalSpec}.MaxSequence()
	if j.NextSequence > limit-sequenceWarningMargin {
		err = errors.Join(err, s.notify(j.MessageQueue, "CPI70E7", id, next))
	}
	return err
}

// SetSequence injects a fault: it sets the sequence number of the next entry. It fails
// with CPF7018 unless next exceeds the number of entries in the attached receiver.
func (s *System) SetSequence(id ID, next uint64) error {
	entryCounts := s.queryWriters()
	err := s.update(func(st *state) error {
		j, ok := st.journals[id]
		if !ok || j.Remote {
			return notFound(id, "JRN")
		}
		r := st.receivers.get(j.Attached)
		entries := s.entryCount(&r, entryCounts)
		if next <= entries {
			return Escape("CPF7018", id, fmt.Sprintf("the attached receiver has %d entries", entries))
		}
		r.FirstSequence, r.Reset, j.NextSequence = next-entries, true, next-entries
		st.receivers.put(r)
		st.journals[id] = j
		return nil
	})
	if err != nil {
		return fmt.Errorf("setting the sequence number of journal %s: %w", id, err)
	}
	return nil
}
