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
func Resume(d fsys.FS, t Tail, opts Options) (*Writer, error) {
	f, err := d.OpenWrite(t.Segment)
	if err != nil {
		return nil, fmt.Errorf("resuming log segment %s: %w", t.Segment, err)
	}
	size, err := repairTail(f, t)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("resuming log segment %s: %w", t.Segment, err), f.Close())
	}
	s := &segment{name: t.Segment, file: f, head: t.head, capacity: t.head.Size}
	if t.head.Grow > 0 {
		s.capacity = max(s.capacity, size-recordsOffset)
	}
	return newWriter(d, s, t.LSN, opts), nil
}

// repairTail makes the file durable up to the tail and zero after it, and returns the
// file size. A half-erased record would look like damage. Before erasing a torn tail,
// repairTail therefore stores the end of the log in the segment's [stateRecord], which it
// clears afterwards.
func repairTail(f fsys.File, t Tail) (int64, error) {
	h, size, err := readHeader(f)
	if err == nil && h != t.head {
		err = errors.New("the segment changed after it was read")
	}
	if err != nil {
		return 0, err
	}
	if t.Torn {
		state := stateRecord{Kind: stateErasing, Value: uint64(t.LSN), End: uint64(t.Offset + t.Dropped), HeaderSum: h.Sum}
		if err := writeState(f, state); err != nil {
			return 0, err
		}
		if err := writeZeros(f, t.Offset, t.Offset+t.Dropped); err != nil {
			return 0, err
		}
	}
	if err := rewrite(f, 0, recordsOffset); err != nil {
		return 0, err
	}
	if err := rewrite(f, h.offset(max(t.durable, h.Start)), t.Offset); err != nil {
		return 0, err
	}
	if err := f.Sync(); err != nil {
		return 0, err
	}
	if t.Torn {
		err = erase(f, stateOffset, sectorSize)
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
