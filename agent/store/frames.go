package store

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/mqhk/mqhk/agent/internal/stall"
)

// crcTable is the table for the CRC-32C of a compressed file. The SHA-256 covers only the
// uncompressed content, and different files can decode to the same content. The CRC detects
// a flipped bit anywhere in the file.
var crcTable = crc32.MakeTable(crc32.Castagnoli)

// checksum is a running CRC-32C.
type checksum uint32

func (c *checksum) add(b []byte) { *c = checksum(crc32.Update(uint32(*c), crcTable, b)) }

func (c checksum) String() string { return fmt.Sprintf("%08x", uint32(c)) }

// frameWriter writes content as zstd frames followed by a seek table. The frames hold equal
// amounts of plain (uncompressed) content, and are compressed independently so that they can
// be processed in parallel.
type frameWriter struct {
	reserve frameSlots
	dst     io.Writer
	sum     countingHash // hash of the uncompressed content
	crc     checksum     // checksum of the bytes written to dst
	table   seekTable
}

// writeFrames compresses src into frames of m.FrameBytes, each with its own checksum, and
// sets the uncompressed size and the checksums in m.
func (b fileBackend) writeFrames(ctx context.Context, dst io.Writer, m *Manifest, lowPriority bool, src io.Reader) error {
	w := &frameWriter{dst: dst, reserve: b.reserve, sum: countingHash{hash: sha256.New()}}
	err := w.writeAll(ctx, m.FrameBytes, lowPriority, src)
	m.Bytes = w.sum.bytes
	m.SHA256 = w.sum.digest()
	m.StoredCRC32C = w.crc.String()
	return err
}

// writeAll writes all of src as frames of frameSize bytes and appends the seek table.
func (w *frameWriter) writeAll(ctx context.Context, frameSize int64, lowPriority bool, src io.Reader) error {
	err := sharedPool.run(ctx, pipeline{
		lowPriority: lowPriority,
		reserve:     w.reserve,
		read:        func(f *frame) error { return w.fillFrame(ctx, f, frameSize, src) },
		process: func(c *codec, f *frame) (err error) {
			f.compressed, err = c.encode(f.plain, f.compressed)
			return err
		},
		consume: w.writeFrame,
	})
	if err != nil {
		return err
	}
	return w.write(w.table.encode())
}

// fillFrame reads the data of one frame from src. It hashes the data block by block,
// while each block is still in the CPU cache.
func (w *frameWriter) fillFrame(ctx context.Context, f *frame, frameSize int64, src io.Reader) error {
	for int64(len(f.plain)) < frameSize {
		if err := ctx.Err(); err != nil {
			return err
		}
		filled := len(f.plain)
		n, err := src.Read(f.buffer[filled:min(int64(filled+blockSize), frameSize)])
		f.plain = f.buffer[:filled+n]
		_, _ = w.sum.Write(f.plain[filled:]) // never fails
		if errors.Is(err, io.EOF) && len(f.plain) > 0 {
			return nil // the next read returns io.EOF again
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *frameWriter) writeFrame(f *frame) error {
	w.table = append(w.table, seekTableEntry{compressed: uint32(len(f.compressed)), plain: uint32(len(f.plain))}) //nolint:gosec // a frame is small
	return w.write(f.compressed)
}

func (w *frameWriter) write(b []byte) error {
	w.crc.add(b)
	_, err := w.dst.Write(b)
	return err
}

// frameFile is an open compressed file and its seek table.
type frameFile struct {
	io.ReaderAt
	want  Manifest // the sizes and checksums that the file must have
	table seekTable
	next  int      // index of the next frame
	off   int64    // file offset of the next frame
	crc   checksum // checksum of the bytes read so far
}

// openFrames reads the seek table of f. It returns ErrDamaged if the table does not match
// m.
func openFrames(f io.ReaderAt, m Manifest) (*frameFile, error) {
	// Divide and round up.
	frames := (m.Bytes-1)/m.FrameBytes + 1
	// A frame takes at least one byte. Limiting the count to the file size keeps a wrong
	// manifest from overflowing the table size.
	tableOffset := m.StoredBytes - seekTableSize(min(frames, m.StoredBytes))
	damageError := func(err error) error {
		return fmt.Errorf("%w: seek table of %d frames at file offset %d: %w", ErrDamaged, frames, tableOffset, err)
	}
	if tableOffset < 0 {
		return nil, damageError(errSeekTable)
	}
	buf := make([]byte, seekTableSize(frames))
	if _, err := f.ReadAt(buf, tableOffset); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	table, err := parseSeekTable(buf)
	if err == nil {
		err = table.check(m, tableOffset)
	}
	if err != nil {
		return nil, damageError(err)
	}
	return &frameFile{ReaderAt: f, want: m, table: table}, nil
}

// check verifies that the frames add up to the content size in m and end at tableOffset.
func (t seekTable) check(m Manifest, tableOffset int64) error {
	remaining := m.Bytes
	for i, entry := range t {
		tableOffset -= int64(entry.compressed)
		if want := min(remaining, m.FrameBytes); int64(entry.plain) != want || entry.compressed == 0 || int64(entry.compressed) > maxCompressedFrame {
			return fmt.Errorf("frame %d has %d bytes (%d compressed) instead of %d: %w", i+1, entry.plain, entry.compressed, want, errSeekTable)
		}
		remaining -= int64(entry.plain)
	}
	if tableOffset != 0 || remaining != 0 {
		return fmt.Errorf("the frames end %d bytes before the table: %w", tableOffset, errSeekTable)
	}
	return nil
}

// maxCompressedFrame is the largest possible size of a compressed frame: incompressible
// data plus zstd's overhead.
const maxCompressedFrame = frameBytes + frameBytes/1024 + 64

// readFrame returns the next compressed frame, reusing the given buffer. I/O errors are
// not reported as ErrDamaged.
func (f *frameFile) readFrame(compressed []byte) ([]byte, error) {
	if f.next == len(f.table) {
		return compressed, f.checkAtEOF()
	}
	size := int(f.table[f.next].compressed)
	if cap(compressed) < size {
		compressed = make([]byte, 0, maxCompressedFrame)
	}
	n, err := f.ReadAt(compressed[:size], f.off)
	if n < size {
		if errors.Is(err, io.EOF) {
			err = f.damageError(f.next, errors.New("unexpected end of file"))
		}
		return compressed, err
	}
	compressed = compressed[:size]
	f.crc.add(compressed)
	f.next++
	f.off += int64(size)
	return compressed, nil
}

// checkAtEOF returns io.EOF if the file's checksum matches the manifest.
func (f *frameFile) checkAtEOF() error {
	f.crc.add(f.table.encode())
	if got := f.crc.String(); got != f.want.StoredCRC32C {
		return fmt.Errorf("%w: the CRC-32C of its file is %s instead of %s", ErrDamaged, got, f.want.StoredCRC32C)
	}
	return io.EOF
}

// decode decompresses frame i.
func (f *frameFile) decode(c *codec, i int, compressed, plain []byte) ([]byte, error) {
	// The slice expression limits the buffer's capacity to the frame's expected size.
	plain, err := c.decode(compressed, plain[:0:f.table[i].plain])
	if err == nil && len(plain) != int(f.table[i].plain) {
		err = fmt.Errorf("decompressed to %d bytes instead of %d", len(plain), f.table[i].plain)
	}
	if err != nil {
		return plain, f.damageError(i, err)
	}
	return plain, nil
}

// damageError returns an ErrDamaged whose message gives the position of frame i.
func (f *frameFile) damageError(i int, err error) error {
	var offset int64
	for _, entry := range f.table[:i] {
		offset += int64(entry.compressed)
	}
	return fmt.Errorf("%w: frame %d of %d (%d bytes at file offset %d, content offset %d): %w",
		ErrDamaged, i+1, len(f.table), f.table[i].compressed, offset, int64(i)*f.want.FrameBytes, err)
}

// verifyFrames decompresses all frames in parallel and compares the content with the
// manifest.
func (b fileBackend) verifyFrames(ctx context.Context, r *frameFile, lowPriority bool) error {
	sum := sha256.New()
	err := sharedPool.run(ctx, pipeline{
		lowPriority: lowPriority,
		reserve:     b.reserve,
		read: func(f *frame) (err error) {
			f.index = r.next
			f.compressed, err = r.readFrame(f.compressed)
			return err
		},
		process: func(c *codec, f *frame) (err error) {
			f.plain, err = r.decode(c, f.index, f.compressed, f.buffer)
			return err
		},
		consume: func(f *frame) error {
			stall.Progress(ctx)
			_, err := sum.Write(f.plain)
			return err
		},
	})
	if err != nil {
		return err
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != r.want.SHA256 {
		return fmt.Errorf("%w: its SHA-256 is %s instead of %s", ErrDamaged, got, r.want.SHA256)
	}
	return nil
}

// frameReader decompresses frames sequentially. It does not use sharedPool, because a
// slow caller would hold the pool's frame buffers and block other operations.
type frameReader struct {
	*frameFile
	codec      codec
	compressed []byte
	buffer     []byte
	plain      []byte // unread part of the current frame
}

func (r *frameReader) Read(b []byte) (int, error) {
	for len(r.plain) == 0 {
		i := r.next
		compressed, err := r.readFrame(r.compressed)
		r.compressed = compressed[:0]
		if err != nil {
			return 0, err
		}
		if r.buffer == nil {
			r.buffer = make([]byte, 0, min(r.want.FrameBytes, r.want.Bytes))
		}
		plain, err := r.decode(&r.codec, i, compressed, r.buffer)
		if err != nil {
			return 0, err
		}
		r.plain = plain
	}
	n := copy(b, r.plain)
	r.plain = r.plain[n:]
	return n, nil
}

// These constants describe the zstd seekable format (contrib/seekable_format in the zstd
// source). The seek table is stored in a "skippable frame", which ordinary zstd decoders
// ignore. Numbers are little-endian.
const (
	seekSkippable  = 0x184D2A5E // magic number of the skippable frame
	seekMagic      = 0x8F92EAB1 // last four bytes of the file
	seekEntrySize  = 8
	seekHeaderSize = 8
	seekFooterSize = 9
	seekOverhead   = seekHeaderSize + seekFooterSize
)

// seekTable lists the frames of a file in order.
type seekTable []seekTableEntry

// seekTableEntry holds the sizes of one frame, in bytes.
type seekTableEntry struct {
	compressed uint32
	plain      uint32
}

// seekTableSize returns the encoded size of a table with the given number of frames.
func seekTableSize(frames int64) int64 { return seekOverhead + frames*seekEntrySize }

// encode returns the table in file format. It omits the optional checksums: each frame
// has its own, and the manifest has one for the file.
func (t seekTable) encode() []byte {
	buf := make([]byte, 0, seekTableSize(int64(len(t))))
	buf = binary.LittleEndian.AppendUint32(buf, seekSkippable)
	buf = binary.LittleEndian.AppendUint32(buf, uint32(len(t)*seekEntrySize+seekFooterSize)) //nolint:gosec // 2^28 frames are a petabyte
	for _, entry := range t {
		buf = binary.LittleEndian.AppendUint32(buf, entry.compressed)
		buf = binary.LittleEndian.AppendUint32(buf, entry.plain)
	}
	buf = binary.LittleEndian.AppendUint32(buf, uint32(len(t))) //nolint:gosec // as above
	// descriptor byte: no checksums
	buf = append(buf, 0)
	return binary.LittleEndian.AppendUint32(buf, seekMagic)
}

var errSeekTable = errors.New("invalid seek table")

// parseSeekTable accepts only the exact output of [seekTable.encode].
func parseSeekTable(buf []byte) (seekTable, error) {
	frames := (len(buf) - seekOverhead) / seekEntrySize
	if frames < 0 {
		return nil, errSeekTable
	}
	table := make(seekTable, frames)
	for i := range table {
		entry := buf[seekHeaderSize+i*seekEntrySize:]
		table[i] = seekTableEntry{compressed: binary.LittleEndian.Uint32(entry), plain: binary.LittleEndian.Uint32(entry[4:])}
	}
	if !bytes.Equal(table.encode(), buf) {
		return nil, errSeekTable
	}
	return table, nil
}
