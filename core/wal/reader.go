package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Segment names one file of the log. The caller lists these for [NewReader]; "the list"
// and "listed" in this file refer to that list.
//
// A position in the log is an [LSN] (log sequence number): a byte offset counted across
// all segments. A segment is "started" once the writer has written its header.
type Segment struct {
	Name string
	// Start is the position of the segment's first record. It may be zero for the last
	// segment in the list, if the caller does not know whether that segment was started.
	Start LSN
}

// Record is one record of the log.
type Record struct {
	LSN     LSN
	Next    LSN    // LSN of the next record
	Payload []byte // valid until the next call on the Reader
}

// ReadOptions configure a [Reader].
type ReadOptions struct {
	// ID is the expected log ID. If zero, the ID of the first segment opened is used.
	ID ID
	// Durable is a position up to which the log is known to have been synced to disk, for
	// example from a checkpoint. A log that ends earlier is damaged.
	Durable LSN
	// Until, if non-zero, is the position at which reading stops. All records before it
	// must be durable. To read a log that is being written, use [Writer.Durable].
	Until LSN
}

// Reader reads records in order. It is not safe for concurrent use.
type Reader struct {
	open     Opener
	segments []Segment
	opts     ReadOptions

	current   int      // index into segments
	scan      *scanner // nil if no segment is open
	start     LSN      // where reading starts; 0 for the beginning of the log
	seekLSN   LSN      // the position passed to Seek, at which a record must exist; 0 without a Seek
	durable   LSN      // highest position known to be durable
	unstarted string   // name of the last listed segment, if that segment was never started
	id        ID       // identifies the log
	prev      *header  // header of the previous segment, if it was read
	pool      bufferPool
	tail      Tail
	err       error
}

// NewReader returns a reader for the segments, which are listed oldest first. Segments
// are opened on demand.
func NewReader(open Opener, segments []Segment, opts ReadOptions) (*Reader, error) {
	if len(segments) == 0 {
		return nil, errors.New("reading a log: no segment is listed")
	}
	for i, s := range segments {
		switch {
		case s.Start == 0 && i < len(segments)-1:
			return nil, fmt.Errorf("reading a log: start of segment %s is unknown", s.Name)
		case s.Start%Align != 0, i > 0 && s.Start != 0 && s.Start < segments[i-1].Start:
			return nil, fmt.Errorf("reading a log: segment %s has invalid start %s", s.Name, s.Start)
		}
	}
	return &Reader{open: open, segments: segments, opts: opts, id: opts.ID, durable: opts.Durable, pool: newBufferPool()}, nil
}

// Seek positions the reader at lsn without opening earlier segments. The caller asserts
// that a record exists at lsn. If none does, Next returns a *[DamageError] rather than
// io.EOF, unless lsn is exactly the position up to which the log is known to be durable
// (see [ReadOptions]) and the log ends there.
func (r *Reader) Seek(lsn LSN) error {
	if lsn%Align != 0 || lsn < r.segments[0].Start {
		return &DamageError{Segment: r.segments[0].Name, Offset: recordsOffset, LSN: lsn,
			Reason: "no record of the listed segments has this position"}
	}
	_ = r.closeSegment()
	r.err, r.tail, r.prev, r.unstarted = nil, Tail{}, nil, ""
	r.start, r.seekLSN = lsn, lsn
	// Select the last segment that is known to start at or before lsn.
	r.current = 0
	for r.current+1 < len(r.segments) && r.segments[r.current+1].Start != 0 && r.segments[r.current+1].Start <= lsn {
		r.current++
	}
	return nil
}

// Next returns the next record. At the end of the log it returns io.EOF, even if a crash
// left an incomplete record there; see [Reader.Tail]. After a *[DamageError] it keeps
// returning that error.
func (r *Reader) Next() (Record, error) {
	for r.err == nil {
		if r.scan == nil {
			r.err = r.openFirstSegment()
			continue
		}
		lsn := r.scan.lsn()
		if r.opts.Until != 0 && lsn >= r.opts.Until {
			r.err = io.EOF
			break
		}
		// Each record also says how far the log was durable when the record was written.
		payload, durable, ok, err := r.scan.next()
		if !ok {
			r.err = r.advance(lsn, err)
			continue
		}
		r.durable = max(r.durable, durable)
		return Record{LSN: lsn, Next: r.scan.lsn(), Payload: payload}, nil
	}
	_ = r.closeSegment() // the file was only read, so an error does not matter
	return Record{}, r.err
}

// Tail returns the end of the log. The second result is true only after Next has returned
// io.EOF at the real end, not at [ReadOptions.Until].
func (r *Reader) Tail() (Tail, bool) { return r.tail, r.tail.Segment != "" }

// Close closes the open segment. It is not needed after Next has returned an error.
func (r *Reader) Close() error {
	if r.err == nil {
		r.err = ErrClosed
	}
	return r.closeSegment()
}

func (r *Reader) closeSegment() error {
	if r.scan == nil {
		return nil
	}
	scan := r.scan
	r.scan = nil
	return scan.close()
}

// Inspect reads a segment's start position from its header. The start is zero if the
// segment was never started. Use it to rebuild a segment list from a directory.
func Inspect(open Opener, name string) (Segment, error) {
	h, err := ReadSegmentInfo(open, name)
	if err != nil {
		return Segment{}, fmt.Errorf("inspecting log segment %s: %w", name, err)
	}
	return Segment{Name: name, Start: h.Start}, nil
}

// openFirstSegment opens the segment in which reading starts.
func (r *Reader) openFirstSegment() error {
	if r.startsInLastSegment() {
		r.current++
	}
	s := r.segments[r.current]
	src, h, size, err := r.openSegment(r.current)
	if err != nil {
		return newOpenError(s.Name, s.Start, err)
	}
	if r.id == (ID{}) {
		r.id = h.ID
	}
	lsn := r.start
	if lsn == 0 {
		lsn = h.Start
	}
	r.startScan(src, h, size, lsn)
	return r.checkSegment(r.current, &h, lsn)
}

// startsInLastSegment reports whether the position passed to Seek lies in the last
// segment, for the case that the list does not give that segment's start. Seek has then
// selected the segment before it, and only the header of the last segment can tell.
func (r *Reader) startsInLastSegment() bool {
	last := len(r.segments) - 1
	if r.start == 0 || r.current != last-1 || r.segments[last].Start != 0 {
		return false
	}
	s, err := Inspect(r.open, r.segments[last].Name)
	return err == nil && s.Start != 0 && s.Start <= r.start
}

// advance is called when the current segment has no valid record at lsn. It opens the
// next segment, or returns io.EOF at the end of the log, or returns a *DamageError.
// readErr is the I/O error, if any, that stopped reading at lsn.
func (r *Reader) advance(lsn LSN, readErr error) error {
	damage := DamageError{Segment: r.segments[r.current].Name, Offset: r.scan.offset(), LSN: lsn}
	if readErr != nil {
		damage.Reason, damage.Err = "it can't be read", readErr
		return &damage
	}
	if r.current == len(r.segments)-1 {
		return r.classifyEnd(damage)
	}
	next := r.segments[r.current+1]
	if next.Start > lsn {
		damage.Reason = fmt.Sprintf("no valid record, and the next segment, %s, begins at %s", next.Name, next.Start)
		return &damage
	}
	src, h, size, err := r.openSegment(r.current + 1)
	if next.Start == 0 && neverStarted(err) {
		r.unstarted = next.Name
		return r.classifyEnd(damage)
	}
	if err != nil {
		return newOpenError(next.Name, lsn, err)
	}
	prev := r.scan.head
	if err := r.closeSegment(); err != nil {
		return newOpenError(damage.Segment, lsn, err)
	}
	r.prev = &prev
	r.startScan(src, h, size, lsn)
	// The list may not have given the start, so check for a gap again with the header. A
	// header of another log is reported by checkSegment.
	if h.Start > lsn && h.ID == r.id {
		damage.Reason = fmt.Sprintf("no valid record, and the next segment, %s, begins at %s", next.Name, h.Start)
		return &damage
	}
	r.current++
	return r.checkSegment(r.current, &h, lsn)
}

// neverStarted reports whether err means that the segment's header was never completely
// written.
func neverStarted(err error) bool {
	return errors.Is(err, errBlankHeader) || errors.Is(err, errTornHeader) || errors.Is(err, fs.ErrNotExist)
}

// openSegment opens the i-th segment and returns its header and file size.
func (r *Reader) openSegment(i int) (Source, header, int64, error) {
	src, err := r.open(r.segments[i].Name)
	if err != nil {
		return nil, header{}, 0, err
	}
	h, size, err := readHeader(src)
	if err != nil {
		return nil, header{}, 0, errors.Join(err, src.Close())
	}
	return src, h, size, nil
}

// startScan starts reading an open segment at lsn. The records of all earlier segments
// are durable, because the writer syncs them before it starts a segment.
func (r *Reader) startScan(src Source, h header, size int64, lsn LSN) {
	r.durable = max(r.durable, h.Start)
	r.scan = newScanner(src, h, size, h.offset(lsn), r.pool)
}

// checkSegment verifies that header h belongs to the i-th listed segment, that this
// segment follows the previous one, and that reading can begin in it at lsn. It also
// makes the scanner stop where the next segment starts.
func (r *Reader) checkSegment(i int, h *header, lsn LSN) error {
	listedStart := r.segments[i].Start
	damage := DamageError{Segment: r.segments[i].Name, LSN: lsn}
	switch {
	case h.ID != r.id:
		damage.Reason = fmt.Sprintf("it belongs to log %s, not to %s", h.ID, r.id)
	case listedStart != 0 && h.Start != listedStart:
		damage.Reason = fmt.Sprintf("it begins at %s; the list says %s", h.Start, listedStart)
	// Consecutive headers have consecutive sequence numbers, and each repeats the
	// checksum of the one before it.
	case r.prev != nil && (h.Sequence != r.prev.Sequence+1 || h.PrevSum != r.prev.Sum):
		damage.Reason = "it does not follow the segment before it"
	case lsn < h.Start:
		damage.Reason = fmt.Sprintf("it begins at %s", h.Start)
	case r.prev != nil && lsn > h.Start:
		damage.Reason = fmt.Sprintf("it begins at %s, within the segment before it", h.Start)
	default:
		if i+1 < len(r.segments) && r.segments[i+1].Start != 0 {
			r.scan.limit = min(r.scan.limit, h.offset(r.segments[i+1].Start))
		}
		return nil
	}
	return &damage
}

// newOpenError returns the DamageError for a segment that cannot be opened or has no
// valid header.
func newOpenError(name string, lsn LSN, err error) error {
	d := &DamageError{Segment: name, LSN: lsn, Reason: "it can't be read", Err: err}
	var short *shortFileError
	switch {
	case errors.Is(err, fs.ErrNotExist):
		d.Reason = "it is missing"
	case errors.As(err, &short):
		d.Reason, d.Offset = "it is too short", short.size
	}
	return d
}

// Source is a readable segment, such as a file or an archived copy.
type Source interface {
	io.ReaderAt
	io.Closer
	// Size returns the length in bytes.
	Size() (int64, error)
}

// Opener opens a segment by name. The error wraps fs.ErrNotExist if the segment is
// missing.
type Opener func(name string) (Source, error)

// FileOpener returns an Opener for the files in d.
func FileOpener(d fsys.FS) Opener {
	return func(name string) (Source, error) { return d.Open(name) }
}

// zeros is a shared source of zero bytes. It must not be modified.
var zeros = make([]byte, 1<<20)

// readPadded fills b from an offset, with zeros past the end of the file.
func readPadded(f io.ReaderAt, b []byte, off int64) error {
	n, err := f.ReadAt(b, off)
	clear(b[n:])
	if errors.Is(err, io.EOF) || n == len(b) {
		return nil
	}
	return err
}
