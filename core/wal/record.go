package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// This file encodes log records and defines their positions ([LSN]). doc.go specifies the
// format. A record consists of:
//
//	header | payload | displaced bytes | one or more marker bytes
//
// A marker is a fixed non-zero byte. It also replaces the last byte of every disk sector
// within the record, so that a reader can see which sectors were written completely
// before a crash. The payload bytes that markers replace are "displaced" and are saved
// after the payload. To seal a record is to add its markers and checksums.

const (
	// Align is the alignment of LSNs in bytes. It equals the size of a record header, so
	// a header never spans sectors.
	Align = 16
	// MaxPayload is the longest payload of a record, in bytes.
	MaxPayload = 1 << 30

	recordHeaderSize = 16
	sectorBits       = 9
	sectorSize       = 1 << sectorBits // a write that a crash interrupts leaves a prefix of each sector
	marker           = 0xA5            // the last byte of every record and of every sector within one
)

// Offsets in a record header; see doc.go for the format.
const (
	sumOffset       = 0  // CRC-32C of the rest of the record
	lengthOffset    = 4  // length of the payload
	lagOffset       = 8  // the lag: the record's LSN minus the LSN up to which the log was durable when the record was written
	headerSumOffset = 12 // three-byte checksum of the length and the lag
	// a marker, the last byte of the header
	markerOffset = 15
)

var byteOrder = binary.LittleEndian

// sectorEnds returns how many sectors have their last byte in the range [from, to).
func sectorEnds(from, to int64) int64 { return to>>sectorBits - from>>sectorBits }

// recordSize returns the size of a record with n payload bytes at a file offset: header,
// payload, displaced bytes and at least one marker, rounded up to Align.
func recordSize(off int64, n int) int64 {
	end := off + recordHeaderSize + int64(n)
	if displaced := sectorEnds(off+recordHeaderSize, end); displaced != 0 {
		end += displacedSize(end, displaced)
	}
	// Round up to the next greater multiple of Align, which leaves room for a marker.
	return (end+Align)&^(Align-1) - off
}

// displacedSize returns the space needed to store count displaced bytes from file offset
// off on. Each sector holds 511 of them, because its last byte is a marker.
func displacedSize(off, count int64) int64 {
	// last is the index of the last byte, counted from the start of off's sector without
	// markers. The result converts it to an index with markers.
	last := off%sectorSize + count - 1
	return last/(sectorSize-1)*sectorSize + last%(sectorSize-1) + 1 - off%sectorSize
}

// paddedPayloadLen returns the longest payload length with which a record at offset off
// fits in size bytes, rounded up to Align. It returns 0 if no payload fits.
func paddedPayloadLen(off int64, size int) int {
	want := (int64(size) + Align - 1) &^ (Align - 1)
	// Start from a low estimate: each sector end costs at most two bytes, the displaced
	// byte and a marker among the displaced bytes.
	n := int(want - recordHeaderSize - 1 - 2*(sectorEnds(off, off+want)+1))
	if n < 0 {
		n = 0
	}
	for n > 0 && recordSize(off, n) > want {
		n--
	}
	for recordSize(off, n+1) <= want {
		n++
	}
	return n
}

// putPayload stores the length n and the payload, zero-padded to n bytes, in the record
// rec. The record is not complete until [seal] is called.
func putPayload(rec, payload []byte, n int) {
	byteOrder.PutUint32(rec[lengthOffset:], uint32(n))
	clear(rec[recordHeaderSize+copy(rec[recordHeaderSize:], payload) : recordHeaderSize+n])
}

func payloadLen(rec []byte) int { return int(byteOrder.Uint32(rec[lengthOffset:])) }

// seal completes a record that will be written at file offset off. It adds the markers,
// the lag (see lagOffset) and the checksums, whose initial value is seed.
func seal(rec []byte, off int64, lag, seed uint32) {
	end := recordHeaderSize + payloadLen(rec)
	for i := end; i < len(rec); i++ {
		rec[i] = marker
	}
	forEachDisplaced(off, end, func(index, savedIndex int) {
		rec[savedIndex] = rec[index]
		rec[index] = marker
	})
	byteOrder.PutUint32(rec[lagOffset:], lag)
	// The three bytes of the header checksum and the header's marker are written
	// together.
	byteOrder.PutUint32(rec[headerSumOffset:], headerSum(rec, seed)|marker<<24)
	byteOrder.PutUint32(rec[sumOffset:], crc32.Update(seed, castagnoli, rec[lengthOffset:]))
}

// unseal restores the payload bytes that markers displaced. The record is at file offset
// off and has n payload bytes.
func unseal(rec []byte, off int64, n int) {
	end := recordHeaderSize + n
	if sectorEnds(off, off+int64(end)) == 0 {
		return
	}
	forEachDisplaced(off, end, func(index, savedIndex int) { rec[index] = rec[savedIndex] })
}

// forEachDisplaced calls swap for each payload byte at the end of a sector, with the
// byte's index in the record and the index at which the byte is saved. off is the
// record's file offset, and end is the index after its payload.
func forEachDisplaced(off int64, end int, swap func(index, savedIndex int)) {
	savedIndex := end
	// index of the first payload byte that ends a sector
	first := int(sectorSize-1-(off+recordHeaderSize)%sectorSize) + recordHeaderSize
	for index := first; index < end; index += sectorSize {
		if (off+int64(savedIndex))%sectorSize == sectorSize-1 {
			savedIndex++ // skip the marker at the end of the sector
		}
		swap(index, savedIndex)
		savedIndex++
	}
}

// headerSum returns the low 24 bits of the checksum of a record header's length and lag
// fields.
func headerSum(head []byte, seed uint32) uint32 {
	return crc32.Update(seed, castagnoli, head[lengthOffset:headerSumOffset]) & 0xFFFFFF
}

// headerValid reports whether a record header is intact, regardless of the rest of the
// record.
func headerValid(head []byte, seed uint32) bool {
	return byteOrder.Uint32(head[headerSumOffset:]) == headerSum(head, seed)|marker<<24
}

// sumValid reports whether the whole record is intact.
func sumValid(rec []byte, seed uint32) bool {
	return byteOrder.Uint32(rec[sumOffset:]) == crc32.Update(seed, castagnoli, rec[lengthOffset:])
}

// unknownLag is stored when the lag does not fit in four bytes.
const unknownLag = 1<<32 - 1

// durableLag returns the lag to store in a record at lsn (see lagOffset).
func durableLag(lsn, durable LSN) uint32 { return uint32(min(lsn-durable, unknownLag)) }

// durableBefore returns the position up to which the log was durable when the record with
// header head was written at lsn. It returns zero if that position is unknown.
func durableBefore(head []byte, lsn LSN) LSN {
	lag := LSN(byteOrder.Uint32(head[lagOffset:]))
	if lag == unknownLag || lag > lsn {
		return 0
	}
	return lsn - lag
}

// LSN is a log sequence number: a byte position counted across all segments. The LSN of a
// record is that of its first byte and a multiple of [Align]. Zero means no position.
type LSN uint64

// First is the default LSN of a log's first record.
const First LSN = Align

// String returns 16 hexadecimal digits.
func (l LSN) String() string { return fmt.Sprintf("%016X", uint64(l)) }

// ID identifies a log. It must be random: logs with the same ID could accept each other's
// segments.
type ID [16]byte

// String returns 32 hexadecimal digits.
func (id ID) String() string { return fmt.Sprintf("%X", id[:]) }

// castagnoli is used for all checksums because CPUs compute it in hardware.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksumSeed is a hash of a log's ID, from which the initial checksum value of each
// record is derived.
type checksumSeed uint32

func (id ID) seed() checksumSeed { return checksumSeed(crc32.Checksum(id[:], castagnoli)) }

// at returns the initial checksum value for a record at position l. It mixes in bits 4 to
// 35 of the position (l/Align) and the higher bits (l>>36). Positions less than 32 GiB
// apart get different values, and different initial values give different CRCs for the
// same data. A record in the wrong position or log can therefore be valid only by chance.
func (s checksumSeed) at(l LSN) uint32 { return uint32(s) ^ uint32(l/Align) ^ uint32(l>>36) }
