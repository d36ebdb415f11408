package cli

import (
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
	"github.com/mqhk/mqhk/policies"
)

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
	if err != nil && !unusable && !errors.Is(err, run.ErrNothingToKeep) {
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
