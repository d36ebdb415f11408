package simcmd

import (
	"cmp"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/format/qesd"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/drill"
	"github.com/mqhk/mqhk/core/sim/jes"
	"github.com/mqhk/mqhk/core/sim/zossim"
)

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
			jcl, err := readInput(cmd, args[0])
			if err != nil {
				return err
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

func (a *app) consoleCommand() *cobra.Command {
	var target string
	cmd := &cobra.Command{
		Use:   "console COMMAND",
		Short: "Issue a command at the z/OS console",
		Long: `Issue a command as an operator types it, and print the messages that it causes.
A command that starts with a queue manager's command prefix, such as +QM01, is
an MQSC command. The z/OS commands DISPLAY XCF, SETXCF FORCE and REPLY are
supported too. The exit status is 1 if the command fails.`,
		Example: `  mqhk sim console '+QM01 START QMGR'
  mqhk sim console 'D XCF,STRUCTURE,STRNAME=QSG1*'`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.updateEstate(cmd.Context(), func(e *sim.Estate) error {
				prefix, _, _ := strings.Cut(strings.ToUpper(args[0]), " ")
				group := e.Group(cmp.Or(target, strings.TrimPrefix(prefix, "+")))
				if all := e.Groups(); group == nil && target == "" && len(all) == 1 {
					group = all[0]
				}
				if group == nil {
					return cliutil.Usagef("cannot choose a console in %s; name a z/OS group or queue manager with --target", a.dir)
				}
				lines, commandErr := group.Console(args[0])
				text := strings.Join(append(lines, ""), "\n")
				if err := a.PrintText(lines, func(out *cliutil.Text) { out.Printf("%s", text) }); err != nil {
					return err
				}
				if errors.Is(commandErr, zossim.ErrCommandFailed) {
					return cliutil.Exit(cliutil.ExitFailed, nil)
				}
				return commandErr
			})
		},
	}
	cmd.Flags().StringVar(&target, "target", "", "`NAME` of the group or queue manager (default that of the command prefix, or the only one on z/OS)")
	return cmd
}

func (a *app) shipCommand() *cobra.Command {
	var method string
	cmd := &cobra.Command{
		Use:   "ship TARGET DIR",
		Short: "Write the recovery set of a z/OS group or queue manager to a directory",
		Long: `Run the steps of "mqhk recover runbook" for the primary site, such as BACKUP
CFSTRUCT and ARCHIVE LOG. Then write the files that an alternative site would
receive to DIR, which must be new or empty. "mqhk recover drill --set DIR"
recovers from them.`,
		Example: `  mqhk sim ship QSG1 offsite`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.updateEstate(cmd.Context(), func(e *sim.Estate) error {
				steps, shipErr := drill.Ship(cmd.Context(), e, args[0], runbook.Method(method), args[1])
				if steps == nil {
					return shipErr
				}
				err := a.PrintText(steps, func(out *cliutil.Text) {
					WriteSteps(out, steps)
					if shipErr == nil {
						out.Printf("\nThe recovery set of %s is in %s.\n", args[0], args[1])
					}
				})
				if err != nil {
					return err
				}
				return shipErr
			})
		},
	}
	cmd.Flags().StringVar(&method, "method", string(runbook.Logs), "recovery `METHOD`: logs, fast-copy or mirror")
	return cmd
}

// WriteSteps lists the steps of a drill by site, and the output of a step that failed.
func WriteSteps(out *cliutil.Text, steps []drill.StepResult) {
	table := cliutil.Table{Indent: "  "}
	for i, step := range steps {
		status := map[drill.Status]func(string) cliutil.Status{drill.Done: cliutil.Good, drill.Skipped: cliutil.Neutral, drill.Failed: cliutil.Bad}[step.Status]
		table.Row(status(string(step.Status)), step.Title, step.Result)
		if i+1 == len(steps) || steps[i+1].Primary != step.Primary {
			out.Printf("%s\n", map[bool]string{true: "Primary site", false: "Alternative site"}[step.Primary])
			out.Table(&table)
			table = cliutil.Table{Indent: "  "}
		}
		if step.Status == drill.Failed && step.Output != "" {
			out.Printf("\n%s", step.Output)
		}
	}
}

// viewGroup returns a command's RunE, which calls fn with the queue-sharing group that the
// first argument names.
func (a *app) viewGroup(fn func(*zossim.Group) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return a.viewEstate(cmd.Context(), func(e *sim.Estate) error {
			group := e.Group(args[0])
			if group == nil || !group.Spec.IsGroup() {
				return cliutil.Usagef("estate %s has no queue-sharing group %s; mqhk sim status lists its contents", a.dir, args[0])
			}
			return fn(group)
		})
	}
}

func (a *app) smfCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "smf GROUP",
		Short: "Print a group's SMDS statistics for mqhk stats smds",
		Long: `Print the I/O and buffer statistics of the shared message data sets in the
format of the file SMF-QESD.csv, which IBM's mqsmfcsv makes from SMF type 115
records. There is a record for each member, structure and day with I/O.`,
		Example: "  mqhk sim smf QSG1 > SMF-QESD.csv",
		Args:    cobra.ExactArgs(1),
		RunE: a.viewGroup(func(group *zossim.Group) error {
			records := append([]qesd.Record{}, group.SMDSStatistics()...) // never null in JSON
			return a.PrintResult(records, func() string { return qesd.Format(records) })
		}),
	}
}

func (a *app) db2Command() *cobra.Command {
	return &cobra.Command{
		Use:   "db2 GROUP",
		Short: "List the message segments that a queue-sharing group has offloaded to Db2",
		Long: `Db2 lists the rows of CSQ.ADMIN_B_MESSAGES, one for each segment of a message.
The fault delete-db2-row deletes one. See docs/guides/queue-sharing.md.`,
		Example: `  mqhk sim db2 QSG1`,
		Args:    cobra.ExactArgs(1),
		RunE: a.viewGroup(func(group *zossim.Group) error {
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
					table.Row(r.RowID, r.LEID, r.Segment, r.BasePart, r.AuxTable, r.Bytes, cmp.Or(r.Queue, "(orphaned)"))
				}
				out.Table(&table)
			})
		}),
	}
}
