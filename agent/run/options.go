package run

import (
	"context"
	"log/slog"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/policies"
)

// Options is all that a run gets from the configuration and from its caller.
type Options struct {
	ID       string // identifies the run in the ledger and in reports
	Host     string // the name of the host on which mqhk runs
	User     string // the account under which it runs
	Policies []policies.Policy
	Targets  []mq.Target
	Stores   map[string]connect.Store // by store name: the settings that commands need, such as the IBM i library for save files
	Gate     connect.Gate             // opens the connections; its mode selects a dry run or an apply
	// HostOf returns what else is configured on the host of a target. It may be nil.
	HostOf func(context.Context, mq.Target) (SharedHost, error)
	// Machines is as in [operation.Env]. Targets on one machine take turns
	// with steps that need much space.
	Machines map[string]string
	// PlannedStops has those of each target, by name.
	PlannedStops map[string]policies.PlannedStops
	// Builtins names the plugins that are part of mqhk.
	Builtins []string
	// Simulated names the targets that are simulated.
	Simulated []string
	// Transcripts names the targets that are read from a transcript.
	Transcripts []string
	Plugins     Plugins
	Log         *slog.Logger
	Now         func() time.Time
	// Clock is optional; see [operation.Env.AgentTime].
	Clock func(context.Context, mq.Target) (time.Time, error)
	// ShowProgress, if set, receives a meter when a task starts to archive segments.
	ShowProgress progress.Func
	// After is used to wait. The default is time.After.
	After func(time.Duration) <-chan time.Time
	// LocalDisks measures the directory stores of a target, and the state directory. It may be nil.
	LocalDisks func(context.Context, mq.Target) disk.List
	// RecordLogSpace makes [Run] and [Plan] measure and judge the disks, which needs further queries.
	// Run then also watches each target; Managed and WatchInterval are for its [record.Watch].
	RecordLogSpace bool
	Managed        bool
	WatchInterval  time.Duration
	// BytesToFree, if positive, adds to each plan a report on how to free that much space
	// by relaxing the policy.
	BytesToFree int64
	// Sequential plans the tasks of a target one at a time, so that a recorded transcript
	// always has its queries in the same order.
	Sequential bool

	// Ledger records the run. [Run] requires it. For [Plan] it may be nil or read-only.
	Ledger *ledger.Ledger
	// Backends holds the open stores themselves, by the same names as Stores.
	Backends map[string]store.Store
	// ReadsStore selects those that each target reads.
	ReadsStore operation.StoreFilter
	// StoreAccess describes the stores for record.Target.Stores.
	StoreAccess []record.Store
	// StateStore has the documents of tasks without a store. It may be nil.
	StateStore *store.Documents
	// Constraints returns the retention constraints of all tasks in mode apply
	// on a target, including tasks outside this run. A segment is deleted only if
	// all of them permit it. It is required: without it, [Plan], [PlanToSave] and [Run]
	// return [ErrNoConstraints].
	Constraints func(mq.Target) []Constraint
	// CheckConfig returns an error if these options may no longer match the configuration
	// files. All actions are then blocked. It may be nil.
	CheckConfig func() error
	// Key identifies a scheduled run, so that it is performed only once. It is empty for
	// a manual run. Late is set if the run makes up for a missed scheduled run.
	Key  string
	Late bool
	// Batch, if set, is shared with the other runs that are due at the same time.
	Batch *Batch
	// WillRetry is set if the caller repeats the scheduled run after a failure for which
	// [Retryable] is true. The ledger then does not record the run as completed.
	WillRetry bool
	// Trigger says why a run with a Key starts ahead of its schedule; see [TriggeredName].
	Trigger string
	// By describes the host and process that perform the run, for display.
	By string
	// EstateOf is as in [operation.Env].
	EstateOf func(mq.Target) string
	// Lease is how long the run's lease on a target lasts without renewal. A lease is a
	// lock in the ledger that keeps other agents out. The default is two minutes.
	Lease time.Duration
	// SavedPlan, if set, is applied instead of making a new plan.
	SavedPlan *planfile.Plan
}

// Env returns the part of the options that a restore or a prune also needs.
func (o Options) Env() operation.Env {
	return operation.Env{
		ID: o.ID, Host: o.Host, User: o.User, By: o.By, Gate: o.Gate, Simulated: o.Simulated, Machines: o.Machines, EstateOf: o.EstateOf,
		Ledger: o.Ledger, LeaseDuration: o.Lease, Stores: o.Stores, Backends: o.Backends, ReadsStore: o.ReadsStore, StateStore: o.StateStore,
		Log: o.Log, Now: o.Now, Clock: o.Clock, ShowProgress: o.ShowProgress,
	}
}

// Constraint is the retention that one task of a policy requires on a target.
type Constraint = guard.Constraint

// ConstraintOf returns the retention that a task requires.
func ConstraintOf(policy policies.Policy, task policies.Task) Constraint {
	return Constraint{Policy: policy.Name, Rule: task.RetentionRule(), Generations: drivers.Generations(task.Config)}
}
