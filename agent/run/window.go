package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// WindowTask is a task that may have a recovery window.
type WindowTask struct {
	Policy policies.Policy
	Task   policies.Task
}

// Length returns the length of the task's recovery window, or 0.
func (w WindowTask) Length() time.Duration {
	if !w.Task.UsesStrategy() {
		return 0
	}
	return w.Task.RecoveryWindow
}

// Is reports whether both are the same task. A file may repeat the name of a configured policy.
func (w WindowTask) Is(other WindowTask) bool {
	return w.Policy.Name == other.Policy.Name && w.Task.Name == other.Task.Name && w.Length() == other.Length()
}

// LongestWindow returns the task with the longest recovery window, or the zero value.
func LongestWindow(tasks []WindowTask) WindowTask {
	var longest WindowTask
	for _, w := range tasks {
		if w.Length() > longest.Length() {
			longest = w
		}
	}
	return longest
}

// window returns the length of the job's own recovery window, or 0.
func (j job) window() time.Duration { return WindowTask{j.policy, j.task}.Length() }

// keptWindow returns the longest recovery window that the job must keep, or 0.
func (j job) keptWindow() time.Duration {
	longest := LongestWindow(j.windows).Length()
	for _, c := range j.constraints {
		longest = max(longest, c.Rule.RecoveryWindow)
	}
	return longest
}

// keepsLongerWindow reports whether another task's recovery window keeps more of the job's log than its own.
func (j job) keepsLongerWindow() bool { return j.task.UsesStrategy() && j.keptWindow() > j.window() }

// retentionWithKeptWindow returns the retention under which to look for lost log.
func (j job) retentionWithKeptWindow() platform.Retention {
	retention := j.retention()
	retention.Rule.RecoveryWindow = j.keptWindow()
	return retention
}

// lossesOfKeptWindow reports the log that a window has lost, unless the plan reports the loss
// already. The plugin knows only the window of its own task.
func lossesOfKeptWindow(j job, plan sdk.Plan, snap snapshot.Snapshot) []finding.Finding {
	if !j.keepsLongerWindow() {
		return nil
	}
	var losses []finding.Finding
	for _, inv := range snap.Inventories {
		loss, isLost := inv.WindowLoss(j.keptWindow())
		isReported := slices.ContainsFunc(slices.Concat(plan.Findings, plan.Decision.Findings), func(f finding.Finding) bool {
			return f.PreventsRecovery() && (f.Object == "" || f.Object == loss.Object && f.IsLossWithin(j.keptWindow()))
		})
		if isLost && !isReported {
			losses = append(losses, loss)
		}
	}
	return losses
}

// obey binds the job by the recovery windows of tasks in mode plan, but not by their other
// settings. A copy in a store is enough for such a window.
func (j *job) obey(windows []WindowTask) {
	j.windows = slices.DeleteFunc(windows, WindowTask{j.policy, j.task}.Is)
	longest := LongestWindow(j.windows)
	if !j.task.UsesStrategy() || longest.Length() <= j.window() {
		return
	}
	rule := j.ruleWithWindows()
	// The plugin must plan a copy of all that log, also of a receiver that it would delete without
	// one because it is on tape. Otherwise that receiver would keep all newer ones on the system.
	if rule.ArchivesWindow() && !j.traits().Migrates {
		j.constraints[0].Rule = rule
	}
	rule.MaxDeletes = 0 // the job's own constraint has the limits
	rule.MaxPercent = 0
	j.constraints = append(j.constraints, Constraint{
		Policy: longest.Policy.Name, Rule: rule, Generations: j.constraints[0].Generations, IsWindowOnly: true,
	})
}

// ruleWithWindows returns the rule of the job's task as if the windows that bind it were its own.
func (j job) ruleWithWindows() recovery.RetentionRule {
	task := j.task
	task.RecoveryWindow = max(task.RecoveryWindow, LongestWindow(j.windows).Length())
	return task.RetentionRule()
}

// ruleOfAllTasks combines the job's retention rule with the rules of the other tasks that it must obey.
// For each setting, the result has the value that keeps the most log. advised is the recovery window that
// all tasks are to get because the target has none, or 0.
func (j job) ruleOfAllTasks(advised time.Duration) recovery.RetentionRule {
	j.task.RecoveryWindow = max(j.task.RecoveryWindow, advised)
	task := j.task
	task.RecoveryWindow = max(task.RecoveryWindow, j.keptWindow()) // a task needs a window to have a store for it
	rule := j.ruleWithWindows()
	rule.HasStore = task.RetentionRule().HasStore
	for _, c := range j.constraints[1:] {
		if !c.IsWindowOnly {
			c.Rule.RecoveryWindow = max(c.Rule.RecoveryWindow, advised)
			rule = rule.TightenedTo(c.Rule)
		}
	}
	return rule
}

// isAboutBindingWindow reports whether a finding says that a window in mode plan keeps segments.
func (j job) isAboutBindingWindow(f finding.Finding) bool {
	return f.Code == finding.OtherPolicyKeeps &&
		slices.ContainsFunc(j.constraints, func(c Constraint) bool {
			return c.IsWindowOnly && !c.Rule.LacksWindow && c.Cause == "" && c.Policy == f.Object
		})
}

// withWindowRemedy returns the findings about deferred segments. If a window in mode plan keeps
// them, it adds how much they take, and how to see the options.
func (j job) withWindowRemedy(deferred []finding.Finding, round account.Round) []finding.Finding {
	i := slices.IndexFunc(deferred, j.isAboutBindingWindow)
	bytes := round.BytesWithReason(recovery.Reason(finding.OtherPolicyKeeps))
	if i < 0 || bytes == 0 || j.traits().Migrates {
		return deferred
	}
	const mebibyte = 1 << 20
	deferred = slices.Clone(deferred)
	deferred[i].Message += fmt.Sprintf("; they take up to %s", humanize.Bytes(bytes))
	deferred[i] = deferred[i].WithRemedy("No action needed, unless the disk is full. "+
		"`mqhk plan --target {target} --need %dMiB` then shows what you would have to give up.", (bytes+mebibyte-1)/mebibyte)
	return deferred
}

// recordBackupPoints adds the snapshot to the backup points, and unmarks as promised those that the
// job need not keep. Points from before a window let it hold sooner.
func (r *runner) recordBackupPoints(ctx context.Context, j job, snap snapshot.Snapshot) error {
	// A run that knows no window and deletes nothing unmarks no point, because the policy that marked
	// it may be a file that this run was not given. A log that is read on demand then shows none.
	mayDelete := r.isApply() && j.task.UsesStrategy() && !j.target.LacksWindow
	mayHavePromises := j.traits().ReadsLogOnDemand || slices.ContainsFunc(snap.Inventories, hasPromisedPoints)
	if j.keptWindow() == 0 && mayHavePromises && !mayDelete && !snap.Reverted {
		return nil
	}
	var rules []recovery.RetentionRule
	for _, c := range j.constraints {
		rules = append(rules, c.Rule)
	}
	for _, w := range j.windows {
		rules = append(rules, w.Task.RetentionRule())
	}
	now, err := r.AgentTime(ctx, j.target)
	if err != nil {
		return err
	}
	byManager := map[string][]recovery.BackupPoint{}
	for _, inv := range snap.Inventories {
		if !slices.Contains(r.Transcripts, j.target.Name) {
			inv.Backups.Now = now
		} else if isOutdated(inv) {
			continue
		}
		if points, ok := recovery.PointsToRecord(inv, rules); ok || snap.Reverted {
			byManager[inv.QueueManager] = points
		}
	}
	if len(byManager) == 0 {
		return nil
	}
	for _, name := range r.targetsWithLog(j.target) {
		if err := r.Ledger.RecordBackupPoints(ctx, name, byManager); err != nil {
			return err
		}
	}
	return nil
}

func hasPromisedPoints(inv recovery.Inventory) bool {
	return slices.ContainsFunc(inv.Backups.Past, func(p recovery.BackupPoint) bool { return p.Promised })
}

// isOutdated reports whether a newer transcript than that of an inventory has been recorded.
func isOutdated(inv recovery.Inventory) bool {
	return slices.ContainsFunc(inv.Backups.Past, func(p recovery.BackupPoint) bool { return !p.IsGiveUp && p.At.After(inv.Backups.Now) })
}

// windowRecord returns the state of the job's recovery window, or of the longer one that binds it. It
// returns nil if there is neither.
func (r *runner) windowRecord(ctx context.Context, j job, p proposal) *record.Window {
	rule := j.task.RetentionRule()
	if p.cutoff.ExceedsStated() {
		rule.RecoveryWindow = p.cutoff.Window
	}
	if rule.RecoveryWindow == 0 || !j.task.UsesStrategy() || p.Snapshot.IsStandby() {
		return nil
	}
	w := recovery.WindowOf(p.Snapshot.Inventories, rule)
	return &record.Window{
		Seconds:     int64(rule.RecoveryWindow.Seconds()),
		UsableSince: formatRoundedUp(w.UsableSince),
		HoldsFrom:   formatRoundedUp(w.HoldsFrom),
		Break:       w.Break,
		BreakAt:     formatRoundedUp(w.BreakAt),
		Promise:     r.promiseRecord(ctx, j, p),
		LastBackup:  formatRoundedUp(p.cutoff.LastBackup.Started),
	}
}

// keptSince returns the value of record.Recovery.KeptSince.
func keptSince(j job, snap snapshot.Snapshot) string {
	if !j.keepsLongerWindow() {
		return ""
	}
	rule := recovery.RetentionRule{RecoveryWindow: j.keptWindow(), HasStore: true}
	return formatRoundedUp(recovery.WindowOf(snap.Inventories, rule).UsableSince)
}

// formatRoundedUp formats a time for a record, or returns "" for the zero time. An earlier time would
// promise too much.
func formatRoundedUp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Add(time.Second - 1).UTC().Format(time.RFC3339)
}
