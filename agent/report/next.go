package report

import (
	"slices"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/shell"
)

// Invocation describes the command that produced a report, so that the report can suggest
// the next one. The zero value suggests nothing.
type Invocation struct {
	Command    string   // plan, run or history
	Global     []string // --config and --state with their values, if given
	Policies   []string // values of --policy
	Targets    []string // values of --target
	Transcript string   // value of --transcript
	Estate     string   // value of --estate
	SavedPlan  string   // the file that "plan -o" wrote or "run --plan" read
}

// addNextCommands suggests how to investigate the worst problem and, after a dry run, how
// to carry out the plan.
func addNextCommands(d *document, o overview, options Options) {
	rec := o.Record
	inv := options.Invocation
	if inv.Command == "" || len(o.targets) == 0 || isOperation(rec.Run) || applyFreesNothing(rec) {
		return
	}
	suggest := func(purpose string, args ...string) {
		if line, ok := shell.Line(slices.Concat([]string{"mqhk"}, args, inv.Global)...); ok {
			d.addCode("Next: " + line + "  # " + purpose)
		}
	}
	worst := o.targets[0]
	isCritical := func(r result) bool { return r.health.State == monitor.Critical }
	isUnreachable := slices.ContainsFunc(worst.plans, func(p record.Target) bool { return p.Failure.IsUnreachable() })
	switch {
	case isUnfinished(rec.Run):
		suggest("see the open actions", "status")
	case isUnreachable && inv.Command != "history":
		suggest("test the connection", slices.Concat([]string{"target", "check", worst.name}, inv.sourceFlags())...)
	case options.Verbose || worst.mainProblem() == "" || worst.worst().Code == finding.FirstRun:
	case len(o.targets) > 1:
		suggest("look at the worst target", inv.showAgain(rec, []string{worst.name})...)
	case isCritical(worst.result):
		suggest("see the details", append(inv.showAgain(rec, inv.Targets), "--verbose")...)
	}

	// Applying is not suggested if it would do nothing, or if it cannot succeed. A full disk
	// is critical too, but an apply relieves it.
	preventsApply := func(f finding.Finding) bool {
		return f.Code == finding.TaskFailed || f.Code == finding.GuaranteeViolated
	}
	canApply := slices.ContainsFunc(o.targets, func(t target) bool {
		return slices.ContainsFunc(t.rows, func(r result) bool {
			c := r.changes
			return (c.deleted+c.archived+c.other+c.files+c.documents > 0 || slices.ContainsFunc(r.plans, record.Target.GoesOn)) &&
				!slices.ContainsFunc(r.plans, record.Target.IsBlocked) && !slices.ContainsFunc(r.health.Findings, preventsApply)
		})
	})
	needsFirstRun := slices.ContainsFunc(rec.Targets, func(t record.Target) bool { return t.NeedsFirstRun && t.HasWork() })
	isForScript := len(rec.Run.Transcripts) > 0
	needsWindow := slices.ContainsFunc(rec.Targets, func(t record.Target) bool {
		return isShownWithoutWindow(t) && (isForScript || wouldApply(t) && !needsFirstRun)
	})
	switch {
	case inv.Command == "history":
	case rec.IsFirstRun() && inv.SavedPlan == "" && !isCritical(worst.result):
		suggest("review the plan, then repeat this run", inv.selection("plan", inv.Targets)...)
	case !rec.DryRun || !canApply:
	case inv.SavedPlan != "" && !needsFirstRun:
		suggest("apply this plan", slices.Concat([]string{"run", "--plan", inv.SavedPlan, "--apply"}, inv.sourceFlags())...)
	case o.hasAlternatives && (len(inv.Policies) > 0 || !slices.ContainsFunc(rec.Targets, isInModeApply)):
		names := inv.Policies // these may be files
		if len(names) == 0 {
			names = policyNames(rec.Targets)
		}
		if len(names) > 1 {
			inv.Policies = names[:1]
			suggest("choose one policy", inv.selection("plan", inv.Targets)...)
		}
	case needsWindow: // neither an apply nor a script would delete what this dry run shows
		if !options.Verbose {
			suggest("see the edit for "+string(finding.WindowMissing), append(inv.selection("plan", inv.Targets), "--verbose")...)
		}
	case isForScript:
		if slices.ContainsFunc(rec.Targets, hasScript) {
			suggest("print the commands", append(inv.selection("plan", inv.Targets), "--format", "script")...)
		}
	case needsFirstRun:
		suggest("record the first run, which never deletes", inv.selection("run", inv.Targets)...)
	case slices.ContainsFunc(rec.Targets, wouldApply):
		suggest("make these changes", append(inv.selection("run", inv.Targets), "--apply")...)
	}
}

// isShownWithoutWindow reports whether a task shows what a recovery window of "0s" would delete, although its
// target has no window.
func isShownWithoutWindow(t record.Target) bool {
	return t.HasWork() && slices.ContainsFunc(t.Findings, func(f finding.Finding) bool { return f.Code == finding.WindowMissing && !f.BlocksDeletion })
}

func isInModeApply(t record.Target) bool { return t.Mode == "apply" }

// wouldApply reports whether an apply would perform actions of the task.
func wouldApply(t record.Target) bool { return t.HasWork() && !t.IsInModePlan() }

// showAgain returns the arguments that show the report of the given targets again.
func (inv Invocation) showAgain(rec record.Record, targets []string) []string {
	if inv.Command == "plan" {
		return inv.selection("plan", targets)
	}
	return append([]string{"history", rec.Run.ID}, repeatFlag("--target", targets)...)
}

// selection returns command followed by the flags that select the same policies and source
// of data, and the given targets.
func (inv Invocation) selection(command string, targets []string) []string {
	return slices.Concat([]string{command}, repeatFlag("--policy", inv.Policies), repeatFlag("--target", targets), inv.sourceFlags())
}

func (inv Invocation) sourceFlags() []string {
	switch {
	case inv.Transcript != "":
		return []string{"--transcript", inv.Transcript}
	case inv.Estate != "":
		return []string{"--estate", inv.Estate}
	}
	return nil
}

func repeatFlag(flag string, values []string) (args []string) {
	for _, value := range values {
		args = append(args, flag, value)
	}
	return args
}
