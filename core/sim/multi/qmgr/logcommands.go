package qmgr

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// SetArchived implements the MQSC command SET LOG ARCHIVED(name), which records that an
// extent was archived. Repeating the call is not an error. Real MQ also writes a message
// to the error log, which is omitted here because its ID is not documented. See
// [extents.Log.MarkArchived] for the rules.
func (m *Manager) SetArchived(name string) error {
	return m.withEngine("SET LOG", func(*engine.Engine) error {
		return m.wrapLogTypeError(m.logOwner.log.MarkArchived(name))
	})
}

// ArchiveUpTo implements RESET QMGR TYPE(ARCHLOG) ARCHIVED(name), which records that an
// extent and all older ones were archived.
func (m *Manager) ArchiveUpTo(name string) error {
	return m.withEngine("RESET QMGR TYPE(ARCHLOG)", func(*engine.Engine) error {
		return m.wrapLogTypeError(m.logOwner.log.MarkArchivedUpTo(name))
	})
}

// AdvanceLog implements RESET QMGR TYPE(ADVANCELOG), which switches a linear log to the
// next extent so that the previous extent can be copied.
func (m *Manager) AdvanceLog(ctx context.Context) error {
	const command = "RESET QMGR TYPE(ADVANCELOG)"
	if !m.isLinear() {
		return fmt.Errorf("%s: %w", command, ErrLogType)
	}
	return m.withLogSpace(ctx, command, m.extentBytes(), func(e *engine.Engine) error { return e.Rotate(ctx) })
}

// ReduceLog implements RESET QMGR TYPE(REDUCELOG), which deletes unused extents. It
// returns the number deleted, with [extents.ErrNotReduced] if that is fewer than
// requested.
func (m *Manager) ReduceLog(_ context.Context, reduction extents.Reduction) (int, error) {
	removed := 0
	err := m.withEngine("RESET QMGR TYPE(REDUCELOG)", func(*engine.Engine) (err error) {
		removed, err = m.logOwner.log.Reduce(reduction)
		return m.wrapLogTypeError(err)
	})
	return removed, err
}

// wrapLogTypeError converts [extents.ErrLogType] to [ErrLogType].
func (m *Manager) wrapLogTypeError(err error) error {
	if errors.Is(err, extents.ErrLogType) {
		return fmt.Errorf("%w: %w", ErrLogType, err)
	}
	return err
}
