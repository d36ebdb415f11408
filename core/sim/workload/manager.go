package workload

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// QueueManager is the application interface of a simulated queue manager. It returns the
// errors of package engine, possibly wrapped: [engine.ErrNoMessage] means that a queue is
// empty, [engine.ErrStopped] ends the run, and any other error fails only one operation.
type QueueManager interface {
	// Now returns the current time. Rates follow the wall clock in its location.
	Now() time.Time
	// Define creates a local queue unless it exists. Its MAXDEPTH must allow for
	// [Queue.MinDepth].
	Define(ctx context.Context, queue string) error
	// Depth returns the number of committed messages on a queue.
	Depth(queue string) (int, error)
	// Put puts a message outside a unit of work. It must not retain the body.
	Put(ctx context.Context, queue string, m engine.Message) error
	// Get removes the first message from a queue, outside a unit of work.
	Get(ctx context.Context, queue string) (engine.Message, error)
	// Begin starts a unit of work for an application.
	Begin(application string) (Unit, error)
	// Unit returns an open unit of work, which an earlier simulator process may have
	// begun. If it has ended, for example in a restart, the error wraps
	// [engine.ErrEnded].
	Unit(number uint64) (Unit, error)
	// Force makes the commits of [Unit.CommitAsync] durable.
	Force(ctx context.Context) error
}

// Unit is an open unit of work.
type Unit interface {
	// Number returns an identifier that is unique for the life of the queue manager.
	Number() uint64
	// Put puts a message. It must not retain the body.
	Put(ctx context.Context, queue string, m engine.Message) error
	// Get removes the first available message from a queue.
	Get(ctx context.Context, queue string) (engine.Message, error)
	// Commit makes the changes final and durable.
	Commit(ctx context.Context) error
	// CommitLater makes the changes final; they are durable with the next
	// [QueueManager.Force].
	CommitLater(ctx context.Context) error
	// Backout undoes the changes.
	Backout(ctx context.Context) error
	// Prepare puts the unit of work in doubt under the transaction manager's XID.
	Prepare(ctx context.Context, xid []byte) error
}

// Application names, short enough to be IBM i job names.
const (
	appPut  = "APPPUT"
	appGet  = "APPGET"
	appLoad = "APPLOAD"
	appLong = "APPLONG"
)
