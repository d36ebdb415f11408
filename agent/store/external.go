package store

import (
	"context"
	"fmt"
	"io"
	"iter"

	"github.com/mqhk/mqhk/core/recovery"
)

// External is a store that the user manages without mqhk, with a backup product such as
// BRMS (IBM i), HSM (z/OS) or IBM Storage Protect. mqhk cannot read or write its copies.
// A segment is instead retained until the target system reports that the segment was
// saved completely (see ibmi.Receiver).
type External struct{ name string }

var _ Store = External{}

// NewExternal returns an external store.
func NewExternal(name string) External { return External{name} }

// Name implements [Store].
func (e External) Name() string { return e.name }

// Put returns ErrExternal.
func (e External) Put(_ context.Context, segment recovery.Segment, _ Metadata, _ io.Reader) (recovery.Copy, error) {
	return recovery.Copy{}, e.unsupportedError("archiving", segment.ID)
}

// Verify returns ErrExternal.
func (e External) Verify(_ context.Context, c recovery.Copy) error {
	return e.unsupportedError("verifying", c.Segment)
}

// Open returns ErrExternal.
func (e External) Open(_ context.Context, c recovery.Copy) (io.ReadCloser, error) {
	return nil, e.unsupportedError("opening", c.Segment)
}

// List yields no copies.
func (e External) List(context.Context, string) iter.Seq2[recovery.Copy, error] {
	return func(func(recovery.Copy, error) bool) {}
}

// Pruner implements [Store]. An external store cannot be pruned.
func (External) Pruner() (Pruner, bool) { return nil, false }

func (e External) unsupportedError(op string, id recovery.SegmentID) error {
	return fmt.Errorf("store %s: %s %s: %w", e.name, op, id, ErrExternal)
}
