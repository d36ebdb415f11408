package wal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/mqhk/mqhk/internal/fsys"
)

// A segment file starts with two 4096-byte pages: one for the header and one for the
// [stateRecord]. Writing log records therefore never touches either page. Each of the two
// occupies the first sector of its page and ends in the nonzero byte marker, which shows
// that the sector was written completely.
const (
	stateOffset   = 4096
	recordsOffset = 8192 // the offset of the first record
)

const (
	headerMagic = "mqhk wal"
	version     = 1
)

// Byte offsets of the fields in a header sector, which starts with headerMagic.
const (
	headerVersionAt  = 8
	headerSumAt      = 12
	headerIDAt       = 16
	headerStartAt    = 32
	headerSizeAt     = 40
	headerGrowAt     = 48
	headerSequenceAt = 56
	headerPrevSumAt  = 64
)

// header is a segment header; see doc.go for the format.
type header struct {
	ID       ID     // identifies the log
	Start    LSN    // position of the segment's first record
	Size     int64  // preallocated bytes for records
	Grow     int64  // growth increment in bytes; 0 for a fixed size
	Sequence uint64 // 0 is the log's first segment
	PrevSum  uint32 // checksum of the previous segment's header
	Sum      uint32 // checksum of this header
}

// Errors for a header sector that was not completely written.
var (
	errBlankHeader = errors.New("the header was never written")
	errTornHeader  = errors.New("the header is incomplete")
)

// shortFileError reports a file that is shorter than its preallocated size.
type shortFileError struct{ size, want int64 }

func (e *shortFileError) Error() string {
	return fmt.Sprintf("the file ends at byte %d of %d", e.size, e.want)
}

// encode returns the header's sector and sets h.Sum.
func (h *header) encode() []byte {
	b := make([]byte, sectorSize)
	copy(b, headerMagic)
	byteOrder.PutUint32(b[headerVersionAt:], version)
	copy(b[headerIDAt:], h.ID[:])
	byteOrder.PutUint64(b[headerStartAt:], uint64(h.Start))
	byteOrder.PutUint64(b[headerSizeAt:], uint64(h.Size))
	byteOrder.PutUint64(b[headerGrowAt:], uint64(h.Grow))
	byteOrder.PutUint64(b[headerSequenceAt:], h.Sequence)
	byteOrder.PutUint32(b[headerPrevSumAt:], h.PrevSum)
	b[sectorSize-1] = marker
	h.Sum = crc32.Checksum(b, castagnoli)
	byteOrder.PutUint32(b[headerSumAt:], h.Sum)
	return b
}

// decodeHeader decodes a header sector. A complete header ends in the marker byte, so a
// final zero byte yields errBlankHeader or errTornHeader. Any other error means damage.
func decodeHeader(b []byte) (header, error) {
	switch {
	case bytes.Equal(b, zeros[:sectorSize]):
		return header{}, errBlankHeader
	case b[sectorSize-1] == 0:
		return header{}, errTornHeader
	case string(b[:len(headerMagic)]) != headerMagic:
		return header{}, errors.New("not a log segment")
	}
	withoutSum := bytes.Clone(b)
	clear(withoutSum[headerSumAt:headerIDAt])
	sum := byteOrder.Uint32(b[headerSumAt:])
	if crc32.Checksum(withoutSum, castagnoli) != sum {
		return header{}, errors.New("the checksum of the header is wrong")
	}
	if v := byteOrder.Uint32(b[headerVersionAt:]); v != version {
		return header{}, fmt.Errorf("the segment has format %d; this program reads %d", v, version)
	}
	h := header{
		ID:       ID(b[headerIDAt:headerStartAt]),
		Start:    LSN(byteOrder.Uint64(b[headerStartAt:])),
		Size:     int64(byteOrder.Uint64(b[headerSizeAt:])),
		Grow:     int64(byteOrder.Uint64(b[headerGrowAt:])),
		Sequence: byteOrder.Uint64(b[headerSequenceAt:]),
		PrevSum:  byteOrder.Uint32(b[headerPrevSumAt:]),
		Sum:      sum,
	}
	const limit = 1 << 60 // low enough that sums of positions and lengths cannot overflow
	if h.Start == 0 || h.Start%Align != 0 || h.Start > limit || uint64(h.Size) > limit || uint64(h.Grow) > MaxGrow {
		return header{}, errors.New("the header has invalid values")
	}
	return h, nil
}

// readHeader returns the header and size of a segment file. Bytes past the end of the
// file count as zeros.
func readHeader(f Source) (header, int64, error) {
	size, err := f.Size()
	if err != nil {
		return header{}, 0, fmt.Errorf("getting file size: %w", err)
	}
	b := make([]byte, sectorSize)
	if err := readPadded(f, b, 0); err != nil {
		return header{}, size, fmt.Errorf("reading its header: %w", err)
	}
	h, err := decodeHeader(b)
	if err == nil && size-recordsOffset < h.Size {
		err = &shortFileError{size, h.Size + recordsOffset}
	}
	return h, size, err
}

// offset converts an LSN to a file offset.
func (h *header) offset(l LSN) int64 { return recordsOffset + int64(l-h.Start) }

// lsn converts a file offset to an LSN.
func (h *header) lsn(off int64) LSN { return h.Start + LSN(off-recordsOffset) }

// writeHeader writes and syncs the header, which turns a file made by [Prepare] into a
// segment.
func writeHeader(f fsys.File, h *header) error {
	if _, err := f.WriteAt(h.encode(), 0); err != nil {
		return fmt.Errorf("writing its header: %w", err)
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("forcing its header to disk: %w", err)
	}
	return nil
}

// SegmentInfo is the content of a segment header. It identifies the log to which the
// segment belongs and the segment's place in that log.
type SegmentInfo struct {
	Name     string
	ID       ID
	Start    LSN    // position of the first record; 0 if the file never became a segment
	Sequence uint64 // 0 is the log's first segment

	// prevSum is the checksum of the previous segment's header, and sum that of this
	// header.
	prevSum, sum uint32
}

// Follows reports whether i is the direct successor of prev in the same log.
func (i SegmentInfo) Follows(prev SegmentInfo) bool {
	return i.Start != 0 && prev.Start != 0 && i.ID == prev.ID &&
		i.Sequence == prev.Sequence+1 && i.prevSum == prev.sum && i.Start >= prev.Start
}

// ReadSegmentInfo reads only the header of a segment, for example to identify a file that
// is not in the caller's list. Errors are of type *[DamageError].
func ReadSegmentInfo(open Opener, name string) (SegmentInfo, error) {
	src, err := open(name)
	if err != nil {
		return SegmentInfo{}, newOpenError(name, 0, err)
	}
	defer src.Close()
	h, _, err := readHeader(src)
	switch {
	case errors.Is(err, errBlankHeader), errors.Is(err, errTornHeader):
		return SegmentInfo{Name: name}, nil
	case err != nil:
		return SegmentInfo{}, newOpenError(name, 0, err)
	}
	return SegmentInfo{Name: name, ID: h.ID, Start: h.Start, Sequence: h.Sequence, prevSum: h.PrevSum, sum: h.Sum}, nil
}

// A stateRecord is one sector in a segment's second page that lets an operation continue
// after a crash. Prepare writes one when it has filled the file with zeros. Resume writes
// one before it erases a torn tail, that is, incomplete records left by a crash.
type stateRecord struct {
	Kind      uint32 // statePrepared or stateErasing
	Value     uint64 // statePrepared: the file's length; stateErasing: the LSN of the torn record
	End       uint64 // stateErasing: the offset after the last byte being erased
	HeaderSum uint32 // stateErasing: the checksum of the segment's header
}

const (
	stateMagic = "mqhknote"

	// statePrepared means that the record area is all zeros.
	statePrepared = 1
	// stateErasing means that the data from the LSN in Value on is torn and being erased.
	stateErasing = 2
)

// Byte offsets of the fields in a state record's sector, which starts with stateMagic.
const (
	stateKindAt      = 8
	stateSumAt       = 12
	stateValueAt     = 16
	stateEndAt       = 24
	stateHeaderSumAt = 32
)

func (n stateRecord) encode() []byte {
	b := make([]byte, sectorSize)
	copy(b, stateMagic)
	byteOrder.PutUint32(b[stateKindAt:], n.Kind)
	byteOrder.PutUint64(b[stateValueAt:], n.Value)
	byteOrder.PutUint64(b[stateEndAt:], n.End)
	byteOrder.PutUint32(b[stateHeaderSumAt:], n.HeaderSum)
	b[sectorSize-1] = marker
	byteOrder.PutUint32(b[stateSumAt:], crc32.Checksum(b, castagnoli))
	return b
}

// readState returns a file's state record, or the zero value if the record is missing or
// incomplete. Ignoring an incomplete one is safe, because nothing relies on a state
// record until it is durable.
func readState(f Source) (stateRecord, error) {
	b := make([]byte, sectorSize)
	if err := readPadded(f, b, stateOffset); err != nil {
		return stateRecord{}, err
	}
	state := stateRecord{
		Kind: byteOrder.Uint32(b[stateKindAt:]), Value: byteOrder.Uint64(b[stateValueAt:]),
		End: byteOrder.Uint64(b[stateEndAt:]), HeaderSum: byteOrder.Uint32(b[stateHeaderSumAt:]),
	}
	// Encoding the fields again verifies the magic, the marker and the checksum.
	if !bytes.Equal(b, state.encode()) {
		return stateRecord{}, nil
	}
	return state, nil
}

// writeState writes a state record and syncs the file.
func writeState(f fsys.File, state stateRecord) error {
	if _, err := f.WriteAt(state.encode(), stateOffset); err != nil {
		return fmt.Errorf("writing its state record: %w", err)
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("forcing its state record to disk: %w", err)
	}
	return nil
}
