package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/policies"
)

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
		Use:         "plan [TARGET]...",
		Annotations: map[string]string{annotationReport: ""},
		Short:       "Show what would be deleted, saved and kept, and why (dry run)",
		Long: `Show what each policy would delete, save and keep on each target, and why. This is
a dry run: it cannot change anything. If you name several policies, the report
compares them side by side, using the same data from the target.

An apply may do more than the actions of its plan. For example, it deletes the log that
its media images have made unneeded. The column AFTERWARDS marks those segments, and
figures that include them say "up to".

With --format markdown or html, the report has the summary, the problems and all
changes. Add --verbose for the recovery points and the log that is kept.

With -o, the plan is also saved in a file for review. You can then apply that plan
once, within a day, with "mqhk run --plan FILE --apply". Only such a plan is binding.
If the plan has nothing to do, no file is written, and the exit status is 1. A
comparison of policies cannot be saved; choose one with --policy.

Use --need when a disk is filling up. The report then also lists ways to free
space, each with its edit, its commands and what to do afterwards. Those that give up
no backup of the recovery window come first. The options are suggestions and are not
part of the plan.`,
		Example: `  mqhk plan --policy conservative --transcript orders.mqt
  mqhk plan --policy conservative --policy aggressive --target 'ibmi/*' --format html > plan.html
  mqhk plan QM1 --policy conservative --need 20GiB`,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Targets = append(opts.Targets, args...)
			return a.plan(cmd.Context(), opts)
		},
	}
	a.addSelectionFlags(cmd, &opts.Selection)
	cmd.Flags().StringVarP(&opts.output, "output", "o", "", "save the plan to `FILE` for mqhk run --plan; the file must not exist")
	addVerboseFlag(cmd, &opts.verbose)
	cmd.Flags().BoolVar(&opts.detailedExitCode, "detailed-exitcode", false, "exit with status 2 if the plan has actions, or an apply may act afterwards")
	cmd.Flags().StringVar(&opts.need, "need", "", "show ways to free `SIZE`, such as 20GiB, and the effect of each on recovery")
	cmd.Flags().StringVar(&opts.failOn, "fail-on", "critical", "exit with status 3 on findings of this `SEVERITY` or higher: warning, critical or never")
	return cmd
}

func (a *app) plan(ctx context.Context, opts planOptions) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	if _, err := monitor.ParseThreshold(opts.failOn); err != nil {
		return service.InvalidError(err)
	}
	bytesToFree, err := parseNeed(opts.need)
	if err != nil {
		return err
	}
	request := service.PlanRequest{Selection: opts.Selection, BytesToFree: bytesToFree, SaveTo: opts.output}
	record, err := cliutil.WithProgress(a.App, func(s *service.Service) (record.Record, error) { return s.Plan(ctx, request) })
	// The report is still printed after two kinds of error: a plugin failed, in which
	// case the report shows the error of each target; or -o was given but the plan has no
	// actions to save.
	pluginFailed := cliutil.ExitCode(err) == cliutil.ExitPlugin && len(record.Targets) > 0
	if err != nil && !pluginFailed && !errors.Is(err, run.ErrNothingToSave) {
		return err
	}
	if format == report.Script {
		a.warnIfStale(record)
	}
	options := report.Options{Format: format, Verbose: opts.verbose, Invocation: invocation("plan", opts.Selection, "")}
	if err == nil {
		options.Invocation.SavedPlan = opts.output
	}
	if writeErr := a.WriteReport(record, options); writeErr != nil {
		return writeErr
	}
	// The record decides the exit code if Plan returned no error. It also does so if it
	// shows a plugin failure that err does not, as when err is ErrNothingToSave.
	exitErr := planExitError(record, opts)
	onlyRecordShowsPluginFailure := cliutil.ExitCode(exitErr) == cliutil.ExitPlugin && !pluginFailed
	if err == nil || onlyRecordShowsPluginFailure {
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

// warnIfStale logs one warning for the targets whose plans are based on old data, such as an
// old transcript. A script is normally redirected to a file, so its own warning is not
// seen at once.
func (a *app) warnIfStale(record record.Record) {
	var stale []string
	var oldest time.Time
	for _, t := range record.Targets {
		if slices.Contains(record.Run.Simulated, t.Name) {
			continue // a simulated target has its own clock
		}
		observed, err := time.Parse(time.RFC3339, t.Observed)
		if err != nil || time.Since(observed) <= report.StaleAge || slices.Contains(stale, t.Name) {
			continue
		}
		stale = append(stale, t.Name)
		if oldest.IsZero() || observed.Before(oldest) {
			oldest = observed
		}
	}
	if len(stale) > 0 {
		a.Log.Warn("the plan is based on old data; record a new transcript before submitting any command",
			"target", strings.Join(stale, ","), "observed", oldest.Format(time.RFC3339), "days", int(time.Since(oldest)/report.StaleAge))
	}
}

// planExitError returns the error that sets the exit code of a plan, or nil for exit code
// 0.
func planExitError(rec record.Record, opts planOptions) error {
	var failed, pluginFailed, hasActions bool
	for _, t := range rec.Targets {
		if t.Error != "" {
			failed = true
			pluginFailed = pluginFailed || t.Failure == record.FailedPlugin
		}
		hasActions = hasActions || t.HasWork()
	}
	switch {
	case pluginFailed:
		return cliutil.Exit(cliutil.ExitPlugin, nil)
	case failed:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	case monitor.Threshold(opts.failOn).ReachedBy(rec):
		return cliutil.Exit(cliutil.ExitCritical, nil)
	case hasActions && opts.detailedExitCode:
		return cliutil.Exit(cliutil.ExitActions, nil)
	}
	return nil
}
