package cli

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/plaintext"
)

const (
	backupHelp = `Record that the data of a queue manager is backed up. mqhk keeps the log from the
position of the backup onwards, on the system or in a store, until you end the
note with "mqhk note end". If the policy sets recovery_window, only a backup that
you keep for longer than the recovery window needs a note.

The backup must be made while the queue manager is stopped, or as an atomic
snapshot of both data and log. A copy of the files of a running queue manager is
not a usable backup.

Add the note before you take the snapshot, or while the queue manager is still
stopped. Without --segment or --position, the note gets the older of the current
restart and media recovery points (on Multiplatforms and IBM i). These points only
move forward, so a note that you add later would keep too little log.

With LogManagement=Automatic, the queue manager removes extents itself, and
ignores notes. The extents then survive only if mqhk copies them to a store in
time. If no store will get them in time, the command records the note, but exits
with status 1.`

	savedHelp = `Record that your own backup saved a segment. IBM MQ does not show whether an
extent was saved, so with unsaved = "defer" or an external store, an extent is kept
until it has this note.`

	replayedHelp = `Record that a backup queue manager or another site has replayed the log up to and
including a segment. Later segments are kept until the next such note.

TEXT identifies the site: notes with the same text, or without text, belong to
one site. The newest note of each site applies, and the log is kept for the site
that is furthest behind. If you decommission a site, end its note with
"mqhk note end"; until then its log is kept.`

	pageSetHelp = `Record that the page sets of a running z/OS queue manager are backed up. mqhk
keeps the archive logs from the position of the backup onwards, until you end the
note with "mqhk note end". If the policy sets recovery_window, only a backup that
you keep for longer than the recovery window needs a note.

For a queue-sharing group, a note is added for every member, or only for --member.
Its position is the oldest of the RBAs that DISPLAY USAGE TYPE(DATASET) shows: the
restart RBA, the restart RBA including offline page sets, the page set recovery
RBA and the RBA of the oldest unit of work.

mqhk reads the RBAs from the group, or from --transcript. Add the note, or record
the transcript, before the page sets are copied. RBAs only move forward, so a
later note would keep too little log. To give the RBA yourself, use for example
--member QMA1 --position 0000002FC0007000.

A stopped member is skipped; its earlier notes still apply. A stand-alone queue
manager is noted in the same way, or manually with --position.`

	shippedHelp = `Record that a log segment was sent to another site.

For a queue-sharing group, record that a recovery set was sent: page set backups,
structure backups, the STRBACKUP rows and the archive logs written since. The set
starts at the positions of the newest page set backup note, and each member's
archive logs are kept from there onwards. Therefore add this note before you
record the next page set backup.`
)

func (a *app) noteCommand() *cobra.Command {
	cmd := cliutil.Group("note", "Record backups and other external events that affect log retention")
	cmd.Long = `Record in the ledger what your backups and other jobs did with a target's log,
together with the log position at that time. Call it from such a job; the help of
each kind of note says when.

The recovery window keeps the log of your regular backups. Report each good one
with "mqhk note backup-done", so that mqhk notices if they stop. You need another
note for a backup that you keep for longer than the recovery window, and for a
backup queue manager. To free the log of backups before the recovery window does,
use "mqhk note give-up". See docs/guides/backups.md.`
	cmd.AddCommand(
		a.noteKindCommand(ledger.DataBackup, "Record a backup of the queue manager's data and keep the log that it needs", backupHelp),
		a.noteKindCommand(ledger.PageSetBackup, "Record a page set backup (z/OS) and keep the log that it needs", pageSetHelp),
		a.noteKindCommand(ledger.Saved, "Record that a segment was saved outside mqhk", savedHelp),
		a.noteKindCommand(ledger.Shipped, "Record that a segment or a z/OS recovery set was sent to another site", shippedHelp),
		a.noteKindCommand(ledger.Replayed, "Record how far another site has replayed the log", replayedHelp),
		a.backupDoneCommand(), a.giveUpCommand(), a.listCommand("List active notes", a.noteList), a.noteEndCommand())
	return cmd
}

func (a *app) noteKindCommand(kind ledger.NoteKind, short, long string) *cobra.Command {
	var source service.Source
	request := platform.NoteRequest{Kind: string(kind)}
	cmd := &cobra.Command{
		Use:   string(kind) + " TARGET [TEXT]",
		Short: short,
		Long:  long,
		Args:  cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			request.QueueManager = args[0]
			request.Text = strings.Join(args[1:], " ")
			added, err := a.Service().AddNote(cmd.Context(), source, request)
			if err != nil {
				return err
			}
			var remarks []string
			isBackup := kind == ledger.DataBackup || kind == ledger.PageSetBackup
			if isBackup && request.Segment == "" && request.Position == "" && source.Transcript == "" {
				remarks = append(remarks, "This note protects a backup that you start now. It protects an earlier backup only if the queue manager has not run since that backup.")
			}
			if err := a.printNotes("noted", added, remarks...); err != nil {
				return err
			}
			if added.Unprotected != "" {
				return cliutil.Failed(fmt.Errorf("note %d is recorded, but cannot protect the log: %s", added.Notes[0].ID, added.Unprotected))
			}
			if added.Unreached != "" {
				return cliutil.Failed(fmt.Errorf("note %d is recorded, but may protect nothing: %s", added.Notes[0].ID, added.Unreached))
			}
			return nil
		},
	}
	addEstateFlag(cmd, &source)
	if kind == ledger.PageSetBackup || kind == ledger.Shipped { // for a queue-sharing group, these kinds add one note per member
		cmd.Flags().StringVar(&source.Transcript, "transcript", "", "read the RBAs from the transcript `FILE`")
		cmd.Flags().StringVar(&request.Member, "member", "", "add the note only for this `MEMBER` of a queue-sharing group")
		cmd.MarkFlagsMutuallyExclusive("transcript", "estate")
	}
	cmd.Flags().StringVar(&request.Segment, "segment", "", "the segment, as `NAME` or LIBRARY/NAME")
	cmd.Flags().StringVar(&request.Position, "position", "", "log `POSITION`, in the platform's format; on z/OS an RBA")
	return cmd
}

func (a *app) noteList(ctx context.Context, source service.Source, patterns []string) error {
	notes, err := a.Service().Notes(ctx, source, patterns)
	if err != nil {
		return err
	}
	if len(notes) == 0 {
		return a.PrintResult(notes, func() string { return "no notes\n" })
	}
	var table cliutil.Table
	table.Row("ID", "TARGET", "KIND", "POSITION", "TIME", "BY", "TEXT")
	for _, n := range notes {
		table.Row(n.ID, n.Target, n.Kind, notePosition(n), formatTime(n.At, time.UTC), n.By, cmp.Or(n.Text, "-"))
	}
	return a.PrintText(notes, func(out *cliutil.Text) { out.Table(&table) })
}

// printNotes confirms that notes were added or ended.
func (a *app) printNotes(verb string, receipt service.Receipt, remarks ...string) error {
	var lines []string
	for _, n := range receipt.Notes {
		lines = append(lines, plaintext.Escape(fmt.Sprintf("%s: %d  %s  %s%s (%s, %s)",
			verb, n.ID, n.Target, strings.TrimSpace(string(n.Kind)+" "+notePosition(n)), colonPrefixed(n.Text), n.By, formatTime(n.At, time.UTC))))
	}
	return a.printReceipt(receipt, append(lines, remarks...)...)
}

func notePosition(n ledger.Note) string {
	return strings.TrimSpace(segmentName(n.Library, n.Segment) + " " + n.Position)
}

// colonPrefixed returns ": " + text, or "" if text is empty.
func colonPrefixed(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

func (a *app) noteEndCommand() *cobra.Command {
	var source service.Source
	var older bool
	cmd := &cobra.Command{
		Use:   "end TARGET ID [TEXT]",
		Short: "End a note, for example when its backup has expired",
		Long: `End a note, so that it no longer affects retention. For example, once a data
backup has been discarded, its log can be deleted from the next run onwards.
"mqhk note list" shows the target and ID of each note. To end a give-up takes it
back, which is possible until an apply has acted on it.

To end a backup-done note returns the target to its recovery window alone, until
your job reports the next backup.

With --older, all older notes of the same kind end too: earlier backups, or all
replay notes of a decommissioned backup queue manager.

If a queue manager has a target for each instance, one note can have an ID for each
of them. Name any of these IDs. The note ends on all targets with the same log, and
each ID is printed. A clone keeps its own note.`,
		Example: `  mqhk note end QM1 17 'tape overwritten'
  mqhk note end QM1 17 --older`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[1], 10, 64)
			if err != nil {
				return cliutil.Usagef("invalid note ID %q; see mqhk note list", args[1])
			}
			ended, err := a.Service().EndNote(cmd.Context(), source, args[0], id, older, strings.Join(args[2:], " "))
			if err != nil {
				return err
			}
			return a.printNotes("ended", ended)
		},
	}
	addEstateFlag(cmd, &source)
	cmd.Flags().BoolVar(&older, "older", false, "also end all older notes of the same kind")
	return cmd
}
