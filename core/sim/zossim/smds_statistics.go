package zossim

import (
	"time"

	"github.com/mqhk/mqhk/core/format/qesd"
	"github.com/mqhk/mqhk/core/sizing"
)

const (
	ioBaseTime       = 500 * time.Microsecond
	ioPageTime       = 10 * time.Microsecond
	slowVolumeFactor = 10
	maxSMFRecords    = 35 // per member and structure
)

// SetVolumesSlow slows down the I/O to a structure's shared message data sets, or
// restores its speed.
func (g *Group) SetVolumesSlow(structureName string, slow bool) error {
	return g.updateDataSets(structureName, func(d *smds) { d.VolumesSlow = slow })
}

// SMDSStatistics returns the SMF records of all members, including the unfinished ones.
//
// They count each member's reads and writes of SMDS, as IBM MQ does in SMF type 115
// records. The times are calculated; the clock does not advance. A read of another
// member's data set never waits for a buffer.
func (g *Group) SMDSStatistics() []qesd.Record {
	g.mu.Lock()
	defer g.mu.Unlock()
	var records []qesd.Record
	for _, s := range g.sortedStructures() {
		for _, d := range s.DataSets {
			records = append(records, d.Statistics...)
		}
	}
	return records
}

// currentRecord returns the record in which the owner counts. A new one starts on each
// day with I/O, and when DSBUFS changes.
func (s *smds) currentRecord() *qesd.Record {
	now := s.structure.group.now()
	buffers := int64(s.bufferCount())
	date := now.Format(time.DateOnly)
	if n := len(s.Statistics); n == 0 || s.Statistics[n-1].Date != date || s.Statistics[n-1].Buffers != buffers {
		s.Statistics = lastN(append(s.Statistics, qesd.Record{
			Date: date, QueueManager: s.Owner, Structure: s.structure.Name, Buffers: buffers, BufferSize: s.structure.DSBlock,
		}), maxSMFRecords)
	}
	r := &s.Statistics[len(s.Statistics)-1]
	r.Time = now.Format(time.TimeOnly)
	return r
}

// countWrite counts a write of length bytes to a block, unless it is part of a recovery.
func (s *smds) countWrite(block, length int) {
	if s.structure.failed() {
		return
	}
	r := s.currentRecord()
	r.BufferRequests++
	s.Buffers.countRequest(s, block, false /* isRead */)
	s.countOwnerIO(r, &r.Writes, length)
}

// countRead counts a read of length bytes from a block, in the record of the reader.
func (s *smds) countRead(reader *member, block, length int) {
	r := s.structure.dataSet(reader.Name).currentRecord()
	r.BufferRequests++
	switch {
	case reader.Name != s.Owner:
		s.countIO(&r.OtherReads, length)
		r.MaxUsed = max(r.MaxUsed, 1)
	case s.Buffers.countRequest(s, block, true /* isRead */):
		s.countOwnerIO(r, &r.Reads, length)
	default:
		r.ReadsSaved++
	}
}

// countIO counts one I/O to the data set and returns its duration.
func (s *smds) countIO(io *qesd.IO, length int) time.Duration {
	pages := sizing.DivideUp(int64(length), pageSize)
	duration := ioBaseTime + time.Duration(pages)*ioPageTime
	if s.VolumesSlow {
		duration *= slowVolumeFactor
	}
	io.Requests++
	io.Pages += pages
	io.Time += duration
	return duration
}

// countOwnerIO counts an I/O of the owner, which has just requested a buffer for it.
func (s *smds) countOwnerIO(r *qesd.Record, io *qesd.IO, length int) {
	duration := s.countIO(io, length)
	busy := int64(s.Buffers.Busy)
	r.MaxUsed = max(r.MaxUsed, min(busy, r.Buffers))
	if waiting := busy - r.Buffers; waiting > 0 {
		r.NoBuffer++
		r.FreeWaits++
		r.MaxFreeWaiters = max(r.MaxFreeWaiters, waiting)
		// All buffers become free once per I/O time.
		io.Wait += time.Duration(sizing.DivideUp(waiting, r.Buffers)) * duration
	}
}
