package run

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// window returns the length of the job's own recovery window, or 0.
func (j job) window() time.Duration {
	if !j.task.UsesStrategy() {
		return 0
	}
	return j.task.RetentionRule().Window()
}

// LongestWindow returns the longest recovery window of the constraints, or 0.
func LongestWindow(constraints []Constraint) time.Duration {
	var longest time.Duration
	for _, c := range constraints {
		longest = max(longest, c.Rule.Window())
	}
	return longest
}

// ignoredWindowFindings warns if a bundled policy deletes without a copy, although the operator's
// own policy has a window. That binds others only in mode apply.
func ignoredWindowFindings(j job, totals record.Totals) []finding.Finding {
	isIgnored := j.policy.Bundled && LongestWindow(j.constraints) < j.target.RecoveryWindow
	if !isIgnored || totals.Delete == 0 || j.task.Unsaved == recovery.SaveUnsaved {
		return nil
	}
	f := finding.ForTarget(j.target.Name, finding.SegmentAtRisk, "policy %s ignores the recovery window of %s, because that task is in mode plan",
		j.policy.Name, humanize.Duration(j.target.RecoveryWindow))
	return []finding.Finding{f.About(finding.RecoveryWindow).
		WithRemedy(`Set mode = "apply" in your own policy, and omit --policy. If log was already deleted, take a new backup.`)}
}

// recordBackupPoints adds the snapshot to the backup points, and ends the promises that the job's
// constraints no longer keep. Points from before a window let it hold sooner.
func (r *runner) recordBackupPoints(ctx context.Context, j job, snap snapshot.Snapshot) error {
	var rules []recovery.RetentionRule
	for _, c := range j.constraints {
		rules = append(rules, c.Rule)
	}
	longest := LongestWindow(j.constraints)
	mayDelete := r.isApply() && j.task.UsesStrategy()
	// A task in mode plan, or a policy file that this run was not given, may have made promises. A
	// log that is read on demand does not show them without a window.
	mayHavePromises := j.traits().ReadsLogOnDemand || slices.ContainsFunc(snap.Inventories, hasPromises)
	hasOtherWindow := longest < j.target.RecoveryWindow || longest == 0 && mayHavePromises
	if hasOtherWindow && !mayDelete && !snap.Reverted {
		return nil
	}
	now, err := r.AgentTime(ctx, j.target)
	if err != nil {
		return err
	}

	byManager := map[string][]recovery.BackupPoint{}
	for _, inv := range snap.Inventories {
		if !slices.Contains(r.Transcripts, j.target.Name) {
			inv.Backups.Now = now
		} else if slices.ContainsFunc(inv.Backups.Past, func(p recovery.BackupPoint) bool { return p.At.After(inv.Backups.Now) }) {
			continue // a newer transcript has been recorded
		}
		if points, ok := recovery.PointsToRecord(inv, rules); ok || snap.Reverted {
			byManager[inv.QueueManager] = points
		}
	}
	if len(byManager) == 0 {
		return nil
	}
	return r.Ledger.RecordBackupPoints(ctx, j.target.Name, byManager)
}

func hasPromises(inv recovery.Inventory) bool {
	return slices.ContainsFunc(inv.Backups.Past, func(p recovery.BackupPoint) bool { return p.Promised })
}

// windowRecord returns the state of the job's recovery window, or nil if it has none.
func windowRecord(j job, snap snapshot.Snapshot) *record.Window {
	if j.window() == 0 || snap.IsStandby() {
		return nil
	}
	format := func(t time.Time) string {
		if t.IsZero() {
			return ""
		}
		return t.Add(time.Second - 1).UTC().Format(time.RFC3339) // an earlier time would promise too much
	}
	w := recovery.WindowOf(snap.Inventories, j.task.RetentionRule())
	return &record.Window{Seconds: int64(j.window().Seconds()), UsableSince: format(w.UsableSince), HoldsFrom: format(w.HoldsFrom)}
}

// confirmedWindow returns the window of a finished task, without its dates if the task has found
// more than its snapshot showed. For example, it reads the copies only afterwards.
func confirmedWindow(t record.Target) *record.Window {
	raisesDoubt := func(f finding.Finding) bool {
		isNewDamage := f.Code == finding.CopyDamaged && f.BlocksDeletion // the date allows for known damage
		return f.IsWindowAtRisk() || f.Code == finding.SegmentDamaged || isNewDamage || f.Code == finding.StoreUnreadable
	}
	w := t.Recovery.Window
	if w != nil && (t.Error != "" || slices.ContainsFunc(t.Findings, raisesDoubt)) {
		return &record.Window{Seconds: w.Seconds}
	}
	return w
}
