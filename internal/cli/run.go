package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/plugins"
)

// running is what the flags of run ask for.
type running struct {
	service.RunRequest
	verbose bool
	failOn  string
}

func (a *app) runCommand() *cobra.Command {
	var r running
	cmd := &cobra.Command{
		Use:         "run",
		Annotations: map[string]string{reported: ""},
		Short:       "One run now; without --apply it is a plan and recorded as one",
		Long: `Run carries out the tasks of policies on targets and records what was seen,
intended and done. Without --apply it changes nothing: it is a plan that is
recorded. The first run on a target is a plan in any case, since nothing is
known of it yet that what is seen could be held against.

With --plan it is the plan of a file in place of a new one. Without --apply that
is held against what is there now, and shows what it would do, or why it is
refused; it may be looked at as often as one likes.

A signal stops it after the action that it is at. See docs/apply.md.`,
		Example: `  mqhk run --policy conservative --target ORDERS
  mqhk run --policy conservative --target ORDERS --apply
  mqhk run --plan tonight.plan`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.run(cmd.Context(), r) },
	}
	a.addSelectionFlags(cmd, &r.Selection)
	addNoLimitFlag(cmd, &r.Selection)
	cmd.Flags().BoolVar(&r.Apply, "apply", false, "do it: save, delete and whatever else the plan says")
	cmd.Flags().StringVar(&r.PlanFile, "plan", "", "the plan that mqhk plan -o wrote to `FILE`, and nothing else: show what it would do now, or with --apply carry it out, once")
	cmd.Flags().BoolVarP(&r.verbose, "verbose", "v", false, "a line for each segment instead of one for each range")
	cmd.Flags().StringVar(&r.failOn, "fail-on", "critical", "exit with 3 on findings of this `SEVERITY` or worse: warning, critical or never")
	cmd.Flags().DurationVar(&r.Lease, "lease", 0, "how long the claim on a target outlasts the last sign of life, at least 1s (default 2m)")
	_ = cmd.Flags().MarkHidden("lease") // the flag is there; it is for tests and rehearsals
	return cmd
}

func (a *app) run(ctx context.Context, r running) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	if _, err := service.ParseThreshold(r.failOn); err != nil {
		return err
	}
	record, err := a.Service().Run(ctx, r.RunRequest)
	if err != nil && len(record.Targets) == 0 {
		return err
	}
	// What was done before an interruption is shown too.
	return cmp.Or(a.WriteReport(record, format, r.verbose), err, applied(record, r.failOn))
}

// applied gives the exit status of a run: 5 where a plugin failed, 1 where
// what was tried failed and nothing was done, 3 where it was done in part or
// a finding is critical.
func applied(record record.Record, failOn string) error {
	threshold, err := service.ParseThreshold(failOn)
	if err != nil {
		return err
	}
	if err := status(record, planned{failOn: failOn}); cliutil.ExitCode(err) == cliutil.ExitPlugin {
		return err
	}
	var done, failed, open, critical bool
	for _, s := range record.Run.Skipped {
		failed, open = failed || !s.Fired, open || !s.Fired
	}
	for _, t := range record.Targets {
		failed, open = failed || t.Error != "", open || t.Error != ""
		for _, a := range t.Actions {
			switch plugins.State(a.Outcome) {
			case plugins.Done:
				done = true
			case plugins.Failed, plugins.Unknown:
				failed, open = true, true
			case plugins.Planned:
				open = open || !record.DryRun && !t.Withheld(a)
			default:
				open = true
			}
		}
		for _, f := range t.Findings {
			critical = critical || threshold.Includes(f.Severity)
		}
	}
	switch {
	case failed && !done:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	case open || critical:
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return nil
}
