package engine

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// This file has the basic encoding shared by log records and the engine's files. Numbers
// are unsigned varints. Strings and byte slices are length-prefixed. Times are Unix
// nanoseconds in eight bytes, little-endian. Each append function has a method of decoder
// that reads its output.

func appendText[T string | []byte](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendTime(b []byte, t time.Time) []byte {
	return binary.LittleEndian.AppendUint64(b, uint64(t.UnixNano()))
}

func appendLogPoint(b []byte, point LogPoint) []byte {
	return appendTime(binary.AppendUvarint(b, uint64(point.LSN)), point.Time)
}

func appendRef(b []byte, r Ref) []byte {
	return appendText(appendText(b, string(r.Kind)), r.Name)
}

// appendAttributes encodes attributes sorted by name, so that the encoding is
// deterministic.
func appendAttributes(b []byte, attrs map[string]string) []byte {
	b = binary.AppendUvarint(b, uint64(len(attrs)))
	for _, name := range slices.Sorted(maps.Keys(attrs)) {
		b = appendText(appendText(b, name), attrs[name])
	}
	return b
}

func boolByte(v bool) byte {
	if v {
		return 1
	}
	return 0
}

// appendChecksum appends the CRC-32C of b.
func appendChecksum(b []byte) []byte {
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decoder reads values from a byte slice. After the first failure it sets err and returns
// zero values.
type decoder struct {
	rest []byte // the input that has not been read yet
	err  error

	// aliasInput makes message bodies and stored values alias the input instead of
	// copying it.
	aliasInput bool
	// skipImages skips the messages in media image records.
	skipImages bool
	// internedStrings, if non-nil, makes equal decoded strings share their memory.
	internedStrings map[string]string
}

// newFileDecoder checks a file's magic string and trailing checksum and returns a decoder
// for the content between them. The last byte of the magic string is the format version.
func newFileDecoder(b []byte, magic string) *decoder {
	d := &decoder{}
	versionIndex := len(magic) - 1
	if len(b) > versionIndex && string(b[:versionIndex]) == magic[:versionIndex] && b[versionIndex] != magic[versionIndex] {
		d.fail("written by another version of the simulator")
		return d
	}
	sumOffset := len(b) - crc32.Size
	if sumOffset < len(magic) || string(b[:len(magic)]) != magic ||
		binary.LittleEndian.Uint32(b[sumOffset:]) != crc32.Checksum(b[:sumOffset], castagnoli) {
		d.fail("wrong file type or checksum")
		return d
	}
	d.rest = b[len(magic):sumOffset]
	return d
}

func (d *decoder) fail(reason string) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s", ErrFormat, reason)
	}
	d.rest = nil
}

func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.fail("truncated or oversized number")
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

// count reads a list length. Each element takes at least one byte, which bounds the
// allocation that a corrupt length can cause.
func (d *decoder) count() int {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.fail("list length exceeds the remaining input")
		return 0
	}
	return int(n)
}

// bytes reads a length-prefixed byte slice. The result aliases the input.
func (d *decoder) bytes() []byte {
	n := d.count()
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

// ownedBytes is like bytes but returns a copy unless d.aliasInput is set.
func (d *decoder) ownedBytes() []byte {
	b := d.bytes()
	if d.aliasInput {
		return b
	}
	return append([]byte(nil), b...)
}

func (d *decoder) text() string {
	b := d.bytes()
	if d.internedStrings == nil {
		return string(b)
	}
	text, ok := d.internedStrings[string(b)]
	if !ok {
		text = string(b)
		d.internedStrings[text] = text
	}
	return text
}

func (d *decoder) time() time.Time {
	if len(d.rest) < 8 {
		d.fail("truncated time")
		return time.Time{}
	}
	ns := binary.LittleEndian.Uint64(d.rest)
	d.rest = d.rest[8:]
	return time.Unix(0, int64(ns)).UTC()
}

func (d *decoder) byte() byte {
	if len(d.rest) == 0 {
		d.fail("unexpected end of input")
		return 0
	}
	b := d.rest[0]
	d.rest = d.rest[1:]
	return b
}

// flag decodes a boolean written with boolByte.
func (d *decoder) flag() bool {
	b := d.byte()
	if b > 1 {
		d.fail("invalid boolean")
	}
	return b == 1
}

func (d *decoder) logID() (id wal.ID) {
	if len(d.rest) < len(id) {
		d.fail("truncated log ID")
		return id
	}
	d.rest = d.rest[copy(id[:], d.rest):]
	return id
}

func (d *decoder) logPoint() LogPoint {
	lsn := wal.LSN(d.number())
	return LogPoint{LSN: lsn, Time: d.time()}
}

func (d *decoder) ref() Ref {
	kind := Kind(d.text())
	return Ref{Kind: kind, Name: d.text()}
}

func (d *decoder) attributes() map[string]string {
	attrs := map[string]string{}
	for range d.count() {
		name := d.text()
		attrs[name] = d.text()
		if d.err != nil {
			break
		}
	}
	return attrs
}

// finish returns the first decoding error, or an error if input remains.
func (d *decoder) finish() error {
	if d.err == nil && len(d.rest) > 0 {
		d.fail("unexpected trailing bytes")
	}
	return d.err
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}
