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

	// Info returns the fixed properties of the platform.
	Info() Info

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

// Info describes a platform.
type Info struct {
	// MarksArchived is set if a queue manager can be told that a segment is archived.
	MarksArchived bool

	// SaveFiles is set if segments are copied through IBM i save files, for which a store
	// must name a library.
	SaveFiles bool
	// UserProfiles is set if a simulated connection can act as a named user.
	UserProfiles bool

	// Migrates is set if an archive action makes the system's own storage manager move
	// ("migrate") the segment, as on z/OS. Such a platform uses no stores, so a segment
	// that recovery needs is never deleted, whatever the retention strategy.
	Migrates bool

	// ObserveOnDemand is set if reading the log is expensive and many tasks do not need
	// it. The agent then reads the log only for actions on segments, and keeps no history
	// of the log.
	ObserveOnDemand bool

	// StablePositions is set if log positions from different snapshots can be compared,
	// as the relative byte addresses (RBAs) of z/OS can.
	StablePositions bool

	// RemovesSegments is set if a queue manager can be configured to remove
	// segments itself, regardless of holds and notes.
	RemovesSegments bool

	// ShortNames is set if a segment's name may be written without its extension, such as
	// S0000123 for S0000123.LOG.
	ShortNames bool

	// SharingGroups is set if queue managers can form queue-sharing groups.
	SharingGroups bool

	// TranscriptsUseLocalState is set if a plan from a collector's transcript uses the
	// history and notes in the local ledger.
	TranscriptsUseLocalState bool

	// RestartPointHint and MediaPointHint tell an operator how to advance the restart
	// point and the media recovery point.
	RestartPointHint, MediaPointHint string

	// MediaPoint is set if the log has a media recovery point.
	MediaPoint bool

	// LogFiles is set if segments are files that mqhk copies and deletes itself.
	LogFiles bool

	// Samples is set if the ledger keeps a time series of measurements for the objects
	// that plugins report.
	Samples bool

	// Script is the language of a script that an operator submits by hand.
	Script ScriptLanguage

	// ManualCheck tells an operator how to find the recovery points without mqhk. The
	// placeholder {library} stands for the library of the segments.
	ManualCheck string

	// OptIn maps an action kind to the capability that a task's allow list must contain
	// before such actions are run. Without the capability, the actions are only reported.
	OptIn map[sdk.Kind]string
}

// ScriptLanguage is the language in which a plan is written for an operator.
type ScriptLanguage string

// The script languages.
const (
	// IBM i control language
	CLScript    ScriptLanguage = "CL"
	ShellScript ScriptLanguage = "shell" // PowerShell if the target runs on Windows
	// z/OS job control language
	JCLScript ScriptLanguage = "JCL"
)
