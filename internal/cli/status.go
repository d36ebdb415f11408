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

// watching is what the flags of status ask for.
type watching struct {
	service.Selection
	maxAge string
	failOn string
}

func (a *app) statusCommand() *cobra.Command {
	var s watching
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Last good run of each task on each target, and what is open",
		Long: `Status shows, from the ledger alone, when each task of the policies last did on
each target all that it should, how long ago that is, which firings were missed,
which actions have no known outcome, and what is held. No system is asked.

With --max-age and --fail-on it is made for a monitor: it ends with 3 and says
why in a line for each reason. Both look at every task that has a schedule, or,
where none has, at every task that was ever run. Of a schedule in mode "apply"
only a good apply counts as a good run. With either flag, a failed apply, archive
verify, restore or prune and a ledger that fails verification are reasons too.`,
		Example: `  mqhk status --max-age 26h --fail-on critical`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.status(cmd.Context(), s) },
	}
	a.addPolicyFlag(cmd, &s.Policies)
	addTargetFlag(cmd, &s.Targets)
	addEstateFlag(cmd, &s.Source)
	cmd.Flags().StringVar(&s.maxAge, "max-age", "", "exit with 3 when the last good run of a task began longer than this `DURATION` ago, as 26h or 2d, or there was none")
	cmd.Flags().StringVar(&s.failOn, "fail-on", "never", "exit with 3 when the last run of a task failed or has findings of this `SEVERITY` or worse: warning, critical or never")
	return cmd
}

func (a *app) status(ctx context.Context, s watching) error {
	limits, err := s.limits()
	if err != nil {
		return err
	}
	status, err := a.Service().Status(ctx, s.Selection, limits)
	if errors.Is(err, ledger.ErrCorrupt) || errors.Is(err, ledger.ErrNotLedger) {
		fmt.Fprintf(a.Stderr, "FAILED: %s\n", report.Printable(err.Error()))
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	if err != nil {
		return err
	}
	if err := a.PrintResult(status, func() string { return statusReport(status) }); err != nil {
		return err
	}
	if len(status.Reasons) > 0 {
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return nil
}

func (w watching) limits() (service.StatusLimits, error) {
	var l service.StatusLimits
	var err error
	if l.FailOn, err = service.ParseThreshold(w.failOn); err != nil || w.maxAge == "" {
		return l, err
	}
	if l.MaxAge, err = policies.ParseDuration(w.maxAge); err != nil {
		return l, cliutil.Usagef("--max-age %q: %w", w.maxAge, err)
	}
	if l.MaxAge <= 0 {
		return l, cliutil.Usagef("--max-age %q is not more than 0s", w.maxAge)
	}
	return l, nil
}

func statusReport(r service.Status) string {
	text := statusLines(r.Targets)
	if r.NoLedger {
		text = fmt.Sprintf("there is no ledger in %s: nothing is known of earlier runs\n", report.Printable(r.Ledger)) + text
	}
	for _, f := range r.Failures {
		if !slices.Contains(r.Reasons, f.String()) {
			text += report.Printable(f.String()) + "\n"
		}
	}
	for _, why := range r.Reasons {
		text += report.Printable(why) + "\n"
	}
	return text
}

// statusFound names what the last run of a task found, but for what is worth no
// more than a line in its report.
func statusFound(task service.TaskStatus) string {
	var found []string
	for _, f := range task.Findings {
		if f.Severity > finding.Info {
			found = append(found, f.Severity.String()+" "+report.Printable(string(f.Code)))
		}
	}
	return strings.Join(found, ", ")
}

func statusLines(targets []service.TargetStatus) string {
	var b strings.Builder
	for _, t := range targets {
		fmt.Fprintf(&b, "%s\n", report.Printable(t.Name))
		if len(t.Tasks) == 0 {
			b.WriteString("  no task of the policies works on it\n")
		}
		for _, task := range t.Tasks {
			fmt.Fprintf(&b, "  %-32s last good %s, last apply %s\n", report.Printable(task.Task), statusRunText(task.LastGood), statusRunText(task.LastApply))
			if task.Last != nil && (task.LastGood == nil || task.Last.Run != task.LastGood.Run) {
				fmt.Fprintf(&b, "    the last run ended %s: %s\n", task.Last.Outcome, statusRunText(task.Last))
			}
			if found := statusFound(task); found != "" {
				fmt.Fprintf(&b, "    the last run found: %s\n", found)
			}
			for _, m := range task.Missed {
				fmt.Fprintf(&b, "    missed: %s, %s\n", report.Printable(m.Key), report.Printable(m.Why))
			}
		}
		for _, o := range t.Open {
			state := "outcome not known yet"
			switch {
			case o.Live:
				state = "being done"
			case o.State != "":
				state = o.State
			}
			fmt.Fprintf(&b, "  open: %s %s, %s (run %s)\n", report.Printable(o.Action), report.Printable(o.Object), state, report.Printable(o.Run))
		}
		for _, h := range t.Holds {
			fmt.Fprintf(&b, "  held: %s", holdText(h))
		}
	}
	return b.String()
}

func statusRunText(r *service.RunStatus) string {
	if r == nil {
		return "never"
	}
	return fmt.Sprintf("%s ago (%s, %s)", r.Age, r.Mode, report.Printable(r.Run))
}
