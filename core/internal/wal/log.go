package wal

import (
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Files names the segments of a log.
type Files interface {
	// SegmentFile returns the file of the segment with the given number, whether or not the
	// file exists.
	SegmentFile(number uint64) string
	// NextSegment chooses the file and the capacity ([Header.Size]) of a new segment, or
	// refuses, for example because the disk is full. The log then creates or overwrites the
	// file. After a failure or a crash the same number may be requested again, and the file
	// may then exist, empty or with that number in its header.
	NextSegment(number uint64) (name string, size int64, err error)
}

// CloseObserver may be implemented by a [Files] to learn when [Log.Rotate] closes a segment.
type CloseObserver interface {
	// SegmentClosed is called after the last write to a segment.
	SegmentClosed(number uint64)
}

// Position locates a record.
type Position struct {
	Segment uint64 // number of the segment in which it begins
	LSN     LSN
}

// SegmentError reports a segment that is missing ([io/fs.ErrNotExist]) or damaged
// ([ErrDamaged]).
type SegmentError struct {
	Position // where reading failed
	Name     string
	Err      error
}

func (e *SegmentError) Error() string { return fmt.Sprintf("log segment %s: %v", e.Name, e.Err) }

// Unwrap returns the cause.
func (e *SegmentError) Unwrap() error { return e.Err }

// Log appends records to a chain of segments.
type Log struct {
	disk   fsys.FS
	files  Files
	writer *Writer
}

// firstLSN is where a log begins. The zero LSN therefore means "none".
const firstLSN = HeaderSize

// CreateLog creates a log with one empty segment.
func CreateLog(d fsys.FS, files Files, id ID) (*Log, error) {
	name, size, err := files.NextSegment(0)
	if err != nil {
		return nil, err
	}
	w, err := Create(d, name, Header{ID: id, Start: firstLSN, Size: size})
	if err != nil {
		return nil, err
	}
	return &Log{disk: d, files: files, writer: w}, nil
}

// OpenLog continues a log at its end, which it finds by following the headers from the
// segment with the given number. Errors are of type *[SegmentError].
func OpenLog(d fsys.FS, files Files, id ID, number uint64) (*Log, error) {
	for ; ; number++ {
		name := files.SegmentFile(number)
		h, err := ReadHeader(d, name)
		if err == nil && (h.ID != id || h.Number != number) {
			err = fmt.Errorf("%w: the file holds another segment", ErrDamaged)
		}
		if err == nil && h.Closed {
			continue
		}
		if err == nil {
			err = checkLast(d, files.SegmentFile(number+1), h)
		}
		var w *Writer
		if err == nil {
			w, err = Open(d, name)
		}
		if err != nil {
			return nil, &SegmentError{Position{Segment: number}, name, err}
		}
		return &Log{disk: d, files: files, writer: w}, nil
	}
}

// checkLast fails if the segment after the one that seems to be the last has records. An
// older copy has then replaced the segment.
func checkLast(d fsys.FS, nextName string, last Header) error {
	if next, _ := ReadHeader(d, nextName); next.ID == last.ID && next.Number == last.Number+1 && next.Used() > 0 {
		return fmt.Errorf("%w: it is an incomplete copy, because the log continues in %s; restore a complete copy, "+
			"or move the later files away to discard their records", ErrDamaged, nextName)
	}
	return nil
}

// Current describes the current segment, including records that are not forced yet.
func (l *Log) Current() Header { return l.writer.Header }

// Append adds a record, padded to at least size bytes, and returns its position. If it
// fails after some fragments, readers ignore those.
func (l *Log) Append(data []byte, size int64) (Position, error) {
	var at Position
	for first := true; ; first = false {
		size = storedSize(len(data), size)
		if h := &l.writer.Header; h.Size > 0 && h.Size-h.Used() <= Overhead {
			if err := l.Rotate(); err != nil {
				return Position{}, err
			}
		}
		w := l.writer
		if first {
			at = Position{w.Number, w.End}
		}
		room := w.Size - w.Used()
		if w.Size == 0 || size <= room {
			return at, w.Append(Fragment{Data: data, First: first, Last: true}, size)
		}
		n := min(len(data), int(room-Overhead))
		if err := w.Append(Fragment{Data: data[:n], First: first}, room); err != nil {
			return Position{}, err
		}
		data = data[n:]
		size -= room
	}
}

// Rotate closes the current segment and starts the next one. The next segment exists
// before the current one says so, because otherwise a crash would look like a lost file.
func (l *Log) Rotate() error {
	current := l.writer
	if err := current.Force(); err != nil {
		return err
	}
	name, size, err := l.files.NextSegment(current.Number + 1)
	if err != nil {
		return err
	}
	next, err := Create(l.disk, name, Header{ID: current.ID, Number: current.Number + 1, Start: current.End, Size: size})
	if err != nil {
		return err
	}
	current.Closed = true
	if err := current.Close(); err != nil {
		next.Abandon()
		return err
	}
	l.writer = next
	if observer, ok := l.files.(CloseObserver); ok {
		observer.SegmentClosed(current.Number)
	}
	return nil
}

// Force makes all records durable.
func (l *Log) Force() error { return l.writer.Force() }

// Abandon closes the log as a crash would: records that were not forced are lost.
func (l *Log) Abandon() { l.writer.Abandon() }

// Record is a record that was read from a log.
type Record struct {
	Position
	End  LSN    // the position after the record
	Data []byte // valid until the next record is read
}

// Records iterates over the forced records from a position to the end of the log. from may
// also be the start of a segment. Errors are of type *[SegmentError] and end the iteration.
func Records(d fsys.FS, files Files, id ID, from Position) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		s := scan{disk: d, id: id, at: from, yield: yield}
		for ; ; s.at.Segment++ {
			name := files.SegmentFile(s.at.Segment)
			more, err := s.readSegment(name)
			if err != nil {
				yield(Record{}, &SegmentError{s.at, name, err})
			}
			if !more {
				return
			}
		}
	}
}

// scan is the state of [Records].
type scan struct {
	disk   fsys.FS
	id     ID
	at     Position // of the next fragment
	record Record   // being assembled; its LSN is 0 until a first fragment is read
	yield  func(Record, error) bool
}

// readSegment yields the records that end in a segment, and reports whether to go on.
func (s *scan) readSegment(name string) (more bool, _ error) {
	f, err := s.disk.Open(name)
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }() // read-only
	r, err := NewReader(f, s.id, s.at.LSN)
	if err != nil {
		return false, err
	}
	if r.Number != s.at.Segment {
		return false, fmt.Errorf("%w: the file holds another segment", ErrDamaged)
	}
	for {
		fragment, err := r.Next()
		if errors.Is(err, io.EOF) {
			return r.Closed, nil
		}
		if err != nil {
			return false, err
		}
		if fragment.First {
			s.record = Record{Position: s.at, Data: s.record.Data[:0]}
		}
		s.at.LSN = r.Position
		s.record.End = r.Position
		s.record.Data = append(s.record.Data, fragment.Data...)
		if fragment.Last && s.record.LSN != 0 && !s.yield(s.record, nil) {
			return false, nil
		}
	}
}
