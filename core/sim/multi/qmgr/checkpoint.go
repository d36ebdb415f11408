package qmgr

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// Tick performs the queue manager's periodic work: checkpoints, automatic media images
// and messages about file system usage. It does nothing if the queue manager is not
// running. Operations on messages and objects do not depend on Tick: they take a
// checkpoint themselves when one is due.
func (m *Manager) Tick(ctx context.Context) error {
	err := m.withEngine("housekeeping", func(e *engine.Engine) error {
		m.checkpointMu.Lock()
		err := ignoreLogFull(m.translateError(e, m.checkpointIfDue(ctx, e)))
		m.checkpointMu.Unlock()
		if err == nil {
			err = ignoreLogFull(m.translateError(e, m.imageAutomatically(ctx, e)))
		}
		m.putPendingEvent(ctx, e)
		return errors.Join(err, m.logDiskUsage(onlyIfChanged))
	})
	m.endIfDamaged(ctx)
	if errors.Is(err, ErrNotRunning) {
		return nil
	}
	return err
}

// ignoreLogFull returns nil if err means that the log is full. Such an error is already
// in the error log, and the next call of Tick retries the work.
func ignoreLogFull(err error) error {
	if isLogFull(err) {
		return nil
	}
	return err
}

// checkpointIfDue takes a checkpoint if one is due. If the checkpoint fails, it stays
// due. The caller must hold checkpointMu and a read lock on lifecycleMu.
func (m *Manager) checkpointIfDue(ctx context.Context, e *engine.Engine) error {
	if !m.isCheckpointDue(e) {
		return nil
	}
	return m.checkpoint(ctx, e)
}

// isCheckpointDue reports whether a checkpoint is due, either because the log is filling
// or because of the time and the number of operations since the last checkpoint. Only
// persistent puts and gets count as operations. It checks the free log space only once
// for each new extent, and therefore resets logOwner.extentStarted.
func (m *Manager) isCheckpointDue(e *engine.Engine) bool {
	points, _ := m.logOwner.published()
	lastCheckpointAt := points.Published
	if isNewExtent := m.logOwner.extentStarted.Swap(false); isNewExtent && m.isLogFilling(e) {
		return true
	}
	return engine.CheckpointDue(uint64(m.operations.Load()), lastCheckpointAt, m.site.Now()) != engine.TriggerNone
}

// isLogFilling reports whether less than half of the log is free and a checkpoint would
// free some log space.
func (m *Manager) isLogFilling(e *engine.Engine) bool {
	return m.logOwner.freeSpace(e) < m.logCapacity()/2 && m.checkpointWouldFree(e)
}

// checkpoint takes a checkpoint and reports any damaged objects that it finds in the
// error log.
func (m *Manager) checkpoint(ctx context.Context, e *engine.Engine) error {
	_, err := e.Checkpoint(ctx)
	m.reportNewDamage(e)
	if err != nil {
		return fmt.Errorf("taking a checkpoint: %w", err)
	}
	return m.logOwner.takeError()
}

// Checkpoint takes a checkpoint now. On a real queue manager only the command rcdmqimg
// (record media image) can request a checkpoint.
func (m *Manager) Checkpoint(ctx context.Context) error {
	err := m.withEngine("taking a checkpoint", func(e *engine.Engine) error {
		m.checkpointMu.Lock()
		defer m.checkpointMu.Unlock()
		return m.translateError(e, m.checkpoint(ctx, e))
	})
	m.endIfDamaged(ctx)
	return err
}
