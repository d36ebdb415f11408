package qmgr

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Suspend saves a running queue manager to disk and unloads it. Each simulator command is
// a separate process, so this is how a queue manager keeps "running" between two
// commands. Suspend takes no checkpoint and writes no message or log record, so
// [Manager.Resume] continues as if nothing had happened. A suspended queue manager
// supports only status queries.
func (m *Manager) Suspend(ctx context.Context) error {
	m.lifecycleMu.Lock()
	defer m.lifecycleMu.Unlock()
	if m.engine == nil {
		return fmt.Errorf("suspending queue manager %s: %w", m.name, ErrNotRunning)
	}
	if err := m.suspend(ctx); err != nil {
		return fmt.Errorf("suspending queue manager %s: %w", m.name, err)
	}
	return nil
}

// suspend does the work of Suspend. The caller must hold lifecycleMu.
func (m *Manager) suspend(ctx context.Context) error {
	snap := m.snapshotLocked()
	if err := m.saveJSON(suspendedStateFile, snap); err != nil {
		return err
	}
	operations, extraExtents := m.operations.Load(), m.logOwner.extraExtents
	if err := m.engine.Suspend(ctx); err != nil {
		if !errors.Is(err, engine.ErrStopped) {
			return err // the queue manager is still running
		}
		// The engine stopped before it was suspended, which counts as a crash.
		m.engine, m.logOwner = nil, nil
		return errors.Join(err, m.saveEndState(EndedUnexpectedly))
	}
	m.engine, m.logOwner, m.suspendedSnapshot = nil, nil, snap
	return m.updateState(func(state *savedState) {
		state.Suspended, state.Operations, state.ExtraExtents = true, operations, extraExtents
	})
}

// Resume continues after [Manager.Suspend]. It first clears the suspended flag durably,
// so that a later crash is not mistaken for a suspension. If the files that the engine
// wrote at the suspension are incomplete ([engine.ErrNotSuspended]), the queue manager is
// treated as crashed. After any other error the call can be retried.
func (m *Manager) Resume(ctx context.Context) error {
	if err := m.lockAndResume(ctx); err != nil {
		return fmt.Errorf("resuming queue manager %s: %w", m.name, err)
	}
	m.endIfDamaged(ctx) // the queue manager object may have been damaged while suspended
	return nil
}

func (m *Manager) lockAndResume(ctx context.Context) error {
	m.lifecycleMu.Lock()
	defer m.lifecycleMu.Unlock()
	if !m.currentState().Suspended {
		return ErrNotSuspended
	}
	return m.resume(ctx)
}

// resume does the work of Resume. The caller must hold lifecycleMu.
func (m *Manager) resume(ctx context.Context) error {
	owner, err := m.openLog(m.currentState().ExtraExtents)
	if err != nil {
		return err
	}
	if err := m.updateState(func(state *savedState) { state.Suspended = false }); err != nil {
		return err
	}
	e, err := engine.Resume(ctx, owner, m.engineOptions())
	if err != nil {
		// The queue manager stays suspended, so that Resume can be retried, unless it is
		// to be treated as crashed.
		recordFailure := func(state *savedState) { state.Suspended = true }
		if errors.Is(err, engine.ErrNotSuspended) {
			m.suspendedSnapshot = nil
			recordFailure = func(state *savedState) { state.State = EndedUnexpectedly }
		}
		return errors.Join(err, m.updateState(recordFailure))
	}
	enginePoints := e.Status().RecoveryPoints
	owner.restartLSN.Store(uint64(enginePoints.Restart.LSN))
	owner.restoreRecoveryPoints(m.suspendedSnapshot, enginePoints)
	if m.suspendedSnapshot != nil {
		for _, object := range m.suspendedSnapshot.Objects {
			if object.Damaged {
				m.markDamageReported(object.Ref)
			}
		}
	}
	m.engine, m.logOwner, m.suspendedSnapshot = e, owner, nil
	m.operations.Store(m.currentState().Operations)
	m.logSpace.reset()
	m.cacheAttributes(e)
	m.reportNewDamage(e)                            // files may have changed while suspended
	_ = m.disk().Remove(m.path(suspendedStateFile)) // if this fails, the leftover file is harmless
	return nil
}

// restoreRecoveryPoints sets the recovery points that status queries show. It takes them
// from snap, which has those of the last checkpoint before the suspension, or from the
// engine if snap is nil.
func (owner *logOwner) restoreRecoveryPoints(snap *snapshot, enginePoints engine.RecoveryPoints) {
	owner.mu.Lock()
	defer owner.mu.Unlock()
	if snap != nil {
		owner.points, owner.checkpoints = snap.Points, snap.Checkpoints
		return
	}
	owner.points = recoveryPoints{Restart: owner.pointAt(enginePoints.Restart), Media: owner.pointAt(enginePoints.Media)}
}

// snapshot holds all status data of a running queue manager. It is saved on suspension,
// so that status queries work without loading the queue manager or writing to the disk.
type snapshot struct {
	Objects      []engine.Object
	Units        []engine.UnitInfo
	Applications map[uint64]string            // application names by unit of work ID
	Users        map[string]engine.QueueUsers // units of work that use each queue, by queue name
	Log          extents.Status
	Points       recoveryPoints // as of the last checkpoint
	// Extents maps log positions to extent names, for the first record of each unit of
	// work and the media recovery record of each object. The JSON key is the field's
	// former name.
	Extents           map[wal.LSN]string `json:"Places"`
	End, Durable      wal.LSN            // end of the log, and of its part that has been forced to disk
	Operations, Bytes int64              // persistent puts and gets, and log bytes, since the last checkpoint
	Checkpoints       int64              // since the queue manager started
}

// snapshotLocked returns a snapshot of the running or suspended queue manager, or nil if
// it has ended. The caller must hold lifecycleMu.
func (m *Manager) snapshotLocked() *snapshot {
	if m.engine == nil {
		return m.suspendedSnapshot
	}
	e, owner := m.engine, m.logOwner
	status := e.Status()
	snap := &snapshot{
		Objects: e.Objects(), Units: e.Units(), Applications: m.applications.Names(), Extents: map[wal.LSN]string{}, Users: e.QueueUsers(),
		Log: owner.log.Status(status.End), End: status.End, Durable: status.Durable,
		Operations: m.operations.Load(), Bytes: int64(status.End - status.RecoveryPoints.Checkpoint.LSN),
	}
	snap.Points, snap.Checkpoints = owner.published()
	if !owner.linear {
		return snap
	}
	for _, u := range snap.Units {
		snap.Extents[u.First.LSN] = owner.pointAt(u.First).Extent
	}
	for i := range snap.Objects {
		snap.Extents[snap.Objects[i].Media.LSN] = owner.pointAt(snap.Objects[i].Media).Extent
	}
	return snap
}

// snapshot is like snapshotLocked but takes the lock.
func (m *Manager) snapshot() *snapshot {
	m.lifecycleMu.RLock()
	defer m.lifecycleMu.RUnlock()
	return m.snapshotLocked()
}

// readSnapshot reads the snapshot saved by Suspend. It returns nil if there is none.
func (m *Manager) readSnapshot() (*snapshot, error) {
	content, err := fsys.ReadAll(m.disk(), m.path(suspendedStateFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // without the file there is no snapshot
	}
	var snap snapshot
	if err == nil {
		err = json.Unmarshal(content, &snap)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", m.path(suspendedStateFile), err)
	}
	return &snap, nil
}
