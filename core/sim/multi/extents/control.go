package extents

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// controlState is the content of the log control file.
type controlState struct {
	id      wal.ID
	kind    Kind
	pages   int       // size of an extent, in pages
	first   int       // number of the first extent of a linear log
	created time.Time // when logging started

	restart, media wal.LSN // restart and media recovery points of the last checkpoint
	extents        []entry // the extent list, oldest first; the last extent may be empty
	// released holds the extents that the last checkpoint removed from the list so that
	// their files could be deleted or reused. If a crash left the files in place, Open
	// adds them to the list again and takes their archived flags from here.
	released []entry
}

// entry describes one extent in the control file.
type entry struct {
	number   int
	start    wal.LSN // position of the first record; 0 if no record is known yet
	archived bool
}

func (e entry) name() string { return mq.ExtentName(e.number) }

const (
	controlMagic      = "mqhklfh\x01"
	entrySize         = 13                                     // bytes per entry; see encode
	controlHeaderSize = 8 + 16 + 1 + 4 + 4 + 8 + 8 + 8 + 4 + 4 // the fields before the entries
)

var littleEndian = binary.LittleEndian

// encode returns the state in its little-endian binary form. The columns are offset,
// length and content. An LSN (log sequence number) is a position in the log.
//
//	 0   8  magic
//	 8  16  log ID
//	24   1  1 for a linear log
//	25   4  pages per extent
//	29   4  number of the first extent
//	33   8  creation time in Unix nanoseconds, or 0
//	41   8  restart LSN
//	49   8  media recovery LSN
//	57   4  number of listed extents
//	61   4  number of released extents
//	65      entries: number (4), start LSN (8), archived flag (1)
func (c *controlState) encode() []byte {
	b := append([]byte(controlMagic), c.id[:]...)
	linear := byte(0)
	if c.kind == Linear {
		linear = 1
	}
	b = append(b, linear)
	b = littleEndian.AppendUint32(b, uint32(c.pages))
	b = littleEndian.AppendUint32(b, uint32(c.first))
	created := int64(0)
	if !c.created.IsZero() {
		created = c.created.UnixNano()
	}
	b = littleEndian.AppendUint64(b, uint64(created))
	b = littleEndian.AppendUint64(b, uint64(c.restart))
	b = littleEndian.AppendUint64(b, uint64(c.media))
	b = littleEndian.AppendUint32(b, uint32(len(c.extents)))
	b = littleEndian.AppendUint32(b, uint32(len(c.released)))
	return appendEntries(appendEntries(b, c.extents), c.released)
}

func appendEntries(b []byte, list []entry) []byte {
	for _, e := range list {
		b = littleEndian.AppendUint32(b, uint32(e.number))
		b = littleEndian.AppendUint64(b, uint64(e.start))
		archived := byte(0)
		if e.archived {
			archived = 1
		}
		b = append(b, archived)
	}
	return b
}

// decodeControl is the inverse of [controlState.encode], which documents the offsets. Its
// errors wrap [ErrTorn].
func decodeControl(b []byte) (*controlState, error) {
	if len(b) < controlHeaderSize || string(b[:8]) != controlMagic {
		return nil, fmt.Errorf("%w: invalid header", ErrTorn)
	}
	c := &controlState{
		id: wal.ID(b[8:24]), kind: Circular, pages: int(littleEndian.Uint32(b[25:])), first: int(littleEndian.Uint32(b[29:])),
		restart: wal.LSN(littleEndian.Uint64(b[41:])), media: wal.LSN(littleEndian.Uint64(b[49:])),
	}
	if b[24] == 1 {
		c.kind = Linear
	}
	if created := int64(littleEndian.Uint64(b[33:])); created != 0 {
		c.created = time.Unix(0, created).UTC()
	}
	listed, released := int64(littleEndian.Uint32(b[57:])), int64(littleEndian.Uint32(b[61:]))
	if int64(len(b)-controlHeaderSize) != (listed+released)*entrySize || b[24] > 1 {
		return nil, fmt.Errorf("%w: inconsistent lengths", ErrTorn)
	}
	all, err := readEntries(b[controlHeaderSize:])
	if err != nil {
		return nil, err
	}
	c.extents, c.released = all[:listed:listed], all[listed:]
	return c, c.validate()
}

// readEntries is the inverse of appendEntries. Each entry has the extent number at offset
// 0, the start LSN at 4 and the archived flag at 12.
func readEntries(b []byte) ([]entry, error) {
	list := make([]entry, 0, len(b)/entrySize)
	for ; len(b) > 0; b = b[entrySize:] {
		if b[12] > 1 {
			return nil, fmt.Errorf("%w: invalid archived flag", ErrTorn)
		}
		list = append(list, entry{number: int(littleEndian.Uint32(b)), start: wal.LSN(littleEndian.Uint64(b[4:])), archived: b[12] == 1})
	}
	return list, nil
}

// validate checks that the extent list is in log order, that only its last entry lacks a
// start LSN, and that the extent size is positive.
func (c *controlState) validate() error {
	for i, e := range c.extents {
		switch {
		case e.number != mq.WrapExtentNumber(e.number), // the number is out of range
			e.start == 0 && i < len(c.extents)-1,                                                  // an empty extent is not the last
			i > 0 && e.start != 0 && e.start < c.extents[i-1].start,                               // the positions decrease
			i > 0 && c.kind == Linear && e.number != mq.WrapExtentNumber(c.extents[i-1].number+1): // the numbers are not consecutive
			return fmt.Errorf("%w: extent %d is invalid at list position %d", ErrTorn, e.number, i+1)
		}
	}
	if c.pages <= 0 {
		return fmt.Errorf("%w: invalid extent size of %d pages", ErrTorn, c.pages)
	}
	return nil
}

// ControlName is the name of the log control file, and ActiveName that of the directory
// of extents next to it.
const (
	ControlName = "amqhlctl.lfh"
	ActiveName  = "active"
)

// The control file has two slots of equal size. Each write goes to the slot that does not
// hold the newest valid state, so a torn (incomplete) write loses nothing. The file is
// updated in place, so extents can be released even when the file system is full. It is
// replaced only when the state no longer fits in a slot.
//
// A slot contains the following (the columns are offset, length and content):
//
//	 0  8  generation, counted from 1; the slot with the higher one is newer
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
	slotSize   int64  // 0 if the next write must create the file
	newestSlot int    // index of the slot with the newest durable state
	generation uint64 // generation of that slot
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
		f.slotSize = 0 // the old or the new file may exist, so the next write recreates it
		return err
	}
	f.slotSize, f.newestSlot, f.generation = slot, 0, f.generation+1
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
	_, err = file.WriteAt(encodeSlot(f.generation+1, state), int64(1-f.newestSlot)*f.slotSize)
	if err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("writing log control file %s: %w", f.name, err)
	}
	f.newestSlot, f.generation = 1-f.newestSlot, f.generation+1
	return nil
}

func encodeSlot(generation uint64, state []byte) []byte {
	b := littleEndian.AppendUint64(make([]byte, 0, slotHeaderSize+len(state)), generation)
	b = littleEndian.AppendUint32(b, uint32(len(state)))
	b = littleEndian.AppendUint32(b, slotChecksum(b, state))
	return append(b, state...)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func slotChecksum(header, state []byte) uint32 {
	return crc32.Update(crc32.Checksum(header, castagnoli), castagnoli, state)
}

// openControl reads the newest state from the control file in dir. Any error is a
// *[ControlError].
func openControl(d fsys.FS, dir string) (*controlFile, *controlState, error) {
	return readControl(d, path.Join(dir, ControlName))
}

func readControl(d fsys.FS, name string) (*controlFile, *controlState, error) {
	f := &controlFile{disk: d, name: name}
	content, err := fsys.ReadAll(d, f.name)
	var state *controlState
	if err == nil {
		state, err = f.decode(content)
	}
	if err != nil {
		return nil, nil, &ControlError{Name: f.name, Err: err}
	}
	return f, state, nil
}

// decode returns the newest valid state in content, and records the slot size and that
// state's slot and generation in f.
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
			newest, f.newestSlot, f.generation = c, i, generation
		}
	}
	if newest == nil {
		return nil, lastErr
	}
	return newest, nil
}

// decodeSlot returns the generation and the encoded state in a slot; see slotHeaderSize
// for the layout.
func decodeSlot(b []byte) (uint64, []byte, error) {
	n := int64(littleEndian.Uint32(b[8:]))
	if slotHeaderSize+n > int64(len(b)) || slotChecksum(b[:12], b[slotHeaderSize:slotHeaderSize+n]) != littleEndian.Uint32(b[12:]) {
		return 0, nil, fmt.Errorf("%w: no complete state", ErrTorn)
	}
	return littleEndian.Uint64(b), b[slotHeaderSize : slotHeaderSize+n], nil
}
