package zossim

import (
	"slices"
	"time"
)

// bufferCount returns the number of buffers (DSBUFS) for the data set.
func (s *smds) bufferCount() int {
	if s.DSBufs > 0 {
		return s.DSBufs
	}
	return s.structure.DSBufs
}

const (
	// ioTime is how long the read or write of a block occupies its buffer. The simulated
	// clock does not advance during a unit of work, so all I/O operations of a unit
	// overlap.
	ioTime = 10 * time.Millisecond
	// statisticsInterval is the default of STATIME in "Using CSQ6SYSP". The buffer statistics
	// are reset after each interval.
	statisticsInterval = 30 * time.Minute
)

// bufferPool models the owner's buffers for the data set, whose number DSBUFS sets. A
// request that finds no free buffer is counted as a wait, but takes no time. The field
// names follow IBM's report CSQE285I, in which "saved" means cached.
//
// The buffers hold no data and serve only to produce statistics.
type bufferPool struct {
	Busy      int // buffers in use until BusyUntil, plus waiting requests
	BusyUntil time.Time
	Saved     []int // the blocks that are cached in a buffer, oldest first

	IntervalEnd time.Time
	// LowestFree is the lowest number of free buffers in this interval; -n means that n
	// requests waited at once. It is valid if Requests > 0.
	LowestFree        int
	Requests, Waits   int
	Reads, ReadsSaved int // all reads, and the reads that found their block cached
}

// countRequest counts a read or write of one block in the buffer statistics. It
// reports whether the request needs I/O.
func (p *bufferPool) countRequest(d *smds, block int, isRead bool) bool {
	now := d.structure.group.now()
	total := d.bufferCount()
	p.expire(now)
	cached := slices.Contains(p.Saved, block)
	if !cached {
		p.Saved = lastN(append(p.Saved, block), total)
	}
	if isRead {
		p.Reads++
	}
	if isRead && cached {
		p.ReadsSaved++
		return false
	}
	if now.After(p.BusyUntil) {
		p.Busy = 0
		p.BusyUntil = now.Add(ioTime)
	}
	p.Busy++
	p.Requests++
	if p.Requests == 1 || total-p.Busy < p.LowestFree {
		p.LowestFree = total - p.Busy
	}
	if p.Busy > total {
		p.Waits++
	}
	return true
}

// expire starts a new statistics interval if the current one is over.
func (p *bufferPool) expire(now time.Time) {
	if !now.Before(p.IntervalEnd) {
		*p = bufferPool{Saved: p.Saved, IntervalEnd: now.Add(statisticsInterval)}
	}
}
