package extents

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/wal"
)

// controlState is the content of the log control file.
type controlState struct {
	id      wal.ID
	kind    Kind
	pages   int
	first   int       // number of the first extent of a linear log
	created time.Time // when logging started

	restart, media wal.LSN // restart and media recovery points of the last checkpoint
	list           []entry // oldest first; the last may not be started yet
	// released are the extents that the last checkpoint released. If a crash prevented
	// their removal, Open lists them again and they keep their archived flag.
	released []entry
}

// entry is an extent in the control file's list.
type entry struct {
	number   int
	start    wal.LSN // 0 if not known to be started
	archived bool
}

func (e entry) name() string { return mq.ExtentName(e.number) }

const (
	controlMagic      = "mqhklfh\x01"
	entryBytes        = 13
	controlHeaderSize = 8 + 16 + 1 + 4 + 4 + 8 + 8 + 8 + 4 + 4
)

var littleEndian = binary.LittleEndian

func (c *controlState) encode() []byte {
	b := append([]byte(controlMagic), c.id[:]...)
	linear := byte(0)
	if c.kind == Linear {
		linear = 1
	}
	b = append(b, linear)
	b = littleEndian.AppendUint32(b, uint32(c.pages))
	b = littleEndian.AppendUint32(b, uint32(c.first))
	began := int64(0)
	if !c.created.IsZero() {
		began = c.created.UnixNano()
	}
	b = littleEndian.AppendUint64(b, uint64(began))
	b = littleEndian.AppendUint64(b, uint64(c.restart))
	b = littleEndian.AppendUint64(b, uint64(c.media))
	b = littleEndian.AppendUint32(b, uint32(len(c.list)))
	b = littleEndian.AppendUint32(b, uint32(len(c.released)))
	return appendEntries(appendEntries(b, c.list), c.released)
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

// decodeControl is the inverse of encode. Its errors wrap [ErrTorn].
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
	if began := int64(littleEndian.Uint64(b[33:])); began != 0 {
		c.created = time.Unix(0, began).UTC()
	}
	listed, released := int64(littleEndian.Uint32(b[57:])), int64(littleEndian.Uint32(b[61:]))
	if int64(len(b)-controlHeaderSize) != (listed+released)*entryBytes || b[24] > 1 {
		return nil, fmt.Errorf("%w: inconsistent lengths", ErrTorn)
	}
	all, err := readEntries(b[controlHeaderSize:])
	if err != nil {
		return nil, err
	}
	c.list, c.released = all[:listed:listed], all[listed:]
	return c, c.validate()
}

func readEntries(b []byte) ([]entry, error) {
	list := make([]entry, 0, len(b)/entryBytes)
	for ; len(b) > 0; b = b[entryBytes:] {
		if b[12] > 1 {
			return nil, fmt.Errorf("%w: invalid archived flag", ErrTorn)
		}
		list = append(list, entry{int(littleEndian.Uint32(b)), wal.LSN(littleEndian.Uint64(b[4:])), b[12] == 1})
	}
	return list, nil
}

// validate checks that the list is in log order and that only the last entry lacks a
// start.
func (c *controlState) validate() error {
	for i, e := range c.list {
		switch {
		case e.number != mq.WrapExtentNumber(e.number),
			e.start == 0 && i < len(c.list)-1,
			i > 0 && e.start != 0 && e.start < c.list[i-1].start,
			i > 0 && c.kind == Linear && e.number != mq.WrapExtentNumber(c.list[i-1].number+1):
			return fmt.Errorf("%w: extent %d is invalid at list position %d", ErrTorn, e.number, i+1)
		}
	}
	if c.pages <= 0 {
		return fmt.Errorf("%w: invalid extent size of %d pages", ErrTorn, c.pages)
	}
	return nil
}
