package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/policies"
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
		Long: `Run the tasks of the policies on the targets, and record in the ledger what was
observed, planned and done. Without --apply this is a recorded dry run. The first
run on a target is always a dry run, because there is no earlier observation to
compare the target with.

With --plan, use a saved plan instead of making a new one. Without --apply, the
saved plan is checked against the current state, and the report shows what it
would do or why it is refused. You can repeat this check as often as you like.

A signal stops the run after the current action. See docs/apply.md.`,
		Example: `  mqhk run --policy conservative --target ORDERS
  mqhk run --policy conservative --target ORDERS --apply
  mqhk run --plan tonight.plan`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.run(cmd.Context(), opts) },
	}
	a.addSelectionFlags(cmd, &opts.Selection)
	addNoLimitFlag(cmd, &opts.Selection)
	cmd.Flags().BoolVar(&opts.Apply, "apply", false, "perform the planned actions, including deletions")
	cmd.Flags().StringVar(&opts.PlanFile, "plan", "", "check the plan that mqhk plan -o saved in `FILE`, or with --apply apply it (once only)")
	cmd.Flags().BoolVarP(&opts.verbose, "verbose", "v", false, "print one line per segment instead of one per range")
	cmd.Flags().StringVar(&opts.failOn, "fail-on", "critical", "exit with status 3 on findings of this `SEVERITY` or higher: warning, critical or never")
	cmd.Flags().DurationVar(&opts.Lease, "lease", 0, "how long the lease on a target lasts without renewal, at least 1s (default 2m)")
	_ = cmd.Flags().MarkHidden("lease") // for tests and rehearsals; fails only for an unknown flag
	return cmd
}

func (a *app) run(ctx context.Context, opts runOptions) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	if _, err := service.ParseThreshold(opts.failOn); err != nil {
		return err
	}
	record, err := a.Service().Run(ctx, opts.RunRequest)
	if err != nil && len(record.Targets) == 0 {
		return err
	}
	// The report is written even after an interruption, to show what was done.
	return cmp.Or(a.WriteReport(record, format, opts.verbose), err, runExitError(record, opts.failOn))
}

// runExitError returns the error that sets the exit code of a run: 5 if a plugin failed,
// 1 if something failed and no action succeeded, 3 if the run is incomplete or a finding
// reaches the failOn threshold. Otherwise it returns nil.
func runExitError(record record.Record, failOn string) error {
	threshold, err := service.ParseThreshold(failOn)
	if err != nil {
		return err
	}
	if err := planExitError(record, planOptions{failOn: failOn}); cliutil.ExitCode(err) == cliutil.ExitPlugin {
		return err
	}
	var done, failed, incomplete, critical bool
	for _, skipped := range record.Run.Skipped {
		failed, incomplete = failed || !skipped.AlreadyRun, incomplete || !skipped.AlreadyRun
	}
	for _, target := range record.Targets {
		failed, incomplete = failed || target.Error != "", incomplete || target.Error != ""
		for _, action := range target.Actions {
			switch plugins.State(action.Outcome) {
			case plugins.Done:
				done = true
			case plugins.Failed, plugins.Unknown:
				failed, incomplete = true, true
			case plugins.Planned:
				incomplete = incomplete || !record.DryRun && !target.Withheld(action)
			default:
				incomplete = true
			}
		}
		for _, f := range target.Findings {
			critical = critical || threshold.Includes(f.Severity)
		}
	}
	switch {
	case failed && !done:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	case incomplete || critical:
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return nil
}

// planOptions holds the flags of mqhk plan.
type planOptions struct {
	service.Selection
	output           string
	verbose          bool
	detailedExitCode bool
	failOn           string
	need             string
}

func (a *app) planCommand() *cobra.Command {
	var opts planOptions
	cmd := &cobra.Command{
		Use:         "plan",
		Annotations: map[string]string{annotationReport: ""},
		Short:       "Show what would be deleted, saved and kept, and why (dry run)",
		Long: `Show what each policy would delete, save, keep and hold on each target, and why.
This is a dry run: it cannot change anything. Several policies are compared side
by side, based on the same observation.

With -o the plan is also saved, so that it can be reviewed and then applied once,
within a day, with "mqhk run --plan FILE --apply". A plan without actions is not
saved, and the exit status is 1.

Use --need when a disk is filling up. The report then also lists ways to free
space beyond the policy, starting with the one that weakens recovery least. These
are suggestions and are not part of the plan.`,
		Example: `  mqhk plan --policy conservative --transcript orders.mqt
  mqhk plan --policy conservative --policy aggressive --target 'ibmi/*' --format markdown
  mqhk plan --policy conservative --target QM1 --need 20GiB`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.plan(cmd.Context(), opts) },
	}
	a.addSelectionFlags(cmd, &opts.Selection)
	addNoLimitFlag(cmd, &opts.Selection)
	cmd.Flags().StringVarP(&opts.output, "output", "o", "", "save the plan to `FILE` for mqhk run --plan; the file must not exist")
	cmd.Flags().BoolVarP(&opts.verbose, "verbose", "v", false, "print one line per segment instead of one per range")
	cmd.Flags().BoolVar(&opts.detailedExitCode, "detailed-exitcode", false, "exit with status 2 if the plan has actions")
	cmd.Flags().StringVar(&opts.need, "need", "", "show ways to free `SIZE`, such as 20GiB, and the effect of each on recovery")
	cmd.Flags().StringVar(&opts.failOn, "fail-on", "critical", "exit with status 3 on findings of this `SEVERITY` or higher: warning, critical or never")
	return cmd
}

func (a *app) plan(ctx context.Context, opts planOptions) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	if _, err := service.ParseThreshold(opts.failOn); err != nil {
		return err
	}
	need, err := parseNeed(opts.need)
	if err != nil {
		return err
	}
	record, err := a.Service().Plan(ctx, service.PlanRequest{Selection: opts.Selection, BytesToFree: need, SaveTo: opts.output})
	pluginFailed := cliutil.ExitCode(err) == cliutil.ExitPlugin && len(record.Targets) > 0 // the report shows each target's error
	if err != nil && !pluginFailed && !errors.Is(err, run.ErrNothingToSave) {
		return err
	}
	if format == report.Script {
		a.warnIfStale(record)
	}
	if writeErr := a.WriteReport(record, format, opts.verbose); writeErr != nil {
		return writeErr
	}
	if exitErr := planExitError(record, opts); err == nil || cliutil.ExitCode(exitErr) == cliutil.ExitPlugin && !pluginFailed {
		return exitErr
	}
	return err
}

// parseNeed parses --need as a number of bytes. An empty value means 0.
func parseNeed(text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	bytes, err := policies.ParseSize(text)
	switch {
	case err != nil:
		return 0, cliutil.Usagef("--need: %w", err)
	case bytes == 0:
		return 0, cliutil.Usagef("invalid --need %s: must be greater than zero", text)
	}
	return bytes, nil
}

// staleAge is the age at which an observation causes a warning. Receivers and recovery
// points change every day.
const staleAge = 24 * time.Hour

// warnIfStale logs a warning for each target whose plan is based on an old observation.
// The warning is not part of the record, because the same observation must give the same
// record at any time.
func (a *app) warnIfStale(record record.Record) {
	warned := make(map[string]bool)
	for _, t := range record.Targets {
		if slices.Contains(record.Run.Simulated, t.Name) {
			continue // a simulated target has its own clock
		}
		observed, err := time.Parse(time.RFC3339, t.Observed)
		if age := time.Since(observed); err == nil && age > staleAge && !warned[t.Name] {
			warned[t.Name] = true
			a.Log.Warn("the plan is based on old data; record a new transcript before submitting any command", "target", t.Name, "observed", t.Observed, "days", int(age/staleAge))
		}
	}
}

// planExitError returns the error that sets the exit code of a plan, or nil for exit code
// 0.
func planExitError(record record.Record, opts planOptions) error {
	threshold, err := service.ParseThreshold(opts.failOn)
	if err != nil {
		return err
	}
	failed, pluginFailed, critical, hasActions := false, false, false, false
	for _, t := range record.Targets {
		if t.Error != "" {
			failed = true
			pluginFailed = pluginFailed || t.Failure == run.FailedPlugin
		}
		hasActions = hasActions || len(t.Actions) > 0
		for _, f := range t.Findings {
			critical = critical || threshold.Includes(f.Severity)
		}
	}
	switch {
	case pluginFailed:
		return cliutil.Exit(cliutil.ExitPlugin, nil)
	case failed:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	case critical:
		return cliutil.Exit(cliutil.ExitCritical, nil)
	case hasActions && opts.detailedExitCode:
		return cliutil.Exit(cliutil.ExitActions, nil)
	}
	return nil
}
