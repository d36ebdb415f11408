package sim

import (
	"cmp"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

func (a *app) db2Command() *cobra.Command {
	return &cobra.Command{
		Use:   "db2 GROUP",
		Short: "List the message segments that a queue-sharing group has offloaded to Db2",
		Long: `Db2 lists the rows of CSQ.ADMIN_B_MESSAGES, one for each segment of a message.
The fault delete-db2-row deletes one. See docs/queue-sharing.md.`,
		Example: `  mqhk sim db2 QSG1`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.viewEstate(cmd.Context(), func(e *sim.Estate) error {
				group := e.Group(args[0])
				if group == nil || !group.Spec.IsGroup() {
					return cliutil.Usagef("%s is not a queue-sharing group of the estate; mqhk sim status lists the groups", args[0])
				}
				rows, err := group.DB2Rows()
				if err != nil {
					return err
				}
				return a.PrintText(rows, func(out *cliutil.Text) {
					if len(rows) == 0 {
						out.Printf("%s has no messages in Db2.\n", group.Spec.Name)
						return
					}
					var table cliutil.Table
					table.Row("MROWID", "LEID", "SEGMENT", "BASEPART", "TABLE", "BYTES", "QUEUE")
					for _, r := range rows {
						table.Row(strconv.FormatInt(r.RowID, 10), r.LEID, strconv.Itoa(r.Segment), r.BasePart, r.AuxTable, strconv.Itoa(r.Bytes), cmp.Or(r.Queue, "(orphaned)"))
					}
					out.Table(&table)
				})
			})
		},
	}
}
