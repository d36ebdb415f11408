package run

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// withWayToGiveUp adds to each loss of the job's recovery window how to give up the backups that
// have lost their log. A run under a shorter window ends the promise for those backups. A hold keeps
// the log of the others meanwhile, because an apply may start at any time.
//
// The plugin cannot give this advice. One window is for all members of a group, and only the agent
// knows whether a change to this task would end the alarm.
func (r *runner) withWayToGiveUp(j job, findings []finding.Finding, inventories []recovery.Inventory) []finding.Finding {
	isLoss := func(f finding.Finding) bool { return f.IsLossWithin(j.window()) }
	if !slices.ContainsFunc(findings, isLoss) || !r.canGiveUpBackups(j) {
		return findings
	}
	window, ok := recovery.WindowAfterLoss(inventories, j.keptWindow())
	if !ok {
		return findings
	}
	findings = slices.Clone(findings)
	for i, f := range findings {
		if isLoss(f) {
			findings[i] = r.adviseGivingUp(f, window, inventories[0].Backups.Now).CompleteRemedy(j.target)
		}
	}
	return findings
}

// canGiveUpBackups reports whether the site relies on the job's recovery window, and the commands
// of the advice would run the job. An edit to a mere trial leaves the tasks in use as they are.
func (r *runner) canGiveUpBackups(j job) bool {
	if r.Editor.Config == nil || j.policy.External {
		return false
	}
	_, isConfigured := r.Editor.Config.Target(j.target.Name)
	return isConfigured && (j.mayApply() || len(r.Constraints(j.target)) == 0)
}

// adviseGivingUp completes the remedy of a loss. window is the result of [recovery.WindowAfterLoss] at the time now.
func (r *runner) adviseGivingUp(f finding.Finding, window time.Duration, now time.Time) finding.Finding {
	const shortestWindow = time.Hour // a shorter one is reported as a likely mistake
	if window < shortestWindow {
		later := now.Add(shortestWindow - window + time.Minute).Truncate(time.Minute)
		return f.AddToRemedy("If the log is lost for good, run `mqhk run --target {target}` again after " + later.UTC().Format(time.RFC3339) +
			", to see how to end this alarm.")
	}
	f = f.AddToRemedy("If the log is lost for good, you can end this alarm by giving up the backups that need it. " +
		"First run `mqhk hold {target} --reason lost-log`, or an apply may delete the log of the newer backups too. " +
		"Then make the edit below, and run `mqhk run --target {target}`. " +
		"Then set the earlier value back, and repeat that command. " +
		"Only then lift the hold, with `mqhk hold lift ID`.")
	if r.Editor.HasOtherHosts {
		f = f.AddToRemedy("Make each edit and each run on all hosts of {target} before you go on.")
	}
	return f.WithEdit(finding.Set(recovery.SettingWindow, window.Truncate(shortestWindow)).Temporary("After the run with this edit, whatever it reports"))
}
