package fleet

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// Rechecks returns the tasks (POLICY/TASK) whose dry run can end a warning or critical finding of
// a target, or can tell whether the fast growth of its disk is log.
// Each has the time when it last found something new, by the clock of [record.Watch].
// In a new process that may be later, up to the time of the task's last run. It is zero for a new task.
func (f *Fleet) Rechecks(ctx context.Context, name string) (map[string]time.Time, error) {
	if err := f.refresh(ctx, name); err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	findings, tasks := f.presentFindings(name)
	watch := f.watches[name]
	rechecks := map[string]time.Time{}
	for _, task := range tasks {
		runs := cmp.Or(f.runsByTask[name][task.entry.Name], &taskRuns{})
		// A verification reads all copies, and a damaged one does not repair itself.
		isDamaged := task.Plugin == "" && slices.ContainsFunc(findings, func(f Finding) bool { return f.Code == finding.CopyDamaged })
		canEndFinding := slices.ContainsFunc(findings, task.canEnd) && !isDamaged
		if canEndFinding || watch.LogDisk(task.entry.Name).MayBeCritical(watch.At) {
			rechecks[task.entry.Name] = runs.changed
		}
	}
	return rechecks, nil
}

// canEnd reports whether a recheck of the task can end f.
func (t expectedTask) canEnd(f Finding) bool {
	if f.checkedBy != "" {
		return f.checkedBy == t.entry.Name && !f.IsEvent() && !f.NeedsApply
	}
	return f.Code == finding.StoreUnreadable && f.Object == t.Store && t.Plugin != "" // from an archive command
}

// Changes reports whether recording a finished dry run would begin or end a finding of one of its
// targets, or change its severity. It is true if that is unknown.
func (f *Fleet) Changes(ctx context.Context, rec record.Record) bool {
	for _, t := range rec.Targets {
		if f.refresh(ctx, t.Name) != nil || f.changes(newRun(rec, t, math.MaxInt64), t.Name) {
			return true
		}
	}
	return false
}

func (f *Fleet) changes(r *Run, target string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	summarize := func() map[[4]string]bool {
		findings, _ := f.presentFindings(target)
		summary := map[[4]string]bool{}
		for _, open := range findings {
			summary[[4]string{open.Task, string(open.Code), open.Object, open.Severity.String()}] = true
		}
		return summary
	}
	before := summarize()
	runs := f.runsOf(target, r.Task)
	recorded := *runs
	listings := f.listings
	defer func() {
		*runs = recorded
		f.listings = listings
	}()
	f.listings = maps.Clone(listings)
	runs.latest = slices.Clone(runs.latest)
	runs.add(r)
	f.addListings(r)
	return !maps.Equal(before, summarize())
}

// presentFindings evaluates one target. Unlike a status, it has a finding for each task whose
// evidence is missing. It also returns the tasks that match the target.
func (f *Fleet) presentFindings(name string) ([]Finding, []expectedTask) {
	i := slices.IndexFunc(f.config.Targets, func(t mq.Target) bool { return t.Name == name })
	if i < 0 {
		return nil, nil
	}
	target := f.config.Targets[i]
	tasks := matchingTasks(f.tasks, target)
	health := f.evaluateTarget(target, tasks, nil, time.Now())
	findings := Ungroup(health.Findings...)
	for _, task := range health.Tasks {
		if task.lacksEvidence && task.State != monitor.Critical { // otherwise its own findings say whether a recheck can help
			findings = append(findings, Finding{Task: task.Name, Code: finding.NoEvidence, checkedBy: task.Name})
		}
	}
	for _, open := range f.siteFindings(time.Now()) {
		findings = append(findings, Finding{Finding: open})
	}
	return findings, tasks
}

// refresh reads what has changed for one target. Unlike [Fleet.Status], its cost does not grow
// with the number of targets.
func (f *Fleet) refresh(ctx context.Context, name string) error {
	if err := f.readAuditLog(ctx); err != nil {
		return err
	}
	watch, err := f.ledger.Watch(ctx, name)
	if err != nil {
		return err
	}
	watches := []record.Watch{watch}
	for peer := range watch.Peers {
		other, err := f.ledger.Watch(ctx, peer)
		if err != nil {
			return err
		}
		watches = append(watches, other)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, w := range watches {
		if w.Target != "" {
			f.watches[w.Target] = w
		}
	}
	if time.Since(f.surveyed) >= cacheTime {
		f.survey(ctx)
	} else if _, isSimulated := f.clocks[name]; isSimulated { // its clock can be much faster
		f.clocks = f.config.Clocks()
	}
	return nil
}
