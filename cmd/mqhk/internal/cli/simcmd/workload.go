package simcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
)

func (a *app) workloadCommand() *cobra.Command {
	var seed uint64
	cmd := &cobra.Command{
		Use:   "workload [QUEUE-MANAGER PROFILE|stop]",
		Short: "Start or stop an application workload on a queue manager",
		Long: `Assign a workload profile to a queue manager. The workload runs when
the clock advances (mqhk sim advance). The same profile and seed give the same
results. Without arguments it lists the profiles.`,
		Example: `  mqhk sim workload ORDERS office --seed 7
  mqhk sim workload ORDERS stop`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch len(args) {
			case 0:
				return a.listProfiles()
			case 1:
				return cliutil.Usagef("specify a profile or stop: mqhk sim workload %s PROFILE", args[0])
			}
			return a.updateEstate(cmd.Context(), func(e *sim.Estate) error { return a.setWorkload(e, args[0], args[1], seed) })
		},
	}
	cmd.Flags().Uint64Var(&seed, "seed", 1, "random seed `NUMBER`")
	return cmd
}

// setWorkload assigns the named workload profile to a queue manager. The name "stop" ends
// its workload.
func (a *app) setWorkload(e *sim.Estate, manager, profile string, seed uint64) error {
	if profile == "stop" {
		if err := e.StopWorkload(manager); err != nil {
			return err
		}
		return a.Print(fmt.Sprintf("Stopped the workload on %s.\n", manager))
	}
	p, err := workload.BundledProfile(profile)
	if err != nil {
		return cliutil.Usage(err)
	}
	if err := e.SetWorkload(manager, p, seed); err != nil {
		return err
	}
	return a.Print(fmt.Sprintf("Workload %s runs on %s when the clock advances (seed %d).\n", profile, manager, seed))
}

func (a *app) listProfiles() error {
	var all []workload.Profile
	for _, name := range workload.Profiles() {
		p, err := workload.BundledProfile(name)
		if err != nil {
			return cliutil.Failed(err)
		}
		all = append(all, p)
	}
	return a.PrintText(all, func(out *cliutil.Text) {
		var table cliutil.Table
		for _, p := range all {
			table.Row(p.Name, p.Description)
		}
		out.Table(&table)
	})
}
