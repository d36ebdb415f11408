package engine

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

// ErrNoNextSegment is wrapped by [Platform.NextSegment] when no new segment is currently
// available.
var ErrNoNextSegment = errors.New("the platform has no next log segment now")

// Platform is implemented by each simulated system. It names and lists the log segments,
// and is told of new recovery points so that it can report them as MQ does. Its methods
// run with the engine locked and must not call the engine.
//
// A new segment is added in two steps. NextSegment lists it without a start position, and
// SegmentStarted supplies that position once the engine has switched to the segment.
type Platform interface {
	// Now returns the queue manager's time, in any zone. It may go backwards.
	Now() time.Time
	// Segments lists the log segments, oldest first. The last segment has a zero Start if
	// SegmentStarted has not been recorded for it.
	Segments() []wal.Segment
	// Open opens a segment for reading. The error wraps fs.ErrNotExist if it is missing.
	Open(name string) (wal.Source, error)
	// NextSegment durably appends a new segment, without a start position, to the list
	// and returns its layout. If the last listed segment has no start position,
	// NextSegment returns that segment again.
	//
	// If the error wraps [ErrNoNextSegment] and the engine wanted a new segment only
	// because of [Options.Threshold], it continues in the current segment.
	// [Engine.Rotate] and writes to a full segment return the error.
	NextSegment(ctx context.Context) (wal.Layout, error)
	// SegmentStarted reports the start position of the last listed segment. records is
	// the number of records written to earlier segments since Create, Start or Resume. If
	// Start or Resume finds the position missing from the list, it calls SegmentStarted
	// again with zero records. An error is passed on to the operation that caused the
	// change of segment, but the change is not undone.
	SegmentStarted(s wal.Segment, records uint64) error
	// CheckpointCompleted is called when a checkpoint is durable.
	CheckpointCompleted(points RecoveryPoints)
	// ImageRecorded is called when a media image is durable.
	ImageRecorded(object Ref, points RecoveryPoints)
}

// LogPoint is the position and time of a log record. The position is a log sequence
// number (LSN), a byte offset counted across all segments.
type LogPoint struct {
	LSN wal.LSN
	// Time is the platform's time, in UTC with nanosecond precision.
	Time time.Time
}

// older returns the point with the lower LSN.
func (p LogPoint) older(other LogPoint) LogPoint {
	if other.LSN < p.LSN {
		return other
	}
	return p
}

// RecoveryPoints are the positions from which the log is still required.
type RecoveryPoints struct {
	// Checkpoint is the start of the last complete checkpoint.
	Checkpoint LogPoint
	// Restart is where the next restart starts reading: the older of Checkpoint and the
	// first record of the oldest unit of work that was active at that checkpoint. Only a
	// checkpoint moves it, because only a checkpoint writes all committed changes to the
	// object files.
	Restart LogPoint
	// Media is the oldest media recovery point of any object, or Checkpoint if that is
	// older. Media recovery reads nothing before it. An object's media recovery point is
	// the start of its last complete image or, without one, its definition.
	Media LogPoint
}
