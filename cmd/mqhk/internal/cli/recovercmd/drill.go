package recovercmd

import (
	"cmp"
	"errors"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/drill"
	"github.com/mqhk/mqhk/internal/humanize"
)

func newDrillCommand(a *cliutil.App) *cobra.Command {
	var opts drill.Options
	var source service.Source
	var method string
	cmd := &cobra.Command{
		Use:   "drill TARGET",
		Short: "Run the runbook at a second simulated site and report what was lost",
		Long: `Recover a simulated queue-sharing group or z/OS queue manager at a second site
that has nothing but the shipped files. The drill runs the runbook's own jobs
and commands, and then compares the queues of both sites. It changes neither
the estate nor the ledger, and it refuses a real target.

Without --set, it ships a recovery set from a temporary copy of the estate, and
lets the workload run for ten more minutes before the primary site is lost.

The exit status is 1 if a step fails or the wrong messages are recovered.`,
		Example: `  mqhk recover drill QSG1
  mqhk recover drill QSG1 --set offsite --keep exercise`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			target, estate, err := a.Service().FindEstate(cmd.Context(), source, args[0])
			if err != nil {
				return err
			}
			if estate == "" {
				return cliutil.Usagef("%s is not simulated, and a drill never runs destructive steps on a real system; print them with mqhk recover runbook, or practise with mqhk init --simulator", target.Name)
			}
			opts.Estate = estate
			opts.Target = target.Name
			opts.Method = runbook.Method(method)
			report, drillErr := drill.Run(cmd.Context(), opts)
			if errors.Is(drillErr, sim.ErrUsage) {
				return cliutil.Usage(drillErr)
			}
			result := drillResult{Report: report}
			if drillErr != nil {
				result.Error = drillErr.Error()
			}
			if err := a.PrintText(result, func(out *cliutil.Text) { result.write(out, opts.Keep) }); err != nil {
				return err
			}
			if drillErr != nil {
				return cliutil.Failed(drillErr)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&method, "method", "", "recovery `METHOD`: logs, fast-copy or mirror (default that of --set, or logs)")
	cmd.Flags().StringVar(&opts.Set, "set", "", "use the recovery set that mqhk sim ship wrote to `DIR`")
	cmd.Flags().StringVar(&opts.Keep, "keep", "", "keep the prints, the jobs, the recovered site and an unused site in the new `DIR`")
	cmd.Flags().StringVar(&source.Estate, "estate", "", "use the simulated queue managers in the estate `DIR`")
	return cmd
}

// drillResult is the output of mqhk recover drill.
type drillResult struct {
	drill.Report
	Error string `json:"error,omitempty"`
}

func (r drillResult) write(out *cliutil.Text, keep string) {
	simcmd.WriteSteps(out, r.Steps)
	if r.Error != "" && r.Queues == nil {
		return
	}
	const layout = "2006-01-02 15:04:05 MST"
	out.Printf("\nRecovery point:     %s", r.RecoveryPoint.At.In(r.PrimaryLostAt.Location()).Format(layout))
	if r.RecoveryPoint.EndLRSN.Known() {
		out.Printf(" (ENDLRSN=%s)", r.RecoveryPoint.EndLRSN)
	} else if r.RecoveryPoint.EndRBA.Known() {
		out.Printf(" (ENDRBA=%s)", r.RecoveryPoint.EndRBA)
	}
	out.Printf("\nPrimary site lost:  %s, %d seconds later\n\n",
		r.PrimaryLostAt.Format(layout), r.PrimaryLostAt.Sub(r.RecoveryPoint.At).Round(time.Second)/time.Second)
	columns := 7
	if r.NotCompared != "" {
		columns = 4
	}
	var table cliutil.Table
	table.Row([]any{"QUEUE", "OWNER", "RECOVERED", "IN DOUBT", "REDELIVERED", "LOST LATER", "LOST NONPERSISTENT"}[:columns]...)
	for _, q := range r.Queues {
		table.Row([]any{q.Name, cmp.Or(q.Member, "shared"), q.Recovered, q.InDoubt, q.Redelivered, q.LostAfterPoint, q.LostNonPersistent}[:columns]...)
		if q.Mismatched > 0 {
			table.Detailf("wrongly missing, present or changed: %s", humanize.Count(q.Mismatched, "message"))
		}
	}
	out.Table(&table)
	switch {
	case r.NotCompared != "":
		out.Printf("\nLosses are not counted, because the primary site cannot be compared: %s.\n", r.NotCompared)
	case r.Queues == nil:
		out.Printf("(The queues are empty at both sites. See mqhk sim workload.)\n")
	default:
		out.Printf("\nRedelivered: got after the recovery point, so applications get them again.\nLost later: on the queue at the primary site, but not committed by the recovery point.\n")
	}
	if r.UnitsInDoubt > 0 {
		out.Printf("Units of work in doubt, which their coordinators must resolve: %d.\n", r.UnitsInDoubt)
	}
	if keep != "" {
		out.Printf("To practise by hand, use mqhk sim --estate %s with the jobs in %s.\n", filepath.Join(keep, "practice"), filepath.Join(keep, "jobs"))
	}
}
