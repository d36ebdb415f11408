package wal

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Resume returns a writer that continues a log at its end, which a [Reader] has found. It
// erases a torn tail (incomplete records left by a crash) and makes every record that the
// reader returned durable. After a crash during Resume, the log ends at the same
// position.
func Resume(disk fsys.FS, tail Tail, opts Options) (*Writer, error) {
	f, err := disk.OpenWrite(tail.Segment)
	if err != nil {
		return nil, fmt.Errorf("resuming log segment %s: %w", tail.Segment, err)
	}
	size, err := repairTail(f, tail)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("resuming log segment %s: %w", tail.Segment, err), f.Close())
	}
	s := &segment{name: tail.Segment, file: f, head: tail.head, capacity: tail.head.Size}
	if tail.head.Grow > 0 { // the segment may have grown beyond its initial size
		s.capacity = max(s.capacity, size-recordsOffset)
	}
	return newWriter(disk, s, tail.LSN, opts), nil
}

// repairTail makes the file durable up to the end of the log and zero after it, and
// returns the file size.
//
// If a crash interrupted the erasing of a torn tail, a half-erased record would look like
// damage. repairTail therefore first stores the range to be erased in the segment's
// [stateRecord], which tells the next reader to ignore that range. It clears the
// stateRecord when it is done.
func repairTail(f fsys.File, tail Tail) (int64, error) {
	h, size, err := readHeader(f)
	if err == nil && h != tail.head {
		err = errors.New("the segment changed after it was read")
	}
	if err != nil {
		return 0, err
	}
	if tail.Torn {
		state := stateRecord{Kind: stateErasing, Value: uint64(tail.LSN), End: uint64(tail.Offset + tail.Dropped), HeaderSum: h.Sum}
		if err := writeState(f, state); err != nil {
			return 0, err
		}
		if err := writeZeros(f, tail.Offset, tail.Offset+tail.Dropped); err != nil {
			return 0, err
		}
	}
	// Rewrite everything that may not be durable yet: the pages before the first record,
	// and the records after the last position known to be durable.
	if err := rewrite(f, 0, recordsOffset); err != nil {
		return 0, err
	}
	if err := rewrite(f, h.offset(max(tail.durable, h.Start)), tail.Offset); err != nil {
		return 0, err
	}
	if err := f.Sync(); err != nil {
		return 0, err
	}
	if tail.Torn {
		err = erase(f, stateOffset, sectorSize) // clear the stateRecord
	}
	return size, err
}

// rewrite writes a range of the file again, unchanged, so that the next sync covers it.
// This is necessary because after a failed fsync Linux marks the pages clean, and a later
// fsync succeeds without writing them.
func rewrite(f fsys.File, from, to int64) error {
	b := make([]byte, min(chunkSize, to-from))
	for from < to {
		part := b[:min(int64(len(b)), to-from)]
		if _, err := f.ReadAt(part, from); err != nil {
			return fmt.Errorf("reading at byte %d: %w", from, err)
		}
		if _, err := f.WriteAt(part, from); err != nil {
			return fmt.Errorf("rewriting at byte %d: %w", from, err)
		}
		from += int64(len(part))
	}
	return nil
}
