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
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/repeat"
)

// This file implements "mqhk note". A note is an operator's record of an event that mqhk
// cannot observe, such as a backup. Until the note is ended, mqhk keeps the log that it
// needs.
//
// The z/OS help texts use two IBM terms: a page set is a file that holds queues, and an
// RBA (relative byte address) is a position in the log.

// noteKindHelp holds the help text of the subcommand that adds one kind of note.
type noteKindHelp struct {
	kind        ledger.NoteKind
	short, long string
}

func noteKindHelps() []noteKindHelp {
	return []noteKindHelp{
		{ledger.DataBackup, "Record a backup of the queue manager's data and keep the log that it needs", backupHelp},
		{ledger.PageSetBackup, "Record a page set backup (z/OS) and keep the log that it needs", pageSetHelp},
		{ledger.Saved, "Record that a segment was saved outside mqhk", savedHelp},
		{ledger.Shipped, "Record that a segment or a z/OS recovery set was sent to another site", shippedHelp},
		{ledger.Replayed, "Record how far another site has replayed the log", replayedHelp},
	}
}

const (
	backupHelp = `Record that the data of a queue manager was backed up. The log is kept from the
position of the backup onwards, on the system or in a store, until you end the
note with "mqhk note end".

The backup must be made while the queue manager is stopped, or as an atomic
snapshot of both data and log. A copy of the files of a running queue manager is
not a usable backup.

On Multiplatforms and IBM i the default position is the older of the current
restart and media recovery points. In that case, add the note before taking the
snapshot, or while the queue manager is still stopped: these points only move
forward, so an earlier position is safe and a later one is not.`

	savedHelp = `Record that your own backup saved a segment. IBM MQ does not show whether an
extent was saved, so with unsaved = "defer" or an external store, an extent is kept
until it has this note.`

	replayedHelp = `Record that a backup queue manager or another site has replayed the log up to and
including a segment. Later segments are kept until the next such note.

TEXT identifies the site: notes with the same text, or without text, belong to
one site. The newest note of each site applies, and the log is kept for the site
that is furthest behind. If you decommission a site, end its note with
"mqhk note end"; until then its log is kept.`

	pageSetHelp = `Record that the page sets of a running z/OS queue manager were backed up. Its
archive logs are kept from the position of the backup onwards, until you end the
note with "mqhk note end".

For a queue-sharing group, a note is added for every member, or only for --member.
Its position is the oldest of the RBAs that DISPLAY USAGE TYPE(DATASET) shows: the
restart RBA, the restart RBA including offline page sets, the page set recovery
RBA and the RBA of the oldest unit of work.

The RBAs are read from the group or from --transcript. Add the note, or record the
transcript, before the page sets are copied: RBAs only move forward, so
earlier values are safe and later ones would keep too little log. To give the RBA
yourself, use for example --member QMA1 --position 0000002FC0007000.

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
each kind of note says when.`
	for _, entry := range noteKindHelps() {
		cmd.AddCommand(a.noteKindCommand(entry))
	}
	cmd.AddCommand(a.noteListCommand(), a.noteEndCommand())
	return cmd
}

func (a *app) noteKindCommand(entry noteKindHelp) *cobra.Command {
	request := service.NoteRequest{Kind: entry.kind}
	cmd := &cobra.Command{
		Use:   string(entry.kind) + " TARGET [TEXT]",
		Short: entry.short,
		Long:  entry.long,
		Args:  cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			request.Target, request.Text = args[0], strings.Join(args[1:], " ")
			return a.addNote(cmd.Context(), request)
		},
	}
	addEstateFlag(cmd, &request.Source)
	if entry.kind == ledger.PageSetBackup || entry.kind == ledger.Shipped { // for a queue-sharing group, these kinds add one note per member
		cmd.Flags().StringVar(&request.Transcript, "transcript", "", "read the RBAs from the transcript `FILE`")
		cmd.Flags().StringVar(&request.Member, "member", "", "add the note only for this `MEMBER` of a queue-sharing group")
		cmd.MarkFlagsMutuallyExclusive("transcript", "estate")
	}
	cmd.Flags().StringVar(&request.Segment, "segment", "", "the segment, as `NAME` or LIBRARY/NAME")
	cmd.Flags().StringVar(&request.Position, "position", "", "log `POSITION`, in the platform's format; on z/OS an RBA")
	return cmd
}

func (a *app) addNote(ctx context.Context, request service.NoteRequest) error {
	added, err := a.Service().AddNote(ctx, request)
	if err != nil {
		return err
	}
	var jsonResult any = added
	// A single note is printed as one JSON object instead of a list.
	if !added.PerMember {
		jsonResult = struct {
			service.Note
			service.Receipt
		}{added.Notes[0], added.Receipt}
	}
	return a.PrintResult(jsonResult, func() string {
		var b strings.Builder
		for _, note := range added.Notes {
			b.WriteString("noted: " + formatNote(note))
		}
		return b.String() + formatReceipt(added.Receipt)
	})
}

func (a *app) noteListCommand() *cobra.Command {
	var all, verbose bool
	cmd := a.listCommand("List active notes", func(ctx context.Context, source service.Source, patterns []string) error {
		return a.noteList(ctx, source, patterns, all, verbose)
	})
	addPerSegmentFlag(cmd, &verbose)
	cmd.Flags().BoolVar(&all, "all", false, "include notes that have ended")
	return cmd
}

func (a *app) noteList(ctx context.Context, source service.Source, patterns []string, all, verbose bool) error {
	notes, err := a.Service().Notes(ctx, source, patterns, all)
	if err != nil {
		return err
	}
	return a.PrintText(notes, func(out *cliutil.Text) { writeNotes(out, notes, verbose) })
}

// writeNotes writes a table of notes. Unless verbose is set, equal active notes that
// consecutive segments were saved or shipped share a row, which has the time of the last.
// Times are in the targets' time zone, or in UTC if their zones differ.
func writeNotes(out *cliutil.Text, notes []service.Note, verbose bool) {
	if len(notes) == 0 {
		out.Printf("no notes\n")
		return
	}
	var times []time.Time
	for _, n := range notes {
		times = append(times, n.At)
	}
	zone := cliutil.CommonZone(times)
	var table cliutil.Table
	table.Row("ID", "TARGET", "KIND", "POSITION", "TIME", "BY", "TEXT")
	for _, group := range repeat.Split(notes, func(previous, n service.Note) bool { return !verbose && continuesNote(previous, n) }) {
		n := group[len(group)-1]
		position := repeat.Range(group, notePosition)
		if len(group) > 1 {
			position += fmt.Sprintf(" (%d notes)", len(group))
		}
		ids := repeat.Range(group, func(n service.Note) string { return strconv.FormatInt(n.ID, 10) })
		table.Row(ids, n.Target, n.Kind, cmp.Or(position, "-"), formatTime(n.At, zone), n.By, cmp.Or(n.Text, "-")+formatNoteEnd(n, zone))
	}
	out.Table(&table)
}

// continuesNote reports whether n says the same as previous about the next segment.
func continuesNote(previous, n service.Note) bool {
	perSegment := n.Kind == string(ledger.Saved) || n.Kind == string(ledger.Shipped)
	return perSegment && n.Kind == previous.Kind && n.Target == previous.Target && n.Text == previous.Text && n.By == previous.By &&
		n.Ended == nil && previous.Ended == nil && repeat.Follows(notePosition(previous), notePosition(n))
}

// formatNote formats a new note as one line: ID, target, kind, log position, text and
// author.
func formatNote(n service.Note) string {
	return report.Printable(fmt.Sprintf("%d  %s  %s %s%s (%s, %s)", n.ID, n.Target, n.Kind, notePosition(n), colonPrefixed(n.Text), n.By, n.At.Format(time.RFC3339))) + "\n"
}

func notePosition(n service.Note) string {
	return strings.TrimSpace(segmentName(n.Library, n.Segment) + " " + n.Position)
}

// formatNoteEnd returns who ended a note, as a suffix for its text, or "" if it is active.
func formatNoteEnd(n service.Note, zone *time.Location) string {
	if n.Ended == nil {
		return ""
	}
	return fmt.Sprintf("; ended%s (%s, %s)", colonPrefixed(n.Ended.Text), n.Ended.By, formatTime(n.Ended.At, zone))
}

// colonPrefixed returns ": " + text, or "" if text is empty.
func colonPrefixed(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

func (a *app) noteEndCommand() *cobra.Command {
	var request service.EndNoteRequest
	cmd := &cobra.Command{
		Use:   "end TARGET ID [TEXT]",
		Short: "End a note, for example when its backup has expired",
		Long: `End a note, so that it no longer affects retention. For example, once a data
backup has been discarded, its log can be deleted from the next run onwards.

With --older, all older notes of the same kind end too: earlier backups, or all
replay notes of a decommissioned backup queue manager. Ended notes stay in the
ledger; "mqhk note list --all" shows them.`,
		Example: `  mqhk note end QM1 17 'tape overwritten'
  mqhk note end QM1 17 --older`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 || len(args) > 3 {
				return cliutil.Usagef("usage: %s; mqhk note list shows the target and ID of each note", cmd.UseLine())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if request.ID, err = strconv.ParseInt(args[1], 10, 64); err != nil {
				return cliutil.Usagef("invalid note ID %q; see mqhk note list", args[1])
			}
			request.Target, request.Text = args[0], strings.Join(args[2:], " ")
			return a.noteEnd(cmd.Context(), request)
		},
	}
	addEstateFlag(cmd, &request.Source)
	cmd.Flags().BoolVar(&request.Older, "older", false, "also end all older notes of the same kind")
	return cmd
}

func (a *app) noteEnd(ctx context.Context, request service.EndNoteRequest) error {
	ended, err := a.Service().EndNote(ctx, request)
	if err != nil {
		return err
	}
	return a.PrintResult(ended, func() string {
		ids := make([]string, len(ended.IDs))
		for i, id := range ended.IDs {
			ids[i] = strconv.FormatInt(id, 10)
		}
		noun := "note"
		if len(ids) > 1 {
			noun = "notes"
		}
		return fmt.Sprintf("%s %s of %s ended\n", noun, strings.Join(ids, ", "), report.Printable(ended.Target)) + formatReceipt(service.Receipt{Ledger: ended.Ledger})
	})
}
