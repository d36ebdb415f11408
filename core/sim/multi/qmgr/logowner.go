package qmgr

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
)

// logOwner implements [engine.Owner]: it gives the engine access to the extents and
// publishes the recovery points. Its methods may be called with the engine locked, so
// they must not call the engine.
type logOwner struct {
	manager *Manager
	log     *extents.Log
	linear  bool
	// quiet suppresses publication. It is set during startup, which takes its checkpoint
	// before the queue manager is running.
	quiet        bool
	extraExtents int // secondary extents beyond the limit in qm.ini

	// restartLSN is the restart point as of the last checkpoint.
	restartLSN atomic.Uint64
	// extentStarted is set when a new extent starts, and triggers a check for a filling
	// log.
	extentStarted atomic.Bool
	// eventPending is set when a logger event is due.
	eventPending atomic.Bool

	mu          sync.Mutex
	points      recoveryPoints
	pass        extents.Pass // result of the last checkpoint
	checkpoints int64        // since the start
	deferredErr error        // from callbacks that cannot return an error
}

var _ engine.Owner = (*logOwner)(nil)

// openLog opens the log with the settings in qm.ini plus extra secondary extents. The log
// type and extent size are fixed at creation, whatever qm.ini says now.
func (m *Manager) openLog(extra int) (*logOwner, error) {
	settings := m.conf().log
	settings.Secondary += extra
	log, err := extents.Open(m.disk(), m.conf().logDir, settings)
	if err != nil {
		return nil, err
	}
	c := *m.conf()
	c.log.Kind, c.log.FilePages = log.Settings().Kind, log.Settings().FilePages
	m.config.Store(&c)
	o := m.newLogOwner(log)
	o.extraExtents = extra
	return o, nil
}

func (m *Manager) newLogOwner(log *extents.Log) *logOwner {
	return &logOwner{manager: m, log: log, linear: m.conf().log.Kind == extents.Linear}
}

// Now returns the system's time.
func (o *logOwner) Now() time.Time { return o.manager.site.Now() }

// Segments lists the extents.
func (o *logOwner) Segments() []wal.Segment { return o.log.Segments() }

// Open opens an extent.
func (o *logOwner) Open(name string) (wal.Source, error) { return o.log.Open(name) }

// Next returns the next extent.
func (o *logOwner) Next(ctx context.Context) (wal.Layout, error) { return o.log.Next(ctx) }

// Begun records where an extent begins.
func (o *logOwner) Begun(s wal.Segment, _ uint64) error {
	o.extentStarted.Store(true)
	o.eventPending.Store(true)
	return o.log.Begun(s)
}

// Checkpointed releases the extents that recovery no longer needs, then writes AMQ7467,
// AMQ7468 and AMQ7490, in that order.
func (o *logOwner) Checkpointed(m engine.Marks) {
	o.restartLSN.Store(uint64(m.Restart.LSN))
	pass, err := o.log.Passed(m.Restart.LSN, m.Media.LSN)
	p := recoveryPoints{Restart: o.pointAt(m.Restart), Media: o.pointAt(m.Media), Published: o.Now()}
	o.mu.Lock()
	o.points, o.pass = p, pass
	o.checkpoints++
	o.mu.Unlock()
	o.manager.operations.Store(0)
	if !o.quiet {
		err = errors.Join(err, o.publish())
	}
	o.deferError(err)
}

// Imaged does nothing: the new media recovery point is published by the checkpoint that
// follows the images.
func (o *logOwner) Imaged(engine.Ref, engine.Marks) {}

// publish writes the recovery points to the error log. It writes nothing for a circular
// log, whose extents are all needed.
func (o *logOwner) publish() error {
	if !o.linear {
		return nil
	}
	o.mu.Lock()
	p, pass := o.points, o.pass
	o.mu.Unlock()
	m := o.manager
	err := errors.Join(
		m.logMessage("AMQ7467", Inserts{C1: m.name, C2: p.Restart.Extent}),
		m.logMessage("AMQ7468", Inserts{C1: m.name, C2: p.Media.Extent}),
	)
	if m.conf().log.Management != extents.Manual {
		err = errors.Join(err, m.logMessage("AMQ7490", Inserts{A1: int64(pass.Created), A2: int64(pass.Reused), C1: fmt.Sprint(pass.Deleted)}))
	}
	return err
}

// pointAt returns the recovery point for a mark. If the log no longer reaches back to the
// mark, it names the oldest extent, because a blank could be mistaken for "no extent is
// needed".
func (o *logOwner) pointAt(mark engine.Mark) recoveryPoint {
	p := recoveryPoint{LSN: mark.LSN, Time: mark.Time}
	if name, ok := o.log.Extent(mark.LSN); ok {
		p.Extent = name
	} else if mark.LSN != 0 {
		p.Extent = o.log.Oldest()
	}
	return p
}

// published returns the last published recovery points and the number of checkpoints
// taken.
func (o *logOwner) published() (recoveryPoints, int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.points, o.checkpoints
}

// deferError saves an error for takeError.
func (o *logOwner) deferError(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.deferredErr = errors.Join(o.deferredErr, err)
}

// takeError returns and clears the saved errors.
func (o *logOwner) takeError() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	err := o.deferredErr
	o.deferredErr = nil
	return err
}
