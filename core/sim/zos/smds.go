package zos

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
)

// controlBlocks are the header and the space map at the start of a data set.
const controlBlocks = 2

func validBlockSize(n int64) bool { return n >= 8<<10 && n <= 1<<20 && n&(n-1) == 0 }

// smds is the shared message data set of one structure and member. A block
// belongs to one queue; each message starts on a new page.
type smds struct {
	Owner string
	Allocation

	DSBufs   int    // 0: use the structure's value
	DSExpand string // YES or NO; empty: use the structure's value
	Disabled bool   // ACCESS(DISABLED)

	FailedAt time.Time       `json:"-"`
	Stopped  map[string]bool `json:"-"` // members that issued STOP SMDSCONN
	// Stamp changes with the content. The header has the same value, unless the
	// file was replaced by a copy.
	Stamp        uint64            `json:"-"`
	Cursors      map[string]cursor `json:"-"` // by queue
	Buffers      bufferPool        `json:"-"`
	ExpansionDue time.Time         `json:"-"` // zero unless an expansion is in progress
	WarnedFull   bool              `json:"-"`
	WarnedAlmost bool              `json:"-"`

	structure  *structure
	refs       []int32 // messages per block
	usedBlocks int
	lowestFree int // no lower block is free
	messages   int
	file       fsys.File
	dirty      bool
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
	d.refs = make([]int32, d.Tracks*trackSize/s.DSBlock)
	return d
}

func (d *smds) name() string     { return d.structure.dataSetName(d.Owner) }
func (d *smds) owner() *member   { return d.structure.group.member(d.Owner) }
func (d *smds) blockSize() int   { return int(d.structure.DSBlock) }
func (d *smds) dataBlocks() int  { return len(d.refs) - controlBlocks }
func (d *smds) failed() bool     { return !d.FailedAt.IsZero() }
func (d *smds) percentUsed() int { return d.usedBlocks * 100 / d.dataBlocks() }

// id names the data set in messages.
func (d *smds) id() string { return fmt.Sprintf("SMDS(%s) CFSTRUCT(%s)", d.Owner, d.structure.Name) }

func (d *smds) connectedTo(m *member) bool { return !d.Stopped[m.Name] }
func (d *smds) availableTo(m *member) bool { return d.connectedTo(m) && !d.Disabled && !d.failed() }

func (d *smds) header() []byte {
	return fmt.Appendf(nil, "CSQESMDS %s %s %016X\n", d.structure.group.Spec.Name, d.id(), d.Stamp)
}

// format replaces the data set with an empty one of the same size.
func (d *smds) format() error {
	if err := d.close(); err != nil {
		return err
	}
	g := d.structure.group
	d.Stamp, d.FailedAt = g.nextLRSN(), time.Time{}
	return errors.Join(allocate(g.disk, d.name(), d.header(), d.Tracks*trackSize), g.disk.SyncDir(dasdDir))
}

func (d *smds) open() (err error) {
	if d.file == nil {
		d.file, err = d.structure.group.disk.OpenWrite(onDASD(d.name()))
	}
	return err
}

func (d *smds) close() error {
	if d.file == nil {
		return nil
	}
	var err error
	if d.dirty {
		d.Stamp = d.structure.group.nextLRSN()
		_, err = d.file.WriteAt(d.header(), 0)
		err = errors.Join(err, d.file.Sync())
	}
	err = errors.Join(err, d.file.Close())
	d.file, d.dirty = nil, false
	return err
}

// verify fails the data set if its header does not match the structure.
func (d *smds) verify() {
	if d.failed() || d.Disabled || d.structure.failed() {
		return
	}
	header := make([]byte, len(d.header()))
	err := d.open()
	if err == nil {
		_, err = d.file.ReadAt(header, 0)
	}
	if err != nil || !bytes.Equal(header, d.header()) {
		d.report("CSQE232E", "%s data set %s cannot be used because the identification information in the header record is incorrect", d.id(), d.name())
		d.fail()
	}
}

func (d *smds) fail() {
	d.FailedAt = d.structure.group.now()
	d.report("CSQE241I", "%s now has STATUS(FAILED)", d.id())
}

// report issues a message on the owner, or on a peer while the owner is down.
func (d *smds) report(id, format string, args ...any) {
	m := d.owner()
	if peer := d.structure.group.anyMember(); !m.active() && peer != nil {
		m = peer
	}
	m.issue(id, format, args...)
}

// checkSpace returns an error if the owner cannot write length bytes for a queue.
func (d *smds) checkSpace(q *queue, length int) error {
	if !d.availableTo(d.owner()) {
		return ErrSMDSUnavailable
	}
	if c, ok := d.Cursors[q.Name]; ok {
		length -= d.blockSize() - c.Offset
	}
	if length <= (d.dataBlocks()-d.usedBlocks)*d.blockSize() {
		return nil
	}
	if !d.WarnedFull {
		d.report("CSQE239I", "%s data set %s has become full so new large messages can no longer be stored in it", d.id(), d.name())
	}
	d.WarnedFull = true
	d.startExpansion()
	return fmt.Errorf("%s is full: %w", d.id(), ErrMediumFull)
}

// write stores a body and sets the location of msg. The blocks count as used
// once the message is enqueued.
func (d *smds) write(q *queue, msg *message, body []byte) error {
	if err := d.open(); err != nil {
		return err
	}
	d.dirty = true
	c, partial := d.Cursors[q.Name]
	loc := location{Offset: c.Offset, CRC: crc32.ChecksumIEEE(body)}
	free := max(d.lowestFree, controlBlocks)
	for ; len(body) > 0; partial = false {
		if !partial {
			for free < len(d.refs) && d.refs[free] > 0 {
				free++
			}
			if free == len(d.refs) {
				return ErrMediumFull
			}
			c = cursor{Block: free}
			free++
		}
		n := min(len(body), d.blockSize()-c.Offset)
		if _, err := d.file.WriteAt(body[:n], int64(c.Block)*d.structure.DSBlock+int64(c.Offset)); err != nil {
			return err
		}
		d.Buffers.request(d, c.Block, false)
		loc.Blocks, body = append(loc.Blocks, c.Block), body[n:]
		c.Offset += (n + pageSize - 1) / pageSize * pageSize
	}
	msg.Location, d.lowestFree = loc, free
	if d.Cursors == nil {
		d.Cursors = map[string]cursor{}
	}
	if d.Cursors[q.Name] = c; c.Offset == d.blockSize() {
		delete(d.Cursors, q.Name)
	}
	return nil
}

func (d *smds) read(reader *member, msg *message) ([]byte, error) {
	if !d.availableTo(reader) {
		return nil, ErrSMDSUnavailable
	}
	body := make([]byte, msg.Length)
	rest, offset := body, msg.Location.Offset
	err := d.open()
	for i := 0; err == nil && i < len(msg.Location.Blocks); i++ {
		block, n := msg.Location.Blocks[i], min(len(rest), d.blockSize()-offset)
		_, err = d.file.ReadAt(rest[:n], int64(block)*d.structure.DSBlock+int64(offset))
		rest, offset = rest[n:], 0
		if reader.Name == d.Owner {
			d.Buffers.request(d, block, true)
		}
	}
	if err != nil || crc32.ChecksumIEEE(body) != msg.Location.CRC {
		reader.issue("CSQI034E", "Block of the message data for entry ID %012X in CFSTRUCT(%s) does not match the data in SMDS(%s)", msg.ID, d.structure.Name, d.Owner)
		d.fail()
		return nil, ErrSMDSUnavailable
	}
	return body, nil
}

// account marks the blocks of a message as used (delta 1) or releases them (-1).
func (d *smds) account(msg *message, delta int) {
	d.messages += delta
	for _, block := range msg.Location.Blocks {
		if d.refs[block] == 0 {
			d.usedBlocks++
		}
		if d.refs[block] += int32(delta); d.refs[block] == 0 {
			d.usedBlocks--
			d.lowestFree = min(d.lowestFree, block)
			maps.DeleteFunc(d.Cursors, func(_ string, c cursor) bool { return c.Block == block })
		}
	}
}

func (d *smds) bufferCount() int {
	if d.DSBufs > 0 {
		return d.DSBufs
	}
	return d.structure.DSBufs
}

const (
	// ioTime is how long a block I/O holds its buffer. The simulated clock stands
	// still during a unit of work, so all of its I/Os overlap.
	ioTime = 10 * time.Millisecond
	// statisticsInterval is STATIME. The buffer statistics restart after it.
	statisticsInterval = 24 * time.Hour
)

// bufferPool models the owner's DSBUFS buffers. A request that finds none free
// is counted as a wait, but takes no time.
type bufferPool struct {
	Busy      int
	BusyUntil time.Time
	Saved     []int // blocks that are still in a buffer, oldest first

	IntervalEnd       time.Time
	LowestFree        int // negative: the most requests that waited at once; valid if Requests > 0
	Requests, Waits   int
	Reads, ReadsSaved int
}

func (p *bufferPool) request(d *smds, block int, read bool) {
	now, total := d.structure.group.now(), d.bufferCount()
	p.expire(now)
	saved := slices.Contains(p.Saved, block)
	if !saved {
		p.Saved = lastN(append(p.Saved, block), total)
	}
	if read {
		p.Reads++
	}
	if read && saved {
		p.ReadsSaved++
		return
	}
	if now.After(p.BusyUntil) {
		p.Busy, p.BusyUntil = 0, now.Add(ioTime)
	}
	p.Busy++
	if p.Requests++; p.Requests == 1 || total-p.Busy < p.LowestFree {
		p.LowestFree = total - p.Busy
	}
	if p.Busy > total {
		p.Waits++
	}
}

// expire starts a new statistics interval if the current one is over.
func (p *bufferPool) expire(now time.Time) {
	if !now.Before(p.IntervalEnd) {
		*p = bufferPool{Saved: p.Saved, IntervalEnd: now.Add(statisticsInterval)}
	}
}
