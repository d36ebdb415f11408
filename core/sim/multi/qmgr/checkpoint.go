package qmgr

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/wal"
)

// Tick performs time-driven work: checkpoints, automatic images and file system usage
// messages. It does nothing if the queue manager is not running. Operations on messages
// and objects take due checkpoints themselves.
func (m *Manager) Tick(ctx context.Context) error {
	err := m.withEngine("housekeeping", func(e *engine.Engine) error {
		m.checkpointMu.Lock()
		err := ignoreLogFull(m.translateError(e, m.checkpointIfDue(ctx, e)))
		m.checkpointMu.Unlock()
		if err == nil {
			err = ignoreLogFull(m.translateError(e, m.imageAutomatically(ctx, e)))
		}
		m.putPendingEvent(ctx, e)
		return errors.Join(err, m.logDiskUsage(false))
	})
	m.endIfDamaged(ctx)
	if errors.Is(err, ErrNotRunning) {
		return nil
	}
	return err
}

// ignoreLogFull returns nil for a log-full error, which has already been logged. The work
// stays due and is retried on the next tick.
func ignoreLogFull(err error) error {
	if isLogFull(err) {
		return nil
	}
	return err
}

// checkpointIfDue takes a checkpoint if one is due. If that fails, it stays due. The
// caller must hold checkpointMu and share lifecycleMu.
func (m *Manager) checkpointIfDue(ctx context.Context, e *engine.Engine) error {
	if !m.isCheckpointDue(e) {
		return nil
	}
	return m.checkpoint(ctx, e)
}

// isCheckpointDue reports whether a checkpoint is due. Only persistent puts and gets
// count as operations.
func (m *Manager) isCheckpointDue(e *engine.Engine) bool {
	points, _ := m.logOwner.published()
	return m.isLogFilling(e) || engine.CheckpointDue(uint64(m.operations.Load()), points.Published, m.site.Now()) != engine.TriggerNone
}

// isLogFilling reports whether a new extent was started, less than half of the log is
// free, and a checkpoint would free some of it.
func (m *Manager) isLogFilling(e *engine.Engine) bool {
	if !m.logOwner.extentStarted.Swap(false) {
		return false
	}
	return m.logOwner.freeSpace(e) < m.logCapacity()/2 && m.checkpointWouldFree(e)
}

// checkpoint takes a checkpoint and reports any damage that it finds.
func (m *Manager) checkpoint(ctx context.Context, e *engine.Engine) error {
	_, err := e.Checkpoint(ctx)
	m.reportNewDamage(e)
	if err != nil {
		return fmt.Errorf("taking a checkpoint: %w", err)
	}
	return m.logOwner.takeError()
}

// Checkpoint takes a checkpoint now. On a real queue manager only rcdmqimg can request
// one.
func (m *Manager) Checkpoint(ctx context.Context) error {
	err := m.withEngine("taking a checkpoint", func(e *engine.Engine) error {
		m.checkpointMu.Lock()
		defer m.checkpointMu.Unlock()
		return m.translateError(e, m.checkpoint(ctx, e))
	})
	m.endIfDamaged(ctx)
	return err
}

// LSN formats a log position as MQ does: four decimal 16-bit words, such as
// <0:0:8:65136>.
func LSN(lsn wal.LSN) string { return logformat.LSN(lsn) }

// formatTime formats t for use in a message.
func formatTime(t time.Time) string { return t.Format("Mon Jan 2 15:04:05 2006") }
