package qmgr

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/wal"
)

// MissingReceiver is the name MQ shows for a receiver that is not on the system.
const MissingReceiver = "**********"

// Point is a recovery point: the oldest journal entry needed for restart or for media
// recovery.
type Point struct {
	// Receiver holds the entry. It is [MissingReceiver] if the receiver was not on the
	// system, and empty if nothing has been published.
	Receiver string
	// Library is the receiver's library, or the queue manager's if the receiver is
	// missing.
	Library string
	// Time is the time of the entry in the system's zone. It is truncated to
	// milliseconds, so an entry never appears newer than it is.
	Time time.Time
}

// Points holds the last published recovery points. The actual ones may be newer.
type Points struct {
	Startup   Point // AMQ7460
	Media     Point // AMQ7462
	Published time.Time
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

// pointAt converts a log mark to a Point.
func (m *Manager) pointAt(mark engine.LogPoint) Point {
	p := Point{Receiver: MissingReceiver, Library: m.spec.Library, Time: m.localTime(mark.Time).Truncate(time.Millisecond)}
	if r, ok := m.receiverHolding(mark); ok {
		p.Receiver, p.Library = r.Name, r.Library
	}
	return p
}

// receiverHolding returns the receiver that contains the entry at mark.
func (m *Manager) receiverHolding(mark engine.LogPoint) (os400.Receiver, bool) {
	return m.sys.ReceiverAt(m.Journal(), mark.LSN)
}

// localTime returns t in the system's time zone.
func (m *Manager) localTime(t time.Time) time.Time { return t.In(m.sys.Now().Location()) }

// spaceLength is the size of AMQJRNINF in bytes.
const spaceLength = 37

// encodeJournalInfo returns the content of AMQJRNINF for p: receiver and library in ten
// characters each, then YYYYMMDDHHMMSSmmm, in EBCDIC.
func encodeJournalInfo(p Point) []byte {
	text := char10(p.Receiver) + char10(p.Library) + p.Time.Format("20060102150405") + milliseconds(p.Time)
	return ebcdic(text)
}

// publish sends AMQ7460 and AMQ7462 to QMQMMSG and writes the older recovery point to
// AMQJRNINF. Age is decided by journal position, because the clock can go back.
func (m *Manager) publish(e *engine.Engine) error {
	marks := e.Status().Marks
	points := Points{Startup: m.pointAt(marks.Restart), Media: m.pointAt(marks.Media), Published: m.sys.Now()}
	older, from := points.Startup, marks.Restart.LSN
	if marks.Media.LSN < from {
		older, from = points.Media, marks.Media.LSN
	}
	if err := m.send("AMQ7460", points.Startup.fields()); err != nil {
		return err
	}
	if err := m.send("AMQ7462", points.Media.fields()); err != nil {
		return err
	}
	if err := m.sys.PutSpace(m.Space(), encodeJournalInfo(older)); err != nil {
		return fmt.Errorf("writing user space %s: %w", m.Space(), err)
	}
	starts := m.receiverStarts()
	return m.updateState(func(saved *savedState) { saved.Points, saved.Receivers = points, dropBefore(starts, from) })
}

// fields returns the substitution values for AMQ7460 and AMQ7462.
func (p Point) fields() messageFields {
	return messageFields{"receiver": p.Receiver, "library": p.Library}.withTime(p.Time)
}

// receiverStarts returns the start positions of the current receivers and of those
// recorded at the last publication, oldest first.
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

// dropBefore drops the receivers that end before position from.
func dropBefore(all []receiverStart, from wal.LSN) []receiverStart {
	i := len(all) - 1
	for i > 0 && all[i].Start > from {
		i--
	}
	return all[max(i, 0):]
}

// ebcdic encodes text in CCSID 37, the CCSID of AMQJRNINF. Unsupported characters become
// the substitute character.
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
