package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
)

// noteKind is a kind of note with what it tells mqhk.
type noteKind struct {
	kind        ledger.NoteKind
	short, long string
}

func noteKinds() []noteKind {
	return []noteKind{
		{ledger.DataBackup, "The queue manager's data was backed up; the log is needed from that mark on", backupHelp},
		{ledger.PageSetBackup, "Page sets were backed up (z/OS); the log is needed from that mark on", pageSetHelp},
		{ledger.Saved, "The site saved a segment", ""},
		{ledger.Shipped, "A segment, or a recovery set of z/OS, was sent to another site", shippedHelp},
		{ledger.Replayed, "Another site has worked through the log up to that mark", replayedHelp},
	}
}

const (
	backupHelp = `Data-backup says that the data of a queue manager was backed up. From the mark of
that moment on the log is kept, on the system or in a store, until mqhk note end
says that the backup is not kept any longer.

It must have been made while the queue manager was stopped, or by a snapshot that
is atomic over its data and its log: a copy of the files of a running queue manager
is no backup.

On Multiplatforms the mark is taken afresh where none is given: the older of RECLOG
and MEDIALOG. Then say it before the snapshot is made, or while the queue manager
is still stopped: the points only move forward, and an older mark keeps more.`
	replayedHelp = `Replayed says that a backup queue manager, or another site, has worked through the
log up to and including a segment. What is newer stays until the next such note.

TEXT says which site it is: notes with different texts are of different sites. Of
each the newest counts, and the log is kept for the one that is furthest behind.
Notes without a text are of one site. A site that is given up keeps the log until
its note is ended (mqhk note end).`

	pageSetHelp = `Pageset-backup says that the page sets of a queue manager on z/OS were copied while
it ran. From the mark of that moment on its archive logs are kept, until mqhk note
end says that the copy is not kept any longer.

Of a sharing group a note is made of every member, or of --member alone. Its mark is
the oldest RBA that DISPLAY USAGE TYPE(DATASET) shows of the member: the restart RBA,
that with offline page sets, the one for page set recovery and that of the oldest
unit of work. They are taken from the group, or from the answers in --transcript:
then let that job run before the page sets are copied. The values only move forward,
and an older one keeps more; today's would keep too little. By hand: --member QMA1
--position 0000002FC0007000.

A stopped member is skipped; its earlier notes still apply. A stand-alone queue
manager is noted in the same way, or by hand with --position.`
	shippedHelp = `Shipped says that a log piece was sent to another site. Of a sharing group it says
that a recovery set was: page set copies, structure backups, the rows of STRBACKUP
and the archive logs since. From its marks on the archive logs of every member are
kept. Its marks are those of the newest page set backup that is noted, with which
the set began: so note it before the next one.`
)

func (a *app) noteCommand() *cobra.Command {
	cmd := cliutil.Group("note", "What the site's own jobs did")
	cmd.Long = `Note records what backups and other jobs of the site did with a target's log,
with the marks of that moment: call it at the end of such a job.`
	for _, k := range noteKinds() {
		cmd.AddCommand(a.noteKindCommand(k))
	}
	cmd.AddCommand(a.noteListCommand(), a.noteEndCommand())
	return cmd
}

func (a *app) noteKindCommand(k noteKind) *cobra.Command {
	n := service.NoteRequest{Kind: k.kind}
	cmd := &cobra.Command{
		Use:   string(k.kind) + " TARGET [TEXT]",
		Short: k.short,
		Long:  k.long,
		Args:  cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			n.Target, n.Text = args[0], strings.Join(args[1:], " ")
			return a.note(cmd.Context(), n)
		},
	}
	addEstateFlag(cmd, &n.Source)
	if k.kind == ledger.PageSetBackup || k.kind == ledger.Shipped { // noted for each member of a group
		cmd.Flags().StringVar(&n.Transcript, "transcript", "", "take the RBAs from the answers in `FILE`")
		cmd.Flags().StringVar(&n.Member, "member", "", "of a sharing group: of this `MEMBER` alone")
		cmd.MarkFlagsMutuallyExclusive("transcript", "estate")
	}
	cmd.Flags().StringVar(&n.Segment, "segment", "", "the segment, as `NAME` or LIBRARY/NAME")
	cmd.Flags().StringVar(&n.Position, "position", "", "the `POSITION` in the log, as the platform gives it")
	return cmd
}

func (a *app) note(ctx context.Context, request service.NoteRequest) error {
	added, err := a.Service().AddNote(ctx, request)
	if err != nil {
		return err
	}
	var value any = added
	if !added.PerMember {
		value = struct {
			service.Note
			service.Receipt
		}{added.Notes[0], added.Receipt}
	}
	return a.PrintResult(value, func() string {
		var b strings.Builder
		for _, note := range added.Notes {
			b.WriteString("noted: " + noteText(note))
		}
		return b.String() + receiptText(added.Receipt)
	})
}

func (a *app) noteListCommand() *cobra.Command {
	var all bool
	cmd := a.listCommand("List notes that count", func(ctx context.Context, source service.Source, patterns []string) error {
		return a.noteList(ctx, source, patterns, all)
	})
	cmd.Flags().BoolVar(&all, "all", false, "those that have ended too")
	return cmd
}

func (a *app) noteList(ctx context.Context, source service.Source, patterns []string, all bool) error {
	notes, err := a.Service().Notes(ctx, source, patterns, all)
	if err != nil {
		return err
	}
	return a.PrintResult(notes, func() string {
		if len(notes) == 0 {
			return "nothing is noted\n"
		}
		var b strings.Builder
		for _, n := range notes {
			b.WriteString(noteText(n))
		}
		return b.String()
	})
}

func noteText(n service.Note) string {
	mark := segmentName(n.Library, n.Segment)
	if n.Position != "" {
		mark = strings.TrimSpace(mark + " " + n.Position)
	}
	line := fmt.Sprintf("%d  %s  %s %s%s (%s, %s)", n.ID, report.Printable(n.Target), n.Kind, report.Printable(mark),
		report.Printable(behind(n.Text)), report.Printable(n.By), n.At.Format(time.RFC3339))
	if n.Ended != nil {
		line += fmt.Sprintf("; counts no more%s (%s, %s)", report.Printable(behind(n.Ended.Text)), report.Printable(n.Ended.By), n.Ended.At.Format(time.RFC3339))
	}
	return line + "\n"
}

// behind puts a text that may be missing behind a colon.
func behind(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

func (a *app) noteEndCommand() *cobra.Command {
	var e service.EndNoteRequest
	cmd := &cobra.Command{
		Use:   "end TARGET ID [TEXT]",
		Short: "A note counts no more: a backup is not kept any longer",
		Long: `End has a note count no more. A backup of the data that is not kept any longer
needs no log, so that from the next run on its log may go. With --older all older
notes of its kind end too: of backups those that were made before; of a backup
queue manager that is given up all that it had replayed. Notes and their ends stay
in the ledger; mqhk note list --all shows them.`,
		Example: `  mqhk note end QM1 17 'tape overwritten'
  mqhk note end QM1 17 --older`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if e.ID, err = strconv.ParseInt(args[1], 10, 64); err != nil {
				return cliutil.Usagef("%q is not the number of a note: mqhk note list shows them", args[1])
			}
			e.Target, e.Text = args[0], strings.Join(args[2:], " ")
			return a.noteEnd(cmd.Context(), e)
		},
	}
	addEstateFlag(cmd, &e.Source)
	cmd.Flags().BoolVar(&e.Older, "older", false, "all older notes of its kind too")
	return cmd
}

func (a *app) noteEnd(ctx context.Context, request service.EndNoteRequest) error {
	ended, err := a.Service().EndNote(ctx, request)
	if err != nil {
		return err
	}
	return a.PrintResult(ended, func() string {
		var b strings.Builder
		for _, id := range ended.IDs {
			fmt.Fprintf(&b, "note %d of %s counts no more\n", id, report.Printable(ended.Target))
		}
		return b.String() + receiptText(service.Receipt{Ledger: ended.Ledger})
	})
}
