package cli

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func (a *app) historyDeletionsCommand() *cobra.Command {
	var filter ledger.Filter
	var period periodFlags
	cmd := &cobra.Command{
		Use:         "deletions",
		Annotations: map[string]string{annotationCSV: ""},
		Short:       "List everything that was deleted or pruned, by whom and why",
		Long: `List each segment and file that mqhk deleted on a target, and each copy that it
deleted from a store, oldest first. The text has ranges; --format json and csv have
an entry for each object.

The outcome is "unknown" if a run was killed or lost its connection while it
deleted the object, and no later run has found out. The exit status is 3 if the
records of the period were changed.

The list has only what this ledger recorded. Extents that the queue manager
removes itself (LogManagement=Automatic or Archive) are not in it.`,
		Example: `  mqhk history deletions --since 30d --target QM1
  mqhk history deletions --since 2026-01-01 --until 2026-03-31 --format csv`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.Format != "text" && a.Format != "json" && a.Format != "csv" {
				return cliutil.Usagef("invalid --format %q: use text, json or csv", a.Format)
			}
			if err := period.limit(&filter); err != nil {
				return err
			}
			list, err := a.Service().Deletions(cmd.Context(), filter)
			if err != nil {
				return err
			}
			if a.Format == "csv" {
				if !filter.Since.IsZero() && filter.Since.Before(list.RecordedSince) {
					a.Log.Warn("the ledger does not cover the whole period", "begins", formatTime(list.RecordedSince, time.UTC))
				}
				return writeDeletionsCSV(a.Stdout, list.Deletions)
			}
			location := a.Service().LedgerLocation()
			result := map[string]any{"schema": "mqhk.deletions/v1", "ledger": location, "recorded_since": list.RecordedSince, "deletions": list.Deletions}
			return a.PrintText(result, func(out *cliutil.Text) {
				writeDeletions(out, list.Deletions)
				out.Printf("The ledger in %s begins at %s.\n", plaintext.Escape(location), formatTime(list.RecordedSince, time.UTC))
			})
		},
	}
	cmd.Flags().StringVar(&filter.Target, "target", "", "list only deletions of `TARGET`")
	period.add(cmd)
	return cmd
}

func writeDeletions(out *cliutil.Text, deletions []*ledger.Deletion) {
	if len(deletions) == 0 {
		out.Printf("No matching deletions.\n")
		return
	}
	type taskRun struct{ run, target, policy, task string }
	for _, group := range repeat.Group(deletions, func(d *ledger.Deletion) taskRun { return taskRun{d.Run, d.Target, d.Policy, d.Task} }) {
		writeTaskDeletions(out, group)
	}
	var deleted, total int64
	var atLeast string
	for _, d := range deletions {
		if d.Outcome == sdk.Done {
			deleted++
			if d.Bytes != nil {
				total += *d.Bytes
			} else {
				atLeast = "at least "
			}
		}
	}
	out.Printf("%s deleted (%s%s)", humanize.Count(deleted, "object"), atLeast, humanize.Bytes(total))
	if unknown := int64(len(deletions)) - deleted; unknown > 0 {
		out.Printf(", and possibly %d more", unknown)
	}
	out.Printf(".\n")
}

// writeTaskDeletions writes what one task has deleted on one target in one run.
func writeTaskDeletions(out *cliutil.Text, deletions []*ledger.Deletion) {
	first := deletions[0]
	var heading cliutil.Table
	heading.Row(formatTime(first.Time, time.UTC), first.Target, first.Policy+"/"+first.Task, "by "+cmp.Or(first.User, "?")+"@"+first.Host, "run "+first.Run)
	out.Table(&heading)

	table := cliutil.Table{Indent: "  "}
	table.Row("OBJECTS", "COUNT", "SIZE", "OUTCOME", "COPY")
	for _, alike := range repeat.Group(deletions, func(d *ledger.Deletion) string { return d.Reason }) {
		for _, group := range deletionRanges(alike) {
			d := group[0]
			objects := d.Object
			if len(group) > 1 {
				objects += " .. " + group[len(group)-1].Object
			}
			if d.Store != "" {
				objects += " in store " + d.Store
			}
			table.Row(objects, len(group), formatDeletedSize(group), outcomeStatus(string(d.Outcome)), formatCopyOf(d))
		}
		table.Detailf("%s", alike[0].Reason)
	}
	out.Table(&table)
	out.Printf("\n")
}

// deletionRanges returns ranges without gaps, so that each names exactly what was deleted.
func deletionRanges(deletions []*ledger.Deletion) [][]*ledger.Deletion {
	// On z/OS, the deletes of the two copies of a log and of its BSDS alternate.
	series := repeat.Group(deletions, func(d *ledger.Deletion) string { return strings.TrimRight(d.Object, "0123456789") })
	return repeat.Split(slices.Concat(series...), func(previous, d *ledger.Deletion) bool {
		isAlike := d.Store == previous.Store && d.Outcome == previous.Outcome && formatCopyOf(d) == formatCopyOf(previous)
		return isAlike && repeat.Follows(previous.Object, d.Object)
	})
}

func formatDeletedSize(deletions []*ledger.Deletion) string {
	var total int64
	for _, d := range deletions {
		if d.Bytes == nil {
			return "?"
		}
		total += *d.Bytes
	}
	return humanize.Bytes(total)
}

func formatCopyOf(d *ledger.Deletion) string {
	text := cmp.Or(d.CopyStore, "-")
	if d.Kind == ledger.DeletedFile && d.CopyStore != "" {
		text += ": " + d.CopyName
	}
	if !d.CopyDeleted.IsZero() {
		text += " (deleted " + d.CopyDeleted.Format(time.DateOnly) + ")"
	}
	return text
}

func writeDeletionsCSV(w io.Writer, deletions []*ledger.Deletion) error {
	out := csv.NewWriter(w)
	_ = out.Write([]string{ // Error reports a failure
		"time", "target", "kind", "object", "store", "bytes", "outcome", "user", "host",
		"policy", "task", "reason", "copy_store", "copy_name", "copy_deleted", "run",
	})
	for _, d := range deletions {
		var bytes, copyDeleted string
		if d.Bytes != nil {
			bytes = strconv.FormatInt(*d.Bytes, 10)
		}
		if !d.CopyDeleted.IsZero() {
			copyDeleted = formatTime(d.CopyDeleted, time.UTC)
		}
		cells := []string{
			formatTime(d.Time, time.UTC), d.Target, d.Kind, d.Object, d.Store, bytes, string(d.Outcome), d.User, d.Host,
			d.Policy, d.Task, d.Reason, d.CopyStore, d.CopyName, copyDeleted, d.Run,
		}
		for i, cell := range cells {
			cells[i] = guardCell(cell)
		}
		_ = out.Write(cells)
	}
	out.Flush()
	if err := out.Error(); err != nil {
		return cliutil.Failed(fmt.Errorf("writing the result: %w", err))
	}
	return nil
}

// formulaSigns begin a formula. The last four are the full-width forms of the first.
const formulaSigns = "-=+@\uFF0D\uFF1D\uFF0B\uFF20"

var lineEscapes = strings.NewReplacer("\n", `\n`, "\t", `\t`)

// guardCell keeps a spreadsheet from evaluating text as a formula (OWASP, "CSV Injection").
// Any user of a target can choose the name of a diagnostic file.
func guardCell(text string) string {
	oneLine := plaintext.EscapeLines(lineEscapes.Replace(text)) // its only white space is the blank
	// In many locales, spreadsheets begin a new cell after a semicolon.
	parts := strings.Split(oneLine, ";")
	for i, part := range parts {
		first, _ := utf8.DecodeRuneInString(strings.TrimLeft(part, ` "`))
		if strings.ContainsRune(formulaSigns, first) {
			parts[i] = "'" + part
		}
	}
	return strings.Join(parts, ";")
}
