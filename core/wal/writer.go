package wal

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Options configure a [Writer].
type Options struct {
	// Buffer is the number of record bytes that are kept in memory. When the buffer is
	// full, it is written to the file without a sync. The default is 1 MiB.
	Buffer int
	// NoSync skips syncing records. A system crash, but not a process crash, may then
	// lose acknowledged records or leave the log damaged.
	NoSync bool
}

const defaultBuffer = 1 << 20

// Writer appends to a log. A log must have only one Writer, which is safe for concurrent
// use.
//
// After a failed write or sync, all pending and later calls return an error that wraps
// [ErrFailed] and the cause. A failed fsync may drop the data and mark the file clean, so
// a retry could acknowledge lost records.
type Writer struct {
	disk fsys.FS
	opts Options

	// token grants the right to write to the segment file. It holds one value while no
	// goroutine is writing. The goroutine that receives the value writes the records of
	// all goroutines and then puts the value back.
	token chan struct{}

	mu sync.Mutex
	// the segment being written
	seg      *segment
	buf      []byte // records not yet passed to a write
	spare    []byte // buffer of the previous write, for reuse
	bufStart LSN    // position of the first record in buf
	durable  LSN    // all records before this position are durable
	// why the writer has stopped; nil while it is usable
	err error

	// A goroutine in Force waits on currentSync if the running sync includes its record,
	// and otherwise on nextSync.
	currentSync    chan struct{} // closed when the running sync completes; nil if there is none
	currentSyncEnd LSN           // the running sync covers the records before this position
	nextSync       chan struct{} // closed when the next sync completes
	waiting        atomic.Int32  // number of goroutines in Force

	counts Counts
}

// Counts are the statistics of a [Writer].
type Counts struct {
	Records uint64 // records appended
	Bytes   uint64 // log space used by the records
	Writes  uint64 // write calls for records
	Syncs   uint64 // syncs of records
}

// Create creates a log and its first segment. start is the LSN of the first record: a
// multiple of [Align], or zero for [First].
func Create(d fsys.FS, l Layout, id ID, start LSN, opts Options) (*Writer, error) {
	if start == 0 {
		start = First
	}
	if start%Align != 0 {
		return nil, fmt.Errorf("log start %s is not a multiple of %d", start, Align)
	}
	f, err := openPrepared(d, l)
	if err != nil {
		return nil, err
	}
	s, err := startSegment(f, l, id, start, nil)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return newWriter(d, s, start, opts), nil
}

func newWriter(d fsys.FS, s *segment, end LSN, opts Options) *Writer {
	if opts.Buffer <= 0 {
		opts.Buffer = defaultBuffer
	}
	w := &Writer{
		disk: d, opts: opts, seg: s, bufStart: end, durable: end,
		token: make(chan struct{}, 1), nextSync: make(chan struct{}),
	}
	w.token <- struct{}{}
	return w
}

// Append copies a record into the log and returns its LSN. It waits for the disk only if
// the buffer is full.
//
// The writer remains usable after [ErrFull], [ErrTooLong] and a syscall.ENOSPC from
// extending the segment.
func (w *Writer) Append(payload []byte) (LSN, error) { return w.AppendPadded(payload, 0) }

// AppendPadded is like Append but pads the payload with zeros so that the record uses at
// least minSize bytes, rounded up to [Align]. Readers see the padding as part
// of the payload.
func (w *Writer) AppendPadded(payload []byte, minSize int) (LSN, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for {
		if w.err != nil {
			return 0, w.err
		}
		paddedLen := max(len(payload), paddedPayloadLen(w.seg.head.offset(w.end()), minSize))
		size, err := w.seg.reserve(w.end(), paddedLen)
		if err != nil {
			return 0, err
		}
		if len(w.buf) == 0 || int64(len(w.buf))+size <= int64(w.opts.Buffer) {
			return w.add(payload, paddedLen, int(size)), nil
		}
		w.writeBuffer()
	}
}

// add buffers a record whose payload is padded to paddedLen bytes. size is the size of
// the whole record.
func (w *Writer) add(payload []byte, paddedLen, size int) LSN {
	lsn := w.end()
	buffered := len(w.buf)
	w.buf = grow(w.buf, size)
	putPayload(w.buf[buffered:], payload, paddedLen)
	w.counts.Records++
	w.counts.Bytes += uint64(size)
	return lsn
}

// grow extends b by n bytes without clearing them.
func grow(b []byte, n int) []byte {
	if len(b)+n <= cap(b) {
		return b[:len(b)+n]
	}
	larger := make([]byte, len(b)+n, max(2*cap(b), len(b)+n))
	copy(larger, b)
	return larger
}

// writeBuffer writes the buffer without syncing. The caller holds w.mu, which writeBuffer
// releases while it works.
func (w *Writer) writeBuffer() {
	w.mu.Unlock()
	<-w.token
	const force = false
	w.flush(force)
	w.token <- struct{}{}
	w.mu.Lock()
}

func (w *Writer) end() LSN { return w.bufStart + LSN(len(w.buf)) }

// End returns the LSN of the next record.
func (w *Writer) End() LSN {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.end()
}

// Durable returns the position before which all records survive a crash. With
// [Options.NoSync] they have only been passed to the operating system.
func (w *Writer) Durable() LSN {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.durable
}

// Err returns the error that stopped the writer, or nil.
func (w *Writer) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Current returns the segment being written and the number of record bytes in it.
func (w *Writer) Current() (s Segment, used int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return Segment{Name: w.seg.name, Start: w.seg.head.Start}, int64(w.end() - w.seg.head.Start)
}

// Counts returns the writer's statistics.
func (w *Writer) Counts() Counts {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.counts
}

// Commit appends a record and waits until it is durable.
func (w *Writer) Commit(ctx context.Context, payload []byte) (LSN, error) {
	lsn, err := w.Append(payload)
	if err != nil {
		return 0, err
	}
	return lsn, w.Force(ctx, lsn)
}

// Force waits until the record at an LSN and all earlier records are durable. Concurrent
// calls share a sync. If the context is canceled first, the record may or may not become
// durable.
func (w *Writer) Force(ctx context.Context, lsn LSN) error {
	w.waiting.Add(1)
	defer w.waiting.Add(-1)
	for {
		wait, token, err := w.waitChannels(lsn)
		if err != nil || wait == nil {
			return err
		}
		// If no other goroutine is writing, the token is available at once and this
		// goroutine does the sync itself.
		select {
		case <-wait:
		case <-token:
			w.forceAsLeader(lsn)
		case <-ctx.Done():
			return fmt.Errorf("forcing the log up to %s: %w", lsn, context.Cause(ctx))
		}
	}
}

// waitChannels returns the channels that Force must wait on. If the record at lsn is
// durable, both are nil. If the running sync includes the record, wait is that sync's
// channel. Otherwise wait is the channel of the next sync, and token lets the caller
// perform that sync itself.
func (w *Writer) waitChannels(lsn LSN) (wait, token <-chan struct{}, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case lsn < w.durable:
		return nil, nil, nil
	case w.err != nil:
		return nil, nil, w.err
	case lsn >= w.end():
		return nil, nil, fmt.Errorf("forcing the log up to %s: it ends at %s", lsn, w.end())
	case w.currentSync != nil && lsn < w.currentSyncEnd:
		return w.currentSync, nil, nil
	default:
		return w.nextSync, w.token, nil
	}
}

// forceAsLeader writes and syncs on behalf of all goroutines in Force, unless the record
// at lsn has become durable in the meantime. The caller holds the token, which
// forceAsLeader releases.
func (w *Writer) forceAsLeader(lsn LSN) {
	// Yield, so that the goroutines woken by the last sync can append their next records
	// in time for this sync. Without other waiters, yielding would only add latency.
	if w.waiting.Load() > 1 {
		runtime.Gosched()
	}
	if lsn >= w.Durable() {
		const force = true
		w.flush(force)
	}
	w.token <- struct{}{}
}

// flush writes the buffered records and, if force is set, syncs them. The caller holds
// the token but not w.mu. The I/O runs without w.mu, so that other goroutines can append.
func (w *Writer) flush(force bool) {
	w.mu.Lock()
	if w.err != nil {
		w.mu.Unlock()
		return
	}
	b := w.takeBatch(force)
	w.mu.Unlock()
	err := b.write()
	w.mu.Lock()
	w.finishBatch(&b, err)
	w.mu.Unlock()
}

// takeBatch turns the buffered records into a batch and empties the buffer. If force is
// set, the next sync becomes the running sync. The caller holds the token and w.mu.
func (w *Writer) takeBatch(force bool) batch {
	b := batch{seg: w.seg, start: w.bufStart, records: w.buf, durable: w.durable, force: force && !w.opts.NoSync}
	if w.opts.NoSync {
		// unknown: without syncs, the records must not claim that anything is durable
		b.durable = 0
	}
	w.bufStart, w.buf, w.spare = w.end(), w.spare[:0], nil
	if force {
		w.currentSync, w.currentSyncEnd, w.nextSync = w.nextSync, w.bufStart, make(chan struct{})
	}
	if len(b.records) > 0 {
		w.counts.Writes++
	}
	if b.force {
		w.counts.Syncs++
	}
	return b
}

// finishBatch records the result of writing a batch and wakes its waiters.
func (w *Writer) finishBatch(b *batch, err error) {
	// Reuse the buffer, unless a long record has made it much larger than configured.
	if cap(b.records) <= 2*w.opts.Buffer {
		w.spare = b.records[:0]
	}
	if err != nil {
		w.fail(err)
	}
	if w.currentSync != nil {
		if err == nil {
			w.durable = b.end()
		}
		close(w.currentSync)
		w.currentSync = nil
	}
}

// fail makes all later calls return ErrFailed.
func (w *Writer) fail(err error) {
	if w.err == nil {
		w.err = fmt.Errorf("%w: %w", ErrFailed, err)
	}
	w.abortNextSync()
}

// abortNextSync wakes the goroutines waiting for the next sync, which will not happen.
func (w *Writer) abortNextSync() {
	close(w.nextSync)
	w.nextSync = make(chan struct{})
}

// Rotate forces all records to disk and starts the segment described by l, preparing its
// file if [Prepare] was not called. Appends block while Rotate switches segments.
//
// After an error other than [ErrFailed], the old segment is still current. The caller
// must add the new segment to its list of segments before calling Rotate; see the package
// comment.
func (w *Writer) Rotate(ctx context.Context, l Layout) error {
	f, err := openPrepared(w.disk, l)
	if err != nil {
		return err
	}
	if err := w.lockWithToken(ctx); err != nil {
		return errors.Join(fmt.Errorf("starting segment %s: %w", l.Name, err), f.Close())
	}
	defer w.unlockWithToken()
	if w.err == nil {
		w.forceAll()
	}
	if w.err != nil {
		return errors.Join(w.err, f.Close())
	}
	next, err := startSegment(f, l, w.seg.head.ID, w.bufStart, &w.seg.head)
	if err != nil {
		// The header may still reach the disk. Further records in the old segment would
		// then have the same LSNs as the new segment.
		w.fail(err)
		return errors.Join(w.err, f.Close())
	}
	// The old segment is durable and the new one has started, so a close error does not
	// matter.
	_ = w.seg.file.Close()
	w.seg = next
	return nil
}

// Close forces all records to disk and closes the writer.
func (w *Writer) Close() error {
	<-w.token
	w.mu.Lock()
	defer w.unlockWithToken()
	if errors.Is(w.err, ErrClosed) {
		return nil
	}
	if w.err == nil {
		w.forceAll()
	}
	writeErr := w.err
	return errors.Join(writeErr, w.closeFile())
}

// Abandon closes the writer and discards buffered records, as a process crash would.
func (w *Writer) Abandon() error {
	<-w.token
	w.mu.Lock()
	defer w.unlockWithToken()
	if errors.Is(w.err, ErrClosed) {
		return nil
	}
	return w.closeFile()
}

// closeFile marks the writer as closed and closes the segment file. The caller holds the
// token and the lock.
func (w *Writer) closeFile() error {
	w.err = ErrClosed
	w.abortNextSync()
	return w.seg.file.Close()
}

// forceAll writes and syncs all records. The caller holds the token and w.mu.
func (w *Writer) forceAll() {
	if w.end() > w.durable {
		const force = true
		b := w.takeBatch(force)
		w.finishBatch(&b, b.write())
	}
}

// lockWithToken acquires the token and the lock.
func (w *Writer) lockWithToken(ctx context.Context) error {
	select {
	case <-w.token:
		w.mu.Lock()
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (w *Writer) unlockWithToken() {
	w.mu.Unlock()
	w.token <- struct{}{}
}
