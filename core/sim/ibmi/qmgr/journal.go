package qmgr

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/wal"
)

// journalWriter connects the engine (the platform-independent queue manager) to an IBM i
// journal. Each of the engine's log segments is a receiver of the journal, and each log
// record is a journal entry. Entries are written to the attached receiver; a receiver
// change, made by the system or by the command CHGJRN, attaches the next one.
//
// journalWriter supplies the engine with receivers, and lets the system count entries and
// request receiver changes.
type journalWriter struct {
	sys     *os400.System
	journal os400.ID
	log     *os400.Log

	// recordsAtAttach is the engine's record count when writing to the attached receiver
	// began, so the receiver holds the engine's current count minus recordsAtAttach
	// entries. It is negative if the receiver already had entries when the journal was
	// opened.
	recordsAtAttach atomic.Int64
	engine          atomic.Pointer[engine.Engine] // nil until the engine has started
	initialFile     string                        // file of the receiver that was attached when the journal was opened
	manualChange    bool                          // the change in progress is a CHGJRN; guarded by the engine's lock
	checkpointDue   atomic.Bool                   // the system changed receivers, so a checkpoint is due
}

var (
	_ engine.Platform = (*journalWriter)(nil)
	_ os400.Writer    = (*journalWriter)(nil)
)

// openJournal registers the queue manager as the journal's writer, and counts the entries
// that the attached receiver already has.
func (m *Manager) openJournal() (*journalWriter, error) {
	writer := &journalWriter{sys: m.sys, journal: m.Journal()}
	attached, entries, err := writer.attachedReceiver()
	if err != nil {
		return nil, fmt.Errorf("opening journal %s: %w", writer.journal, err)
	}
	if writer.log, err = m.sys.OpenJournal(writer.journal, writer); err != nil {
		return nil, fmt.Errorf("opening journal %s: %w", writer.journal, err)
	}
	j, err := m.sys.Journal(writer.journal)
	if err != nil {
		return nil, errors.Join(err, writer.log.Close(entries))
	}
	if j.Attached != attached {
		// A crash occurred after writing to the next receiver began but before that
		// receiver was attached. OpenJournal has now attached it, so count its entries.
		// An unreadable receiver counts as empty.
		entries, _ = m.sys.CountEntries(j.Attached)
	}
	writer.initialFile = m.sys.FileOf(j.Attached)
	writer.recordsAtAttach.Store(-int64(entries))
	return writer, nil
}

// attachedReceiver returns the attached receiver and its entry count, which is accurate
// only while the journal has no writer.
func (w *journalWriter) attachedReceiver() (os400.ID, uint64, error) {
	j, err := w.sys.Journal(w.journal)
	if err != nil {
		return os400.ID{}, 0, err
	}
	r, err := w.sys.Receiver(j.Attached)
	return r.ID, r.Entries(), err
}

// Now returns the system time.
func (w *journalWriter) Now() time.Time { return w.sys.Now() }

// Segments lists the receivers that can be read.
func (w *journalWriter) Segments() []wal.Segment { return w.log.Segments() }

// Open opens a receiver.
func (w *journalWriter) Open(name string) (wal.Source, error) { return w.log.Open(name) }

// NextSegment attaches a new receiver. If the system has stopped changing receivers
// because the next name is taken (message CPI70E3), the log stays in the current
// receiver, which grows without limit.
func (w *journalWriter) NextSegment(ctx context.Context) (wal.Layout, error) {
	w.manualChange = ctx.Value(manualChangeKey{}) != nil
	layout, err := w.log.NextSegment(ctx)
	if errors.Is(err, os400.ErrSuspended) {
		err = fmt.Errorf("%w: %w", engine.ErrNoNextSegment, err)
	}
	return layout, err
}

// SegmentStarted is called by the engine when it begins to write to a receiver. It
// records the log position at which the receiver starts; records is the engine's record
// count at that moment. After an automatic receiver change, a checkpoint becomes due.
func (w *journalWriter) SegmentStarted(s wal.Segment, records uint64) error {
	if err := w.log.RecordStart(s, records); err != nil {
		return err
	}
	if s.Name == w.initialFile && records == 0 {
		// This is not a receiver change. The receiver was already in use, but a crash
		// lost its recorded start position. openJournal has counted its entries.
		return nil
	}
	w.recordsAtAttach.Store(int64(records))
	if !w.manualChange {
		w.checkpointDue.Store(true)
	}
	return nil
}

// CheckpointCompleted does nothing, because [Manager.publish] gets the recovery points
// from the engine when it reports them.
func (w *journalWriter) CheckpointCompleted(engine.RecoveryPoints) {}

// ImageRecorded does nothing, for the same reason as CheckpointCompleted.
func (w *journalWriter) ImageRecorded(engine.Ref, engine.RecoveryPoints) {}

// manualChangeKey is the context key that marks a receiver change requested by CHGJRN.
type manualChangeKey struct{}

// Change switches to the next receiver for CHGJRN.
func (w *journalWriter) Change(ctx context.Context) error {
	e := w.engine.Load()
	if e == nil {
		return fmt.Errorf("changing receivers: %w", ErrNotRunning)
	}
	return e.Rotate(context.WithValue(ctx, manualChangeKey{}, true))
}

// Entries returns the number of entries in the attached receiver. It must not be called
// with the engine locked.
func (w *journalWriter) Entries() uint64 {
	// Retry if a receiver change happens between reading the two counters.
	for {
		atAttach, e := w.recordsAtAttach.Load(), w.engine.Load()
		if e == nil {
			return uint64(max(0, -atAttach))
		}
		_, written := e.RecordCounts()
		records := int64(written)
		if atAttach == w.recordsAtAttach.Load() && records >= atAttach {
			return uint64(records - atAttach)
		}
	}
}

// checkWritable returns an error if the journal has used up the sequence numbers for its
// entries. A newly attached receiver may restart the numbering, so the check is skipped
// while the newest receiver is still empty (its Start is 0).
func (w *journalWriter) checkWritable() error {
	segments := w.log.Segments()
	if n := len(segments); n > 0 && segments[n-1].Start == 0 {
		return nil
	}
	return w.log.CheckSequence()
}

// close releases the journal after a clean end.
func (w *journalWriter) close() error { return w.log.Close(w.Entries()) }

// closeAfterCrash releases the journal after a crash. Records that were not forced to
// disk are lost, so it counts the entries in the receiver's file instead of relying on
// the engine's count.
func (w *journalWriter) closeAfterCrash() error {
	n := w.Entries()
	if j, err := w.sys.Journal(w.journal); err == nil {
		if counted, err := w.sys.CountEntries(j.Attached); err == nil {
			n = counted
		}
	}
	return w.log.Close(n)
}
