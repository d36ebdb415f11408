package run

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/copycheck"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Concurrency limits of a run.
const (
	// maxParallelTargets is the number of targets processed at the same time.
	maxParallelTargets = 8
	// maxParallelPlugins is the number of plugins that plan for one target at the same
	// time. Each holds its own copy of the observed data, which is large for a
	// queue-sharing group.
	maxParallelPlugins = 3
)

// forEachParallel calls do for each item in order, with at most limit calls at a time,
// and waits for all of them.
func forEachParallel[T any](limit int, items []T, do func(T)) {
	forEachInSlot(limit, items, func(item T, _ func()) { do(item) })
}

// forEachInSlot is like forEachParallel, but a call can stop counting before it ends.
func forEachInSlot[T any](limit int, items []T, do func(item T, freeSlot func())) {
	semaphore := make(chan struct{}, limit)
	var wg sync.WaitGroup
	for _, item := range items {
		semaphore <- struct{}{}
		wg.Go(func() {
			freeSlot := sync.OnceFunc(func() { <-semaphore })
			defer freeSlot()
			do(item, freeSlot)
		})
	}
	wg.Wait()
}

// runJobs runs the jobs of a recorded run, and returns their results in the same order. The custom
// tasks come last, when the others have ended on all targets and have released their leases.
func (r *runner) runJobs(ctx context.Context, jobs []job) []result {
	results := r.runTargets(ctx, slices.DeleteFunc(slices.Clone(jobs), r.isPostponed))
	r.retryForRoom(ctx, results)
	if len(results) == len(jobs) {
		return results
	}
	for i, res := range results {
		if res.released == nil {
			results[i].released = r.releaseEarly(ctx, res.job, res.record)
		}
	}
	results = append(results, r.runPostponed(ctx, jobs)...)
	slices.SortFunc(results, func(a, b result) int { return a.job.position - b.job.position })
	return results
}

// runPostponed starts the plugins of the postponed jobs, and runs these jobs.
func (r *runner) runPostponed(ctx context.Context, jobs []job) []result {
	postponed := slices.DeleteFunc(slices.Clone(jobs), func(j job) bool { return !r.isPostponed(j) })
	var toConfigure []*job
	for i := range postponed {
		toConfigure = append(toConfigure, &postponed[i])
	}
	err := r.configureJobs(ctx, toConfigure)
	if err == nil {
		return r.runTargets(ctx, postponed)
	}
	var results []result
	for _, j := range postponed {
		results = append(results, r.failedResult(ctx, j, err))
	}
	return results
}

// runTargets runs the jobs, several targets at a time, and returns their results in the same order.
func (r *runner) runTargets(ctx context.Context, jobs []job) []result {
	type targetJobs struct{ from, to, turn int }
	var targets []targetJobs
	counts := map[string]int{}
	for i, j := range jobs {
		if i == 0 || j.target.String() != jobs[i-1].target.String() {
			machine := r.Machines[j.target.Name]
			counts[machine]++
			targets = append(targets, targetJobs{from: i, turn: counts[machine]})
		}
		targets[len(targets)-1].to = i + 1
		if j.isUrgent() {
			targets[len(targets)-1].turn = 0
		}
	}
	// The machines take turns, so that the many queue managers of one that hangs come last.
	slices.SortStableFunc(targets, func(a, b targetJobs) int { return a.turn - b.turn })
	all := make([]result, len(jobs))
	forEachInSlot(maxParallelTargets, targets, func(t targetJobs, freeSlot func()) {
		r.earlyWatches.await(jobs[t.from].target.Name)
		ctx, done := r.trackCalls(r.silence.Attach(ctx), jobs[t.from].target)
		defer done()
		stop := stall.AfterWaiting(ctx, freeSlot) // the targets of a hung store must not block the others
		defer stop()
		usedBefore := r.diskUseBeforeApply(ctx, jobs[t.from:t.to])
		results := r.runUnlessStopped(ctx, jobs[t.from:t.to])
		slices.SortFunc(results, func(a, b result) int { return a.job.position - b.job.position })
		for i, res := range results {
			if res.job.mayFreeLogDisk() {
				res.usedBefore = usedBefore
			}
			res.record.Error = mq.Shorten(res.record.Error)
			res.record.Findings = finding.Limit(res.record.Findings)
			if res.job.isUrgent() && res.released == nil {
				res.released = r.releaseEarly(ctx, res.job, res.record)
			}
			all[t.from+i] = res
		}
	})
	r.recordPreviews(all)
	return all
}

// trackCalls returns the context for the work on one target; see package stall. A timeout is
// reported until the whole run is recorded, which other targets can delay for hours.
func (r *runner) trackCalls(ctx context.Context, target mq.Target) (_ context.Context, done func()) {
	ctx, calls := stall.Track(ctx)
	if !r.isRecorded {
		return ctx, func() {}
	}
	stop := r.ReportStalls(ctx, target, calls)
	return ctx, func() {
		if !calls.HasTimedOut() {
			stop()
			return
		}
		r.reporting.Go(func() {
			<-r.ended
			stop()
		})
	}
}

// runTarget runs the jobs of one target, and returns their results in any order. In an apply, the
// jobs in mode plan are dry runs. They come last, so that they show what is left, and do not count
// as the first run on the target.
func (r *runner) runTarget(ctx context.Context, jobs []job) []result {
	if !r.isApply() {
		return r.planTarget(ctx, jobs)
	}
	var toApply, toPlan []job
	for _, j := range jobs {
		if j.mayApply() {
			toApply = append(toApply, j)
		} else {
			toPlan = append(toPlan, j)
		}
	}
	results := r.applyTarget(ctx, toApply)
	for _, res := range r.dryRunner().planTarget(ctx, toPlan) {
		res.record.Findings = append(res.record.Findings, res.job.modePlanFinding())
		results = append(results, res)
	}
	return results
}

// planTarget makes a dry run of the jobs of one target. They share one connection and its
// responses. Planning changes nothing, so different plugins run in parallel.
func (r *runner) planTarget(ctx context.Context, jobs []job) []result {
	if len(jobs) == 0 {
		return nil
	}
	target := jobs[0].target
	results := make([]result, len(jobs))
	var disks disk.List
	var sidecar ledger.Sidecar
	err := errIfNoUsablePlugin(jobs)
	if err == nil {
		err = r.envFor(jobs...).Observe(ctx, target, func(cache *querycache.Cache) error {
			r.planJobs(ctx, jobs, &targetState{dryRun: cache}, results)
			r.previewJobs(ctx, results, cache)
			if r.isRecorded { // it has adopted the sidecar, and ends with a watch
				return nil
			}
			if r.RecordLogSpace && slices.ContainsFunc(results, func(res result) bool { return res.facts.Error == "" && res.job.task.UsesStrategy() }) {
				disks = watcher{r.Options}.measureDisks(ctx, jobs[0], cache)
			}
			if r.Ledger != nil {
				sidecar, _ = operation.ReadSidecar(ctx, cache.Source(), target.ManagerName()) // the plan reports an error
			}
			return nil
		})
	}
	if err != nil {
		for i, j := range jobs {
			cause := j.pluginErr
			if cause == nil {
				cause = err
			}
			results[i] = r.failedResult(ctx, j, cause)
		}
		return results
	}

	r.readOverdueCopies(ctx, results)
	for i, res := range results {
		results[i] = r.finish(ctx, res)
	}
	if len(disks) > 0 {
		recordDisks(results, watcher{r.Options}.unrecordedWatch(ctx, results, disks), r.isRecorded)
	}
	referToOptions(results)
	if !r.isRecorded && r.Ledger != nil { // the warning that the next run will have
		r.warnOfEndings(ctx, target, sidecar, results)
	}
	return results
}

// envFor returns the environment in which jobs of one target plan. An open reader locks a simulated
// estate, so a custom task that hangs there would stop the clean-up of another run.
func (r *runner) envFor(jobs ...job) operation.Env {
	env := r.Env
	isCustom := !slices.ContainsFunc(jobs, func(j job) bool { return !j.task.IsCustom() })
	target := jobs[0].target
	env.ConnectsForEachQuery = isCustom && slices.Contains(r.Simulated, target.Name) && !target.IsTranscript // a recording is of one connection
	return env
}

// planJobs fills in the result of each job. The jobs for files come last, and so find most of their
// responses in the cache. Those for the log get them with fewer requests, in batches.
func (r *runner) planJobs(ctx context.Context, jobs []job, shared *targetState, results []result) {
	limit := maxParallelPlugins
	if slices.Contains(r.Transcripts, jobs[0].target.Name) { // no plugin waits for a response, so more would only take memory
		limit = min(limit, max(2, runtime.GOMAXPROCS(0)))
	}
	for _, forFiles := range []bool{false, true} {
		groups := slices.DeleteFunc(r.groupByPlugin(jobs), func(group []int) bool { return jobs[group[0]].guarded().IsOnlyForFiles() != forFiles })
		// A plan for segments starts first. It takes longest, because the agent's snapshot follows it.
		if i := slices.IndexFunc(groups, func(group []int) bool { return slices.ContainsFunc(jobs[group[0]].kinds, guard.IsSegmentAction) }); i > 0 {
			groups = slices.Concat(groups[i:], groups[:i])
		}
		forEachParallel(limit, groups, func(group []int) {
			for _, i := range group {
				results[i] = r.runJob(ctx, r.newResult(ctx, jobs[i]), shared)
			}
		})
	}
}

// groupByPlugin returns the indexes of the jobs that must run one after another: those of each
// plugin or script, or all if o.Sequential is set. The tasks of a plugin share its process, and its allowance
// of restarts and timeouts. In parallel, one could fail because of another, depending on timing.
func (o Options) groupByPlugin(jobs []job) [][]int {
	var groups [][]int
	for i, j := range jobs {
		n := slices.IndexFunc(groups, func(group []int) bool { return o.Sequential || jobs[group[0]].task.Program() == j.task.Program() })
		if n < 0 {
			groups = append(groups, []int{i})
		} else {
			groups[n] = append(groups[n], i)
		}
	}
	return groups
}

// applyTarget applies the jobs of one target one after another, and then looks after its copies.
func (r *runner) applyTarget(ctx context.Context, jobs []job) []result {
	if len(jobs) == 0 {
		return nil
	}
	target := jobs[0].target
	shared := &targetState{}
	var listErr error
	if !jobs[0].traits().Migrates && slices.ContainsFunc(jobs, func(j job) bool { return !j.task.IsForFiles() && !j.task.IsCustom() }) {
		var err error
		shared.started, err = r.AgentTime(ctx, target)
		if err != nil { // all copies then count as due
			r.Log.Warn("cannot read the clock", "target", target.Name, "err", err)
		}
		shared.copies, listErr = r.ListCopies(ctx, target, "")
		r.copyChecker(jobs[0]).RecheckDamaged(ctx, shared.copies)
	}

	results := r.applyInOrder(ctx, jobs, shared)
	shared.forgetResponses()

	findings := r.verifyNeededCopies(ctx, results, shared.started)
	if err := r.UnmarkDocuments(ctx, target, r.documentStores(jobs)); err != nil && ctx.Err() == nil {
		findings = append(findings, finding.ForTarget(target.Name, finding.CopyMarked, "a retirement has marked its documents for deletion: %v", err))
	}
	if listErr != nil && ctx.Err() == nil {
		f := finding.ForTarget(target.Name, finding.NotChecked, "copies can be neither verified nor pruned: %v", listErr)
		findings = append(findings, f.About(finding.Copies).WithRemedy("Move old files out of that directory; see docs/guides/stores.md#limits."))
	}
	hasLog := slices.ContainsFunc(results, func(res result) bool { return res.facts.HasLog() })
	for i, res := range results {
		if len(findings) > 0 && (res.facts.HasLog() || !hasLog) {
			res.facts.Verification = r.copyChecker(res.job).AfterFailedVerification(ctx, findings)
		}
		results[i] = r.finish(ctx, res)
	}
	return results
}

// applyInOrder begins with the urgent jobs. The jobs for files come last: other users decide
// how long those take, and the log must not wait.
func (r *runner) applyInOrder(ctx context.Context, jobs []job, shared *targetState) []result {
	var results []result
	var forLog, forFiles []job
	for _, j := range jobs {
		switch {
		case j.isUrgent():
			res := r.applyJob(ctx, r.newResult(ctx, j), shared)
			res.released = r.releaseEarly(ctx, j, account.Build(res.facts))
			results = append(results, res)
		case j.guarded().IsOnlyForFiles():
			forFiles = append(forFiles, j)
		default:
			forLog = append(forLog, j)
		}
	}
	for _, j := range slices.Concat(forLog, forFiles) {
		results = append(results, r.applyJob(ctx, r.newResult(ctx, j), shared))
	}
	return results
}

// isUrgent reports whether the job must not wait for a clean-up; see [operation.TargetLease].
func (j job) isUrgent() bool { return operation.TargetLease(j.target, j.task) == operation.CommandTask }

// releaseEarly releases the lease of a job that has ended with rec, because its task may be due again
// while this run works on others. It returns nil if the job keeps its lease. A scheduled run has no other task.
func (r *runner) releaseEarly(ctx context.Context, j job, rec record.Target) *record.Released {
	if r.Key != "" {
		return nil
	}
	return r.release(ctx, j, rec)
}

// release is like releaseEarly, and also completes a scheduled run.
func (r *runner) release(ctx context.Context, j job, rec record.Target) *record.Released {
	if j.lease == nil {
		return nil
	}
	seq, err := r.Ledger.LastSeq(ctx)
	if err != nil { // the lease then keeps the results in order
		return nil
	}
	released := &record.Released{Target: j.target.Name, Task: j.name(), Seq: seq, Time: r.Now().Format(time.RFC3339)}
	if slices.Contains(r.Simulated, j.target.Name) {
		if now, err := r.AgentTime(ctx, j.target); err == nil {
			released.SimulatedTime = now.Format(time.RFC3339)
		}
	}
	r.ReleaseLease(ctx, j.lease, rec.Outcome(!r.isApply() || !j.mayApply()))
	return released
}

// applyJob runs a job of an apply for as long as the job's own lease lasts.
func (r *runner) applyJob(ctx context.Context, res result, shared *targetState) result {
	ctx, stop := res.job.lease.Context(ctx)
	defer stop()
	defer shared.documents.Release()
	res.shared = shared
	return r.runJob(ctx, res, shared)
}

func (r *runner) copyChecker(j job) copycheck.Checker {
	return copycheck.Checker{Env: r.Env, Task: j.guarded(), Retention: j.retentionWithKeptWindow()}
}

// verifyNeededCopies verifies the copies that the last job with a log has found to be needed.
func (r *runner) verifyNeededCopies(ctx context.Context, results []result, now time.Time) []finding.Finding {
	for _, res := range slices.Backward(results) {
		if res.copies != nil {
			mayCompare := res.hadLease // a first run is a dry run, and so opens no writer
			return r.copyChecker(res.job).Verify(ctx, res.copies, mayCompare, now)
		}
	}
	return nil
}

// readOverdueCopies reads the copies that the dry runs on a target have found overdue. Their tasks need
// the same copies, so these are read once.
func (r *runner) readOverdueCopies(ctx context.Context, results []result) {
	most := slices.MaxFunc(results, func(a, b result) int { return a.copies.Count() - b.copies.Count() })
	if most.copies.Count() == 0 {
		return
	}
	failures := r.copyChecker(most.job).ReadOverdue(ctx, most.copies)
	for i, res := range results {
		switch {
		case res.copies.Count() == 0:
		case len(failures.Findings) == 0:
			results[i].copiesRead = ctx.Err() == nil
		default:
			results[i].facts.Verification = r.copyChecker(res.job).AfterReadFailures(res.copies, failures)
		}
	}
}

// targetState is what the jobs of one run share on one target. It needs no lock: the jobs of an
// apply run one after another, and those of a dry run do not change it.
type targetState struct {
	// dryRun is the open connection of a dry run. All other fields are for an apply.
	dryRun *querycache.Cache

	responses  *querycache.Cache // nil if there are none
	observedAt time.Time         // when the oldest of them was requested
	hasChanged bool              // segments or files have changed since then
	documents  connect.Claim     // keeps the content of a round's documents in the memory budget
	started    time.Time         // see [operation.Env.AgentTime]
	copies     []store.Entry     // in the stores when the apply began
	removed    guard.Tally

	isReverted bool // a job has found the log reverted to an older state
}

// observe calls do with a cache for one plan. It has the responses that other jobs have received,
// as far as they are still valid.
func (t *targetState) observe(ctx context.Context, env operation.Env, j job, do func(*querycache.Cache) error) error {
	if t.dryRun != nil {
		return do(t.dryRun)
	}
	t.documents.Release()
	isRecent := env.Now().Sub(t.observedAt).Abs() < maxSharedAge
	if t.hasChanged && (!isRecent || !j.guarded().IsOnlyForFiles()) {
		t.forgetResponses()
	}
	// Each plan opens its own reader, because an idle one would keep a simulated estate locked.
	err := env.Observe(t.documents.Attach(ctx), j.target, func(cache *querycache.Cache) error {
		reader := cache.Source()
		if t.responses == nil {
			t.responses = querycache.New(reader)
			t.observedAt = env.Now()
			t.hasChanged = false
		}
		t.responses.SetSource(reader)
		return do(querycache.New(cachedQuerier{t.responses.View(), reader}))
	})
	if errors.As(err, new(*operation.ConnectionError)) { // its failed queries are cached too
		t.forgetResponses()
	}
	return err
}

// maxSharedAge is how long the responses that expectChanges keeps are used.
const maxSharedAge = 5 * time.Minute

// expectChanges forgets the responses that the actions may outdate. Only a command changes the
// queue manager or its queues. The jobs for files can therefore use what it has reported before
// other actions. A job for the log cannot, because it compares the status with the segments.
func (t *targetState) expectChanges(actions []sdk.Action) {
	if t.responses == nil || slices.ContainsFunc(actions, func(a sdk.Action) bool { return a.Kind == sdk.KindCommand }) {
		t.forgetResponses()
		return
	}
	t.hasChanged = true
	t.responses.Forget(func(q mq.Query) bool { return q.Language != mq.MQSC && !strings.HasPrefix(q.Text, "DSPMQ ") })
}

// forgetResponses is called when the target may change.
func (t *targetState) forgetResponses() { t.responses = nil }

// cachedQuerier sends queries about the target through the cache. Queries about the
// agent's own state bypass the cache, because that state changes between tasks without
// any action on the target.
type cachedQuerier struct{ cached, direct mq.Querier }

func (c cachedQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() || q.Language == mq.Sidecar {
		return c.direct.Query(ctx, q)
	}
	return c.cached.Query(ctx, q)
}
