package runmqsc

import (
	"context"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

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
