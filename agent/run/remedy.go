package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/policies"
)

// completeRemedies gives the findings of all jobs their final remedies. A plugin knows neither the
// policy nor its mode, so the advice about both is added here.
func (r *runner) completeRemedies(ctx context.Context, results []result) {
	var all []*result
	for i := range results {
		all = append(all, &results[i])
	}
	for _, ofTarget := range repeat.Group(all, func(res *result) string { return res.job.target.Name }) {
		target := ofTarget[0].job.target
		var withEdit []editor.Reported
		for _, res := range ofTarget {
			for i, f := range res.record.Findings { // some were added after planning
				f, _ = f.CutOldInstructions() // it may come from a saved plan
				f = r.withModeRemedy(res.job, f, res.record.Findings).CompleteRemedy(target)
				res.record.Findings[i] = f
				if f.Edit != (finding.Edit{}) {
					withEdit = append(withEdit, editor.Reported{Finding: f, Task: res.job.name()})
				}
			}
		}
		if len(withEdit) == 0 {
			continue
		}
		instructions := r.Editor.Instruct(target, r.instancesOf(ctx, target), withEdit)
		for _, res := range ofTarget {
			res.record.Edits = nil
			for _, edit := range repeat.Distinct(res.record.Findings, func(f finding.Finding) finding.Edit { return f.Edit }) {
				if found, ok := instructions[editor.TaskEdit{Task: res.job.name(), Edit: edit}]; ok {
					res.record.Edits = append(res.record.Edits, record.EditInstructions{Edit: edit, Instructions: found})
				}
			}
		}
	}
}

// withModeRemedy names the mode in a finding that only an apply would end for good. Media images
// by hand, for example, would end the alarm while the log is never cleaned. all are the job's findings.
func (r *runner) withModeRemedy(j job, f finding.Finding, all []finding.Finding) finding.Finding {
	switch {
	case f.Code == finding.ModePlan && !r.canGoLive(j):
		return f.WithRemedy("No action needed. A transcript cannot be changed.")
	case f.Severity == finding.Info || !r.canGoLive(j):
		return f
	case isAboutMediaLag(f, all) && len(r.Constraints(j.target)) == 0:
		return f.WithRemedy("Task %s is in mode plan, so mqhk neither records media images nor deletes log, and the disk will fill. "+
			"If no other job cleans this log, make the edit below, and run `mqhk run --target {target} --apply`. See docs/guides/going-live.md.", j.name()).
			WithEdit(j.modeEdit())
	case f.Code == finding.BackupLate && !j.task.UsesStrategy():
		return f.WithRemedy("Task %s is in mode plan, so it takes no backups. If another job or policy takes them, check that. "+
			"Otherwise make the edit below, and run `mqhk run --target {target} --apply`.", j.name()).
			WithEdit(finding.Set("mode", string(policies.Apply))) // not for the task that deletes archive logs
	}
	return f
}

// isAboutMediaLag reports whether f, which is one of all, says that the media recovery point lags, or what keeps it.
func isAboutMediaLag(f finding.Finding, all []finding.Finding) bool {
	lag := finding.Subject{Code: finding.MediaPointNotMoving, Object: f.Object}
	return f.Subject() == lag || f.Code == finding.RecoveryPointPinned && len(finding.Select(all, []finding.Subject{lag})) > 0
}

// canGoLive reports whether the job is in mode plan, and could be in mode apply. The daemon refuses
// a configuration that has that mode on a transcript.
func (r *runner) canGoLive(j job) bool {
	return !j.mayApply() && !slices.Contains(r.Transcripts, j.target.Name)
}

// instancesOf returns the value of [editor.Request.SameLog].
func (r *runner) instancesOf(ctx context.Context, target mq.Target) []string {
	ctx = context.WithoutCancel(ctx)
	return slices.DeleteFunc(slices.Clone(r.SameLogs.Found(target.Name)), func(name string) bool { return r.LastWatch(ctx, name).Retired != nil })
}
