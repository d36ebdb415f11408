package qmgr

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
)

// logOwner connects the engine to the log by implementing [engine.Platform]. It gives the
// engine access to the extents, the files of the log. It also publishes the recovery
// points, the oldest log positions that restart and media recovery need: after each
// checkpoint it stores them for status queries and writes them to the error log. A log
// position is an LSN (log sequence number).
//
// Its methods may be called with the engine locked, so they must not call the engine.
type logOwner struct {
	manager *Manager
	log     *extents.Log
	linear  bool // the log is linear rather than circular
	// quiet stops the recovery points from being written to the error log. It is set
	// during startup, which takes a checkpoint before the queue manager is running.
	quiet        bool
	extraExtents int // secondary extents beyond the limit in qm.ini

	// restartLSN is the restart point as of the last checkpoint.
	restartLSN atomic.Uint64
	// extentStarted is set when a new extent starts. It makes isCheckpointDue check the
	// free space.
	extentStarted atomic.Bool
	// eventPending is set when a logger event is due: the message with which MQ tells
	// applications that the log's extents have changed.
	eventPending atomic.Bool

	mu          sync.Mutex
	points      recoveryPoints
	extentStats extents.FileStats // result of the last checkpoint
	checkpoints int64             // number of checkpoints since the queue manager started
	deferredErr error             // from callbacks that cannot return an error
}

var _ engine.Platform = (*logOwner)(nil)

// openLog opens the log with the settings in qm.ini, but allows extraExtents more
// secondary extents than qm.ini does. The log type and extent size are fixed at creation,
// whatever qm.ini says now.
func (m *Manager) openLog(extraExtents int) (*logOwner, error) {
	settings := m.currentConfig().log
	settings.Secondary += extraExtents
	log, err := extents.Open(m.disk(), m.currentConfig().logDir, settings)
	if err != nil {
		return nil, err
	}
	// Replace the values from qm.ini with those that the log was created with.
	c := *m.currentConfig()
	c.log.Kind, c.log.FilePages = log.Settings().Kind, log.Settings().FilePages
	m.config.Store(&c)
	owner := m.newLogOwner(log)
	owner.extraExtents = extraExtents
	return owner, nil
}

func (m *Manager) newLogOwner(log *extents.Log) *logOwner {
	return &logOwner{manager: m, log: log, linear: m.currentConfig().log.Kind == extents.Linear}
}

// Now returns the system's time.
func (owner *logOwner) Now() time.Time { return owner.manager.site.Now() }

// Segments lists the extents.
func (owner *logOwner) Segments() []wal.Segment { return owner.log.Segments() }

// Open opens an extent.
func (owner *logOwner) Open(name string) (wal.Source, error) { return owner.log.Open(name) }

// NextSegment returns the next extent.
func (owner *logOwner) NextSegment(ctx context.Context) (wal.Layout, error) {
	return owner.log.NextSegment(ctx)
}

// SegmentStarted records where an extent begins.
func (owner *logOwner) SegmentStarted(s wal.Segment, _ uint64) error {
	owner.extentStarted.Store(true)
	owner.eventPending.Store(true)
	owner.setCompletionTime()
	return owner.log.RecordStart(s)
}

// setCompletionTime sets the modification time of the extent that was just completed to the
// simulated time, because mqhk compares it with other times of the system, as for min_age.
func (owner *logOwner) setCompletionTime() {
	site, list := owner.manager.site, owner.log.Segments()
	if n := len(list); site.Root != "" && n > 1 && list[n-1].Start == 0 {
		// The queue manager continues even if the file was deleted or has another owner.
		_ = os.Chtimes(site.Path(list[n-2].Name), time.Time{}, owner.Now())
	}
}

// CheckpointCompleted releases the extents that recovery no longer needs, then publishes
// the new recovery points.
func (owner *logOwner) CheckpointCompleted(enginePoints engine.RecoveryPoints) {
	owner.restartLSN.Store(uint64(enginePoints.Restart.LSN))
	stats, err := owner.log.RecordCheckpoint(enginePoints.Restart.LSN, enginePoints.Media.LSN)
	points := recoveryPoints{Restart: owner.pointAt(enginePoints.Restart), Media: owner.pointAt(enginePoints.Media), Published: owner.Now()}
	owner.mu.Lock()
	owner.points, owner.extentStats = points, stats
	owner.checkpoints++
	owner.mu.Unlock()
	owner.manager.operations.Store(0) // restart the count of puts and gets since the last checkpoint
	if !owner.quiet {
		err = errors.Join(err, owner.publish())
	}
	owner.deferError(err)
}

// ImageRecorded does nothing: the new media recovery point is published by the checkpoint that
// follows the images.
func (owner *logOwner) ImageRecorded(engine.Ref, engine.RecoveryPoints) {}

// publish writes to the error log the oldest extents that restart (AMQ7467) and media
// recovery (AMQ7468) need, followed by the extent statistics (AMQ7490). It writes nothing
// for a circular log, whose extents are all needed.
func (owner *logOwner) publish() error {
	if !owner.linear {
		return nil
	}
	owner.mu.Lock()
	points, stats := owner.points, owner.extentStats
	owner.mu.Unlock()
	m := owner.manager
	err := errors.Join(
		m.logMessage("AMQ7467", Inserts{C1: m.name, C2: points.Restart.Extent}),
		m.logMessage("AMQ7468", Inserts{C1: m.name, C2: points.Media.Extent}),
	)
	if m.currentConfig().log.Management != extents.Manual {
		// The inserts are the variable parts of a message: A1 and A2 are numbers, C1 is
		// text.
		err = errors.Join(err, m.logMessage("AMQ7490", Inserts{A1: int64(stats.Created), A2: int64(stats.Reused), C1: fmt.Sprint(stats.Deleted)}))
	}
	return err
}

// pointAt adds the name of the containing extent to a log position. If the log no longer
// reaches back to that position, it names the oldest extent, because a blank name could
// be mistaken for "no extent is needed".
func (owner *logOwner) pointAt(position engine.LogPoint) recoveryPoint {
	p := recoveryPoint{LSN: position.LSN, Time: position.Time}
	if name, ok := owner.log.Extent(position.LSN); ok {
		p.Extent = name
	} else if position.LSN != 0 {
		p.Extent = owner.log.Oldest()
	}
	return p
}

// published returns the last published recovery points and the number of checkpoints
// taken.
func (owner *logOwner) published() (recoveryPoints, int64) {
	owner.mu.Lock()
	defer owner.mu.Unlock()
	return owner.points, owner.checkpoints
}

// deferError saves an error for takeError.
func (owner *logOwner) deferError(err error) {
	owner.mu.Lock()
	defer owner.mu.Unlock()
	owner.deferredErr = errors.Join(owner.deferredErr, err)
}

// takeError returns and clears the saved errors.
func (owner *logOwner) takeError() error {
	owner.mu.Lock()
	defer owner.mu.Unlock()
	err := owner.deferredErr
	owner.deferredErr = nil
	return err
}
