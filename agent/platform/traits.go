package platform

import (
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Traits are the constant properties of a platform that change how a run handles its targets.
// The agent asks for a property, and never for the name of a platform.
type Traits struct {
	// Migrates is set if an archive action has the system's storage manager move the segment
	// off disk. Such a platform has no copies in mqhk's stores.
	Migrates bool
	// UsesSaveFiles is set if a segment is read through a temporary save file, for which a
	// store must name a library.
	UsesSaveFiles bool
	// MarksArchived is set if the queue manager can be told that a segment is archived.
	MarksArchived bool
	// QueuesJobs is set if a removal is a batch job, which can still start after the run that
	// submitted it has ended. [connect.Writer.Discard] cancels such jobs.
	QueuesJobs bool
	// OptIns names, for a kind of action, the capability without which it is only reported.
	OptIns map[sdk.Kind]string
	// MovesPoints lists the commands that advance a recovery point, so that more segments can be removed.
	MovesPoints []classify.Verb

	// ReadsLogOnDemand is set if the log is expensive to read. The agent then takes a snapshot
	// only for actions on segments or for a recovery window, and records only its backup points.
	ReadsLogOnDemand bool
	// StablePositions is set if log positions from different snapshots can be compared, and a
	// restart of the queue manager does not affect them.
	StablePositions bool
	// LogInPool is set if the log shares an auxiliary storage pool (ASP) with everything else.
	// The pool is not part of a plan, so the agent reads it and reports when it fills.
	LogInPool bool
	// HasFiles is set if the connection can read files, such as the sidecar file and FDC files.
	HasFiles bool
	// IgnoresPathCase means that /a and /A are the same path on every host of the platform.
	IgnoresPathCase bool
	// ShippedLogsAreKept is set if a note of log that was shipped to another site keeps log here.
	ShippedLogsAreKept bool
	// PlanBatches lists the queries of a plan that the connection sends together, if any.
	PlanBatches queries.Batches
}
