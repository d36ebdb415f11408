package wal

import (
	"bytes"
	"fmt"
	"io"
)

// This file decides what it means when no valid record follows: the clean end of the log,
// a torn tail (incomplete records left by a crash, which are safe to erase), or damage
// (the loss of durable records). The rules are under "Torn or damaged" in doc.go.
//
// An [LSN] is a byte position in the whole log, and an offset is a position in one
// segment file. A record is durable once it has been synced to disk. Unwritten parts of a
// segment read as zeros.

// Tail is the end of a log, as found by a [Reader].
type Tail struct {
	Segment string // name of the segment in which the log ends
	Offset  int64  // file offset of the next record
	LSN     LSN    // position of the next record
	// Torn means that a crash left incomplete records, which were never reported as
	// durable. Dropped is their length up to the last non-zero byte, including bytes that
	// an interrupted [Resume] has already erased.
	Torn    bool
	Dropped int64
	// Unstarted is the name of the last segment given to [NewReader], if the header of
	// that segment was never written. Its file may or may not exist. The name can be
	// passed to [Writer.Rotate] again.
	Unstarted string

	head    header // header of Segment
	durable LSN    // position known to be durable; at most LSN
}

// classifyEnd is called at the position where the last segment has no further valid
// record. The caller passes that position in damage, without a reason. If the log ends
// there, cleanly or torn, classifyEnd sets r.tail and returns io.EOF. Otherwise it fills
// in the reason and returns damage.
func (r *Reader) classifyEnd(damage DamageError) error {
	knownDurable := max(r.opts.Durable, r.opts.Until)
	switch {
	case damage.LSN < knownDurable:
		damage.Reason = fmt.Sprintf("no valid record, and the log is known to have been durable up to %s", knownDurable)
		return &damage
	case damage.LSN == r.seekLSN && damage.LSN != knownDurable: // Seek must go to a record or to the known end
		damage.Reason = "the requested record does not exist"
		return &damage
	}
	trailing, err := examineTail(r.scan, damage.Offset)
	if err != nil {
		damage.Reason, damage.Err = "it can't be read", err
		return &damage
	}
	if trailing.damageReason != "" {
		damage.Reason = trailing.damageReason
		return &damage
	}
	r.tail = Tail{
		Segment: damage.Segment, Offset: damage.Offset, LSN: damage.LSN,
		Torn: trailing.end > damage.Offset, Dropped: max(0, trailing.end-damage.Offset), Unstarted: r.unstarted,
		head: r.scan.head, durable: min(r.durable, damage.LSN),
	}
	return io.EOF
}

// trailingData describes the bytes after the last valid record.
type trailingData struct {
	end          int64  // offset after the last non-zero byte
	damageReason string // empty if a crash can explain the bytes
}

// examineTail examines everything from offset off, where the last valid record ends,
// using the rules under "Torn or damaged" in the package comment.
func examineTail(s *scanner, off int64) (trailingData, error) {
	var found trailingData
	lsn := s.head.lsn(off)
	b := s.pool.get()
	defer s.pool.put(b)
	for from := off; from < s.limit; from += chunkSize {
		data := b[:min(chunkSize, s.limit-from)]
		if err := readPadded(s.src, data, from); err != nil {
			return found, err
		}
		n := trimmedLen(data)
		if n == 0 {
			continue
		}
		found.end = from + int64(n)
		if later, durable := s.findLaterRecord(data[:n], from, lsn); later != 0 {
			found.damageReason = fmt.Sprintf("no valid record, but the record at %s was written after the log was durable up to %s", later, durable)
			return found, nil
		}
	}
	state, err := readState(s.src)
	if err != nil {
		return found, err
	}
	if state.Kind == stateErasing && state.Value == uint64(lsn) && state.HeaderSum == s.head.Sum {
		// The segment's header area has a stateRecord, which says that Resume was
		// interrupted while it erased a torn tail here. Bytes that read as erased may not
		// be erased on disk yet.
		found.end = max(found.end, min(int64(state.End), s.limit))
		return found, nil
	}
	if found.end == 0 {
		return found, nil
	}
	complete, err := s.isFullyWritten(off)
	if complete {
		found.damageReason = "the record is complete but corrupt"
	}
	return found, err
}

// trimmedLen returns the length of b without its trailing zeros. It bisects b, because
// bytes.Equal is much faster than a loop over the bytes.
func trimmedLen(b []byte) int {
	for len(b) > 0 && len(b) <= len(zeros) && !bytes.Equal(b, zeros[:len(b)]) {
		half := (len(b) + 1) / 2
		if len(b) == 1 {
			return 1
		}
		if n := trimmedLen(b[half:]); n > 0 {
			return half + n
		}
		b = b[:half]
	}
	return 0
}

// findLaterRecord looks for proof that the invalid record at position badLSN had been
// durable, and so is damaged and not torn. Each record header says how far the log was
// durable when the record was written. findLaterRecord searches data, which starts at
// file offset dataOffset, for a header in which that position is beyond badLSN.
//
// It returns the LSN of that header and its durable position, or zeros. A header alone is
// sufficient evidence, because its checksum covers its position and the log ID.
func (s *scanner) findLaterRecord(data []byte, dataOffset int64, badLSN LSN) (later, durable LSN) {
	for i := 0; i+recordHeaderSize <= len(data); i += Align {
		head := data[i : i+recordHeaderSize]
		if head[markerOffset] != marker {
			continue
		}
		lsn := s.head.lsn(dataOffset + int64(i))
		if durableEnd := durableBefore(head, lsn); durableEnd > badLSN && headerValid(head, s.seed.at(lsn)) {
			return lsn, durableEnd
		}
	}
	return 0, 0
}

// isFullyWritten reports whether the record at offset off was written completely, which
// rules out a torn write. It checks each sector that the record touches. The record's
// part of a sector ends in a non-zero marker byte, so the part was written if that byte
// or a later byte of the sector is non-zero. If the record header is invalid, only the
// header is checked.
func (s *scanner) isFullyWritten(off int64) (bool, error) {
	head := make([]byte, recordHeaderSize)
	if err := readPadded(s.src, head, off); err != nil {
		return false, err
	}
	end := off + recordHeaderSize
	if headerValid(head, s.seed.at(s.head.lsn(off))) {
		end = off + recordSize(off, int(byteOrder.Uint32(head[lengthOffset:])))
	}
	b := make([]byte, sectorSize)
	for from := off / sectorSize * sectorSize; from < end; from += sectorSize {
		if err := readPadded(s.src, b, from); err != nil {
			return false, err
		}
		last := min(end-from, sectorSize) - 1
		if bytes.Equal(b[last:], zeros[:sectorSize-last]) {
			return false, nil
		}
	}
	return true, nil
}
