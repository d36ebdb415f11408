package workload

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// QueueManager is the interface through which the workload uses a simulated queue
// manager. Its methods return the errors of package engine, possibly wrapped:
// [engine.ErrNoMessage] means that a queue is empty, [engine.ErrStopped] ends the
// workload run, and any other error fails only one operation.
type QueueManager interface {
	// Now returns the current time. Its location determines the local hour, and thus the
	// message rate.
	Now() time.Time
	// Define creates a local queue unless it exists. The queue must be able to hold at
	// least [Queue.MinDepth] messages.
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
	// begun. If the unit has ended, for example in a restart, the error wraps
	// [engine.ErrUnitEnded].
	Unit(number uint64) (Unit, error)
	// Force writes the log to disk, which makes the commits of [Unit.CommitAsync]
	// durable.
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
	// CommitAsync makes the changes final; they are durable with the next
	// [QueueManager.Force].
	CommitAsync(ctx context.Context) error
	// Backout undoes the changes.
	Backout(ctx context.Context) error
	// Prepare performs the first phase of a two-phase commit, which leaves the unit of
	// work in doubt. xid is the transaction manager's identifier for the unit.
	Prepare(ctx context.Context, xid []byte) error
}
