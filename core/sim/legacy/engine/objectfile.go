package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"syscall"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// An object file holds the state of one object, such as a queue and its messages. It is a
// magic string followed by batches. A batch is appended each time committed changes are
// written to the file ("hardened"), and holds the changes since the previous batch:
//
//	offset 0, 4 bytes: n, the length of the payload
//	offset 4, 4 bytes: CRC-32C of n and payload, seeded with the previous batch's CRC
//	offset 8, n bytes: payload
//
// Numbers are little-endian. Reading stops at the first invalid batch. That is harmless
// if the batch was partly written ("torn") in a crash, before any checkpoint relied on
// it. If the last checkpoint does rely on it, the object is damaged. Chained checksums
// keep the remains of a torn batch from being read as the successor of another batch.
const (
	objectFileMagic  = "mqhkobj\x02"
	batchHeaderSize  = 8
	compactThreshold = 64 << 10 // smaller files are never compacted
	maxBatchSize     = 1<<32 - 1
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// fileState is the expected state of an object's file.
type fileState struct {
	hardened   wal.LSN // the file has all changes committed before this log position; 0 if there is no file
	size       int64   // bytes up to the end of the last valid batch
	checksum   uint32  // checksum of the last valid batch
	lastOffset int64   // offset of the last valid batch
}

// batch is the decoded payload of a batch.
type batch struct {
	hardened     wal.LSN // the file has all changes committed before this LSN
	id           uint64  // ID of the object
	nextSequence uint64  // sequence number of the queue's next message
	// hasDefinition is set, with ref and attrs, in the first batch and whenever the
	// attributes change.
	hasDefinition bool
	ref           Ref
	attrs         map[string]string
	removed       []uint64 // sequence numbers of removed messages
	added         []Message
}

// encode appends the payload of the batch to b. One byte, 1 or 0, encodes hasDefinition.
func (ba *batch) encode(b []byte) []byte {
	b = appendNumbers(b, uint64(ba.hardened), ba.id, ba.nextSequence)
	if ba.hasDefinition {
		b = appendAttributes(appendRef(append(b, 1), ba.ref), ba.attrs)
	} else {
		b = append(b, 0)
	}
	b = appendNumbers(b, uint64(len(ba.removed)))
	b = appendNumbers(b, ba.removed...)
	b = appendNumbers(b, uint64(len(ba.added)))
	for i := range ba.added {
		b = appendFileMessage(b, &ba.added[i])
	}
	return b
}

func decodeBatch(b []byte) (batch, error) {
	d := decoder{rest: b}
	decoded := batch{hardened: wal.LSN(d.number()), id: d.number(), nextSequence: d.number()}
	if decoded.hasDefinition = d.byte() == 1; decoded.hasDefinition {
		decoded.ref, decoded.attrs = d.ref(), d.attributes()
	}
	for range d.count() {
		decoded.removed = append(decoded.removed, d.number())
	}
	for range d.count() {
		m := d.fileMessage()
		if d.err != nil {
			break
		}
		decoded.added = append(decoded.added, m)
	}
	return decoded, d.finish()
}

// fillBatchHeader fills in the header of the batch b, whose payload starts at
// batchHeaderSize, and returns the checksum.
func fillBatchHeader(b []byte, prevSum uint32) uint32 {
	binary.LittleEndian.PutUint32(b, uint32(len(b)-batchHeaderSize))
	sum := crc32.Update(crc32.Update(prevSum, castagnoli, b[:4]), castagnoli, b[batchHeaderSize:])
	binary.LittleEndian.PutUint32(b[4:], sum)
	return sum
}

// decodeObjectFile decodes an object file. The media recovery point of the result is
// unset, because the file does not store it.
func decodeObjectFile(content []byte) (*object, error) {
	if len(content) < len(objectFileMagic) || string(content[:len(objectFileMagic)]) != objectFileMagic {
		return nil, fmt.Errorf("%w: not an object file", ErrFormat)
	}
	// The first batch supplies the ID, name and attributes.
	o := newObject(0, Ref{}, nil, LogPoint{})
	o.file.size = int64(len(objectFileMagic))
	for {
		payload, sum, ok := nextBatch(content[o.file.size:], o.file.checksum)
		if !ok {
			break
		}
		decoded, err := decodeBatch(payload)
		if err == nil {
			err = o.applyBatch(&decoded)
		}
		if err != nil {
			return nil, fmt.Errorf("at byte %d: %w", o.file.size, err)
		}
		offset := o.file.size
		o.file = fileState{hardened: decoded.hardened, size: offset + batchHeaderSize + int64(len(payload)), checksum: sum, lastOffset: offset}
	}
	if o.file.hardened == 0 {
		return nil, fmt.Errorf("%w: file has no valid batch", ErrFormat)
	}
	o.removedFromFile, o.dirty = nil, false
	return o, nil
}

// nextBatch returns the payload and checksum of the batch at the start of b. ok is false
// if the batch is incomplete or its checksum is wrong.
func nextBatch(b []byte, prevSum uint32) (payload []byte, sum uint32, ok bool) {
	if len(b) < batchHeaderSize {
		return nil, 0, false
	}
	n := int64(binary.LittleEndian.Uint32(b))
	if n > int64(len(b)-batchHeaderSize) {
		return nil, 0, false
	}
	payload = b[batchHeaderSize : batchHeaderSize+n]
	sum = crc32.Update(crc32.Update(prevSum, castagnoli, b[:4]), castagnoli, payload)
	return payload, sum, sum == binary.LittleEndian.Uint32(b[4:])
}

// applyBatch applies the changes in the next batch of a file to o.
func (o *object) applyBatch(b *batch) error {
	first := o.file.hardened == 0
	// The first batch must define the object, and later batches must have the same ID.
	// Every batch must have a log position, which never decreases.
	if first && !b.hasDefinition || !first && o.id != b.id || b.hardened < o.file.hardened || b.hardened == 0 {
		return fmt.Errorf("%w: the batch does not continue the file", ErrFormat)
	}
	o.id = b.id
	if b.hasDefinition {
		o.ref, o.attrs = b.ref, b.attrs
	}
	for _, sequence := range b.removed {
		m := o.find(sequence)
		if m == nil {
			return fmt.Errorf("%w: removal of unknown message %d", ErrFormat, sequence)
		}
		o.remove(m)
	}
	for _, m := range b.added {
		if m.Sequence == 0 || o.find(m.Sequence) != nil {
			return fmt.Errorf("%w: duplicate message %d", ErrFormat, m.Sequence)
		}
		o.add(&message{Message: m, inFile: true})
	}
	o.nextSequence = max(o.nextSequence, b.nextSequence)
	return nil
}

// load reads an object from its file. Use isFileDamage to tell a bad file from an I/O
// error.
func (s *store) load(ref Ref) (*object, error) {
	name := s.path(s.objectFileName(ref))
	content, err := fsys.ReadAll(s.disk, name)
	if err != nil {
		return nil, err
	}
	o, err := decodeObjectFile(content)
	if err == nil && o.ref != ref {
		err = fmt.Errorf("%w: file belongs to %s", ErrFormat, o.ref)
	}
	if err != nil {
		return nil, fmt.Errorf("file %s: %w", name, err)
	}
	return o, nil
}

// errFileChanged means that an object's file does not match its fileState.
var errFileChanged = fmt.Errorf("%w: file was modified or replaced", ErrFormat)

// checkFileEnd checks, without reading the whole file, that an object's file exists and
// ends with the expected batch. Trailing bytes are ignored: a failed sync may have left a
// batch there.
func (s *store) checkFileEnd(o *object) error {
	if o.file.hardened == 0 {
		return nil
	}
	f, err := s.disk.Open(s.path(s.objectFileName(o.ref)))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %w", errFileChanged, err)
	}
	if err != nil {
		return err
	}
	err = checkHeaders(f, &o.file)
	return errors.Join(err, f.Close())
}

// checkHeaders checks the magic string of a file and the header of its last batch.
func checkHeaders(f fsys.File, want *fileState) error {
	size, err := f.Size()
	if err != nil {
		return err
	}
	if size < want.size {
		return fmt.Errorf("%w: file is truncated", errFileChanged)
	}
	magic, header := make([]byte, len(objectFileMagic)), make([]byte, batchHeaderSize)
	if _, err := f.ReadAt(magic, 0); err != nil {
		return err
	}
	if _, err := f.ReadAt(header, want.lastOffset); err != nil {
		return err
	}
	payloadSize := want.size - want.lastOffset - batchHeaderSize
	if string(magic) != objectFileMagic || int64(binary.LittleEndian.Uint32(header)) != payloadSize || binary.LittleEndian.Uint32(header[4:]) != want.checksum {
		return errFileChanged
	}
	return nil
}

// isFileDamage reports whether err means a missing or malformed file rather than an I/O
// error. A directory in place of a file, or the reverse, counts as missing.
func isFileDamage(err error) bool {
	return errors.Is(err, ErrFormat) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fsys.ErrNotRegular) ||
		errors.Is(err, syscall.EISDIR) || errors.Is(err, syscall.ENOTDIR)
}
