package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/mqhk/mqhk/core/wal"
)

// Engine is a running queue manager. It is safe for concurrent use; concurrent commits
// share one force (sync to disk) of the log. The package comment defines the terms.
//
// Methods that make persistent changes return once the change is durable. If the context
// is canceled first, the change remains in memory and becomes durable with the next
// force, unless a crash comes first.
type Engine struct {
	platform Platform
	opts     Options
	store    store
	logID    wal.ID

	mu          sync.Mutex
	log         *wal.Writer
	stopped     error // wraps ErrStopped; nil while running
	objects     map[Ref]*object
	objectsByID map[uint64]*object
	units       map[uint64]*Unit // open or prepared units of work, by ID
	// backedOut holds units of work that the queue manager backed out and whose
	// application has not been notified yet.
	backedOut           map[uint64]*Unit
	values              map[string][]byte // see SetValue
	deleted             []Ref             // deleted objects whose files still exist
	needsCleanup        bool              // a crash may have left temporary files
	nextUnitID          uint64
	control             control // log positions of the last checkpoint
	recordsAtCheckpoint uint64  // the log writer's record count at the last checkpoint
	recordsBeforeResume uint64  // records written between the last checkpoint and Resume
	rotationPending     bool    // the newest segment in the platform's list has no header yet; the next record starts it
	lastLSN             wal.LSN // position of the last record written
	recoveryBytes       int64   // see Status.RecoveryBytes
	encodeBuf           []byte  // reused for encoding records
}

func newEngine(platform Platform, opts Options, id wal.ID) *Engine {
	return &Engine{
		platform: platform, opts: opts, logID: id,
		store:   newStore(opts),
		objects: map[Ref]*object{}, objectsByID: map[uint64]*object{}, nextUnitID: 1,
		units: map[uint64]*Unit{}, backedOut: map[uint64]*Unit{}, values: map[string][]byte{},
	}
}

// Create creates and starts a queue manager without objects. The platform's segment list
// must be empty. The log ID must be random and never reused.
func Create(ctx context.Context, platform Platform, opts Options, id wal.ID) (*Engine, error) {
	e := newEngine(platform, opts, id)
	if err := e.store.createDirs(); err != nil {
		return nil, fmt.Errorf("creating queue manager: %w", err)
	}
	if err := e.store.checkNoControlFile(); err != nil {
		return nil, err
	}
	first, err := platform.NextSegment(ctx)
	if err != nil {
		return nil, fmt.Errorf("creating queue manager: allocating first log segment: %w", err)
	}
	e.log, err = wal.Create(opts.Disk, first, id, 0, wal.Options{NoSync: opts.NoSync})
	if err != nil {
		return nil, fmt.Errorf("creating queue manager: %w", err)
	}
	if err := e.initLog(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("creating queue manager: %w", err), e.log.Abandon())
	}
	return e, nil
}

// initLog reports the first segment to the platform and takes the first checkpoint.
func (e *Engine) initLog(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.notifySegmentStarted(); err != nil {
		return err
	}
	return e.checkpoint(ctx)
}

// checkRunning returns an error if the engine has stopped. It requires e.mu.
func (e *Engine) checkRunning() error {
	if e.stopped == nil {
		if err := e.log.Err(); err != nil {
			e.stopped = fmt.Errorf("%w: %w", ErrStopped, err)
		}
	}
	return e.stopped
}

// Crash simulates killing the queue manager's processes: buffered log records are lost
// and files are left as they are.
func (e *Engine) Crash() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.stopped == nil {
		e.stopped = ErrStopped
	}
	return e.log.Abandon()
}

// End shuts down cleanly: it backs out open units of work and writes all committed
// changes to the object files. Prepared units of work stay in doubt. After an error the
// state is the same as after a crash.
func (e *Engine) End(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkRunning(); err != nil {
		return err
	}
	err := e.backoutOpenUnits(ctx)
	if err == nil {
		err = e.checkpoint(ctx)
	}
	e.stopped = ErrStopped
	if err != nil {
		return errors.Join(fmt.Errorf("ending the queue manager: %w", err), e.log.Abandon())
	}
	return e.log.Close()
}

// Status describes the log and its recovery points.
type Status struct {
	RecoveryPoints RecoveryPoints
	// Records is the number of records written since the last checkpoint.
	Records uint64
	// Segment is the current segment and Used the number of record bytes in it.
	Segment wal.Segment
	Used    int64
	// End is the end of the log; records before Durable have been forced.
	End, Durable wal.LSN
	// Log counts the writes since Create, Start or Resume.
	Log wal.Counts
	// RecoveryBytes is the amount of log that the start and all later media recoveries
	// have read. It is zero after Resume.
	RecoveryBytes int64
}

// Status returns the current status. It also works on a stopped engine.
func (e *Engine) Status() Status {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := Status{RecoveryPoints: e.recoveryPoints(), End: e.log.End(), Durable: e.log.Durable(), Log: e.log.Counts()}
	s.RecoveryBytes = e.recoveryBytes
	s.Segment, s.Used = e.log.Current()
	s.Records = e.recordsBeforeResume + s.Log.Records - e.recordsAtCheckpoint
	return s
}

// RecordCounts returns the number of records written since the last checkpoint and since
// the start. It is cheaper than [Engine.Status].
func (e *Engine) RecordCounts() (sinceCheckpoint, sinceStart uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	records := e.log.Counts().Records
	return e.recordsBeforeResume + records - e.recordsAtCheckpoint, records
}

// Position returns the end of the log. It is cheaper than [Engine.Status].
func (e *Engine) Position() wal.LSN {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.log.End()
}

func (e *Engine) recoveryPoints() RecoveryPoints {
	points := RecoveryPoints{Checkpoint: e.control.begin, Restart: e.control.restart, Media: e.control.begin}
	for _, o := range e.objects {
		if e.retainsLog(o) {
			points.Media = points.Media.older(o.mediaPoint)
		}
	}
	return points
}

// orderedObjects returns the objects in definition order, which makes all writes
// deterministic.
func (e *Engine) orderedObjects() []*object {
	all := make([]*object, 0, len(e.objects))
	for _, o := range e.objects {
		all = append(all, o)
	}
	slices.SortFunc(all, func(a, b *object) int { return cmp.Compare(a.id, b.id) })
	return all
}

// orderedUnits returns the active units of work sorted by ID.
func (e *Engine) orderedUnits() []*Unit { return sortedByID(e.units) }

func sortedByID(units map[uint64]*Unit) []*Unit {
	all := make([]*Unit, 0, len(units))
	for _, u := range units {
		all = append(all, u)
	}
	slices.SortFunc(all, func(a, b *Unit) int { return cmp.Compare(a.id, b.id) })
	return all
}
