// Package progress measures how much of a long operation is done. The operation only
// updates counters and a display reads them, so a slow display cannot delay the operation.
package progress

import (
	"io"
	"sync/atomic"
	"time"
)

// Unit is the unit of a meter's values.
type Unit int

// The units.
const (
	Bytes Unit = iota
	Nanoseconds
	Waiting // nothing is counted; see [Func.Wait]
)

// Func is called with each new meter. It must not block, and may be called concurrently.
type Func func(*Meter)

// Start returns a new meter and passes it to f. It returns nil if f is nil or there is
// nothing to do. The caller must call [Meter.Finish].
func (f Func) Start(label string, total int64, unit Unit) *Meter {
	if f == nil || total <= 0 {
		return nil
	}
	m := &Meter{Label: label, Total: total, Unit: unit}
	f(m)
	return m
}

// Wait is like Start for a step whose length is unknown, such as a command on a target. limit is
// the time after which the step gives up, or 0 if that is not known.
func (f Func) Wait(target, subject string, limit time.Duration) *Meter {
	if f == nil {
		return nil
	}
	m := &Meter{Label: target + ": waiting for " + subject, Total: int64(limit), Unit: Waiting}
	f(m)
	return m
}

// Meter counts the completed part of an operation. It is safe for concurrent use. An
// operation may update a nil Meter, which has no effect.
type Meter struct {
	Label string // such as "archiving QM1"; not escaped
	Total int64
	Unit  Unit

	done      atomic.Int64
	finished  atomic.Bool
	nextCheck atomic.Pointer[time.Time]
}

// Add counts n more units as done.
func (m *Meter) Add(n int64) {
	if m != nil {
		m.done.Add(n)
	}
}

// CheckIn declares that a wait does nothing for the time d, and then checks whether it is over.
func (m *Meter) CheckIn(d time.Duration) {
	if m != nil {
		m.nextCheck.Store(new(time.Now().Add(d)))
	}
}

// UntilCheck returns what is left of the time that was last given to [Meter.CheckIn].
func (m *Meter) UntilCheck() time.Duration {
	if next := m.nextCheck.Load(); next != nil {
		return max(time.Until(*next), 0)
	}
	return 0
}

// Finish declares that the operation has ended, successfully or not.
func (m *Meter) Finish() {
	if m != nil {
		m.finished.Store(true)
	}
}

// State returns the units done, at most Total, and whether the operation has ended.
func (m *Meter) State() (done int64, finished bool) {
	finished = m.finished.Load()
	return min(m.done.Load(), m.Total), finished
}

// Item is one of the segments that make up a meter's total. It adds exactly its size to
// the meter, even if its content has another length or is read twice. It is not safe for
// concurrent use.
type Item struct {
	meter     *Meter
	remaining int64
}

// Item returns an item of the given size in bytes. The caller must call [Item.Finish].
func (m *Meter) Item(size int64) *Item { return &Item{m, size} }

// Reader returns a reader that counts the bytes read from r.
func (i *Item) Reader(r io.Reader) io.Reader { return &itemReader{r, i} }

// Finish counts the rest of the item as done.
func (i *Item) Finish() { i.add(i.remaining) }

func (i *Item) add(n int64) {
	n = min(n, i.remaining)
	i.remaining -= n
	i.meter.Add(n)
}

type itemReader struct {
	io.Reader
	item *Item
}

func (r *itemReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.item.add(int64(n))
	return n, err
}
