package run

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// planTarget plans all jobs of one target, and stores the record of jobs[i] in out[i]. A
// job is one task on one target. The jobs share a query cache, so they see the same
// responses. Planning changes nothing, so different plugins can run in parallel.
func (r *runner) planTarget(ctx context.Context, jobs []job, out []record.Target) {
	overdue := make([][]store.Entry, len(jobs))
	err := errIfNoUsablePlugin(jobs)
	if err == nil {
		err = r.Env().Observe(ctx, jobs[0].target, func(cache *querycache.Cache) error {
			forEachParallel(maxParallelPlugins, r.groupByPlugin(jobs), func(group jobGroup) {
				for _, i := range group {
					planned, err := r.planJob(ctx, jobs[i], cache)
					if err != nil {
						planned.record = r.failedRecord(jobs[i], replaceCancellation(ctx, err))
					}
					jobs[i].reportMissingOptIn(&planned)
					out[i] = planned.record
					if r.isRecorded {
						overdue[i] = r.overdueCopies(ctx, jobs[i].target, planned.snapshot)
					}
				}
			})
			r.recordLogSpace(ctx, jobs, cache, out)
			referToOptions(out)
			r.previewEndings(ctx, jobs[0].target, cache.Source(), out)
			return nil
		})
	}
	if err != nil {
		for i, j := range jobs {
			out[i] = r.failedRecord(j, cmp.Or(j.pluginErr, replaceCancellation(ctx, err)))
		}
	}
	r.readOverdueCopies(ctx, jobs[0].target, overdue, out)
}

// jobGroup holds the indexes of jobs that run sequentially.
type jobGroup []int

// groupByPlugin groups the jobs of one target by plugin, or returns a single group if
// o.Sequential is set. The tasks of a plugin share its process. They also share its
// allowance of one restart and of a limited number of timeouts. If they ran in parallel,
// one task could fail because of another, and the results would depend on timing.
func (o Options) groupByPlugin(jobs []job) []jobGroup {
	var groups []jobGroup
	for i, j := range jobs {
		groupIndex := slices.IndexFunc(groups, func(group jobGroup) bool { return o.Sequential || jobs[group[0]].task.Plugin == j.task.Plugin })
		if groupIndex < 0 {
			groupIndex, groups = len(groups), append(groups, nil)
		}
		groups[groupIndex] = append(groups[groupIndex], i)
	}
	return groups
}

// jobPlan is a job's plan, its record, and the snapshot it was checked against.
type jobPlan struct {
	plan      sdk.Plan
	record    record.Target
	snapshot  snapshot.Snapshot
	responses map[mq.Query]mq.Response // the content of its documents
	blocked   bool                     // none of its actions may run
}

// planJob lifts the restore holds that are no longer needed and then plans a job, from
// the saved plan if there is one.
func (r *runner) planJob(ctx context.Context, j job, cache *querycache.Cache) (jobPlan, error) {
	if j.pluginErr != nil {
		return jobPlan{}, j.pluginErr
	}
	if r.isRecorded && r.Gate.Mode() != connect.Apply { // in an apply, the watch does this
		sidecar, _ := operation.ReadSidecar(ctx, cache.Source(), j.target.ManagerName()) // the plan reports an error
		r.Env().AdoptSidecar(ctx, j.target, sidecar)
	}
	if err := r.liftRestoreHolds(ctx, j.target, cache); err != nil {
		return jobPlan{}, err
	}
	if j.usesFiles() {
		if err := r.prepareFiles(ctx, &j, cache); err != nil {
			return jobPlan{}, err
		}
	}
	j.request.Storage = r.describeStorage(ctx, j)
	plan := r.planWithPlugin
	if j.saved != nil {
		plan = r.planFromSaved
	}
	planned, err := plan(ctx, j, cache)
	if err == nil && r.isRecorded {
		planned.record.Stores = r.storesOf(j, planned)
		r.rememberImages(j, planned.plan.Space)
	}
	if driver, ok := j.driver().(platform.SpaceReader); ok && err == nil && !planned.record.NoLog {
		actions := planned.plan.Actions
		if planned.blocked || planned.record.Totals.Waiting > 0 {
			actions = nil
		}
		reportRoom(&planned.record, &planned.record.Recovery.Readiness, planned.snapshot, actions, func() (observe.PoolSpace, error) {
			return driver.LogSpace(ctx, cache.View(), j.target)
		})
	}
	return planned, err
}

// planWithPlugin has the plugin make a plan, and checks it.
func (r *runner) planWithPlugin(ctx context.Context, j job, cache *querycache.Cache) (jobPlan, error) {
	// this plugin's access to the cache, which notes its failed and refused queries
	var view *querycache.View
	var plan sdk.Plan
	plugin, err := r.callPlugin(ctx, j, func(p Plugin) error {
		var err error
		view = cache.View()
		plan, err = r.callPlan(ctx, p, j.target, j.request, view)
		return err
	})
	if err != nil {
		return jobPlan{}, err
	}
	r.retainUncopied(j, &plan)
	refused := validatePlan(j, plugin.Describe(), plan, view.Refusals())
	responses, err := r.completeFileActions(ctx, j, &plan, cache, refused)
	if err != nil {
		return jobPlan{}, err
	}
	planned := jobPlan{plan: plan, responses: responses, record: r.planRecord(j, plan, view.Unanswered())}
	// The observation time normally comes from reading the log. On a platform that reads
	// the log only on demand, the task may not have read it, so use the time of the
	// newest response.
	if newest := cmp.Or(view.Newest(), j.files.observed); planned.record.Observed == "" && !newest.IsZero() && !j.needsSnapshot() {
		planned.record.Observed = newest.Format(time.RFC3339)
	}
	if err := r.checkPlan(ctx, j, &planned, cache, refused); err != nil {
		return jobPlan{}, err
	}
	if !j.isOnlyForFiles() {
		r.reportFreeSpace(ctx, j, &planned)
	} else {
		planned.record.Unanswered = []string{} // files that do not exist, which the plugin reports if they matter
	}
	r.addToSavedPlan(j, pluginRecord(j.task.Plugin, plugin), planned)
	return planned, nil
}

// liftRestoreHolds lifts the holds that "mqhk archive restore" placed on restored
// segments. It does so once the queue manager is running and was started after the
// restore, because the start has then read those segments. If the start time is unknown,
// the holds remain until they expire or an operator lifts them. A dry run lifts no holds.
func (r *runner) liftRestoreHolds(ctx context.Context, target mq.Target, cache *querycache.Cache) error {
	if !r.isRecorded || r.Gate.Mode() != connect.Apply {
		return nil
	}
	holds, err := r.Ledger.Holds(ctx, target.Name)
	if err != nil || !slices.ContainsFunc(holds, func(h ledger.Hold) bool { return h.UntilStart }) {
		return err
	}
	started, ok := observe.ReadStartTime(ctx, cache.View(), target)
	if !ok {
		return ctx.Err()
	}
	lifted, err := r.Ledger.LiftHoldsAfterStart(ctx, target.Name, started, observe.ReadStartID(ctx, cache.View(), target), r.Env().Owner())
	for _, h := range lifted {
		r.Log.Info("hold lifted: the queue manager was started after the restore", "target", target.Name,
			"segment", h.Segment, "reason", h.Reason, "since", h.Since, "started", started)
	}
	return err
}
