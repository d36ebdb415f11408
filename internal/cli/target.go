package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

func (a *app) targetCommand() *cobra.Command {
	cmd := cliutil.Group("target", "The queue managers that mqhk knows")
	cmd.AddCommand(a.targetListCommand(), a.targetCheckCommand(), a.targetRecordCommand())
	return cmd
}

func (a *app) targetListCommand() *cobra.Command {
	var s service.Selection
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List targets as patterns name them",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			targets, err := a.Service().Targets(cmd.Context(), s.Source, s.Targets)
			if err != nil {
				return err
			}
			list := make([]string, len(targets))
			for i, t := range targets {
				list[i] = t.String()
			}
			return a.PrintResult(list, func() string { return strings.Join(list, "\n") + "\n" })
		},
	}
	cmd.Flags().StringArrayVar(&s.Targets, "target", nil, "`PATTERN` platform/name or name; may be given several times (default all)")
	addSourceFlags(cmd, &s.Source, "list the targets recorded in `FILE`")
	return cmd
}

// recording is what the flags of target record ask for.
type recording struct {
	service.Selection
	output    string
	anonymise bool
}

func (a *app) targetRecordCommand() *cobra.Command {
	var r recording
	cmd := &cobra.Command{
		Use:   "record",
		Short: "Write all that is needed to make the same plan as a transcript",
		Long: `Record asks a target everything that a plan under the bundled policies asks,
and writes questions and answers as a transcript: a text to read, to mail and
to plan on. With --anonymise names of hosts, users, queue managers, libraries
and queues become pseudonyms; the plan on it is the same plan, renamed.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.record(cmd.Context(), r) },
	}
	a.addSelectionFlags(cmd, &r.Selection)
	cmd.Flags().StringVarP(&r.output, "output", "o", "", "write to `FILE`, which must not exist yet (default standard output)")
	cmd.Flags().BoolVar(&r.anonymise, "anonymise", false, "replace names by pseudonyms")
	return cmd
}

func (a *app) record(ctx context.Context, r recording) error {
	recorded, err := a.Service().RecordTranscript(ctx, r.Selection, r.anonymise)
	if err != nil {
		return err
	}
	return a.writeTranscript(recorded, r.output)
}

// writeTranscript writes to a new file, or to standard output. What an
// administrator recorded before is never written over.
func (a *app) writeTranscript(t io.WriterTo, name string) error {
	if name == "" {
		return failedWriting(t.WriteTo(a.Stdout))
	}
	file, err := os.OpenFile(filepath.Clean(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return cliutil.Failed(fmt.Errorf("writing the transcript: %w", err))
	}
	if err := writeAndClose(t, file); err != nil {
		_ = os.Remove(name) // half a transcript is none
		return err
	}
	return nil
}

func writeAndClose(t io.WriterTo, file *os.File) error {
	err := failedWriting(t.WriteTo(file))
	if closed := file.Close(); err == nil && closed != nil {
		err = failedWriting(0, closed)
	}
	return err
}

func failedWriting(_ int64, err error) error {
	if err == nil {
		return nil
	}
	return cliutil.Failed(fmt.Errorf("writing the transcript: %w", err))
}

// checking is what the flags of target check ask for.
type checking struct {
	service.CheckRequest
	strict bool
}

func (a *app) targetCheckCommand() *cobra.Command {
	var c checking
	cmd := &cobra.Command{
		Use:   "check [PATTERN]...",
		Short: "Test every authority and fact that is needed, without changing anything",
		Long: `Check asks each target for what the tasks of the configuration need there: the
facts of a plan, and the authorities for what they do. It asks displays alone,
and prints the commands that give what is missing, for somebody who may give
it. A target for which there is no task is checked for everything.

What is wanted is not needed to work: without it each plan says what it could
not check. Exit status 0: all that is needed is there, or nobody could tell;
1: something is missing, or a target answered nothing at all. With --strict what
is wanted, and what nobody could tell, counts as needed.`,
		Example: `  mqhk target check
  mqhk target check --estate estate --user MQHK ORDERS`,
		RunE: func(cmd *cobra.Command, args []string) error { return a.check(cmd.Context(), c, args) },
	}
	addSourceFlags(cmd, &c.Source, "look at the answers recorded in `FILE`")
	cmd.Flags().StringVar(&c.User, "user", "", "ask as the user `PROFILE` (with --estate; in a configuration the connection says it)")
	cmd.Flags().BoolVar(&c.strict, "strict", false, "count what is only wanted, and what nobody could tell")
	return cmd
}

func (a *app) check(ctx context.Context, c checking, patterns []string) error {
	c.Targets = patterns
	result, err := a.Service().CheckTargets(ctx, c.CheckRequest)
	if err != nil {
		return err
	}
	if err := a.PrintResult(result, func() string { return checkText(result) }); err != nil {
		return err
	}
	if result.Failed(c.strict) {
		return cliutil.Exit(cliutil.ExitFailed, nil)
	}
	return nil
}

// checkText gives what was found for people: each row with its verdict, then
// the commands that give what is missing.
func checkText(r service.CheckReport) string {
	var b strings.Builder
	for _, t := range r.Targets {
		if t.Unresponsive {
			fmt.Fprintf(&b, "%s ANSWERED NOTHING: what follows says nothing of it.\n", report.Printable(t.Name))
		}
	}
	for _, t := range r.Targets {
		section(&b, t.Name, t.Checks)
		ask(&b, "To give it what is missing, submit:", t.Checks)
	}
	section(&b, "this machine", r.Host)
	ask(&b, "To give mqhk what is missing:", r.Host)
	return b.String()
}

func section(b *strings.Builder, title string, rows []platform.CheckResult) {
	there := 0
	for _, row := range rows {
		if row.Verdict == platform.Yes {
			there++
		}
	}
	fmt.Fprintf(b, "%s: %d of %d there\n", report.Printable(title), there, len(rows))
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		degree := "needed"
		if row.Optional {
			degree = "wanted"
		}
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\n", row.Verdict, degree, uses(row.Uses), report.Printable(row.Description))
		if row.Detail != "" && row.Verdict != platform.Yes {
			fmt.Fprintf(w, "  \t\t\t  %s\n", report.Printable(row.Detail))
		}
	}
	_ = w.Flush() // into memory
	b.WriteString("\n")
}

func uses(list []platform.Use) string {
	words := make([]string, len(list))
	for i, u := range list {
		words[i] = string(u)
	}
	return strings.Join(words, " ")
}

// ask lists the commands that rows ask for, each once.
func ask(b *strings.Builder, title string, rows []platform.CheckResult) {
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
	b.WriteString(title + "\n")
	for _, text := range commands {
		b.WriteString("  " + report.Printable(text) + "\n")
	}
	b.WriteString("\n")
}
