package run

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/sandbox"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Options is all that a run gets from its caller.
type Options struct {
	// Env is what a restore or a prune also needs. The mode of its gate selects a dry run or an
	// apply. [Run] requires its ledger; for [Plan], that may be nil or read-only.
	operation.Env
	Config
	Request
}

func (o Options) isApply() bool { return o.Gate.Mode() == connect.Apply }

// Config is what the configuration provides. It is the same for every run of the same tasks.
type Config struct {
	Policies []policies.Policy
	// Constraints returns the retention constraints of all tasks in mode apply
	// on a target, including tasks outside this run. A segment is deleted only if
	// all of them permit it. It is required: without it, [Plan], [PlanToSave] and [Run]
	// return [ErrNoConstraints].
	Constraints func(mq.Target) []Constraint
	// Windows returns the tasks in mode plan whose recovery windows bind the other tasks on a
	// target. It may be nil.
	Windows func(mq.Target) []WindowTask
	// ConfiguredWindow returns the recovery window by which the configuration binds a target, without the
	// files that --policy names. It returns false if none is stated. It may be nil.
	ConfiguredWindow func(mq.Target) (time.Duration, bool)
	// Suspensions returns the mistakes in the configuration because of which the tasks of a policy
	// must delete nothing on a target. It may be nil.
	Suspensions func(context.Context, policies.Policy, mq.Target) []finding.Finding
	// SourceArgs are the flags with which a command finds the targets, if they are not configured.
	SourceArgs []string
	// Editor writes the instructions for the edits that the run advises.
	Editor editor.Editor
	// Prunes returns the value of record.Target.Prunes for a task. It may be nil.
	Prunes func(context.Context, policies.Policy, policies.Task, mq.Target) bool
	// CheckConfig returns an error if these values may no longer match the configuration
	// files. All actions are then blocked. It may be nil.
	CheckConfig func() error

	Targets []mq.Target
	// Managed is set if the targets come from the configuration files, not from a flag.
	Managed bool
	// Transcripts names the targets that are read from a transcript.
	Transcripts []string
	// PlannedStops has those of each target, by name.
	PlannedStops map[string]policies.PlannedStops
	// HostOf returns the targets on the host of a target, and their tasks of one plugin. It may be nil.
	HostOf func(ctx context.Context, target mq.Target, plugin string) (SharedHost, error)
	// SameHost returns only the targets of HostOf. It may be nil.
	SameHost func(context.Context, mq.Target) ([]mq.Target, error)

	// StoreAccess describes the stores for record.Target.Stores.
	StoreAccess []record.Store
	// LocalDisks measures the directory stores of a target, and the state directory. It may be nil.
	LocalDisks func(context.Context, mq.Target) disk.List

	Plugins Plugins
	// Program checks the script of that name. It is required if a task runs one.
	Program func(name string) (sdk.Program, error)
	// CheckDirectory checks who can change the files in the plugins directory. It is required if such
	// a task allows commands.
	CheckDirectory func() error
	// Sandbox says how far the script or third-party plugin of that name is confined. It is optional.
	Sandbox func(name string) sandbox.Status
	// Builtins names the plugins that are part of mqhk.
	Builtins []string
	// After is used to wait. The default is time.After.
	After func(time.Duration) <-chan time.Time
}

// Request is what one run asks for. The zero value is a manual run that makes new plans.
type Request struct {
	// SavedPlan, if set, is applied instead of making a new plan.
	SavedPlan *planfile.Plan
	// BytesToFree, if positive, adds to each plan a report on how to free that much space
	// by relaxing the policy.
	BytesToFree int64
	// Sequential plans the tasks of a target one at a time, so that a recorded transcript
	// always has its queries in the same order.
	Sequential bool
	// RecordLogSpace makes [Run] and [Plan] measure and judge the disks, which needs further queries.
	// Run then also watches each target; WatchInterval is for its [record.Watch].
	RecordLogSpace bool
	WatchInterval  time.Duration

	// Key identifies a scheduled run, so that it is performed only once. It is empty for
	// a manual run. Late is set if the run makes up for a missed scheduled run.
	Key  string
	Late bool
	// Trigger says why a run with a Key starts ahead of its schedule; see [TriggeredName].
	Trigger string
	// WillRetry is set if the caller repeats the scheduled run after a failure for which
	// [Retryable] is true. The ledger then does not record the run as completed.
	WillRetry bool
	// EndCleanUp, if set, is called when the run has only extents left to verify. The caller then lets its other
	// runs start. The function that it returns reports whether one of those must wait for this run all the same.
	EndCleanUp func() (isAwaited func() bool)
	// Batch, if set, is shared with the other runs that are due at the same time.
	Batch *Batch
}

// Constraint is the retention that one task of a policy requires on a target.
type Constraint = guard.Constraint

// ConstraintOf returns the retention that a task requires.
func ConstraintOf(policy policies.Policy, task policies.Task) Constraint {
	return Constraint{Policy: policy.Name, Rule: task.RetentionRule(), Generations: drivers.Generations(task.Config)}
}
