package engine

import (
	"github.com/mqhk/mqhk/internal/fsys"
)

// Options configure a queue manager. They must be the same at every start, except those
// that control how log records are written. The package comment defines terms such as
// media image, checkpoint and unit of work.
type Options struct {
	// Disk holds the log segments and Dir.
	Disk fsys.FS
	// Dir is the directory for the object files and the control file.
	Dir string
	// Files names the files in Dir. If nil, all are stored directly in Dir.
	Files FileLayout
	// Threshold is the segment size in bytes at which the log rotates to the next
	// segment. It is not a hard limit. If zero, the log rotates when a segment is full.
	Threshold int64
	// Costs sets the log space used by each operation. If nil, records are not padded.
	Costs *Costs
	// PartSize is the maximum number of message bytes in one log record. Longer messages
	// are split and may span segments. If zero, messages are never split.
	PartSize int
	// ImagePartSize is the maximum number of bytes in one record of a media image. It
	// defaults to PartSize. If that is zero too, the limit is 8 KiB, except for a record
	// that holds a single longer message.
	ImagePartSize int
	// Detail logs data that only log dumps need: the queue name in each put and get, a
	// link to the previous record of the same unit of work, and extra records that begin
	// a unit of work and end a backout.
	Detail bool
	// Essential reports whether a start requires an object, such as the queue manager
	// object. Start recovers essential objects that are damaged. If nil, no object is
	// essential.
	Essential func(Ref) bool
	// Recoverable reports whether media recovery is enabled for an object. It receives
	// the object's attributes and those of the object that the field Manager names; the
	// result must depend on nothing else. If nil, all objects are recoverable. It runs
	// with the engine locked and must not call the engine.
	//
	// No log is retained for an unrecoverable object. If a start finds such an object
	// damaged, it discards the uncommitted work on the object. [Engine.Alter] records a
	// media image of an object before it becomes recoverable.
	Recoverable func(ref Ref, attributes, manager map[string]string) bool
	// Manager is the object, usually the queue manager object, whose attributes are
	// passed to Recoverable. It is optional.
	Manager Ref
	// Rules returns the limits on puts and gets, given a queue or the Manager object and
	// its attributes. If nil, there are no limits. It runs with the engine locked.
	Rules func(Ref, map[string]string) Rules
	// NoSync skips syncs, for speed when durability does not matter; see [wal.Options].
	NoSync bool
}

// Costs specifies how many log bytes each operation uses, including record headers, as in
// IBM's table of log overhead. Each record is rounded up to [wal.Align]. A record that is
// shorter than its cost is padded with zeros; a longer record uses the space it needs.
type Costs struct {
	Put    int // in addition to the message body
	Get    int
	Commit int
	// Backout is per unit of work; BackoutEach is added for each put or get in it.
	Backout, BackoutEach  int
	Define, Delete, Alter int
	Image                 int // in addition to the image content
	// Checkpoint is per checkpoint; CheckpointUnit is added for each active unit of work.
	Checkpoint, CheckpointUnit int
	// Part is the overhead of each part of a split message, including the first.
	// ImagePart is the overhead of each part of an image.
	Part, ImagePart int
}

// auxRecordSize is the size of the auxiliary records that begin or end a unit of work,
// image or checkpoint. It is subtracted from the cost of the operation's main record, so
// that the operation as a whole uses the space given in [Costs].
const auxRecordSize = 64

func (c *Costs) checkpointUnitSize() int {
	if c == nil {
		return 0
	}
	return c.CheckpointUnit
}

// recordSize returns the padded size of a record with the given payload length, or 0 for
// no padding.
func (c *Costs) recordSize(r *record, payload int) int {
	if c == nil {
		return 0
	}
	switch r.kind {
	case recPut:
		return c.Put + len(r.message.Body)
	case recPutLong:
		return c.Put + c.Part + len(r.message.Body)
	case recPutPart:
		return c.Part + len(r.message.Body)
	case recGet:
		return c.Get
	case recCommit:
		return c.Commit - r.auxBytes
	case recBackout:
		return c.Backout + c.BackoutEach*r.undone - r.auxBytes
	case recDefine:
		return c.Define
	case recDelete:
		return c.Delete
	case recAlter:
		return c.Alter
	case recImage:
		return c.Image - auxRecordSize // less the recImageEnd record
	case recImagePart:
		return c.ImagePart + payload
	case recCheckpoint:
		return c.Checkpoint - 2*auxRecordSize // less one recCheckpointPart and the recCheckpointEnd record
	case recCheckpointPart:
		return auxRecordSize + c.CheckpointUnit*len(r.table.units)
	case recUnitBegin, recBackoutEnd, recImageEnd, recCheckpointEnd:
		return auxRecordSize
	}
	return 0
}
