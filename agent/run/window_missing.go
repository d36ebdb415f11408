package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/policies"
)

// showsWithoutWindow reports whether the job is planned as with a window of "0s" if its target has no
// recovery window. That is so only for a plan that nothing will apply, and from which no advice follows.
func (r *runner) showsWithoutWindow(j job) bool {
	return !r.needsWindow(j) && !r.isSaving && r.BytesToFree == 0
}

// needsWindow reports whether the site expects the job to remove log.
func (r *runner) needsWindow(j job) bool {
	return j.policy.ModeOf(j.task) == policies.Apply || r.SavedPlan != nil || r.isApply() && j.mayApply()
}

// keepWholeLog binds a job whose target has no recovery window. The constraint is a separate one, so that
// the guard defers the removals of a plugin that does not know the rule, and does not call it faulty.
func (j *job) keepWholeLog() {
	if j.task.Strategy == recovery.NoStrategy { // it may remove nothing anyway
		return
	}
	c := j.constraints[0]
	c.Rule.LacksWindow = true
	c.IsWindowOnly = true
	j.constraints = append(j.constraints, c)
}

func (j job) keepsWholeLog() bool {
	return slices.ContainsFunc(j.constraints, func(c Constraint) bool { return c.Rule.LacksWindow })
}

// withMissingWindow adds a finding if the log of the job needs a recovery window, and has none. That is
// then also why no media images move the media recovery point, so its lag is no alarm of its own.
func (r *runner) withMissingWindow(ctx context.Context, j job, findings []finding.Finding, inventories []recovery.Inventory) []finding.Finding {
	if !j.target.LacksWindow || !j.task.UsesStrategy() || !slices.ContainsFunc(inventories, recovery.Inventory.NeedsWindow) {
		return findings
	}
	f := r.missingWindowFinding(ctx, j)
	if f.Severity == finding.Info {
		return append(findings, f)
	}
	others := slices.DeleteFunc(slices.Clone(findings), func(other finding.Finding) bool { return isAboutMediaLag(other, findings) })
	return append(others, f)
}

func (r *runner) missingWindowFinding(ctx context.Context, j job) finding.Finding {
	const cause = "no policy sets recovery_window for this target, so mqhk deletes none of its log"
	f := finding.ForTarget(j.target.Name, finding.WindowMissing, cause)
	switch {
	case !j.keepsWholeLog():
		f = finding.ForTarget(j.target.Name, finding.WindowMissing, cause+`; this dry run shows what "0s" would delete`)
		f.BlocksDeletion = false
		f.Severity = finding.Info
	case !r.needsWindow(j):
		f.Severity = finding.Info
	case r.hasRemovedLog(ctx, j):
		f = finding.ForTarget(j.target.Name, finding.WindowMissing, cause+"; earlier runs have removed log, so the disk may fill soon")
		f.Severity = finding.Critical
	}
	return f
}

func (r *runner) hasRemovedLog(ctx context.Context, j job) bool {
	if r.Ledger == nil {
		return false
	}
	return slices.ContainsFunc(r.targetsWithLog(j.target), func(name string) bool {
		hasRemoved, err := r.Ledger.HasRemovedSegments(ctx, name)
		return hasRemoved || err != nil // the check of the ledger reports the error
	})
}
