package sim

import (
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/jes"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

// This file implements the subcommands that exist only for z/OS.

func (a *app) submitCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "submit FILE",
		Short: "Run the z/OS jobs in a JCL file",
		Long: `Run the jobs in FILE, or in standard input if FILE is -, and print their output.
These programs are supported: IDCAMS (LISTCAT, DEFINE CLUSTER, REPRO, DELETE),
CSQJU003, CSQJU004, CSQ5PQSG, IKJEFT01 (HMIGRATE) and IEFBR14.

The exit status is 1 if a job ends abnormally or with a condition code above 4.`,
		Example: `  mqhk sim submit verify.jcl`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			jcl, err := os.ReadFile(args[0])
			if args[0] == "-" {
				jcl, err = io.ReadAll(cmd.InOrStdin())
			}
			if err != nil {
				return cliutil.Usagef("reading the jobs: %w; specify a file that contains JCL", err)
			}
			return a.updateEstate(cmd.Context(), func(e *sim.Estate) error {
				if len(e.Groups()) == 0 {
					return cliutil.Usagef("the estate in %s has no z/OS system; add one with mqhk sim init --platform zos", a.dir)
				}
				outcomes, err := jes.Submit(cmd.Context(), e, string(jcl))
				if outcomes == nil {
					return cliutil.Usagef("%s: %w; no job was run", args[0], err)
				}
				return a.printOutcomes(outcomes)
			})
		},
	}
}

func (a *app) printOutcomes(outcomes []jes.Outcome) error {
	err := a.PrintText(outcomes, func(out *cliutil.Text) {
		for _, o := range outcomes {
			out.Printf("%sJob %s ended: %s\n", o.Output(), o.Name, o.Result)
		}
	})
	for _, o := range outcomes {
		if code, ok := o.Code(); err == nil && (!ok || code > 4) {
			return cliutil.Exit(cliutil.ExitFailed, nil)
		}
	}
	return err
}
