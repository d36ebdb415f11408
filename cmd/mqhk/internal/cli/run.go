package cli

import (
	"context"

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
		Use:         "run",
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

A signal stops the run after the current action. See docs/guides/going-live.md.`,
		Example: `  mqhk run
  mqhk run --apply
  mqhk run --policy conservative --target ORDERS --apply
  mqhk run --plan tonight.plan`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.run(cmd.Context(), opts) },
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
	record, runErr := cliutil.WithProgress(a.App, func(s *service.Service) (record.Record, error) { return s.Run(ctx, opts.RunRequest) })
	if runErr != nil && len(record.Targets) == 0 {
		return runErr
	}
	options := report.Options{Format: format, Verbose: opts.verbose, Invocation: invocation("run", opts.Selection, opts.PlanFile)}
	// The report is written even after an interruption, to show what was done.
	if err := a.WriteReport(record, options); err != nil {
		return err
	}
	if runErr != nil {
		return runErr
	}
	return runExitError(record, opts.failOn)
}

// runExitError returns the error that sets the exit code of a run. The first case that
// applies is used:
//   - ExitPlugin if a plugin failed
//   - ExitFailed if something failed and no action succeeded
//   - ExitCritical if the run is incomplete, or a finding is at least as severe as failOn
//
// If none applies, it returns nil.
func runExitError(record record.Record, failOn string) error {
	if err := planExitError(record, planOptions{failOn: failOn}); cliutil.ExitCode(err) == cliutil.ExitPlugin {
		return err
	}
	var done, failed, incomplete bool
	for _, skipped := range record.Run.Skipped {
		if !skipped.AlreadyRun { // it is no failure if another agent has already run the task
			failed = true
			incomplete = true
		}
	}
	for _, prune := range record.Prunes {
		done = done || prune.Deleted+prune.Marked > 0
		if prune.Error != "" {
			failed = true
			incomplete = true
		}
	}
	for _, target := range record.Targets {
		if target.Error != "" {
			failed = true
			incomplete = true
		}
		for _, action := range target.Actions {
			switch action.Outcome {
			case sdk.Done:
				done = true
			case sdk.Failed, sdk.Unknown:
				failed = true
				incomplete = true
			case sdk.Planned: // not performed, which is expected in a dry run or if the task's allow list omits the action
				incomplete = incomplete || !record.IsDryRun(target) && !target.Withheld(action)
			default:
				incomplete = incomplete || !target.Withheld(action)
			}
		}
	}
	switch {
	case failed && !done:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	case incomplete || monitor.Threshold(failOn).ReachedBy(record):
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return nil
}
