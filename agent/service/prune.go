package service

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/policies"
)

// Prune performs the prune of a policy on the session's one target, for the daemon and for
// [Service.Run]. It first prunes the retired targets that are due. rec and lease are for
// [prune.Options]. A standby, a circular log and a planned stop are no failure. The caller reports
// a failure, which may come with results.
func (s *Session) Prune(ctx context.Context, options run.Options, storeName string, rec *record.Record, lease *operation.Lease) ([]record.Prune, error) {
	request := prune.Options{
		Env: options.Env, Target: s.target, Store: storeName, Record: rec, Lease: lease, CheckConfig: options.CheckConfig,
		ReadsAnything: s.readsAnythingIn, SameName: s.sameName(s.target), Suspension: s.pruneSuspension(ctx, s.target),
	}
	var results []record.Prune
	if !rec.DryRun && ctx.Err() == nil && request.Suspension == "" {
		results = s.pruneSelectedRetired(ctx, request)
	}
	watch, err := s.state.Ledger.Watch(ctx, s.target.Name)
	if err != nil || watch.Retired != nil { // without recovery points, all its copies would be unmarked
		return results, err
	}
	decisions, err := prune.Run(ctx, request)
	results = append(results, countCopies(s.target.Name, decisions)...)
	if errors.Is(err, prune.ErrNotApplicable) {
		err = nil
	}
	if err == nil && !rec.DryRun {
		s.recordPrune(ctx, s.target, storeName, nil)
	}
	if err != nil && rec.Run.Finished == "" {
		if f, isStopped := options.PlannedStop(ctx, s.target); isStopped {
			rec.Targets[0].Findings = append(rec.Targets[0].Findings, f)
			return results, nil
		}
	}
	return results, err
}

// countCopies returns a result for each store that has copies.
func countCopies(target string, decisions []prune.Decision) []record.Prune {
	var results []record.Prune
	for _, inStore := range repeat.Group(decisions, func(d prune.Decision) string { return d.Copy.Store }) {
		result := record.Prune{Target: target, Store: inStore[0].Copy.Store}
		for _, d := range inStore {
			switch {
			case d.Done && d.Step == prune.Delete:
				result.Deleted++
				result.Bytes += d.Copy.Bytes
			case d.Done && d.Step == prune.Mark:
				result.Marked++
			default:
				result.Kept++
			}
		}
		results = append(results, result)
	}
	return results
}

// recordPrune ends the alarms of earlier prunes or, after a failure, raises one.
func (s *Session) recordPrune(ctx context.Context, target mq.Target, storeName string, failure error) {
	checked := monitor.Pruned(storeName)
	if len(s.state.Stores) == 1 {
		checked = monitor.Pruned("")
	}
	s.recordResult(ctx, s.changeResult(ctx, target, checked, ledger.Alarm{Command: ledger.PruneCommand, Store: storeName}, failure))
}

// recordCommandPrune ends the findings of the agent's prunes on the session's one target, after a
// command has done their work.
func (s *Session) recordCommandPrune(ctx context.Context, storeName string) {
	if len(s.state.Stores) == 1 {
		storeName = ""
	}
	// Most sites that prune with commands have no agent, and their audit log need not grow.
	wasScheduled := func(task policies.StoreTask) bool {
		runs, err := s.state.Ledger.Runs(ctx, ledger.Filter{Target: s.target.Name, Task: task.Name(), Limit: 1})
		return err != nil || len(runs) > 0
	}
	if slices.ContainsFunc(s.knownPolicies(), func(p policies.Policy) bool {
		return slices.ContainsFunc(s.configuredPrunes(p, s.target), wasScheduled)
	}) {
		s.logPrune(ctx, ledger.Prune{Target: s.target.Name, Store: storeName})
	}
}

func (s *Session) logPrune(ctx context.Context, p ledger.Prune) {
	if err := s.state.Ledger.RecordPrune(context.WithoutCancel(ctx), p); err != nil {
		s.Log.Warn("cannot record the result of the prune; mqhk status will not show it", "target", p.Target, "err", err)
	}
}

// storeUsers implements [operation.Env.StoreUsers].
func (s *Session) storeUsers(ctx context.Context, storeName string) []string {
	var names []string
	for _, target := range s.Config.Targets {
		isInStore := func(t policies.Task) bool { return t.Store == storeName && !t.IsForFiles() }
		t := target.Target
		looksAfter := func(p policies.Policy) bool { return p.LooksAfter(t, storeName) }
		known := SitePolicies(s.Config)
		if t.Platform != mq.ZOS && (slices.ContainsFunc(tasksOn(t, known...), isInStore) || slices.ContainsFunc(known, looksAfter)) {
			names = append(names, t.Name)
		}
	}
	if s.state.Ledger != nil {
		past, err := s.state.Ledger.ArchivedTargets(ctx, storeName, "")
		if err != nil {
			s.Log.Warn("cannot read which targets have copies in the store", "store", storeName, "err", err)
		}
		for _, target := range past {
			names = append(names, target.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// configuredPrunes returns the prunes that a policy has for a target, in any mode. A prune deletes
// last copies, so a policy that was only named for one command has none.
func (s *Session) configuredPrunes(policy policies.Policy, target mq.Target) []policies.StoreTask {
	if policy.Bundled || policy.External || len(s.state.Stores) == 0 {
		return nil
	}
	var tasks []policies.StoreTask
	for _, task := range policy.StoreTasks {
		if task.Operation == policies.PruneStore && policy.AsTask(task).Matches(target) {
			tasks = append(tasks, task)
		}
	}
	return tasks
}

// whyAllCopiesStay returns why no policy may prune a target's copies, or "". The other instances of its
// queue manager have the same copies, so their policies count too.
func (s *Session) whyAllCopiesStay(ctx context.Context, target mq.Target, storeName string) string {
	peers, err := s.peersWithPolicies(ctx, target)
	if err != nil {
		return err.Error()
	}
	keeper, isKept := policies.FindKeeper(s.knownPolicies(), storeName, append([]mq.Target{target}, peers...)...)
	switch {
	case !isKept:
		return ""
	case keeper.Target != target.Name:
		return "policy " + keeper.Policy + " keeps all copies of the other instance " + keeper.Target
	}
	return "policy " + keeper.Policy + " keeps all copies"
}

// announcesPrune implements [run.Config.Prunes]. A task in mode plan counts, because its dry runs
// show what the policy would do in mode apply.
func (s *Session) announcesPrune(ctx context.Context, policy policies.Policy, task policies.Task, target mq.Target) bool {
	isTrial := policy.ModeOf(task) != policies.Apply
	return task.UsesStrategy() && slices.ContainsFunc(s.configuredPrunes(policy, target), func(t policies.StoreTask) bool {
		return (isTrial || t.Schedule.Mode == policies.Apply) && s.whyAllCopiesStay(ctx, target, t.Store) == ""
	})
}

// pruneAfterApply performs the prunes in mode apply of the selected policies, and adds their
// results to rec, which is the record of the finished apply. Once ctx has ended, it records
// the remaining prunes as cut short.
func (s *Session) pruneAfterApply(ctx context.Context, rec *record.Record) {
	for _, target := range s.targets.list {
		var stores []string // two policies may prune the same store
		for _, policy := range s.Policies {
			for _, task := range s.configuredPrunes(policy, target) {
				if task.Schedule.Mode != policies.Apply || slices.Contains(stores, task.Store) {
					continue
				}
				stores = append(stores, task.Store)
				s.Only(target).pruneAfterCleanUp(ctx, rec, policy, task)
			}
		}
	}
}

// pruneAfterCleanUp performs one prune on the session's one target, unless its clean-up forbids that.
func (s *Session) pruneAfterCleanUp(ctx context.Context, rec *record.Record, policy policies.Policy, task policies.StoreTask) {
	cleanUp := s.cleanUpIn(rec)
	if cleanUp.found(finding.Standby) {
		s.recordPrune(ctx, s.target, task.Store, nil) // another host prunes now, so no alarm may wait for this one
		return
	}
	if slices.ContainsFunc(cleanUp.results, (*record.Target).IsInPlannedStop) {
		return
	}
	hasWork := func() bool {
		return s.mayHaveCopiesIn(context.WithoutCancel(ctx), task.Store) && !cleanUp.found(finding.CircularLog)
	}
	if ctx.Err() != nil && !hasWork() {
		return
	}
	obstacle := cleanUp.obstacle()
	if why := s.whyAllCopiesStay(ctx, s.target, task.Store); why != "" {
		obstacle = why
	}
	if obstacle != "" {
		if hasWork() {
			rec.Prunes = append(rec.Prunes, record.Prune{Target: s.target.Name, Store: task.Store, LeftOut: obstacle})
		}
		return
	}

	results, ended, failure := s.performPrune(ctx, policy, task)
	rec.Prunes = append(rec.Prunes, results...)
	if skipped, isLocked := run.SkippedBy(failure, s.target.Name, policy.Name+"/"+task.Name()); isLocked {
		rec.Run.Skipped = append(rec.Run.Skipped, skipped)
		return
	}
	ctx = context.WithoutCancel(ctx)

	// No agent has scheduled this prune, so its problems are alarms, like those of mqhk archive prune.
	reported := cleanUp.results[0]     // so that the report does not call the target ok
	for _, f := range ended.Findings { // the warnings are about retired targets
		if f.Severity == finding.Info {
			continue
		}
		// The prune of each target tries the retired ones, so the alarm belongs to none of them.
		isReported := func(t record.Target) bool {
			return slices.ContainsFunc(t.Findings, func(other finding.Finding) bool { return other.Subject() == f.Subject() })
		}
		if !slices.ContainsFunc(rec.Targets, isReported) {
			reported.Findings = append(reported.Findings, f)
		}
		s.replaceRetiredAlarm(ctx, f.Object, task.Store, ledger.Alarm{Command: ledger.PruneCommand, Code: f.Code, Object: f.Object, Store: task.Store, Error: f.Message})
	}
	if failure == nil {
		s.recordCommandPrune(ctx, task.Store)
		return
	}
	i := slices.IndexFunc(rec.Prunes, func(p record.Prune) bool { return p.Target == s.target.Name && p.Store == task.Store })
	if i < 0 {
		i = len(rec.Prunes)
		rec.Prunes = append(rec.Prunes, record.Prune{Target: s.target.Name, Store: task.Store})
	}
	rec.Prunes[i].CutShortBy = ended.CutShortBy
	if ended.CutShortBy == record.BySignal {
		alarm := ledger.Alarm{Command: ledger.PruneCommand, Code: finding.RunStopped, Target: s.target.Name, Store: task.Store, Error: failure.Error()}
		s.recordResult(ctx, commandResult{alarms: []ledger.Alarm{alarm}})
		f := monitor.Interruption().About(ledger.PruneCommand).WithRemedy("%s", monitor.InterruptedPruneRemedy(task.Store))
		f.Message = "a signal interrupted the run before the prune was done"
		reported.Findings = append(reported.Findings, f.CompleteRemedy(s.target))
		return
	}
	rec.Prunes[i].Error = failure.Error()
	s.recordPrune(ctx, s.target, task.Store, failure)
	reported.Findings = append(reported.Findings, s.pruneFailure(task.Store, failure))
}

// replaceRetiredAlarm ends the alarm about the copies of a retired target in a store or, if storeName
// is empty, in all stores. It then raises the new alarms.
func (s *Session) replaceRetiredAlarm(ctx context.Context, target, storeName string, raised ...ledger.Alarm) {
	isOver := func(old ledger.Alarm) bool {
		isOfStore := storeName == "" || storeName == old.Store
		return old.Command == ledger.PruneCommand && old.Target == "" && old.Object == target && isOfStore
	}
	if err := s.state.Ledger.ReplaceAlarms(context.WithoutCancel(ctx), isOver, raised); err != nil {
		s.Log.Warn("cannot record the result of the prune; mqhk status will not show it", "target", target, "err", err)
	}
}

// mayHaveCopiesIn reports whether the session's one target uses a store or, if storeName is empty, any.
func (s *Session) mayHaveCopiesIn(ctx context.Context, storeName string) bool {
	for name := range s.state.Stores {
		if (storeName == "" || storeName == name) && s.readsSegmentsIn(ctx, s.target, name) {
			return true
		}
	}
	return false
}

func (s *Session) pruneFailure(storeName string, failure error) finding.Finding {
	reasons := strings.ReplaceAll(failure.Error(), "\n", "; ") // there is a line for each copy that failed
	return finding.ForTarget(s.target.Name, finding.TaskFailed, "the prune failed: %s", reasons).About(ledger.PruneCommand).
		WithRemedy("%s", monitor.PruneRemedy("{target}", storeName)).CompleteRemedy(s.target)
}

// performPrune calls [Session.Prune] outside the daemon. It also returns the record of the prune's
// task. The history lists a prune that has changed the store, or has not succeeded.
func (s *Session) performPrune(ctx context.Context, policy policies.Policy, task policies.StoreTask) ([]record.Prune, record.Target, error) {
	ctx, cancel := withRunTimeout(ctx, task.Schedule.Timeout)
	defer cancel()
	ctx, calls := stall.Track(ctx)
	options := s.RunOptions(connect.Apply)
	stopReporting := options.ReportStalls(ctx, s.target, calls)
	defer stopReporting()

	rec := options.NewRecord(s.target, prune.Task)
	rec.Targets[0].Policy = policy.Name
	rec.Targets[0].Task = task.Name()
	results, failure := s.Prune(ctx, options, task.Store, &rec, nil)
	if failure != nil && rec.Run.Finished == "" && !errors.As(failure, new(*ledger.LeaseHeldError)) {
		run.EndStoreRun(ctx, options.Env, s.target, &rec, failure)
		if err := run.RecordStoreRun(ctx, options.Env, &rec, nil); err != nil {
			s.Log.Warn("cannot record the prune; mqhk history will not show it", "target", s.target.Name, "err", err)
		}
	}
	if rec.Targets[0].CutShortBy == record.ByTimeout {
		failure = context.Cause(ctx)
	}
	return results, rec.Targets[0], failure
}

// cleanUp is what the tasks that manage the log of one target have done in an apply.
type cleanUp struct {
	results  []*record.Target
	isLocked bool // another run has kept one of the tasks from starting
}

// cleanUpIn returns the clean-up of the session's one target.
func (s *Session) cleanUpIn(rec *record.Record) cleanUp {
	var names []string
	for _, policy := range s.wholeSession().Policies {
		for _, task := range tasksOn(s.target, policy) {
			if task.UsesStrategy() {
				names = append(names, policy.Name+"/"+task.Name)
			}
		}
	}
	var c cleanUp
	for i := range rec.Targets {
		t := &rec.Targets[i]
		if t.Name == s.target.Name && slices.Contains(names, t.Policy+"/"+t.Task) {
			c.results = append(c.results, t)
		}
	}
	c.isLocked = slices.ContainsFunc(rec.Run.Skipped, func(skipped record.Skipped) bool {
		return skipped.Target == s.target.Name && slices.Contains(names, skipped.Task)
	})
	return c
}

func (c cleanUp) found(code finding.Code) bool {
	return slices.ContainsFunc(c.results, func(t *record.Target) bool { return finding.Has(t.Findings, code) })
}

// obstacle returns why no prune may follow the clean-up, or "". A failed action is no obstacle,
// because its cause may be a full store.
func (c cleanUp) obstacle() string {
	if c.isLocked {
		return "another run has locked the target"
	}
	isApplied := false
	for _, t := range c.results {
		switch outcome := t.Outcome(t.IsInModePlan()); {
		case t.IsFirstRun():
			return "the first run is always a dry run"
		case outcome == record.Failed:
			return "the clean-up of the log has failed"
		case outcome == record.Interrupted, finding.Has(t.Findings, finding.StoppedOnRequest):
			return "the clean-up of the log was interrupted"
		case t.IsBlocked():
			return "the clean-up of the log is blocked"
		}
		isApplied = isApplied || !t.IsInModePlan()
	}
	if !isApplied {
		return "this run has no task in mode apply for the log"
	}
	return ""
}
