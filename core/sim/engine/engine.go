// Package engine is the queue manager that the IBM i and Multiplatforms simulators share:
// objects, messages and units of work on a log, with real restart and media recovery. File
// names, IBM's messages and the timing of checkpoints are left to the [Platform].
//
// # Terms
//
//	object         a queue or another named resource; each has one object file
//	unit of work   a transaction; "in doubt" once prepared for a two-phase commit
//	checkpoint     writes the changed objects to their files, and then the checkpoint file
//	media image    a copy of an object in the log; its definition is its first image
//
// # Recovery
//
// Every persistent change is a log record, and one routine applies records, whether they
// are new or read back. An object file and a media image have the same content: the
// attributes and the persistent messages, each marked with the units of work that put or
// got it and have not ended. The log supplies later changes and all outcomes. A restart
// replays the log over the object files; media recovery replays it over an image. Both
// fail if a segment from their recovery point on is missing or damaged.
//
// # Between two commands
//
// [Engine.Suspend] writes the memory file, and [Engine.Resume] removes it. If it is
// missing, the process was killed, which counts as a power failure. Like a running queue
// manager, a resumed one does not notice lost segments; the next recovery does.
//
// An Engine is not safe for concurrent use, except for methods that only read.
package engine

import (
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Errors of the engine, with MQ's reason codes.
var (
	ErrNoObject       = errors.New("object not found")      // 2085
	ErrExists         = errors.New("object already exists") // 2100
	ErrDamaged        = errors.New("the object is damaged (reason 2101)")
	ErrInUse          = errors.New("the queue has uncommitted changes")          // 2042
	ErrNotEmpty       = errors.New("the queue is not empty")                     // 2055
	ErrNoMessage      = errors.New("no message is available")                    // 2033
	ErrUnitEnded      = errors.New("the unit of work is no longer open")         // 2003
	ErrStopped        = errors.New("the queue manager is not running")           // 2059
	ErrNotRecoverable = errors.New("the object can't be recovered from the log") // see Platform.Recoverable
	ErrNotSuspended   = errors.New("the queue manager is not suspended")         // see Load
	ErrCheckpointFile = errors.New("the checkpoint file is missing or damaged")  // see Start
)

// Platform is what the engine needs from a simulated system.
type Platform interface {
	wal.Files
	// Now returns the queue manager's time. It may go backwards.
	Now() time.Time
	// Admit is called before each put (kind is [Put], and m is the message) and get ([Get],
	// and m is nil). It may refuse the call, and may use the engine, for example to take a
	// checkpoint or to back out a unit of work.
	Admit(kind RecordKind, queue *Object, m *Message) error
	// Checkpointed is called when a checkpoint is durable, also during Create and Start.
	Checkpointed(RecoveryPoints)
}

// Options configure a queue manager.
type Options struct {
	Platform Platform
	// Disk holds all files, including the log.
	Disk                       fsys.FS
	CheckpointFile, MemoryFile string
	// ObjectFile names the file of an object. The engine creates the directories.
	ObjectFile func(Ref) string
	// Recoverable reports whether media recovery is enabled for an undamaged object. If it
	// is not, no log is kept for the object. Nil enables it for all.
	Recoverable func(*Engine, *Object) bool
	// Cost returns the number of log bytes to which a record is padded. It may be nil.
	Cost func(*Record) int64
}

// Point is the position and time of a log record. The zero Point means none.
type Point struct {
	wal.Position
	Time time.Time // in UTC
}

// older returns the earlier of two points, ignoring a zero other.
func (p Point) older(other Point) Point {
	if other.LSN != 0 && other.LSN < p.LSN {
		return other
	}
	return p
}

// RecoveryPoints are the positions from which the log is needed.
type RecoveryPoints struct {
	// Checkpoint is the last complete checkpoint.
	Checkpoint Point
	// Restart is where a restart begins: the checkpoint or, if older, the first record of
	// the oldest unit of work that was active then.
	Restart Point
	// Media is the oldest media image of any object, or the checkpoint if that is older.
	Media Point
}

// Status describes the progress of a queue manager.
type Status struct {
	LogID wal.ID
	// RecoveryPoints are those of the last checkpoint; see also [Engine.MediaPoint].
	RecoveryPoints
	// End is the end of the log, in the current segment.
	End wal.Position
	// Last is the newest record.
	Last Point
	// Operations is the number of persistent puts and gets since the checkpoint.
	Operations uint64
	// RecoveryBytes is the amount of log that the start and later media recoveries read.
	RecoveryBytes int64
	// LastUnit and LastSequence are the highest numbers given to a unit of work and to a
	// message.
	LastUnit, LastSequence uint64
}

// Engine is a running queue manager. Changes are durable when their method returns, unless
// it says otherwise.
type Engine struct {
	opts    Options
	status  Status
	objects map[Ref]*Object
	units   map[uint64]*Unit // open or in doubt, by ID
	deleted []Ref            // objects whose files the next checkpoint removes
	log     *wal.Log         // nil if the engine has stopped or was only loaded
	encoded []byte           // reused buffer
}

func newEngine(opts Options) *Engine {
	return &Engine{opts: opts, objects: map[Ref]*Object{}, units: map[uint64]*Unit{}}
}

// Create creates and starts a queue manager without objects. id must be unique.
func Create(opts Options, id wal.ID) (*Engine, error) {
	e := newEngine(opts)
	e.status.LogID = id
	log, err := wal.CreateLog(opts.Disk, opts.Platform, id)
	if err != nil {
		return nil, fmt.Errorf("creating the log: %w", err)
	}
	e.log = log
	if err := e.Checkpoint(); err != nil {
		e.Crash()
		return nil, err
	}
	return e, nil
}

// Status returns the current status. It also works on an engine that is not running.
func (e *Engine) Status() Status {
	s := e.status
	if e.log != nil {
		h := e.log.Current()
		s.End = wal.Position{Segment: h.Number, LSN: h.End}
	}
	return s
}

// Log returns the open log, for changing segments, or nil if the engine is not running.
func (e *Engine) Log() *wal.Log { return e.log }

// MediaPoint returns the media recovery point, including images that were recorded since
// the last checkpoint.
func (e *Engine) MediaPoint() Point {
	oldest := e.status.Checkpoint
	for _, o := range e.objects {
		oldest = oldest.older(o.Image)
	}
	return oldest
}

// minIntervalOperations is the number of operations below which time alone causes no
// checkpoint.
const minIntervalOperations = 100

// CheckpointDue applies MQ's rule: a checkpoint is due after 10,000 operations, or after 30
// minutes with at least 100.
func (e *Engine) CheckpointDue() bool {
	n := e.status.Operations
	return n >= sizing.CheckpointOperations ||
		n >= minIntervalOperations && e.opts.Platform.Now().Sub(e.status.Checkpoint.Time).Abs() >= sizing.CheckpointTime
}

// write logs a record and applies it. It is durable after the next force.
func (e *Engine) write(r *Record) error {
	if e.log == nil {
		return ErrStopped
	}
	r.Time = e.opts.Platform.Now().UTC()
	var size int64
	if e.opts.Cost != nil {
		size = e.opts.Cost(r)
	}
	e.encoded = r.encode(e.encoded[:0])
	position, err := e.log.Append(e.encoded, size)
	if err != nil {
		return err
	}
	r.Position = position
	e.status.Last = r.Point
	return e.apply(r)
}

// writeForced is like write, but makes the record durable.
func (e *Engine) writeForced(r *Record) error {
	if err := e.write(r); err != nil {
		return err
	}
	return e.Force()
}

// Force makes all changes durable.
func (e *Engine) Force() error {
	if e.log == nil {
		return ErrStopped
	}
	return e.log.Force()
}

// Note logs a record that has no effect, such as the start of the queue manager, for a log
// dump to show. It is durable after the next force.
func (e *Engine) Note(name, text string) error {
	return e.write(&Record{Kind: Note, Ref: Ref{Name: name}, Body: []byte(text)})
}

// End shuts down cleanly: it backs out the open units of work and takes a checkpoint. After
// an error the state is that of a crash.
func (e *Engine) End() error {
	defer e.Crash()
	backoutErr := e.backoutOpenUnits()
	checkpointErr := e.Checkpoint()
	if backoutErr != nil {
		return backoutErr
	}
	return checkpointErr
}

// Crash stops the queue manager at once. Records that were not forced are lost.
func (e *Engine) Crash() {
	if e.log != nil {
		e.status = e.Status()
		e.log.Abandon()
		e.log = nil
	}
}
