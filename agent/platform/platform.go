// Package platform defines the driver through which the agent handles the
// differences between IBM i, Multiplatforms and z/OS. Each driver is a
// subpackage, and package drivers lists them.
//
// The methods of a [Driver] never change a target. Changes are made through a
// [connect.Writer], which each driver package also implements. A run can obtain that
// writer only from a [connect.Gate] in apply mode.
package platform

import (
	"context"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Driver implements one platform.
type Driver interface {
	connect.Scope
	InputParser
	LogIdentity

	// ManualCheck tells an operator how to find the recovery points without mqhk. The
	// placeholder {library} stands for the library of the segments.
	ManualCheck() string

	// Observe reads the target's log. The inventories list the log ranges that must be
	// kept under the task's retention. Missing data is a finding in an inventory, not an
	// error.
	Observe(ctx context.Context, querier mq.Querier, target mq.Target, task Retention) (Snapshot, error)

	// Commands returns the commands that perform a delete, archive or mark-archived
	// action, for a script that an operator runs by hand. It returns none for an action
	// that only mqhk can perform. unsaved is set if the segment was never saved.
	Commands(action sdk.Action, unsaved bool, store connect.Store) ([]sdk.Command, error)

	// RestoreCommands returns the commands that restore a segment from a store.
	RestoreCommands(id recovery.SegmentID, store connect.Store) ([]sdk.Command, error)

	// Preflight tests, with read-only queries, whether the target provides the data and
	// permissions that mqhk requires. needs selects the checks. Call it through [Check].
	Preflight(ctx context.Context, querier mq.Querier, target mq.Target, needs Needs) []CheckResult
}

// Tracker is implemented by a driver whose platform runs some commands
// asynchronously.
type Tracker interface {
	// InProgress reports whether the target is still executing a command that it
	// accepted earlier. known is false if the driver cannot tell.
	InProgress(ctx context.Context, querier mq.Querier, target mq.Target, c sdk.Command) (running, known bool)
}

// SpaceReader is implemented by a driver whose platform keeps the log on one file system or
// auxiliary storage pool.
type SpaceReader interface {
	// LogSpace returns its size and free space. It needs fewer queries than Observe.
	LogSpace(ctx context.Context, querier mq.Querier, target mq.Target) (observe.PoolSpace, error)
}
