package store

import (
	"context"
	"io"
)

// Backend holds the content of copies on behalf of a [Repository], which holds
// their manifests.
type Backend interface {
	// Write reads src to EOF, stores the data durably, verifies it, and sets the
	// size and digest fields of m.
	Write(ctx context.Context, m *Manifest, opts WriteOptions, src io.Reader) error
	// Verify checks the stored content against m. It returns ErrDamaged on a
	// mismatch.
	Verify(ctx context.Context, m Manifest, lowPriority bool) error
	// Open returns the original content, verified as by [NewVerifyingReader].
	Open(ctx context.Context, m Manifest) (io.ReadCloser, error)
	// Stat returns an error if the content is known to be missing or to have the
	// wrong size. It does not read the content.
	Stat(m Manifest) error
	// RemoveStale removes content left over from earlier copies of the segment. It
	// is called once m is durable.
	RemoveStale(m Manifest) error
	// CanRemove reports whether mqhk may remove copies. It is false if another
	// product manages their retention.
	CanRemove() bool
}

// WriteOptions are the options of [Backend.Write].
type WriteOptions struct {
	Size        int64 // expected size in bytes; 0 if unknown
	LowPriority bool  // use low CPU and I/O priority
}
