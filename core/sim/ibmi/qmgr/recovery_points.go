package qmgr

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/wal"
)

// MissingReceiver is the name MQ shows for a receiver that is not on the system.
const MissingReceiver = "**********"

// Point is a recovery point as MQ publishes it, that is, reports it in a message: the
// receiver and time of the oldest journal entry needed for restart or for media recovery.
// The engine identifies the same entry by its log position (LSN), in an
// [engine.LogPoint].
type Point struct {
	// Receiver names the journal receiver that holds the entry. It is [MissingReceiver]
	// if the receiver was not on the system, and empty if nothing has been published.
	Receiver string
	// Library is the receiver's library, or the queue manager's if the receiver is
	// missing.
	Library string
	// Time is the time of the entry in the system's zone. It is truncated to
	// milliseconds, so an entry never appears newer than it is.
	Time time.Time
}

// Points holds the recovery points as last published, that is, as reported in messages
// AMQ7460 and AMQ7462. The engine's current recovery points may be newer.
type Points struct {
	Startup   Point     // needed for restart; reported in AMQ7460
	Media     Point     // needed for media recovery; reported in AMQ7462
	Published time.Time // when the messages were sent
}

// Points returns the last published recovery points, or zero before the first start.
func (m *Manager) Points() Points {
	p := m.state().Points
	for _, t := range []*time.Time{&p.Startup.Time, &p.Media.Time, &p.Published} {
		if !t.IsZero() {
			*t = m.localTime(*t)
		}
	}
	return p
}

// pointAt returns the receiver and time of the journal entry at position.
func (m *Manager) pointAt(position engine.LogPoint) Point {
	p := Point{Receiver: MissingReceiver, Library: m.spec.Library, Time: m.localTime(position.Time).Truncate(time.Millisecond)}
	if r, ok := m.receiverHolding(position); ok {
		p.Receiver, p.Library = r.Name, r.Library
	}
	return p
}

// receiverHolding returns the receiver that contains the journal entry at position.
func (m *Manager) receiverHolding(position engine.LogPoint) (os400.Receiver, bool) {
	return m.sys.ReceiverAt(m.Journal(), position.LSN)
}

// localTime returns t in the system's time zone.
func (m *Manager) localTime(t time.Time) time.Time { return t.In(m.sys.Now().Location()) }

// journalInfoSize is the size in bytes of AMQJRNINF, the user space (an IBM i object that
// holds raw bytes) in which MQ stores the older of the two recovery points.
const journalInfoSize = 37

// encodeJournalInfo returns the content of AMQJRNINF for p: receiver and library in ten
// characters each, then YYYYMMDDHHMMSSmmm, in EBCDIC.
func encodeJournalInfo(p Point) []byte {
	text := char10(p.Receiver) + char10(p.Library) + p.Time.Format("20060102150405") + milliseconds(p.Time)
	return ebcdic(text)
}

// publish reports the engine's current recovery points: it sends AMQ7460 and AMQ7462 to
// the message queue QMQMMSG and writes the older point to AMQJRNINF. The points are
// compared by log position, not by time, because the clock can go back.
func (m *Manager) publish(e *engine.Engine) error {
	current := e.Status().RecoveryPoints
	points := Points{Startup: m.pointAt(current.Restart), Media: m.pointAt(current.Media), Published: m.sys.Now()}
	older, olderLSN := points.Startup, current.Restart.LSN
	if current.Media.LSN < olderLSN {
		older, olderLSN = points.Media, current.Media.LSN
	}
	if err := m.send("AMQ7460", points.Startup.fields()); err != nil {
		return err
	}
	if err := m.send("AMQ7462", points.Media.fields()); err != nil {
		return err
	}
	if err := m.sys.WriteUserSpace(m.Space(), encodeJournalInfo(older)); err != nil {
		return fmt.Errorf("writing user space %s: %w", m.Space(), err)
	}
	// Remember the needed receivers, so that an error message can name one even after it
	// has been deleted.
	starts := m.receiverStarts()
	return m.updateState(func(saved *savedState) { saved.Points, saved.Receivers = points, dropBefore(starts, olderLSN) })
}

// fields returns the substitution values for AMQ7460 and AMQ7462.
func (p Point) fields() messageFields {
	return messageFields{"receiver": p.Receiver, "library": p.Library}.addTime(p.Time)
}

// receiverStarts returns the log position at which each receiver starts, oldest first. It
// covers the existing receivers and those recorded by the last call of publish, which may
// have been deleted since.
func (m *Manager) receiverStarts() []receiverStart {
	all := slices.Clone(m.state().Receivers)
	known := make(map[wal.LSN]bool, len(all))
	for _, start := range all {
		known[start.Start] = true
	}
	for _, r := range m.sys.Receivers(m.Journal()) {
		if r.Start != 0 && !known[r.Start] {
			all, known[r.Start] = append(all, receiverStart{r.Name, r.Start}), true
		}
	}
	slices.SortFunc(all, func(a, b receiverStart) int { return cmp.Compare(a.Start, b.Start) })
	return all
}

// dropBefore returns all without the receivers that end before log position from. The
// receivers must be sorted oldest first.
func dropBefore(all []receiverStart, from wal.LSN) []receiverStart {
	i := len(all) - 1
	for i > 0 && all[i].Start > from {
		i--
	}
	return all[max(i, 0):]
}

// ebcdic encodes text in EBCDIC code page 37, the character set of AMQJRNINF. Unsupported
// characters become the substitute character.
func ebcdic(text string) []byte {
	const substitute = 0x3F
	encoded := make([]byte, 0, len(text))
	for _, r := range text {
		b, ok := charmap.CodePage037.EncodeRune(r)
		if !ok {
			b = substitute
		}
		encoded = append(encoded, b)
	}
	return encoded
}
