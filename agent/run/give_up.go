package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/shell"
)

// giveUpArgs returns the arguments of the mqhk command that gives up the backups of the job's log from
// before a time, which is "now" or a result of [recovery.FormatGiveUpTime].
func (r *runner) giveUpArgs(ctx context.Context, j job, before string) []string {
	names := append([]string{j.target.Name}, r.instancesOf(ctx, j.target)...)
	if r.Ledger != nil {
		others, _ := r.Ledger.OtherInstances(ctx, j.target.Name) // the command names any that are missing
		names = append(names, slices.DeleteFunc(others, func(name string) bool { return slices.Contains(names, name) })...)
	}
	return slices.Concat([]string{"note", "give-up"}, names, []string{"--before", before}, r.SourceArgs)
}

// giveUpCommand is like giveUpArgs, for a remedy.
func (r *runner) giveUpCommand(ctx context.Context, j job, before string) string {
	line, _ := shell.Line(append([]string{"mqhk"}, r.giveUpArgs(ctx, j, before)...)...)
	return line
}

// withWayToGiveUp adds to each loss of the job's recovery window how to give up the backups that have
// lost their log. The plugin cannot give this advice, because one command is for all members of a group,
// and for all instances of a queue manager.
func (r *runner) withWayToGiveUp(ctx context.Context, j job, findings []finding.Finding, inventories []recovery.Inventory) []finding.Finding {
	isLoss := func(f finding.Finding) bool { return f.IsLossWithin(j.keptWindow()) }
	if !slices.ContainsFunc(findings, isLoss) {
		return findings
	}
	before, ok := recovery.GiveUpAfterLoss(inventories, j.keptWindow())
	if !ok {
		return findings
	}
	// The advice names a time, and never "now": the operator may follow it after the new backup.
	isPresent := before.Equal(inventories[0].Backups.Now)
	if isPresent && !slices.Contains(r.Transcripts, j.target.Name) {
		if now, err := r.AgentTime(ctx, j.target); err == nil { // the present point was recorded a moment after the observation
			before = now
		}
	}
	run := "mqhk run --target {target}"
	if j.mayApply() && !j.policy.Bundled && !j.policy.External && !j.target.IsTranscript { // it also removes the log before the gap
		run += " --apply"
	}
	advice := "If the log is lost for good, end this alarm with `" + r.giveUpCommand(ctx, j, recovery.FormatGiveUpTime(before)) + "`, " +
		"which gives up the backups from before that time. Then run `" + run + "`."
	if isPresent && !r.isRecorded {
		advice = "If the log is lost for good, run `mqhk run --target {target}`, which prints the command that ends this alarm."
	}
	findings = slices.Clone(findings)
	for i, f := range findings {
		if isLoss(f) {
			findings[i] = f.AddToRemedy(advice).CompleteRemedy(j.target)
		}
	}
	return findings
}
