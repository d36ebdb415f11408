package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/mqhk/mqhk/internal/fsys"
)

// A segment file starts with two pages of metadata, which hold the header and the
// [stateRecord]. The log records follow them. A file is "prepared" if it is filled with
// zeros, has no header yet, and has a state record that says so. It becomes a segment when
// its header is written. A header is "torn" if a crash interrupted that write.

// Layout describes a segment (a log file) to be created.
type Layout struct {
	// Name is the name of the file.
	Name string
	// Size is the number of bytes preallocated with zeros for records, a multiple of 512.
	// It excludes the two pages of metadata. With preallocation a commit is a single write
	// that does not change the file's size.
	Size int64
	// Grow is the number of bytes by which a full file is extended, a multiple of 512 and
	// at most [MaxGrow]. If it is zero, appending to a full segment returns [ErrFull].
	Grow int64
	// Reuse allows overwriting an existing segment. If Reuse is false and the segment
	// exists, the error wraps fs.ErrExist.
	Reuse bool
}

// MaxGrow is the maximum growth increment in bytes. It limits how much an untrusted
// header can cause one append to write.
const MaxGrow = 1 << 30

func (l Layout) validate() error {
	switch {
	case l.Name == "":
		return errors.New("a segment needs a name")
	case l.Size < 0 || l.Size%sectorSize != 0 || l.Grow < 0 || l.Grow%sectorSize != 0:
		return fmt.Errorf("segment %s: size %d and growth %d must be multiples of %d", l.Name, l.Size, l.Grow, sectorSize)
	case l.Grow > MaxGrow:
		return fmt.Errorf("segment %s: a growth of %d bytes is more than %d", l.Name, l.Grow, MaxGrow)
	case l.Size == 0 && l.Grow == 0:
		return fmt.Errorf("segment %s has no space for records", l.Name)
	}
	return nil
}

// Prepare durably creates a zero-filled file that can become a segment. Calling it is
// optional: [Writer.Rotate] prepares the file if necessary, but then takes longer. An
// already prepared file is left unchanged; a partly prepared file is prepared again. On a
// full disk the error wraps syscall.ENOSPC and the log is unaffected.
func Prepare(d fsys.FS, l Layout) error {
	f, err := openPrepared(d, l)
	if err != nil {
		return err
	}
	return f.Close()
}

// openPrepared prepares a file and returns it open, still without a header. If
// openPrepared created the file and cannot fill it, it removes the file to free the
// space.
func openPrepared(d fsys.FS, l Layout) (fsys.File, error) {
	if err := l.validate(); err != nil {
		return nil, err
	}
	f, err := d.Create(l.Name)
	created := err == nil
	if errors.Is(err, fs.ErrExist) {
		f, err = d.OpenWrite(l.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("creating segment %s: %w", l.Name, err)
	}
	if err := formatFile(f, l); err != nil {
		err = errors.Join(fmt.Errorf("preparing segment %s: %w", l.Name, err), f.Close())
		if created {
			err = errors.Join(err, d.Remove(l.Name))
		}
		return nil, err
	}
	if err := d.SyncDir(path.Dir(l.Name)); err != nil {
		return nil, errors.Join(fmt.Errorf("syncing directory of segment %s: %w", l.Name, err), f.Close())
	}
	return f, nil
}

// formatFile brings a file from any state to the prepared state: zero-filled, with the
// right size, and with a [stateRecord] that says so.
func formatFile(f fsys.File, l Layout) error {
	size, err := f.Size()
	if err != nil {
		return err
	}
	sector := make([]byte, sectorSize)
	if err := readPadded(f, sector, 0); err != nil {
		return fmt.Errorf("reading its header: %w", err)
	}
	wantSize := recordsOffset + l.Size
	_, err = decodeHeader(sector)
	switch {
	case errors.Is(err, errBlankHeader), errors.Is(err, errTornHeader): // not a segment, so no records can be lost
	case !l.Reuse:
		return fmt.Errorf("it is a segment already: %w", fs.ErrExist)
	default:
		// The file has records. Erase the state record first, because it would otherwise
		// claim that the file is prepared as soon as the header is gone. Then invalidate
		// the header by erasing its last byte, so that a crash cannot leave a valid
		// header with zeroed records.
		if err := erase(f, stateOffset, sectorSize); err != nil {
			return err
		}
		if err := erase(f, sectorSize-1, 1); err != nil { // a crash cannot leave a single byte half written
			return err
		}
	}
	state, err := readState(f)
	if err == nil && state.Kind == statePrepared && size == wantSize && state.Value == uint64(wantSize) {
		return nil
	}
	return zeroFill(f, size, wantSize)
}

// erase durably zeroes n bytes of the header or of the state record.
func erase(f fsys.File, off int64, n int) error {
	if _, err := f.WriteAt(zeros[:n], off); err != nil {
		return fmt.Errorf("erasing segment metadata: %w", err)
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("erasing segment metadata: %w", err)
	}
	return nil
}

// zeroFill resizes the file from size to want bytes, zeroes it and then writes the state
// record that marks it as prepared.
func zeroFill(f fsys.File, size, want int64) error {
	if size > want {
		if err := f.Truncate(want); err != nil {
			return err
		}
	}
	if err := writeZeros(f, 0, want); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	return writeState(f, stateRecord{Kind: statePrepared, Value: uint64(want)})
}

// writeZeros zeroes the range [from, to).
func writeZeros(f fsys.File, from, to int64) error {
	for from < to {
		n := min(to-from, int64(len(zeros)))
		if _, err := f.WriteAt(zeros[:n], from); err != nil {
			return fmt.Errorf("filling it with zeros from byte %d: %w", from, err)
		}
		from += n
	}
	return nil
}

// ErrOccupied means that a file must not be overwritten by this log.
var ErrOccupied = errors.New("the file does not belong to this log")

// CheckUsable checks that an existing file may become a segment of the log id. The file
// must be fully or partly prepared or, if l.Reuse is set, a segment of that log.
// Otherwise the error wraps [ErrOccupied]; for a segment of that log it also wraps
// fs.ErrExist. Call CheckUsable if other programs can write to the directory, because
// [Prepare] overwrites the file that it finds.
func CheckUsable(open Opener, l Layout, id ID) error {
	if err := checkUsable(open, l, id); err != nil {
		return fmt.Errorf("file %s: %w", l.Name, err)
	}
	return nil
}

func checkUsable(open Opener, l Layout, id ID) error {
	f, err := open(l.Name)
	if errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrOccupied, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	b := make([]byte, sectorSize)
	if err := readPadded(f, b, 0); err != nil {
		return err
	}
	wantSize := recordsOffset + l.Size
	h, err := decodeHeader(b)
	switch {
	case err == nil && h.ID != id:
		return fmt.Errorf("%w: it is a segment of log %s", ErrOccupied, h.ID)
	case err == nil && !l.Reuse:
		return fmt.Errorf("%w: it is a segment already: %w", ErrOccupied, fs.ErrExist)
	case err == nil, size == wantSize && errors.Is(err, errBlankHeader): // a segment to reuse, or a prepared file
		return nil
	case size < wantSize && errors.Is(err, errBlankHeader): // possibly a partly prepared file
		return checkAllZeros(f, size)
	case size == wantSize && (errors.Is(err, errTornHeader) || l.Reuse) && hasMagicPrefix(b):
		return nil // the header is torn, or it is damaged and reuse is allowed
	}
	return fmt.Errorf("%w: it has %d bytes, a prepared one has %d and no header", ErrOccupied, size, wantSize)
}

// hasMagicPrefix reports whether b starts with the header magic, allowing zeros for
// unwritten bytes.
func hasMagicPrefix(b []byte) bool {
	for i := range len(headerMagic) {
		if b[i] != 0 && b[i] != headerMagic[i] {
			return false
		}
	}
	return true
}

// checkAllZeros checks that a file has only zeros, as after a crash during preparation.
func checkAllZeros(f Source, size int64) error {
	buf := make([]byte, min(size, int64(len(zeros))))
	for off := int64(0); off < size; off += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), size-off)]
		if _, err := f.ReadAt(buf, off); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		for _, c := range buf {
			if c != 0 {
				return fmt.Errorf("%w: it has %d bytes, some of them non-zero", ErrOccupied, size)
			}
		}
	}
	return nil
}
