// Package earlier compares the record of a task with the earlier runs of that task. Some warnings are
// justified only by a series of applies, such as that about a backlog that grows from week to week.
package earlier

import (
	"context"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	// appliesBeforeWarning is the number of applies that must report a finding with the trait
	// [finding.WarnsIfLasting], or leave a backlog, before that is a warning.
	appliesBeforeWarning = 3
	// searchedApplies is higher, so that an apply that has failed does not end the warning.
	searchedApplies = 3 * appliesBeforeWarning

	// backlogPeriod is a week, because most sites write less log at the weekend. It is a little shorter,
	// so that it reaches the apply that started at the same time of day.
	backlogPeriod = 7*24*time.Hour - 30*time.Minute
	// maxBacklogApplies is enough for an apply every minute.
	maxBacklogApplies = 7 * 24 * 60
)

// Compare returns rec with the warnings that only a series of applies can justify. isApply is false
// for a dry run, and for an apply that has been one.
func (r *Runs) Compare(ctx context.Context, rec record.Target, isApply bool) record.Target {
	if r.Ledger == nil {
		return rec
	}
	if isApply {
		rec = r.warnOfGrowingBacklog(ctx, rec)
	}
	return r.WarnOfLastingFindings(ctx, rec, isApply)
}

// WarnOfLastingFindings returns rec with those findings as warnings that have lasted. If the
// earlier runs cannot be read, all have.
func (r *Runs) WarnOfLastingFindings(ctx context.Context, rec record.Target, isApply bool) record.Target {
	missing := map[int]int{} // the number of applies that are still to be found, by index of the finding
	for i, f := range rec.Findings {
		if f.Severity == finding.Info && f.Code.Has(finding.WarnsIfLasting) {
			missing[i] = appliesBeforeWarning
			if isApply {
				missing[i]--
			}
		}
	}
	if len(missing) == 0 {
		return rec
	}
	for earlier, err := range r.latest(ctx, rec, searchedApplies) {
		for i := range missing {
			f := &rec.Findings[i]
			if slices.Contains(earlier.lasting, f.Subject()) {
				missing[i]--
			}
			if missing[i] == 0 || err != nil {
				f.Severity = finding.Warning
				delete(missing, i)
			}
		}
		if len(missing) == 0 {
			break
		}
	}
	return rec
}

// warnOfGrowingBacklog returns the record of an apply with a warning for each queue manager whose log
// grows faster than a limit lets the task delete it.
func (r *Runs) warnOfGrowingBacklog(ctx context.Context, rec record.Target) record.Target {
	now := summarizeTask(rec)
	for _, manager := range slices.Sorted(maps.Keys(now.backlog)) {
		then, ok := r.applyOfLastWeek(ctx, rec, now.observed, manager)
		if !ok || now.backlog[manager] <= then.backlog[manager] {
			continue
		}
		f := finding.ForTarget(rec.Name, finding.LimitReached, "the limit on deletions is too low: the backlog of %s has grown from %d to %d segments since %s",
			manager, then.backlog[manager], now.backlog[manager], then.observed.Format(time.DateOnly))
		f = f.About(manager).WithSeverity(finding.Warning).WithMeasurement(float64(now.backlog[manager]), finding.Count).
			WithRemedy("Raise the limit with the edit below, and run `mqhk run --target {target} --apply`. " +
				"The warning ends when the backlog is no larger than it was a week before.").
			WithEdit(finding.Set("limits.max_deletes", rec.Totals.Delete+now.backlog[manager]))
		rec.Findings = slices.DeleteFunc(rec.Findings, func(info finding.Finding) bool { // it says that no action is needed
			isOfOtherMember := info.Object != manager && now.backlog[info.Object] > 0
			return isAboutBacklog(info) && info.Severity == finding.Info && !isOfOtherMember
		})
		rec.Findings = append(rec.Findings, f)
	}
	return rec
}

// applyOfLastWeek returns the apply with which the backlog of a queue manager is compared. There is
// none if the backlog has ended since then, or if it may have grown only because many applies were hindered.
func (r *Runs) applyOfLastWeek(ctx context.Context, rec record.Target, now time.Time, manager string) (taskSummary, bool) {
	limited := 1
	hindered := 0
	for earlier, err := range r.latest(ctx, rec, maxBacklogApplies) {
		switch {
		case err != nil:
			r.Log.Warn("cannot compare the backlog with that of earlier applies", "target", rec.Name, "err", err)
		case earlier.backlog[manager] > 0:
			limited++
			if limited >= appliesBeforeWarning && now.Sub(earlier.observed) >= backlogPeriod {
				return earlier, hindered <= limited/3
			}
		case earlier.wasHindered:
			hindered++
		default:
			return taskSummary{}, false
		}
	}
	return taskSummary{}, false
}

// CopyFailure returns why the last apply of a task could not copy a segment to its store, or "". Only an
// apply can find out that an archive product or a bucket refuses copies. task needs no plan.
func (r *Runs) CopyFailure(ctx context.Context, task record.Target) string {
	if r.Ledger == nil {
		return ""
	}
	for last, err := range r.latest(ctx, task, searchedApplies) {
		if err == nil {
			return last.copyFailure
		}
		r.Log.Warn("cannot read whether the last apply has made its copies", "target", task.Name, "err", err)
	}
	return ""
}

// isAboutBacklog reports whether f counts segments that exceed max_deletes or max_percent.
func isAboutBacklog(f finding.Finding) bool {
	return f.Code == finding.LimitReached && f.Measurement.Value > 0
}

// taskSummary is what later runs need to know about a run of a task on a target.
type taskSummary struct {
	observed    time.Time
	lasting     []finding.Subject // of the findings with the trait [finding.WarnsIfLasting]
	backlog     map[string]int    // the segments that a limit has left for later applies, by queue manager
	wasHindered bool              // by a failure, a block or a hold
	copyFailure string            // why an archive action has failed, unless a later one has succeeded

	isApply      bool
	hasPlan      bool
	scriptSHA256 string
}

func summarizeTask(t record.Target) taskSummary {
	summary := taskSummary{wasHindered: t.Error != "" || t.CutShortBy != "" || t.IsInPlannedStop(), hasPlan: hasPlan(t), scriptSHA256: t.ScriptSHA256}
	summary.observed, _ = time.Parse(time.RFC3339, t.Observed) // an apply with a backlog has this time
	for _, f := range t.Findings {
		if f.Code.Has(finding.WarnsIfLasting) {
			summary.lasting = append(summary.lasting, f.Subject())
		}
		if f.BlocksDeletion || f.Code == finding.OnHold || f.Code == finding.StoppedOnRequest {
			summary.wasHindered = true
		}
	}
	for _, a := range t.Actions {
		switch {
		case a.Kind != sdk.KindArchive:
		case a.Outcome == sdk.Done:
			summary.copyFailure = ""
		case a.Outcome == sdk.Failed && summary.copyFailure == "":
			summary.copyFailure = a.Evidence
		}
	}
	if !slices.ContainsFunc(t.Findings, isAboutBacklog) {
		return summary
	}
	summary.backlog = map[string]int{}
	for _, s := range t.Segments {
		if s.Reason == string(finding.LimitReached) {
			summary.backlog[s.QueueManager]++
		}
	}
	return summary
}

// Runs are the runs in a ledger. Each is read only once, because a run can have thousands of targets.
// It is safe for concurrent use.
type Runs struct {
	Ledger *ledger.Ledger // may be nil
	Log    *slog.Logger

	mu    sync.Mutex
	byRun map[int64]map[taskOnTarget]taskSummary // by row of the audit log
}

type taskOnTarget struct{ target, policy, task string }

// latest yields the applies of a task among up to limit runs, newest first. It ends after an error.
func (r *Runs) latest(ctx context.Context, task record.Target, limit int) iter.Seq2[taskSummary, error] {
	ctx = context.WithoutCancel(ctx) // an interrupted run must not end a warning
	return func(yield func(taskSummary, error) bool) {
		seqs, err := r.Ledger.LatestApplies(ctx, task, limit)
		if err != nil {
			yield(taskSummary{}, err)
			return
		}
		for _, seq := range seqs {
			summaries, err := r.read(ctx, seq)
			if err != nil {
				yield(taskSummary{}, err)
				return
			}
			summary := summaries[taskOnTarget{task.Name, task.Policy, task.Task}]
			if summary.isApply && !yield(summary, nil) {
				return
			}
		}
	}
}

func (r *Runs) read(ctx context.Context, seq int64) (map[taskOnTarget]taskSummary, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if summaries, ok := r.byRun[seq]; ok {
		return summaries, nil
	}
	rec, err := r.Ledger.RunAt(ctx, seq)
	if err != nil {
		return nil, err
	}
	summaries := map[taskOnTarget]taskSummary{}
	for _, t := range rec.Targets {
		summary := summarizeTask(t)
		summary.isApply = !rec.IsDryRun(t)
		summaries[taskOnTarget{t.Name, t.Policy, t.Task}] = summary
	}
	if r.byRun == nil {
		r.byRun = map[int64]map[taskOnTarget]taskSummary{}
	}
	r.byRun[seq] = summaries
	return summaries, nil
}
