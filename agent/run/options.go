package run

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Options configures a run.
type Options struct {
	ID       string // identifies the run in the ledger and in reports
	Host     string // the name of the host on which mqhk runs
	Policies []policies.Policy
	Targets  []mq.Target
	Stores   map[string]connect.Store // by store name: the settings that commands need, such as the IBM i library for save files
	Gate     connect.Gate             // opens the connections; its mode selects a dry run or an apply
	// Local names the targets whose files are this machine's. Only they can have custom
	// actions, which a plugin performs on this machine.
	Local []string
	// Simulated names the targets that are simulated.
	Simulated []string
	// Transcripts names the targets that are read from a transcript.
	Transcripts []string
	Plugins     Plugins
	Log         *slog.Logger
	Progress    func(target, message string) // optional
	Now         func() time.Time
	// Clock is optional; see [operation.Env.AgentTime].
	Clock func(context.Context, mq.Target) (time.Time, error)
	// ShowProgress, if set, receives a meter when a task starts to archive segments.
	ShowProgress progress.Func
	// After is used to wait. The default is time.After.
	After func(time.Duration) <-chan time.Time
	// RecordLogSpace makes [Run], and on IBM i also [Plan], set record.Target.LogSpace, which needs further queries.
	RecordLogSpace bool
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
	// Constraints returns the retention constraints of all scheduled tasks that may
	// delete on a target, including tasks outside this run. A segment is deleted only if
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
	// Lease is how long the run's lease on a target lasts without renewal. A lease is a
	// lock in the ledger that keeps other agents out. The default is two minutes.
	Lease time.Duration
	// SavedPlan, if set, is applied instead of making a new plan.
	SavedPlan *planfile.Plan
}

// Env returns the part of the options that a restore or a prune also needs.
func (o Options) Env() operation.Env {
	return operation.Env{
		ID: o.ID, Host: o.Host, By: o.By, Gate: o.Gate, Simulated: o.Simulated,
		Ledger: o.Ledger, LeaseDuration: o.Lease, Stores: o.Stores, Backends: o.Backends,
		Log: o.Log, Now: o.Now, Clock: o.Clock, ShowProgress: o.ShowProgress,
	}
}

// job is one task of one policy on one target.
type job struct {
	target    mq.Target
	policy    policies.Policy
	task      policies.Task
	request   sdk.Request
	lease     *operation.Lease // nil unless the run is recorded
	saved     *planfile.Task   // nil unless a saved plan is applied
	isLocal   bool             // see Options.Local
	pluginErr error            // why its plugin is unusable, or nil
}

// name returns "policy/task".
func (j job) name() string { return j.policy.Name + "/" + j.task.Name }

func (j job) driver() platform.Driver { return drivers.For(j.target) }

// onZOS reports whether the target is on z/OS. Its log is expensive to read, so the agent
// does that only for actions on segments and keeps no history of it. It has no stores: an
// archive action has the system's storage manager move ("migrate") the segment.
func (j job) onZOS() bool { return j.target.Platform == mq.ZOS }

// constraint returns the retention constraint of the job's own task, with the rule
// exactly as it is sent to the plugin.
func (j job) constraint() Constraint {
	c := ConstraintOf(j.policy, j.task)
	c.Rule = j.request.Retention
	return c
}

// needsSnapshot reports whether the agent must take its own snapshot of the log to check
// these actions. That is always so, except on a platform whose log is expensive to read
// (ObserveOnDemand: z/OS). There, only actions on segments need a snapshot.
func (j job) needsSnapshot(actions ...sdk.Action) bool {
	return !j.onZOS() || slices.ContainsFunc(actions, func(a sdk.Action) bool { return isSegmentAction(a.Kind) })
}

func isSegmentAction(kind sdk.Kind) bool {
	return kind == sdk.KindDelete || kind == sdk.KindArchive || kind == sdk.KindMarkArchived
}

// jobs returns the run's jobs, ordered by target and then by policy.
func (o Options) jobs() []job {
	var list []job
	for _, target := range o.Targets {
		for _, policy := range o.Policies {
			for _, task := range policy.Tasks {
				if target.Matches(task.Targets) {
					list = append(list, job{target: target, policy: policy, task: task, isLocal: slices.Contains(o.Local, target.Name)})
				}
			}
		}
	}
	return list
}
