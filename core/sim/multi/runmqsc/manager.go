package runmqsc

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// Manager is the part of [qmgr.Manager] that runmqsc uses. Its errors come from the
// packages engine, extents and qmgr, and may be wrapped. A queue manager that is open
// only for inspection responds to queries but rejects changes with engine.ErrStopped.
type Manager interface {
	Name() string
	Now() time.Time

	Status() qmgr.Status
	Connections() []qmgr.Connection
	QueueStatus() []qmgr.QueueStatus
	Objects() []engine.Object
	Object(engine.Ref) (engine.Object, error)
	Attributes() map[string]string
	Verify(context.Context, engine.Ref) error

	DefineObject(context.Context, engine.Ref, map[string]string) error
	AlterObject(context.Context, engine.Ref, map[string]string) error
	DeleteObject(ctx context.Context, ref engine.Ref, purge bool) error
	ClearQueue(ctx context.Context, name string) error
	AlterManager(context.Context, map[string]string) error

	SetArchived(extent string) error
	ArchiveUpTo(extent string) error
	AdvanceLog(context.Context) error
	ReduceLog(context.Context, extents.Reduction) (int, error)
}

var _ Manager = (*qmgr.Manager)(nil)

// verifyOnly wraps a queue manager for runmqsc -v and discards all changes.
type verifyOnly struct{ Manager }

func (verifyOnly) Verify(context.Context, engine.Ref) error { return nil }

func (verifyOnly) DefineObject(context.Context, engine.Ref, map[string]string) error { return nil }

func (verifyOnly) AlterObject(context.Context, engine.Ref, map[string]string) error { return nil }

func (verifyOnly) DeleteObject(context.Context, engine.Ref, bool) error { return nil }

func (verifyOnly) ClearQueue(context.Context, string) error { return nil }

func (verifyOnly) AlterManager(context.Context, map[string]string) error { return nil }

func (verifyOnly) SetArchived(string) error { return nil }

func (verifyOnly) ArchiveUpTo(string) error { return nil }

func (verifyOnly) AdvanceLog(context.Context) error { return nil }

func (verifyOnly) ReduceLog(context.Context, extents.Reduction) (int, error) { return 0, nil }
