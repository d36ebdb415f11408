package wal

import (
	"bytes"
	"fmt"
	"io"
)

// Tail is the end of a log, as found by a [Reader].
type Tail struct {
	Segment string // in which the log ends
	Offset  int64  // file offset of the next record
	LSN     LSN    // of the next record
	// Torn means that a crash left incomplete, unacknowledged records. Dropped is their
	// length up to the last non-zero byte, including bytes that an interrupted [Resume]
	// has already erased.
	Torn    bool
	Dropped int64
	// Unstarted is the last listed segment if it was never started. Its file may or may
	// not exist. It can be passed to [Writer.Rotate] again.
	Unstarted string

	head    header
	durable LSN // position known to be durable; at most LSN
}

// classifyEnd is called where the last segment has no valid record. It sets r.tail and
// returns io.EOF for a clean or torn end, and otherwise a *DamageError.
func (r *Reader) classifyEnd(damage DamageError) error {
	knownDurable := max(r.opts.Durable, r.opts.Until)
	switch {
	case damage.LSN < knownDurable:
		damage.Reason = fmt.Sprintf("no valid record, and the log is known to have been durable up to %s", knownDurable)
		return &damage
	case damage.LSN == r.seekLSN && damage.LSN != knownDurable:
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

// examineTail examines everything after the last valid record, using the rules under
// "Torn or damaged" in the package comment.
func examineTail(s *scanner, off int64) (trailingData, error) {
	var found trailingData
	lsn := s.head.lsn(off)
	b := s.pool.get()
	defer s.pool.put(b)
	for from := off; from < s.limit; from += windowSize {
		data := b[:min(windowSize, s.limit-from)]
		if err := readPadded(s.src, data, from); err != nil {
			return found, err
		}
		n := trimmedLen(data)
		if n == 0 {
			continue
		}
		found.end = from + int64(n)
		if later, durable := s.findLaterForce(data[:n], from, lsn); later != 0 {
			found.damageReason = fmt.Sprintf("no valid record, but the record at %s was written after the log was durable up to %s", later, durable)
			return found, nil
		}
	}
	erasing, err := readNote(s.src)
	if err != nil {
		return found, err
	}
	if erasing.Kind == noteTorn && erasing.Value == uint64(lsn) && erasing.HeaderSum == s.head.Sum {
		// The segment's note (see header.go) says that Resume was interrupted while
		// erasing a torn tail here. Bytes that read as erased may not be erased on disk
		// yet.
		found.end = max(found.end, min(int64(erasing.End), s.limit))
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

// findLaterForce looks for a record header written when the log was durable past at, and
// returns its LSN and that durable position. A header is sufficient evidence because its
// checksum covers its position and log ID.
func (s *scanner) findLaterForce(data []byte, from int64, at LSN) (later, durable LSN) {
	for i := 0; i+recordHeaderSize <= len(data); i += Align {
		head := data[i : i+recordHeaderSize]
		if head[markerOffset] != marker {
			continue
		}
		lsn := s.head.lsn(from + int64(i))
		if durableEnd := durableBefore(head, lsn); durableEnd > at && headerValid(head, s.seed.at(lsn)) {
			return lsn, durableEnd
		}
	}
	return 0, 0
}

// isFullyWritten reports whether the record's part of every sector was written, which
// rules out a torn write. A part was written if its final marker or a later byte in the
// sector is non-zero. If the header is invalid, only the header is checked.
func (s *scanner) isFullyWritten(off int64) (bool, error) {
	head := make([]byte, recordHeaderSize)
	if err := readPadded(s.src, head, off); err != nil {
		return false, err
	}
	end := off + recordHeaderSize
	if headerValid(head, s.seed.at(s.head.lsn(off))) {
		end = off + recordBytes(off, int(byteOrder.Uint32(head[lengthOffset:])))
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
