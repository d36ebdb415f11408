package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func (a *app) archiveCommand() *cobra.Command {
	cmd := cliutil.Group("archive", "List, verify, restore, prune and adopt the copies in the stores")
	cmd.AddCommand(a.archiveListCommand(), a.archiveVerifyCommand(), a.archiveRestoreCommand(), a.archivePruneCommand(), a.archiveAdoptCommand())
	return cmd
}

func addCopyFilterFlags(cmd *cobra.Command, filter *service.CopyFilter) {
	addEstateFlag(cmd, &filter.Source)
	cmd.Flags().StringVar(&filter.Store, "store", "", "use only the store `NAME`")
}

func (a *app) archiveListCommand() *cobra.Command {
	var filter service.CopyFilter
	var verbose bool
	cmd := &cobra.Command{
		Use:   "list [TARGET]",
		Short: "List the copies in the stores, oldest first",
		Long: `List the copies in the stores. Copies of consecutive segments share a row, whose
range FIRST..LAST has no gaps. CREATED is the time of the newest copy, in UTC.

With TARGET, only the stores that the target uses are read. To search a former
store too, name it with --store, or leave out TARGET.

With --verbose, each copy has a row. For journal receivers it also shows the
attach and detach times (OPENED, CLOSED) as the IBM i system reported them, in its
local time.

Documents, such as configuration backups, follow in a second table. Those of tasks
without a store are in the store ".state". With --verbose, each version has a row,
followed by its files.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter.Targets = args
			list, err := a.Service().ListCopies(cmd.Context(), filter)
			if err != nil {
				return err
			}
			return a.printCopies(list, verbose)
		},
	}
	addPerSegmentFlag(cmd, &verbose)
	addCopyFilterFlags(cmd, &filter)
	return cmd
}

func (a *app) archiveVerifyCommand() *cobra.Command {
	var filter service.CopyFilter
	var verbose bool
	cmd := &cobra.Command{
		Use:   "verify [TARGET]",
		Short: "Verify the content of every copy against its manifest",
		Long: `Read every copy and document and compare it with its manifest, regardless of earlier
results. A copy that does not match is marked as damaged. It no longer counts as
a copy until it passes a later verification or the segment is saved again.

The exit status is 3 if a copy is damaged or not trusted, a store is missing, or no
store has a copy that a recovery needs according to the last run. "mqhk status"
then reports a failure until a later verification succeeds.

A store's directory is created with its first copy. If the ledger records no copy
in a store, a missing directory is only a warning, unless --store names the store.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter.Targets = args
			list, err := cliutil.WithProgress(a.App, func(s *service.Service) (storeadmin.CopyList, error) { return s.VerifyCopies(cmd.Context(), filter) })
			if err != nil {
				return err
			}
			return a.printCopies(list, verbose)
		},
	}
	addPerSegmentFlag(cmd, &verbose)
	addCopyFilterFlags(cmd, &filter)
	return cmd
}

// printCopies prints a list, and returns the error that sets the exit code.
func (a *app) printCopies(list storeadmin.CopyList, verbose bool) error {
	err := a.PrintText(list, func(out *cliutil.Text) {
		writeCopies(out, list, verbose)
		writeDocuments(out, list, verbose)
	})
	switch {
	case err != nil:
		return err
	case list.Incomplete:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	case list.Damaged:
		return cliutil.Exit(cliutil.ExitCritical, nil)
	}
	return nil
}

// writeCopies writes a table of copies and a total. Problems come first, so that they are
// not overlooked in a long list.
func writeCopies(out *cliutil.Text, result storeadmin.CopyList, verbose bool) {
	if len(result.Copies)+len(result.Documents)+len(result.Problems) == 0 {
		out.Printf("no copies found\n")
		return
	}
	for _, group := range groupUnless(verbose, result.Problems, func(problem string) store.Cause { return result.Causes[problem] }) {
		out.Statusf(cliutil.Bad("PROBLEM"), ": %s\n", plaintext.Escape(group[0]))
		if len(group) > 1 {
			out.Printf("  and %d more like it (--verbose lists them); the last: %s\n", len(group)-1, plaintext.Escape(group[len(group)-1]))
		}
	}
	if len(result.Copies) == 0 {
		return
	}
	ranges := copyRanges(result.Copies, verbose)
	var totalBytes int64
	verified := 0
	for _, copies := range ranges {
		totalBytes += sizeOf(copies)
		if c := copies[0]; c.Problem == "" && !c.Offline {
			verified += len(copies)
		} else if c.Problem != "" {
			out.Statusf(cliutil.Bad("NOT VERIFIED"), ": %s of %s in store %s: %s\n", plaintext.Escape(repeat.Range(copies, copyName)),
				plaintext.Escape(c.QueueManager), plaintext.Escape(c.Store), plaintext.Escape(groupMessage(copies, func(c storeadmin.Copy) string { return c.Problem })))
		}
	}
	out.Table(copyTable(ranges, verbose))
	out.Printf("%s, %s, %d of them verified\n", humanize.Count(len(result.Copies), "copy"), humanize.Bytes(totalBytes), verified)
}

func copyName(c storeadmin.Copy) string { return segmentName(c.Library, c.Segment) }

func sizeOf(copies []storeadmin.Copy) (bytes int64) {
	for _, c := range copies {
		bytes += c.Bytes
	}
	return bytes
}

// copyRanges returns the copies as ranges of consecutive segments of one log in one store,
// with the same state. If verbose is set, each range has one copy.
func copyRanges(copies []storeadmin.Copy, verbose bool) [][]storeadmin.Copy {
	if verbose {
		return slices.Collect(slices.Chunk(copies, 1))
	}
	return storeadmin.SplitRanges(copies)
}

// copyTable returns a table with one row per range. Only journal receivers have the times
// OPENED and CLOSED, because the files of extents are created before they are used.
func copyTable(ranges [][]storeadmin.Copy, verbose bool) *cliutil.Table {
	hasTimes := slices.ContainsFunc(ranges, func(copies []storeadmin.Copy) bool { return copies[0].Opened != "" })
	var table cliutil.Table
	row := func(store, queueManager, segment, count, opened, closed, created, size, state any) {
		switch {
		case !verbose:
			table.Row(store, queueManager, segment, count, created, size, state)
		case hasTimes:
			table.Row(store, queueManager, segment, opened, closed, created, size, state)
		default:
			table.Row(store, queueManager, segment, created, size, state)
		}
	}
	row("STORE", "QUEUE MANAGER", "SEGMENT", "COPIES", "OPENED (TARGET TIME)", "CLOSED (TARGET TIME)", "CREATED (UTC)", "SIZE", "STATE")
	for _, copies := range ranges {
		c := copies[0]
		created := ""
		for _, c := range copies {
			created = max(created, formatTime(c.Created, time.UTC))
		}
		row(c.Store, c.QueueManager, repeat.Range(copies, copyName), len(copies), cmp.Or(c.Opened, "-"), cmp.Or(c.Closed, "-"), created, humanize.Bytes(sizeOf(copies)), copyState(c))
	}
	return &table
}

func copyState(c storeadmin.Copy) cliutil.Status {
	switch {
	case c.Problem != "":
		return cliutil.Bad("NOT VERIFIED")
	case c.Offline:
		return cliutil.Warning("offline")
	case c.Unauthenticated:
		return cliutil.Warning("verified; not adopted")
	case !c.DeleteAfter.IsZero():
		return cliutil.Warning("marked; " + deletableFrom(c.DeleteAfter))
	}
	return cliutil.Good("verified")
}

// writeDocuments writes a row for each range of consecutive versions with the same state or,
// if verbose is set, for each version. The line of a file names its version, for grep.
func writeDocuments(out *cliutil.Text, list storeadmin.CopyList, verbose bool) {
	if len(list.Documents) == 0 {
		return
	}
	if len(list.Copies) > 0 {
		out.Printf("\n")
	}
	var table cliutil.Table
	table.Row("STORE", "TARGET", "QMID", "DOCUMENT", "VERSIONS", "CREATED (UTC)", "SIZE", "STATE")
	for _, versions := range repeat.Split(list.Documents, func(previous, c storeadmin.Copy) bool {
		return !verbose && c.Store == previous.Store && c.Document.DocumentID == previous.Document.DocumentID &&
			c.Document.Version == previous.Document.Version+1 && c.Problem == previous.Problem && c.Offline == previous.Offline &&
			c.Unauthenticated == previous.Unauthenticated && c.DeleteAfter.Equal(previous.DeleteAfter)
	}) {
		c := versions[len(versions)-1]
		numbers := repeat.Range(versions, func(c storeadmin.Copy) string { return strconv.Itoa(c.Document.Version) })
		table.Row(c.Store, c.Document.Target, cmp.Or(c.Document.QMID, "-"), c.Document.Name, numbers,
			formatTime(c.Created, time.UTC), humanize.Bytes(sizeOf(versions)), copyState(c))
		if c.Problem != "" {
			table.Detailf("%s", plaintext.Escape(c.Problem))
		}
		if verbose {
			for _, name := range c.Document.Files {
				table.Detailf("%s", plaintext.Escape(fmt.Sprintf("%s %s: %s", c.Document.Target, c.Document, name)))
			}
		}
	}
	out.Table(&table)
}

func (a *app) archivePruneCommand() *cobra.Command {
	var filter service.CopyFilter
	var apply, verbose bool
	cmd := &cobra.Command{
		Use:   "prune TARGET",
		Short: "Show copies that are no longer needed; mark and later delete them with --apply",
		Long: `Query the target and find the copies in the stores that no recovery needs. A
copy is not needed if it is older than all of the following:

  - the restart and media recovery points
  - the log of the recovery window
  - every data backup with an active note
  - the log that a backup queue manager has not yet replayed
  - every hold

The age of a copy does not matter. If mqhk does not know one of these positions,
it marks and deletes no copy.

Deleting a copy takes two prunes. The first prune only marks the copy. A later
prune deletes the copy, if the store's grace_period (default 14 days) has passed
and the copy is still not needed. For example, a copy that is marked on 1 March is
deleted on 15 March at the earliest.

A marked copy can still be restored. If an apply, a prune or a restore on any host
finds that the copy is needed, it removes the mark. Copies of another queue
manager with the same name are left alone.

For a queue manager that was deleted, run "mqhk target retire" first.

Without --apply this is a dry run. Copies are deleted from stores of kind
directory and s3; any other archive must expire its own copies.`,
		Example: `  mqhk archive prune QM1
  mqhk archive prune QM1 --store vault --apply`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			decisions, pruneErr := a.Service().Prune(cmd.Context(), filter.Source, args[0], filter.Store, apply)
			if len(decisions) == 0 && pruneErr != nil {
				return pruneErr
			}
			if err := a.PrintText(decisions, func(out *cliutil.Text) { writePruneDecisions(out, decisions, apply, verbose) }); err != nil {
				return err
			}
			return pruneErr
		},
	}
	addPerSegmentFlag(cmd, &verbose)
	addCopyFilterFlags(cmd, &filter)
	cmd.Flags().BoolVar(&apply, "apply", false, "mark and delete copies (default is a dry run)")
	return cmd
}

func deletableFrom(t time.Time) string {
	return "can be deleted from " + t.UTC().Format("2006-01-02 15:04 UTC")
}

// pruneLabel names the step for a copy, in the past tense if it was carried out.
func pruneLabel(row prune.Decision, applied bool) cliutil.Status {
	past := map[prune.Step]string{prune.Mark: "marked", prune.Delete: "deleted", prune.Unmark: "unmarked"}[row.Step]
	switch {
	case past == "":
		return cliutil.Neutral(string(row.Step))
	case row.Done:
		return cliutil.Good(past)
	case applied:
		return cliutil.Bad("not " + past)
	}
	return cliutil.Warning("would " + string(row.Step))
}

// writePruneDecisions writes one line for each range of copies with the same step and
// reason or, if verbose is set, for each copy.
func writePruneDecisions(out *cliutil.Text, rows []prune.Decision, applied, verbose bool) {
	if !applied {
		out.Printf("dry run: nothing was changed\n")
	}
	var freedBytes int64
	var marked, deleted int
	versioning := make(map[string]store.Versioning) // by store
	for _, row := range rows {
		switch happens := row.Done || !applied; {
		case row.Step == prune.Delete && happens:
			deleted++
			if row.Versioning == store.Unversioned {
				freedBytes += row.Copy.Bytes
			} else {
				versioning[row.Copy.Store] = row.Versioning
			}
		case row.Step == prune.Mark && happens, row.Step == prune.Wait, row.Step == prune.Delete:
			marked++
		}
	}
	var table cliutil.Table
	for _, group := range repeat.Split(rows, func(previous, row prune.Decision) bool {
		sameReason := row.Cause == previous.Cause && (row.Cause != store.Cause{} || row.Reason == previous.Reason)
		return !verbose && row.Step == previous.Step && row.Done == previous.Done && row.Copy.Store == previous.Copy.Store &&
			row.Document == previous.Document && row.DeleteAfter.Equal(previous.DeleteAfter) && sameReason
	}) {
		label := repeat.Range(group, prune.Decision.Name)
		if len(group) > 1 {
			label = fmt.Sprintf("%d copies, %s,", len(group), label)
		}
		why := groupMessage(group, func(row prune.Decision) string { return row.Reason })
		if row := group[0]; row.Step != prune.Delete && !row.DeleteAfter.IsZero() {
			why += "; " + deletableFrom(row.DeleteAfter)
		}
		table.Row(pruneLabel(group[0], applied), fmt.Sprintf("%s in store %s: %s", label, group[0].Copy.Store, why))
	}
	out.Table(&table)
	format := "%s kept, %d marked, %d deleted (%s)\n"
	if !applied {
		format = "%s would be kept, %d marked and %d deleted (%s)\n"
	}
	size := humanize.Bytes(freedBytes)
	if len(versioning) > 0 {
		size += " known to be freed"
	}
	out.Printf(format, humanize.Count(len(rows)-marked-deleted, "copy"), marked, deleted, size)
	for _, name := range slices.Sorted(maps.Keys(versioning)) {
		out.Printf("store %s: %s; see docs/guides/stores.md#protect-against-ransomware\n", name, versioning[name].Effect())
	}
}

func (a *app) archiveRestoreCommand() *cobra.Command {
	var request service.RestoreRequest
	var verbose bool
	cmd := &cobra.Command{
		Use:   "restore TARGET [SEGMENT]...",
		Short: "Restore segments and place a hold on them, or write segments or a document to a directory",
		Long: `Restore segments (receivers or extents) to the system that they were saved
from. Select them in one of three ways:

  SEGMENT...      by NAME, LIBRARY/NAME or a range FIRST..LAST
  --needed        all missing segments that any recovery needs
  --for RECOVERY  the missing segments that a restart or a media recovery needs

A restore also works if the queue manager does not start. mqhk then works out the
needed segments from earlier runs.

mqhk restores nothing if the queue manager is running on a different host than the
host that the connection reaches, or if its state on that other host is unknown.

Segments are restored newest first, and each copy is verified as it is read.
Identical segments that are already on the system are skipped.

mqhk places a hold on the restored segments, so that the next apply does not
delete them again. The hold ends at the time in --until, or when an apply finds
that the queue manager has started again. If the ledger is damaged or its disk is
full, the restore still works, but it is not recorded and places no hold.

If the selected segments do not all fit on the disk, nothing is restored. There is
one exception. If the log of the recovery window does not fit, --needed restores
the newest part of that log, and leaves room for a restart and for the queue
files. The command then says which backups can be rolled forward, and exits with
status 3.

If part of the log of the recovery window is lost, --needed restores the log after
the gap. Again, the command says which backups can be rolled forward, and exits
with status 3.

The command warns if the restore leaves little room for new log. If an apply or a
prune is running on the target, the restore stops it after its current action.

mqhk never restores automatically, so this command needs no --apply. Use
--dry-run to print the commands without changing anything: for the first segment
of each range or, with --verbose, for every segment.

With --to, the segments are written to a directory on this machine instead, for a
drill on a spare host; see docs/guides/drill.md. On IBM i, each receiver becomes a
save file, NAME.savf. Nothing changes on the target, no hold is placed, a running
apply goes on, and no file is overwritten. If you name the segments, the target is
not contacted, and need not be in the configuration.

With --document and --to, the files of a document, such as a configuration backup,
are written to a directory on this machine instead. That needs neither the target
nor the ledger. No file is overwritten, and nothing is sent to the queue manager.`,
		Example: `  mqhk archive restore ORDERS --needed --dry-run
  mqhk archive restore ORDERS AMQA000003..AMQA000007
  mqhk archive restore QM1 --for restart
  mqhk archive restore QM1 --needed --to drill
  mqhk archive restore QM1 --document configuration --to backup`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("to") && request.To == "" { // as from an unset variable; it must not restore on the target
				return service.InvalidErrorf("--to needs the name of a directory")
			}
			return a.archiveRestore(cmd.Context(), request, args[0], args[1:], verbose)
		},
	}
	addPerSegmentFlag(cmd, &verbose)
	addEstateFlag(cmd, &request.Source)
	cmd.Flags().StringVar(&request.Store, "store", "", "restore only from the store `NAME`")
	cmd.Flags().BoolVar(&request.Needed, "needed", false, "restore all missing segments that a restart, a media recovery or a backup needs")
	cmd.Flags().StringVar(&request.For, "for", "", "restore the missing segments that this `RECOVERY` needs: restart or media")
	cmd.Flags().StringVar(&request.Until, "until", "", "hold the restored segments at most until `TIME`, such as 7d or 2026-06-04T12:00:00+02:00 (default 7d; 12h with --for media while the queue manager runs)")
	cmd.Flags().StringVar(&request.Document, "document", "", "restore the files of the document `NAME[@VERSION]` (default version: the newest)")
	cmd.Flags().StringVar(&request.To, "to", "", "write the segments, or the files of the document, to the local directory `DIR`")
	cmd.Flags().BoolVar(&request.Unauthenticated, "unauthenticated", false,
		"also use copies that neither a key nor the ledger confirms, as when only the recovery key is left")
	cmd.Flags().BoolVar(&request.DryRun, "dry-run", false, "print the commands without changing anything")
	return cmd
}

func (a *app) archiveRestore(ctx context.Context, request service.RestoreRequest, target string, segments []string, verbose bool) error {
	request.Target = target
	request.Segments = segments
	if request.Document != "" {
		return a.restoreDocument(ctx, request)
	}
	list, restoreErr := cliutil.WithProgress(a.App, func(s *service.Service) ([]restore.Result, error) { return s.Restore(ctx, request) })
	if len(list) == 0 && restoreErr == nil && request.To != "" {
		return a.PrintResult([]restoreRow{}, func() string { return "nothing to write: no segment that a recovery needs is only in a store\n" })
	}
	if len(list) == 0 && restoreErr == nil {
		text := "nothing to restore: no segment needed for recovery is known to be missing\n"
		if request.For == "restart" {
			text = "nothing to restore: no segment needed for a restart is known to be missing\n" +
				"A restart with a damaged object also needs those for media recovery; restore them with --for media.\n"
		}
		text += "If the queue manager has ended, mqhk cannot detect that the newest segments of its log are missing or damaged.\n"
		return a.PrintResult([]restoreRow{}, func() string { return text })
	}
	if err := a.printRestoreResults(list, request.To, verbose); err != nil {
		return err
	}
	if restoreErr != nil {
		return restoreErr
	}
	return restoreExitError(list)
}

func (a *app) restoreDocument(ctx context.Context, request service.RestoreRequest) error {
	c, err := a.Service().RestoreDocument(ctx, request)
	if err != nil {
		return err
	}
	outcome := sdk.Done
	if request.DryRun {
		outcome = sdk.Planned
	}
	var table cliutil.Table
	table.Row(outcomeStatus(string(outcome)), fmt.Sprintf("%s of %s, saved %s: %s from store %s to %s", c.Document, c.Document.Target,
		formatTime(c.Created, time.UTC), humanize.Count(len(c.Document.Files), "file"), c.Store, request.To))
	return a.PrintText(c, func(out *cliutil.Text) { out.Table(&table) })
}

// restoreRow is the result of restoring one segment, as it is printed in text and JSON.
type restoreRow struct {
	Segment  string `json:"segment"`
	Last     string `json:"last,omitempty"` // if Segment is the first of several consecutive extents that have no copy, the last of them
	Store    string `json:"store,omitempty"`
	Opened   string `json:"opened,omitempty"` // time at which the segment was opened
	SHA256   string `json:"sha256,omitempty"` // checksum of the copy
	Path     string `json:"path,omitempty"`   // file that is written
	Outcome  string `json:"outcome"`
	Evidence string `json:"evidence,omitempty"` // explanation of the outcome
	// IBM i commands that restore the segment
	Statements []string `json:"statements"`
	// for log of the recovery window that is left out: the time after which a backup must have been started, if known
	UsableSince time.Time `json:"usable_since,omitzero"`

	displayName string // name of the segment or range in text output
	cause       string // equal for rows that can share a line
}

// printRestoreResults prints the results of a restore. dir is the value of --to.
func (a *app) printRestoreResults(list []restore.Result, dir string, verbose bool) error {
	rows := make([]restoreRow, len(list))
	for i, result := range list {
		rows[i] = restoreRow{
			Segment: result.Segment.String(), Last: result.Last.Name, Store: result.Copy.Store, Opened: result.Copy.Opened, SHA256: result.Copy.SHA256, Path: result.Path,
			Outcome: string(result.State), Evidence: result.Evidence, Statements: append([]string{}, result.Statements...), displayName: result.Name(),
			cause: cmp.Or(result.Cause, result.Evidence), UsableSince: result.UsableSince,
		}
	}
	if len(rows) == 0 {
		return nil
	}
	return a.PrintText(rows, func(out *cliutil.Text) {
		writeRestoreRows(out, rows, verbose)
		if written := countDone(list); dir != "" && written > 0 {
			out.Printf("\nWrote %s to %s. The target is unchanged, and no hold was placed.\n", humanize.Count(written, "file"), dir)
		}
		writeWindowLimit(out, list)
	})
}

func countDone(list []restore.Result) (count int) {
	for _, result := range list {
		if result.State == sdk.Done {
			count++
		}
	}
	return count
}

// writeWindowLimit says which backups are usable, if log of the recovery window was left out.
func writeWindowLimit(out *cliutil.Text, list []restore.Result) {
	var limit restore.Result
	hasFailure := false
	for _, result := range list {
		hasFailure = hasFailure || result.State == sdk.Failed
		if result.LimitsWindow {
			limit = result // the last is about the newest log
		}
	}
	if !limit.LimitsWindow {
		return
	}
	out.Printf("\nINCOMPLETE: the oldest log of the recovery window is left out.\n")
	switch {
	case hasFailure:
		out.Printf("Correct the failure above and restore again, to see which backups can be rolled forward.\n")
	case limit.UsableSince.IsZero():
		out.Printf("mqhk cannot say which backups can be rolled forward without it, so try your newest.\n%s\n", limit.Remedy)
	default:
		out.Printf("Backups started after %s can be rolled forward without it.\n%s\n", limit.UsableSince.Format("2006-01-02 15:04 MST"), limit.Remedy)
	}
}

// writeRestoreRows writes one line for each range of consecutive segments with the same
// outcome or, if verbose is set, for each segment. rows are in the order of the restore,
// newest first. In a dry run, the outcome is "planned" and the steps for the first segment
// follow. On IBM i these steps go through a save file, which is IBM i's archive file format.
func writeRestoreRows(out *cliutil.Text, rows []restoreRow, verbose bool) {
	var table cliutil.Table
	for _, group := range repeat.Split(rows, func(previous, r restoreRow) bool {
		return !verbose && repeat.Follows(r.displayName, previous.displayName) &&
			r.Outcome == previous.Outcome && r.Store == previous.Store && (r.Outcome == string(sdk.Done) || r.cause == previous.cause)
	}) {
		r := group[0]
		text := r.displayName
		evidence := groupMessage(group, func(r restoreRow) string { return r.Evidence })
		if len(group) > 1 {
			text = fmt.Sprintf("%s..%s (%d segments)", group[len(group)-1].displayName, r.displayName, len(group))
			if r.Outcome == string(sdk.Done) {
				evidence = "from store " + r.Store
			}
		}
		table.Row(outcomeStatus(r.Outcome), text+colonPrefixed(evidence))
		if r.Outcome != string(sdk.Planned) {
			continue
		}
		if r.Path != "" {
			table.Detailf("from store %s, SHA-256 %s", r.Store, r.SHA256)
			table.Detailf("to %s", r.Path)
		}
		for i, statement := range r.Statements {
			table.Detailf("%s", statement)
			if i == 0 { // the first command creates the save file
				table.Detailf("  (the copy from store %s is written to the save file)", r.Store)
			}
		}
		if len(group) > 1 && (r.Path != "" || len(r.Statements) > 0) {
			table.Detailf("and likewise for %s (--verbose shows all steps)", humanize.Count(len(group)-1, "older segment"))
		}
	}
	out.Table(&table)
}

// restoreExitError returns the error that sets the exit code of a restore: ExitCritical
// if it is incomplete, ExitFailed if there were only failures, and otherwise nil.
func restoreExitError(list []restore.Result) error {
	var done, failed, isIncomplete bool
	for _, result := range list {
		done = done || result.State == sdk.Done
		failed = failed || result.State == sdk.Failed
		isIncomplete = isIncomplete || result.LimitsWindow
	}
	switch {
	case failed && done, isIncomplete && !failed:
		return cliutil.Exit(cliutil.ExitCritical, nil)
	case failed:
		return cliutil.Exit(cliutil.ExitFailed, nil)
	}
	return nil
}
