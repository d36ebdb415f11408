package cli

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/plaintext"
)

const versionHelp = `WHEN is a version number, an age such as 7d, a date or a time, in UTC unless it has
an offset. It selects the last version saved until then; a date includes its day.`

// versionFlag is a [cliutil.When] that also accepts the number of a version.
type versionFlag struct {
	cliutil.When
	number int
}

func (f *versionFlag) Set(text string) error {
	*f = versionFlag{}
	if number, err := strconv.Atoi(text); err == nil && number > 0 {
		f.number = number
		return nil
	}
	return f.When.Set(text)
}

func (f *versionFlag) selector(now time.Time) storeadmin.VersionSelector {
	last := f.End(now)
	if last.After(f.Start(now)) {
		last = last.Add(-time.Nanosecond)
	}
	return storeadmin.VersionSelector{Number: f.number, Time: last}
}

func (a *app) configurationCommand() *cobra.Command {
	cmd := cliutil.Group("configuration", "List, compare and show the saved configurations of a queue manager")
	cmd.AddCommand(a.configurationListCommand(), a.configurationDiffCommand(), a.configurationShowCommand())
	return cmd
}

// withConfigurationHistory completes a command that reads the versions of its argument.
func (a *app) withConfigurationHistory(cmd *cobra.Command, run func(context.Context, *service.ConfigurationHistory) error) *cobra.Command {
	var filter service.ConfigurationFilter
	addEstateFlag(cmd, &filter.Source)
	cmd.Flags().StringVar(&filter.Store, "store", "", "use only the store `NAME`")
	cmd.Flags().StringVar(&filter.QMID, "qmid", "", "use the versions of the queue manager with this `QMID`")
	cmd.Flags().BoolVar(&filter.Unauthenticated, "unauthenticated", false, "also use versions that neither the store's key nor the ledger confirms")
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		filter.Target = args[0]
		history, err := a.Service().OpenConfigurationHistory(cmd.Context(), filter)
		if err != nil {
			return err
		}
		defer history.Close()
		return run(cmd.Context(), history)
	}
	return cmd
}

func (a *app) configurationListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list TARGET",
		Short: "List the saved versions, oldest first",
		Long: `List the versions that the plugin configbackup has saved. The queue manager need
not be running. The exit status is 3 if a store cannot be listed completely.`,
	}
	return a.withConfigurationHistory(cmd, func(ctx context.Context, history *service.ConfigurationHistory) error {
		history.AddChanges(ctx)
		err := a.PrintText(history, func(out *cliutil.Text) { writeVersions(out, history) })
		if err == nil && len(history.Problems) > 0 {
			return cliutil.Exit(cliutil.ExitCritical, nil)
		}
		return err
	})
}

func writeVersions(out *cliutil.Text, history *service.ConfigurationHistory) {
	for _, problem := range history.Problems {
		out.Statusf(cliutil.Bad("PROBLEM"), ": %s\n", plaintext.Escape(problem))
	}
	var table cliutil.Table
	table.Row("VERSION", "SAVED (UTC)", "STORE", "QMID", "CHANGES")
	for _, v := range history.Versions {
		table.Row(v.Version, formatTime(v.Saved, time.UTC), v.Store, cmp.Or(v.QMID, "-"), cmp.Or(v.Summary, "not in this ledger"))
		if v.Problem != "" {
			table.Detailf("NOT USABLE: %s", v.Problem)
		}
	}
	if len(history.Versions) > 0 {
		out.Table(&table)
	} else {
		out.Printf("no saved configuration of %s was found; only Multiplatforms targets have one, see docs/guides/configbackup.md\n", history.Target)
	}
	for _, qmid := range history.OtherQMIDs {
		out.Printf("Not listed, because they may be of another %s: the versions with --qmid %s\n", history.Target, plaintext.Escape(qmid))
	}
}

func (a *app) configurationDiffCommand() *cobra.Command {
	var from, to versionFlag
	cmd := &cobra.Command{
		Use:   "diff TARGET",
		Short: "Show what changed between two versions, by object and attribute",
		Long: `Compare two saved versions; by default, show the last change. Values that may be
secret are not shown. For changes since the last backup, run "mqhk plan".

` + versionHelp,
		Example: "  mqhk configuration diff QM1\n  mqhk configuration diff QM1 --from 30d",
	}
	cmd.Flags().Var(&from, "from", "the earlier version (default the last one before --to that differs)")
	cmd.Flags().Var(&to, "to", "the later version (default the newest)")
	return a.withConfigurationHistory(cmd, func(ctx context.Context, history *service.ConfigurationHistory) error {
		diff, err := history.Diff(ctx, from.selector(history.Now), to.selector(history.Now))
		if err != nil {
			return err
		}
		return a.PrintText(diff, func(out *cliutil.Text) { writeConfigurationDiff(out, diff) })
	})
}

func writeConfigurationDiff(out *cliutil.Text, diff storeadmin.ConfigurationDiff) {
	out.Printf("From: %s\nTo:   %s\n", diff.From, diff.To)
	if diff.From.QMID != diff.To.QMID {
		out.Printf("The QMID changed from %q to %q.\n", diff.From.QMID, diff.To.QMID)
	}
	if len(diff.Changes) == 0 {
		out.Printf("\nno changes\n")
		if diff.From.Compare(diff.To) == 0 {
			out.Printf("Both are the same version. A date means the end of that day; for earlier versions, run: mqhk configuration list %s\n", diff.Target)
		}
		return
	}
	out.Printf("\n")
	for _, c := range diff.Changes {
		out.Printf("%-7s  %s\n", c.Verdict, plaintext.Escape(c.Object))
		if c.Authorities != "" {
			out.Printf("           %s\n", plaintext.Escape(c.Authorities))
		}
		for _, attribute := range c.Attributes {
			out.Printf("           %s\n", attribute)
		}
	}
	out.Printf("\n%s\n", humanize.Count(len(diff.Changes), "change"))
}

func (a *app) configurationShowCommand() *cobra.Command {
	var at versionFlag
	var object string
	cmd := &cobra.Command{
		Use:   "show TARGET",
		Short: "Print the MQSC that puts objects and their authority records back",
		Long: `Print the definitions and authority records of a version, as input for runmqsc.
mqhk never runs them. They can contain passwords. They remove no object or
authority that was added later.

--object takes a name, which selects objects of every type; TYPE(NAME), such as
'QLOCAL(PAY)'; a generic profile; or QMGR. Generic records that match an object
are printed as comments.

` + versionHelp,
		Example: "  mqhk configuration show QM1 --at 2d --object PAY | runmqsc QM1",
	}
	cmd.Flags().Var(&at, "at", "the version (default the newest)")
	cmd.Flags().StringVar(&object, "object", "", "print only the object `NAME` and its records")
	return a.withConfigurationHistory(cmd, func(ctx context.Context, history *service.ConfigurationHistory) error {
		if object == "" && cmd.Flags().Changed("object") { // an unset shell variable must not replace every object
			return cliutil.Usagef("--object is empty; name an object, or leave the flag out to print all")
		}
		script, err := history.Script(ctx, at.selector(history.Now), object)
		if err != nil {
			return err
		}
		if format, _ := a.ReportFormat(); format != report.Text {
			return a.PrintText(script, nil) // JSON, or an error
		}
		header := fmt.Sprintf("* %s (QMID %.48s), %s", script.Target, script.QMID, script.ConfigurationVersion)
		return a.PrintScript(plaintext.EscapeASCII(header) + "\n" + script.MQSC)
	})
}
