package sim

import (
	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/core/format/qesd"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

func (a *app) smfCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "smf GROUP",
		Short: "Print a group's SMDS statistics for mqhk stats smds",
		Long: `Print the I/O and buffer statistics of the shared message data sets in the
format of the file SMF-QESD.csv, which IBM's mqsmfcsv makes from SMF type 115
records. There is a record for each member, structure and day with I/O.`,
		Example: "  mqhk sim smf QSG1 > SMF-QESD.csv",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.viewEstate(cmd.Context(), func(e *sim.Estate) error {
				group := e.Group(args[0])
				if group == nil || !group.Spec.IsGroup() {
					return cliutil.Usagef("estate %s has no queue-sharing group %s; mqhk sim status lists its contents", a.dir, args[0])
				}
				records := append([]qesd.Record{}, group.SMDSStatistics()...) // never null in JSON
				return a.PrintResult(records, func() string { return qesd.Format(records) })
			})
		},
	}
}
