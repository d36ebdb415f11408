package fleet

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// manualFailureAge is how long a finding counts if only a manual apply or command can check it.
const manualFailureAge = 7 * 24 * time.Hour

// logged is an observation with its row in the audit log. Unlike a clock, that never goes back.
type logged struct {
	*monitor.Observation
	seq       int64
	index     int  // of the task in its run
	isStandby bool // it is a run that found a standby
}

func oldestFirst(all []logged) []*monitor.Observation {
	slices.SortFunc(all, func(a, b logged) int { return cmp.Or(cmp.Compare(a.seq, b.seq), cmp.Compare(a.index, b.index)) })
	observations := make([]*monitor.Observation, len(all))
	for i, o := range all {
		observations[i] = o.Observation
	}
	return observations
}

// loggedObservations returns the runs, verifications, prunes and failed commands of a target, in no order.
// tasks are those that can check their findings again.
func (f *Fleet) loggedObservations(target mq.Target, tasks []expectedTask, e monitor.Evidence, now time.Time) []logged {
	all := f.alarmObservations(target, now)
	all = slices.AppendSeq(all, maps.Values(f.verifications[target.Name]))
	all = append(all, f.pruneObservations(target, tasks)...)
	window, _ := e.WindowTask()
	for name, runs := range f.runsByTask[target.Name] {
		mayBeConfigured := f.config.IsPartial && f.ranUntilLately(target.Name, name)
		age := func(r *Run) time.Duration { return max(now.Sub(r.Finished), e.Now.Sub(r.evidenceAt)) }
		isInUse := runs.lastApply != nil && age(runs.lastApply) < manualFailureAge // for example, by cron
		for _, r := range runs.withFindings() {
			o := *r.observation
			if !mayBeConfigured {
				o.Findings = r.countedFindings(tasks, window, age(r), r.dryRun && !isInUse)
			}
			if retired := e.Watch.Retired; retired != nil && !o.At.After(retired.At) {
				o.Findings = nil
			}
			all = append(all, logged{&o, r.seq, r.index, r.standby})
		}
	}
	return all
}

// ranUntilLately reports whether a task was still in use when the last run on its target ended.
// Without the policies, nothing else tells it from a task that was removed or only tried out.
func (f *Fleet) ranUntilLately(target, task string) bool {
	runs := f.runsByTask[target][task]
	last := runs.last.orZero()
	if last.named && runs.scheduled.IsZero() && runs.lastApply == nil {
		return false
	}
	for _, other := range f.runsByTask[target] {
		if other.last.orZero().Finished.Sub(last.Finished) > maxScheduledAge {
			return false
		}
	}
	return true
}

// pruneObservations returns the prunes by commands that have done the work of a target's scheduled prunes.
func (f *Fleet) pruneObservations(target mq.Target, tasks []expectedTask) []logged {
	var observations []logged
	add := func(seq int64, check monitor.Check) {
		observations = append(observations, logged{Observation: &monitor.Observation{Checked: []monitor.Check{check}}, seq: seq})
	}
	ofTarget := f.prunes[target.Name]
	for _, task := range tasks {
		if seq := max(ofTarget[""], ofTarget[task.Store]); seq > 0 && task.isPrune() {
			add(seq, monitor.PrunedFor(task.entry.Name))
		}
	}
	for name, seq := range f.retiredPrunes {
		add(seq, monitor.RetiredPruned(name))
	}
	return observations
}

// observations returns the input of [monitor.Open] for a target. tasks are those that match it.
func (f *Fleet) observations(target mq.Target, tasks []expectedTask, e monitor.Evidence, now time.Time) []*monitor.Observation {
	observations := oldestFirst(f.loggedObservations(target, tasks, e, now))
	for _, past := range e.PastWatchObservations() {
		observations = insertByTime(observations, past)
	}
	if e.Watch.Failures > 0 {
		return insertByTime(observations, e.WatchObservation())
	}
	return append(observations, e.WatchObservation()) // every run ends with a watch
}

// insertByTime puts a watch, which has no row in the audit log, after the runs that ended before it.
func insertByTime(observations []*monitor.Observation, watch *monitor.Observation) []*monitor.Observation {
	i := slices.IndexFunc(observations, func(o *monitor.Observation) bool { return o.Run != "" && !o.At.Before(watch.At) })
	if i < 0 {
		return append(observations, watch)
	}
	return slices.Insert(observations, i, watch)
}

// countedFindings returns the findings of r without those that the configured tasks will never
// check, so that no alarm lasts for ever. If a policy from outside the configuration was only tried
// out, just the facts about the target remain. window is the task whose recovery window counts.
func (r *Run) countedFindings(tasks []expectedTask, window monitor.TaskEvidence, age time.Duration, isTrial bool) []monitor.Found {
	var counted []monitor.Found
	isNamed := r.named && !slices.ContainsFunc(tasks, func(t expectedTask) bool { return t.entry.Name == r.Task })
	for _, f := range r.observation.Findings {
		// That policy may never be run again. Its strategy is not one that the site relies on.
		isAboutStrategy := f.Code == finding.RestoreRequired || f.Code == finding.GuaranteeViolated
		isOfPolicyInUse := isNamed && !isTrial && f.Severity == finding.Critical && !isAboutStrategy
		// Any task reports the log that the site's window has lost, but a longer window loses more.
		isLossOfSite := r.Task != window.Name && f.IsLossWithin(window.Window)
		if isOfPolicyInUse || isLossOfSite {
			f = f.ForAnyTask(r.plugin)
		}
		task, isCheckable := checkingTask(f, r.Task, tasks)
		willBeChecked := isCheckable && (!f.NeedsApply || task.mode == policies.Apply)
		awaitsOperator := isCheckable || isNamed && !r.dryRun && monitor.IsFailure(f.Finding)
		if willBeChecked || awaitsOperator && age < manualFailureAge {
			counted = append(counted, f)
		}
	}
	return counted
}

// checkingTask returns a task whose run can end f: the one that reported it, or else another,
// preferably in mode apply.
func checkingTask(f monitor.Found, reporter string, tasks []expectedTask) (checking expectedTask, ok bool) {
	for _, task := range tasks {
		if task.entry.Name == reporter {
			return task, true
		}
		if f.IsCheckedBy(task.Plugin) && (!ok || task.mode == policies.Apply) {
			checking = task
			ok = true
		}
	}
	return checking, ok
}

// alarmObservations returns the failures of commands and notifications. The zero target has
// those that are not about one target.
func (f *Fleet) alarmObservations(target mq.Target, now time.Time) []logged {
	var observations []logged
	for _, a := range f.alarms {
		// A verification of all copies knows their queue manager, but not the label of its target.
		isAboutTarget := a.Target == target.Name || a.Command == ledger.VerifyCommand && a.Target == target.ManagerName()
		isManual := a.Command == ledger.RestoreCommand || a.Command == ledger.PruneCommand
		hasExpired := isManual && now.Sub(a.At) >= manualFailureAge
		if isAboutTarget && !hasExpired && !f.isStoreRemoved(a) && !f.hasAgentEnded(a) {
			observations = append(observations, logged{Observation: monitor.AlarmFinding(a).Source, seq: a.ID})
		}
	}
	return observations
}

// hasAgentEnded reports whether an alarm is about the port of an agent that is no longer running.
func (f *Fleet) hasAgentEnded(a ledger.Alarm) bool {
	isItsAgent := func(agent ledger.Agent) bool { return agent.ID == a.Object && agent.IsRunning() }
	return a.Command == ledger.ListenCommand && !slices.ContainsFunc(f.agents, isItsAgent)
}

// isStoreRemoved reports whether an alarm is about a store that has left the configuration. If a
// recovery needs its copies, the runs say so.
func (f *Fleet) isStoreRemoved(a ledger.Alarm) bool {
	mayBeOfOtherHost := f.config.IsLocalElsewhere[a.Target] || a.Target == "" && f.ledger.IsShared()
	if a.Store == "" || a.Store == storeadmin.StateStoreName || f.config.Stores == nil || mayBeOfOtherHost {
		return false
	}
	return !slices.ContainsFunc(f.stores, func(s monitor.Store) bool { return s.Name == a.Store })
}

// siteFindings returns the open findings that are not about one target. A run on any target can
// check a store.
func (f *Fleet) siteFindings(now time.Time) []finding.Finding {
	all := f.alarmObservations(mq.Target{}, now)
	for store, seq := range f.listings {
		all = append(all, logged{Observation: &monitor.Observation{Checked: []monitor.Check{monitor.Listed(store)}}, seq: seq})
	}
	var findings []finding.Finding
	for _, open := range monitor.Open(oldestFirst(all)) {
		findings = append(findings, open.Finding)
	}
	return findings
}
