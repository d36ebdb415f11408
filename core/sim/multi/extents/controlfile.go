package extents

import (
	"errors"
	"fmt"
	"hash/crc32"
	"path"

	"github.com/mqhk/mqhk/internal/fsys"
)

// ControlName is the name of the log control file, and ActiveName that of the directory
// of extents next to it.
const (
	ControlName = "amqhlctl.lfh"
	ActiveName  = "active"
)

// The control file has two slots of equal size. Each write goes to the slot that does not
// hold the newest valid state, so a torn write loses nothing. The file is updated in
// place, so extents can be released even when the file system is full. It is replaced
// only when the list outgrows the slots.
//
// A slot contains (offset, length):
//
//	 0  8  generation, from 1; the higher one wins
//	 8  4  n, the length of the state
//	12  4  CRC-32C of the preceding bytes and the state
//	16  n  the state
//
// The checksum covers the generation because a torn write can leave a new header in front
// of the slot's old state.
const (
	slotHeaderSize = 16
	minSlotSize    = 4096
)

// controlFile reads and writes the log control file.
type controlFile struct {
	disk       fsys.FS
	name       string
	slotSize   int64
	newest     int // index of the slot with the newest durable state
	generation uint64
}

// create replaces the file with one whose slots have space for twice the state.
func (f *controlFile) create(state []byte) error {
	slot := int64(minSlotSize)
	for slot < 2*int64(slotHeaderSize+len(state)) {
		slot *= 2
	}
	content := make([]byte, 2*slot)
	copy(content, encodeSlot(f.generation+1, state))
	if err := fsys.Replace(f.disk, f.name, content); err != nil {
		f.slotSize = 0 // either file may be there now, so the next write creates it again
		return err
	}
	f.slotSize, f.newest, f.generation = slot, 0, f.generation+1
	return nil
}

// write durably stores state. After an error the previous state remains valid, and the
// next write retries the same slot.
func (f *controlFile) write(state []byte) error {
	if f.slotSize == 0 || int64(slotHeaderSize+len(state)) > f.slotSize {
		return f.create(state)
	}
	file, err := f.disk.OpenWrite(f.name)
	if err != nil {
		return fmt.Errorf("writing log control file %s: %w", f.name, err)
	}
	_, err = file.WriteAt(encodeSlot(f.generation+1, state), int64(1-f.newest)*f.slotSize)
	if err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("writing log control file %s: %w", f.name, err)
	}
	f.newest, f.generation = 1-f.newest, f.generation+1
	return nil
}

func encodeSlot(generation uint64, state []byte) []byte {
	b := littleEndian.AppendUint64(make([]byte, 0, slotHeaderSize+len(state)), generation)
	b = littleEndian.AppendUint32(b, uint32(len(state)))
	b = littleEndian.AppendUint32(b, slotChecksum(b, state))
	return append(b, state...)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func slotChecksum(head, state []byte) uint32 {
	return crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, state)
}

// openControl reads the newest state. The error is a *[ControlError].
func openControl(d fsys.FS, dir string) (*controlFile, *controlState, error) {
	return readControl(d, path.Join(dir, ControlName))
}

func readControl(d fsys.FS, name string) (*controlFile, *controlState, error) {
	f := &controlFile{disk: d, name: name}
	content, err := fsys.ReadAll(d, f.name)
	var c *controlState
	if err == nil {
		c, err = f.decode(content)
	}
	if err != nil {
		return nil, nil, &ControlError{Name: f.name, Err: err}
	}
	return f, c, nil
}

// decode returns the newest valid state in content.
func (f *controlFile) decode(content []byte) (*controlState, error) {
	f.slotSize = int64(len(content) / 2)
	if f.slotSize < minSlotSize {
		return nil, fmt.Errorf("%w: only %d bytes long", ErrTorn, len(content))
	}
	var newest *controlState
	lastErr := ErrTorn
	for i := range 2 {
		generation, state, err := decodeSlot(content[int64(i)*f.slotSize:][:f.slotSize])
		var c *controlState
		if err == nil {
			c, err = decodeControl(state)
		}
		switch {
		case err != nil:
			lastErr = err
		case newest == nil || generation > f.generation:
			newest, f.newest, f.generation = c, i, generation
		}
	}
	if newest == nil {
		return nil, lastErr
	}
	return newest, nil
}

func decodeSlot(b []byte) (uint64, []byte, error) {
	n := int64(littleEndian.Uint32(b[8:]))
	if slotHeaderSize+n > int64(len(b)) || slotChecksum(b[:12], b[slotHeaderSize:slotHeaderSize+n]) != littleEndian.Uint32(b[12:]) {
		return 0, nil, fmt.Errorf("%w: no complete state", ErrTorn)
	}
	return littleEndian.Uint64(b), b[slotHeaderSize : slotHeaderSize+n], nil
}
