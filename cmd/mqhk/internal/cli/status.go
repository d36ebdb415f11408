package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// statusOptions holds the flags of mqhk status.
type statusOptions struct {
	service.Selection
	maxAge  string
	failOn  string
	verbose bool
}

func (a *app) statusCommand() *cobra.Command {
	var opts statusOptions
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the last successful run of each task, and unresolved problems",
		Long: `Show, for each target and task, the last successful run and its age, missed
scheduled runs, why the last run failed, actions with an unknown outcome, and
holds. Also show whether an agent is running. Only the ledger is read; no system
is queried. Times are in UTC.

For monitoring, use --max-age and --fail-on: the command then prints one line per
problem and exits with status 3. Both flags check every scheduled task or, if no
task has a schedule, every task that has ever run. For a schedule in mode "apply",
only a successful apply counts as a successful run. With either flag, a failed
apply, archive verify, restore or prune is also a problem. So are a ledger that
fails verification, an agent that could not reload its configuration, and an
agent without a heartbeat for two minutes, unless another one is running.`,
		Example: `  mqhk status --max-age 26h --fail-on warning`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.status(cmd.Context(), opts) },
	}
	a.addPolicyFlag(cmd, &opts.Policies)
	addTargetFlag(cmd, &opts.Targets)
	addEstateFlag(cmd, &opts.Source)
	cmd.Flags().StringVar(&opts.maxAge, "max-age", "", "exit with status 3 if a task has no successful run that started within `DURATION`, such as 26h or 2d")
	cmd.Flags().StringVar(&opts.failOn, "fail-on", "never", "exit with status 3 if the last run of a task failed or has findings "+
		"of this `SEVERITY` or higher: warning, critical or never")
	cmd.Flags().BoolVarP(&opts.verbose, "verbose", "v", false, "print one line for each missed run and unresolved action")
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
	// While the configuration is invalid, it matters that an agent has suspended deletions.
	if err != nil && !slices.ContainsFunc(status.Agents, func(a ledger.Agent) bool { return a.ConfigError != "" && a.State == ledger.AgentRunning }) {
		return err
	}
	if err := cmp.Or(a.PrintText(status, func(out *cliutil.Text) { writeStatus(out, status, opts.verbose) }), err); err != nil {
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

// writeStatus writes the status of each target, followed by the recorded failures and
// by r.Reasons, which are the reasons for a non-zero exit status. A failure that is also
// a reason is printed once.
func writeStatus(out *cliutil.Text, r service.Status, verbose bool) {
	if r.NoLedger {
		out.Printf("no runs recorded: there is no ledger in %s\n", report.Printable(r.Ledger))
	}
	var table cliutil.Table
	table.Row("TARGET", "TASK", "LAST SUCCESS", "LAST APPLY", "LAST RUN", "MODE", "OUTCOME", "RUN")
	for _, target := range r.Targets {
		addTargetStatus(&table, target, verbose)
	}
	if len(r.Targets) > 0 {
		out.Table(&table)
	}
	writeAgents(out, r)
	var problems []service.Problem
	for _, f := range r.Failures {
		if !slices.Contains(r.Reasons, f.Problem()) {
			problems = append(problems, f.Problem())
		}
	}
	for _, problem := range append(problems, r.Reasons...) {
		out.Statusf(cliutil.Bad(problem.Label), ": %s\n", report.Printable(problem.Text))
	}
}

// writeAgents writes a line for each agent.
func writeAgents(out *cliutil.Text, r service.Status) {
	if len(r.Agents) == 0 && !r.NoLedger {
		out.Printf("no agent is running\n")
	}
	for _, a := range r.Agents {
		age := service.FormatAge(time.Duration(a.AgeSeconds) * time.Second)
		state := a.State + " " + age + " ago"
		switch a.State {
		case ledger.AgentRunning:
			state = fmt.Sprintf("running since %s, last heartbeat %s ago", formatTime(a.Started, time.UTC), age)
		case ledger.AgentLost:
			state = "lost, last heartbeat " + age + " ago"
		}
		out.Printf("agent %d on %s (mqhk %s): %s\n", a.PID, report.Printable(a.Host), report.Printable(a.Version), state)
	}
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

// addTargetStatus adds a row for each task of a target. The last row is followed by the
// target's unresolved actions, which have no final outcome in the ledger, and its holds.
func addTargetStatus(table *cliutil.Table, target service.TargetStatus, verbose bool) {
	if len(target.Tasks) == 0 {
		table.Row(target.Name, "-", "-", "-", "-", "-", "-", "-")
		table.Detailf("no task applies to this target")
	}
	for _, task := range target.Tasks {
		last := cmp.Or(task.Last, &service.RunStatus{Mode: "-", Run: "-"})
		table.Row(target.Name, task.Task, formatRunAge(task.LastSuccess), formatRunAge(task.LastApply), formatRunAge(task.Last),
			last.Mode, outcomeStatus(cmp.Or(task.Outcome, "-")), last.Run)
		if task.Reason != "" {
			table.Detailf("the last run failed: %s", report.Printable(strings.ReplaceAll(task.Reason, "\n", "; ")))
		}
		if findings := formatLastFindings(task); findings != "" {
			table.Detailf("findings of the last run: %s", findings)
		}
		for _, group := range groupUnless(verbose, task.Missed, func(m service.MissedRun) string { return repeat.Pattern(m.Why) }) {
			table.Detailf("missed: %s", formatMissedRuns(group))
		}
	}
	key := func(a service.OpenAction) [3]string {
		if a.Kind == string(sdk.KindCommand) || a.Kind == string(sdk.KindCustom) {
			return [3]string{a.Run, a.Action, a.Object} // their objects are not segments, so they form no range
		}
		return [3]string{a.Run, a.Kind, openActionState(a)}
	}
	for _, group := range groupUnless(verbose, target.Open, key) {
		first := group[0]
		actions := first.Action + " " + first.Object
		if len(group) > 1 {
			actions = fmt.Sprintf("%d %s actions, %s", len(group), first.Kind, repeat.Range(group, func(a service.OpenAction) string { return a.Name }))
		}
		table.Detailf("unresolved: %s, %s (run %s)", actions, openActionState(first), first.Run)
	}
	for _, h := range target.Holds {
		table.Detailf("held: %s", formatHold(h, time.UTC))
	}
}

// formatMissedRuns formats missed runs with a similar reason, which are given newest first.
func formatMissedRuns(runs []service.MissedRun) string {
	runs = slices.Clone(runs)
	slices.Reverse(runs)
	text := repeat.Range(runs, func(m service.MissedRun) string {
		if m.At.IsZero() {
			return m.Key
		}
		return formatTime(m.At, time.UTC)
	})
	if len(runs) > 1 {
		text = fmt.Sprintf("%d runs, %s", len(runs), text)
	}
	return text + ", " + groupMessage(runs, func(m service.MissedRun) string { return m.Why })
}

func openActionState(a service.OpenAction) string {
	if a.Live {
		return "in progress"
	}
	return cmp.Or(a.State, "outcome not yet known")
}

func formatRunAge(r *service.RunStatus) string {
	if r == nil {
		return "never"
	}
	return r.Age + " ago"
}
