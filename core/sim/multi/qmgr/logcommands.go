package qmgr

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// SetArchived records that an extent was archived: SET LOG ARCHIVED(name). Repeating the
// call is not an error. MQ then writes an error log message, which is omitted here
// because its ID is not documented. Errors come from package extents.
func (m *Manager) SetArchived(name string) error {
	return m.withEngine("SET LOG", func(*engine.Engine) error {
		return m.wrapLogTypeError(m.logOwner.log.MarkArchived(name))
	})
}

// ArchiveUpTo records that an extent and all older ones were archived: RESET QMGR
// TYPE(ARCHLOG) ARCHIVED(name).
func (m *Manager) ArchiveUpTo(name string) error {
	return m.withEngine("RESET QMGR TYPE(ARCHLOG)", func(*engine.Engine) error {
		return m.wrapLogTypeError(m.logOwner.log.MarkArchivedUpTo(name))
	})
}

// AdvanceLog switches a linear log to the next extent, so that the previous one can be
// copied: RESET QMGR TYPE(ADVANCELOG).
func (m *Manager) AdvanceLog(ctx context.Context) error {
	const command = "RESET QMGR TYPE(ADVANCELOG)"
	if !m.isLinear() {
		return fmt.Errorf("%s: %w", command, ErrLogType)
	}
	return m.withLogSpace(ctx, command, m.extentBytes(), func(e *engine.Engine) error { return e.Rotate(ctx) })
}

// ReduceLog removes unused extents: RESET QMGR TYPE(REDUCELOG). It returns the number
// removed, with [extents.ErrNotReduced] if that is fewer than requested.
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
