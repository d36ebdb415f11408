// Package wal implements the log files of all simulated queue managers. It knows nothing
// about MQ.
//
// A log is a chain of files, called segments. A position in the log is an [LSN]. A record
// is stored as one or more fragments, so that it can span segments. To force the log is to
// write and sync it.
//
// A segment begins with a [Header] that says where its fragments start and end. A force
// syncs the fragments first and the header second. Whatever follows the end was therefore
// never forced and is ignored, and a fragment before the end that fails its checksum is
// damage. The header lies in one sector, which a disk writes completely or not at all.
//
// [Writer] and [Reader] work on one segment. [Log] and [Records] work on the chain. None
// of them is safe for concurrent use.
package wal

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/mqhk/mqhk/internal/fsys"
)

// LSN is a log sequence number: a position in bytes, counted across all segments and
// excluding their headers.
type LSN uint64

// ID distinguishes a log from all others.
type ID [16]byte

const (
	// HeaderSize is the number of bytes in a segment before its first fragment.
	HeaderSize = 8192
	// Align divides the size of every fragment.
	Align = 16
	// Overhead is the number of bytes that a fragment needs in addition to its data.
	Overhead = 16

	magic      = "mqhk wal"
	bufferSize = 256 << 10
)

// ErrDamaged means that a segment is corrupt, too short, or not the expected one.
var ErrDamaged = errors.New("the log segment is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Header describes a segment. It is stored after the magic string, little-endian, and is
// followed by a CRC-32C.
type Header struct {
	ID         ID
	Number     uint64 // the segment's place in the chain, from 0
	Start, End LSN    // the segment holds the bytes from Start up to, but excluding, End
	Size       int64  // capacity in bytes, a multiple of Align; 0 if the file grows
	Records    uint64 // number of records that end in the segment
	Closed     bool   // the log continues in the next segment
}

// Used returns the number of bytes in the segment's fragments.
func (h Header) Used() int64 { return int64(h.End - h.Start) }

func (h Header) encode() []byte {
	b, _ := binary.Append([]byte(magic), binary.LittleEndian, h) // cannot fail: the type has a fixed size
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeHeader reads the header from the content of a segment.
func decodeHeader(segment io.ReaderAt) (Header, error) {
	var h Header
	b := make([]byte, len(magic)+binary.Size(h)+crc32.Size)
	if _, err := segment.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return h, err
	}
	if _, err := binary.Decode(b[len(magic):], binary.LittleEndian, &h); err != nil || !slices.Equal(b, h.encode()) {
		return Header{}, fmt.Errorf("%w: invalid header", ErrDamaged)
	}
	return h, nil
}

// ReadHeader reads the header of the named segment.
func ReadHeader(d fsys.FS, name string) (Header, error) {
	f, err := d.Open(name)
	if err != nil {
		return Header{}, err
	}
	h, err := decodeHeader(f)
	return h, errors.Join(err, f.Close())
}

// Fragment is a record, or a part of one. It is stored as four little-endian 32-bit
// numbers (checksum, stored size, length of the data, flags), the data and zero padding.
// The checksum is seeded with the fragment's position.
type Fragment struct {
	Data        []byte
	First, Last bool // it begins or ends its record
}

const (
	firstFlag = 1 << iota
	lastFlag
)

// Writer appends to one segment.
type Writer struct {
	Header
	file   fsys.File
	buffer []byte // fragments that are not written yet; they end at End
	forced Header // the header in the file
	err    error  // the first failure, after which nothing more is written
}

// Create makes the named file an empty segment that starts at h.Start. It overwrites an
// existing file.
func Create(d fsys.FS, name string, h Header) (*Writer, error) {
	f, err := d.Create(name)
	if errors.Is(err, fs.ErrExist) {
		f, err = d.OpenWrite(name)
	}
	if err != nil {
		return nil, err
	}
	h.End = h.Start
	_, err = f.WriteAt(h.encode(), 0)
	// The first truncation erases earlier content.
	if err := errors.Join(err, f.Truncate(HeaderSize), f.Truncate(HeaderSize+h.Size), f.Sync(), d.SyncDir(path.Dir(name))); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &Writer{Header: h, forced: h, file: f}, nil
}

// Open continues a segment at its end.
func Open(d fsys.FS, name string) (*Writer, error) {
	f, err := d.OpenWrite(name)
	if err != nil {
		return nil, err
	}
	h, err := decodeHeader(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &Writer{Header: h, forced: h, file: f}, nil
}

// Append adds a fragment, padded to at least size bytes. The caller ensures that it fits.
func (w *Writer) Append(f Fragment, size int64) error {
	if w.err != nil {
		return w.err
	}
	size = storedSize(len(f.Data), size)
	var flags uint32
	if f.First {
		flags |= firstFlag
	}
	if f.Last {
		flags |= lastFlag
		w.Records++
	}
	w.buffer = append(w.buffer, make([]byte, size)...)
	b := w.buffer[len(w.buffer)-int(size):]
	binary.LittleEndian.PutUint32(b[4:], uint32(size))
	binary.LittleEndian.PutUint32(b[8:], uint32(len(f.Data)))
	binary.LittleEndian.PutUint32(b[12:], flags)
	copy(b[Overhead:], f.Data)
	binary.LittleEndian.PutUint32(b, crc32.Update(uint32(w.End), castagnoli, b[4:]))
	w.End += LSN(size)
	if len(w.buffer) >= bufferSize {
		w.flush()
	}
	return w.err
}

// storedSize returns the size of a fragment with n bytes of data that is padded to at
// least size bytes.
func storedSize(n int, size int64) int64 {
	return (max(size, int64(n)+Overhead) + Align - 1) / Align * Align
}

func (w *Writer) flush() {
	if w.err == nil && len(w.buffer) > 0 {
		_, w.err = w.file.WriteAt(w.buffer, HeaderSize+w.Used()-int64(len(w.buffer)))
		w.buffer = w.buffer[:0]
	}
}

// Force makes all fragments durable.
func (w *Writer) Force() error {
	w.flush()
	if w.err != nil || w.Header == w.forced {
		return w.err
	}
	w.err = w.file.Sync()
	if w.err != nil {
		return w.err
	}
	_, err := w.file.WriteAt(w.encode(), 0)
	w.err = errors.Join(err, w.file.Sync())
	w.forced = w.Header
	return w.err
}

// Close forces the segment and closes its file.
func (w *Writer) Close() error {
	defer w.Abandon()
	return w.Force()
}

// Abandon closes the file as a crash would: fragments that were not forced are lost.
func (w *Writer) Abandon() {
	_ = w.file.Close() // what matters was synced
	w.err = fs.ErrClosed
}

// Reader reads the fragments of one segment.
type Reader struct {
	Header
	// Position is where the next fragment begins.
	Position LSN
	in       *bufio.Reader
	buffer   []byte
}

// NewReader returns a reader that starts with the fragment at from. It returns
// [ErrDamaged] if the segment belongs to another log or does not contain that position.
func NewReader(segment io.ReaderAt, id ID, from LSN) (*Reader, error) {
	h, err := decodeHeader(segment)
	switch {
	case err != nil:
		return nil, err
	case h.ID != id:
		return nil, fmt.Errorf("%w: it belongs to another log", ErrDamaged)
	case from < h.Start || from > h.End:
		return nil, fmt.Errorf("%w: it holds positions %d to %d, not %d", ErrDamaged, h.Start, h.End, from)
	}
	size := int64(h.End - from)
	section := io.NewSectionReader(segment, HeaderSize+int64(from-h.Start), size)
	return &Reader{Header: h, Position: from, in: bufio.NewReaderSize(section, int(min(size, bufferSize)))}, nil
}

// Next returns the next fragment, or [io.EOF] at the end of the segment. The data is valid
// until the next call.
func (r *Reader) Next() (Fragment, error) {
	if r.Position == r.End {
		return Fragment{}, io.EOF
	}
	head, err := r.in.Peek(Overhead)
	if err != nil {
		return Fragment{}, r.damaged()
	}
	size := int(binary.LittleEndian.Uint32(head[4:]))
	length := int(binary.LittleEndian.Uint32(head[8:]))
	if size < Overhead+length || LSN(size) > r.End-r.Position {
		return Fragment{}, r.damaged()
	}
	r.buffer = slices.Grow(r.buffer[:0], size)[:size]
	b := r.buffer
	if _, err := io.ReadFull(r.in, b); err != nil || binary.LittleEndian.Uint32(b) != crc32.Update(uint32(r.Position), castagnoli, b[4:]) {
		return Fragment{}, r.damaged()
	}
	r.Position += LSN(size)
	return Fragment{Data: b[Overhead:][:length], First: b[12]&firstFlag != 0, Last: b[12]&lastFlag != 0}, nil
}

func (r *Reader) damaged() error {
	return fmt.Errorf("%w: invalid record at byte %d", ErrDamaged, HeaderSize+r.Position-r.Start)
}
