package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/policies"
)

// statusOptions holds the flags of mqhk status.
type statusOptions struct {
	service.Selection
	maxAge string
	failOn string
}

func (a *app) statusCommand() *cobra.Command {
	var opts statusOptions
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the last successful run of each task, and unresolved problems",
		Long: `Show, for each target and task, the last successful run and its age, missed
scheduled runs, actions with an unknown outcome, and holds. Only the ledger is
read; no system is queried.

For monitoring, use --max-age and --fail-on: the command then prints one line per
problem and exits with status 3. Both flags check every scheduled task or, if no
task has a schedule, every task that has ever run. For a schedule in mode "apply",
only a successful apply counts as a successful run. With either flag, a failed
apply, archive verify, restore or prune is also a problem, as is a ledger that
fails verification.`,
		Example: `  mqhk status --max-age 26h --fail-on critical`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.status(cmd.Context(), opts) },
	}
	a.addPolicyFlag(cmd, &opts.Policies)
	addTargetFlag(cmd, &opts.Targets)
	addEstateFlag(cmd, &opts.Source)
	cmd.Flags().StringVar(&opts.maxAge, "max-age", "", "exit with status 3 if a task has no successful run that started within `DURATION`, such as 26h or 2d")
	cmd.Flags().StringVar(&opts.failOn, "fail-on", "never", "exit with status 3 if the last run of a task failed or has findings "+
		"of this `SEVERITY` or higher: warning, critical or never")
	return cmd
}

func (a *app) status(ctx context.Context, opts statusOptions) error {
	limits, err := opts.limits()
	if err != nil {
		return err
	}
	status, err := a.Service().Status(ctx, opts.Selection, limits)
	if errors.Is(err, ledger.ErrCorrupt) || errors.Is(err, ledger.ErrNotLedger) {
		fmt.Fprintf(a.Stderr, "FAILED: %s\n", report.Printable(err.Error()))
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	if err != nil {
		return err
	}
	if err := a.PrintResult(status, func() string { return formatStatus(status) }); err != nil {
		return err
	}
	if len(status.Reasons) > 0 {
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return nil
}

// limits parses --max-age and --fail-on.
func (o statusOptions) limits() (service.StatusLimits, error) {
	var limits service.StatusLimits
	var err error
	if limits.FailOn, err = service.ParseThreshold(o.failOn); err != nil || o.maxAge == "" {
		return limits, err
	}
	if limits.MaxAge, err = policies.ParseDuration(o.maxAge); err != nil {
		return limits, cliutil.Usagef("--max-age %q: %w", o.maxAge, err)
	}
	if limits.MaxAge <= 0 {
		return limits, cliutil.Usagef("invalid --max-age %q: must be greater than zero", o.maxAge)
	}
	return limits, nil
}

// formatStatus formats the status of each target, followed by the recorded failures and
// by r.Reasons, which are the reasons for a non-zero exit status. A failure that is also
// a reason is printed once.
func formatStatus(r service.Status) string {
	text := formatTargetStatus(r.Targets)
	if r.NoLedger {
		text = fmt.Sprintf("no runs recorded: there is no ledger in %s\n", report.Printable(r.Ledger)) + text
	}
	for _, f := range r.Failures {
		if !slices.Contains(r.Reasons, f.String()) {
			text += report.Printable(f.String()) + "\n"
		}
	}
	for _, reason := range r.Reasons {
		text += report.Printable(reason) + "\n"
	}
	return text
}

// formatLastFindings lists the warnings and critical findings of a task's last run.
func formatLastFindings(task service.TaskStatus) string {
	var labels []string
	for _, f := range task.Findings {
		if f.Severity > finding.Info {
			labels = append(labels, f.Severity.String()+" "+report.Printable(string(f.Code)))
		}
	}
	return strings.Join(labels, ", ")
}

// formatTargetStatus formats one paragraph per target: its tasks, its unresolved intents
// (actions that were started but have no final outcome in the ledger) and its holds.
func formatTargetStatus(targets []service.TargetStatus) string {
	var b strings.Builder
	for _, target := range targets {
		fmt.Fprintf(&b, "%s\n", report.Printable(target.Name))
		if len(target.Tasks) == 0 {
			b.WriteString("  no task applies to this target\n")
		}
		for _, task := range target.Tasks {
			fmt.Fprintf(&b, "  %-32s last success %s, last apply %s\n", report.Printable(task.Task), formatRunStatus(task.LastSuccess), formatRunStatus(task.LastApply))
			if task.Last != nil && (task.LastSuccess == nil || task.Last.Run != task.LastSuccess.Run) {
				fmt.Fprintf(&b, "    last run %s: %s\n", task.Last.Outcome, formatRunStatus(task.Last))
			}
			if findings := formatLastFindings(task); findings != "" {
				fmt.Fprintf(&b, "    findings of the last run: %s\n", findings)
			}
			for _, m := range task.Missed {
				fmt.Fprintf(&b, "    missed: %s, %s\n", report.Printable(m.Key), report.Printable(m.Why))
			}
		}
		for _, intent := range target.Open {
			state := "outcome not yet known"
			switch {
			case intent.Live:
				state = "in progress"
			case intent.State != "":
				state = intent.State
			}
			fmt.Fprintf(&b, "  unresolved: %s %s, %s (run %s)\n", report.Printable(intent.Action), report.Printable(intent.Object), state, report.Printable(intent.Run))
		}
		for _, h := range target.Holds {
			fmt.Fprintf(&b, "  held: %s", formatHold(h))
		}
	}
	return b.String()
}

func formatRunStatus(r *service.RunStatus) string {
	if r == nil {
		return "never"
	}
	return fmt.Sprintf("%s ago (%s, %s)", r.Age, r.Mode, report.Printable(r.Run))
}
