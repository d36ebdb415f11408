package simcmd

import (
	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
)

func (a *app) faultCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "fault [QUEUE-MANAGER FAULT [ARGUMENT]...]",
		Short: "Inject a fault, or list the available faults",
		Example: `  mqhk sim fault ORDERS crash
  mqhk sim fault ORDERS lose-receiver AMQA000003
  mqhk sim fault ORDERS clock-back 1h
  mqhk sim fault QM1 lose-extent S0000003.LOG
  mqhk sim fault QSG1 fail-structure APP1`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch len(args) {
			case 0:
				return a.listFaults()
			case 1:
				return cliutil.Usagef("specify a fault; mqhk sim fault lists them")
			}
			return a.updateEstate(cmd.Context(), func(e *sim.Estate) error {
				description, err := e.InjectFault(cmd.Context(), args[0], args[1], args[2:]...)
				if err != nil {
					return err
				}
				return a.Print(description + ".\n")
			})
		},
	}
}

// faultInfo describes an available fault.
type faultInfo struct {
	Platform mq.Platform `json:"platform"`
	Name     string      `json:"name"`
	Args     []string    `json:"args"`
	Doc      string      `json:"doc"`
}

func (a *app) listFaults() error {
	var list []faultInfo
	for _, platform := range sim.Platforms() {
		for _, fault := range sim.Faults(platform) {
			list = append(list, faultInfo{platform, fault.Name, fault.Args, fault.Doc})
		}
	}
	return a.PrintText(list, func(out *cliutil.Text) {
		for i, platform := range sim.Platforms() {
			if i > 0 {
				out.Printf("\n")
			}
			out.Printf("%s:\n", platform)
			table := cliutil.Table{Indent: "  "}
			for _, fault := range sim.Faults(platform) {
				table.Row(fault.Usage(), fault.Doc)
			}
			out.Table(&table)
		}
	})
}
