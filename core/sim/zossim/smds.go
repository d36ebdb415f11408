package zossim

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"time"

	"github.com/mqhk/mqhk/core/format/qesd"
	"github.com/mqhk/mqhk/internal/fsys"
)

// controlBlocks is the number of blocks at the start of a data set that hold no messages:
// the header and the space map.
const controlBlocks = 2

// smds is the shared message data set of one structure and member. It is divided into
// blocks. A block holds messages of only one queue, and each message starts on a new 4
// KiB page.
type smds struct {
	Owner string // the member that writes to the data set; all members read from it
	Allocation

	DSBufs   int    // number of buffers; 0 selects the structure's value
	DSExpand string // whether to expand automatically, YES or NO; empty selects the structure's value
	Disabled bool   // ACCESS(DISABLED)
	// Unformatted is set at an alternative site until the data set is first used.
	Unformatted bool `json:",omitempty"`

	FailedAt time.Time       `json:"-"`
	Stopped  map[string]bool `json:"-"` // the members that closed their connection with STOP SMDSCONN
	// Stamp is a version number that changes whenever the content changes. The file's
	// header holds the same value, unless the file was replaced by an older copy.
	Stamp        uint64            `json:"-"`
	Cursors      map[string]cursor `json:"-"` // where each queue writes its next message, by queue name
	Buffers      bufferPool        `json:"-"`
	Statistics   []qesd.Record     `json:"-"` // the owner's SMF records, oldest first
	ExpansionDue time.Time         `json:"-"` // zero unless an expansion is in progress
	WarnedFull   bool              `json:"-"` // the "has become full" message (CSQE239I) has been issued
	WarnedAlmost bool              `json:"-"` // the "almost full" message (CSQE213I, at 90%) has been issued

	structure *structure
	refCounts []int32 // for each block, the number of messages that use it
	// index of the first block that may be free; all blocks before it are in use
	usedBlocks     int
	firstFreeBlock int // all blocks before this one are in use
	messages       int // number of messages in the data set
	file           fsys.File
	dirty          bool // the content has changed since the file was opened
}

// cursor is the start of the free space in the block that a queue wrote last.
type cursor struct{ Block, Offset int }

// location is the place of a message body in an SMDS.
type location struct {
	Blocks []int
	Offset int // in the first block
	CRC    uint32
}

func newSMDS(s *structure, owner string) *smds {
	spec := s.group.Spec.SMDS
	d := &smds{Owner: owner, structure: s}
	d.Allocation = newAllocation(max(spec.Primary, (controlBlocks+1)*s.DSBlock), spec)
	d.refCounts = make([]int32, d.Tracks*trackSize/s.DSBlock)
	return d
}

func (s *smds) name() string     { return s.structure.dataSetName(s.Owner) }
func (s *smds) owner() *member   { return s.structure.group.member(s.Owner) }
func (s *smds) blockSize() int   { return int(s.structure.DSBlock) }
func (s *smds) dataBlocks() int  { return len(s.refCounts) - controlBlocks }
func (s *smds) failed() bool     { return !s.FailedAt.IsZero() }
func (s *smds) percentUsed() int { return s.usedBlocks * 100 / s.dataBlocks() }

// id returns the text that identifies the data set in console messages.
func (s *smds) id() string { return fmt.Sprintf("SMDS(%s) CFSTRUCT(%s)", s.Owner, s.structure.Name) }

func (s *smds) connectedTo(m *member) bool { return !s.Stopped[m.Name] }
func (s *smds) availableTo(m *member) bool { return s.connectedTo(m) && !s.Disabled && !s.failed() }

func (s *smds) header() []byte {
	return fmt.Appendf(nil, "CSQESMDS %s %s %016X\n", s.structure.group.Spec.Name, s.id(), s.Stamp)
}

// format replaces the data set with an empty one of the same size.
func (s *smds) format() error {
	if err := s.close(); err != nil {
		return err
	}
	g := s.structure.group
	s.Stamp = g.nextLRSN()
	s.FailedAt = time.Time{}
	s.Unformatted = false
	return errors.Join(allocateDataSet(g.disk, s.name(), s.header(), s.Tracks*trackSize), g.disk.SyncDir(dasdDir))
}

func (s *smds) open() (err error) {
	if s.file == nil {
		s.file, err = s.structure.group.disk.OpenWrite(dataSetPath(s.name()))
	}
	return err
}

// close closes the file. If the content has changed, it first writes a new Stamp to the
// header. A log record sequence number (LRSN) serves as the Stamp.
func (s *smds) close() error {
	if s.file == nil {
		return nil
	}
	var err error
	if s.dirty {
		s.Stamp = s.structure.group.nextLRSN()
		_, err = s.file.WriteAt(s.header(), 0)
		err = errors.Join(err, s.file.Sync())
	}
	err = errors.Join(err, s.file.Close())
	s.file = nil
	s.dirty = false
	return err
}

// verify marks the data set as failed if the file's header is not the expected one, for
// example because the file was restored from an older copy.
func (s *smds) verify() {
	if s.failed() || s.Disabled || s.Unformatted || s.structure.failed() {
		return
	}
	header := make([]byte, len(s.header()))
	err := s.open()
	if err == nil {
		_, err = s.file.ReadAt(header, 0)
	}
	if err != nil || !bytes.Equal(header, s.header()) {
		s.report("CSQE232E", "%s data set %s cannot be used because the identification information in the header record is incorrect", s.id(), s.name())
		s.fail()
	}
}

func (s *smds) fail() {
	s.FailedAt = s.structure.group.now()
	s.report("CSQE241I", "%s now has STATUS(FAILED)", s.id())
}

// report issues a console message on the owner, or on another member while the owner is
// down.
func (s *smds) report(id, format string, args ...any) {
	m := s.owner()
	if peer := s.structure.group.anyMember(); !m.active() && peer != nil {
		m = peer
	}
	m.issue(id, format, args...)
}

// checkSpace returns an error if the owner cannot write length bytes for queue q. If the
// data set is full, it also issues a console message, once, and starts an expansion.
func (s *smds) checkSpace(q *queue, length int) error {
	if !s.availableTo(s.owner()) {
		return ErrSMDSUnavailable
	}
	if c, ok := s.Cursors[q.Name]; ok {
		// The rest of the queue's current block is filled first.
		length -= s.blockSize() - c.Offset
	}
	if length <= (s.dataBlocks()-s.usedBlocks)*s.blockSize() {
		return nil
	}
	if !s.WarnedFull {
		s.report("CSQE239I", "%s data set %s has become full so new large messages can no longer be stored in it", s.id(), s.name())
	}
	s.WarnedFull = true
	s.startExpansion()
	return fmt.Errorf("%s is full: %w", s.id(), ErrMediumFull)
}

// write stores a body and sets the location of msg. It first fills the rest of the block
// that the queue wrote last, and then uses free blocks. The blocks count as used only
// once the message is enqueued; see [smds.account].
func (s *smds) write(q *queue, msg *message, body []byte) error {
	if err := s.open(); err != nil {
		return err
	}
	s.dirty = true
	c, hasPartialBlock := s.Cursors[q.Name]
	loc := location{Offset: c.Offset, CRC: crc32.ChecksumIEEE(body)}
	free := max(s.firstFreeBlock, controlBlocks)
	for ; len(body) > 0; hasPartialBlock = false {
		if !hasPartialBlock {
			for free < len(s.refCounts) && s.refCounts[free] > 0 {
				free++
			}
			if free == len(s.refCounts) {
				return ErrMediumFull
			}
			c = cursor{Block: free}
			free++
		}
		n := min(len(body), s.blockSize()-c.Offset)
		if _, err := s.file.WriteAt(body[:n], int64(c.Block)*s.structure.DSBlock+int64(c.Offset)); err != nil {
			return err
		}
		s.countWrite(c.Block, n)
		loc.Blocks = append(loc.Blocks, c.Block)
		body = body[n:]
		c.Offset += (n + pageSize - 1) / pageSize * pageSize // round up to a whole page
	}
	msg.Location = loc
	s.firstFreeBlock = free
	if s.Cursors == nil {
		s.Cursors = map[string]cursor{}
	}
	s.Cursors[q.Name] = c
	if c.Offset == s.blockSize() {
		delete(s.Cursors, q.Name)
	}
	return nil
}

// read returns the body of msg. If the body is unreadable or has the wrong checksum, read
// marks the data set as failed.
func (s *smds) read(reader *member, msg *message) ([]byte, error) {
	if !s.availableTo(reader) {
		return nil, ErrSMDSUnavailable
	}
	body := make([]byte, msg.Length)
	rest := body
	offset := msg.Location.Offset
	err := s.open()
	for i := 0; err == nil && i < len(msg.Location.Blocks); i++ {
		block := msg.Location.Blocks[i]
		n := min(len(rest), s.blockSize()-offset)
		_, err = s.file.ReadAt(rest[:n], int64(block)*s.structure.DSBlock+int64(offset))
		rest = rest[n:]
		offset = 0
		s.countRead(reader, block, n)
	}
	if err != nil || crc32.ChecksumIEEE(body) != msg.Location.CRC {
		reader.issue("CSQI034E", "Block of the message data for entry ID %012X in CFSTRUCT(%s) does not match the data in SMDS(%s)",
			msg.ID, s.structure.Name, s.Owner)
		s.fail()
		return nil, ErrSMDSUnavailable
	}
	return body, nil
}

// account updates the counts of messages and used blocks. delta is 1 when msg is added to
// a queue, and -1 when it is removed.
func (s *smds) account(msg *message, delta int) {
	s.messages += delta
	for _, block := range msg.Location.Blocks {
		if s.refCounts[block] == 0 {
			s.usedBlocks++
		}
		s.refCounts[block] += int32(delta)
		if s.refCounts[block] == 0 {
			s.usedBlocks--
			s.firstFreeBlock = min(s.firstFreeBlock, block)
			maps.DeleteFunc(s.Cursors, func(_ string, c cursor) bool { return c.Block == block })
		}
	}
}
