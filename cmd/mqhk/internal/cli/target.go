package cli

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/setup"
	"github.com/mqhk/mqhk/internal/plaintext"
)

func (a *app) targetCommand() *cobra.Command {
	cmd := cliutil.Group("target", "List, discover, check and retire targets, and record transcripts")
	cmd.AddCommand(a.targetListCommand(), setup.NewDiscoverCommand(a.App), a.targetCheckCommand(), a.targetRecordCommand(), a.targetAcceptCommand(), a.targetRetireCommand())
	return cmd
}

func (a *app) targetAcceptCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "accept NAME",
		Short: "Confirm that a target's log directory is the right one",
		Long: `Confirm that a Multiplatforms target still is the queue manager that you mean,
after mqhk has found an unexpected change.

mqhk remembers where the log directory really is, with all symbolic links
resolved. If the path later leads to another place, or to the log directory of
another target, the extents may belong to another log. mqhk then archives and
deletes nothing. mqhk also stops if the target begins to report the QMID of
another target. A standby or replica of the same queue manager does not count as
another target.

Check the directory that "mqhk plan" names, then confirm it with this command.
The ledger records who did so.

For a standby, this command has another effect: mqhk forgets the QMID that the
target had when it was last active. Use it if the queue manager has been created
again, and the standby warns that no target has the active instance.`,
		Example: `  mqhk target accept QM1`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			accepted, err := a.Service().AcceptTarget(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return a.PrintText(accepted, func(out *cliutil.Text) {
				if accepted.ForgotQMID {
					out.Printf("%s is a standby. mqhk has forgotten the QMID that it had when it was last active.\n", accepted.Target)
					out.Printf("The warning that no instance is active ends at the next watch or run that finds an active instance.\n")
					return
				}
				out.Printf("Accepted %s as the log directory of %s.\n", plaintext.Escape(accepted.RealPath), accepted.Target)
				for _, other := range accepted.SharedWith {
					out.Printf("It is also that of %s, whose policies do not protect it from runs on %s.\n", other, accepted.Target)
				}
			})
		},
	}
}

func (a *app) targetRecordCommand() *cobra.Command {
	var selection service.Selection
	var output string
	var anonymise bool
	cmd := &cobra.Command{
		Use:   "record",
		Short: "Record a transcript of a target for offline planning",
		Long: `Run every query that a plan under the bundled policies needs, and write the
queries and responses to a transcript. A transcript is a text file that you can
read, send to others and use with "mqhk plan --transcript".

With --anonymise, the names of hosts, users, queue managers, libraries and queues
are replaced with pseudonyms. The resulting plan differs only in those names.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			recorded, err := a.Service().RecordTranscript(cmd.Context(), selection, anonymise)
			if err != nil {
				return err
			}
			return a.writeTranscript(recorded, output)
		},
	}
	a.addSelectionFlags(cmd, &selection)
	cmd.Flags().StringVarP(&output, "output", "o", "", "write to `FILE`, which must not exist (default standard output)")
	cmd.Flags().BoolVar(&anonymise, "anonymise", false, "replace names with pseudonyms")
	return cmd
}

// writeTranscript writes a transcript to a new file, or to standard output if path is
// empty. It never overwrites an existing file.
func (a *app) writeTranscript(transcript io.WriterTo, path string) (err error) {
	if path == "" {
		_, err = transcript.WriteTo(a.Stdout)
	} else {
		err = cliutil.CreateFile(filepath.Clean(path), 0o600, transcript)
	}
	if err != nil {
		return cliutil.Failed(fmt.Errorf("writing the transcript: %w", err))
	}
	return nil
}

func (a *app) targetCheckCommand() *cobra.Command {
	var source service.Source
	var user string
	cmd := &cobra.Command{
		Use:   "check [PATTERN]...",
		Short: "Check access and authorities on each target",
		Long: `Check that each target provides the data and the authorities that its configured
tasks need. A target without tasks is checked for everything. Only display
commands are run. The commands that grant missing authorities are printed for an
administrator to run on the target's system.

Each connection to another system is tested first, and has a line of its own. If
it fails, the checks that depend on it are omitted. Over z/OSMF, the check submits
jobs that only list data.

In an S3 store that a task uses, the check writes a probe object, replaces it with
a conditional write, reads it and deletes it. It changes nothing else.

mqhk works without the optional items, but each plan then reports what it could
not check.

The exit status is 1 if a required item is missing or a target does not respond,
and 0 otherwise.`,
		Example: `  mqhk target check
  mqhk target check --estate estate --user MQHK ORDERS`,
		RunE: func(cmd *cobra.Command, args []string) error {
			result, err := a.Service().CheckTargets(cmd.Context(), source, args, user)
			if err != nil {
				return err
			}
			if err := a.PrintText(result, func(out *cliutil.Text) { writeCheckReport(out, result) }); err != nil {
				return err
			}
			if result.Failed() {
				return cliutil.Exit(cliutil.ExitFailed, nil)
			}
			return nil
		},
	}
	addSourceFlags(cmd, &source, "check the responses in the transcript `FILE`")
	cmd.Flags().StringVar(&user, "user", "", "check as the user `PROFILE` (only with --estate; otherwise the connection sets the user)")
	return cmd
}

// writeCheckReport writes the checks of each target and of this machine, each followed
// by the commands that grant the missing authorities.
func writeCheckReport(out *cliutil.Text, r service.CheckReport) {
	for _, t := range r.Targets {
		if t.Unresponsive {
			out.Printf("%s DID NOT RESPOND: its results below are not meaningful.\n", plaintext.Escape(t.Name))
		}
	}
	for _, t := range r.Targets {
		writeChecks(out, t.Name, t.Checks)
		writeGrants(out, "To grant the missing authorities, run:", t.Checks)
	}
	writeChecks(out, "this machine", r.Host)
	writeGrants(out, "To fix the failed checks on this machine:", r.Host)
}

// writeChecks writes a summary line and a table with one row per check.
func writeChecks(out *cliutil.Text, title string, rows []platform.CheckResult) {
	passed := 0
	for _, row := range rows {
		if row.Verdict == platform.Yes {
			passed++
		}
	}
	out.Printf("%s: %d of %d checks passed\n", plaintext.Escape(title), passed, len(rows))
	table := cliutil.Table{Indent: "  "}
	for _, row := range rows {
		level := "required"
		if row.Optional {
			level = "optional"
		}
		table.Row(verdictStatus(row), level, joinUses(row.Uses), row.Description)
		if row.Detail != "" && row.Verdict != platform.Yes {
			table.Row("", "", "", "  "+row.Detail)
		}
	}
	out.Table(&table)
	out.Printf("\n")
}

func verdictStatus(row platform.CheckResult) cliutil.Status {
	switch word := string(row.Verdict); {
	case row.Verdict == platform.Yes:
		return cliutil.Good(word)
	case row.Verdict == platform.No && !row.Optional:
		return cliutil.Bad(word)
	default:
		return cliutil.Warning(word)
	}
}

// joinUses formats the operations for which a checked item is needed.
func joinUses(list []platform.Use) string {
	names := make([]string, len(list))
	for i, u := range list {
		names[i] = string(u)
	}
	return strings.Join(names, " ")
}

// writeGrants writes the commands that grant the authorities (IBM's term for permissions)
// that rows report as missing. Each command is written once.
func writeGrants(out *cliutil.Text, title string, rows []platform.CheckResult) {
	var commands []string
	for _, row := range rows {
		for _, text := range row.Grant {
			if !slices.Contains(commands, text) {
				commands = append(commands, text)
			}
		}
	}
	if len(commands) == 0 {
		return
	}
	out.Printf("%s\n", title)
	for _, text := range commands {
		out.Printf("  %s\n", plaintext.Escape(text))
	}
	out.Printf("\n")
}
