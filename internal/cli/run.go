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
		failed, open = failed || !s.AlreadyRun, open || !s.AlreadyRun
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

// planned is what the flags of plan ask for.
type planned struct {
	service.Selection
	output   string
	verbose  bool
	detailed bool
	failOn   string
	need     string
}

func (a *app) planCommand() *cobra.Command {
	var p planned
	cmd := &cobra.Command{
		Use:         "plan",
		Annotations: map[string]string{reported: ""},
		Short:       "Dry run: what would be done, what is kept, and why",
		Long: `Plan shows what each policy would delete, save first, keep and hold on each
target, and why. It is a dry run: nothing can change. Several policies are
shown side by side, on one observation. With -o the plan is put away too, to be
read, approved and carried out once within a day: mqhk run --plan FILE --apply.
A plan that does nothing is not put away, and the exit status is 1.

With --need, when a disk is filling, the report says too what could go beyond the
policy, the least loss of promise first, and what would do it. Nothing of that is
planned.`,
		Example: `  mqhk plan --policy conservative --transcript orders.mqt
  mqhk plan --policy conservative --policy aggressive --target 'ibmi/*' --format markdown
  mqhk plan --policy conservative --target QM1 --need 20GiB`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.plan(cmd.Context(), p) },
	}
	a.addSelectionFlags(cmd, &p.Selection)
	addNoLimitFlag(cmd, &p.Selection)
	cmd.Flags().StringVarP(&p.output, "output", "o", "", "put the plan away in `FILE`, which must not exist yet, for mqhk run --plan")
	cmd.Flags().BoolVarP(&p.verbose, "verbose", "v", false, "a line for each segment instead of one for each range")
	cmd.Flags().BoolVar(&p.detailed, "detailed-exitcode", false, "exit with 2 when there is something to do")
	cmd.Flags().StringVar(&p.need, "need", "", "say what could go to free `SIZE`, as 20GiB, and what each step would give up")
	cmd.Flags().StringVar(&p.failOn, "fail-on", "critical", "exit with 3 on findings of this `SEVERITY` or worse: warning, critical or never")
	return cmd
}

func (a *app) plan(ctx context.Context, p planned) error {
	format, err := a.ReportFormat()
	if err != nil {
		return err
	}
	if _, err := service.ParseThreshold(p.failOn); err != nil {
		return err
	}
	need, err := needed(p.need)
	if err != nil {
		return err
	}
	record, err := a.Service().Plan(ctx, service.PlanRequest{Selection: p.Selection, BytesToFree: need, SaveTo: p.output})
	unusable := cliutil.ExitCode(err) == cliutil.ExitPlugin && len(record.Targets) > 0 // each with its error
	if err != nil && !unusable && !errors.Is(err, run.ErrNothingToSave) {
		return err
	}
	if format == report.Script {
		a.warnOfAge(record)
	}
	if shown := a.WriteReport(record, format, p.verbose); shown != nil {
		return shown
	}
	if ended := status(record, p); err == nil || cliutil.ExitCode(ended) == cliutil.ExitPlugin && !unusable {
		return ended
	}
	return err
}

// needed reads --need: how many bytes of room are wanted; none where it is not
// given.
func needed(text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	bytes, err := policies.ParseSize(text)
	switch {
	case err != nil:
		return 0, cliutil.Usagef("--need: %w", err)
	case bytes == 0:
		return 0, cliutil.Usagef("--need %s asks for nothing", text)
	}
	return bytes, nil
}

// oldAnswers is the age from which on the answers that a plan was made on are
// worth a warning: receivers and recovery points move every day.
const oldAnswers = 24 * time.Hour

// warnOfAge warns of statements that were planned on old answers. It is no
// part of the record: the same observation gives the same record at any time.
func (a *app) warnOfAge(record record.Record) {
	warned := make(map[string]bool)
	for _, t := range record.Targets {
		if slices.Contains(record.Run.Simulated, t.Name) {
			continue // its clock is its own
		}
		observed, err := time.Parse(time.RFC3339, t.Observed)
		if age := time.Since(observed); err == nil && age > oldAnswers && !warned[t.Name] {
			warned[t.Name] = true
			a.Log.Warn("planned on old answers: record them again before you submit anything", "target", t.Name, "observed", t.Observed, "days", int(age/oldAnswers))
		}
	}
}

// status gives the exit status of a plan.
func status(record record.Record, p planned) error {
	threshold, err := service.ParseThreshold(p.failOn)
	if err != nil {
		return err
	}
	failed, plugin, critical, actions := false, false, false, false
	for _, t := range record.Targets {
		if t.Error != "" {
			failed = true
			plugin = plugin || t.Failure == run.FailedPlugin
		}
		actions = actions || len(t.Actions) > 0
		for _, f := range t.Findings {
			critical = critical || threshold.Includes(f.Severity)
		}
	}
	switch {
	case plugin:
		return cliutil.Exit(cliutil.ExitPlugin, nil)
	case failed:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	case critical:
		return cliutil.Exit(cliutil.ExitCritical, nil)
	case actions && p.detailed:
		return cliutil.Exit(cliutil.ExitActions, nil)
	}
	return nil
}
