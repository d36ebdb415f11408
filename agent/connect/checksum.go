package connect

import (
	"context"
	"errors"
	"io"

	"github.com/mqhk/mqhk/core/mq"
)

// ErrUnreadable means that a host cannot read a file that it lists.
var ErrUnreadable = errors.New("the file cannot be read")

// Pace limits the load of reading a log.
type Pace interface {
	IsLowPriority() bool
	Copy(ctx context.Context, dst io.Writer, src io.Reader) error
	// Wait keeps the rate on average, after another process has read some bytes.
	Wait(ctx context.Context, bytes int64) error
}

// Checksum is the SHA-256 of a file, with the fingerprint that the file had while it was read.
type Checksum struct{ SHA256, Fingerprint string }

// ExtentReader reads the extents of one queue manager. It changes nothing, so a dry run may have one.
type ExtentReader interface {
	// Checksum reads an extent on its own host. The error wraps [ErrUnreadable] for a fault of that file,
	// [ErrFileChanged] if it changed or vanished meanwhile, and errors.ErrUnsupported if the host has no tool.
	Checksum(ctx context.Context, name string, pace Pace) (Checksum, error)
	io.Closer
}

// ExtentReader opens the log of a target. It returns errors.ErrUnsupported if the connection cannot read extents.
func (g Gate) ExtentReader(ctx context.Context, target mq.Target) (ExtentReader, error) {
	dialer, ok := g.unwrappedDialer(target).(interface {
		ExtentReader(ctx context.Context, queueManager string) (ExtentReader, error)
	})
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return dialer.ExtentReader(ctx, target.ManagerName())
}
