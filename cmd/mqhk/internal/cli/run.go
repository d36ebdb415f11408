package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// runOptions holds the flags of mqhk run.
type runOptions struct {
	service.RunRequest
	verbose bool
	failOn  string
}

func (a *app) runCommand() *cobra.Command {
	var opts runOptions
	cmd := &cobra.Command{
		Use:         "run [TARGET]...",
		Annotations: map[string]string{annotationReport: ""},
		Short:       "Run policies once and record the result; a dry run without --apply",
		Long: `Run the tasks of the policies on the targets, and record in the ledger what mqhk
found, planned and did. Without --apply this is a recorded dry run. The first run
on a target is always a dry run, because mqhk has no earlier state of the target
to compare with.

With --apply, the run may make changes; such a run is called an apply. Only the
tasks with mode = "apply" make changes. The other tasks are recorded as dry runs.
If no task is in mode apply, the exit status is 4.

There are two exceptions. With --apply, a bundled policy that you name with
--policy makes changes although its mode is "plan". A saved plan is also applied
in any mode.

After its tasks, an apply prunes the stores, if a policy of your configuration has
store_task "prune" in mode apply. It does so for each selected target whose log it
was able to clean. A failed prune stops no other work, but the exit status is not 0.
A saved plan never prunes. Nor does a bundled policy, or a policy file from outside
the configuration. A store_task "verify" is run only by the agent.

With --plan, use a saved plan instead of making a new one. Without --apply, the
saved plan is checked against the current state, and the report shows what it
would do or why it is refused. You can repeat this check as often as you like.
After the saved actions, the apply removes only segments that the saved plan has marked.
A saved plan is refused if it was edited, already applied or is older than a day,
or if its policy, plugin, queue manager or segments have changed. Use the same
--config and --state as for "mqhk plan".

A signal stops the run after the current action, for which mqhk waits up to a
minute. If work is left, the exit status is 130, and the next apply does that work.
See docs/guides/going-live.md and docs/guides/saved-plans.md.`,
		Example: `  mqhk run
  mqhk run --apply
  mqhk run ORDERS --policy conservative --apply
  mqhk run --plan tonight.plan`,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Targets = append(opts.Targets, args...)
			return a.run(cmd.Context(), opts)
		},
	}
	a.addSelectionFlags(cmd, &opts.Selection)
	cmd.Flags().BoolVar(&opts.Apply, "apply", false, "let the tasks in mode apply perform their actions, including deletions")
	cmd.Flags().StringVar(&opts.PlanFile, "plan", "", "check the plan that mqhk plan -o saved in `FILE`, or with --apply apply it (once only)")
	addVerboseFlag(cmd, &opts.verbose)
	cmd.Flags().StringVar(&opts.failOn, "fail-on", "critical", "exit with status 3 on findings of this `SEVERITY` or higher: warning, critical or never")
	cmd.Flags().DurationVar(&opts.Lease, "lease", 0, "how long the lease on a target lasts without renewal, at least 1s (default 2m)")
	_ = cmd.Flags().MarkHidden("lease") // the flag is for tests; MarkHidden fails only for an unknown flag
	return cmd
}

func (a *app) run(ctx context.Context, opts runOptions) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	if _, err := monitor.ParseThreshold(opts.failOn); err != nil {
		return service.InvalidError(err)
	}
	rec, runErr := cliutil.WithProgress(a.App, func(s *service.Service) (record.Record, error) { return s.Run(ctx, opts.RunRequest) })
	if runErr != nil && len(rec.Targets) == 0 {
		return runErr
	}
	if rec.Run.Finished != "" && !rec.IsInterrupted() { // a signal has come too late to stop any work
		a.SetStopsBySignal()
	}
	options := report.Options{Format: format, Verbose: opts.verbose, Invocation: invocation("run", opts.Selection, opts.PlanFile)}
	// The report is written even after an interruption, to show what was done.
	if err := a.WriteReport(rec, options); err != nil {
		return err
	}
	if runErr != nil {
		return runErr
	}
	if code := runExitCode(rec, monitor.Threshold(opts.failOn)); code != 0 {
		return cliutil.Exit(code, nil)
	}
	return nil
}

// runExitCode returns the exit code of a run that no signal has interrupted. The first case that applies
// is used:
//   - ExitPlugin if a plugin has failed
//   - ExitFailed if something has failed and no action has succeeded
//   - ExitCritical if work is left, or a finding is at least as severe as failOn
func runExitCode(rec record.Record, failOn monitor.Threshold) int {
	// It is no failure if another agent has already run a task.
	hasFailed := slices.ContainsFunc(rec.Run.Skipped, func(s record.Skipped) bool { return !s.AlreadyRun })
	var hasChanged, hasActionLeft bool
	for _, prune := range rec.Prunes {
		hasChanged = hasChanged || prune.Deleted+prune.Marked > 0
		hasFailed = hasFailed || prune.Error != ""
	}
	for _, t := range rec.Targets {
		if t.Failure == record.FailedPlugin {
			return cliutil.ExitPlugin
		}
		hasFailed = hasFailed || rec.OutcomeOf(t) == record.Failed
		hasActionLeft = hasActionLeft || !t.ActionsComplete(rec.IsDryRun(t))
		for _, action := range t.Actions {
			hasChanged = hasChanged || action.Outcome == sdk.Done
			hasFailed = hasFailed || action.Outcome == sdk.Failed || action.Outcome == sdk.Unknown
		}
	}
	switch {
	case hasFailed && !hasChanged:
		return cliutil.ExitFailed
	case hasFailed, hasActionLeft, failOn.ReachedBy(rec):
		return cliutil.ExitCritical
	}
	return 0
}
